//! The descriptions in JSON Schemas, which are made from comments.

use schemars::Schema;
use schemars::transform::transform_subschemas;
use serde_json::Value;

/// Joins the lines of each paragraph in a schema and its parts, because editors wrap at their own width.
pub fn join_lines(schema: &mut Schema) {
    if let Some(Value::String(description)) = schema.get_mut("description") {
        let paragraphs = description.split("\n\n").map(|paragraph| paragraph.replace('\n', " "));
        *description = paragraphs.into_iter().collect::<Vec<_>>().join("\n\n");
    }
    transform_subschemas(&mut join_lines, schema);
}

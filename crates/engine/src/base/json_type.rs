//! Reads the type of a message that is only known as JSON.

use serde::Deserialize;

/// Returns the `type` of a request or a message, or an empty text.
pub fn read_type_of_json(body: &str) -> String {
    #[derive(Deserialize)]
    struct Typed {
        r#type: String,
    }

    // Packets begin with their type, and parsing all their data would cost more than the rest of a step.
    let first = body.strip_prefix(r#"{"type":""#).and_then(|rest| rest.split('"').next());
    match first {
        Some(name) if !name.contains('\\') => name.to_owned(),
        Some(_) | None => serde_json::from_str(body).map_or_default(|typed: Typed| typed.r#type),
    }
}

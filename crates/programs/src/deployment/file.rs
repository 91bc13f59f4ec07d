//! Parses a system file. Its TOML becomes a document like a scenario, so both have the same errors, here with
//! the lines of the TOML.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_node::base::text::truncate_chars;
use serde_json::json;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{Deployment, Role};
use crate::descriptions::join_lines;
use crate::encoding;

/// The system file of a folder.
pub const FILE_NAME: &str = "rumormill.toml";

/// Maximum size of a system file, in bytes.
const MAX_FILE_BYTES: usize = 1 << 20;

/// Maximum length of a command or another text, in bytes.
/// Linux limits each argument of a program to 128 KiB, and quotes need room.
const MAX_TEXT_BYTES: usize = 16 << 10;

/// Maximum length of a line that an error quotes, in characters.
const MAX_QUOTED_CHARS: usize = 100;

/// The tables in which a command can stand for a table with only the key `run`.
const TABLES_OF_COMMANDS: [&str; 2] = ["checks", "actions"];

/// Where a system and its keys were written.
#[derive(Clone, Debug)]
pub struct SystemFile {
    pub path: PathBuf,
    /// The line of each key, by its path.
    lines: BTreeMap<String, usize>,
}

impl SystemFile {
    /// Gives an error the line of its key, or else that of the nearest table around it.
    pub fn locate(&self, error: ScenarioError) -> ScenarioError {
        let mut paths = std::iter::successors(Some(&*error.path), |path| Some(path.rsplit_once('.')?.0));
        let line = paths.find_map(|path| self.lines.get(path)).map(|line| format!(":{line}"));
        error.with_position(format!("{}{}", self.path.display(), line.unwrap_or_default()))
    }
}

impl Deployment {
    /// Parses and checks the content of the file at `path`.
    pub fn parse(path: &Path, bytes: Vec<u8>) -> Result<Deployment, ScenarioError> {
        let mut file = SystemFile { path: path.to_owned(), lines: BTreeMap::new() };
        let parsed = to_json(bytes, &mut file.lines).and_then(|json| {
            let mut deployment: Deployment = Document::parse("", &json)?.root().read()?;
            if deployment.roles.is_empty() {
                deployment.roles.insert("node".to_owned(), Role::default());
            }
            deployment.file = Some(file.clone());
            deployment.validate().map(|()| deployment)
        });

        parsed.map_err(|error| file.locate(error))
    }
}

/// Returns the JSON Schema of system files.
pub fn schema() -> String {
    let mut schema =
        schemars::generate::SchemaSettings::draft07().into_generator().into_root_schema_for::<Deployment>();
    schema.insert("title".to_owned(), json!(FILE_NAME));
    join_lines(&mut schema);
    format!("{:#}\n", schema.to_value())
}

/// Converts TOML to JSON with the same order of keys, and records their lines.
/// That of a syntax error has the empty path.
fn to_json(bytes: Vec<u8>, lines: &mut BTreeMap<String, usize>) -> Result<String, ScenarioError> {
    if bytes.len() > MAX_FILE_BYTES {
        return Err(ScenarioError::at(
            "",
            "a system file has at most 1 MiB; move long commands into scripts",
        ));
    }

    let text = match encoding::decode(bytes) {
        Ok(text) => text.trim_start_matches('\u{feff}').replace("\r\n", "\n"),
        Err(error) => {
            lines.insert(String::new(), error.line);
            return Err(ScenarioError::at("", error.to_string()));
        }
    };
    let mut converter =
        Converter { line_ends: text.match_indices('\n').map(|(offset, _)| offset).collect(), lines };

    match DeTable::parse(&text) {
        Ok(table) => converter.convert_table(table.get_ref(), ""),
        Err(error) => {
            let line = converter.record("", error.span().map_or(0, |span| span.start));
            let content = text.lines().nth(line - 1).unwrap_or_default();
            let quote = truncate_chars(content.trim(), MAX_QUOTED_CHARS);
            let hint = describe_lookalike(content).unwrap_or_default();
            Err(ScenarioError::at("", format!("this is not TOML: {}{hint}\n  {quote}", error.message())))
        }
    }
}

/// Returns a hint at the first character of a line that only looks like a space or a quote of TOML.
/// Text from a web page often has one, and the quoted line then seems to be right.
fn describe_lookalike(line: &str) -> Option<String> {
    for (index, c) in line.chars().enumerate() {
        let (name, remedy) = match c {
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => {
                ("a space or mark without width", "delete it")
            }
            '‘'..='‟' => ("a typographic quote", "replace it with a plain one"),
            _ if c.is_whitespace() && !c.is_ascii() => ("a special space", "replace it with a plain one"),
            _ => continue,
        };

        let column = index + 1;
        let code = u32::from(c);
        return Some(format!(". Column {column} has {name} (U+{code:04X}); unless it is data, {remedy}"));
    }
    None
}

struct Converter<'a> {
    /// The offset of each newline in the text.
    line_ends: Vec<usize>,
    lines: &'a mut BTreeMap<String, usize>,
}

impl Converter<'_> {
    /// Records and returns the line of the key at this offset.
    fn record(&mut self, path: &str, offset: usize) -> usize {
        let line = 1 + self.line_ends.partition_point(|end| *end < offset);
        self.lines.insert(path.to_owned(), line);
        line
    }

    fn convert_table(&mut self, table: &DeTable<'_>, parent: &str) -> Result<String, ScenarioError> {
        let mut fields = Vec::new();
        for (key, value) in table {
            let name = key.get_ref();
            let path = if parent.is_empty() { name.to_string() } else { format!("{parent}.{name}") };
            self.record(&path, key.span().start);

            let mut json = self.convert(value, &path)?;
            if TABLES_OF_COMMANDS.contains(&parent) && value.get_ref().is_str() {
                json = format!("{{\"run\": {json}}}");
            }

            fields.push(format!("{}: {json}", json!(name)));
        }

        Ok(format!("{{{}}}", fields.join(", ")))
    }

    fn convert(&mut self, value: &Spanned<DeValue<'_>>, path: &str) -> Result<String, ScenarioError> {
        let is_text = path.starts_with("env.") || path.starts_with("vary.") || path.ends_with(".prints");
        let json = match value.get_ref() {
            DeValue::Table(table) => return self.convert_table(table, path),
            DeValue::Array(items) => {
                let mut converted = Vec::new();
                for (index, item) in items.iter().enumerate() {
                    let path = format!("{path}.{index}");
                    self.record(&path, item.span().start);
                    converted.push(self.convert(item, &path)?);
                }
                Ok(format!("[{}]", converted.join(", ")))
            }
            DeValue::String(text) if text.len() > MAX_TEXT_BYTES => {
                Err("a text has at most 16 KiB; move it into a file")
            }
            DeValue::String(text) if text.contains('\0') => {
                Err("no program can be given the character NUL; remove it")
            }
            DeValue::String(text) => Ok(json!(text).to_string()),
            DeValue::Boolean(value) => Ok(value.to_string()),
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
                .map(|number| number.to_string())
                .map_err(|_| "this number is too large; write it in quotes"),
            DeValue::Float(written) => match written.as_str().parse::<f64>() {
                // Variables and output are texts, and the version 3.10 is not 3.1.
                Ok(number)
                    if is_text
                        && number.is_finite()
                        && json!(number).to_string().as_str() != written.as_str() =>
                {
                    Ok(json!(written.as_str()).to_string())
                }
                Ok(number) if number.is_finite() => Ok(json!(number).to_string()),
                _ => Err("write a finite number"),
            },
            DeValue::Datetime(_) => Err("no key takes a date; write it in quotes"),
        };

        json.map_err(|text| ScenarioError::at(path, text))
    }
}

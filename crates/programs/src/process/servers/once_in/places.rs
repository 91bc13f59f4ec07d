//! The places at which a listing mentions one id.
//! Two records have it at the same place, and one record at different ones.

use super::records::{Json, is_map, parse_json};

/// For each mention in JSON its JSONPath, and in a text the words before it in its line.
pub(in crate::process::servers) struct Places {
    places: Vec<String>,
    /// The first JSONPath whose value is the id and nothing else.
    whole_value: Option<String>,
}

impl Places {
    pub(in crate::process::servers) fn find(id: &str, outputs: &[&str]) -> Places {
        let mut places = Places { places: Vec::new(), whole_value: None };
        for output in outputs {
            match parse_json(output) {
                Some(documents) => {
                    for json in &documents {
                        places.add_json(id, json, "$");
                    }
                }
                None => places.add_text(id, output, ""),
            }
        }
        places
    }

    fn add_json(&mut self, id: &str, json: &Json, path: &str) {
        match json {
            Json::Scalar(text) => {
                if text == id {
                    self.whole_value.get_or_insert_with(|| path.to_owned());
                }
                self.add_text(id, text, path);
            }
            Json::List(items) => {
                for item in items {
                    self.add_json(id, item, &format!("{path}[*]"));
                }
            }
            Json::Object(fields) => {
                for (key, value) in fields {
                    let inner = if is_map(fields) {
                        format!("{path}.*")
                    } else if key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
                        format!("{path}.{key}")
                    } else {
                        format!("{path}[{}]", serde_json::Value::from(key.as_str()))
                    };

                    self.add_text(id, key, &format!("a key of {path}"));
                    self.add_json(id, value, &inner);
                }
            }
        }
    }

    /// Words with a digit do not count, since they differ between records.
    fn add_text(&mut self, id: &str, text: &str, path: &str) {
        for line in text.lines() {
            for (start, _) in line.match_indices(id) {
                let mut words = line[..start].rsplit(|c: char| !c.is_alphanumeric());
                let label = words.find(|word| !word.is_empty() && !word.contains(char::is_numeric));
                self.places.push(format!("{path} {}", label.unwrap_or_default()));
            }
        }
    }

    /// Returns whether two mentions have the same place.
    pub(in crate::process::servers) fn has_twins(&self) -> bool {
        self.places.iter().enumerate().any(|(index, place)| self.places[..index].contains(place))
    }

    /// Returns a value for `ids`.
    pub(in crate::process::servers) fn suggest(&self) -> &str {
        self.whole_value.as_deref().unwrap_or("regex:<td>(id[0-9]+)</td>")
    }
}

//! The type of a message of which only the JSON is known.

use std::borrow::Cow;

use serde::Deserialize;

/// Returns the type of a message body, or "message" if it has none.
pub fn body_type(body: &str) -> Cow<'_, str> {
    // Fast path without a JSON parser: rumormill's own serializer writes `type` as the first key.
    if let Some(rest) = body.strip_prefix("{\"type\": \"")
        && let Some((tag, _)) = rest.split_once('"')
        && !tag.contains('\\')
    {
        return Cow::Borrowed(tag);
    }

    #[derive(Deserialize)]
    struct BodyTag<'a> {
        #[serde(rename = "type", borrow)]
        tag: Cow<'a, str>,
    }

    serde_json::from_str::<BodyTag<'_>>(body).map_or(Cow::Borrowed("message"), |tagged| tagged.tag)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_is_found_in_any_json_formatting() {
        for (body, expected) in [
            (r#"{"type": "tell", "value": 3}"#, "tell"),
            (r#"{"value":{"type":"no"},"type":"tell"}"#, "tell"),
            (r#"{"type": "a\"b"}"#, "a\"b"),
            ("[1, 2]", "message"),
        ] {
            assert_eq!(body_type(body), expected);
        }
    }
}

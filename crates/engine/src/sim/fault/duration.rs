//! The duration of a fault in JSON: a length of time, or "ever".

use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::base::time::Span;

const EVER: &str = "ever";

pub(super) fn serialize<S: Serializer>(duration: &Option<Span>, serializer: S) -> Result<S::Ok, S::Error> {
    match duration {
        Some(Span::FOREVER) => serializer.serialize_str(EVER),
        duration => duration.serialize(serializer),
    }
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    match Option::<String>::deserialize(deserializer)?.as_deref() {
        None => Ok(None),
        Some(EVER) => Ok(Some(Span::FOREVER)),
        Some(text) => text.parse().map(Some).map_err(de::Error::custom),
    }
}

pub(super) fn schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "pattern": "^(ever|[0-9]+(\\.[0-9]+)? ?(ns|us|ms|s|m|min|h))$" })
}

//! A flow: templates that one client sends in order. In a system file, a single template is a flow, too.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer, StrDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{RequestTemplate, Values, Variable};
use crate::deployment::http::{HttpRequest, KIND_SEPARATOR};

/// At least one template, unless it is a `login` that the file lacks.
#[derive(Clone, Debug, Default)]
pub struct Flow {
    pub steps: Vec<RequestTemplate>,
    /// Whether the file has it in brackets.
    is_list: bool,
}

impl Flow {
    /// Returns the `type` of its requests.
    pub fn kind(&self) -> String {
        self.steps.iter().map(RequestTemplate::kind).collect::<Vec<_>>().join(KIND_SEPARATOR)
    }

    /// Returns whether a path or a body has the variable.
    pub(in crate::deployment) fn has(&self, variable: Variable) -> bool {
        self.steps.iter().any(|step| step.has(variable))
    }

    /// Returns whether a path, a body or a header of its own has the variable.
    pub(in crate::deployment) fn uses(&self, variable: Variable) -> bool {
        self.steps.iter().flat_map(RequestTemplate::texts).any(|text| text.has(variable))
    }

    /// Returns each template with its key in the system file, given that of the flow.
    pub(in crate::deployment) fn locate_steps(&self, path: &str) -> Vec<(String, &RequestTemplate)> {
        let to_path = |index| if self.is_list { format!("{path}.{index}") } else { path.to_owned() };
        self.steps.iter().enumerate().map(|(index, step)| (to_path(index), step)).collect()
    }

    /// Returns the request without its fields `id` and `key`, which also depend on the headers of all
    /// requests.
    pub(in crate::deployment) fn fill(&self, values: &Values) -> HttpRequest {
        let then = self.steps[1..].iter().map(|step| step.fill(values)).collect();
        HttpRequest { kind: self.kind(), then, is_marked: true, ..self.steps[0].fill(values) }
    }
}

impl From<RequestTemplate> for Flow {
    fn from(template: RequestTemplate) -> Flow {
        Flow { steps: vec![template], is_list: false }
    }
}

impl<'de> Deserialize<'de> for Flow {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Flow, D::Error> {
        deserializer.deserialize_any(FlowVisitor)
    }
}

struct FlowVisitor;

impl<'de> Visitor<'de> for FlowVisitor {
    type Value = Flow;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a request such as 'GET /orders', a table with `send`, or a list of them")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Flow, E> {
        RequestTemplate::deserialize(StrDeserializer::new(text)).map(Flow::from)
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Flow, A::Error> {
        RequestTemplate::deserialize(MapAccessDeserializer::new(table)).map(Flow::from)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Flow, A::Error> {
        let steps = Vec::deserialize(SeqAccessDeserializer::new(list))?;
        if steps.is_empty() {
            return Err(A::Error::custom("the list is empty; write a request in it, or remove it"));
        }
        Ok(Flow { steps, is_list: true })
    }
}

impl JsonSchema for Flow {
    fn schema_name() -> Cow<'static, str> {
        "Flow".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let step = generator.subschema_for::<RequestTemplate>();
        json_schema!({ "anyOf": [step, { "type": "array", "items": step, "minItems": 1 }] })
    }
}

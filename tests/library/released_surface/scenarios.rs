//! Keys and words of scenario files, from their schema, and the figures that `expect` knows.
//!
//! An entry is a part of a scenario.
//! It is read, not looked up, so aliases that the schema does not show count.

use rumormill::figure::Figure;
use rumormill::protocol::{self, Protocols, schema};
use rumormill::run::METRICS;
use rumormill::scenario::Scenario;
use rumormill::scenario::document::Document;
use serde_json::{Map, Value, json};

/// Start of the patterns of bounds.
const BOUND: &str = "^(<|<=|=|>=|>)?";

/// Today's protocols.
pub(super) struct Scenarios(Protocols);

impl Scenarios {
    pub(super) fn current() -> Scenarios {
        Scenarios(protocol::all())
    }

    /// Says why a scenario with these keys is refused. A minimal scenario supplies the others.
    pub(super) fn refusal(&self, given: &str) -> Option<String> {
        let given: Map<String, Value> = serde_json::from_str(given).unwrap();
        let mut whole =
            json!({ "name": "s", "nodes": 5, "protocol": { "gossip": {} }, "workload": { "broadcast": {} } });
        whole.as_object_mut().unwrap().extend(given);

        let document = Document::parse("", &whole.to_string()).unwrap();
        let read = Scenario::read(&document).and_then(|scenario| {
            let named = self.0.find(&scenario.protocol.name);
            named.map(|named| named.protocol.in_full(&scenario, &document)).transpose()
        });

        match read {
            Ok(Some(_)) => None,
            Ok(None) => Some("no such protocol".to_owned()),
            Err(misfit) => misfit.to_string().lines().next().map(str::to_owned),
        }
    }

    /// Lists each key and word of the schema once, with the keys that it needs.
    pub(super) fn entries(&self) -> Vec<String> {
        let schema = schema(&self.0);
        let keys = schema["properties"].as_object().unwrap().iter();
        let given = keys.flat_map(|(key, part)| {
            samples(key, part, &schema).into_iter().map(|value| self.fragment(key, value))
        });
        given.map(|given| given.to_string()).filter(|given| self.refusal(given).is_none()).collect()
    }

    /// Says why `expect` refuses a figure of a workload with this protocol.
    pub(super) fn refusal_of_figure(&self, protocol: &str, workload: &str, figure: &str) -> Option<String> {
        let refusal = |bound: &str| {
            let expect = json!({ figure: bound, "storm": { figure: bound } });
            let given =
                json!({ "protocol": { protocol: {} }, "workload": { workload: {} }, "expect": expect });
            self.refusal(&given.to_string())
        };
        refusal(">=0").and_then(|_| refusal(">=0s"))
    }

    /// Returns a key with its value. A workload comes with a protocol, and a protocol with its workload.
    fn fragment(&self, key: &str, value: Value) -> Value {
        let name = || value.as_object().and_then(|choice| choice.keys().next()).unwrap();
        let named = match key {
            "protocol" if !value.is_null() => self.0.find(name()),
            "workload" => self.0.iter().find(|named| named.workload == name()),
            _ => return json!({ key: value }),
        };
        let named = named.unwrap();
        let mut given = json!({ "protocol": { named.name: {} }, "workload": { named.workload: {} } });
        given[key] = value;
        given
    }

    /// Lists the figures of each workload behind a protocol and the workload.
    /// The first also has the figures of every run.
    pub(super) fn figures(&self) -> Vec<String> {
        let mut figures = Vec::new();
        for named in self.0.one_for_each_workload() {
            let of_every_run = if figures.is_empty() { METRICS } else { &[] };
            let names = named.figures.iter().chain(of_every_run).map(Figure::shown);
            figures.extend(names.map(|name| format!("{} {} {name}", named.name, named.workload)));
        }
        figures
    }

    /// Returns each protocol with its workload.
    pub(super) fn protocols(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.0.iter().map(|named| (named.name, named.workload))
    }
}

/// Returns values that together use every key and word of a part of the schema. The first is the simplest.
fn samples(key: &str, part: &Value, schema: &Value) -> Vec<Value> {
    if let Some(name) = part["$ref"].as_str() {
        return samples(key, schema.pointer(name.trim_start_matches('#')).unwrap(), schema);
    }
    if let Some(word) = part.get("const") {
        return vec![word.clone()];
    }
    if let Some(words) = part["enum"].as_array() {
        return words.clone();
    }

    if let Some(ways) = part["oneOf"].as_array().or(part["anyOf"].as_array()) {
        // Bounds on figures have entries of their own.
        if ways.iter().any(|way| way["pattern"].as_str().is_some_and(|it| it.starts_with(BOUND))) {
            return Vec::new();
        }
        return ways.iter().flat_map(|way| samples(key, way, schema)).collect();
    }

    let types = part["type"].as_array().cloned().unwrap_or_else(|| vec![part["type"].clone()]);
    types.iter().flat_map(|kind| samples_of_type(kind.as_str().unwrap(), key, part, schema)).collect()
}

fn samples_of_type(kind: &str, key: &str, part: &Value, schema: &Value) -> Vec<Value> {
    match kind {
        "null" => vec![Value::Null],
        "boolean" => vec![false.into(), true.into()],
        "integer" => std::iter::once(json!(1)).chain(part.get("maximum").cloned()).collect(),
        "number" => {
            let ends = ["minimum", "maximum"].into_iter().filter_map(|end| part.get(end).cloned());
            std::iter::once(json!(1)).chain(ends).collect()
        }
        "string" => texts(key, part["pattern"].as_str()).iter().map(|text| json!(text)).collect(),
        "array" if key == "partition" => {
            samples("", &part["items"], schema).into_iter().map(|group| json!([group, ["n4"]])).collect()
        }
        "array" if key == "regions" => vec![json!(["here", "there"])],
        "array" => samples(key, &part["items"], schema).into_iter().map(|item| json!([item])).collect(),
        "object" if key == "request" => vec![json!({ "type": "read" })],
        "object" if key == "nodes" => vec![json!({ "here": ["n0"], "there": ["n1..n2"] })],
        "object" if key == "places" => vec![json!({ "here": "eu-west-1", "there": "us-east-1" })],
        "object" => objects(part, schema),
        _ => panic!("no sample of the type {kind}: add one here"),
    }
}

/// Returns objects that have the required keys and one other.
fn objects(part: &Value, schema: &Value) -> Vec<Value> {
    let none = Map::new();
    let properties = part["properties"].as_object().unwrap_or(&none);

    // Links and clocks that do not change are refused.
    let change = if properties.contains_key("from") { "loss" } else { "offset" };
    let change = Some(change).filter(|change| properties.contains_key(*change));
    let required = part["required"].as_array().into_iter().flatten().filter_map(Value::as_str).chain(change);
    let simplest = |key: &str| (key.to_owned(), samples(key, &properties[key], schema).swap_remove(0));
    let simplest: Map<String, Value> = required.map(simplest).collect();
    let with = |key: &String, value: Value| {
        let mut object = simplest.clone();
        object.insert(key.clone(), value);
        Value::Object(object)
    };

    let one_key = properties
        .iter()
        .flat_map(|(key, part)| samples(key, part, schema).into_iter().map(move |value| (key, value)));
    let objects: Vec<Value> = one_key.map(|(key, value)| with(key, value)).collect();
    if objects.is_empty() { vec![Value::Object(simplest)] } else { objects }
}

/// Returns strings of a pattern. The ends of a link, and of a range, must differ.
fn texts(key: &str, pattern: Option<&str>) -> &'static [&'static str] {
    match (pattern, key) {
        (None, "latency" | "client_latency") => &["1s"],
        (None, _) => &["word"],
        (Some("^n[0-9]+$"), "to") => &["n1"],
        (Some("^n[0-9]+$"), _) => &["n0"],
        (Some(r"^n[0-9]+(\.\.n[0-9]+)?$"), "ring") => &["n0..n4"],
        (Some(r"^n[0-9]+(\.\.n[0-9]+)?$"), _) => &["n0", "n0..n1"],
        (Some(r"^(rest|n[0-9]+(\.\.n[0-9]+)?)$"), "to") => &["n2", "n2..n3", "rest"],
        (Some(r"^(rest|n[0-9]+(\.\.n[0-9]+)?)$"), _) => &["n0", "n0..n1", "rest"],
        (Some("^[0-9a-f]{16}$"), _) => &["0123456789abcdef"],
        (Some("^((before|after) (n[0-9]+|request|timer|answer|sync)|after write, state [0-9]+)$"), _) => &[
            "before n1",
            "after n1",
            "before request",
            "before timer",
            "before answer",
            "after sync",
            "after write, state 1",
        ],
        (Some(r"^[0-9]+(\.[0-9]+)? ?(ns|us|ms|s|m|min|h)$"), "until" | "max") => &["2s"],
        (Some(r"^[0-9]+(\.[0-9]+)? ?(ns|us|ms|s|m|min|h)$"), _) => &["1s"],
        (Some(r"^-?[0-9]+(\.[0-9]+)? ?(ns|us|ms|s|m|min|h)$"), _) => &["-1s"],
        (Some(r"^(ever|[0-9]+(\.[0-9]+)? ?(ns|us|ms|s|m|min|h))$"), _) => &["1s", "ever"],
        (Some(r"^[0-9]+(\.[0-9]+)? ?(Gbit/s|Mbit/s|kbit/s|bit/s|GB/s|MB/s|kB/s|B/s)$"), _) => {
            &["1Mbit/s", "1kB/s"]
        }
        (Some(r"^[0-9]+(\.[0-9]+)? ?(GB|MB|kB|MiB|KiB|B|KB)$"), _) => &["1kB", "1MiB"],
        (Some(pattern), _) if pattern.starts_with(BOUND) => &[],
        (Some(pattern), _) => panic!("no sample of the pattern {pattern}: add one here"),
    }
}

//! Figures agree with their definitions in the glossary.
//!
//! These modules read the trace of a run as an outsider does, and compute each figure from its sentence in
//! `crates/cli/src/registry/glossary.md`. They use no code of the library.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use support::Workspace;

mod membership;
mod spreading;

/// A run: its scenario, its trace, and the figures of its report.
struct Run {
    scenario: Value,
    trace: String,
    lines: Vec<Value>,
    /// Figures by name. Durations have their value in nanoseconds.
    figures: BTreeMap<String, Value>,
}

impl Run {
    /// Runs a scenario with the program, and reads the trace.
    fn new(scenario: Value) -> Run {
        let workspace = Workspace::with("scenario.json", scenario.to_string());
        let output = workspace.run(["run", "scenario.json", "--json", "--trace", "trace.jsonl"]);
        assert!(output.code <= 2, "{scenario}\n{output:?}");
        let trace = workspace.read("trace.jsonl");
        let lines: Vec<Value> = trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let figures = output.json()["figures"].as_object().unwrap().clone();
        let name = |key: &str| key.trim_suffix("_ns").to_owned();
        let figures = figures.into_iter().map(|(key, value)| (name(&key), value)).collect();
        Run { scenario, trace, lines, figures }
    }

    /// Returns the events between the first and the last line, grouped by their time.
    fn instants(&self) -> Vec<(u64, &[Value])> {
        let events = &self.lines[1..self.lines.len() - 1];
        events
            .chunk_by(|one, other| one["at_ns"] == other["at_ns"])
            .map(|lines| (time(&lines[0]), lines))
            .collect()
    }

    fn nodes(&self) -> u64 {
        self.lines[0]["nodes"].as_u64().unwrap()
    }

    /// Returns the time of the last line.
    fn ended(&self) -> u64 {
        time(self.lines.last().unwrap())
    }

    /// Compares figures with what this module has computed. Returns a line for each that differs.
    fn differences(&self, expected: &BTreeMap<String, Value>) -> Vec<String> {
        let differs = |(name, value): (&String, &Value)| {
            let shown = self.figures.get(name).unwrap_or_else(|| panic!("there is a figure {name}"));
            let is_equal = match (shown.as_f64(), value.as_f64()) {
                (Some(shown), Some(value)) => (shown - value).abs() <= 1e-9 * value.abs(),
                _ => shown == value,
            };
            (!is_equal).then(|| format!("{name} is {shown}, and by its definition {value}"))
        };
        expected.iter().filter_map(differs).collect()
    }
}

fn time(line: &Value) -> u64 {
    line["at_ns"].as_u64().unwrap()
}

fn text<'a>(line: &'a Value, key: &str) -> &'a str {
    line[key].as_str().unwrap_or_else(|| panic!("there is {key} in {line}"))
}

/// Returns a quantile of durations: the shortest one within which this share of all items had ended.
/// `None` is an item that never ended.
fn quantile(times: &[Option<u64>], thousandths: usize) -> Value {
    let mut times = times.to_vec();
    times.sort_by_key(|time| time.unwrap_or(u64::MAX));
    let rank = (times.len() * thousandths).div_ceil(1_000).max(1);
    match times.get(rank - 1) {
        None => Value::Null,
        Some(None) => json!("never"),
        Some(Some(time)) => json!(time),
    }
}

/// Returns the names of the nodes that a fault lists, such as `["n1", "n3..n5"]`.
fn names(list: &Value) -> BTreeSet<String> {
    let items: Vec<&str> = match list {
        Value::String(text) => vec![text],
        list => list.as_array().into_iter().flatten().filter_map(Value::as_str).collect(),
    };

    let number = |name: &str| name.trim_start_matches('n').parse::<u32>().unwrap();
    let range = |item: &str| match item.split_once("..") {
        Some((first, last)) => number(first)..=number(last),
        None => number(item)..=number(item),
    };
    items.into_iter().flat_map(range).map(|node| format!("n{node}")).collect()
}

/// A small generator of random choices, so that the scenarios are the same on every machine.
struct Choices(u64);

impl Choices {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }

    fn choose<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len() as u64) as usize].clone()
    }
}

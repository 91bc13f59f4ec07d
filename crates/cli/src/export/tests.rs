//! Checks that each format has the structure that its readers expect.

use std::collections::BTreeMap;

use rumormill_engine::protocol::gossip::Gossip;
use rumormill_search::{of, read};
use serde_json::Value as Json;

use super::*;

/// A run with message loss, a partition and a crash.
const STORM: &str = r#"{
  "name": "storm", "nodes": 3, "protocol": { "gossip": { "anti_entropy": "300ms" } }, "timeout": "100ms",
  "network": { "latency": { "constant": "20ms" }, "loss": 0.3 },
  "workload": { "broadcast": { "rate": 4.0, "time_limit": "1s" } }, "settle": "1s",
  "faults": [{ "at": "200ms", "for": "300ms", "fault": { "partition": [["n0"], ["rest"]] } },
             { "at": "600ms", "for": "300ms", "fault": { "crash": ["n1"] } }]
}"#;

fn export(scenario: &str, format: Format, filter: Part) -> Result<String, String> {
    let scenario = read(of::<Gossip>(), "storm", scenario).unwrap();
    let mut text = Vec::new();
    let mut exporter = Exporter::new(&mut text, format, filter);
    of::<Gossip>().run(&scenario, None, Some(&mut exporter));
    exporter.finish().map_err(|error| error.to_string())?;
    Ok(String::from_utf8(text).unwrap())
}

const ALL: Part = Part { window: Window::ALL, value: None };

#[test]
fn a_table_has_a_field_for_each_column_in_every_row() {
    let text = export(STORM, Format::Csv, ALL).unwrap();
    let count_fields = |line: &str| {
        // Every second piece between quotes is outside a quoted field.
        1 + line.split('"').step_by(2).map(|unquoted| unquoted.matches(',').count()).sum::<usize>()
    };
    assert!(text.lines().count() > 50 && text.lines().all(|line| count_fields(line) == 8), "{text}");
    assert!(text.contains(",drop,n"), "{text}");
}

/// Checks the fields that the "Trace Event Format" requires for each kind of event.
#[test]
fn trace_events_have_the_required_fields() {
    let text = export(STORM, Format::Perfetto, ALL).unwrap();
    let file: Json = serde_json::from_str(&text).unwrap();
    let events = file["traceEvents"].as_array().unwrap();
    let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
    let mut arrows: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
    for event in events {
        let kind = event["ph"].as_str().unwrap();
        *kinds.entry(kind).or_default() += 1;
        assert!(event["pid"].is_u64() && event["tid"].is_u64() && event["name"].is_string(), "{event}");
        match kind {
            "X" => assert!(
                event["ts"].as_f64().unwrap() >= 0.0 && event["dur"].as_f64().unwrap() > 0.0,
                "{event}"
            ),
            "s" | "f" => arrows.entry(event["id"].as_u64().unwrap()).or_default().push(kind),
            "M" => assert!(event["args"].is_object(), "{event}"),
            _ => panic!("{event}"),
        }
    }

    assert!(arrows.len() > 10 && arrows.values().all(|ends| ends == &["s", "f"]), "{arrows:?}");
    assert!(kinds["X"] > 2 * arrows.len(), "{kinds:?}");
    for name in ["down", "fault 0, partition n0 | the rest"] {
        assert!(events.iter().any(|event| event["name"] == name), "{name}");
    }
}

#[test]
fn a_sequence_diagram_can_follow_a_value_and_has_a_limit() {
    let filter = Part { window: Window::ALL, value: Some(Value::from(0)) };
    let text = export(STORM, Format::Mermaid, filter).unwrap();
    assert!(text.starts_with("sequenceDiagram\n  participant c"), "{text}");
    assert!(text.contains(": broadcast 0\n") && text.contains("->>n") && text.contains("-xn"), "{text}");
    assert!(text.contains("begins: fault 0, partition n0 | the rest"), "{text}");
    let long = STORM.replace("\"1s\" } }", "\"60s\" } }");
    assert!(export(&long, Format::Mermaid, ALL).unwrap_err().contains("select fewer"));
}

/// Slices of one track must be nested or disjoint. Otherwise viewers draw them incorrectly.
#[test]
fn a_crash_ends_a_pause() {
    let storm = STORM.replace(
        r#""faults": ["#,
        r#""faults": [{ "at": "500ms", "for": "300ms", "fault": { "pause": ["n1"] } },
                      { "at": "100ms", "for": "200ms", "fault": { "crash": ["n2"] } },
                      { "at": "200ms", "for": "500ms", "fault": { "pause": ["n2"] } },"#,
    );

    let file: Json = serde_json::from_str(&export(&storm, Format::Perfetto, ALL).unwrap()).unwrap();
    let slices = file["traceEvents"].as_array().unwrap().iter().filter(|event| event["ph"] == "X");
    let mut states: Vec<(u64, u64, u64, &str)> = Vec::new();
    for event in slices.filter(|event| event["name"] == "down" || event["name"] == "paused") {
        let [from, duration] = ["ts", "dur"].map(|key| event[key].as_f64().unwrap().round() as u64 / 1_000);
        states.push((event["tid"].as_u64().unwrap(), from, from + duration, event["name"].as_str().unwrap()));
    }

    states.sort_unstable();
    let expected =
        [(1, 500, 600, "paused"), (1, 600, 900, "down"), (2, 100, 700, "down"), (2, 200, 700, "paused")];
    assert_eq!(states, expected);
}

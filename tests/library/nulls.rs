//! Null switches off every optional key: in files, with `--set` and with `--vary`.

use rumormill::protocol::all;
use rumormill::scenario::Scenario;
use rumormill_cli::registry::schema;
use rumormill_engine::scenario::document::Document;
use serde_json::{Value, json};
use support::Workspace;

use super::misspelt::key_uses;

const QUICKSTART: &str = include_str!("../../scenarios/quickstart.json");

/// Returns a scenario with all defaults, or the error.
fn in_full(text: &str, sets: &[&str]) -> Result<Value, String> {
    let mut document = Document::parse("s.json", text).map_err(|error| error.to_string())?;
    for set in sets {
        document.set(set).map_err(|error| error.to_string())?;
    }

    let scenario = Scenario::read(&document).map_err(|error| error.to_string())?;
    let protocol = all().find(&scenario.protocol.name).unwrap().protocol;
    Ok(json!(protocol.in_full(&scenario, &document).map_err(|error| error.to_string())?))
}

#[test]
#[ignore = "slow without the optimiser"]
fn each_key_that_can_be_left_out_can_be_null() {
    let schema = schema(&all());
    let mut count = 0;
    for (in_schema, text, path) in key_uses(&schema) {
        let pointer = format!("/{}", path.replace('.', "/"));
        let (parent, key) = pointer.rsplit_once('/').unwrap();
        let mut file: Value = serde_json::from_str(&text).unwrap();
        file.pointer_mut(parent).unwrap().as_object_mut().unwrap().remove(key);

        let Ok(without) = in_full(&file.to_string(), &[]) else { continue };
        file.pointer_mut(parent).unwrap()[key] = Value::Null;
        let with_null = in_full(&file.to_string(), &[]).unwrap_or_else(|error| panic!("{path}: {error}"));

        // A setting such as `anti_entropy` is on by default, and is off if it is null or zero.
        let is_off =
            with_null.pointer(&pointer).is_some_and(|value| value.is_null() || *value == 0 || *value == "0s");
        assert!(with_null == without || is_off, "{path}");
        assert_eq!(in_full(&text, &[&format!("{path}=null")]), Ok(with_null), "{path}");
        assert!(schema.pointer(&in_schema).unwrap().to_string().contains(r#""null""#), "{in_schema}");
        count += 1;
    }

    assert!(count > 200, "{count} keys");
}

#[test]
fn null_hides_neither_a_misspelt_key_nor_a_required_one() {
    for (set, expected) in [
        ("grups=null", "did you mean `groups`"),
        ("network.los=null", "did you mean `loss`"),
        ("expect.lostt=null", "did you mean `lost`"),
        ("expect.storm.lostt=null", "did you mean `lost`"),
        ("name=null", "name: null is not valid here"),
        ("faults.0.at=null", "faults.0.at: null is not valid here"),
    ] {
        let error = in_full(QUICKSTART, &[set]).unwrap_err();
        assert!(error.contains(expected), "{set}: {error}");
    }
}

#[test]
fn a_key_can_be_null_in_many_entries_and_can_be_set_again() {
    let fault = json!({ "at": "1s", "for": null, "fault": { "crash": "n0" } });
    let faults = format!("faults={}", json!(vec![fault; 500]));
    assert!(in_full(QUICKSTART, &[&faults]).is_ok());
    assert_eq!(in_full(QUICKSTART, &["network=null", "network.loss=0.5"]).unwrap()["network"]["loss"], 0.5);
    let lin_kv =
        ["profile=maelstrom", r#"protocol={"caspaxos":{}}"#, r#"workload={"lin-kv":{}}"#, "expect=null"];
    assert_eq!(in_full(QUICKSTART, &[&lin_kv[..], &["timeout=null"]].concat()), in_full(QUICKSTART, &lin_kv));
}

#[test]
fn a_sweep_varies_a_key_between_null_and_a_value() {
    let command =
        "sweep quickstart --seeds 0..1 --set nodes=13 --set groups=null --vary network.pair_latency=null,5ms";
    let output = Workspace::new().run(command.split(' '));
    assert!(output.code == 0 && output.contains("null"), "{output:?}");
}

//! Commands follow the key `order` of a scenario, or say that they cannot.

use support::Workspace;

/// A value passes along a line of three nodes without retries, and the second link loses it.
const LOSS: &str = r#"{
  "name": "loss", "seed": 1, "nodes": 3, "topology": "line",
  "protocol": { "flood": { "retry": null } },
  "workload": { "broadcast": { "time_limit": "1s" } },
  "operations": [{ "at": "1ms", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 3 } }],
  "order": [
    { "id": 1, "do": { "request": 0 } },
    { "id": 2, "do": { "pause": "n2" } },
    { "id": 3, "do": { "deliver": { "from": "n0", "to": "n1" } } },
    { "id": 4, "do": { "lose": { "from": "n1", "to": "n2" } } }
  ],
  "settle": "1s"
}
"#;

#[test]
fn an_order_is_run_shrunk_and_retested() {
    let workspace = Workspace::with("s.json", LOSS);
    let run = workspace.run(["run", "s.json"]);
    assert_eq!(run.code, 1, "{}", run.stdout);
    assert!(run.stdout.contains("n2 never got it"), "{}", run.stdout);

    workspace.run(["shrink", "s.json", "--out", "small.json"]);
    let small = workspace.read("small.json");
    assert!(small.contains(r#""lose""#) && !small.contains(r#""pause""#), "{small}");
    assert_eq!(workspace.run(["regress", "small.json"]).code, 1);

    let fixed = Workspace::with("s.json", LOSS.replace("null", r#""100ms""#)).run(["regress", "s.json"]);
    assert_eq!(fixed.code, 0, "{}{}", fixed.stdout, fixed.stderr);
}

#[test]
fn a_step_without_its_message_is_named() {
    let text = LOSS.replace(r#""from": "n1", "to": "n2""#, r#""from": "n2", "to": "n0""#);
    let run = Workspace::with("s.json", &text).run(["run", "s.json"]);
    assert_eq!(run.code, 0, "{}", run.stdout);
    assert!(run.stdout.contains("`order`"), "{}", run.stdout);
}

#[test]
fn commands_that_vary_times_refuse_an_order() {
    for command in ["why", "explore"] {
        let refusal = Workspace::with("s.json", LOSS).run([command, "s.json"]);
        assert_eq!(refusal.code, 64);
        assert!(refusal.stderr.contains("with the key `order`"), "{}", refusal.stderr);
    }
}

//! Shrinking and `regress` for a service whose bug needs a fault at one step of a request.

use serde_json::{Value, json};

use super::{Workspace, assert_says, run, skip_without, system};

const SERVICE: &str = r#"
env.GREETINGS = "4"
[roles.store]
run = "./service store"
[roles.app]
run = "./service app"
count = 2
[clients]
run = "./service client"
talk_to = "app"
requests = """echo '{"type": "order", "number": 999}' #"""
[checks]
orders = "./service check"
"#;

/// Returns a folder in which small.json is what five candidates leave of 20 requests and a kill during the
/// claim of the twelfth.
fn shrink_lost_order() -> Option<Workspace> {
    if skip_without(&["cc"]) {
        return None;
    }

    let workspace = system(SERVICE)?;
    workspace.write("service.c", include_str!("../../../fixtures/claimed_orders.c"));
    assert_says(&workspace.shell("cc -o service service.c"), 0, &[]);

    let order = |number| json!({"at": format!("{}ms", 200 * number), "node": "app0", "request": {"type": "order", "number": number}});
    let scenario = json!({
        "name": "large",
        "network": {"latency": {"constant": "10ms"}},
        "workload": {"requests": {"time_limit": "5s"}},
        "operations": (1..=20).map(order).collect::<Vec<_>>(),
        "faults": [{"at": "2415ms", "for": "100ms", "fault": {"kill": ["app1"]}}],
    });

    workspace.write("large.json", scenario.to_string());
    assert_says(
        &run(&workspace, "shrink large.json --budget 5runs --out small.json"),
        0,
        &["an order is lost"],
    );
    Some(workspace)
}

#[test]
fn a_fault_follows_its_request_to_another_server_and_a_later_time() {
    let Some(workspace) = shrink_lost_order() else { return };
    let small: Value = serde_json::from_str(&workspace.read("small.json")).unwrap();
    assert_eq!(small["operations"].as_array().unwrap().len(), 1, "{small}");
    assert_eq!(small["faults"][0]["fault"], json!({"kill": ["app0"]}));
}

#[test]
fn the_second_candidate_keeps_the_request_with_which_the_cited_client_connects() {
    let text = r#"
        [roles.disk]
        [clients]
        count = 4
        requests = 'seq -f "{\"n\": %g}" 0 19 #'
        run = 'read -r _; echo {}; while read -r r; do case $r in *15*) echo {\"stale\": 1};; *) echo {};; esac; done'
        [checks]
        fresh = '''! grep stale | sed 's/.*"id": *\([0-9]*\).*/a response is stale\ncite \1/' | grep .'''"#;

    let Some(workspace) = system(text) else { return };
    let output = run(&workspace, "test --time-limit 5 --shrink --budget 2runs");
    assert_says(&output, 1, &["a response is stale", "to 3 requests"]);
}

#[test]
fn regress_first_moves_the_fault_of_a_service() {
    let Some(workspace) = shrink_lost_order() else { return };
    let slower = run(&workspace, "regress small.json --env GREETINGS=5 --json");
    assert_eq!(slower.code, 1, "{slower:?}");
    assert!((1..=7).contains(&slower.json()["files"][0]["neighbours"].as_u64().unwrap()), "{slower:?}");

    assert_says(&run(&workspace, "regress small.json --env FIXED=1 --neighbours 11"), 0, &[]);
}

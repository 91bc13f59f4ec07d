//! The page of a failure: where it opens, what it marks, its proof, and the logs of its nodes.

use std::path::Path;

use serde_json::{Value as Json, json};

use crate::{Browser, Modifier, Workspace, open, text};

const WORKLOADS: [&str; 11] = [
    "broadcast",
    "echo",
    "unique-ids",
    "g-set",
    "g-counter",
    "pn-counter",
    "lin-kv",
    "txn-list-append",
    "txn-rw-register",
    "kafka",
    "membership",
];

/// Tests nodes that never talk to each other, and opens the page `MODE.html`.
/// Returns the evidence for the worst problem.
fn open_failure(workspace: &Workspace, browser: &mut Browser, workload: &str, mode: &str) -> Json {
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/isolated_node.py");
    let report = workspace.rumormill(&format!(
        "test -w {workload} --bin {} --virtual --node-count 2 --time-limit 4 --rate 10 \
         --json --html {mode}.html --trace {mode}.jsonl -- {mode}",
        program.display()
    ));
    let report: Json = serde_json::from_slice(&report).unwrap();
    assert_eq!(report["verdict"], "fail", "{workload}");
    browser.resize(1_280, 900);
    open(workspace, browser, &format!("{mode}.html"));
    report["evidence"][0].clone()
}

/// Returns whether a canvas has the colour of failures at a position. Both are JavaScript expressions.
fn is_marked(browser: &mut Browser, canvas: &str, position: &str) -> bool {
    let is_marked = browser.eval(&format!(
        "(() => {{ const [x, y] = {position}, pen = document.createElement('canvas').getContext('2d', {{ willReadFrequently: true }}); \
         pen.drawImage(byId('{canvas}'), -Math.floor(x), -Math.floor(y)); \
         return pen.getImageData(0, 0, 1, 1).data.join() === '213,94,0,255'; }})()"
    ));
    is_marked == true
}

/// Checks that the cursor is at the time of the evidence, and that the cluster, the timeline and the details
/// mark the failure.
#[track_caller]
fn assert_at_failure(browser: &mut Browser, evidence: &Json, name: &str) {
    let offending = evidence["offending"].as_u64().map(|position| &evidence["operations"][position as usize]);
    let nanos = offending.map_or(&evidence["certain_at_ns"], |operation| &operation["completed_ns"]);
    let node = offending.map_or(&evidence["nodes"][0], |operation| &operation["node"]);
    let node = &node.as_str().unwrap_or_else(|| panic!("{name}: {evidence}"))[1..];
    assert!(text(browser, "#now").contains("✗ the run fails"), "{name}");
    assert_eq!(browser.eval(&format!("view.at === Math.floor({nanos} / run.unit)")), true, "{name}");

    let ring = format!("[layout.points[{node}][0] - layout.radius - 5, layout.points[{node}][1]]");
    assert!(is_marked(browser, "map", &ring), "{name}: the cluster");
    let row = format!("Array.from({{ length: 400 }}, (_, y) => y).filter((y) => rows.nodeAt(y) === {node})");
    let ring = format!("[timeAxis().x(view.at) - 8, ({row}[0] + {row}.at(-1)) / 2]");
    assert!(is_marked(browser, "rows", &ring), "{name}: the timeline");

    let note = text(browser, "#wrong");
    let Some(operation) = offending else {
        return assert_eq!(browser.eval("String(view.node)"), node, "{name}");
    };

    assert!(note.contains(operation["request_text"].as_str().unwrap()), "{name}: {note}");
    assert_eq!(browser.eval("run.operations.number[view.operation]"), operation["operation"], "{name}");
    let bottom =
        browser.eval("document.querySelector('#proof .offending.current').getBoundingClientRect().bottom");
    assert!(bottom.as_f64().unwrap() < 900.0, "{name}: the proof is above the fold");
}

pub(crate) fn every_workload(workspace: &Workspace, browser: &mut Browser) {
    let list = String::from_utf8(workspace.rumormill("list workloads")).unwrap();
    let listed = list.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());

    // No node serves `command` and `requests`: their clients are programs.
    assert_eq!(
        listed.filter(|name| !["", "command", "requests"].contains(name)).collect::<Vec<_>>(),
        WORKLOADS
    );

    for workload in WORKLOADS {
        let evidence = open_failure(workspace, browser, workload, workload);
        assert_at_failure(browser, &evidence, workload);
        assert_eq!(browser.eval("run.links.from.length"), 0, "{workload}: the nodes use no link");
        // Nothing that the nodes answer or log is markup.
        assert!(text(browser, "#logs").contains("</i> handles "), "{workload}");
        assert_eq!(browser.eval("document.querySelector('#logs i, #failure b, #wrong b')"), Json::Null);
        assert_eq!(browser.errors(), [""; 0], "{workload}");
    }
}

pub(crate) fn crash(workspace: &Workspace, browser: &mut Browser) {
    let evidence = open_failure(workspace, browser, "unique-ids", "crash");
    assert_at_failure(browser, &evidence, "crash");
    assert!(text(browser, "#logs").ends_with("RuntimeError: out of luck"));
    assert!(text(browser, "#logs .fatal").ends_with("RuntimeError: out of luck"));
    browser.eval("jump({ at: view.at - 1000 })");
    assert!(!text(browser, "#logs").contains("RuntimeError"), "the log ends at the cursor");
}

pub(crate) fn code(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view quickstart --set max_events=500 --set expect={} -o endless.html");
    open(workspace, browser, "endless.html");
    assert_eq!(text(browser, "h1 code"), "rumor");
    for part in ["header", "#details"] {
        assert!(!text(browser, part).contains('`'), "{part}");
    }
}

pub(crate) fn proofs(workspace: &Workspace, browser: &mut Browser) {
    let evidence = open_failure(workspace, browser, "txn-rw-register", "txn-rw-register");
    let proof = text(browser, "#proof");
    assert!(proof.contains("T1 before T2") && proof.contains("read key "), "{proof}");
    for edge in evidence["proof"]["cycle"]["edges"].as_array().unwrap() {
        let reason = edge["reason"].as_str().unwrap();
        assert!(proof.split_whitespace().collect::<Vec<_>>().join(" ").contains(reason), "{reason}: {proof}");
    }

    let evidence = open_failure(workspace, browser, "lin-kv", "lin-kv");
    workspace.rumormill("view lin-kv.jsonl -o trace.html");
    open(workspace, browser, "trace.html");
    assert_at_failure(browser, &evidence, "a trace");

    let operations = evidence["proof"]["linearizability"]["operations"].as_array().unwrap();
    assert_eq!(browser.eval("document.querySelectorAll('#proof .bar').length"), operations.len());
    assert!(text(browser, "#proof").contains("fits nowhere"));
    for drawing in ["proof", "sequence"] {
        let row = format!("document.querySelector('#{drawing} .row[data-operation]')");
        let at = browser.eval(&format!("(({{ x, y }}) => [x + 60, y + 8])({row}.getBoundingClientRect())"));
        let at = (at[0].as_f64().unwrap(), at[1].as_f64().unwrap());
        browser.drag([at, at], Modifier::None);
        assert!(!text(browser, "#now").contains('✗'), "{drawing}");

        let shown = format!(
            "[view.at === timeOfRow({row}), run.operations.number[view.operation] == {row}.dataset.operation]"
        );
        assert_eq!(browser.eval(&shown), json!([true, true]), "{drawing}");
        browser.eval("byId('toFailure').click()");
        assert_at_failure(browser, &evidence, drawing);
    }

    for page in ["lin-kv.html", "txn-rw-register.html"] {
        browser.resize(360, 800);
        open(workspace, browser, page);
        assert_eq!(browser.eval("document.documentElement.scrollWidth"), 360, "nothing sticks out");
        let hidden =
            "[...document.querySelectorAll('#proof text[visibility=hidden]')].map((it) => it.textContent)";
        assert_eq!(browser.eval(hidden), json!([]), "{page}");
    }
}

pub(crate) fn forwarded(workspace: &Workspace, browser: &mut Browser) {
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/isolated_node.py");
    workspace.rumormill(&format!(
        "test -w echo --bin {} --virtual --node-count 3 --time-limit 1 --html forwarded.html -- forward",
        program.display()
    ));

    open(workspace, browser, "forwarded.html");
    let asked = browser.eval("run.operations.node[view.operation]").as_u64().unwrap();
    let responder = (asked + 1) % 3;
    assert_eq!(browser.eval("run.failure.node"), responder);
    assert!(text(browser, "#details").contains(&format!("The answer came from n{responder}.")));
    assert!(text(browser, "#proof").contains(&format!("answered by n{responder}")));
}

pub(crate) fn one_instant(workspace: &Workspace, browser: &mut Browser) {
    let scenario = r#"{ "name": "instant", "nodes": 2, "protocol": { "swim": {} }, "network": { "latency": { "constant": "0s" } },
        "workload": { "membership": { "time_limit": "3s" } } }"#;
    std::fs::write(workspace.file("instant.json"), scenario).unwrap();
    workspace.rumormill("view instant.json");
    open(workspace, browser, "instant.html");
    assert_eq!(
        browser
            .eval("run.messages.at[0] === run.messages.sent[1] && run.messages.at[0] === run.messages.at[1]"),
        true
    );

    browser.eval("jump({ message: 0 })");
    let request = text(browser, "#details");
    assert!(request.contains("In response") && !request.contains("had just received"), "{request}");
    browser.eval("jump({ message: 1 })");

    let answer = text(browser, "#details");
    assert!(!answer.contains("In response") && answer.contains("had just received"), "{answer}");
}

pub(crate) fn causes(workspace: &Workspace, browser: &mut Browser) {
    let scenario = r#"{ "name": "chain", "nodes": 3, "topology": "line", "protocol": { "flood": { "retry": null } },
        "network": { "latency": { "constant": "10ms" } }, "workload": { "broadcast": { "time_limit": "2s" } },
        "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 3 } }] }"#;
    std::fs::write(workspace.file("chain.json"), scenario).unwrap();
    workspace.rumormill("view chain.json");
    open(workspace, browser, "chain.html");
    browser.eval("jump({ message: 1 }), showCauses()");

    let causes = text(browser, "#causes");
    let places = ["n1 → n2 tell", "n0 → n1 tell", "n0 request broadcast 3"].map(|row| causes.find(row));
    assert!(places[0].is_some() && places.is_sorted() && causes.contains("gains 3"), "{causes}");

    browser.eval("[...document.querySelectorAll('#causes button')].find((link) => link.textContent.includes('n0 → n1')).click()");
    assert_eq!(browser.eval("view.message"), 0);
}

pub(crate) fn system(workspace: &Workspace, browser: &mut Browser) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/tiers");
    workspace.rumormill(&format!(
        "run {0}/kill.json --system {0}/rumormill.toml --html tiers.html",
        folder.display()
    ));

    browser.resize(1_280, 900);
    open(workspace, browser, "tiers.html");
    let lanes = browser.eval(
        "[...document.querySelectorAll('.steps .names text, .steps b')].map((name) => name.textContent)",
    );
    assert_eq!(lanes, json!(["client", "front", "app", "store"]), "in order, and a body is no markup");
    assert_eq!(browser.eval("run.shape.tree"), json!([[2], [1], [0]]));
    assert_eq!(browser.eval("byId('failure').clientWidth > 1.5 * byId('player').clientWidth"), true);

    let is_beside = "(([, lanes, text]) => lanes.height > 10 && lanes.right <= text.left)\
        ([...document.querySelector('.steps .row').children].map((cell) => cell.getBoundingClientRect()))";
    assert_eq!(browser.eval(is_beside), true, "no text covers a lane");
    assert_eq!(browser.eval("view.at === run.failure.at"), true, "the page opens at the failure");

    browser.eval("document.querySelector('.steps .offending span').click()");
    assert!(text(browser, "#wrong").contains("id00007"));
    browser.resize(360, 800);
    open(workspace, browser, "tiers.html");
    assert_eq!(browser.eval("document.documentElement.scrollWidth"), 360, "nothing sticks out");
}

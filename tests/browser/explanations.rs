//! What the page says about a node: which values it lacks and why, and what has led to its state.

use serde_json::json;

use crate::{Browser, Workspace, assert_shows, click_node, open, text};

/// Selects a node at a time in seconds, and returns why it lacks values.
fn explain(browser: &mut Browser, node: u32, seconds: f64) -> String {
    browser
        .eval(&format!("jump({{ ...NOTHING, node: {node}, at: Math.round({seconds} * 1e9 / run.unit) }})"));
    text(browser, "#lacks")
}

pub(crate) fn partition(workspace: &Workspace, browser: &mut Browser) {
    browser.resize(1_280, 800);
    open(workspace, browser, "quickstart.html#at=8&value=27");
    click_node(browser, 13);
    assert_shows(browser, "#lacks h3", "Why it lacks 15 values, 12 of them old");
    assert_shows(
        browser,
        "#lacks li",
        "27, 28, 29, 30, 31, 32, 33, 34, 45, 46, 47: \
         Since 5.000 s, the fault “partition n0..n11 | the rest” has cut its links to all nodes that have them.",
    );

    assert_shows(browser, "#lacks li", "rumor n4 → n13 was stopped by partition");
    assert_shows(
        browser,
        "#lacks li + li",
        "41, 42, 43, 44: No message with them has been sent to it, unless it has ignored one.",
    );
    assert!(
        explain(browser, 13, 9.3).contains("Until 9.000 s, the fault “partition n0..n11 | the rest” cut its")
    );
    assert_eq!(explain(browser, 13, 19.0), "");

    // At any time, each value that a node lacks is named once, and no other.
    let wrong = "run.present.flatMap((node) => [3e6, 6e6, 8e6, 10e6, 16e6].filter((at) => { \
        jump({ ...NOTHING, node, at }); state.seek(at); showLacks(byId('lacks'), at); \
        const named = [...byId('lacks').querySelectorAll('li > .link, p > .link')].map((link) => link.textContent); \
        const lacked = run.values.label.filter((_, value) => state.holders[value] > 0 && !state.knows(node, value)); \
        return named.sort().join() !== lacked.sort().join(); }).map((at) => `n${node} at ${at}`))";
    assert_eq!(browser.eval(wrong), json!([]));
}

pub(crate) fn obstacles(workspace: &Workspace, browser: &mut Browser) {
    let broadcast = |at: &str, value: u32| json!({ "at": at, "node": "n0", "request": { "type": "broadcast", "message": value } });
    let scenario = json!({
        "name": "obstacles", "nodes": 3, "topology": "total",
        "protocol": { "gossip": { "fanout": 2, "anti_entropy": null } },
        "network": { "latency": { "constant": "100ms" } },
        "workload": { "broadcast": { "time_limit": "12s" } },
        "operations": [broadcast("1s", 1), broadcast("3s", 2), broadcast("6s", 3)],
        "faults": [
            { "at": "2s", "for": "2s", "fault": { "crash": ["n1"] } },
            { "at": "5s", "for": "2s", "fault": { "cut": { "from": ["n0"], "to": ["n1", "n2"] } } },
            { "at": "8s", "for": "1s", "fault": { "pause": ["n0"] } },
            { "at": "10s", "for": "1s", "fault": { "wipe": ["n0"] } },
        ],
    });
    std::fs::write(workspace.file("obstacles.json"), scenario.to_string()).unwrap();
    workspace.rumormill("view obstacles.json");
    open(workspace, browser, "obstacles.html");

    for (node, seconds, expected) in [
        (1, 1.05, "1: 1.000 s: rumor n0 → n1 is still in flight"),
        (1, 3.5, "2: It has been down since 2.000 s.3.000 s: rumor n0 → n1 found the receiver down"),
        (1, 4.5, "2: It was down from 2.000 s to 4.000 s."),
        (2, 6.5, "has cut its links to all nodes that have the value."),
        // The cut does not stop what n2 sends.
        (1, 6.5, "2: It was down from 2.000 s to 4.000 s."),
        (2, 8.5, "that had the value. All nodes that have the value are down or paused."),
        (0, 11.5, "3: It had the value, but lost its disk. No node has the value."),
    ] {
        let reasons = explain(browser, node, seconds);
        assert!(reasons.contains(expected), "n{node} at {seconds} s: {reasons}");
    }
}

pub(crate) fn first_obstacle(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view crash-and-wipe");
    open(workspace, browser, "crash-and-wipe.html#node=n5&at=7.01");
    assert_shows(
        browser,
        "#lacks li",
        "Since 3.000 s, the fault “partition n3 | n5 | the rest” has cut its links",
    );

    let reasons = explain(browser, 5, 8.5);
    assert!(reasons.contains("that had them. It has been down since 7.000 s."), "{reasons}");
}

pub(crate) fn time_to_all(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view counter-survives");
    open(workspace, browser, "counter-survives.html");
    assert_shows(browser, "#details", "9.21 s. That leaves out the time that nodes were down or paused");

    open(workspace, browser, "quickstart.html");
    assert!(!text(browser, "#details").contains("leaves out"));
}

pub(crate) fn missed(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view lossy-without-repair -o lossy.html");
    open(workspace, browser, "lossy.html#value=1");
    let both =
        "1.118 s: rumor n20 → n8 was lost by the network1.168 s: rumor n19 → n8 was lost by the network";
    assert_shows(browser, "#details", &format!("n8: {both}"));
    let drawn = "new Set(layout.marks.map(({ selection }) => selection.message).filter((it) => run.messages.dst[it] === 8)).size";
    assert_eq!(browser.eval(drawn), 2);

    click_node(browser, 8);
    assert_shows(browser, "#lacks li", &format!("1: {both}"));
}

pub(crate) fn causes(workspace: &Workspace, browser: &mut Browser) {
    // The failure detector has too many events for the table of steps, and for the table of messages.
    let members = r#"{ "name": "detector", "nodes": 200, "protocol": { "swim": {} }, "workload": { "membership": { "time_limit": "200s" } },
        "faults": [{ "at": "170s", "for": "ever", "fault": { "crash": ["n60"] } }] }"#;
    std::fs::write(workspace.file("detector.json"), members).unwrap();
    workspace.rumormill("view detector.json");
    workspace.rumormill("view thousand-nodes");

    for (page, has_steps) in
        [("quickstart.html", true), ("thousand-nodes.html", true), ("detector.html", false)]
    {
        open(workspace, browser, page);
        assert_eq!(browser.eval("view.value === null || worstTime(view.value) === view.at"), true, "{page}");
        click_node(browser, 13);
        assert_shows(browser, "#causes", "→ n13 ");
        assert_eq!(!text(browser, "#causes").contains("no timers"), has_steps, "{page}");
        assert!(!text(browser, "#causes").contains("only some"), "{page}");

        browser.eval("jump({ message: lowerBound(run.messages.at, view.at) - 1 })");
        text(browser, "#causes");
        assert!(browser.eval("byId('causes').querySelectorAll('li').length").as_u64() > Some(1), "{page}");
    }

    open(workspace, browser, "detector.html#at=140&node=n13");
    assert_shows(browser, "#causes", "The page has only some of the messages of this time.");

    // After the last step that the page has, the list goes on with the messages.
    open(workspace, browser, "quickstart.html#at=19&node=n13");
    assert_shows(browser, "#causes li", "18.891 s n19 → n13 digest");
    assert_shows(browser, "#causes", "18.486 s c6 → n6 request broadcast");
}

pub(crate) fn colours(workspace: &Workspace, browser: &mut Browser) {
    let is_yellow = "(() => { const pen = document.createElement('canvas').getContext('2d', { willReadFrequently: true }); \
        const [x, y] = layout.points[24]; pen.drawImage(byId('map'), -Math.round(x), -Math.round(y + layout.radius * 0.6)); \
        const [red, green, blue] = pen.getImageData(0, 0, 1, 1).data; return Math.min(red, green) > blue + 50; })()";

    // The value is acknowledged at 5.2 s, and is old 500 ms later.
    for (address, expected) in [("value=27&at=5.5", false), ("value=27&at=8", true), ("at=8", true)] {
        open(workspace, browser, &format!("quickstart.html#{address}"));
        assert_eq!(browser.eval(is_yellow), expected, "{address}");
    }
}

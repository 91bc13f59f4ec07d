//! The page of a sweep: its heading, its table and its chart say the same.

use serde_json::json;

use crate::{Browser, MISPLACED_LABELS, Workspace, assert_shows, text};

pub(crate) fn choice(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill(
        "sweep within-400ms --seeds 0..6 --vary protocol.gossip.fanout=3,4 \
         --vary protocol.gossip.anti_entropy=100ms,200ms --within 1s --html choice.html",
    );
    browser.open(&workspace.file("choice.html"));
    assert_shows(browser, "header", "keep the scenario's own bound on time_to_all_within_400ms");

    let chosen = "[...document.querySelectorAll('#points .chosen')].map(({ cells }) => \
        `${cells[0].textContent} fanout ${cells[1].textContent}, anti_entropy ${cells[2].textContent}`)";
    assert_eq!(browser.eval(chosen), json!(["→ fanout 3, anti_entropy 100ms"]));
    assert_shows(browser, "h1", "fanout 3, anti_entropy 100ms is the cheapest");
    assert_shows(browser, "#points .bad", "✕");

    assert_shows(browser, "header", "a failure rate below");
    assert!(!text(browser, "#points").contains("interval"), "the page has one bound on the failure rate");
}

pub(crate) fn never(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill(
        "sweep lossy-without-repair --seeds 0..6 --vary protocol.gossip.fanout=2,6,12 --within 400ms --html never.html",
    );
    browser.open(&workspace.file("never.html"));
    assert_shows(browser, "#points", "never");

    // The highest cross is on the line that has the label "never" just below it.
    let distance = "(() => { const chart = document.querySelector('.chart svg'); \
        const middles = (text) => [...chart.querySelectorAll('text')].filter((it) => it.firstChild.textContent === text) \
          .map((it) => it.getBoundingClientRect()).map((box) => box.top + box.height / 2); \
        return Math.abs(Math.min(...middles('✕')) - middles('never')[0]); })()";
    assert!(browser.eval(distance).as_f64().is_some_and(|pixels| pixels < 12.0));
}

pub(crate) fn answer(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill(
        "sweep within-400ms --seeds 0..3 --set workload.broadcast.time_limit=3s --vary protocol.gossip.fanout=1,3,8 \
         --vary protocol.gossip.anti_entropy=null,200ms --within 400ms --html answer.html",
    );
    browser.open(&workspace.file("answer.html"));
    assert_eq!(
        text(browser, "h1"),
        "fanout 8, anti_entropy 200ms is the cheapest setting that passes within 400ms."
    );
    assert_eq!(browser.eval(MISPLACED_LABELS), json!([]));
    assert_eq!(browser.eval("document.querySelectorAll('text[visibility=hidden]').length"), 0);
}

pub(crate) fn labels(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill(
        "sweep within-400ms --seeds 0..2 --vary protocol.gossip.fanout=3,4 \
         --vary protocol.gossip.anti_entropy=50ms,200ms --html labels.html",
    );
    browser.open(&workspace.file("labels.html"));
    browser.eval("document.querySelectorAll('details').forEach((folded) => { folded.open = true; })");
    assert_shows(browser, ".chart", "fanout 4, anti_entropy 200ms");

    let count = |visibility| format!("document.querySelectorAll('text[visibility={visibility}]').length");
    assert!(browser.eval(&count("visible")).as_u64() > Some(100));
    assert_eq!(browser.eval(&count("hidden")), 0);
}

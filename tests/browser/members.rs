//! The pages of membership and of regions: when all nodes knew of a crash, and which region is the slowest.

use serde_json::{Value as Json, json};

use crate::{Browser, Workspace, assert_on_first_screen, assert_shows, click_node, open, text};

pub(crate) const THREE_REGIONS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/three-regions.json");

/// Opens the page of a run, and checks that its slowest detection is that of the report.
fn open_run(workspace: &Workspace, browser: &mut Browser, arguments: &str) {
    let report = workspace.rumormill(&format!("run {arguments} --json --html crashes.html"));
    let report: Json = serde_json::from_slice(&report).unwrap();
    browser.resize(1_280, 800);
    open(workspace, browser, "crashes.html");

    let slowest = browser.eval("Math.max(...crashesOf(run).map(({ took }) => took)) * run.unit");
    let reported = &report["figures"]["all_know_max_ns"];
    assert!(slowest.as_u64().unwrap().abs_diff(reported.as_u64().unwrap()) <= 1_000, "{slowest}, {reported}");
}

pub(crate) fn detection(workspace: &Workspace, browser: &mut Browser) {
    open_run(workspace, browser, THREE_REGIONS);
    assert_shows(
        browser,
        "#answer",
        "All live nodes (29) knew after 7.5 s that n25 was gone. The slowest region is oregon.",
    );
    assert_on_first_screen(browser, "#answer");

    click_node(browser, 25);
    assert_shows(browser, "#status", "15 others have removed it, and 14 suspect it");
    assert_shows(browser, "#crashes", "dublinoregontokyon2560.000 s");
}

pub(crate) fn restart(workspace: &Workspace, browser: &mut Browser) {
    let crash = json!([{ "at": "20s", "for": "15s", "fault": { "crash": ["n5"] } }]);
    open_run(workspace, browser, &format!("{THREE_REGIONS} --set faults={crash}"));
    for wrong in ["which is alive", "is alive, but"] {
        assert!(!text(browser, "body").contains(wrong), "{wrong}");
    }

    let now = open(workspace, browser, "crashes.html#at=35.001");
    assert_eq!(now, "35.001 s: not all know yet of the return of 1 member");
}

pub(crate) fn many_crashes(workspace: &Workspace, browser: &mut Browser) {
    let crashes = json!([
        { "at": "20s", "for": "ever", "fault": { "crash": ["n0..n18"] } },
        { "at": "70s", "for": "ever", "fault": { "crash": ["n19"] } },
    ]);
    open_run(workspace, browser, &format!("{THREE_REGIONS} --set faults={crashes}"));
    assert_shows(browser, "#answer", "20 outages of a node. All live nodes knew of each within ");
    assert_shows(browser, ".pictures", " of 11 others have removed n");
    assert_shows(browser, ".pictures > :last-child", "All live nodes (10) knew after ");
    assert_eq!(text(browser, ".pictures").matches("was gone").count(), 20);
    assert_on_first_screen(browser, "#crashes");
}

pub(crate) fn slowest_region(workspace: &Workspace, browser: &mut Browser) {
    let scenario = json!({
        "name": "far", "nodes": 6, "topology": "total", "protocol": { "flood": { "retry": null } },
        "regions": { "nodes": { "near": ["n0..n2"], "far": ["n3..n5"] }, "within": "2ms", "between": "200ms" },
        "workload": { "broadcast": { "time_limit": "2s" } },
        "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
    });
    std::fs::write(workspace.file("far.json"), scenario.to_string()).unwrap();
    workspace.rumormill("view far.json");
    open(workspace, browser, "far.html");
    assert_shows(browser, "#answer", "The slowest region is far.");
    assert_shows(browser, "#answer", "has a value: far 100 ms, near 1 ms.");
}

pub(crate) fn legend(workspace: &Workspace, browser: &mut Browser) {
    open_run(workspace, browser, THREE_REGIONS);
    // The contrast with white, as WCAG defines it.
    let lowest = "Math.min(...Array.from(document.querySelectorAll('#lines span, #legend span'), (label) => { \
        const [red, green, blue] = getComputedStyle(label).color.match(/\\d+/g).map((part) => ((part / 255 + 0.055) / 1.055) ** 2.4); \
        return 1.05 / (0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05); }))";
    assert!(browser.eval(lowest).as_f64() >= Some(4.5));
}

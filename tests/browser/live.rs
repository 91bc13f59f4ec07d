//! The page of `view --live`. `tests/it/live.rs` tests its server.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::{Value as Json, json};

use crate::members::THREE_REGIONS;
use crate::{Browser, Process, Workspace, assert_on_first_screen, assert_shows, click, click_node, text};

/// Starts a server, and opens its page.
pub(crate) fn open(workspace: &Workspace, browser: &mut Browser, scenario: &str) -> Process {
    let mut server = Process(
        workspace.command(&format!("view --live {scenario}")).stdout(Stdio::piped()).spawn().unwrap(),
    );
    let url = BufReader::new(server.0.stdout.take().unwrap()).lines().nth(1).unwrap().unwrap();
    browser.resize(1_400, 900);
    browser.open_url(&url);
    server
}

/// Runs a script that changes the scenario. Returns the milliseconds until the result is painted.
fn change(browser: &mut Browser, script: &str) -> u64 {
    let elapsed = browser.eval(&format!(
        "new Promise((done, fail) => {{ const start = performance.now(), progress = byId('progress'); setTimeout(fail, 20000, 'no result'); \
         const finish = () => requestAnimationFrame(() => setTimeout(() => done(Math.round(performance.now() - start)))); \
         new MutationObserver(() => /^(Ran|Not)/.test(progress.textContent) && finish()).observe(progress, {{ childList: true }}); {script} }})"
    ));
    elapsed.as_u64().unwrap()
}

pub(crate) fn slide(browser: &mut Browser, key: &str, step: &str) -> u64 {
    let script = format!(
        "const input = document.getElementsByName('{key}')[0]; \
         input.value = controls.sliders.find((it) => it.key === '{key}').steps.indexOf('{step}'); \
         for (const type of ['input', 'change']) input.dispatchEvent(new Event(type, {{ bubbles: true }}));"
    );
    change(browser, &script)
}

fn press(browser: &mut Browser, label: &str) {
    change(
        browser,
        &format!(
            "[...document.querySelectorAll('#panel button')].findLast((it) => it.textContent === '{label}').click()"
        ),
    );
}

/// Does something that changes the scenario, and waits until the new run is painted.
fn wait_for_run(browser: &mut Browser, act: impl FnOnce(&mut Browser)) {
    browser.eval("showProgress('')");
    act(browser);
    let has_run = |_| text(browser, "#progress").starts_with("Ran");
    assert!((0..300).any(has_run), "{}", text(browser, "#progress"));
}

pub(crate) fn sliders(workspace: &Workspace, browser: &mut Browser) {
    let _server = open(workspace, browser, "quickstart");
    slide(browser, "protocol.gossip.anti_entropy", "250ms");
    assert_shows(browser, "h1", "values reached all 25 nodes");
    assert_shows(browser, "#changed", "5.96 s4.52 s");
    assert_shows(browser, "#before", "anti entropy 1s11 of 25 nodes have value 27");
    assert_eq!(
        browser.eval("dispatchEvent(new KeyboardEvent('keydown', { key: 's' })); byId('before').hidden"),
        true
    );

    browser.eval("byId('compare').click()");
    let mut times = [1, 2, 3, 4, 5, 6, 7].map(|seed| slide(browser, "seed", &seed.to_string()));
    times.sort_unstable();
    println!("    changes painted after {times:?} ms");
    slide(browser, "protocol.gossip.anti_entropy", "null");
    assert_shows(browser, "#changed", "verdictpassfail");
    assert_shows(browser, "#details", "lack the value at the end");
    slide(browser, "nodes", "5");
    assert_shows(browser, ".outdated #progress", "there is no n11");
    assert_eq!(browser.errors().len(), 1, "the browser logs the rejected request");
    press(browser, "✕");
    assert_shows(browser, "body:not(.outdated) header", " 5 nodes");
    browser.resize(360, 800);
    text(browser, "#now");
    assert_eq!(browser.eval("document.documentElement.scrollWidth"), 360, "nothing sticks out");
}

pub(crate) fn faults(workspace: &Workspace, browser: &mut Browser) {
    let _server = open(workspace, browser, "quickstart");
    click_node(browser, 7);
    for (second, label, expected) in
        [(1, "crash n7", "crash n7"), (10, "pause n7", "pause n7"), (14, "cut n7 off", "partition n7")]
    {
        browser.eval(&format!("jump({{ at: {second}e6 }}); paint()"));
        press(browser, label);
        assert_shows(browser, "#now", expected);
    }

    browser.eval("jump({ at: 15e6 }); paint()");
    press(browser, "heal");
    assert_shows(browser, "#faults", "at 14s for 1s");
    browser.eval("save()");

    let command = text(browser, "#saved code");
    let file = command.strip_prefix("rumormill run ").unwrap();
    let is_saved = |_| {
        std::thread::sleep(std::time::Duration::from_millis(25));
        std::fs::metadata(workspace.file(file)).is_ok_and(|file| file.len() > 0)
    };
    assert!((0..400).any(is_saved), "{file}");

    let report: Json = serde_json::from_slice(&workspace.rumormill(&format!("run {file} --json"))).unwrap();
    assert_shows(browser, "footer", report["digest"].as_str().unwrap());
}

pub(crate) fn keys(workspace: &Workspace, browser: &mut Browser) {
    let _server = open(workspace, browser, "quickstart");
    browser.resize(1_280, 800);
    browser.eval("jump({ at: 11999700 })");
    assert_eq!(text(browser, "#clock"), "12.000 s");
    click_node(browser, 6);
    assert_shows(browser, "#actions", "crash n6");
    wait_for_run(browser, |browser| click(browser, "byId('actions').firstChild"));
    assert_shows(browser, "#faults", "crash n6 at 12s for 3s");
    assert_shows(browser, "#status", "It is down at 12.000 s");

    // A second click at the same time adds nothing, and Space is not another click.
    click(browser, "byId('actions').firstChild");
    browser.press(" ");
    assert_shows(browser, "#play", "pause");
    assert_eq!(browser.eval("schedule.faults.length"), 2, "the partition and one crash");

    wait_for_run(browser, |browser| click(browser, "document.getElementsByName('seed')[0]"));
    let seed = browser.eval("settings.seed");

    // A slider gets the arrows, and the page the other keys.
    wait_for_run(browser, |browser| browser.press("ArrowRight"));
    assert_ne!(browser.eval("settings.seed"), seed);
    browser.press("s");
    assert_eq!(browser.eval("byId('before').hidden"), true);
}

pub(crate) fn shrunk(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("shrink lossy-without-repair");
    let _server = open(workspace, browser, "lossy-without-repair.small.json");
    assert_eq!(text(browser, "#fixed"), "The run has 2 nodes: n2, n23. The scenario lists 1 request.");
    assert_eq!(browser.eval("document.getElementsByName('nodes').length"), 0);
    assert_shows(browser, "#faults", "lose n2 -> n23");
    assert!(!text(browser, "#faults").contains("no effect"));

    // The message is not sent at all.
    slide(browser, "protocol.gossip.fanout", "0");
    assert_shows(browser, "#faults", "(no effect in this run)");
    slide(browser, "protocol.gossip.fanout", "2");
    press(browser, "✕");
    assert_eq!(text(browser, "#faults"), "");
    assert_shows(browser, "h1", "PASS");
}

pub(crate) fn heavy_loss(workspace: &Workspace, browser: &mut Browser) {
    let _server = open(workspace, browser, "quickstart");
    browser.resize(1_280, 800);
    slide(browser, "network.loss", "0.9");
    assert_shows(browser, "h1", "the random loss of");

    let are_above = "[...document.querySelectorAll('#maps h3')].map((caption) => \
        caption.getBoundingClientRect().bottom <= caption.nextSibling.getBoundingClientRect().top)";
    assert_eq!(browser.eval(are_above), json!([true, true]));
}

pub(crate) fn regions(workspace: &Workspace, browser: &mut Browser) {
    let _with_table = open(workspace, browser, THREE_REGIONS);
    assert_shows(browser, "#fixed", "No slider changes round trips");
    assert!(!text(browser, "#sliders").contains("round trip"));
    assert_eq!(browser.errors(), [""; 0]);

    let regions = json!({ "nodes": { "eu": ["n0..n11"], "us": ["n12..n24"] } });
    let _without_table = open(workspace, browser, &format!("quickstart --set regions={regions}"));
    let digest = browser.eval("run.report.digest");
    slide(browser, "regions.between", "300ms");
    assert_ne!(browser.eval("run.report.digest"), digest);
}

pub(crate) fn heal(workspace: &Workspace, browser: &mut Browser) {
    let _server = open(workspace, browser, "quickstart");
    for (second, is_disabled) in [(4, true), (7, false), (15, true)] {
        let script =
            format!("jump({{ at: {second}e6 }}); paint(); byId('faults').querySelector('button').disabled");
        assert_eq!(browser.eval(&script), is_disabled, "at {second} s");
    }
}

pub(crate) fn narrow(workspace: &Workspace, browser: &mut Browser) {
    let _server = open(workspace, browser, "quickstart");
    browser.resize(680, 800);
    text(browser, "#now");
    assert_on_first_screen(browser, "#sliders");
    let is_uncovered =
        "byId('map').getBoundingClientRect().bottom <= byId('panel').getBoundingClientRect().top";
    assert_eq!(browser.eval(is_uncovered), true);
}

pub(crate) fn waiting(workspace: &Workspace, browser: &mut Browser) {
    let server = open(workspace, browser, "two-losses");
    // Holds the next request back until the page says that it waits.
    browser.eval(
        "{ const send = fetch; fetch = async (...request) => { fetch = send; \
         while (!byId('progress').textContent.startsWith('Waiting')) await new Promise((done) => setTimeout(done, 20)); \
         return send(...request); }; }",
    );

    slide(browser, "protocol.gossip.anti_entropy", "200ms");
    assert_shows(browser, "h1", "PASS");
    assert_eq!(browser.eval("byId('sequence') === null"), true);
    slide(browser, "protocol.gossip.anti_entropy", "null");
    assert_shows(browser, "#sequence", "rumor message 1");
    assert_eq!(browser.errors(), [""; 0]);
    drop(server);
    slide(browser, "seed", "1");
    assert_shows(browser, "#progress", "the server does not answer");
    assert_eq!(browser.errors().len(), 1, "the browser logs the failed request");
}

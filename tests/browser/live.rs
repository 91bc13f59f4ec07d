//! The page of `view --live`. `tests/it/live.rs` tests its server.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Stdio};

use serde_json::{Value as Json, json};

use crate::{Chrome, Workspace, assert_shows, click, click_node, text};

/// A server that stops when it is dropped.
pub(crate) struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// Starts a server, and opens its page.
pub(crate) fn open(workspace: &Workspace, chrome: &mut Chrome, scenario: &str) -> Server {
    let mut server =
        Server(workspace.command(&format!("view --live {scenario}")).stdout(Stdio::piped()).spawn().unwrap());
    let url = BufReader::new(server.0.stdout.take().unwrap()).lines().nth(1).unwrap().unwrap();
    chrome.resize(1_400, 900);
    chrome.open_url(&url);
    server
}

/// Runs a script that changes the scenario. Returns the milliseconds until the result is painted.
fn change(chrome: &mut Chrome, script: &str) -> u64 {
    let elapsed = chrome.eval(&format!(
        "new Promise((done, fail) => {{ const start = performance.now(), progress = byId('progress'); setTimeout(fail, 20000, 'no result'); \
         const finish = () => requestAnimationFrame(() => setTimeout(() => done(Math.round(performance.now() - start)))); \
         new MutationObserver(() => /^(Ran|Not)/.test(progress.textContent) && finish()).observe(progress, {{ childList: true }}); {script} }})"
    ));
    elapsed.as_u64().unwrap()
}

pub(crate) fn slide(chrome: &mut Chrome, key: &str, step: &str) -> u64 {
    let script = format!(
        "const input = document.getElementsByName('{key}')[0]; \
         input.value = controls.sliders.find((it) => it.key === '{key}').steps.indexOf('{step}'); \
         for (const type of ['input', 'change']) input.dispatchEvent(new Event(type, {{ bubbles: true }}));"
    );
    change(chrome, &script)
}

fn press(chrome: &mut Chrome, label: &str) {
    change(
        chrome,
        &format!(
            "[...document.querySelectorAll('#panel button')].findLast((it) => it.textContent === '{label}').click()"
        ),
    );
}

/// Does something that changes the scenario, and waits until the new run is painted.
fn wait_for_run(chrome: &mut Chrome, act: impl FnOnce(&mut Chrome)) {
    chrome.eval("showProgress('')");
    act(chrome);
    let has_run = |_| text(chrome, "#progress").starts_with("Ran");
    assert!((0..300).any(has_run), "{}", text(chrome, "#progress"));
}

pub(crate) fn sliders(workspace: &Workspace, chrome: &mut Chrome) {
    let _server = open(workspace, chrome, "quickstart");
    slide(chrome, "protocol.gossip.anti_entropy", "250ms");
    assert_shows(chrome, "h1", "values reached all 25 nodes");
    assert_shows(chrome, "#changed", "5.96 s4.52 s");
    assert_shows(chrome, "#before", "anti entropy 1s11 of 25 nodes have value 27");
    assert_eq!(
        chrome.eval("dispatchEvent(new KeyboardEvent('keydown', { key: 's' })); byId('before').hidden"),
        true
    );

    chrome.eval("byId('compare').click()");
    let mut times = [1, 2, 3, 4, 5, 6, 7].map(|seed| slide(chrome, "seed", &seed.to_string()));
    times.sort_unstable();
    println!("    changes painted after {times:?} ms");
    slide(chrome, "protocol.gossip.anti_entropy", "null");
    assert_shows(chrome, "#changed", "verdictpassfail");
    assert_shows(chrome, "#details", "lack the value at the end");
    slide(chrome, "nodes", "5");
    assert_shows(chrome, ".outdated #progress", "there is no n11");
    assert_eq!(chrome.errors().len(), 1, "the browser logs the rejected request");
    press(chrome, "✕");
    assert_shows(chrome, "body:not(.outdated) header", " 5 nodes");
    chrome.resize(360, 800);
    text(chrome, "#now");
    assert_eq!(chrome.eval("document.documentElement.scrollWidth"), 360, "nothing sticks out");
}

pub(crate) fn faults(workspace: &Workspace, chrome: &mut Chrome) {
    let _server = open(workspace, chrome, "quickstart");
    click_node(chrome, 7);
    for (second, label, expected) in
        [(1, "crash n7", "crash n7"), (10, "pause n7", "pause n7"), (14, "cut n7 off", "partition n7")]
    {
        chrome.eval(&format!("jump({{ at: {second}e6 }}); paint()"));
        press(chrome, label);
        assert_shows(chrome, "#now", expected);
    }

    chrome.eval("jump({ at: 15e6 }); paint()");
    press(chrome, "heal");
    assert_shows(chrome, "#faults", "at 14s for 1s");
    chrome
        .call("Page.setDownloadBehavior", json!({ "behavior": "allow", "downloadPath": workspace.file("") }));
    chrome.eval("save()");

    let command = text(chrome, "#saved code");
    let file = command.strip_prefix("rumormill run ").unwrap();
    let is_saved = |_| {
        std::thread::sleep(std::time::Duration::from_millis(25));
        std::fs::metadata(workspace.file(file)).is_ok_and(|file| file.len() > 0)
    };
    assert!((0..400).any(is_saved), "{file}");

    let report: Json = serde_json::from_slice(&workspace.rumormill(&format!("run {file} --json"))).unwrap();
    assert_shows(chrome, "footer", report["digest"].as_str().unwrap());
}

pub(crate) fn keys(workspace: &Workspace, chrome: &mut Chrome) {
    let _server = open(workspace, chrome, "quickstart");
    chrome.resize(1_280, 800);
    chrome.eval("jump({ at: 11999700 })");
    assert_eq!(text(chrome, "#clock"), "12.000 s");
    click_node(chrome, 6);
    assert_shows(chrome, "#actions", "crash n6");
    wait_for_run(chrome, |chrome| click(chrome, "byId('actions').firstChild"));
    assert_shows(chrome, "#faults", "crash n6 at 12s for 3s");
    assert_shows(chrome, "#status", "It is down at 12.000 s");

    // A second click at the same time adds nothing, and Space is not another click.
    click(chrome, "byId('actions').firstChild");
    chrome.press(" ");
    assert_shows(chrome, "#play", "pause");
    assert_eq!(chrome.eval("schedule.faults.length"), 2, "the partition and one crash");

    wait_for_run(chrome, |chrome| click(chrome, "document.getElementsByName('seed')[0]"));
    let seed = chrome.eval("settings.seed");
    let before = chrome.eval("view.at").as_f64();
    chrome.press("ArrowRight");
    assert!(chrome.eval("view.at").as_f64() > before, "the key moves the cursor");
    assert_eq!(chrome.eval("settings.seed"), seed);

    // With Tab, a slider gets the arrows, and the page the other keys.
    chrome.press("Tab");
    chrome.eval("document.getElementsByName('seed')[0].focus()");
    wait_for_run(chrome, |chrome| chrome.press("ArrowRight"));
    assert_ne!(chrome.eval("settings.seed"), seed);
    chrome.press("s");
    assert_eq!(chrome.eval("byId('before').hidden"), true);
}

pub(crate) fn shrunk(workspace: &Workspace, chrome: &mut Chrome) {
    workspace.rumormill("shrink lossy-without-repair");
    let _server = open(workspace, chrome, "lossy-without-repair.small.json");
    assert_eq!(text(chrome, "#fixed"), "The run has 2 nodes: n2, n23. The scenario lists 1 request.");
    assert_eq!(chrome.eval("document.getElementsByName('nodes').length"), 0);
    assert_shows(chrome, "#faults", "lose n2 -> n23");
    assert!(!text(chrome, "#faults").contains("no effect"));

    // The message is not sent at all.
    slide(chrome, "protocol.gossip.fanout", "0");
    assert_shows(chrome, "#faults", "(no effect in this run)");
    slide(chrome, "protocol.gossip.fanout", "2");
    press(chrome, "✕");
    assert_eq!(text(chrome, "#faults"), "");
    assert_shows(chrome, "h1", "PASS");
}

pub(crate) fn heavy_loss(workspace: &Workspace, chrome: &mut Chrome) {
    let _server = open(workspace, chrome, "quickstart");
    chrome.resize(1_280, 800);
    slide(chrome, "network.loss", "0.9");
    assert_shows(chrome, "h1", "the random loss of");

    let are_above = "[...document.querySelectorAll('#maps h3')].map((caption) => \
        caption.getBoundingClientRect().bottom <= caption.nextSibling.getBoundingClientRect().top)";
    assert_eq!(chrome.eval(are_above), json!([true, true]));
}

pub(crate) fn waiting(workspace: &Workspace, chrome: &mut Chrome) {
    let server = open(workspace, chrome, "two-losses");
    // Holds the next request back until the page says that it waits.
    chrome.eval(
        "{ const send = fetch; fetch = async (...request) => { fetch = send; \
         while (!byId('progress').textContent.startsWith('Waiting')) await new Promise((done) => setTimeout(done, 20)); \
         return send(...request); }; }",
    );

    slide(chrome, "protocol.gossip.anti_entropy", "200ms");
    assert_shows(chrome, "h1", "PASS");
    assert_eq!(chrome.eval("byId('sequence') === null"), true);
    slide(chrome, "protocol.gossip.anti_entropy", "null");
    assert_shows(chrome, "#sequence", "rumor message 1");
    assert_eq!(chrome.errors(), [""; 0]);
    drop(server);
    slide(chrome, "seed", "1");
    assert_shows(chrome, "#progress", "the server does not answer");
    assert_eq!(chrome.errors().len(), 1, "the browser logs the failed request");
}

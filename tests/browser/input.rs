//! Clicks on messages, their addresses, and keys while a control has the focus.

use std::time::Duration;

use crate::{Chrome, Workspace, assert_shows, click, open, position, text};

/// Clicks a message in a canvas, and checks that its details begin within the window.
/// `marks` is a JavaScript expression for the lines of that canvas.
#[track_caller]
fn click_message(chrome: &mut Chrome, canvas: &str, marks: &str) {
    // Of the lines, it takes one whose middle is not covered by a node or by another line.
    chrome.eval(&format!(
        "window.target = {marks}.map(({{ selection, from, to }}) => ({{ ...selection, at: between(from, to, 0.5) }})).find(({{ message, at }}) => \
         message !== undefined && {marks}.every((other) => other.selection.message === message || !nearestMark([other], at)) && \
         ('{canvas}' === 'rows' ? at[0] > gutter() && at[0] < timeAxis().right \
           : nearest(run.present, (node) => layout.points[node], at, layout.radius + 4) === null))"
    ));
    let at = position(chrome, canvas, ["target.at[0]", "target.at[1]"]);
    chrome.drag([at, at], false);

    let name = chrome.eval("messageText(target.message)");
    assert_eq!(text(chrome, "#details h2"), name.as_str().unwrap());
    let top = chrome.eval("byId('details').querySelector('h2').getBoundingClientRect().top");
    assert!((0.0..700.0).contains(&top.as_f64().unwrap()), "the details begin at {top}");
}

pub(crate) fn messages(workspace: &Workspace, chrome: &mut Chrome) {
    workspace.rumormill("view lossy-without-repair -o lossy.html");
    chrome.resize(1_280, 800);
    for page in ["quickstart.html#from=6&to=6.4&at=6.28", "lossy.html#from=1&to=1.2&at=1.115"] {
        open(workspace, chrome, page);
        click_message(chrome, "map", "layout.marks");
        click_message(chrome, "rows", "rows.marks");
    }
}

pub(crate) fn address(workspace: &Workspace, chrome: &mut Chrome) {
    open(workspace, chrome, "quickstart.html#from=6&to=6.4");
    click_message(chrome, "rows", "rows.marks");
    std::thread::sleep(Duration::from_millis(400));
    let details = text(chrome, "#details");
    chrome.reload();
    assert_eq!(text(chrome, "#details"), details);

    let are_all_found =
        "run.messages.at.every((_, message) => findMessage(messageName(message)) === message)";
    assert_eq!(chrome.eval(are_all_found), true);
    open(workspace, chrome, "quickstart.html#message=n2-n15-6.277144");
    assert_shows(chrome, "#details h2", "rumor n2 → n15");
    assert_eq!(text(chrome, "#clock"), "6.277 s");
    open(workspace, chrome, "quickstart.html#message=n2-n15-7");
    assert_shows(chrome, "#details h2", "The run");
}

pub(crate) fn focus(workspace: &Workspace, chrome: &mut Chrome) {
    open(workspace, chrome, "quickstart.html#at=8");
    click(chrome, "byId('stretch')");
    chrome.press(" ");
    assert_shows(chrome, "#play", "pause");
    assert_eq!(chrome.eval("view.isStretched"), true, "Space has not pressed the button again");
    chrome.press(" ");

    // A text field gets all keys, until Enter.
    click(chrome, "byId('value')");
    for key in ["4", "0", "Enter", "e"] {
        chrome.press(key);
    }
    assert_shows(chrome, "#now", "have value 40");
    assert_eq!(chrome.eval("view.isStretched"), false);

    // A reader without a pointer needs Space for the buttons.
    chrome.eval("byId('value').focus()");
    chrome.press("Tab");
    chrome.press(" ");
    assert_shows(chrome, "#play", "play");
    assert_eq!(chrome.eval("view.isStretched"), true);
}

//! Clicks on messages, their addresses, and keys while a control has the focus.

use std::time::Duration;

use crate::{Browser, Modifier, Workspace, assert_shows, click, open, position, text};

/// Clicks a message in a canvas, and checks that its details begin within the window.
/// `marks` is a JavaScript expression for the lines of that canvas.
#[track_caller]
pub(crate) fn click_message(browser: &mut Browser, canvas: &str, marks: &str) {
    // Of the lines, it takes one whose middle is not covered by a node or by another line.
    browser.eval(&format!(
        "window.target = {marks}.map(({{ selection, from, to }}) => ({{ ...selection, at: between(from, to, 0.5) }})).find(({{ message, at }}) => \
         message !== undefined && {marks}.every((other) => other.selection.message === message || !nearestMark([other], at)) && \
         ('{canvas}' === 'rows' ? at[0] > gutter() && at[0] < timeAxis().right \
           : nearest(run.present, (node) => layout.points[node], at, layout.radius + 4) === null))"
    ));
    let at = position(browser, canvas, ["target.at[0]", "target.at[1]"]);
    browser.drag([at, at], Modifier::None);

    let name = browser.eval("messageText(target.message)");
    assert_eq!(text(browser, "#details h2"), name.as_str().unwrap());
    let top = browser.eval("byId('details').querySelector('h2').getBoundingClientRect().top");
    assert!((0.0..700.0).contains(&top.as_f64().unwrap()), "the details begin at {top}");
}

pub(crate) fn messages(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view lossy-without-repair -o lossy.html");
    browser.resize(1_280, 800);
    for page in ["quickstart.html#from=6&to=6.4&at=6.28", "lossy.html#from=1&to=1.2&at=1.115"] {
        open(workspace, browser, page);
        click_message(browser, "map", "layout.marks");
        click_message(browser, "rows", "rows.marks");
    }
}

pub(crate) fn address(workspace: &Workspace, browser: &mut Browser) {
    open(workspace, browser, "quickstart.html#from=6&to=6.4");
    click_message(browser, "rows", "rows.marks");
    std::thread::sleep(Duration::from_millis(400));
    let details = text(browser, "#details");
    browser.reload();
    assert_eq!(text(browser, "#details"), details);

    let are_all_found =
        "run.messages.at.every((_, message) => findMessage(messageName(message)) === message)";
    assert_eq!(browser.eval(are_all_found), true);
    open(workspace, browser, "quickstart.html#message=n2-n15-6.277144");
    assert_shows(browser, "#details h2", "rumor n2 → n15");
    assert_eq!(text(browser, "#clock"), "6.277 s");
    open(workspace, browser, "quickstart.html#message=n2-n15-7");
    assert_shows(browser, "#details h2", "The run");
}

pub(crate) fn reload(workspace: &Workspace, browser: &mut Browser) {
    open(workspace, browser, "quickstart.html");
    browser.eval("togglePlay(); setView({ node: 3 })");
    let is_saved = |_| {
        assert_shows(browser, "#play", "pause");
        browser.eval("location.hash.includes('n3')") == true
    };
    assert!((0..200).any(is_saved));

    browser.reload();
    assert_shows(browser, "#details h2", "Node n3");
}

pub(crate) fn focus(workspace: &Workspace, browser: &mut Browser) {
    open(workspace, browser, "quickstart.html#at=8");
    click(browser, "byId('stretch')");
    browser.press(" ");
    assert_shows(browser, "#play", "pause");
    assert_eq!(browser.eval("view.isStretched"), true, "Space has not pressed the button again");
    browser.press(" ");

    // A text field gets all keys, until Enter.
    click(browser, "byId('value')");
    for key in ["4", "0", "Enter", "e"] {
        browser.press(key);
    }
    assert_shows(browser, "#now", "have value 40");
    assert_eq!(browser.eval("view.isStretched"), false);

    // A reader without a pointer needs Space for the buttons.
    browser.eval("byId('value').focus()");
    browser.press("Tab");
    browser.press(" ");
    assert_shows(browser, "#play", "play");
    assert_eq!(browser.eval("view.isStretched"), true);
}

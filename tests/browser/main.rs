//! Pages in a real browser: `cargo test --test browser`.
//! It needs Chromium, so `cargo test` alone leaves it out. With `-- --firefox` it uses Firefox and Node.js.
//!
//! With `-- pictures` it makes the screenshots of docs/guides/seeing.md in place of the tests.
//! Other words select tests by name; "labels" needs the pages of the others.
//! Pages with millions of events are opened only with `RUMORMILL_THOROUGH=1`.
#![expect(clippy::print_stdout, reason = "it prints how long pages take")]
#![expect(clippy::unwrap_used, clippy::disallowed_methods, reason = "it is a test, and looks for a browser")]

#[cfg(unix)]
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use base64::Engine as _;
use serde_json::Value as Json;
use tempfile::TempDir;

mod browser;
mod explanations;
mod failures;
mod input;
mod live;
mod members;
mod rust_test;
mod sweeps;

use browser::{Browser, Kind, Modifier};

/// A process that is killed when it is dropped.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// A temporary folder for pages.
struct Workspace(TempDir);

impl Workspace {
    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(support::built_program());
        // Pages show the command, so it has the name of the installed program.
        #[cfg(unix)]
        command.arg0("rumormill");
        command.current_dir(self.0.path()).args(arguments.split_whitespace());
        command
    }

    fn rumormill(&self, arguments: &str) -> Vec<u8> {
        let output = self.command(arguments).output().unwrap();
        assert!(matches!(output.status.code(), Some(0..=2)), "{arguments}: {output:?}");
        output.stdout
    }

    fn file(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }
}

/// The name of a test, and its function.
type Test = (&'static str, fn(&Workspace, &mut Browser));

const TESTS: &[Test] = &[
    ("these tests notice an exception and a message in the console", errors),
    ("figures are those of --json", figures),
    ("the cluster, the text and the details show the same moment", moment),
    ("each key does what the page says", keys),
    ("a click or a drag selects what is below it", pointer),
    ("a link shows the same again", links),
    ("input: a click on a message shows it in the window", input::messages),
    ("input: the address has the selected message", input::address),
    ("input: a reload during playback keeps the view", input::reload),
    ("input: a control keeps only the keys that are meant for it", input::focus),
    ("explanation: a node in a partition says what it lacks, and why", explanations::partition),
    ("explanation: each kind of obstacle is named", explanations::obstacles),
    ("explanation: the first obstacle is named, not the latest", explanations::first_obstacle),
    ("explanation: the time to all nodes says what it leaves out", explanations::time_to_all),
    ("explanation: all messages that a node has missed are listed", explanations::missed),
    ("explanation: a passing run has causes at any moment", explanations::causes),
    ("explanation: a node is yellow once it should have the value", explanations::colours),
    ("members: the page says when all knew of a crash, and counts suspicions", members::detection),
    ("members: removing a node that is down is no mistake", members::restart),
    ("members: each crash has a picture, and only live nodes count", members::many_crashes),
    ("members: the legend is legible", members::legend),
    ("regions: the slowest is named", members::slowest_region),
    ("Rust test: its page has the values of each node, and the lost message", rust_test::values),
    ("Rust test: its page has the states that nodes offer", rust_test::states),
    ("a page without values says that --value has no effect", rust_test::unused_value),
    ("failure: code in a heading is shown as code", failures::code),
    ("a small failure begins with its sequence diagram", failure),
    ("failure: the page opens at it and marks it, for every workload", failures::every_workload),
    ("failure: a crash opens at its traceback", failures::crash),
    ("failure: proofs are whole, and their rows move the cursor", failures::proofs),
    ("failure: the node that sent the answer is named", failures::forwarded),
    ("failure: the page of a system is built around its diagram", failures::system),
    ("within one instant, an answer is not the cause of its request", failures::one_instant),
    ("a message is shown with its causes, which are links", failures::causes),
    ("a lost value is shown with the hop that failed", lost),
    ("one value, thousands of values, regions, thousands of nodes", sizes),
    ("the sides of a partition are apart, and moments are in order", partitions),
    ("requests, members and programs in other languages", workloads),
    ("hostile names and values are not executed", hostile),
    ("live: a slider changes the sentence, beside the run before", live::sliders),
    ("live: faults by click, and a saved scenario with the same digest", live::faults),
    ("live: a slow or stopped server", live::waiting),
    ("live: keys work after a click, and a fault begins at the time of the clock", live::keys),
    ("live: the controls of a shrunk failure describe its run", live::shrunk),
    ("live: the heading names the loss, and captions are above the nodes", live::heavy_loss),
    ("live: a round trip has a slider only if that changes the run", live::regions),
    ("live: only an active fault can be healed", live::heal),
    ("live: a narrow window shows the cluster and the sliders", live::narrow),
    ("sweep: the heading names its bounds, and the table marks its choice", sweeps::choice),
    ("sweep: values that never arrive are drawn at never", sweeps::never),
    ("sweep: the answer comes first, and labels at never are whole", sweeps::answer),
    ("sweep: a wide window has room for all labels", sweeps::labels),
    ("charts of sweeps and comparisons", charts),
    ("labels neither overlap nor leave their drawing", labels),
    ("how long pages take", times),
];

/// The tests that need the DevTools protocol, and so run only in Chromium.
const CHROMIUM_TESTS: &[Test] =
    &[("in the dark, on a small screen and on paper", other_media), ("without a script", without_script)];

fn main() {
    if std::env::args().any(|argument| argument == rust_test::ARGUMENT) {
        return rust_test::fail();
    }

    let has_firefox_option = std::env::args().any(|argument| argument == "--firefox");
    let kind = if has_firefox_option { Kind::Firefox } else { Kind::Chromium };
    let workspace = Workspace(tempfile::tempdir().unwrap());
    let mut browser = Browser::start(kind, workspace.0.path());
    if std::env::args().any(|argument| argument == "pictures") {
        return pictures(&workspace, &mut browser);
    }

    let tests = select_tests(kind);
    println!("running {} tests in {kind:?}", tests.len());
    workspace.rumormill("view quickstart");
    for (name, test) in tests {
        browser.new_page();
        test(&workspace, &mut browser);
        assert_eq!(browser.errors(), [""; 0], "{name}");
        println!("ok  {name}");
    }
}

/// Returns the tests for a browser whose names contain a word of the command line, or all if it has none.
fn select_tests(kind: Kind) -> Vec<Test> {
    let mut tests = match kind {
        Kind::Chromium => [CHROMIUM_TESTS, TESTS].concat(),
        Kind::Firefox => TESTS.to_vec(),
    };

    let words: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    tests.retain(|(name, _)| words.is_empty() || words.iter().any(|word| name.contains(word)));
    assert!(!tests.is_empty(), "no test for {kind:?} has one of {words:?} in its name");
    tests
}

fn errors(workspace: &Workspace, browser: &mut Browser) {
    open(workspace, browser, "quickstart.html");
    browser.eval("setTimeout(() => { console.log('printed'); byId('missing').click(); })");
    text(browser, "#now");

    let errors = browser.errors();
    assert!(
        errors.len() == 2 && errors[0].contains("printed") && errors[1].contains("TypeError"),
        "{errors:?}"
    );
}

fn figures(workspace: &Workspace, browser: &mut Browser) {
    let report: Json =
        serde_json::from_slice(&workspace.rumormill("run quickstart --json --html quickstart.html")).unwrap();
    browser.open(&workspace.file("quickstart.html"));
    let shown = browser.eval(
        "Object.fromEntries([...document.querySelectorAll('[data-figure]')].map((it) => [it.dataset.figure, JSON.parse(it.dataset.raw)]))",
    );

    // JavaScript prints 1.0 as 1.
    let number =
        |figure: &Json| figure.as_f64().map_or_else(|| figure.to_string(), |number| number.to_string());
    let shown = shown.as_object().unwrap();
    let wanted = report["figures"].as_object().unwrap();
    assert!(shown.len() == wanted.len() && shown.len() > 40);
    for (name, figure) in wanted {
        assert_eq!(number(&shown[name]), number(figure), "{name}");
    }

    assert_eq!(browser.eval("document.querySelector('.verdict').textContent"), "PASS");
}

/// Opens a page, and returns the text below its cluster.
fn open(workspace: &Workspace, browser: &mut Browser, page: &str) -> String {
    browser.open(&workspace.file(page));
    text(browser, "#now")
}

/// Waits until the page has drawn, and returns the text of an element.
fn text(browser: &mut Browser, selector: &str) -> String {
    browser.eval("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done, 50))))");
    browser.eval(&format!("document.querySelector('{selector}').textContent")).as_str().unwrap().to_owned()
}

#[track_caller]
fn assert_shows(browser: &mut Browser, selector: &str, expected: &str) {
    let shown = text(browser, selector);
    assert!(shown.contains(expected), "{shown}");
}

/// Checks that an element is in the window, and has a size.
#[track_caller]
fn assert_on_first_screen(browser: &mut Browser, selector: &str) {
    let is_in_view = format!(
        "(({{ top, bottom }}) => 0 <= top && top < bottom && bottom <= innerHeight)\
         (document.querySelector('{selector}').getBoundingClientRect())"
    );
    assert_eq!(browser.eval(&is_in_view), true, "{selector}");
}

/// Returns the brightness of a pixel just below the name of a node, from 0 to 765.
/// It does not depend on colour vision.
fn brightness(browser: &mut Browser, node: u32) -> u64 {
    let dot = format!(
        "(() => {{ const map = document.getElementById('map'), ratio = map.width / map.clientWidth, dot = document.createElement('canvas'); \
         const pen = dot.getContext('2d', {{ willReadFrequently: true }}); \
         pen.drawImage(map, -Math.round(layout.points[{node}][0] * ratio), -Math.round((layout.points[{node}][1] + layout.radius * 0.6) * ratio)); \
         const [red, green, blue] = pen.getImageData(0, 0, 1, 1).data; return red + green + blue; }})()"
    );
    browser.eval(&dot).as_u64().unwrap()
}

fn moment(workspace: &Workspace, browser: &mut Browser) {
    // It opens with the slowest value, just before the partition ends.
    let now = open(workspace, browser, "quickstart.html");
    assert_eq!(now, "9.000 s: 11 of 25 nodes have value 27 · partition n0..n11 | the rest");
    let has = brightness(browser, 0);
    let lacks = brightness(browser, 24);
    assert!(has + 200 < lacks, "a full node is darker than a hollow one: {has}, {lacks}");

    // The page selects the slowest value of the report.
    let title = text(browser, "h1");
    let details = text(browser, "#details");
    assert!(
        title.contains("All 96 values reached") && details.contains("Time to all nodes: 5.96 s"),
        "{title} {details}"
    );

    assert_eq!(
        open(workspace, browser, "quickstart.html#at=12&value=27"),
        "12.000 s: 25 of 25 nodes have value 27"
    );

    assert!(brightness(browser, 24) < lacks);
    let now = open(workspace, browser, "quickstart.html#at=8");
    assert!(now.starts_with("8.000 s: 25 of 25 nodes lack old values"), "{now}");
    assert!(text(browser, "#details").contains("The slowest of 96 values"));
}

fn keys(workspace: &Workspace, browser: &mut Browser) {
    open(workspace, browser, "quickstart.html");
    let played_from = browser.eval("togglePlay(); togglePlay(); view.at / 1e6").as_f64().unwrap();
    assert!(played_from < 5.3, "it plays from the start of the value, not from the end of the partition");
    open(workspace, browser, "quickstart.html#at=10&value=27");

    let mut view = |key: &str| {
        browser.eval(&format!("dispatchEvent(new KeyboardEvent('keydown', {{ key: '{key}' }}))"));
        std::thread::sleep(std::time::Duration::from_millis(100));
        let view = browser.eval(
            "[view.at, view.from, view.until, +view.isStretched, view.value ?? -1].map((it) => it * 1)",
        );
        let number = |index: usize| view[index].as_f64().unwrap();
        (number(0) / 1e6, number(1) / 1e6, number(2) / 1e6, number(3), number(4))
    };

    let (start, from, until, ..) = view("0");
    assert_eq!((start, from, until), (10.0, 0.0, 30.0));
    let next = view("n").0;
    assert!(next > 10.0 && next < 10.5, "{next}");
    assert!(view("p").0 <= 10.0);
    assert!(view("ArrowRight").0 > view("ArrowLeft").0);
    assert!(view("PageDown").0 > view("PageUp").0 + 2.0);
    assert_eq!((view("Home").0, view("End").0), (0.0, 30.0));
    view("p");

    let (_, from, until, ..) = view("+");
    assert!((until - from - 15.0).abs() < 0.01, "{from} to {until}");
    let (_, from, until, ..) = view("-");
    assert_eq!((from, until), (0.0, 30.0));
    assert_eq!((view("e").3, view("e").3), (1.0, 0.0));
    view("Home");
    view(" ");
    std::thread::sleep(std::time::Duration::from_millis(300));

    let playing = view(" ").0;
    assert!(playing > 0.0, "it plays");
    assert_eq!(view("x").0, playing, "it has stopped, and other keys do nothing");
    assert_eq!(view("Escape").4, -1.0);
}

/// Returns a position in the window, from a JavaScript expression for the element and the position in it.
fn position(browser: &mut Browser, id: &str, [x, y]: [&str; 2]) -> (f64, f64) {
    let position = browser.eval(&format!(
        "(() => {{ const it = document.getElementById('{id}'); it.scrollIntoView({{ block: 'center' }}); \
         const box = it.getBoundingClientRect(); return [box.left + {x}, box.top + {y}]; }})()"
    ));
    (position[0].as_f64().unwrap(), position[1].as_f64().unwrap())
}

/// Clicks the middle of an element, which is given as a JavaScript expression.
fn click(browser: &mut Browser, element: &str) {
    let at = browser.eval(&format!(
        "(() => {{ const it = {element}; it.scrollIntoView({{ block: 'nearest' }}); \
         const box = it.getBoundingClientRect(); return [box.left + box.width / 2, box.top + box.height / 2]; }})()"
    ));
    let at = (at[0].as_f64().unwrap(), at[1].as_f64().unwrap());
    browser.drag([at, at], Modifier::None);
}

/// Clicks a node in the cluster.
fn click_node(browser: &mut Browser, node: u32) {
    let [x, y] = [0, 1].map(|axis| format!("layout.points[{node}][{axis}]"));
    let at = position(browser, "map", [&x, &y]);
    browser.drag([at, at], Modifier::None);
}

fn pointer(workspace: &Workspace, browser: &mut Browser) {
    open(workspace, browser, "quickstart.html#from=6&to=6.4");
    // A message in the rows: its text and its body.
    let mark = "rows.marks.find((mark) => run.messages.brought[mark.selection.message] === NEW)";
    let middle = |axis: u8| format!("({mark}.from[{axis}] + {mark}.to[{axis}]) / 2");
    let at = position(browser, "rows", [&middle(0), &middle(1)]);
    browser.drag([at, at], Modifier::None);

    let details = text(browser, "#details");
    assert!(details.contains("It arrived after") && details.contains("{\"type\": \""), "{details}");
    assert!(text(browser, "#tip").contains("sent at"));

    // A node in the cluster, and a node in the rows.
    click_node(browser, 7);
    assert!(text(browser, "#details").contains("Node n7It runs at"));
    let at = position(browser, "rows", ["10", "12"]);
    browser.drag([at, at], Modifier::None);
    assert!(text(browser, "#details").contains("Node n0"));

    // The cursor follows a drag, and Shift selects a range.
    let ends = ["0.25", "0.75"]
        .map(|share| position(browser, "rows", [&format!("44 + (box.width - 52) * {share}"), "50"]));
    browser.drag(ends, Modifier::None);
    assert_eq!(text(browser, "#clock"), "6.300000 s");
    browser.drag(ends, Modifier::Shift);
    assert_eq!(
        browser.eval("[view.from, view.until].map((at) => Math.round(at / 1e4))"),
        serde_json::json!([610, 630])
    );

    // A link in the details: the time at which a node got the value.
    open(workspace, browser, "quickstart.html");
    browser.eval("[...document.querySelectorAll('.tree .link')].find((link) => link.textContent === '+51.1 ms').click()");
    assert!(text(browser, "#now").starts_with("5.251 s: 2 of 25 nodes have value 27"));
}

fn links(workspace: &Workspace, browser: &mut Browser) {
    // The addresses of earlier versions stay valid.
    let address = "#from=6.25&to=7.5&value=40&node=n3&kind=rumor&at=6.5&order=name";
    open(workspace, browser, &format!("quickstart.html{address}"));
    std::thread::sleep(std::time::Duration::from_millis(400));
    assert_eq!(browser.eval("location.hash"), address);

    let shown = "[view.from / 1e6, view.until / 1e6, run.values.label[view.value], view.node, run.kinds[view.kind], view.at / 1e6, view.order].join(' ')";
    assert_eq!(browser.eval(shown), "6.25 7.5 40 3 rumor 6.5 name");
    for order in ["topology", "arrival"] {
        open(workspace, browser, &format!("quickstart.html#value=40&order={order}"));
        assert_eq!(browser.eval("document.getElementById('order').value"), order);
    }

    // A value alone is shown at its worst moment.
    assert!(text(browser, "#now").starts_with("9.000 s: 12 of 25 nodes have value 40"));
}

fn failure(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view two-losses -o two-losses.html");
    let now = open(workspace, browser, "two-losses.html");
    assert!(
        now.contains("✗ the run fails at the read") && now.ends_with("1 of 3 nodes have value 1"),
        "{now}"
    );

    let positions = "['sequence', 'map'].map((id) => document.getElementById(id).getBoundingClientRect()).map((box) => [box.left, box.top])";
    let positions = browser.eval(positions);
    assert!(positions[0][0].as_f64() < positions[1][0].as_f64(), "the diagram comes first: {positions}");
    assert!(text(browser, "#sequence").contains("rumor message 1"));
    assert!(text(browser, "#details").contains("rumor n0 → n1 was lost by the network"));
}

fn lost(workspace: &Workspace, browser: &mut Browser) {
    workspace.rumormill("view lossy-without-repair -o lossy.html");
    open(workspace, browser, "lossy.html");
    let story = text(browser, "#details");
    assert!(
        story.contains("lack the value at the end") && story.contains("was lost by the network"),
        "{story}"
    );

    assert!(story.contains("These were sent no message with the value"), "{story}");
    workspace.rumormill("why two-losses --set deviations=[] --set network.loss=0.3 --seed 2 --html why.html");
    open(workspace, browser, "why.html");
    assert_eq!(
        browser.eval("view.at === run.open.at && view.value !== null"),
        true,
        "it opens at the decisive time"
    );
}

/// Writes a scenario with gossip under broadcast, and shows it.
fn gossip(workspace: &Workspace, browser: &mut Browser, name: &str, nodes: u32, more: &str) -> String {
    let scenario = format!(
        r#"{{ "name": "{name}", "seed": 3, "nodes": {nodes}, "protocol": {{ "gossip": {{ "fanout": 3, "anti_entropy": "500ms" }} }}, {more} }}"#
    );
    std::fs::write(workspace.file(&format!("{name}.json")), scenario).unwrap();
    workspace.rumormill(&format!("view {name}.json -o {name}.html"));
    open(workspace, browser, &format!("{name}.html"))
}

fn partitions(workspace: &Workspace, browser: &mut Browser) {
    let settings = r#""workload": { "broadcast": { "rate": 5, "time_limit": "6s" } }, "network": { "latency": "20ms" },
        "faults": [
            { "at": "1s", "for": "2s", "fault": { "partition": [["n7"], ["rest"]] } },
            { "at": "4s", "for": "1s", "fault": { "partition": "halves" } },
            { "at": "5s", "for": "1s", "fault": { "partition": "ring" } }
        ]"#;
    gossip(workspace, browser, "sides", 30, settings);
    let are_in_order = "run.spreads.every((_, value) => momentsOf(value).every(({ at }, index, all) => index === 0 || all[index - 1].at < at))";
    assert_eq!(browser.eval(are_in_order), true);

    let are_apart = "[0, 1].some((axis) => { const [one, other] = layout.sides.map(({ nodes }) => extentOf(layout.points, nodes, axis)); \
        return Math.max(one.min - other.max, other.min - one.max) > 2 * (layout.radius + layout.padding); })";
    for (seconds, sizes) in [(0.5, ""), (2.0, "29,1"), (4.5, "15,15"), (5.5, "")] {
        open(workspace, browser, &format!("sides.html#at={seconds}"));
        assert_eq!(browser.eval("layout.sides.map(({ nodes }) => nodes.length).join()"), sizes);
        assert!(sizes.is_empty() || browser.eval(are_apart) == true, "at {seconds} s");
    }
}

fn sizes(workspace: &Workspace, browser: &mut Browser) {
    let one = r#""workload": { "broadcast": { "rate": 0, "time_limit": "1s" } }, "settle": "9s",
        "network": { "latency": { "exponential": { "mean": "5ms" } } },
        "operations": [{ "at": "1ms", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 1 } }]"#;
    assert!(gossip(workspace, browser, "alone", 1, one).ends_with("1 of 1 nodes have value 1"));

    let now = gossip(workspace, browser, "one", 64, one);
    assert!(now.ends_with(" of 64 nodes have value 1"), "{now}");
    assert!(text(browser, "h1").starts_with("PASS The value reached all 64 nodes."));

    // The time in which most nodes get the value fills most of the time axis.
    let share = "(() => { const { at, count } = run.spreads[0], { x, right } = timeAxis(); \
        return (x(at[count.indexOf(57)]) - x(at[0])) / (right - gutter()); })()";
    assert!(browser.eval(share).as_f64().unwrap() > 0.3);

    let many = r#""workload": { "broadcast": { "rate": 220, "time_limit": "20s" } }, "settle": "10s",
        "faults": [{ "at": "5s", "for": "4s", "fault": { "partition": [["n0..n11"], ["rest"]] } }]"#;
    let now = gossip(workspace, browser, "many", 25, many);
    assert!(now.contains(" of 25 nodes have value "), "{now}");
    assert!(browser.eval("run.values.label.length").as_u64().unwrap() > 2_000);

    let regions = r#""regions": { "nodes": { "eu": ["n0..n129"], "us": ["n130..n219"], "asia": ["n220..n299"] }, "within": "2ms", "between": "60ms" },
        "workload": { "broadcast": { "rate": 2, "time_limit": "10s" } }, "settle": "10s",
        "faults": [{ "at": "4s", "for": "5s", "fault": { "partition": [["asia"], ["rest"]] } }]"#;
    let now = gossip(workspace, browser, "regions", 300, regions);
    assert!(now.starts_with("9.000 s: 220 of 300 nodes have value "), "{now}");

    let areas =
        browser.eval("layout.areas.map(({ name, nodes }) => `${name} ${nodes.length}`).sort().join()");
    assert_eq!(areas, "asia 80,eu 130,us 90");

    let crash = r#", "faults": [{ "at": "0s", "for": "ever", "fault": { "crash": ["n1"] } }]"#;
    gossip(workspace, browser, "squares", 500, &(one.replace("9s", "1s") + crash));
    open(workspace, browser, "squares.html#value=1&at=0.001");
    assert!(
        brightness(browser, 1) + 100 < brightness(browser, 2),
        "a node that is down differs from one that lacks the value"
    );

    let now = gossip(workspace, browser, "large", 5_000, &one.replace("1s", "2s"));
    assert!(now.ends_with(" of 5000 nodes have value 1"), "{now}");
    assert!(browser.eval(&share.replace("57", "4500")).as_f64().unwrap() > 0.3);
    assert_eq!(browser.eval("new Set(run.present.map((node) => layout.points[node].join())).size"), 5_000);
}

fn workloads(workspace: &Workspace, browser: &mut Browser) {
    for workload in ["txn-list-append", "kafka", "lin-kv"] {
        workspace.rumormill(&format!(
            "test -w {workload} --nemesis partition --time-limit 20 --latency 10 --html {workload}.html"
        ));

        let now = open(workspace, browser, &format!("{workload}.html"));
        assert!(now.contains(" without an answer"), "{now}");
        assert!(text(browser, "#requests").contains("waits for "), "{workload}");
        assert_eq!(
            browser.eval("getComputedStyle(document.getElementById('curves')).display"),
            "none",
            "no values"
        );
    }

    let members = r#"{ "name": "members", "nodes": 12, "protocol": { "swim": { "suspicion": 1 } }, "workload": { "membership": { "time_limit": "40s" } },
        "faults": [{ "at": "5s", "for": "12s", "fault": { "pause": ["n3"] } }, { "at": "25s", "for": "ever", "fault": { "crash": ["n7"] } }] }"#;
    std::fs::write(workspace.file("members.json"), members).unwrap();
    workspace.rumormill("view members.json -o members.html");

    let now = open(workspace, browser, "members.html#at=16");
    assert!(now.starts_with("16.000 s: 1 live member removed by mistake"), "{now}");
    assert_eq!(
        browser.eval("appearance({ run, state, value: null }, 3, state.troubles(3)).sign"),
        "−11",
        "a pause hides no doubts"
    );

    let now = open(workspace, browser, "members.html#at=45&node=n7");
    assert!(now.starts_with("45.000 s: no live member is removed · 1 node down or paused"), "{now}");
    assert!(text(browser, "#status").starts_with("It is down at 45.000 s; 11 others have removed it"));
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/broadcast.py").display().to_string();
    workspace.rumormill(&format!(
        "test -w broadcast --bin {program} --time-limit 2 --settle 1 --html program.html"
    ));

    let now = open(workspace, browser, "program.html");
    assert!(now.contains(" of 5 nodes have value "), "{now}");
}

fn hostile(workspace: &Workspace, browser: &mut Browser) {
    let value = |text: &str| serde_json::to_string(text).unwrap();
    let values = [
        "</script><script>document.title = 'taken'</script>",
        "<img src=x onerror=\"document.title='taken'\">",
        "\u{2028}\0\u{1b}",
    ];

    let operations: Vec<String> = values
        .iter()
        .map(|text| format!(r#"{{ "at": "1s", "client": 0, "node": "n0", "request": {{ "type": "broadcast", "message": {} }} }}"#, value(text)))
        .collect();

    let scenario = format!(
        r#"{{ "name": {}, "nodes": 3, "protocol": {{ "gossip": {{}} }}, "workload": {{ "broadcast": {{ "time_limit": "2s" }} }}, "operations": [{}] }}"#,
        value("<script>document.title = 'taken'<script>"),
        operations.join(", ")
    );
    std::fs::write(workspace.file("hostile.json"), scenario).unwrap();
    workspace.rumormill("view hostile.json -o hostile.html");
    browser.open(&workspace.file("hostile.html"));

    for index in 0..values.len() {
        browser.eval(&format!("selectValue({index})"));
        assert!(text(browser, "#details").contains("nodes received it"));
    }

    assert_eq!(browser.eval("document.title.startsWith('<script>') && document.images.length"), 0);
    // Three with data, and the scripts of the page.
    assert_eq!(browser.eval("document.scripts.length"), 23);
}

fn other_media(workspace: &Workspace, browser: &mut Browser) {
    let dark = serde_json::json!({ "features": [{ "name": "prefers-color-scheme", "value": "dark" }] });
    browser.call_devtools("Emulation.setEmulatedMedia", dark);
    open(workspace, browser, "quickstart.html");
    assert_eq!(browser.eval("getComputedStyle(document.documentElement).backgroundColor"), "rgb(20, 24, 29)");
    let has = brightness(browser, 0);
    let lacks = brightness(browser, 24);
    assert!(has > lacks + 200, "a full node is brighter than a hollow one: {has}, {lacks}");
    browser.resize(360, 800);
    std::thread::sleep(std::time::Duration::from_millis(200));
    assert_eq!(browser.eval("document.documentElement.scrollWidth"), 360, "nothing sticks out");

    // Paper has light colours, and no buttons.
    browser.call_devtools("Emulation.setEmulatedMedia", serde_json::json!({ "media": "print" }));
    std::thread::sleep(std::time::Duration::from_millis(200));
    assert_eq!(
        browser.eval("getComputedStyle(document.documentElement).backgroundColor"),
        "rgb(255, 255, 255)"
    );

    assert!(brightness(browser, 0) + 200 < brightness(browser, 24));
    assert_eq!(browser.eval("document.getElementById('bar').getBoundingClientRect().height"), 0);
    browser.call_devtools("Emulation.setEmulatedMedia", serde_json::json!({ "media": "" }));

    // The browser prints what is drawn on a canvas as lines. Without the drawings there is far less on paper.
    let printed = |browser: &mut Browser| {
        let pdf = browser.call_devtools("Page.printToPDF", serde_json::json!({ "printBackground": true }));
        pdf["data"].as_str().unwrap().len()
    };
    let with_drawings = printed(browser);
    browser.eval("paint = paintThumbnails = () => {}; document.querySelectorAll('canvas').forEach((canvas) => { canvas.width = 1; })");

    let without = printed(browser);
    assert!(with_drawings > without + 50_000, "{with_drawings}, {without}");
}

fn without_script(workspace: &Workspace, browser: &mut Browser) {
    let page = workspace.file("quickstart.html");
    browser.call_devtools("Emulation.setScriptExecutionDisabled", serde_json::json!({ "value": true }));
    browser.navigate(&format!("file://{page}"));
    let is_loaded = |_| {
        std::thread::sleep(std::time::Duration::from_millis(25));
        browser.eval("document.getElementById('run') !== null") == true
    };
    assert!((0..400).any(is_loaded));

    let shown = browser.eval("document.body.innerText");
    let shown = shown.as_str().unwrap();
    assert!(shown.contains("PASS") && shown.contains("time to all") && !shown.contains("play"), "{shown}");
    assert_eq!(
        browser.eval("document.querySelectorAll('section.still')[1].getBoundingClientRect().height > 200"),
        true
    );
}

fn charts(workspace: &Workspace, browser: &mut Browser) {
    let sweep =
        "sweep quickstart --seeds 0..8 --vary protocol.gossip.fanout=2..=4 --vary network.loss=0,0.1 --out";
    workspace.rumormill(&format!("{sweep} one --html sweep.html"));
    workspace.rumormill(&format!("{sweep} other --set protocol.gossip.anti_entropy=2s"));
    workspace.rumormill("compare one other --html compare.html");
    browser.open(&workspace.file("sweep.html"));
    assert!(browser.eval("document.body.scrollHeight").as_u64().unwrap() < 1_600, "most charts are folded");

    for (title, class) in [("Cost and latency", "range"), ("overview", "range"), ("overview", "interval")] {
        let chart = format!(
            "[...document.querySelectorAll('.chart')].find((it) => it.querySelector('h2').textContent.includes('{title}'))"
        );
        assert_eq!(
            browser.eval(&format!("{chart}.querySelector('path.{class}') !== null")),
            true,
            "{title}: error bars"
        );
    }

    for page in ["sweep.html", "compare.html"] {
        browser.open(&workspace.file(page));
        assert!(
            browser.eval("document.querySelectorAll('.chart svg').length").as_u64().unwrap() >= 3,
            "{page}"
        );

        // Saving makes a file of its own, which the page names.
        browser.eval("(() => { const make = URL.createObjectURL; URL.createObjectURL = (it) => { window.saved = it; return make(it); }; })()");
        browser.eval("document.querySelector('button.save').click()");
        let saved = browser.eval("window.saved.text()");
        let saved = saved.as_str().unwrap();
        let is_whole = saved.starts_with("<svg ") && saved.contains("http://www.w3.org/2000/svg");
        assert!(is_whole && saved.contains("<style>"), "{saved}");

        // The page's security policy also applies to a parsed copy, and forbids its style element.
        let errors = "window.saved.text().then((text) => new DOMParser().parseFromString(text.replaceAll('style>', 'desc>'), 'image/svg+xml').querySelectorAll('parsererror').length)";
        assert_eq!(browser.eval(errors), 0);
    }
}

/// Pairs of labels that overlap, and labels that leave their drawing or their part of it.
/// The halo of a text does not count.
const MISPLACED_LABELS: &str = "[...document.querySelectorAll('svg.drawing')].flatMap((drawing) => { \
    const frame = drawing.getBoundingClientRect(), found = []; \
    if (frame.width === 0) return found; \
    const texts = [...drawing.querySelectorAll('text:not(.mark)')].filter((text) => getComputedStyle(text).visibility !== 'hidden'); \
    const toWindow = ({ x, y, width, height }, { e, f }) => new DOMRect(x + e, y + f, width, height); \
    const boxes = texts.map((text) => [text.textContent, toWindow(text.getBBox(), text.getScreenCTM())]); \
    boxes.forEach(([name, box], at) => { \
      if (box.top < texts[at].ownerSVGElement.getScreenCTM().f - 3) found.push(`${name} is cut off`); \
      if (box.left < frame.left - 2 || box.right > frame.right + 2 || box.bottom > frame.bottom + 2) found.push(`${name} leaves its drawing`); \
      for (const [other, its] of boxes.slice(at + 1)) { \
        if (box.left < its.right - 2 && its.left < box.right - 2 && box.top < its.bottom - 2 && its.top < box.bottom - 2) found.push(`${name} and ${other}`); \
      } }); \
    return found; })";

/// Checks the labels of pages at three widths, and those of SVG files.
fn labels(workspace: &Workspace, browser: &mut Browser) {
    for scenario in [
        "partition-heals",
        "two-losses",
        "crash-and-wipe",
        "lossy-without-repair",
        "thousand-nodes",
        "counter-survives",
    ] {
        workspace.rumormill(&format!("view {scenario} -o {scenario}.html"));
        workspace.rumormill(&format!("view {scenario} --svg {scenario}.svg"));
    }

    let many = "sweep quickstart --seeds 0..2 --set workload.broadcast.time_limit=2s --set faults=[]";
    workspace
        .rumormill(&format!("{many} --vary protocol.gossip.fanout=1..=3 --html three.html --svg three.svg"));
    workspace.rumormill(&format!("{many} --vary protocol.gossip.fanout=1..=5 --vary network.loss=0..=0 --vary nodes=10..=15 --html thirty.html --svg thirty.svg"));
    workspace.rumormill(&format!(
        "{many} --vary protocol.gossip.fanout=1..=15 --vary nodes=5..=14 --html many.html --svg many.svg"
    ));

    workspace.rumormill("spread -n 40 -k 3 --rounds 8 --svg spread.svg");
    workspace.rumormill("fanout -n 40 --rounds 5 --target 0.99 --svg fanout.svg");
    let pages: Vec<String> = std::fs::read_dir(workspace.0.path())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| name.ends_with(".html") || name.ends_with(".svg"))
        .filter(|name| name != "timed.html")
        .collect();

    assert!(pages.len() > 20, "{pages:?}");
    for page in pages {
        let is_page = page.ends_with(".html");
        if is_page {
            browser.open(&workspace.file(&page));
        } else {
            browser.navigate(&format!("file://{}", workspace.file(&page)));
            std::thread::sleep(std::time::Duration::from_millis(100));
        }

        for width in if is_page { &[380, 800, 1_280][..] } else { &[1_280] } {
            browser.resize(*width, 900);
            // Labels move at the event `resize`, which comes late on a busy machine.
            let mut misplaced = serde_json::Value::Null;
            for _ in 0..50 {
                std::thread::sleep(std::time::Duration::from_millis(60));
                misplaced = browser.eval(MISPLACED_LABELS);
                if misplaced == serde_json::json!([]) {
                    break;
                }
            }

            assert_eq!(misplaced, serde_json::json!([]), "{page} at {width} px");
        }
    }
}

/// Runs, each with its minimum number of events and the maximum milliseconds until its page is painted.
/// A busy machine may take twice as long.
const TIMED_RUNS: [(&str, u64, u64); 4] = [
    ("quickstart", 10_000, 500),
    ("thousand-nodes --set workload.broadcast.rate=5", 100_000, 500),
    ("thousand-nodes --set workload.broadcast.rate=35", 1_000_000, 1_500),
    ("failure-detector", 4_000_000, 500),
];

/// Returns the milliseconds until a page is painted, and those of the median and the slowest frame while its
/// cursor moves.
fn measure_page(workspace: &Workspace, browser: &mut Browser) -> (u64, u64, u64) {
    browser.new_page();
    let painted = browser.open(&workspace.file("timed.html"));
    let frames = browser.eval(
        "(async () => { const frames = []; let before = performance.now(); \
         for (let frame = 0; frame < 41; frame++) { \
           dispatchEvent(new KeyboardEvent('keydown', { key: frame === 0 ? '+' : frame % 20 < 10 ? 'ArrowRight' : 'ArrowLeft' })); \
           await new Promise((done) => requestAnimationFrame(() => setTimeout(done))); \
           const now = performance.now(); frames.push(now - before); before = now; } \
         frames.shift(); return frames.sort((one, other) => one - other); })()",
    );

    let frame = |index: usize| frames[index].as_f64().unwrap() as u64;
    (painted, frame(20), frame(39))
}

fn times(workspace: &Workspace, browser: &mut Browser) {
    for (run, min_events, max_millis) in TIMED_RUNS {
        // These runs take long to simulate.
        if min_events >= 1_000_000 && !support::is_thorough() {
            continue;
        }

        let report: Json =
            serde_json::from_slice(&workspace.rumormill(&format!("run {run} --json --html timed.html")))
                .unwrap();
        let events = report["figures"]["events"].as_u64().unwrap();
        let size = std::fs::metadata(workspace.file("timed.html")).unwrap().len();
        assert!(events > min_events, "{events}");

        // On a busy machine one of some attempts must be quick enough.
        let mut attempts = Vec::new();
        let mut tried =
            (0..5).map(|_| measure_page(workspace, browser)).inspect(|attempt| attempts.push(*attempt));
        let quick = tried.find(|(painted, frame, _)| *painted < 2 * max_millis && *frame < 100);
        let Some((painted, frame, slowest)) = quick else { panic!("{events} events: {attempts:?} ms") };
        println!(
            "    {events} events: {size} bytes, painted in {painted} ms, a frame while the cursor moves {frame} ms in the median, {slowest} ms at most"
        );
    }
}

/// Writes the pictures in docs/.
fn pictures(workspace: &Workspace, browser: &mut Browser) {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/images");
    let server = live::open(workspace, browser, "quickstart");
    live::slide(browser, "protocol.gossip.anti_entropy", "250ms");

    // The duration of the run would make each picture different.
    browser.eval("jump({ at: 9.6e6 }); showProgress('')");
    let picture = base64::engine::general_purpose::STANDARD.decode(browser.picture(1_400, 900)).unwrap();
    std::fs::write(docs.join("seeing-live.png"), picture).unwrap();
    drop(server);

    let mut take = |page: &str, name: &str, height: u32| {
        browser.new_page();
        browser.open(&workspace.file(page));
        let picture =
            base64::engine::general_purpose::STANDARD.decode(browser.picture(1_280, height)).unwrap();
        let path: PathBuf = docs.join(name);
        println!("{}: {} bytes", path.display(), picture.len());
        std::fs::write(path, picture).unwrap();
    };

    workspace.rumormill("view quickstart -o quickstart.html");
    take("quickstart.html", "seeing-run.png", 1_000);
    std::fs::copy(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/raft.py"), workspace.file("raft.py"))
        .unwrap();
    workspace.rumormill(
        "test -w lin-kv --bin ./raft.py --virtual --node-count 3 --time-limit 10 --rate 20 --nemesis partition --nemesis-interval 3 \
         --seed 2 --shrink --html raft.html",
    );

    take("raft.html", "seeing-failure.png", 900);
    workspace.rumormill("sweep within-400ms --seeds 0..20 --vary protocol.gossip.fanout=3..=6 --vary protocol.gossip.anti_entropy=50ms,100ms,200ms --within 400ms --html sweep.html --out before");
    take("sweep.html", "seeing-sweep.png", 1_250);
    workspace.rumormill("sweep within-400ms --seeds 0..20 --vary protocol.gossip.fanout=3..=6 --vary protocol.gossip.anti_entropy=50ms,100ms,200ms --set network.loss=0.06 --out after");
    workspace.rumormill("compare before after --html compare.html");
    take("compare.html", "seeing-comparison.png", 900);
}

//! Pages in a real browser: `cargo test --test browser`.
//! It needs Chromium, so `cargo test` alone leaves it out.
//!
//! With `-- pictures` it makes the screenshots of docs/guides/seeing.md in place of the tests.
//! Other words select tests by name; "labels" needs the pages of the others.
//! Pages with millions of events are opened only with `RUMORMILL_THOROUGH=1`.
#![expect(clippy::print_stdout, reason = "it prints how long pages take")]
#![expect(clippy::unwrap_used, clippy::disallowed_methods, reason = "it is a test, and looks for a browser")]

#[cfg(unix)]
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine as _;
use serde_json::Value as Json;
use tempfile::TempDir;

mod chrome;
mod explanations;
mod failures;
mod input;
mod live;
mod sweeps;

use chrome::Chrome;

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

fn main() {
    let workspace = Workspace(tempfile::tempdir().unwrap());
    let mut chrome = Chrome::start();
    if std::env::args().any(|argument| argument == "pictures") {
        return pictures(&workspace, &mut chrome);
    }

    let filters: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    workspace.rumormill("view quickstart");
    for (name, test) in [
        ("figures are those of --json", figures as fn(&Workspace, &mut Chrome)),
        ("the cluster, the text and the details show the same moment", moment),
        ("each key does what the page says", keys),
        ("a click or a drag selects what is below it", pointer),
        ("a link shows the same again", links),
        ("input: a click on a message shows it in the window", input::messages),
        ("input: the address has the selected message", input::address),
        ("input: a control keeps only the keys that are meant for it", input::focus),
        ("explanation: a node in a partition says what it lacks, and why", explanations::partition),
        ("explanation: each kind of obstacle is named", explanations::obstacles),
        ("explanation: all messages that a node has missed are listed", explanations::missed),
        ("explanation: a passing run has causes at any moment", explanations::causes),
        ("explanation: a node is yellow once it should have the value", explanations::colours),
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
        ("in the dark, on a small screen and on paper", other_media),
        ("without a script", without_script),
        ("live: a slider changes the sentence, beside the run before", live::sliders),
        ("live: faults by click, and a saved scenario with the same digest", live::faults),
        ("live: a slow or stopped server", live::waiting),
        ("live: keys work after a click, and a fault begins at the time of the clock", live::keys),
        ("live: the controls of a shrunk failure describe its run", live::shrunk),
        ("live: the heading names the loss, and captions are above the nodes", live::heavy_loss),
        ("sweep: the heading names its bounds, and the table marks its choice", sweeps::choice),
        ("sweep: values that never arrive are drawn at never", sweeps::never),
        ("charts of sweeps and comparisons", charts),
        ("labels neither overlap nor leave their drawing", labels),
        ("how long pages take", times),
    ] {
        if !filters.is_empty() && !filters.iter().any(|filter| name.contains(filter)) {
            continue;
        }
        chrome.new_page();
        test(&workspace, &mut chrome);
        assert_eq!(chrome.errors(), [""; 0], "{name}");
        println!("ok  {name}");
    }
}

fn figures(workspace: &Workspace, chrome: &mut Chrome) {
    let report: Json =
        serde_json::from_slice(&workspace.rumormill("run quickstart --json --html quickstart.html")).unwrap();
    chrome.open(&workspace.file("quickstart.html"));
    let shown = chrome.eval(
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

    assert_eq!(chrome.eval("document.querySelector('.verdict').textContent"), "PASS");
}

/// Opens a page, and returns the text below its cluster.
fn open(workspace: &Workspace, chrome: &mut Chrome, page: &str) -> String {
    chrome.open(&workspace.file(page));
    text(chrome, "#now")
}

/// Waits until the page has drawn, and returns the text of an element.
fn text(chrome: &mut Chrome, selector: &str) -> String {
    chrome.eval("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done, 50))))");
    chrome.eval(&format!("document.querySelector('{selector}').textContent")).as_str().unwrap().to_owned()
}

#[track_caller]
fn assert_shows(chrome: &mut Chrome, selector: &str, expected: &str) {
    let shown = text(chrome, selector);
    assert!(shown.contains(expected), "{shown}");
}

/// Returns the brightness of a pixel just below the name of a node, from 0 to 765.
/// It does not depend on colour vision.
fn brightness(chrome: &mut Chrome, node: u32) -> u64 {
    let dot = format!(
        "(() => {{ const map = document.getElementById('map'), ratio = map.width / map.clientWidth, dot = document.createElement('canvas'); \
         const pen = dot.getContext('2d', {{ willReadFrequently: true }}); \
         pen.drawImage(map, -Math.round(layout.points[{node}][0] * ratio), -Math.round((layout.points[{node}][1] + layout.radius * 0.6) * ratio)); \
         const [red, green, blue] = pen.getImageData(0, 0, 1, 1).data; return red + green + blue; }})()"
    );
    chrome.eval(&dot).as_u64().unwrap()
}

fn moment(workspace: &Workspace, chrome: &mut Chrome) {
    // It opens with the slowest value, just before the partition ends.
    let now = open(workspace, chrome, "quickstart.html");
    assert_eq!(now, "9.000 s: 11 of 25 nodes have value 27 · partition n0..n11 | the rest");
    let has = brightness(chrome, 0);
    let lacks = brightness(chrome, 24);
    assert!(has + 200 < lacks, "a full node is darker than a hollow one: {has}, {lacks}");

    // The page selects the slowest value of the report.
    let title = text(chrome, "h1");
    let details = text(chrome, "#details");
    assert!(
        title.contains("All 96 values reached") && details.contains("Time to all nodes: 5.96 s"),
        "{title} {details}"
    );

    assert_eq!(
        open(workspace, chrome, "quickstart.html#at=12&value=27"),
        "12.000 s: 25 of 25 nodes have value 27"
    );

    assert!(brightness(chrome, 24) < lacks);
    let now = open(workspace, chrome, "quickstart.html#at=8");
    assert!(now.starts_with("8.000 s: 25 of 25 nodes lack old values"), "{now}");
    assert!(text(chrome, "#details").contains("The slowest of 96 values"));
}

fn keys(workspace: &Workspace, chrome: &mut Chrome) {
    open(workspace, chrome, "quickstart.html");
    let played_from = chrome.eval("togglePlay(); togglePlay(); view.at / 1e6").as_f64().unwrap();
    assert!(played_from < 5.3, "it plays from the start of the value, not from the end of the partition");
    open(workspace, chrome, "quickstart.html#at=10&value=27");

    let mut view = |key: &str| {
        chrome.eval(&format!("dispatchEvent(new KeyboardEvent('keydown', {{ key: '{key}' }}))"));
        std::thread::sleep(std::time::Duration::from_millis(100));
        let view = chrome.eval(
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
fn position(chrome: &mut Chrome, id: &str, [x, y]: [&str; 2]) -> (f64, f64) {
    let position = chrome.eval(&format!(
        "(() => {{ const it = document.getElementById('{id}'); it.scrollIntoView({{ block: 'center' }}); \
         const box = it.getBoundingClientRect(); return [box.left + {x}, box.top + {y}]; }})()"
    ));
    (position[0].as_f64().unwrap(), position[1].as_f64().unwrap())
}

/// Clicks the middle of an element, which is given as a JavaScript expression.
fn click(chrome: &mut Chrome, element: &str) {
    let at = chrome.eval(&format!(
        "(() => {{ const it = {element}; it.scrollIntoView({{ block: 'nearest' }}); \
         const box = it.getBoundingClientRect(); return [box.left + box.width / 2, box.top + box.height / 2]; }})()"
    ));
    let at = (at[0].as_f64().unwrap(), at[1].as_f64().unwrap());
    chrome.drag([at, at], false);
}

/// Clicks a node in the cluster.
fn click_node(chrome: &mut Chrome, node: u32) {
    let [x, y] = [0, 1].map(|axis| format!("layout.points[{node}][{axis}]"));
    let at = position(chrome, "map", [&x, &y]);
    chrome.drag([at, at], false);
}

fn pointer(workspace: &Workspace, chrome: &mut Chrome) {
    open(workspace, chrome, "quickstart.html#from=6&to=6.4");
    // A message in the rows: its text and its body.
    let mark = "rows.marks.find((mark) => run.messages.brought[mark.selection.message] === NEW)";
    let middle = |axis: u8| format!("({mark}.from[{axis}] + {mark}.to[{axis}]) / 2");
    let at = position(chrome, "rows", [&middle(0), &middle(1)]);
    chrome.drag([at, at], false);

    let details = text(chrome, "#details");
    assert!(details.contains("It arrived after") && details.contains("{\"type\": \""), "{details}");
    assert!(text(chrome, "#tip").contains("sent at"));

    // A node in the cluster, and a node in the rows.
    click_node(chrome, 7);
    assert!(text(chrome, "#details").contains("Node n7It runs at"));
    let at = position(chrome, "rows", ["10", "12"]);
    chrome.drag([at, at], false);
    assert!(text(chrome, "#details").contains("Node n0"));

    // The cursor follows a drag, and Shift selects a range.
    let ends = ["0.25", "0.75"]
        .map(|share| position(chrome, "rows", [&format!("44 + (box.width - 52) * {share}"), "50"]));
    chrome.drag(ends, false);
    assert_eq!(text(chrome, "#clock"), "6.300000 s");
    chrome.drag(ends, true);
    assert_eq!(
        chrome.eval("[view.from, view.until].map((at) => Math.round(at / 1e4))"),
        serde_json::json!([610, 630])
    );

    // A link in the details: the time at which a node got the value.
    open(workspace, chrome, "quickstart.html");
    chrome.eval("[...document.querySelectorAll('.tree .link')].find((link) => link.textContent === '+51.1 ms').click()");
    assert!(text(chrome, "#now").starts_with("5.251 s: 2 of 25 nodes have value 27"));
}

fn links(workspace: &Workspace, chrome: &mut Chrome) {
    // The addresses of earlier versions stay valid.
    let address = "#from=6.25&to=7.5&value=40&node=n3&kind=rumor&at=6.5&order=name";
    open(workspace, chrome, &format!("quickstart.html{address}"));
    std::thread::sleep(std::time::Duration::from_millis(400));
    assert_eq!(chrome.eval("location.hash"), address);

    let shown = "[view.from / 1e6, view.until / 1e6, run.values.label[view.value], view.node, run.kinds[view.kind], view.at / 1e6, view.order].join(' ')";
    assert_eq!(chrome.eval(shown), "6.25 7.5 40 3 rumor 6.5 name");
    for order in ["topology", "arrival"] {
        open(workspace, chrome, &format!("quickstart.html#value=40&order={order}"));
        assert_eq!(chrome.eval("document.getElementById('order').value"), order);
    }

    // A value alone is shown at its worst moment.
    assert!(text(chrome, "#now").starts_with("9.000 s: 12 of 25 nodes have value 40"));
}

fn failure(workspace: &Workspace, chrome: &mut Chrome) {
    workspace.rumormill("view two-losses -o two-losses.html");
    let now = open(workspace, chrome, "two-losses.html");
    assert!(
        now.contains("✗ the run fails at the read") && now.ends_with("1 of 3 nodes have value 1"),
        "{now}"
    );

    let positions = "['sequence', 'map'].map((id) => document.getElementById(id).getBoundingClientRect()).map((box) => [box.left, box.top])";
    let positions = chrome.eval(positions);
    assert!(positions[0][0].as_f64() < positions[1][0].as_f64(), "the diagram comes first: {positions}");
    assert!(text(chrome, "#sequence").contains("rumor message 1"));
    assert!(text(chrome, "#details").contains("rumor n0 → n1 was lost by the network"));
}

fn lost(workspace: &Workspace, chrome: &mut Chrome) {
    workspace.rumormill("view lossy-without-repair -o lossy.html");
    open(workspace, chrome, "lossy.html");
    let story = text(chrome, "#details");
    assert!(
        story.contains("lack the value at the end") && story.contains("was lost by the network"),
        "{story}"
    );

    assert!(story.contains("These were sent no message with the value"), "{story}");
    workspace.rumormill("why two-losses --set deviations=[] --set network.loss=0.3 --seed 2 --html why.html");
    open(workspace, chrome, "why.html");
    assert_eq!(
        chrome.eval("view.at === run.open.at && view.value !== null"),
        true,
        "it opens at the decisive time"
    );
}

/// Writes a scenario with gossip under broadcast, and shows it.
fn gossip(workspace: &Workspace, chrome: &mut Chrome, name: &str, nodes: u32, more: &str) -> String {
    let scenario = format!(
        r#"{{ "name": "{name}", "seed": 3, "nodes": {nodes}, "protocol": {{ "gossip": {{ "fanout": 3, "anti_entropy": "500ms" }} }}, {more} }}"#
    );
    std::fs::write(workspace.file(&format!("{name}.json")), scenario).unwrap();
    workspace.rumormill(&format!("view {name}.json -o {name}.html"));
    open(workspace, chrome, &format!("{name}.html"))
}

fn partitions(workspace: &Workspace, chrome: &mut Chrome) {
    let settings = r#""workload": { "broadcast": { "rate": 5, "time_limit": "6s" } }, "network": { "latency": "20ms" },
        "faults": [
            { "at": "1s", "for": "2s", "fault": { "partition": [["n7"], ["rest"]] } },
            { "at": "4s", "for": "1s", "fault": { "partition": "halves" } },
            { "at": "5s", "for": "1s", "fault": { "partition": "ring" } }
        ]"#;
    gossip(workspace, chrome, "sides", 30, settings);
    let are_in_order = "run.spreads.every((_, value) => momentsOf(value).every(({ at }, index, all) => index === 0 || all[index - 1].at < at))";
    assert_eq!(chrome.eval(are_in_order), true);

    let are_apart = "[0, 1].some((axis) => { const [one, other] = layout.sides.map(({ nodes }) => extentOf(layout.points, nodes, axis)); \
        return Math.max(one.min - other.max, other.min - one.max) > 2 * (layout.radius + layout.padding); })";
    for (seconds, sizes) in [(0.5, ""), (2.0, "29,1"), (4.5, "15,15"), (5.5, "")] {
        open(workspace, chrome, &format!("sides.html#at={seconds}"));
        assert_eq!(chrome.eval("layout.sides.map(({ nodes }) => nodes.length).join()"), sizes);
        assert!(sizes.is_empty() || chrome.eval(are_apart) == true, "at {seconds} s");
    }
}

fn sizes(workspace: &Workspace, chrome: &mut Chrome) {
    let one = r#""workload": { "broadcast": { "rate": 0, "time_limit": "1s" } }, "settle": "9s",
        "network": { "latency": { "exponential": { "mean": "5ms" } } },
        "operations": [{ "at": "1ms", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 1 } }]"#;
    assert!(gossip(workspace, chrome, "alone", 1, one).ends_with("1 of 1 nodes have value 1"));

    let now = gossip(workspace, chrome, "one", 64, one);
    assert!(now.ends_with(" of 64 nodes have value 1"), "{now}");
    assert!(text(chrome, "h1").starts_with("PASS The value reached all 64 nodes."));

    // The time in which most nodes get the value fills most of the time axis.
    let share = "(() => { const { at, count } = run.spreads[0], { x, right } = timeAxis(); \
        return (x(at[count.indexOf(57)]) - x(at[0])) / (right - gutter()); })()";
    assert!(chrome.eval(share).as_f64().unwrap() > 0.3);

    let many = r#""workload": { "broadcast": { "rate": 220, "time_limit": "20s" } }, "settle": "10s",
        "faults": [{ "at": "5s", "for": "4s", "fault": { "partition": [["n0..n11"], ["rest"]] } }]"#;
    let now = gossip(workspace, chrome, "many", 25, many);
    assert!(now.contains(" of 25 nodes have value "), "{now}");
    assert!(chrome.eval("run.values.label.length").as_u64().unwrap() > 2_000);

    let regions = r#""regions": { "nodes": { "eu": ["n0..n129"], "us": ["n130..n219"], "asia": ["n220..n299"] }, "within": "2ms", "between": "60ms" },
        "workload": { "broadcast": { "rate": 2, "time_limit": "10s" } }, "settle": "10s",
        "faults": [{ "at": "4s", "for": "5s", "fault": { "partition": [["asia"], ["rest"]] } }]"#;
    let now = gossip(workspace, chrome, "regions", 300, regions);
    assert!(now.starts_with("9.000 s: 220 of 300 nodes have value "), "{now}");

    let areas = chrome.eval("layout.areas.map(({ name, nodes }) => `${name} ${nodes.length}`).sort().join()");
    assert_eq!(areas, "asia 80,eu 130,us 90");

    let crash = r#", "faults": [{ "at": "0s", "for": "ever", "fault": { "crash": ["n1"] } }]"#;
    gossip(workspace, chrome, "squares", 500, &(one.replace("9s", "1s") + crash));
    open(workspace, chrome, "squares.html#value=1&at=0.001");
    assert!(
        brightness(chrome, 1) + 100 < brightness(chrome, 2),
        "a node that is down differs from one that lacks the value"
    );

    let now = gossip(workspace, chrome, "large", 5_000, &one.replace("1s", "2s"));
    assert!(now.ends_with(" of 5000 nodes have value 1"), "{now}");
    assert!(chrome.eval(&share.replace("57", "4500")).as_f64().unwrap() > 0.3);
    assert_eq!(chrome.eval("new Set(run.present.map((node) => layout.points[node].join())).size"), 5_000);
}

fn workloads(workspace: &Workspace, chrome: &mut Chrome) {
    for workload in ["txn-list-append", "kafka", "lin-kv"] {
        workspace.rumormill(&format!(
            "test -w {workload} --nemesis partition --time-limit 20 --latency 10 --html {workload}.html"
        ));

        let now = open(workspace, chrome, &format!("{workload}.html"));
        assert!(now.contains(" without an answer"), "{now}");
        assert!(text(chrome, "#requests").contains("waits for "), "{workload}");
        assert_eq!(
            chrome.eval("getComputedStyle(document.getElementById('curves')).display"),
            "none",
            "no values"
        );
    }

    let members = r#"{ "name": "members", "nodes": 12, "protocol": { "swim": { "suspicion": 1 } }, "workload": { "membership": { "time_limit": "40s" } },
        "faults": [{ "at": "5s", "for": "12s", "fault": { "pause": ["n3"] } }, { "at": "25s", "for": "ever", "fault": { "crash": ["n7"] } }] }"#;
    std::fs::write(workspace.file("members.json"), members).unwrap();
    workspace.rumormill("view members.json -o members.html");

    let now = open(workspace, chrome, "members.html#at=16");
    assert!(now.starts_with("16.000 s: 1 live member removed by mistake"), "{now}");
    assert_eq!(
        chrome.eval("appearance({ run, state, value: null }, 3, state.troubles(3)).sign"),
        "−11",
        "a pause hides no doubts"
    );

    let now = open(workspace, chrome, "members.html#at=45&node=n7");
    assert!(now.starts_with("45.000 s: no live member is removed · 1 node down or paused"), "{now}");
    assert!(text(chrome, "#status").starts_with("It is down at 45.000 s; 11 others have removed it"));
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/broadcast.py").display().to_string();
    workspace.rumormill(&format!(
        "test -w broadcast --bin {program} --time-limit 2 --settle 1 --html program.html"
    ));

    let now = open(workspace, chrome, "program.html");
    assert!(now.contains(" of 5 nodes have value "), "{now}");
}

fn hostile(workspace: &Workspace, chrome: &mut Chrome) {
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
    chrome.open(&workspace.file("hostile.html"));

    for index in 0..values.len() {
        chrome.eval(&format!("selectValue({index})"));
        assert!(text(chrome, "#details").contains("nodes received it"));
    }

    assert_eq!(chrome.eval("document.title.startsWith('<script>') && document.images.length"), 0);
    // Three with data, and the scripts of the page.
    assert_eq!(chrome.eval("document.scripts.length"), 21);
}

fn other_media(workspace: &Workspace, chrome: &mut Chrome) {
    chrome.colours("dark");
    open(workspace, chrome, "quickstart.html");
    assert_eq!(chrome.eval("getComputedStyle(document.documentElement).backgroundColor"), "rgb(20, 24, 29)");
    let has = brightness(chrome, 0);
    let lacks = brightness(chrome, 24);
    assert!(has > lacks + 200, "a full node is brighter than a hollow one: {has}, {lacks}");
    chrome.resize(360, 800);
    std::thread::sleep(std::time::Duration::from_millis(200));
    assert_eq!(chrome.eval("document.documentElement.scrollWidth"), 360, "nothing sticks out");

    // Paper has light colours, and no buttons.
    chrome.call("Emulation.setEmulatedMedia", serde_json::json!({ "media": "print" }));
    std::thread::sleep(std::time::Duration::from_millis(200));
    assert_eq!(
        chrome.eval("getComputedStyle(document.documentElement).backgroundColor"),
        "rgb(255, 255, 255)"
    );

    assert!(brightness(chrome, 0) + 200 < brightness(chrome, 24));
    assert_eq!(chrome.eval("document.getElementById('bar').getBoundingClientRect().height"), 0);
    chrome.call("Emulation.setEmulatedMedia", serde_json::json!({ "media": "" }));

    // The browser prints what is drawn on a canvas as lines. Without the drawings there is far less on paper.
    let printed = |chrome: &mut Chrome| {
        let pdf = chrome.call("Page.printToPDF", serde_json::json!({ "printBackground": true }));
        pdf["data"].as_str().unwrap().len()
    };
    let with_drawings = printed(chrome);
    chrome.eval("paint = paintThumbnails = () => {}; document.querySelectorAll('canvas').forEach((canvas) => { canvas.width = 1; })");

    let without = printed(chrome);
    assert!(with_drawings > without + 50_000, "{with_drawings}, {without}");
}

fn without_script(workspace: &Workspace, chrome: &mut Chrome) {
    let page = workspace.file("quickstart.html");
    chrome.call("Emulation.setScriptExecutionDisabled", serde_json::json!({ "value": true }));
    chrome.call("Page.navigate", serde_json::json!({ "url": format!("file://{page}") }));
    let is_loaded = |_| {
        std::thread::sleep(std::time::Duration::from_millis(25));
        chrome.eval("document.getElementById('run') !== null") == true
    };
    assert!((0..400).any(is_loaded));

    let shown = chrome.eval("document.body.innerText");
    let shown = shown.as_str().unwrap();
    assert!(shown.contains("PASS") && shown.contains("time to all") && !shown.contains("play"), "{shown}");
    assert_eq!(
        chrome.eval("document.querySelectorAll('section.still')[1].getBoundingClientRect().height > 200"),
        true
    );
}

fn charts(workspace: &Workspace, chrome: &mut Chrome) {
    let sweep =
        "sweep quickstart --seeds 0..8 --vary protocol.gossip.fanout=2..=4 --vary network.loss=0,0.1 --out";
    workspace.rumormill(&format!("{sweep} one --html sweep.html"));
    workspace.rumormill(&format!("{sweep} other --set protocol.gossip.anti_entropy=2s"));
    workspace.rumormill("compare one other --html compare.html");
    chrome.open(&workspace.file("sweep.html"));
    assert!(chrome.eval("document.body.scrollHeight").as_u64().unwrap() < 1_600, "most charts are folded");

    for (title, class) in [("Cost and latency", "range"), ("overview", "range"), ("overview", "interval")] {
        let chart = format!(
            "[...document.querySelectorAll('.chart')].find((it) => it.querySelector('h2').textContent.includes('{title}'))"
        );
        assert_eq!(
            chrome.eval(&format!("{chart}.querySelector('path.{class}') !== null")),
            true,
            "{title}: error bars"
        );
    }

    for page in ["sweep.html", "compare.html"] {
        chrome.open(&workspace.file(page));
        assert!(
            chrome.eval("document.querySelectorAll('.chart svg').length").as_u64().unwrap() >= 3,
            "{page}"
        );

        // Saving makes a file of its own, which the page names.
        chrome.eval("(() => { const make = URL.createObjectURL; URL.createObjectURL = (it) => { window.saved = it; return make(it); }; })()");
        chrome.eval("document.querySelector('button.save').click()");
        let saved = chrome.eval("window.saved.text()");
        let saved = saved.as_str().unwrap();
        let is_whole = saved.starts_with("<svg ") && saved.contains("http://www.w3.org/2000/svg");
        assert!(is_whole && saved.contains("<style>"), "{saved}");

        // The page's security policy also applies to a parsed copy, and forbids its style element.
        let errors = "window.saved.text().then((text) => new DOMParser().parseFromString(text.replaceAll('style>', 'desc>'), 'image/svg+xml').querySelectorAll('parsererror').length)";
        assert_eq!(chrome.eval(errors), 0);
    }
}

/// Pairs of labels that overlap, and labels that leave their drawing.
const MISPLACED_LABELS: &str = "[...document.querySelectorAll('svg.drawing')].flatMap((drawing) => { \
    const frame = drawing.getBoundingClientRect(), found = []; \
    if (frame.width === 0) return found; \
    const texts = [...drawing.querySelectorAll('text:not(.mark)')].filter((text) => getComputedStyle(text).visibility !== 'hidden'); \
    const boxes = texts.map((text) => [text.textContent, text.getBoundingClientRect()]); \
    boxes.forEach(([name, box], at) => { \
      if (box.left < frame.left - 2 || box.right > frame.right + 2 || box.bottom > frame.bottom + 2) found.push(`${name} leaves its drawing`); \
      for (const [other, its] of boxes.slice(at + 1)) { \
        if (box.left < its.right - 2 && its.left < box.right - 2 && box.top < its.bottom - 2 && its.top < box.bottom - 2) found.push(`${name} and ${other}`); \
      } }); \
    return found; })";

/// Checks the labels of pages at three widths, and those of SVG files.
fn labels(workspace: &Workspace, chrome: &mut Chrome) {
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
            chrome.open(&workspace.file(&page));
        } else {
            chrome.call(
                "Page.navigate",
                serde_json::json!({ "url": format!("file://{}", workspace.file(&page)) }),
            );
            std::thread::sleep(std::time::Duration::from_millis(100));
        }

        for width in if is_page { &[380, 800, 1_280][..] } else { &[1_280] } {
            chrome.resize(*width, 900);
            // Labels move at the event `resize`, which comes late on a busy machine.
            let mut misplaced = serde_json::Value::Null;
            for _ in 0..50 {
                std::thread::sleep(std::time::Duration::from_millis(60));
                misplaced = chrome.eval(MISPLACED_LABELS);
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
fn measure_page(workspace: &Workspace, chrome: &mut Chrome) -> (u64, u64, u64) {
    chrome.new_page();
    let painted = chrome.open(&workspace.file("timed.html"));
    let frames = chrome.eval(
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

fn times(workspace: &Workspace, chrome: &mut Chrome) {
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
            (0..5).map(|_| measure_page(workspace, chrome)).inspect(|attempt| attempts.push(*attempt));
        let quick = tried.find(|(painted, frame, _)| *painted < 2 * max_millis && *frame < 100);
        let Some((painted, frame, slowest)) = quick else { panic!("{events} events: {attempts:?} ms") };
        println!(
            "    {events} events: {size} bytes, painted in {painted} ms, a frame while the cursor moves {frame} ms in the median, {slowest} ms at most"
        );
    }
}

/// Writes the pictures in docs/.
fn pictures(workspace: &Workspace, chrome: &mut Chrome) {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/images");
    let server = live::open(workspace, chrome, "quickstart");
    live::slide(chrome, "protocol.gossip.anti_entropy", "250ms");

    // The duration of the run would make each picture different.
    chrome.eval("jump({ at: 9.6e6 }); showProgress('')");
    let picture = base64::engine::general_purpose::STANDARD.decode(chrome.picture(1_400, 900)).unwrap();
    std::fs::write(docs.join("seeing-live.png"), picture).unwrap();
    drop(server);

    let mut take = |page: &str, name: &str, height: u32| {
        chrome.new_page();
        chrome.open(&workspace.file(page));
        let picture =
            base64::engine::general_purpose::STANDARD.decode(chrome.picture(1_280, height)).unwrap();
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

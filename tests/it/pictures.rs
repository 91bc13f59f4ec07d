//! HTML pages and drawings: their contents, the escaping of markup, and that they are deterministic.
//!
//! `tests/browser` tests the pages in a browser.

use std::path::Path;
use std::process::Output;

use serde_json::Value as Json;
use support::{BASIC_TRACING, choose_size, fixed_command, root, skip_without};

/// Runs the program in a folder.
fn rumormill(folder: &Path, arguments: &[&str]) -> Output {
    let output = fixed_command(support::program()).current_dir(folder).args(arguments).output().unwrap();
    assert!(matches!(output.status.code(), Some(0 | 1)), "{arguments:?}: {output:?}");
    output
}

fn read(folder: &Path, name: &str) -> String {
    std::fs::read_to_string(folder.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Returns the data with this name from the script of a page.
fn data<'a>(page: &'a str, name: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("<script type=\"text/plain\" id=\"{name}\">")).unwrap();
    rest.split_once("</script>").unwrap().0
}

/// Returns all tags, in order.
/// The lines of a text in a drawing count as one, because their number depends on its length.
fn tags(markup: &str) -> Vec<&str> {
    let names = markup.split('<').skip(1).map(|rest| rest.split([' ', '>', '\n', '/']).next().unwrap());
    let mut names: Vec<&str> = names.filter(|name| !name.is_empty()).collect();
    names.dedup_by(|name, previous| name == previous && *name == "text");
    names
}

/// Checks that all elements are closed in the right order.
fn assert_well_formed(drawing: &str) {
    let mut open = Vec::new();
    for part in drawing.split('<').skip(1) {
        let (tag, _) = part.split_once('>').unwrap_or_else(|| panic!("<{part}"));
        assert_eq!(tag.matches('"').count() % 2, 0, "<{tag}>");
        match tag.strip_prefix('/') {
            Some(name) => assert_eq!(open.pop(), Some(name)),
            None if tag.ends_with('/') => {}
            None => open.push(tag.split([' ', '\n']).next().unwrap()),
        }
    }

    assert_eq!(open, [""; 0]);
    for entity in drawing.split('&').skip(1) {
        let name = entity.split(';').next().unwrap();
        assert!(["amp", "lt", "gt", "quot", "apos"].contains(&name), "&{name}");
    }
}

#[test]
fn a_page_contains_the_result_and_is_deterministic() {
    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    let rate = format!("--set=workload.broadcast.rate={}", choose_size(1, 10, 10));
    let json = rumormill(folder, &["run", "quickstart", &rate, "--json", "--html", "one.html"]);
    rumormill(folder, &["run", "quickstart", &rate, "--html", "two.html", "--trace", "trace.jsonl"]);

    let page = read(folder, "one.html");
    assert!(page == read(folder, "two.html"), "the same run, the same bytes");
    let json: Json = serde_json::from_slice(&json.stdout).unwrap();
    for (key, value) in json["figures"].as_object().unwrap() {
        let raw = value.to_string().replace('"', "&quot;");
        assert!(page.contains(&format!("data-figure=\"{key}\" data-raw=\"{raw}\"")), "{key}: {raw}");
    }

    assert!(page.contains(json["digest"].as_str().unwrap()) && page.contains("Content-Security-Policy"));
    assert!(!page.contains("http://") && !page.contains("https://"), "it has no external address");

    // The trace has the same data, except for the file that the page links to, and for the causes, which
    // have no states there. They follow the bodies.
    rumormill(folder, &["view", "trace.jsonl", "-o", "kept.html"]);
    let kept = read(folder, "kept.html");
    let without_causes = |page: &str| {
        let mut run: Json = serde_json::from_str(data(page, "run")).unwrap();
        run["bodyColumns"].as_array_mut().unwrap().retain(|column| column[0] == "bodies");
        let mut bodies = Vec::new();
        let packed =
            base64::Engine::decode(&base64::engine::general_purpose::STANDARD, data(page, "bodies")).unwrap();
        std::io::copy(&mut flate2::read::DeflateDecoder::new(&packed[..]), &mut bodies).unwrap();
        bodies.truncate(run["bodyColumns"][2][3].as_u64().unwrap() as usize);
        (run, data(page, "columns").to_owned(), bodies)
    };

    assert!(without_causes(&kept) == without_causes(&page));
    assert!(kept.contains("PASS</span>") && !kept.contains("id=\"replay\""));
}

/// The limit is 4 bytes per event and 165 kB, besides the messages.
#[test]
#[ignore = "slow without the optimiser"]
fn a_page_is_small() {
    let workspace = tempfile::tempdir().unwrap();
    for (run, min_events) in [("quickstart", 10_000), ("thousand-nodes", 100_000)] {
        let report = rumormill(workspace.path(), &["run", run, "--json", "--html", "page.html"]);
        let report: Json = serde_json::from_slice(&report.stdout).unwrap();
        let events = report["figures"]["events"].as_u64().unwrap() as usize;
        let page = read(workspace.path(), "page.html");
        let bodies = data(&page, "bodies").len();
        assert!(
            events > min_events && page.len() - bodies < 4 * events + 165_000,
            "{} bytes for {events} events",
            page.len()
        );

        assert!(bodies < 300_000, "{bodies} bytes of bodies");
    }
}

#[test]
fn the_scripts_say_what_they_are_and_wrap_their_lines() {
    for folder in ["crates/cli/src/picture", "crates/cli/src/picture/script"] {
        let paths = std::fs::read_dir(root().join(folder)).unwrap().map(|entry| entry.unwrap().path());
        for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == "js")) {
            let name = path.display();
            let script = std::fs::read_to_string(&path).unwrap();
            assert!(script.starts_with("// "), "{name} does not say what it is");
            assert!(
                script.lines().all(|line| line.chars().count() <= 150),
                "{name} has a line of over 150 characters"
            );
        }
    }
}

/// Names and values that could be interpreted as markup, end of a script, formulas or commands.
const HOSTILE: &str = r#"{
  "name": "<script>document.title = 'taken'<script>", "nodes": 3,
  "protocol": { "gossip": { "fanout": 0, "anti_entropy": null } }, "settle": "1s",
  "workload": { "broadcast": { "time_limit": "1s" } },
  "operations": [
    { "at": "100ms", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": "</script><script>document.title = 'taken'</script>" } },
    { "at": "200ms", "client": 1, "node": "n1", "request": { "type": "broadcast", "message": "<!--<script> \u2028 \u0000\u001b[31m ]]> &amp; \" ' ` ${1} \\" } },
    { "at": "300ms", "client": 2, "node": "n2", "request": { "type": "broadcast", "message": { "<img src=x onerror=alert(1)>": ["LONG"] } } }
  ]
}"#;

#[test]
#[ignore = "slow without the optimiser"]
fn names_and_values_are_escaped() {
    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    let hostile = HOSTILE.replace("LONG", &"<b>".repeat(100_000));
    let mut harmless: Json = serde_json::from_str(&hostile).unwrap();
    harmless["name"] = "name".into();
    for index in 0..3 {
        harmless["operations"][index]["request"]["message"] = format!("value {index}").into();
    }

    for (name, text) in [("hostile", hostile), ("harmless", harmless.to_string())] {
        std::fs::write(folder.join(format!("{name}.json")), text).unwrap();
        rumormill(folder, &["view", &format!("{name}.json"), "-o", &format!("{name}.html")]);
        rumormill(folder, &["view", &format!("{name}.json"), "--svg", &format!("{name}.svg")]);
        assert_well_formed(&read(folder, &format!("{name}.svg")));
    }

    let hostile = read(folder, "hostile.html");
    let harmless = read(folder, "harmless.html");
    let before_script = |page: &'static str| page.split("<script nonce").next().unwrap();
    let hostile: &str = hostile.leak();
    let harmless: &str = harmless.leak();
    assert_eq!(tags(before_script(hostile)), tags(before_script(harmless)));
    assert!(hostile.len() < harmless.len() + 20_000, "long values are truncated");

    for format in ["csv", "perfetto", "mermaid"] {
        let output = rumormill(folder, &["view", "hostile.json", "--format", format]);
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.len() > 500 && (format != "mermaid" || !text.contains('<')), "{format}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_page_of_a_sweep_does_not_depend_on_the_number_of_threads() {
    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    let sweep = |jobs: &str, html: &str| {
        let set = [
            "--set",
            "nodes=7",
            "--set",
            "faults=[]",
            "--vary",
            "protocol.gossip.fanout=1..=4",
            "--vary",
            "network.loss=0,0.3",
        ];

        let rest = [
            "--seeds",
            "0..6",
            "--within",
            "5s",
            "--out",
            "kept",
            "--jobs",
            jobs,
            "--html",
            html,
            "--svg",
            "sweep.svg",
        ];

        rumormill(folder, &[&["sweep", "quickstart"][..], &set, &rest].concat());
    };

    sweep("1", "one.html");
    std::fs::remove_dir_all(folder.join("kept")).unwrap();
    sweep("3", "three.html");
    let page = read(folder, "one.html");
    assert!(page == read(folder, "three.html"));
    for part in ["Cost and latency", "(time_to_all_p99)</h2>", "All points", "id=\"cheapest\""] {
        assert!(page.contains(part), "{part}");
    }

    assert_well_formed(&read(folder, "sweep.svg"));
    rumormill(folder, &["view", "kept", "-o", "kept.html", "--within", "5s"]);
    let charts = |page: &str| page.matches("<section class=\"chart\">").count();
    assert_eq!(charts(&read(folder, "kept.html")), charts(&page));
}

#[test]
fn a_comparison_reports_regressions_and_exits_with_1() {
    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    for (name, interval) in [("before", "1s"), ("same", "1s"), ("after", "1500ms")] {
        let set = format!("protocol.gossip.anti_entropy={interval}");
        rumormill(
            folder,
            &["sweep", "quickstart", "--seeds", "0..12", "--set", &set, "--set", "expect={}", "--out", name],
        );
    }

    let same = rumormill(folder, &["compare", "before", "same"]);
    assert_eq!(same.status.code(), Some(0), "{same:?}");
    let worse =
        rumormill(folder, &["compare", "before", "after", "--html", "page.html", "--svg", "drawing.svg"]);
    let text = String::from_utf8(worse.stdout).unwrap();
    assert_eq!(worse.status.code(), Some(1), "{text}");

    let row = |name: &str| {
        text.lines().find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("{text}")).to_owned()
    };
    assert!(row("time_to_all_p99").ends_with("WORSE") && row("msgs_per_value").ends_with("better"), "{text}");

    let allowed = rumormill(folder, &["compare", "before", "after", "--worse-than", "100000"]);
    assert_eq!(allowed.status.code(), Some(0));
    assert!(read(folder, "page.html").contains("MIXED</span>") && text.starts_with("MIXED  "));
    assert_well_formed(&read(folder, "drawing.svg"));
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_picture_in_the_manual_shows_quickstart() {
    let workspace = tempfile::tempdir().unwrap();
    rumormill(workspace.path(), &["view", "quickstart", "--until", "22s", "--svg", "quickstart.svg"]);
    let drawing = read(workspace.path(), "quickstart.svg");
    expect_test::expect_file![root().join("docs/images/quickstart.svg")].assert_eq(&drawing);
}

#[test]
fn a_page_shows_who_is_believed_to_be_alive_and_a_small_failure_its_events() {
    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    let members = r#"{ "name": "members", "nodes": 5, "protocol": { "swim": {} }, "workload": { "membership": { "time_limit": "20s" } },
        "faults": [{ "at": "5s", "for": "10s", "fault": { "pause": ["n3"] } }] }"#;
    std::fs::write(folder.join("members.json"), members).unwrap();
    rumormill(folder, &["run", "members.json", "--html", "members.html"]);

    let page = read(folder, "members.html");
    assert!(
        page.contains("Who is believed to be alive") && page.contains("n3 is alive, but"),
        "a removal of a live member is marked"
    );

    rumormill(folder, &["view", "two-losses", "--svg", "failure.svg"]);
    let drawing = read(folder, "failure.svg");
    assert_well_formed(&drawing);
    for text in ["rumor message 1, hops 1  (lost)", "read → lacks 1  ✗", "5.9 s without a message"] {
        assert!(drawing.contains(text), "{text}: {drawing}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_page_of_an_hour_of_membership_is_small() {
    let workspace = tempfile::tempdir().unwrap();
    rumormill(workspace.path(), &["view", "failure-detector", "-o", "page.html"]);
    let bytes = read(workspace.path(), "page.html").len();
    assert!(bytes < 700_000, "{bytes} bytes");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow without the optimiser"]
fn a_page_has_the_end_of_a_long_log_before_its_failure() {
    use std::io::Read as _;

    use base64::Engine as _;

    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = tempfile::tempdir().unwrap();
    let folder = workspace.path();
    let program = root().join("tests/fixtures/isolated_node.py");
    let test = "test -w g-counter --virtual --node-count 2 --time-limit 2 --rate 40 --html page.html --bin";
    let arguments: Vec<&str> =
        test.split(' ').chain([program.to_str().unwrap(), "--", "g-counter", "noisy"]).collect();
    rumormill(folder, &arguments);

    let page = read(folder, "page.html");
    let run: Json = serde_json::from_str(data(&page, "run")).unwrap();
    let [from, until, failure] =
        [&run["logPeriod"][0], &run["logPeriod"][1], &run["failure"]["at"]].map(Json::as_u64);
    assert!(Some(0) < from && from < failure && failure <= until, "{from:?}, {until:?}, {failure:?}");

    let deflated = base64::engine::general_purpose::STANDARD.decode(data(&page, "columns")).unwrap();
    let mut columns = Vec::new();
    flate2::read::DeflateDecoder::new(&deflated[..]).read_to_end(&mut columns).unwrap();
    assert!((400_000..560_000).contains(&columns.len()), "{} bytes", columns.len());
}

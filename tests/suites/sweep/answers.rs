//! What readers of an experiment get: the answer first, distributions, exports, and the command that repeats
//! it.

use support::choose_cases;

use super::{run, sweep, workspace};

/// Returns the text between two marks.
fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).unwrap().1.split_once(end).unwrap().0
}

/// Returns the words of a text or of HTML, without tags and line breaks.
fn words(text: &str) -> String {
    let text: String = text.split(['<', '>']).step_by(2).collect();
    text.replace("&quot;", "\"").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_terminal_begins_with_the_heading_of_the_page_and_fits_80_columns() {
    let workspace = workspace();
    for (folder, loss) in [("good", "0"), ("bad", "0.7")] {
        sweep(
            &workspace,
            &format!(
                "--seeds 0..12 --vary protocol.gossip.anti_entropy=100ms,5s --set network.loss={loss} --out {folder}"
            ),
        );
    }

    for command in choose_cases(
        2,
        [
            "run small.json --seed 1 -v",
            "compare good bad",
            "run quickstart -v",
            "test -w lin-kv --time-limit 5 -v",
            "sweep small.json --seeds 0..8 --vary network.loss=0,0.5 -v",
            "sweep small.json --seeds 0..8 --vary network.loss=0,0.5 --vary protocol.gossip.fanout=1,4 -v",
            "compare gossip:fanout=4,anti_entropy=1000000000000ns flood --nodes 5 --time-limit 2s -v",
            "compare bad good --worse-than 1000",
        ],
    ) {
        let output = run(&workspace, &format!("{command} --html page.html"));
        let page = workspace.read("page.html");
        let heading = words(&format!("<{}", between(&page, "<h1", "</h1>")));
        let terminal = words(&output.stdout);

        // A page that recommends a setting names it first, and then gives the answer of the terminal.
        let is_same = if heading.contains(" that passes") {
            words(between(&page, "</h1>", "</p>")).starts_with(terminal.split(". ").next().unwrap())
        } else {
            terminal.starts_with(&heading)
        };
        assert!(heading.ends_with('.') && is_same, "{heading}: {output:?}");

        let fits = |line: &str| line.chars().count() <= 80 || line.starts_with("replay");
        assert!(output.stdout.lines().all(fits), "{output:?}");
    }
}

#[test]
fn charts_have_the_marks_that_their_captions_name() {
    let workspace = workspace();
    for (seeds, marks) in [(5, 0), (20, 1), (100, 2)] {
        sweep(&workspace, &format!("--seeds 0..{seeds} --figures msgs_per_op --svg plot.svg"));
        let plot = workspace.read("plot.svg");
        assert_eq!(between(&plot, "class=\"each dots\"", "/>").matches('M').count(), seeds);
        assert_eq!(plot.matches(" 17v18").count(), marks);
        assert_eq!(plot.contains("and 99 %"), marks == 2);
        assert_eq!([plot.contains("<path class=\"first\""), plot.contains("Dot with bar")], [seeds > 5; 2]);
    }
}

#[test]
fn the_exported_command_makes_the_same_files_again() {
    let workspace = workspace();
    sweep(&workspace, "--seeds 0..8 --out kept");
    for command in [
        "sweep small.json --seeds 0..8 --set nodes=6 --vary network.loss=0,0.1,0.2 --jobs 2",
        "compare gossip flood --nodes 5 --time-limit 2s",
        "compare kept kept",
    ] {
        run(&workspace, &format!("{command} --export-csv alone.csv --export-all first"));
        assert_eq!(workspace.read("alone.csv"), workspace.read("first/table.csv"));
        let script = workspace.read("first/command.txt");
        let arguments = &script[script.find(&command[..12]).unwrap()..];
        run(&workspace, &arguments.replace("first", "second"));
        for file in ["table.csv", "plot.svg", "page.html"] {
            assert_eq!(workspace.read(&format!("first/{file}")), workspace.read(&format!("second/{file}")));
        }
    }

    assert!(workspace.read("alone.csv").contains("\n,msgs_per_value,8,0,0,1,same,"));
    assert_eq!(run(&workspace, "compare kept kept --export-csv kept/runs.jsonl").code, 64);
}

#[test]
fn bytes_are_shown_and_failures_on_the_page_keep_their_settings() {
    let workspace = workspace();
    let output = sweep(&workspace, "--seeds 0..8 --set nodes=6 --bytes --html page.html");
    assert!(output.contains("bytes_per_value") && output.contains("bytes_per_node_s"), "{output:?}");
    assert!(workspace.read("page.html").contains("run small.json --set nodes=6 --bytes --seed "));
}

#[test]
fn the_short_form_of_a_protocol_equals_its_json() {
    let workspace = workspace();
    let short = "gossip:anti_entropy=2s,fanout=1";
    let json = r#"{"gossip":{"anti_entropy":"2s","fanout":1}}"#;
    let digest = |command: String| run(&workspace, &format!("{command} --verbose")).row("digest").to_owned();
    assert_eq!(
        digest(format!("run small.json --set protocol={short}")),
        digest(format!("run small.json --set protocol={json}"))
    );

    assert_eq!(
        digest(format!("test -w broadcast -p {short}")),
        digest(format!("test -w broadcast --set protocol={json}"))
    );

    let vary = |protocol| sweep(&workspace, &format!("--seeds 0..2 --vary protocol={protocol},flood")).stdout;
    assert!(vary(short).contains(short) && vary(short) == vary(json));
    for command in [
        "serve ",
        "test -w broadcast -p ",
        "run small.json --set protocol=",
        "sweep small.json --seeds 0..2 --vary protocol=",
    ] {
        for (protocol, advice) in [("gossip:3", "write settings"), ("gossip:fanuot=3", "`fanout`")] {
            let output = run(&workspace, &format!("{command}{protocol}"));
            assert!(output.code >= 64 && output.stderr.contains(advice), "{output:?}");
        }
    }
}

/// A scenario whose protocol does not have its default settings.
const TUNED: &str = r#"{
  "name": "tuned", "nodes": 4, "protocol": { "gossip": { "fanout": 3 } },
  "network": { "latency": "20ms", "loss": 0.0001 }, "workload": { "broadcast": { "rate": 5, "time_limit": "2s" } }
}"#;

#[test]
fn compared_protocols_keep_the_settings_of_the_scenario_and_of_set() {
    let workspace = workspace();
    workspace.write("tuned.json", TUNED);
    for (arguments, label) in [
        ("flood gossip", "gossip:fanout=3 "),
        ("flood gossip gossip:fanout=3", "2 settings"),
        ("flood gossip:anti_entropy=2s", "fanout=3"),
        ("flood gossip:fanout=1", "gossip:fanout=1 "),
        ("flood gossip --set protocol.gossip.fanout=1", "gossip:fanout=1 "),
    ] {
        let output = run(&workspace, &format!("compare {arguments} --scenario tuned.json --seeds 0..2"));
        assert!(output.stdout.contains(label), "{output:?}");
        assert_eq!(output.stdout.matches("--set").count(), 1, "{output:?}");
    }
}

#[test]
fn charts_name_the_settings_that_are_not_varied() {
    let workspace = workspace();
    workspace.write("tuned.json", TUNED);
    run(&workspace, "sweep tuned.json --seeds 0..2 --vary workload.broadcast.rate=4,6 --svg chart.svg");

    let chart = workspace.read("chart.svg");
    assert!(
        chart.contains("gossip, fanout 3, time_limit 2s, latency 20ms, 0.01 % of the messages lost"),
        "{chart}"
    );
}

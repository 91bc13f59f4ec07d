//! Measured round trips between regions, and what reports say about estimated ones.

use serde_json::{Value, json};
use support::Workspace;

const MATRIX: &str = ",eu,us,asia\neu,0,75.5,200\nus,75.5,0,150\nasia,200,150,0\n";

fn workspace(regions: &Value, matrix: &str) -> Workspace {
    let scenario = json!({
        "name": "s", "nodes": 3, "regions": regions, "protocol": { "flood": {} }, "topology": "total",
        "workload": { "broadcast": { "time_limit": "2s" } }
    });
    let workspace = Workspace::with("s.json", scenario.to_string());
    workspace.write("matrix", matrix);
    workspace
}

fn three_regions() -> Value {
    json!({ "nodes": { "eu": ["n0"], "us": ["n1"], "asia": ["n2"] }, "round_trips": "matrix" })
}

#[test]
#[ignore = "slow without the optimiser"]
fn matrices_are_read_alike_in_every_form() {
    let report = |text: &str| {
        let output = workspace(&three_regions(), text).run(["run", "s.json", "--json"]);
        assert_eq!(output.code, 0, "{text}\n{}", output.stderr);
        output.json()
    };
    let expected = report(MATRIX);
    assert_eq!(expected["figures"]["time_to_all_max_ns"], 100_000_000);

    for text in [
        "Ping, May\r\n\r\nfrom \\ to;EU;US;Asia\r\nEU;-;75,5 ms;200 ms\r\nUS;;-;150 ms\r\nAsia;;;-\r\n",
        "us eu asia\nus NA 75.5 150\neu 75.5 NA 200\nasia 150 200 NA\n",
        "eu,us,asia\n0,75.5,200\n75.5,0,150\n200,150,0\n",
        "RTT (s),eu,us,moon\nus,0.0755\nasia,0.2,0.15,2.6\n",
        "One-way delay\n,eu (ms),us (ms)\nus,37.75\nasia,100,75\n",
        ",eu,us,remark\n,s,s,s\nus,0.0755,,checked\nasia,0.2,0.15,old\n",
        "// May\n{ \"eu\": { \"eu\": NaN, \"us\": 75.5, \"asia\": 200 }, \"us\": { \"asia\": 150, } }",
        &format!("Latency in US\n{MATRIX}"),
        &format!("Mean of 30 seconds\n{MATRIX}"),
        "Latency in us\n,eu,us\nus,75500\nasia,200000,150000\n",
        r#"{ "us": { "eu": { "us": 75.5, "asia": 200 }, "us": { "asia": 150 } } }"#,
        "eu,us,75.5\neu,asia,200\nus,asia,150\n",
        "src,dst,rtt_min,rtt_avg\neu,us,1,75.5\neu,asia,1,200\nus,asia,1,140\nus,asia,1,160\n",
        r#"{ "metadata": { "percentile": "p_50" }, "data": { "eu": { "us": 75.5, "asia": 200 }, "us": { "us": null, "asia": "150ms" } } }"#,
        r#"{ "unit": "s", "regions": ["eu", "us", "asia"], "matrix": [[0, 0.0755, 0.2], [0.0755, 0, 0.15], [0.2, 0.15, 0]] }"#,
        r#"[{ "from": "eu", "to": "us", "rtt": 75.5 }, { "from": "eu", "to": "asia", "rtt": 200 }, { "from": "us", "to": "asia", "rtt": 150 }]"#,
        r#"[{ "region": "eu", "averages": [{ "regionTo": "us", "average": 75.5 }, { "regionTo": "asia", "average": 200 }] },
            { "region": "us", "averages": [{ "regionTo": "asia", "average": 150 }] }]"#,
    ] {
        assert_eq!(report(text)["digest"], expected["digest"], "{text}");
    }
}

#[test]
fn a_matrix_that_does_not_fit_is_refused_with_the_cause() {
    for (text, error) in [
        (&*MATRIX.replace("asia", "asya"), "there is no place `asia`; did you mean `asya`?"),
        (&MATRIX.replace("150", ""), "there is no round trip between"),
        (&MATRIX.replace("75.5", "75,5"), "matrix:2: `eu,0,75,5,200` does not fit the heading"),
        (&MATRIX.replace("150", "fast"), "matrix:3: `fast` is no latency"),
        (&MATRIX.replace("eu,0", "eu,#REF!"), "matrix:2: `#REF!` is no latency"),
        (
            &format!("LATENCY IN US\n{MATRIX}"),
            "matrix:1: `LATENCY IN US` may end with a place or with a unit",
        ),
        (&format!("In seconds\nRTT (ms){MATRIX}"), "matrix:2: `RTT (ms)` has another unit"),
        (&format!("{MATRIX}U.S.,1,2,3\n"), "matrix:5: `us` and `U.S.` count as the same place"),
        ("0,1,2\n1,0,3\n2,3,0\n", "the matrix has no names"),
        (r#"{ "p50": { "eu": { "us": 1 } }, "p99": { "eu": { "us": 2 } } }"#, "several matrices (p50, p99)"),
    ] {
        let output = workspace(&three_regions(), text).run(["check", "s.json"]);
        assert!(output.code == 65 && output.stderr.contains(error), "{text}: {}", output.stderr);
    }
}

#[test]
fn each_place_becomes_a_region_and_a_summary_does_not() {
    let check = |text: &str| workspace(&json!({ "round_trips": "matrix" }), text).run(["check", "s.json"]);
    let regions = |text: &str| check(text).json()["regions"]["nodes"].as_object().unwrap().len();
    assert_eq!(regions(",10.1.1.12,10.1.11.2\n10.1.1.12,1,40\n10.1.11.2,40,1\n"), 2);
    let pair = ",a,b\na,1,40\nb,40,1\n";

    for text in [&format!("{pair}Total,41,41\n"), ",a,b,Mean\na,2,40,21\nb,40,2,21\nMean,21,21,21\n"] {
        assert_eq!(regions(text), 2, "{text}");
        assert!(check(text).stderr.contains("is left out as a summary"), "{text}");
    }

    let unclear = check(&format!("{pair}Gesamt,41,41\n"));
    assert!(unclear.code == 65 && unclear.stderr.contains("`Gesamt` has only a row"), "{unclear:?}");
    assert_eq!(regions(",a,b\nb,40\nc,50,60\n"), 3, "a triangle needs no diagonal");
    assert!(check(&format!("{pair}All in seconds")).stderr.contains("matrix:4: `All in seconds` is skipped"));
    assert!(check(pair).stderr.contains("the times are read in ms"));
}

#[test]
fn places_choose_rows_and_the_scenario_then_needs_no_file() {
    let matrix = ",af-south-2,sa-east-1\nCape Town af-south-2,4,340\nSão Paulo sa-east-1,342,0\n";
    let workspace = workspace(
        &json!({ "places": { "a": "af-south-2", "b": "sa-east-1" }, "round_trips": "matrix" }),
        matrix,
    );
    let checked = workspace.run(["check", "s.json"]);
    assert_eq!(checked.json()["regions"]["nodes"], json!({ "a": ["n0..n1"], "b": ["n2"] }));
    assert_eq!(
        checked.json()["regions"]["round_trips"],
        json!({ "a": { "a": "4ms", "b": "340ms" }, "b": { "a": "342ms" } })
    );

    let report = workspace.run(["run", "s.json", "--json"]).json();
    assert_eq!(
        (&report["figures"]["time_to_all_max_ns"], &report["estimates"]),
        (&json!(171_000_000), &Value::Null)
    );

    assert!(workspace.run(["run", "s.json"]).contains("340 ms to 342 ms, measured"));
    workspace.write("saved.json", &checked.stdout);
    assert!(
        workspace
            .run(["check", "saved.json", "--set", "regions.within=1ms"])
            .stderr
            .contains("does not change")
    );

    std::fs::remove_file(workspace.path("matrix")).unwrap();
    assert_eq!(workspace.run(["run", "saved.json", "--json"]).json()["digest"], report["digest"]);
}

#[test]
fn estimates_are_called_so() {
    let regions = json!({ "nodes": { "a": ["n0..n1"], "b": ["n2"] }, "places": { "a": "af-south-1", "b": "sa-east-1" } });
    let workspace = workspace(&regions, "");
    for command in [
        "run s.json",
        "run s.json -v",
        "run s.json --json",
        "sweep s.json --seeds 0..2",
        "sweep s.json --seeds 0..2 -v",
    ] {
        let output = workspace.run(command.split(' '));
        assert_eq!(output.code, 0, "{output:?}");
        assert!(output.contains("ms, estimated from distance") && output.contains("3.9 times"), "{output:?}");
    }

    let measured = workspace.run(["run", "s.json", "--set", "regions.round_trips.a.b=341ms"]);
    assert_eq!((measured.code, measured.row("round trips")), (0, "341 ms, measured"), "{measured:?}");
}

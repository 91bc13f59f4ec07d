//! Errors in a scenario are reported with their position, their path and advice. Each case is one line.
//!
//! The cases edit one small valid file, so the positions refer to that file.

use support::{CommandOutput, Workspace};

/// The valid file that the cases edit.
const GOOD: &str = r#"{
  "name": "good",
  "nodes": 5,
  "protocol": { "gossip": { "fanout": 2 } },
  "workload": { "broadcast": { "rate": 10.0, "time_limit": "5s" } },
  "network": { "latency": { "constant": "5ms" }, "loss": 0.1 },
  "faults": [
    { "at": "1s", "for": "1s", "fault": { "partition": [["n0..n1"], ["n2"]] } },
    { "at": "2s", "fault": { "cut": { "from": ["n0"], "to": ["n1"] } } }
  ],
  "operations": [
    { "at": "1s", "node": "n1", "request": { "type": "broadcast", "message": 1 } }
  ],
  "nemesis": { "kinds": ["crash", "pause"], "interval": "2s" },
  "expect": { "verdict": "pass", "lost": 0 }
}
"#;

fn check(contents: impl AsRef<[u8]>) -> CommandOutput {
    Workspace::with("s.json", contents).run(["check", "s.json"])
}

/// Replaces a part of the valid file.
/// Returns a description if the message does not have this beginning and these parts.
fn check_edit((part, other, begins, parts): &(&str, &str, &str, &[&str])) -> Option<String> {
    assert_eq!(GOOD.matches(part).count(), 1, "{part} is in the good file once");
    check_error(GOOD.replace(part, other), &format!("{part} -> {other}"), begins, parts)
}

fn check_error(contents: impl AsRef<[u8]>, what: &str, begins: &str, parts: &[&str]) -> Option<String> {
    let output = check(contents);
    let fine = output.code == 65
        && output.stdout.is_empty()
        && output.stderr.starts_with(&format!("error: s.json:{begins}"))
        && parts.iter().all(|part| output.stderr.contains(part));
    (!fine).then(|| {
        format!("{what}: expected `{begins}` and {parts:?}, exit {}\n{}", output.code, output.stderr)
    })
}

fn assert_none(wrong: impl Iterator<Item = String>) {
    let wrong: Vec<String> = wrong.collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_unedited_file_is_valid() {
    let output = check(GOOD);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
}

#[test]
fn values_of_the_wrong_shape_are_reported_with_their_position() {
    let cases: &[(&str, &str, &str, &[&str])] = &[
        // Wrong types.
        (r#""nodes": 5"#, r#""nodes": "5""#, "3:3: nodes: ", &["a whole number", "\"5\""]),
        (r#""nodes": 5"#, r#""nodes": 5.5"#, "3:3: nodes: ", &["a whole number", "5.5"]),
        (r#""nodes": 5"#, r#""nodes": null"#, "3:3: nodes: ", &["a whole number", "null"]),
        (r#""name": "good""#, r#""name": 7"#, "2:3: name: ", &["7", "a string"]),
        (r#""fanout": 2"#, r#""fanout": -1"#, "4:29: protocol.gossip.fanout: ", &["-1", "a whole number"]),
        (r#""rate": 10.0"#, r#""rate": "x""#, "5:32: workload.broadcast.rate: ", &["\"x\"", "a number"]),
        (
            r#"{ "constant": "5ms" }"#,
            r#"5"#,
            "6:16: network.latency: ",
            &["a duration such as", "a distribution"],
        ),
        (r#"["crash", "pause"]"#, r#""crash""#, "14:16: nemesis.kinds: ", &["\"crash\"", "a list"]),
        (r#"["crash", "pause"]"#, r#"[3]"#, "14:26: nemesis.kinds.0: ", &["allowed: partition, crash, "]),
        (r#"{ "fanout": 2 }"#, r#"3"#, "4:17: protocol.gossip: ", &["3", "an object"]),
        (r#"{ "from": ["n0"], "to": ["n1"] }"#, r#"["n0"]"#, "9:30: faults.1.fault.cut", &["an object"]),
        // An object is never read from a list.
        (
            r#"{ "from": ["n0"], "to": ["n1"] }"#,
            r#"[["n0"], ["n1"]]"#,
            "9:30: faults.1.fault.cut",
            &["an object"],
        ),
        (r#"{ "fanout": 2 }"#, r#"[2, "1s"]"#, "4:17: protocol.gossip: ", &["an object"]),
        // Missing keys.
        (r#""nodes": 5,"#, "", "1:1: ", &["the key `nodes` is missing"]),
        (r#"{ "at": "2s", "fault""#, r#"{ "fault""#, "9:5: faults.1: ", &["the key `at` is missing"]),
        (r#"{ "from": ["n0"], "#, "{ ", "9:30: faults.1.fault.cut: ", &["the key `from` is missing"]),
        (r#""node": "n1", "#, "", "12:5: operations.0: ", &["the key `node` is missing"]),
        (r#""kinds": ["crash", "pause"], "#, "", "14:3: nemesis: ", &["the key `kinds` is missing"]),
        // Duplicate keys.
        (r#""nodes": 5"#, r#""nodes": 5, "nodes": 6"#, "3:15: nodes: ", &["twice"]),
        (r#""fanout": 2"#, "\"fanout\": 2,\n\"fanout\": 2", "5:1: protocol.gossip.fanout: ", &["twice"]),
        (r#""lost": 0"#, r#""lost": 0, "lost": "<3""#, "15:45: expect.lost: ", &["twice"]),
        // Settings without the name of their kind.
        (
            r#""constant": "5ms""#,
            r#""min": "5ms", "max": "9ms""#,
            "6:16: network.latency: ",
            &[r#"write { "uniform": { "min": "5ms", "max": "9ms" } }"#],
        ),
        (
            r#""constant": "5ms""#,
            r#""mean": "5ms""#,
            "6:29: network.latency: ",
            &[r#"write { "exponential": { "mean": "5ms" } }"#],
        ),
        (
            r#""constant": "5ms""#,
            r#""type": "exponential", "mean": "5ms""#,
            "6:16: network.latency: ",
            &[r#"write { "exponential": { "mean": "5ms" } }"#],
        ),
        (
            r#""constant": "5ms""#,
            r#""low": "5ms", "high": "9ms""#,
            "6:16: network.latency: ",
            &["allowed: constant, uniform"],
        ),
        (
            r#"{ "cut": { "from": ["n0"], "to": ["n1"] } }"#,
            r#"{ "from": ["n0"], "to": ["n1"] }"#,
            "9:19: faults.1.fault: ",
            &[r#"{ "cut": { "from""#, r#"{ "hold": { "from""#],
        ),
        (r#"{ "cut":"#, r#"{ "for": "1s", "cut":"#, "9:30: faults.1.fault: ", &["move `for`"]),
        (
            r#""gossip": { "fanout": 2 }"#,
            r#""name": "gossip", "fanout": 2"#,
            "4:3: protocol: ",
            &["with all settings inside it"],
        ),
        // Two choices where only one is allowed.
        (
            r#"{ "gossip": { "fanout": 2 } }"#,
            r#"{ "gossip": {}, "mine": {} }"#,
            "4:3: protocol: ",
            &["both `gossip` and `mine`", "only one"],
        ),
        (r#"{ "gossip": { "fanout": 2 } }"#, "{}", "4:3: protocol: ", &["write one name"]),
        (
            r#"{ "constant": "5ms" }"#,
            r#"{ "constant": "5ms", "exponential": { "mean": "1s" } }"#,
            "6:",
            &["network.latency: ", "only", "constant", "exponential"],
        ),
    ];
    assert_none(cases.iter().filter_map(check_edit));
}

#[test]
#[ignore = "slow without the optimiser"]
fn values_out_of_bounds_are_reported_with_their_position() {
    let cases: &[(&str, &str, &str, &[&str])] = &[
        (r#""nodes": 5"#, r#""nodes": 0"#, "3:3: nodes: ", &["from 1 to 1000000"]),
        (r#""nodes": 5"#, r#""nodes": 1000001"#, "3:3: nodes: ", &["from 1 to 1000000"]),
        (
            r#""nodes": 5"#,
            r#""nodes": 5, "seed": 18446744073709551616"#,
            "3:15: seed: ",
            &["18446744073709551616"],
        ),
        (r#""nodes": 5"#, r#""nodes": 5, "seed": -1"#, "3:15: seed: ", &["-1"]),
        (r#""nodes": 5"#, r#""nodes": 5, "seed": 1e400"#, "3:15: seed: ", &["1e400 is too large"]),
        (r#""nodes": 5"#, r#""nodes": 5, "format": 2"#, "3:15: format: ", &["format 1, not 2"]),
        (r#""nodes": 5"#, r#""nodes": 5, "concurrency": 0"#, "3:15: concurrency: ", &["from 1 to 1000000"]),
        (r#""nodes": 5"#, r#""nodes": 5, "timeout": "0s""#, "3:15: timeout: ", &["write a longer duration"]),
        (r#""nodes": 5"#, r#""nodes": 5, "absent": ["n5"]"#, "3:15: absent: ", &["no n5", "n0 to n4"]),
        (r#""nodes": 5"#, r#""nodes": 5, "absent": ["n0..n4"]"#, "3:15: absent: ", &["all nodes are absent"]),
        (r#""name": "good""#, r#""name": """#, "2:3: name: ", &["write a short name"]),
        (r#""name": "good""#, r#""name": "a/b""#, "2:3: name: ", &["without /"]),
        (r#""loss": 0.1"#, r#""loss": 1.01"#, "6:50: network.loss: ", &["1.01", "from 0 to 1"]),
        (r#""loss": 0.1"#, r#""loss": -0.1"#, "6:50: network.loss: ", &["-0.1", "from 0 to 1"]),
        (r#""rate": 10.0"#, r#""rate": -1"#, "5:32: workload.broadcast.rate: ", &["from 0 to"]),
        (r#""rate": 10.0"#, r#""rate": 1e7"#, "5:32: workload.broadcast.rate: ", &["to 1000000"]),
        (
            r#"{ "constant": "5ms" }"#,
            r#"{ "uniform": { "min": "2s", "max": "1s" } }"#,
            "6:16: network.latency",
            &["min 2s is longer than max 1s"],
        ),
        (
            r#"{ "constant": "5ms" }"#,
            r#"{ "lognormal": { "median": "1s", "sigma": 11 } }"#,
            "6:16: network.latency",
            &["sigma 11", "from 0 to 10"],
        ),
        // Durations.
        (r#""5ms""#, r#""5""#, "6:29: network.latency.constant: ", &["`5` is not a length", "\"250ms\""]),
        (r#""5ms""#, r#""-5ms""#, "6:29: network.latency.constant: ", &["`-5ms` is not a length"]),
        (r#""5ms""#, r#""5 days""#, "6:29: network.latency.constant: ", &["`5 days` is not a length"]),
        (r#""5ms""#, r#""1001h""#, "6:29: network.latency.constant: ", &["`1001h`", "length"]),
        (r#""5ms""#, r#"5"#, "6:29: network.latency.constant: ", &["5", "\"250ms\""]),
        (r#""5s""#, r#""""#, "5:46: workload.broadcast.time_limit: ", &["`` is not a length"]),
        // Faults.
        (
            r#""for": "1s""#,
            r#""for": "0s""#,
            "8:19: faults.0.for: ",
            &["write a longer duration, or leave out `for`"],
        ),
        (r#"["n2"]]"#, r#"["n5"]]"#, "8:69: faults.0.fault.partition.1: ", &["no n5", "n0 to n4"]),
        (r#"["n2"]]"#, r#"["n1..n2"]]"#, "8:69: faults.0.fault.partition.1: ", &["n1 is named twice"]),
        (r#"["n2"]]"#, r#"[]]"#, "8:69: faults.0.fault.partition.1: ", &["no node is named"]),
        (
            r#"["n2"]]"#,
            r#"["2"]]"#,
            "8:69: faults.0.fault.partition.1",
            &["`2` is not a node or a range of nodes", "\"n3\""],
        ),
        (
            r#"["n2"]]"#,
            r#"["n2..n1"]]"#,
            "8:69: faults.0.fault.partition.1",
            &["`n2..n1` is not a node or a range of nodes"],
        ),
        (
            r#"["n2"]]"#,
            r#"["n02"]]"#,
            "8:69: faults.0.fault.partition.1",
            &["`n02` is not a node or a range of nodes"],
        ),
        (
            r#"["n2"]]"#,
            r#"["rest", "n2"]]"#,
            "8:69: faults.0.fault.partition.1",
            &["\"rest\" must be the only entry of its group"],
        ),
        (r#", ["n2"]]"#, r#"]"#, "8:43: faults.0.fault.partition: ", &["two groups or more"]),
        (
            r#"[["n0..n1"], ["n2"]]"#,
            r#"[["rest"], ["rest"]]"#,
            "8:43: faults.0.fault.partition: ",
            &["only one"],
        ),
        (r#""to": ["n1"]"#, r#""to": ["n7"]"#, "9:55: faults.1.fault.cut.to: ", &["no n7"]),
        (
            r#"{ "cut": { "from": ["n0"], "to": ["n1"] } }"#,
            r#"{ "link": {} }"#,
            "9:30: faults.1.fault.link: ",
            &["changes nothing"],
        ),
        (
            r#"{ "cut": { "from": ["n0"], "to": ["n1"] } }"#,
            r#"{ "crash": [] }"#,
            "9:30: faults.1.fault.crash: ",
            &["no node is named"],
        ),
        (
            r#"{ "cut": { "from": ["n0"], "to": ["n1"] } }"#,
            r#""crash""#,
            "9:19: faults.1.fault: ",
            &["`crash` needs a value"],
        ),
        (
            r#""interval": "2s""#,
            r#""interval": "0s""#,
            "14:45: nemesis.interval: ",
            &["write a longer duration"],
        ),
        (r#""pause"]"#, r#""crash"]"#, "14:35: nemesis.kinds.1: ", &["twice"]),
        // More faults than fit into memory.
        (r#""interval": "2s""#, r#""interval": "10us""#, "14:45: nemesis.interval: ", &[]),
        // Operations.
        (
            r#""at": "1s", "node""#,
            r#""at": "6s", "node""#,
            "12:7: operations.0.at: ",
            &["6", "the workload's time limit of 5s"],
        ),
        (r#""node": "n1""#, r#""node": "n5""#, "12:19: operations.0.node: ", &["no n5", "n0 to n4"]),
        (
            r#""node": "n1""#,
            r#""node": "x""#,
            "12:19: operations.0.node: ",
            &["`x` is not the name of a node"],
        ),
        (
            r#""node": "n1""#,
            r#""client": 1000000, "node": "n1""#,
            "12:19: operations.0.client: ",
            &["0 to 999999"],
        ),
        (
            r#""type": "broadcast""#,
            r#""type": "brodcast""#,
            "12:46: operations.0.request.type: ",
            &["did you mean `broadcast`?", "read"],
        ),
        (r#""type": "broadcast", "#, r#""#, "12:33: operations.0.request: ", &["no `type`"]),
        (r#""message": 1"#, r#""message": 1, "mesage": 2"#, "12:", &["operations.0.request", "`mesage`"]),
        (r#""message": 1"#, r#""mesage": 1"#, "12:", &["operations.0.request", "`message`"]),
    ];
    assert_none(cases.iter().filter_map(check_edit));
}

#[test]
fn unknown_names_are_reported_with_their_position() {
    let cases: &[(&str, &str, &str, &[&str])] = &[
        (
            r#""gossip""#,
            r#""bitcoin""#,
            "4:17: protocol.bitcoin: ",
            &["unknown protocol `bitcoin`", "allowed: gossip"],
        ),
        (
            r#""gossip""#,
            r#""gosip""#,
            "4:17: protocol.gosip: ",
            &["did you mean `gossip`?", "allowed: gossip"],
        ),
        (
            r#""broadcast": { "rate""#,
            r#""counter": { "rate""#,
            "5:17: workload.counter: ",
            &["protocol `gossip` serves the workload `broadcast`, not `counter`"],
        ),
        (r#""lost": 0"#, r#""losst": 0"#, "15:34: expect.losst: ", &["did you mean `lost`?", "msgs_per_op"]),
        (r#""lost": 0"#, r#""apples": 0"#, "15:34: expect.apples: ", &["unknown", "lost"]),
        (r#""lost": 0"#, r#""lost": "<x""#, "15:34: expect.lost: ", &["`<x` is not a bound", "\"<600ms\""]),
        (r#""lost": 0"#, r#""lost": true"#, "15:34: expect.lost: ", &["true", "a bound"]),
        (r#""lost": 0"#, r#""lost": true"#, "15:34: expect.lost: ", &["a bound"]),
        (
            r#""lost": 0"#,
            r#""digest": "90e97afdff208dfB""#,
            "15:34: expect.digest: ",
            &["16 hexadecimal digits"],
        ),
        (
            r#""lost": 0"#,
            r#""digest": "90e97afdff208df""#,
            "15:34: expect.digest: ",
            &["16 hexadecimal digits"],
        ),
        (r#""lost": 0"#, r#""digest": 5"#, "15:34: expect.digest: ", &["5"]),
    ];
    assert_none(cases.iter().filter_map(check_edit));
}

#[test]
fn invalid_json_is_reported_with_its_position() {
    let deep = |levels: usize| format!("{{\"about\": {}{}}}", "[".repeat(levels), "]".repeat(levels));
    let cases: &[(&[u8], &str, &[&str])] = &[
        (b"", "1:1: ", &["not JSON"]),
        (b"\n\n", "", &["not JSON"]),
        (b"scenario", "1:1: ", &["not JSON"]),
        (b"{\n  \"name\": \"a\",,\n}", "3:1: ", &["not JSON", "remove the comma"]),
        (b"{\n  \"name\": 'a'\n}", "2:11: ", &["not JSON"]),
        (b"{\n  / no comment\n}", "2:3: ", &["not JSON"]),
        (b"{\n  \"name\": \"a\"\n", "3:", &["not JSON"]),
        (b"{} {}", "1:4: ", &["not JSON"]),
        (b"{\"name\": \"\xc3\xa4\xff\"}", "1: ", &["another encoding", "UTF-8"]),
        ("{\"about\": \"ä\", \"nmae\": 1}".as_bytes(), "1:16: nmae: ", &["did you mean `name`?"]),
        // A byte order mark does not count as a character.
        (b"\xef\xbb\xbf{\"nmae\": 1}", "1:2: nmae: ", &["did you mean `name`?"]),
        (b"null", "1:1: ", &["an object"]),
        (b"[1, 2]", "1:1: ", &["an object"]),
        (b"\"quickstart\"", "1:1: ", &["an object"]),
        (b"{}", "1:1: ", &["the key `name` is missing"]),
        // A key is found even if it is written with escapes.
        (b"{\"about\": \"nmae\",\n\"n\\u006dae\": 1}", "2:1: nmae: ", &["did you mean `name`?"]),
        (b"{\"name\": \"\\ud800\"}", "1:10: name: ", &[]),
    ];

    let deep = [deep(63), deep(65), deep(100_000)];
    let deep = [
        check_error(&deep[0], "63 levels", "1:2: about: ", &["a string"]),
        check_error(&deep[1], "65 levels", "1:", &["nested deeper than 64 levels"]),
        check_error(&deep[2], "100000 levels", "1:", &["nested deeper than 64 levels"]),
    ];

    let files = cases
        .iter()
        .map(|(bytes, begins, parts)| check_error(bytes, &String::from_utf8_lossy(bytes), begins, parts));
    assert_none(files.chain(deep).flatten());
}

#[test]
fn columns_count_characters() {
    for text in ["{\"about\": \"NNN\", tru}", "{\"about\": \"NNN\", \"nmae\": 1}"] {
        let plain = check(text.replace("NNN", "eee"));
        let other = check(text.replace("NNN", "ééé"));
        assert_eq!(plain.stderr, other.stderr);
    }
}

#[test]
fn each_message_has_one_position() {
    let text = GOOD.replace(r#""message": 1"#, r#""mesage": 1"#);
    let output = check(text);
    assert!(!output.stderr.contains(" at line "), "a second place, of no file: {}", output.stderr);
    let output = check(b"{\"name\": \"\\ud800\"}");
    assert!(!output.stderr.contains(" at line "), "a second place, of no file: {}", output.stderr);
}

#[test]
fn messages_do_not_name_rust_types() {
    for (part, other) in [
        (r#""nodes": 5"#, r#""nodes": "5""#),
        (r#""nodes": 5"#, r#""nodes": 5, "seed": 18446744073709551616"#),
        (r#""loss": 0.1"#, r#""loss": "a""#),
        (r#""5ms""#, "5"),
        (r#"["crash", "pause"]"#, r#"{}"#),
        (r#""name": "good""#, r#""name": null"#),
    ] {
        let output = check(GOOD.replace(part, other));
        for word in ["u64", "u32", "f64", "unit value", "a sequence", "a map", "floating point", "struct "] {
            assert!(!output.stderr.contains(word), "`{word}` in {}", output.stderr);
        }
    }
}

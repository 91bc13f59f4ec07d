//! Misspells each key and word of the format once.
//! The message must have the position, the allowed words and a suggestion.
//!
//! The words come from the JSON Schema, so that no new one can be forgotten: `everything.json` must use each
//! of them first. The expected positions come from a separate parser.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::protocol::all;
use rumormill_cli::registry::schema;
use serde_json::Value;
use support::Workspace;

/// A scenario with every key of the format.
const EVERYTHING: &str = include_str!("../it/scenario/everything.json");

/// The protocol in `everything.json`. A file can have only one.
const GOSSIP: &str = r#""gossip": { "fanout": 3, "anti_entropy": "1s" }"#;

/// Keys and words of which a scenario can have only one at a time.
const ALTERNATIVES: [(&str, &str); 26] = [
    (r#""model": "strict""#, r#""model": "ordered""#),
    (r#"{ "constant": "1kB" }"#, r#"{ "uniform": { "min": "1kB", "max": "2kB" } }"#),
    (r#"{ "constant": "1kB" }"#, r#"{ "exponential": { "mean": "1kB" } }"#),
    (r#"{ "constant": "1kB" }"#, r#"{ "lognormal": { "median": "1kB", "sigma": 0.5 } }"#),
    (
        GOSSIP,
        r#""flood": { "retry": "1s", "batch": "150ms", "hub_batch": "380ms", "overlay": "given", "without": "tell_again" }"#,
    ),
    (GOSSIP, r#""flood": { "overlay": "star", "without": "refill" }"#),
    (GOSSIP, r#""flood": { "overlay": { "tree": 4 }, "without": "doubt_old_disks" }"#),
    (
        GOSSIP,
        r#""relay": { "period": "1s", "margin": "20ms", "ack": "2s", "patience": "600ms", "without": "entrust" }"#,
    ),
    (GOSSIP, r#""relay": { "without": "send_again" }"#),
    (GOSSIP, r#""relay": { "without": "ask_after_disks" }"#),
    (r#""topology": "line""#, r#""topology": "grid""#),
    (r#""topology": "line""#, r#""topology": "tree""#),
    (r#""topology": "line""#, r#""topology": "tree2""#),
    (r#""topology": "line""#, r#""topology": "tree3""#),
    (r#""topology": "line""#, r#""topology": "tree4""#),
    (r#""topology": "line""#, r#""topology": "total""#),
    (r#""topology": "line""#, r#""topology": "ring""#),
    (r#""topology": "line""#, r#""topology": { "random-regular": 4 }"#),
    (r#""topology": "line""#, r#""topology": { "random": { "outbound": 4, "inbound": 9 } }"#),
    (r#""topology": "line""#, r#""topology": { "small-world": { "k": 4, "rewire": 0.1 } }"#),
    (r#""profile": "ideal""#, r#""profile": "maelstrom""#),
    (r#""workers": "in_turn""#, r#""workers": "rotating""#),
    (r#""workers": "in_turn""#, r#""workers": "random""#),
    (r#""order": "any""#, r#""order": "fifo""#),
    (r#""verdict": "pass""#, r#""verdict": "fail""#),
    (r#""verdict": "pass""#, r#""verdict": "unknown""#),
];

/// Changes to `everything.json` for other protocols and workloads. A null removes the key.
const OTHERS: [&str; 24] = [
    r#"{ "protocol": { "requests": {} }, "workload": { "requests": { "rate": 1.0, "time_limit": "10s", "workers": "in_turn" } }, "operations": null, "expect": {},
         "tested_program": { "system": "." }, "nemesis": { "kinds": ["action", "reactive", "crash"] },
         "system": { "roles": { "db": ["n0"] }, "optional": ["n1"], "draws_counts": true, "strict_disk": true, "separate_changes": true,
             "checks": ["sums"], "vary": { "SYNC": [0, 1] },
                     "settings": { "SYNC": 1 }, "final_requests": [], "load_arguments": [0, 1], "failure": "",
                     "served": [], "covered": { "sums": [] }, "limits": { "settle": "1s" } },
         "found": { "lengths": ["2s"], "loss_rate": 0.1, "copy_rate": 0.1, "without_effect": true, "overflow": true },
         "anchors": [{ "fault": "1s", "task": "add", "repetition": 1, "step": "db begins a sync", "number": 1, "node": "n0", "delay": "1ns" }],
         "faults": [{ "at": "1s", "fault": { "action": { "name": "compact", "nodes": ["n0"] } } },
                    { "at": "1s", "fault": { "cut_clients": { "nodes": ["n0"], "direction": "both" } } },
                    { "at": "2s", "fault": { "cut_clients": { "nodes": ["n0"], "direction": "requests" } } },
                    { "at": "3s", "fault": { "cut_clients": { "nodes": ["n0"], "direction": "responses" } } }] }"#,
    r#"{ "protocol": { "command": {} }, "workload": { "command": { "rate": 1.0, "time_limit": "10s", "workers": "in_turn" } }, "operations": null, "expect": {},
         "tested_program": { "server": "./db", "ready": "./ping", "setup": "./create", "client": "./check", "real_files": true, "disk": { "model": "ordered" } } }"#,
    r#"{ "protocol": { "gossipsub": { "d": 6, "d_low": 5, "d_high": 12, "d_lazy": 6, "gossip_factor": 0.25, "heartbeat": "1s", "windows": 5,
         "gossip_windows": 3, "prune_backoff": "1min", "idontwant": "1kB", "flood_publish": true, "validation": "12ms", "alive": "3s",
         "anti_entropy": "5s" } } }"#,
    r#"{ "protocol": { "heartbeat": { "phi_for": "normal" } }, "workload": { "membership": { "time_limit": "10s" } }, "operations": null, "expect": {} }"#,
    r#"{ "protocol": { "echo": {} }, "workload": { "echo": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "wrong": ">=0", "storm": { "wrong": ">=0" } } }"#,
    r#"{ "protocol": { "unique-ids": {} }, "workload": { "unique-ids": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "duplicated": ">=0" } }"#,
    r#"{ "protocol": { "g-set": { "fanout": 2, "anti_entropy": "1s" } }, "workload": { "g-set": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn", "size": "1kB" } },
         "operations": null }"#,
    r#"{ "protocol": { "g-counter": { "fanout": 2, "anti_entropy": "1s" } }, "workload": { "g-counter": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "final_values": 1, "forgiven": 0,
                     "indeterminate": 0, "silent": 0, "unacceptable": 0,
                     "storm": { "final_values": 1, "indeterminate": 0, "silent": 0, "unacceptable": 0 } } }"#,
    r#"{ "protocol": { "pn-counter": { "fanout": 2, "anti_entropy": "1s" } }, "workload": { "pn-counter": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "final_values": 1, "forgiven": 0,
                     "indeterminate": 0, "silent": 0, "unacceptable": 0,
                     "storm": { "final_values": 1, "indeterminate": 0, "silent": 0, "unacceptable": 0 } } }"#,
    r#"{ "protocol": { "txn-list-append": { "patience": "1s" } },
         "load_ranges": { "batch": [1, 2], "key_count": [1, 4], "max_txn_length": [2, 8], "max_writes_per_key": [2, 8] },
         "workload": { "txn-list-append": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn", "key_count": 10,
             "max_txn_length": 4, "max_writes_per_key": 16, "consistency_models": [
             "read-uncommitted", "read-committed", "monotonic-atomic-view", "monotonic-view",
             "monotonic-snapshot-read", "cursor-stability", "consistent-view", "forward-consistent-view",
             "update-serializable", "read-atomic", "update-atomic", "causal-cerone",
             "parallel-snapshot-isolation", "prefix", "repeatable-read", "snapshot-isolation", "serializable",
             "session-serializable", "strong-session-read-uncommitted", "strong-session-read-committed",
             "strong-session-snapshot-isolation", "strong-session-serializable", "strong-read-uncommitted",
             "strong-read-committed", "strong-snapshot-isolation", "strict-serializable", "linearizable",
             "sequential", "causal", "PRAM", "writes-follow-reads", "monotonic-reads", "monotonic-writes",
             "read-your-writes"] } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "anomalies": 0,
                     "time_to_answer_p50": "<9s", "time_to_answer_p99": "<9s", "time_to_answer_max": "<9s",
                     "time_to_answer_within_1s": ">=0", "storm": { "anomalies": 0, "time_to_answer_p50": "<9s",
                     "time_to_answer_p99": "<9s", "time_to_answer_max": "<9s", "time_to_answer_within_1s": ">=0" } } }"#,
    r#"{ "protocol": { "txn-rw-register": { "patience": "1s" } },
         "workload": { "txn-rw-register": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn", "key_count": 10,
             "max_txn_length": 4, "max_writes_per_key": 16, "consistency_models": [
             "strict-serializable"] } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "anomalies": 0,
                     "time_to_answer_p50": "<9s", "time_to_answer_p99": "<9s", "time_to_answer_max": "<9s",
                     "time_to_answer_within_1s": ">=0", "storm": { "anomalies": 0, "time_to_answer_p50": "<9s",
                     "time_to_answer_p99": "<9s", "time_to_answer_max": "<9s", "time_to_answer_within_1s": ">=0" } } }"#,
    r#"{ "protocol": { "kv-g-counter": {} }, "workload": { "g-counter": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "attempts": ">=0" } }"#,
    r#"{ "protocol": { "kv-pn-counter": {} }, "workload": { "pn-counter": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "attempts": ">=0" } }"#,
    r#"{ "protocol": { "caspaxos": { "patience": "1s", "retry": "1s" } }, "workload": { "lin-kv": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn" } },
         "operations": null, "expect": { "acknowledged": ">=0", "attempts": ">=0", "keys": ">=0", "impossible": 0, "undecided": 0,
                     "storm": { "keys": ">=0", "impossible": 0, "undecided": 0 } } }"#,
    r#"{ "protocol": { "log": {} },
         "workload": { "kafka": { "rate": 10.0, "time_limit": "10s", "workers": "in_turn", "key_count": 10, "max_writes_per_key": 16, "assign": 0.1 } },
         "operations": null, "expect": { "invented": 0, "reused_offsets": 0, "skips": 0, "steps_back": 0, "behind": 0,
                     "lag_p50": "<9s", "lag_p99": "<9s", "lag_max": "<9s", "lag_within_1s": ">=0",
                     "storm": { "invented": 0, "reused_offsets": 0, "skips": 0, "steps_back": 0, "behind": 0,
                     "lag_p50": "<9s", "lag_p99": "<9s", "lag_max": "<9s", "lag_within_1s": ">=0" } } }"#,
    r#"{ "protocol": { "swim": { "period": "1s", "timeout": "500ms", "helpers": 3, "suspicion": 3, "repeats": 3, "news": 6, "reconnect": "5s",
             "seeds": 3, "slowdown": 8, "confirmations": 3, "warns": true } }, "workload": { "membership": { "rate": 1.0, "time_limit": "10s", "workers": "in_turn", "leaves": 1 } },
         "operations": null, "expect": { "first_suspicion_p50": ">=0s", "first_suspicion_p95": ">=0s", "first_suspicion_p99": ">=0s",
                     "first_suspicion_max": ">=0s", "first_detection_p50": ">=0s", "first_detection_p95": ">=0s",
                     "first_detection_p99": ">=0s", "first_detection_max": ">=0s", "all_know_p50": ">=0s", "all_know_p95": ">=0s",
                     "all_know_p99": ">=0s", "all_know_max": ">=0s", "leave_known_p50": ">=0s", "leave_known_p95": ">=0s",
                     "leave_known_p99": ">=0s", "leave_known_max": ">=0s", "join_known_p50": ">=0s", "join_known_p95": ">=0s",
                     "join_known_p99": ">=0s", "join_known_max": ">=0s", "all_know_within_5s": ">=0", "false_alarms": ">=0",
                     "false_alarms_of_healthy": ">=0", "wrong_suspicions": ">=0", "needless_renewals": ">=0", "unnoticed": ">=0",
                     "msgs_per_node_s": ">=0", "falls": ">=0", "agreed_after": ">=0s",
                     "storm": { "first_suspicion_p50": ">=0s", "first_suspicion_p95": ">=0s", "first_suspicion_p99": ">=0s",
                     "first_suspicion_max": ">=0s", "first_detection_p50": ">=0s", "first_detection_p95": ">=0s",
                     "first_detection_p99": ">=0s", "first_detection_max": ">=0s", "all_know_p50": ">=0s", "all_know_p95": ">=0s",
                     "all_know_p99": ">=0s", "all_know_max": ">=0s", "leave_known_p50": ">=0s", "leave_known_p95": ">=0s",
                     "leave_known_p99": ">=0s", "leave_known_max": ">=0s", "join_known_p50": ">=0s", "join_known_p95": ">=0s",
                     "join_known_p99": ">=0s", "join_known_max": ">=0s", "all_know_within_5s": ">=0", "false_alarms": ">=0",
                     "false_alarms_of_healthy": ">=0", "wrong_suspicions": ">=0", "needless_renewals": ">=0", "unnoticed": ">=0",
                     "msgs_per_node_s": ">=0", "falls": ">=0", "agreed_after": ">=0s" } } }"#,
    r#"{ "protocol": { "plumtree": { "graft_after": "500ms", "anti_entropy": "5s",
             "hyparview": { "active": 5, "passive": 30, "walk": 6, "passive_walk": 3, "period": "1s" } } } }"#,
    r#"{ "protocol": { "push-pull": { "period": "100ms", "levels": 3, "anti_entropy": "5s" } } }"#,
    r#"{ "protocol": { "heartbeat": { "period": "1s", "fanout": 3, "timeout": "10s", "phi": 8.0, "phi_for": "exponential" } }, "workload": { "membership": { "rate": 1.0, "time_limit": "10s", "workers": "in_turn", "leaves": 1 } },
         "operations": null, "expect": { "falls": ">=0" } }"#,
    r#"{ "may_retire": true, "must_answer": false, "expect": { "digest": "0123456789abcdef", "digest_of_failure": true, "engine": 1 } }"#,
    r#"{ "faults": null, "deviations": null, "nemesis": null, "anchors": null, "found": null, "order": [
         { "id": 1, "do": { "request": 0 } }, { "id": 2, "do": { "sync": "n0" } }, { "id": 3, "do": { "pause": "n0" } },
         { "id": 4, "do": { "deliver": { "from": "n1", "to": "n0", "type": "tell", "sent_in": 1, "after": 0 } } },
         { "id": 5, "do": { "copy": { "from": "n1", "to": "n2" } } }, { "id": 6, "do": { "lose": { "from": "n1", "to": "n2" } } },
         { "id": 7, "do": { "timer": { "node": "n0", "value": "Tick" } } },
         { "id": 8, "do": { "crash": { "node": "n0", "after_syncs": 0 } } }, { "id": 9, "do": { "kill": { "node": "n1" } } },
         { "id": 10, "do": { "skew": { "node": "n0", "ahead": "1s" } } }, { "id": 11, "do": { "run": "1s" } }] }"#,
    r#"{ "order_dependence": "fail" }"#,
    r#"{ "order_dependence": "warn" }"#,
    r#"{ "order_dependence": "ignore" }"#,
];

#[test]
#[ignore = "slow without the optimiser"]
fn each_misspelt_word_is_reported_with_position_and_suggestion() {
    let schema = schema(&all());
    let sites = sites(&schema);
    let unused: Vec<String> =
        all_words(&schema).into_iter().filter(|word| !sites.contains_key(word)).collect();
    assert!(
        unused.is_empty(),
        "everything.json, ALTERNATIVES and OTHERS use every key and word, but not {unused:#?}"
    );

    let workspace = Workspace::new();
    let wrong: Vec<String> =
        sites.iter().filter_map(|(pointer, site)| misspell(&workspace, &schema, pointer, site)).collect();
    assert!(wrong.is_empty(), "{} of {} words:\n\n{}", wrong.len(), sites.len(), wrong.join("\n\n"));
}

/// Position of a key or a word in one of the scenarios.
struct Site {
    text: String,
    spot: Location,
    /// Position of the first quote.
    offset: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    /// The last key of this path.
    Key(String),
    /// The string at this path.
    Word(String),
}

/// Misspells a word. Returns a description if the message is not as expected.
fn misspell(workspace: &Workspace, schema: &Value, pointer: &str, site: &Site) -> Option<String> {
    let Site { text, spot, offset } = site;
    let end = offset + 1 + text[offset + 1..].find('"').expect("a string ends");
    let right = &text[offset + 1..end];
    let wrong = format!("{}{right}", &right[..1]);
    workspace.write("s.json", format!("{}{wrong}{}", &text[..offset + 1], &text[end..]));

    let output = workspace.run(["check", "s.json"]);

    let before = &text[..*offset];
    let line = before.matches('\n').count() + 1;
    let column = before.len() - before.rfind('\n').map_or(0, |at| at + 1) + 1;
    let begins = match spot {
        Location::Key(path) => {
            let parent = path.rsplit_once('.').map_or(String::new(), |(parent, _)| format!("{parent}."));
            format!("error: s.json:{line}:{column}: {parent}{wrong}: unknown ")
        }
        // The message names the key whose value contains the word, or the index in a list.
        Location::Word(_) => format!("error: s.json:{line}:"),
    };

    let path = match spot {
        Location::Key(_) => String::new(),
        Location::Word(path) => format!(": {path}: unknown word "),
    };

    let allowed = output.stderr.lines().find_map(|line| line.trim().strip_prefix("allowed: "));
    let allowed: BTreeSet<&str> = allowed.unwrap_or_default().split(", ").collect();
    let there_are = siblings(schema, pointer);

    // Only the workload that the protocol serves is allowed, and only the figures of that workload.
    let is_workload = enclosing_schema(pointer) == "/properties/workload";
    let all_allowed = if pointer.contains("/Expect/") || is_workload {
        allowed.contains(right) && allowed.iter().all(|it| it.contains("_within_") || there_are.contains(it))
    } else {
        allowed == there_are
    };

    let fine = output.code == 65
        && output.stdout.is_empty()
        && output.stderr.starts_with(&begins)
        && output.stderr.contains(&path)
        && output.stderr.contains(&format!("; did you mean `{right}`?"))
        && all_allowed;

    (!fine).then(|| {
        format!(
            "{spot:?} as `{wrong}`: exit {}, expected `{begins}`, and not\n{}",
            output.code, output.stderr
        )
    })
}

/// Returns the first use of each key and word of the schema.
fn sites(schema: &Value) -> BTreeMap<String, Site> {
    let turns = ALTERNATIVES.iter().map(|(word, other)| {
        assert!(EVERYTHING.contains(word), "{word} is in everything.json");
        EVERYTHING.replace(word, other)
    });

    let mut sites = BTreeMap::new();
    for text in std::iter::once(EVERYTHING.to_owned()).chain(turns).chain(OTHERS.map(with_overrides)) {
        let value: Value = serde_json::from_str(&text).expect("the text is JSON");
        let mut spots = Locator { text: &text, at: 0, offsets: BTreeMap::new() };
        spots.value("");
        let mut uses = Vec::new();
        walk(schema, "", &value, "", &mut uses);

        for (pointer, spot) in uses {
            let offset = spots.offsets[&spot];
            sites.entry(pointer).or_insert_with(|| Site { text: text.clone(), spot, offset });
        }
    }
    sites
}

/// Returns each key of the schema: its JSON pointer there, a scenario that uses it, and its path in that
/// scenario.
pub(super) fn key_uses(schema: &Value) -> Vec<(String, String, String)> {
    let to_use = |(pointer, site): (String, Site)| match site.spot {
        Location::Key(path) => Some((pointer, site.text, path)),
        Location::Word(_) => None,
    };
    sites(schema).into_iter().filter_map(to_use).collect()
}

/// Returns `everything.json` with some of its keys replaced.
fn with_overrides(other: &str) -> String {
    let mut text: Value = serde_json::from_str(EVERYTHING).expect("the text is JSON");
    let other: Value = serde_json::from_str(other).expect("what stands in its place is JSON");
    for (key, part) in other.as_object().expect("an object stands in its place") {
        text[key] = part.clone();
    }
    text.as_object_mut().expect("the text is an object").retain(|_, part| !part.is_null());
    serde_json::to_string_pretty(&text).expect("JSON can be written")
}

/// A parser for valid JSON that records the positions of keys and strings.
struct Locator<'a> {
    text: &'a str,
    at: usize,
    offsets: BTreeMap<Location, usize>,
}

impl<'a> Locator<'a> {
    fn peek(&mut self) -> u8 {
        self.at += self.text[self.at..].len() - self.text[self.at..].trim_start().len();
        self.text.as_bytes()[self.at]
    }

    fn skip(&mut self, sign: u8) {
        self.at += usize::from(self.peek() == sign);
    }

    fn string(&mut self) -> &'a str {
        let begin = self.at + 1;
        let mut end = begin;
        while self.text.as_bytes()[end] != b'"' {
            end += if self.text.as_bytes()[end] == b'\\' { 2 } else { 1 };
        }
        self.at = end + 1;
        &self.text[begin..end]
    }

    fn value(&mut self, path: &str) {
        let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
        match self.peek() {
            b'"' => {
                self.offsets.insert(Location::Word(path.to_owned()), self.at);
                self.string();
            }
            b'{' | b'[' => {
                let is_object = self.peek() == b'{';
                let mut place = 0;
                self.at += 1;
                while !matches!(self.peek(), b'}' | b']') {
                    let begin = self.at;
                    let key = if is_object { self.string().to_owned() } else { place.to_string() };
                    if is_object {
                        self.offsets.insert(Location::Key(below(&key)), begin);
                        self.skip(b':');
                    }

                    self.value(&below(&key));
                    self.skip(b',');
                    place += 1;
                }

                self.at += 1;
            }
            _ => self.at += self.text[self.at..].find([',', '}', ']', '\n', ' ']).expect("an object ends"),
        }
    }
}

/// Returns all keys and words as JSON pointers: `X/properties/key`, `X/const` and `X/enum/0`.
fn all_words(schema: &Value) -> Vec<String> {
    fn collect(schema: &Value, pointer: &str, words: &mut Vec<String>) {
        for (key, part) in schema.as_object().into_iter().flatten() {
            let pointer = format!("{pointer}/{key}");
            match (key.as_str(), part) {
                ("const", Value::String(_)) => words.push(pointer),
                ("enum", Value::Array(all)) => {
                    let positions = (0..all.len()).filter(|at| all[*at].is_string());
                    words.extend(positions.map(|at| format!("{pointer}/{at}")))
                }
                ("properties" | "$defs", Value::Object(parts)) => {
                    for (name, part) in parts {
                        let pointer = format!("{pointer}/{name}");
                        collect(part, &pointer, words);
                        if key == "properties" {
                            words.push(pointer);
                        }
                    }
                }
                ("oneOf" | "anyOf", Value::Array(parts)) => {
                    for (at, part) in parts.iter().enumerate() {
                        collect(part, &format!("{pointer}/{at}"), words);
                    }
                }
                ("items", part) => collect(part, &pointer, words),
                _ => {}
            }
        }
    }

    let mut words = Vec::new();
    collect(schema, "", &mut words);
    words
}

/// Follows references.
fn resolve<'a>(root: &'a Value, pointer: &str) -> (String, &'a Value) {
    let schema = root.pointer(pointer).expect("references lead somewhere");
    match schema.get("$ref").and_then(Value::as_str) {
        Some(other) => resolve(root, other.trim_start_matches('#')),
        None => (pointer.to_owned(), schema),
    }
}

/// Adds the parts of the schema that a value uses, each with the position in the value.
fn walk(root: &Value, pointer: &str, value: &Value, path: &str, uses: &mut Vec<(String, Location)>) {
    let (pointer, schema) = resolve(root, pointer);
    let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    if schema.get("const") == Some(value) {
        uses.push((format!("{pointer}/const"), Location::Word(path.to_owned())));
    }
    if let Some(at) = schema["enum"].as_array().and_then(|all| all.iter().position(|word| word == value)) {
        uses.push((format!("{pointer}/enum/{at}"), Location::Word(path.to_owned())));
    }

    for (key, _) in schema["properties"].as_object().into_iter().flatten() {
        if let Some(part) = value.get(key) {
            let pointer = format!("{pointer}/properties/{key}");
            walk(root, &pointer, part, &below(key), uses);
            uses.push((pointer, Location::Key(below(key))));
        }
    }

    if schema.get("items").is_some() {
        for (at, part) in value.as_array().into_iter().flatten().enumerate() {
            walk(root, &format!("{pointer}/items"), part, &below(&at.to_string()), uses);
        }
    }

    for choice in ["oneOf", "anyOf"] {
        for at in 0..schema[choice].as_array().map_or(0, Vec::len) {
            let pointer = format!("{pointer}/{choice}/{at}");
            if fits(root, &pointer, value) {
                walk(root, &pointer, value, path, uses);
            }
        }
    }
}

/// Returns whether a value matches this part of the schema.
/// It only looks as deep as needed to distinguish the choices.
fn fits(root: &Value, pointer: &str, value: &Value) -> bool {
    let (pointer, schema) = resolve(root, pointer);
    let of_type = |name: &Value| match name.as_str() {
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        Some("string") => value.is_string(),
        Some("null") => value.is_null(),
        Some(_) | None => value.is_number(),
    };

    let choices = schema["oneOf"].as_array().or(schema["anyOf"].as_array());
    let word = if schema.get("oneOf").is_some() { "oneOf" } else { "anyOf" };
    schema
        .get("type")
        .is_none_or(|name| name.as_array().map_or(of_type(name), |names| names.iter().any(of_type)))
        && schema.get("const").is_none_or(|word| word == value)
        && schema["required"]
            .as_array()
            .into_iter()
            .flatten()
            .all(|key| key.as_str().is_some_and(|key| value.get(key).is_some()))
        && choices
            .is_none_or(|all| (0..all.len()).any(|at| fits(root, &format!("{pointer}/{word}/{at}"), value)))
}

/// Returns the words that are allowed in place of a key or word: the keys of its object, or the other
/// choices.
fn siblings<'a>(root: &'a Value, pointer: &str) -> BTreeSet<&'a str> {
    let words = |schema: &'a Value| {
        let keys = schema["properties"].as_object().into_iter().flatten().map(|(key, _)| key.as_str());
        let words = schema["enum"].as_array().into_iter().flatten().chain(schema.get("const"));
        keys.chain(words.filter_map(Value::as_str)).collect::<Vec<&str>>()
    };

    let holder = enclosing_schema(pointer);
    let above = parent(holder);
    match root.pointer(above).and_then(Value::as_array) {
        Some(choices) if above.ends_with("/oneOf") => choices.iter().flat_map(words).collect(),
        Some(_) | None => root.pointer(holder).map(words).into_iter().flatten().collect(),
    }
}

/// Returns the part of the schema that a key or word belongs to.
fn enclosing_schema(pointer: &str) -> &str {
    if pointer.ends_with("/const") { parent(pointer) } else { parent(parent(pointer)) }
}

fn parent(pointer: &str) -> &str {
    pointer.rsplit_once('/').map_or("", |(above, _)| above)
}

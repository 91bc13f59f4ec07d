//! The rule of recovery, on histories that are written as one text for each node.
//!
//! A letter is a reply: `s`erved, `r`efused, `d`enied, `n`ot found, `f`ailed, `t`imed out, and the statuses
//! 500 (`e`rror) and 503 (`u`navailable). A bar is the time of the faults. Capitals are probes, which repeat
//! the request that the node has last served.

use rumormill_node::time::{Span, Time};

use super::*;
use crate::process::Body;

/// Whether the requests of a type are all the same, or each is new.
#[derive(Clone, Copy)]
enum Load {
    Same,
    Unique,
}

const FAULTS: FaultyTime = FaultyTime { start: at(100), end: at(200) };

const fn at(seconds: u64) -> Time {
    Time::from_nanos(Span::from_secs(seconds).as_nanos())
}

fn list_attempts(name: &str, load: Load, nodes: &[&str]) -> Vec<Attempt> {
    let mut attempts = Vec::new();
    for (node, letters) in (0..).map(NodeId).zip(nodes) {
        let mut second = 0;
        let mut served_content = 0;
        for letter in letters.chars() {
            second += 1;
            let reply = match letter.to_ascii_lowercase() {
                's' => Reply::Served,
                'r' => Reply::Refused,
                'd' => Reply::Denied,
                'n' => Reply::NotFound,
                'f' | 'e' | 'u' => Reply::Failed,
                't' => Reply::TimedOut,
                _ => {
                    second = 200;
                    continue;
                }
            };

            let origin = if letter.is_ascii_uppercase() { Origin::Probe } else { Origin::Load };
            let content = match (load, origin) {
                (Load::Same, _) => 0,
                (Load::Unique, Origin::Probe) => served_content,
                (Load::Unique, _) => 1 + attempts.len() as u64,
            };

            if reply == Reply::Served {
                served_content = content;
            }

            attempts.push(Attempt {
                position: 0,
                node,
                request: Body::new(format!(r#"{{"type": "{name}"}}"#)),
                content,
                origin,
                sent: at(second),
                ended: at(second),
                reply,
                status: match letter.to_ascii_lowercase() {
                    'e' => Some(500),
                    'u' => Some(503),
                    _ => None,
                },
                words: String::new(),
            });
        }
    }

    attempts.sort_by_key(|attempt| attempt.sent);
    attempts
}

/// Returns the answers to a type under test, and to reads that all nodes serve.
fn to_answers(load: Load, nodes: &[&str]) -> Answers {
    let reads = list_attempts("read", Load::Same, &vec!["ss|S"; nodes.len()]);
    let faults = nodes[0].contains('|').then_some(FAULTS);
    let ids = (0..nodes.len() as u32).map(NodeId).collect();
    Answers::new([list_attempts("write", load, nodes), reads].concat(), ids, faults)
}

fn to_ending(answers: Answers) -> Ending {
    Ending {
        answers,
        down_servers: Vec::new(),
        stuck_clients: Vec::new(),
        must_clients_recover: false,
        has_lasting_faults: false,
        is_load_shrunk: false,
        templates: Vec::new(),
    }
}

fn find_worst(ending: &Ending, baseline: &Baseline) -> Option<Severity> {
    judge(ending, baseline).first().map(|doubt| doubt.severity)
}

/// Returns the result for a run, given the same run without its faults.
fn compare(load: Load, run: &[&str], control: &[&str]) -> Option<Severity> {
    find_worst(&to_ending(to_answers(load, run)), &Baseline::of_run(&to_answers(load, control)))
}

#[test]
fn what_works_without_faults_must_work_again_whatever_the_error() {
    assert_eq!(compare(Load::Same, &["ss|ffsSS"], &["ssssSS"]), None);
    for run in ["ss|rR", "ss|nN", "ss|fF", "ss|tT", "|fF"] {
        assert_eq!(compare(Load::Same, &[run], &["ssssSS"]), Some(Severity::Failure), "{run}");
    }
}

#[test]
fn a_node_may_refuse_what_another_one_serves_but_not_fail_it() {
    let control = ["ssSS", "ssSS"];
    assert_eq!(compare(Load::Same, &["ss|S", "ss|R"], &control), None);
    for run in ["ss|D", "ss|N", "ss|F", "ss|T"] {
        let ending = to_ending(to_answers(Load::Same, &["ss|S", run]));
        let doubts = judge(&ending, &Baseline::of_run(&to_answers(Load::Same, &control)));
        assert_eq!(
            (doubts.len(), doubts[0].severity, &doubts[0].nodes[..]),
            (1, Severity::Failure, &[NodeId(1)][..])
        );
    }
}

#[test]
fn as_many_nodes_may_fail_a_type_as_do_so_without_faults() {
    let control = ["ssSS", "ffF", "ssSS"];
    assert_eq!(compare(Load::Same, &["ss|F", "ff|S", "ss|S"], &control), None);
    assert_eq!(compare(Load::Same, &["ss|F", "ff|F", "ss|S"], &control), Some(Severity::Failure));
    assert_eq!(compare(Load::Same, &["ss|T", "ff|S", "ss|S"], &control), Some(Severity::Failure));
}

#[test]
fn a_reply_that_the_same_requests_get_without_faults_is_no_failure_but_a_worse_one_is() {
    for sold_out in ["sssrR", "ssssSSR"] {
        assert_eq!(compare(Load::Same, &["ss|rR"], &[sold_out]), Some(Severity::Warning));
        assert_eq!(compare(Load::Same, &["ss|fF"], &[sold_out]), Some(Severity::Failure));
    }
    let empty_queue = ["ssssSST"];
    assert_eq!(compare(Load::Same, &["ss|tT"], &empty_queue), Some(Severity::Warning));
    assert_eq!(compare(Load::Same, &["ss|fF"], &empty_queue), Some(Severity::Failure));
}

#[test]
fn a_key_that_was_deleted_once_excuses_no_node_that_lacks_what_another_serves() {
    let control = ["snsSS", "snsSS"];
    assert_eq!(compare(Load::Same, &["sn|N", "sn|N"], &control), Some(Severity::Warning));
    assert_eq!(compare(Load::Same, &["sn|S", "sn|N"], &control), Some(Severity::Failure));
}

#[test]
fn a_node_that_fails_at_intervals_has_not_recovered_unless_it_does_so_without_faults() {
    assert_eq!(compare(Load::Same, &["ss|fsfsFS"], &["ssssSS"]), Some(Severity::Failure));
    assert_eq!(compare(Load::Same, &["ss|fsssfsSSS"], &["ssssSS"]), Some(Severity::Failure));
    assert_eq!(compare(Load::Same, &["ss|fsssfsSSSSS"], &["ssssSS"]), None);
    assert_eq!(compare(Load::Same, &["ss|fsfsFS"], &["sfsfSFS"]), Some(Severity::Warning));
}

#[test]
fn a_refusal_that_ends_without_faults_excuses_none_that_lasts() {
    assert_eq!(compare(Load::Same, &["ss|rR"], &["srsSRS"]), Some(Severity::Failure));
}

#[test]
fn one_timeout_without_faults_excuses_no_hang() {
    assert_eq!(compare(Load::Same, &["ss|tT"], &["stssSS"]), Some(Severity::Failure));
}

#[test]
fn a_rejected_duplicate_proves_nothing_but_new_requests_do() {
    let control = ["ssssF"];
    assert_eq!(compare(Load::Unique, &["ss|F"], &control), Some(Severity::Warning));
    assert_eq!(compare(Load::Unique, &["ss|fffF"], &control), Some(Severity::Failure));
    assert_eq!(compare(Load::Unique, &["ss|T"], &control), Some(Severity::Failure));
}

#[test]
fn a_key_may_be_missing_unless_the_node_has_had_it() {
    assert_eq!(compare(Load::Unique, &["|nnN"], &["ssSS"]), Some(Severity::Warning));
    assert_eq!(compare(Load::Unique, &["s|nN"], &["ssSS"]), Some(Severity::Failure));
}

#[test]
fn a_type_that_stops_without_faults_fails_only_if_another_node_goes_on() {
    for (run, severity) in [(&["ssttT"][..], Severity::Unknown), (&["ssttT", "ssssS"], Severity::Failure)] {
        assert_eq!(compare(Load::Same, run, run), Some(severity));
    }
}

#[test]
fn a_run_without_faults_excuses_no_lasting_server_error_or_hang() {
    for run in [&["srseeE"][..], &["seseeE"], &["sssSE"], &["srsttT"], &["ssSS", "eeE"]] {
        assert_eq!(compare(Load::Same, run, run), Some(Severity::Unknown), "{run:?}");
    }
    let standby = ["ssSS", "uuU"];
    assert_eq!(compare(Load::Same, &standby, &standby), None);
}

#[test]
fn a_type_that_never_succeeds_leaves_the_verdict_open() {
    let find = |ending: Ending| find_worst(&ending, &Baseline::of_run(&ending.answers));
    let own = |run| to_ending(to_answers(Load::Same, &[run]));
    let template = |run| Ending { templates: vec!["write".to_owned()], ..own(run) };
    for ending in [own("ffF"), own("tT"), template("rR"), template("nnn|nN")] {
        assert_eq!(find(ending), Some(Severity::Unknown));
    }
    for ending in [own("rrR"), template("r|rrR"), Ending { is_load_shrunk: true, ..template("eE") }] {
        assert_eq!(find(ending), None);
    }
}

#[test]
fn a_node_counts_as_dead_only_when_it_has_failed_several_types() {
    for (adds, unproven_count) in [("sss", 1), ("sssF", 1), ("sssS", 0)] {
        let attempts =
            [list_attempts("pop", Load::Same, &["ssfF"]), list_attempts("add", Load::Unique, &[adds])];
        let ending = to_ending(Answers::new(attempts.concat(), vec![NodeId(0)], None));
        let answers = &ending.answers;
        let add = answers.types.iter().find(|requests| requests.name == "add").unwrap();
        assert_eq!(answers.list_unproven_nodes(add).len(), unproven_count, "{adds}");
        assert_eq!(find_worst(&ending, &Baseline::of_run(answers)), Some(Severity::Unknown), "{adds}");
    }

    let attempts = ["pop", "peek"].map(|name| list_attempts(name, Load::Same, &["ssfF"]));
    let ending = to_ending(Answers::new(attempts.concat(), vec![NodeId(0)], None));
    assert_eq!(find_worst(&ending, &Baseline::of_run(&ending.answers)), Some(Severity::Failure));
}

#[test]
fn the_time_before_the_faults_settles_only_what_it_shows_for_certain() {
    for (run, severity) in [
        (&["ssrrr|R"][..], Some(Severity::Warning)),
        (&["srrrs|R"], Some(Severity::Failure)),
        (&["sss|F", "fff|S"], None),
        (&["sss|S", "f|F"], Some(Severity::Failure)),
        (&["nss|N"], Some(Severity::Failure)),
        (&["|F"], Some(Severity::Failure)),
    ] {
        let ending = to_ending(to_answers(Load::Same, run));
        assert_eq!(find_worst(&ending, &Baseline::before_faults(&ending.answers)), severity, "{run:?}");
    }
}

#[test]
fn servers_and_clients_fail_a_run_as_their_keys_say_and_lasting_faults_excuse_all() {
    let healthy = || to_ending(to_answers(Load::Same, &["ss|S"]));
    let with_server =
        |may_exit| Ending { down_servers: vec![DownServer { node: NodeId(0), may_exit }], ..healthy() };
    let with_client =
        |must_clients_recover| Ending { stuck_clients: vec![0], must_clients_recover, ..healthy() };

    for (ending, severity) in [
        (with_server(false), Severity::Failure),
        (with_server(true), Severity::Warning),
        (with_client(true), Severity::Failure),
        (with_client(false), Severity::Warning),
        (Ending { has_lasting_faults: true, ..with_server(false) }, Severity::Warning),
    ] {
        assert_eq!(find_worst(&ending, &Baseline::default()), Some(severity));
    }
}

#[test]
fn a_request_that_may_be_a_duplicate_is_sent_again_only_if_the_run_leaves_a_doubt() {
    let count_unproven = |load, nodes: &[&str]| {
        let answers = to_answers(load, nodes);
        answers
            .list_unproven_nodes(answers.types.iter().find(|requests| requests.name == "write").unwrap())
            .len()
    };
    assert_eq!(count_unproven(Load::Unique, &["ss|s", "ss|r"]), 0);
    assert_eq!(count_unproven(Load::Unique, &["ss|s", "ss|"]), 1);
    assert_eq!(count_unproven(Load::Same, &["ss|s", "ss|s"]), 2);
}

//! A whole search: it starts from the evidence, runs no candidate twice, and keeps its result sound although
//! it checks only that.

use std::sync::Mutex;

use rumormill::run::{Protocol, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::End;
use rumormill::sim::Digest;
use rumormill::time::{Span, Time};
use rumormill::workload::{Evidence, Verdict};
use rumormill_protocols::flood::Flood;
use rumormill_protocols::swim::Swim;
use rumormill_search::explicit::ExplicitRecorder;
use rumormill_search::protocol::wrapped::{Wrapped, wrap};
use rumormill_search::shrink::search::{Search, Shrunk};
use rumormill_search::shrink::{Reference, without_faults};
use serde_json::{Value as Json, json};
use support::{Workspace, assert_says, choose_cases};

use super::storm;
use crate::liars::Liar;
use crate::liars::lin_kv::FaultyKv;
use crate::liars::membership::FaultyDetector;

/// Returns a protocol that keeps the scenarios of its runs without a digest, which are those of candidates
/// and controls.
fn watch<'a>(protocol: &'a dyn Protocol, runs: &'a Mutex<Vec<Scenario>>) -> Wrapped<'a> {
    wrap(protocol, |scenario, options| {
        let summary = protocol.run_with(scenario, options);
        if summary.digest == Digest::NONE {
            runs.lock().unwrap().push(scenario.clone());
        }
        summary
    })
}

/// Shrinks a scenario, with at most this number of batches of runs.
fn shrink(search: Search<'_>, scenario: &Scenario, batches: usize) -> Shrunk {
    let mut recorder = ExplicitRecorder::new(search.protocol, scenario);
    let summary = search.protocol.run(scenario, None, Some(&mut recorder));
    let mut budget = 0..batches;
    search.run(&recorder.finish(scenario, None), &summary, &mut |_| budget.next().is_some()).unwrap()
}

/// Returns the first scenario of a liar that fails.
fn first_failure<N: Liar>(lie: u8) -> Scenario {
    let mut scenarios = (0..100).map(|seed| read(of::<N>(), "a liar", &N::scenario(lie, seed)).unwrap());
    scenarios.find(|scenario| of::<N>().run_without_digest(scenario).verdict == Verdict::Fail).unwrap()
}

fn request_count(scenario: &Scenario) -> usize {
    scenario.operations.as_ref().unwrap().len()
}

/// Returns the first storm in which flooding without retries loses a value.
fn lossy_flood() -> Scenario {
    let mut storms = (0..100).map(|seed| storm(of::<Flood>(), r#""flood": { "retry": null }"#, 5, seed));
    storms.find(|storm| of::<Flood>().run_without_digest(storm).verdict == Verdict::Fail).unwrap()
}

#[test]
fn the_first_candidate_has_only_the_cited_requests_and_ends_with_them() {
    const INVENTS: u8 = 4;
    let watched = Mutex::default();
    let protocol = watch(of::<FaultyKv>(), &watched);
    let failing = first_failure::<FaultyKv>(INVENTS);
    let summary = of::<FaultyKv>().run(&failing, None, None);
    let evidence = summary.evidence().unwrap();
    let shrunk = shrink(Search::new(&protocol), &failing, 1);
    let first = watched.lock().unwrap()[0].clone();
    assert_eq!(request_count(&first), evidence.operations.len());
    assert!(of::<FaultyKv>().run(&first, None, None).settled <= evidence.certain_at + Span::from_millis(1));

    // Only candidates end early.
    assert_eq!((shrunk.end, shrunk.scenario.settle), (End::Stopped, failing.settle));
}

#[test]
fn a_flood_is_tried_with_fewer_events_unless_its_limit_was_chosen_or_its_run_is_long() {
    let usual = lossy_flood();
    let chosen = Scenario { max_events: usual.max_events / 2, ..usual.clone() };
    for (scenario, seconds, limit) in choose_cases(
        1,
        [(&usual, 1, 5_000_000), (&chosen, 1, chosen.max_events), (&usual, 600, usual.max_events)],
    ) {
        // A real flood would take too long, so a short run pretends to be one.
        let watched = Mutex::default();
        let protocol = watch(of::<Flood>(), &watched);
        let mut summary = of::<Flood>().run(&Scenario { max_events: 10, ..scenario.clone() }, None, None);
        summary.counters.events = scenario.max_events;
        let evidence = Evidence::at(Time::ZERO + Span::from_secs(seconds), Vec::new());
        summary.set_evidence(summary.problems[0].clone(), evidence);

        let explicit = ExplicitRecorder::new(&protocol, scenario).finish(scenario, None);
        _ = Search { max_candidates: 1, ..Search::new(&protocol) }.run(&explicit, &summary, &mut |_| true);
        assert_eq!(watched.lock().unwrap()[0].max_events, limit);
    }
}

#[test]
fn no_candidate_or_control_runs_twice_and_threads_do_not_change_the_result() {
    let failing = lossy_flood();
    let results = [1, 2, 7].map(|jobs| {
        let watched = Mutex::default();
        let protocol = watch(of::<Flood>(), &watched);
        let shrunk = shrink(Search { jobs, ..Search::new(&protocol) }, &failing, usize::MAX);
        let mut runs: Vec<String> = watched.lock().unwrap().iter().map(Scenario::to_concise_json).collect();
        runs.sort();
        assert_eq!(runs.windows(2).find(|pair| pair[0] == pair[1]), None, "{jobs} threads");
        assert_eq!((shrunk.end, request_count(&shrunk.scenario)), (End::FixedPoint, 1));
        (shrunk.scenario.to_concise_json(), shrunk.candidate_count)
    });

    assert!(results.iter().all(|result| *result == results[0]), "{results:#?}");
}

#[test]
fn wherever_the_search_stops_the_result_fails_and_needs_its_faults() {
    let flood = of::<Flood>();
    let failing = lossy_flood();
    assert_eq!(flood.run_without_digest(&without_faults(&failing)).verdict, Verdict::Pass);
    for batches in choose_cases(2, [1, 3, 9, 27, usize::MAX]) {
        let Shrunk { scenario, fingerprint, .. } = shrink(Search::new(flood), &failing, batches);
        assert_eq!(flood.run_without_digest(&scenario).fingerprint(&scenario), Some(fingerprint));
        assert_eq!(flood.run_without_digest(&without_faults(&scenario)).verdict, Verdict::Pass, "{batches}");
    }
}

#[test]
fn the_search_turns_back_from_a_scenario_that_a_correct_node_fails() {
    const NEVER_REMOVES: u8 = 2;
    let liar = of::<FaultyDetector>();
    let swim = of::<Swim>();
    let text =
        FaultyDetector::scenario(NEVER_REMOVES, 0).replace(r#""time_limit": "3s""#, r#""time_limit": "10s""#);
    let failing = read(liar, "a liar", &text).unwrap();
    let reference = Reference::new(swim, "swim", &failing).unwrap();

    // A failure detector needs time, which the search takes away if nothing stops it.
    assert!(!reference.passes(&shrink(Search::new(liar), &failing, usize::MAX).scenario));
    let shrunk =
        shrink(Search { reference: Some((swim, "swim")), ..Search::new(liar) }, &failing, usize::MAX);
    assert!(reference.passes(&shrunk.scenario), "{:#?}", shrunk.scenario);
    assert_eq!((shrunk.end, request_count(&shrunk.scenario)), (End::FixedPoint, 0));
}

#[test]
fn a_stopped_search_prints_the_command_that_continues_it() {
    let workspace = Workspace::new();
    let stopped = workspace.run(["shrink", "lossy-without-repair", "--budget", "0s", "--out", "a.json"]);
    let line = stopped.stdout.lines().find(|line| line.trim_start().starts_with("continue")).unwrap();
    let continued = workspace.run(line.split_whitespace().skip(2));
    assert!(continued.code == 0 && !continued.contains("continue"), "{continued:?}");
    assert_eq!(workspace.read("a.json").matches("\"request\"").count(), 1);
}

#[test]
fn the_json_of_a_search_names_its_file_whose_name_says_small_only_once() {
    let workspace = Workspace::new();
    let mut input = "lossy-without-repair".to_owned();
    for ending in ["small.json", "small-2.json", "small-3.json"] {
        let result = workspace.run(["shrink", &input, "--json"]).json();
        input = format!("lossy-without-repair.{ending}");
        assert!(result["saved"][0] == *input && result["verdict"] == "fail", "{result}");
        assert!(result["search"]["after"]["requests"] == 1 && result["search"]["is_minimal"] == true);
    }

    let again = workspace.run(["shrink", "lossy-without-repair.small.json", "--json"]).json();
    assert_eq!(again["saved"][0], "lossy-without-repair.small-4.json", "no file is overwritten");
}

#[test]
fn a_search_that_stops_after_every_few_runs_gets_as_far_as_one_that_does_not() {
    assert_resumes(lossy_flood(), 4);
    assert_resumes(
        flood_with(&json!({ "network": { "loss": 0.5 }, "expect": { "dropped_by_loss": "<3" } })),
        2,
    );
}

fn assert_resumes(failing: Scenario, max_candidates: u64) {
    let flood = of::<Flood>();
    let whole = shrink(Search::new(flood), &failing, usize::MAX);
    let mut scenario = failing;
    let mut start = None;
    let mut tried = 0;
    loop {
        let part = shrink(Search { max_candidates, start, ..Search::new(flood) }, &scenario, usize::MAX);
        assert!(part.candidate_count <= max_candidates);
        scenario = part.scenario;
        tried += part.candidate_count;
        assert!(tried < 2 * whole.candidate_count, "it tries the same candidates again and again");
        let Some(position) = part.position else { break };
        start = Some(position.to_string().parse().unwrap());
    }

    assert_eq!(scenario.to_concise_json(), whole.scenario.to_concise_json());
}

#[cfg(unix)]
#[test]
fn a_budget_of_runs_gives_one_result_with_any_number_of_jobs() {
    let workspace = Workspace::new();
    let shrink = |options: &str| {
        workspace.shell(&format!("\"$RUMORMILL\" shrink lossy-without-repair --out a.json {options}"))
    };

    let [one, many] = [1, 7]
        .map(|jobs| (shrink(&format!("--budget 5runs --jobs {jobs}")).stdout, workspace.read("a.json")));
    assert!(
        one == many && one.0.contains("after 5 scenarios") && one.0.contains("--resume"),
        "{one:?}\n{many:?}"
    );

    assert_eq!(
        ["--budget 5", "--budget 1.5runs", "--resume 1.2"].map(|options| shrink(options).code),
        [64; 3]
    );

    assert_eq!(shrink("--resume 4000000000.4000000000.4000000000.1.0.0").code, 0);
}

/// Returns a scenario with these keys, in which two nodes flood with retries.
fn flood_with(keys: &Json) -> Scenario {
    let mut file = json!({
        "name": "x", "nodes": 2, "protocol": { "flood": { "retry": "100ms" } }, "settle": "3s",
        "workload": { "broadcast": { "rate": 30, "time_limit": "1s" } },
    });
    file.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    read(of::<Flood>(), "x", &file.to_string()).unwrap()
}

#[test]
fn single_messages_replace_rates_wherever_these_are_set() {
    let rates = json!({ "loss": 0.4, "duplicate": 0.4, "latency": { "exponential": { "mean": "5ms" } } });
    for mut keys in choose_cases(
        1,
        [
            json!({ "network": rates }),
            json!({ "network": { "links": [rates] } }),
            json!({ "faults": [{ "at": "0s", "fault": { "link": rates } }] }),
        ],
    ) {
        for (figure, kind) in [("dropped_by_loss", "lose"), ("duplicates", "duplicate")] {
            keys["expect"] = json!({ figure: "<2" });
            let shrunk = shrink(Search::new(of::<Flood>()), &flood_with(&keys), usize::MAX).scenario;
            let file = shrunk.to_concise_json();
            let count = shrunk.deviations.iter().filter(|deviation| deviation.kind() == kind).count();
            assert!(count == 2 && !file.contains(": 0.4"), "{file}");
        }
    }
}

#[test]
fn a_loss_after_the_load_is_named_within_a_longer_time_limit() {
    let keys =
        json!({ "network": { "loss": 0.9 }, "protocol": { "flood": { "retry": null, "batch": "2s" } } });
    let shrunk = shrink(Search::new(of::<Flood>()), &flood_with(&keys), usize::MAX).scenario;
    assert_eq!((shrunk.network.loss.as_f64(), shrunk.deviations.len()), (0.0, 1));
}

#[test]
fn a_rate_stays_if_many_messages_matter() {
    let keys = json!({ "network": { "loss": 0.5 }, "expect": { "dropped_by_loss": "<8" } });
    let shrunk = shrink(Search::new(of::<Flood>()), &flood_with(&keys), usize::MAX).scenario;
    assert_eq!((shrunk.network.loss.as_f64(), shrunk.deviations.len()), (0.5, 0));
}

#[test]
fn reports_round_the_parameters_of_faults() {
    let link = json!({ "loss": 0.364292, "duplicate": 0.999961234, "latency": "8.379861ms" });
    let faults = json!([{ "at": "0s", "fault": { "link": link } }]);
    let scenario = flood_with(&json!({ "faults": faults, "protocol": { "flood": { "retry": null } } }));
    let workspace = Workspace::with("x.json", scenario.to_concise_json());
    assert_says(&workspace.run(["run", "x.json"]), 1, &["about 8.38ms", "(36.4 %)", "(99.9961 %)"]);

    let replay = workspace.run(["replay", "x.json"]);
    assert!(replay.contains("8.38ms") && !replay.contains("0.3642"), "{replay:?}");
}

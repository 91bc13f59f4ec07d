//! Assertions about whole scenarios, for tests of your own node. They need no feature and no other crate.

use std::ops::Range;

use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::variation::with_random_rare_paths;
use rumormill_engine::workload::{Verdict, Workload};
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_search::determinism::check_scenario;
use rumormill_search::explicit::explicit;
use rumormill_search::judging::Summary;
use rumormill_search::judging::summary::{count_forgiven, is_failure};
use rumormill_search::judging::warnings::groups::list_counted;
use rumormill_search::protocol::{Protocol, of, read};
use rumormill_search::reduction::FailingRun;
use rumormill_search::tally::{CountedRun, Tally};
use rumormill_search::unknown_runs::UnknownCause;

use super::cluster::or_panic;
use super::durable::assert_durable;
use super::examination::{Examination, NO_LIMIT};
use super::notes::{describe_caveats, reword_for_test};
use super::replay::{TestMode, replay_or_skip};
use super::test_failure::{
    FailureMessage, describe_failure, describe_unknown, describe_verdict, type_in_code,
};
use super::totals::RunTotals;

/// Runs a scenario with each of the seeds, and asserts that no run fails or misses a bound in `expect`.
/// Each seed also draws the [rare paths](rumormill_engine::node::Context::rare_path) of its run.
///
/// ```
/// use rumormill::protocol::gossip::Gossip; // or a node of your own
///
/// let scenario = r#"{
///     "name": "storm", "nodes": 5, "protocol": { "gossip": {} },
///     "workload": { "broadcast": { "rate": 10.0, "time_limit": "5s" } },
///     "nemesis": { "kinds": ["partition", "crash", "pause"], "interval": "1s" }
/// }"#;
/// rumormill::run::assert_seeds_pass::<Gossip>(scenario, 0..20);
/// ```
///
/// # Panics
/// - If a run fails.
///   It is shrunk, and saved below `failures/`. The message has its diagram, and a test that repeats it.
/// - If most runs prove nothing, for example because no request was acknowledged.
/// - If the nodes are not deterministic, which is checked with the first seed and with one that fails.
/// - If the text is not a valid scenario for the node, or there are no seeds.
#[track_caller]
pub fn assert_seeds_pass<N: Node<Workload: Workload>>(scenario: &str, seeds: Range<u64>) {
    let scenario = or_panic(read(of::<N>(), "the scenario", scenario));
    if replay_or_skip(of::<N>(), &scenario) == TestMode::Skip {
        return;
    }

    assert_durable(of::<N>(), &scenario);
    let scenario = with_random_rare_paths(scenario);
    or_panic(check_seeds(of::<N>(), AmbientKind::of::<N>(), &type_in_code::<N>(), scenario, seeds));
}

/// Runs the scenario with each seed. The error is the message with which the test fails.
///
/// That happens at the first seed that fails, if the nodes are not deterministic, or if there are no seeds or
/// most have no verdict. Otherwise this prints what the runs have tested, and their caveats.
fn check_seeds(
    protocol: &dyn Protocol,
    ambient: AmbientKind,
    node_type: &str,
    mut scenario: Scenario,
    seeds: Range<u64>,
) -> Result<(), String> {
    if seeds.is_empty() {
        return Err(format!("there are no seeds in {seeds:?}; write a range such as 0..100"));
    }

    let _quiet = QuietThread::begin();
    scenario.seed = seeds.start;
    let bytes_warning = check_scenario(protocol, ambient, &scenario)?;

    let mut tally = Tally::default();
    let mut totals = RunTotals::default();
    let mut first_unknown_seed = None;
    for seed in seeds {
        scenario.seed = seed;
        let summary = protocol.run_without_digest(&scenario);
        if is_failure(&scenario, &summary) {
            check_scenario(protocol, ambient, &scenario)?;
            let message = shrink_and_describe(protocol, node_type, &scenario, summary);
            return Err(message.with_row("found", &format!("in seed {seed}, which was shrunk")).to_string());
        }
        if summary.verdict == Verdict::Unknown {
            first_unknown_seed.get_or_insert(seed);
        }
        count_run(&mut tally, &scenario, &summary);
        totals.add(&RunTotals::of_run(&scenario, &summary));
    }

    let mut warnings = Vec::from_iter(bytes_warning);
    if let Some(seed) = first_unknown_seed {
        scenario.seed = seed;
        warnings.push(check_unknown_seeds(protocol, &scenario, &tally)?);
    }

    let mut note = format!("`{}` passed {}", printable(&scenario.name), format_count(tally.runs, "seed"));
    note += &totals.describe_requests();
    note += &totals.describe_faults();
    note += &totals.describe_unseen();
    note += &describe_caveats(&tally, "seed", &warnings);
    print_note(&note);
    Ok(())
}

fn count_run(tally: &mut Tally, scenario: &Scenario, summary: &Summary) {
    let mut warnings = list_counted(scenario, summary);
    reword_for_test(&mut warnings);
    tally.add(CountedRun {
        verdict: summary.verdict,
        unknown_cause: UnknownCause::Other,
        unknown_text: &describe_verdict(scenario, summary),
        warnings: &warnings,
        forgiven: count_forgiven(summary),
    });
}

/// Returns a warning about the seeds without a verdict, or an error if they are more than half of all.
/// `first` is the scenario with the first such seed.
fn check_unknown_seeds(protocol: &dyn Protocol, first: &Scenario, tally: &Tally) -> Result<String, String> {
    let Tally { unknown, runs, first_unknown, .. } = tally;
    let count = format!("{unknown} of {runs} seeds have no verdict. The first is seed {}:", first.seed);
    if *unknown > runs / 2 {
        return Err(format!("{count}\n{}", describe_unknown(protocol, &explicit(protocol, first))));
    }
    Ok(format!("{count} {}", first_unknown.as_deref().unwrap_or_default()))
}

/// Saves and shrinks a failing run, and returns its message.
fn shrink_and_describe(
    protocol: &dyn Protocol,
    node_type: &str,
    scenario: &Scenario,
    summary: Summary,
) -> FailureMessage {
    let failing = FailingRun::new(scenario.clone(), summary);
    match Examination::new(protocol, &failing, None, NO_LIMIT) {
        Some(examination) => examination.describe(node_type, NO_LIMIT),
        None => describe_failure(protocol, node_type, scenario, scenario, &failing.summary),
    }
}

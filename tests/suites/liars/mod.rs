//! Judges catch nodes that break their rules.
//!
//! A liar is a node that can make one of several mistakes on purpose. Each file here has the liars of a
//! workload. This module runs them in storms: the correct node must pass, the judge must report each mistake
//! and nothing else, and the failure must shrink to a small scenario. It does not know how a node makes a
//! mistake.

use rumormill::node::Node;
use rumormill::run::{Summary, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::End;
use rumormill::workload::{Metric, Problem, Verdict, Workload};
use rumormill_search::explicit::ExplicitRecorder;
use rumormill_search::shrink::search::Search;
use serde::{Deserialize, Serialize};
use support::{choose_size, run_text};

/// Declares the tests of the liars in a file.
macro_rules! test_liars {
    ($($liar:ty),+) => {
        #[test]
        fn the_correct_node_passes() {
            $(super::check_correct_node::<$liar>();)+
        }

        #[test]
        fn each_mistake_is_reported() {
            $(super::check_reports::<$liar>();)+
        }

        #[test]
        fn each_problem_has_sound_evidence() {
            $(super::evidence::check::<$liar>();)+
        }

        #[test]
        fn each_mistake_shrinks_to_a_small_scenario() {
            $(super::check_shrinking::<$liar>();)+
        }
    };
}

pub(crate) mod broadcast;
pub(crate) mod counter;
pub(crate) mod counter_retries;
pub(crate) mod counter_service;
pub(crate) mod echo_ids;
mod evidence;
pub(crate) mod g_set;
pub(crate) mod kafka;
pub(crate) mod lin_kv;
pub(crate) mod membership;
mod recovery;
pub(crate) mod txn;

/// Configuration of a liar: the number of its mistake.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Lie {
    pub(crate) lie: u8,
}

/// The number that selects the correct node.
pub(crate) const NO_LIE: u8 = 0;

/// A mistake of a liar, and how its judge reports it.
pub(crate) struct Mistake {
    lie: u8,
    name: &'static str,
    /// Texts of which the report contains one.
    /// Empty if the judge cannot see the mistake: then the verdict must be unknown.
    reported: &'static [&'static str],
}

impl Mistake {
    const fn new(lie: u8, name: &'static str, reported: &'static [&'static str]) -> Mistake {
        Mistake { lie, name, reported }
    }
}

/// A node that breaks its rules on purpose, and the storm in which its judge must notice.
pub(crate) trait Liar: Node<Config = Lie, Workload: Workload> {
    const MISTAKES: &'static [Mistake];
    /// The judge must catch each mistake with more than this percentage of seeds.
    const CAUGHT: usize = 50;
    /// How long clients send requests.
    const TIME_LIMIT: &'static str = "3s";
    /// Other settings of the workload, as JSON.
    const LOAD: &'static str;
    /// Nodes, network, faults and the time to settle, as JSON.
    const STORM: &'static str;

    /// Returns whether a report is about the mistake with these texts. Other problems can follow from it.
    fn is_reported(problems: &[Problem], reported: &[&str]) -> bool {
        problems.iter().any(|problem| contains_any(problem, reported))
    }

    /// Returns the scenario with this mistake and seed.
    fn scenario(lie: u8, seed: u64) -> String {
        scenario::<Self>(lie, seed, Self::TIME_LIMIT, Self::STORM)
    }
}

fn contains_any(problem: &Problem, texts: &[&str]) -> bool {
    texts.iter().any(|text| problem.text.contains(text))
}

fn scenario<N: Liar>(lie: u8, seed: u64, time_limit: &str, storm: &str) -> String {
    let workload = <N::Workload as Workload>::NAME;
    let load = N::LOAD;
    format!(
        r#"{{ "name": "liar", "seed": {seed}, "protocol": {{ "liar": {{ "lie": {lie} }} }},
              "workload": {{ "{workload}": {{ "time_limit": "{time_limit}", {load} }} }}, {storm} }}"#
    )
}

fn runs<N: Liar>(lie: u8) -> Vec<Summary> {
    (0..choose_size(9, 50, 500)).map(|seed| run_text::<N>(&N::scenario(lie, seed))).collect()
}

/// Checks that the node passes every seed if it makes no mistake.
fn check_correct_node<N: Liar>() {
    for (seed, summary) in runs::<N>(NO_LIE).iter().enumerate() {
        assert_eq!(summary.verdict, Verdict::Pass, "seed {seed}: {:?}", summary.problems);
    }
}

/// Checks that the judge reports each mistake, and blames the node for nothing else.
fn check_reports<N: Liar>() {
    for Mistake { lie, name, reported } in N::MISTAKES {
        let summaries = runs::<N>(*lie);
        if reported.is_empty() {
            assert!(summaries.iter().all(|summary| summary.verdict == Verdict::Unknown), "{name}");
            continue;
        }

        let failed: Vec<_> = summaries.iter().filter(|summary| summary.verdict == Verdict::Fail).collect();
        for Summary { problems, .. } in &failed {
            assert!(
                N::is_reported(problems, reported),
                "{name}: the judge reports something else: {problems:?}"
            );
        }

        let caught = 100 * failed.len() / summaries.len();
        assert!(caught > N::CAUGHT, "{name}: caught with only {caught} % of the seeds");
    }
}

/// Checks that the failure of each mistake shrinks, starting from a storm of 20 seconds.
/// The result must be small and deterministic, and the correct node must pass it.
fn check_shrinking<N: Liar>() {
    let protocol = of::<N>();
    let read =
        |text: &str| read(protocol, "a liar's storm", text).unwrap_or_else(|misfit| panic!("{misfit}"));

    // Some storms crash a node just before clients stop.
    let storm = N::STORM.replace("2999ms", "19999ms");
    let storm = format!(r#""nemesis": {{ "kinds": ["skew"], "interval": "3s" }}, {storm}"#);
    let correct = read(&N::scenario(NO_LIE, 0)).protocol;
    for Mistake { lie, name, .. } in N::MISTAKES {
        let failing = |seed| {
            let scenario = read(&scenario::<N>(*lie, seed, "20s", &storm));
            let mut recorder = ExplicitRecorder::new(protocol, &scenario);
            let summary = protocol.run(&scenario, None, Some(&mut recorder));
            summary
                .fingerprint(&scenario)
                .map(|fingerprint| (fingerprint, recorder.finish(&scenario, None), summary))
        };

        let (fingerprint, failing, summary) =
            (0..100).find_map(failing).unwrap_or_else(|| panic!("{name}: no seed fails"));
        let shrunk =
            Search { jobs: 2, ..Search::new(protocol) }.run(&failing, &summary, &mut |_| true).unwrap();
        assert_eq!(shrunk.end, End::FixedPoint, "{name}");

        let smallest = &shrunk.scenario;
        let shown = || format!("{name}, {fingerprint}: {}", smallest.to_concise_json());
        let operations = smallest.operations.as_ref().unwrap().len();

        // A lost update takes four requests: a write, the two updates that race, and a read.
        let is_small =
            smallest.members().present_count() <= 3 && operations <= 4 && smallest.faults.len() <= 2;
        assert!(is_small, "{}", shown());
        let run = |scenario: &Scenario| protocol.run(scenario, None, None);
        let summary = run(smallest);
        assert_eq!(summary.digest, run(smallest).digest, "{}", shown());
        assert_eq!(summary.fingerprint(smallest).as_deref(), Some(fingerprint.as_str()), "{}", shown());

        // If the correct node acknowledged no request in the short run, there is nothing to judge, and its
        // verdict is unknown.
        let summary = run(&Scenario { protocol: correct.clone(), ..smallest.clone() });
        let has_nothing_to_judge = summary.metric("acknowledged") == Some(Metric::Count(0));
        let expected = if has_nothing_to_judge { Verdict::Unknown } else { Verdict::Pass };
        assert_eq!(summary.verdict, expected, "the correct node instead of {}", shown());
    }
}

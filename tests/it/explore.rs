//! `explore` makes each possible run exactly once, finds the known failures, and continues after it was
//! killed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use rumormill::explore::{Bounds, Class, Kind, Part, SearchOrder, explore};
use rumormill::node::Node;
use rumormill::protocol::gossip::Gossip;
use rumormill::rng::Key;
use rumormill::run::{Protocol, RunOptions, Summary, of, read};
use rumormill::scenario::Scenario;
use rumormill::scenario::document::ScenarioError;
use rumormill::sim::deviations::{Deviation, Sent};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::{Verdict, Workload};
use rumormill_engine::scenario::document::Document;
use rumormill_engine::sim::InjectionPoint;
use rumormill_protocols::flood::Flood;
use rumormill_search::explore::{Explorer, PARTS, Size, base};
use rumormill_search::{DrawnSchedule, Judgement, RepeatedRuns};
use support::few_or_many;

mod command;

/// A protocol that records which runs are judged.
struct Recorder {
    inner: &'static dyn Protocol,
    judged: Mutex<Vec<Vec<Deviation>>>,
}

struct RecordedRuns<'a>(Box<dyn RepeatedRuns + 'a>, &'a Recorder);

impl RepeatedRuns for RecordedRuns<'_> {
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement {
        self.1.judged.lock().unwrap_or_else(PoisonError::into_inner).push(deviations.to_vec());
        self.0.judge(deviations)
    }
    fn decisions(&mut self, deviations: &[Deviation], within: &Range<Time>) -> Vec<InjectionPoint> {
        self.0.decisions(deviations, within)
    }
}

impl Protocol for Recorder {
    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        self.inner.run_with(scenario, options)
    }
}

impl rumormill_search::protocol::Subject for Recorder {
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        self.inner.in_full(scenario, document)
    }
    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        self.inner.drawn(scenario)
    }
    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        Box::new(RecordedRuns(self.inner.trials(scenario), self))
    }
}

/// Creates a small cluster in which n0 gets one value at the start.
fn small_scenario<N: Node<Workload: Workload>>(nodes: u32, protocol: &str, more: &str) -> Scenario {
    let text = format!(
        r#"{{ "name": "small", "nodes": {nodes}, "protocol": {protocol}, "topology": "total",
            "network": {{ "latency": {{ "constant": "10ms" }} }}, "workload": {{ "broadcast": {{ "time_limit": "2s" }} }},
            "operations": [{{ "at": "0s", "node": "n0", "request": {{ "type": "broadcast", "message": 1 }} }}] {more} }}"#
    );
    read(of::<N>(), "small", &text).unwrap()
}

/// Returns all runs with this number of deviations, in order.
fn explored_runs<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    bounds: &Bounds,
    deviations: u32,
) -> Vec<Vec<Deviation>> {
    let noted = Recorder { inner: of::<N>(), judged: Mutex::default() };
    let explorer = Explorer::new(&noted, scenario, bounds.clone());
    let parts: Vec<Part> = (0..PARTS).map(|part| explorer.part(deviations, part, &|| true)).collect();
    let judged = noted.judged.into_inner().unwrap();
    assert_eq!(parts.iter().map(|part| part.runs).sum::<u64>(), judged.len() as u64);
    judged
}

fn describe_sets(sets: Vec<Vec<Deviation>>) -> BTreeSet<String> {
    let told = |set: &Vec<Deviation>| {
        let told: Vec<String> = set.iter().map(ToString::to_string).collect();
        told.join("; ")
    };
    let all: BTreeSet<String> = sets.iter().map(told).collect();
    assert_eq!(all.len(), sets.len(), "nothing is run twice");
    all
}

/// With `without_retries`, flood sends one message between two nodes.
/// The list of all possible deviations was written by hand.
#[test]
fn runs_between_two_nodes_match_a_list_made_by_hand() {
    let scenario = base(of::<Flood>(), &small_scenario::<Flood>(2, r#"{ "flood": { "retry": null } }"#, ""));
    let bounds = Bounds::new(2, [Kind::Lose, Kind::Delay, Kind::Duplicate, Kind::Crash, Kind::Pause]);
    let once = [
        "crash n0 at 0.000s, before request, for 1s",
        "crash n0 at 0.000s, after request, for 1s",
        "pause n0 at 0.000s, before request, for 1s",
        "lose n0 -> n1 at 0.000s",
        "delay n0 -> n1 at 0.000s until 2.000s",
        "duplicate n0 -> n1 at 0.000s until 2.000s",
        "crash n1 at 0.010s, before n0, for 1s",
        "crash n1 at 0.010s, after n0, for 1s",
        "pause n1 at 0.010s, before n0, for 1s",
    ];

    assert_eq!(describe_sets(explored_runs::<Flood>(&scenario, &bounds, 1)), once.map(str::to_owned).into());
    // After a deviation of n0 before the request, the request is lost or arrives a second later.
    let message = |first: &str, sent: &str, arrives: &str| {
        let second = [
            format!("lose n0 -> n1 at {sent}"),
            format!("delay n0 -> n1 at {sent} until 2.000s"),
            format!("duplicate n0 -> n1 at {sent} until 2.000s"),
            format!("crash n1 at {arrives}, before n0, for 1s"),
            format!("crash n1 at {arrives}, after n0, for 1s"),
            format!("pause n1 at {arrives}, before n0, for 1s"),
        ];
        second.map(|second| format!("{first}; {second}")).to_vec()
    };

    let mut twice = message(once[1], "0.000s", "0.010s");
    twice.extend(message(once[2], "1.000s", "1.010s"));
    twice.extend(
        ["crash n0 at 1.000s, before request, for 1s", "crash n0 at 1.000s, after request, for 1s"]
            .map(|second| format!("{}; {second}", once[2])),
    );

    twice.push(format!("{}; pause n0 at 1.000s, before request, for 1s", once[2]));
    // A duplicated message can only be affected the first time. When it arrives again, the storm is over.
    twice.extend(once[6..].iter().map(|second| format!("{}; {second}", once[5])));

    // Messages that wait at n1 arrive a second later.
    twice.extend(
        ["crash n1 at 1.010s, before n0", "crash n1 at 1.010s, after n0", "pause n1 at 1.010s, before n0"]
            .map(|second| format!("{}; {second}, for 1s", once[8])),
    );

    assert_eq!(describe_sets(explored_runs::<Flood>(&scenario, &bounds, 2)), twice.into_iter().collect());
}

/// The messages that a run sends within a window, by link and time.
#[derive(Default)]
struct Messages {
    until: Time,
    sent: BTreeMap<(u64, u32, u32), u32>,
}

impl Observer for Messages {
    fn see(&mut self, _: Time, record: &TraceEvent<'_>) {
        if let TraceEvent::Deliver(it, _) | TraceEvent::Drop(it, ..) = record
            && it.sent < self.until
        {
            *self.sent.entry((it.sent.as_nanos(), it.src.0, it.dst.0)).or_default() += 1;
        }
    }
}

/// Finds the same sets without the order of decisions: each message of each run may also be lost, as long as
/// all messages that were to be lost are still sent.
fn by_brute_force(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    until: Time,
    most: u32,
) -> BTreeSet<Vec<String>> {
    let mut level: BTreeMap<Vec<String>, Vec<Deviation>> = [(Vec::new(), Vec::new())].into();
    let run = |deviations: &Vec<Deviation>| {
        let mut messages = Messages { until, ..Messages::default() };
        let scenario = Scenario { deviations: deviations.clone(), ..scenario.clone() };
        let missed = protocol.run(&scenario, None, Some(&mut messages)).missed;
        missed.is_empty().then_some(messages.sent)
    };

    for _ in 0..most {
        let mut next = BTreeMap::new();
        for set in level.values() {
            for ((at, from, to), count) in run(set).unwrap() {
                for nth in 1..=count {
                    let from = rumormill::NodeId(from);
                    let to = rumormill::NodeId(to);
                    let lost = Deviation::Lose(Sent { from, to, at: Time::from_nanos(at), nth });
                    let more: Vec<Deviation> = set.iter().copied().chain([lost]).collect();
                    if !set.contains(&lost) && run(&more).is_some() {
                        next.insert(sorted(&more), more);
                    }
                }
            }
        }

        level = next;
    }
    level.into_keys().collect()
}

fn sorted(set: &[Deviation]) -> Vec<String> {
    let mut told: Vec<String> = set.iter().map(ToString::to_string).collect();
    told.sort_unstable();
    told
}

#[test]
#[ignore = "slow without the optimiser"]
fn brute_force_finds_the_same_runs_of_small_scenarios() {
    let mut runs = 0;
    let seeds = few_or_many(30, 200);
    for seed in 0..seeds {
        let mut draw = Key::new(seed, "scope").stream();
        let nodes = 2 + draw.below(3) as u32;
        let is_flood = draw.below(2) == 0;
        let latency = 1 + draw.below(40);
        let protocol = match (is_flood, draw.below(2) == 0) {
            (true, true) => r#"{ "flood": {} }"#,
            (true, false) => r#"{ "flood": { "retry": null } }"#,
            (false, true) => r#"{ "gossip": { "fanout": 1, "anti_entropy": "50ms" } }"#,
            (false, false) => r#"{ "gossip": { "anti_entropy": null } }"#,
        };

        let more = format!(r#", "seed": {seed}, "settle": "100ms""#);
        let (scenario, protocol) = if is_flood {
            (small_scenario::<Flood>(nodes, protocol, &more), of::<Flood>())
        } else {
            (small_scenario::<Gossip>(nodes, protocol, &more), of::<Gossip>())
        };
        let mut scenario = base(protocol, &scenario);
        scenario.network.latency =
            rumormill_engine::sim::network::Latency::Constant(Span::from_millis(latency));

        let until = Time::ZERO + Span::from_millis(120);
        let bounds = Bounds { until: Some(until), ..Bounds::new(2, [Kind::Lose]) };
        for deviations in 0..=2 {
            let explored = if is_flood {
                explored_runs::<Flood>(&scenario, &bounds, deviations)
            } else {
                explored_runs::<Gossip>(&scenario, &bounds, deviations)
            };
            let sets: BTreeSet<Vec<String>> = explored.iter().map(|set| sorted(set)).collect();
            assert_eq!(sets.len(), explored.len(), "seed {seed}: nothing is run twice");
            assert_eq!(
                sets,
                by_brute_force(protocol, &scenario, until, deviations),
                "seed {seed}: nothing is left out"
            );

            runs += sets.len();
        }
    }

    assert!(runs > 40 * seeds as usize, "{runs}");
}

/// Small numbers of runs are counted, large ones estimated.
#[test]
#[ignore = "slow without the optimiser"]
fn the_number_of_runs_is_known_in_advance() {
    let scenario = base(of::<Gossip>(), &small_scenario::<Gossip>(3, r#"{ "gossip": {} }"#, ""));
    let bounds = Bounds {
        until: Some(Time::ZERO + Span::from_millis(few_or_many(600, 1_000))),
        ..Bounds::new(4, Kind::ALL)
    };
    let explorer = Explorer::new(of::<Gossip>(), &scenario, bounds.clone());
    let runs = |deviations| explored_runs::<Gossip>(&scenario, &bounds, deviations).len() as u64;
    let made = [runs(0), runs(1), runs(2), runs(3)];
    let size = |deviations: u32| {
        let one_less = deviations.checked_sub(1).map_or(0, |fewer| made[fewer as usize]);
        explorer.size(deviations, one_less, &|| true).unwrap()
    };
    assert_eq!([size(0), size(1), size(2)], [0, 1, 2].map(|deviations| Size::Exactly(made[deviations])));

    let Size::About(about) = size(3) else { panic!("{:?} is an estimate", size(3)) };
    assert!((made[3] / 10 * 8..made[3] / 10 * 12).contains(&about), "{about} of {made:?}");
}

/// Most runs are judged by a faster path than in `run`, but by the same rules.
#[test]
#[ignore = "slow without the optimiser"]
fn each_run_gets_the_verdict_of_the_command_run() {
    let scenario =
        base(of::<Gossip>(), &small_scenario::<Gossip>(3, r#"{ "gossip": { "anti_entropy": null } }"#, ""));
    let bounds = Bounds::new(2, Kind::ALL);
    let mut trials = of::<Gossip>().trials(&scenario);
    let mut failing = 0;
    for set in
        [0, 1, 2].into_iter().flat_map(|deviations| explored_runs::<Gossip>(&scenario, &bounds, deviations))
    {
        let judgement = trials.judge(&set);
        let summary =
            of::<Gossip>().run(&Scenario { deviations: set.clone(), ..scenario.clone() }, None, None);
        let fingerprint = summary.fingerprint(&scenario);
        assert_eq!(
            (judgement.verdict, judgement.fails, judgement.missed),
            (summary.verdict, fingerprint, 0),
            "{set:?}"
        );

        failing += u32::from(summary.verdict == Verdict::Fail);
    }

    assert!(failing > 20, "{failing}");
}

/// The order changes when a run is made, but not whether it is made.
#[test]
#[ignore = "slow without the optimiser"]
fn every_search_order_makes_the_same_runs() {
    let scenario = base(of::<Flood>(), &small_scenario::<Flood>(3, r#"{ "flood": {} }"#, ""));
    let bounds = Bounds::new(2, [Kind::Lose, Kind::Wipe]);
    let earliest = Bounds { first: SearchOrder::Earliest, ..bounds.clone() };
    for deviations in 0..=2 {
        let lineage = describe_sets(explored_runs::<Flood>(&scenario, &bounds, deviations));
        assert_eq!(lineage, describe_sets(explored_runs::<Flood>(&scenario, &earliest, deviations)));
    }
}

/// Without repair, a value survives one loss less than the minimum cut that isolates a node.
#[test]
#[ignore = "slow without the optimiser"]
fn without_repair_the_fewest_losses_equal_the_minimum_cut() {
    let fewest = |protocol: &'static dyn Protocol, scenario: &Scenario| {
        let found = explore(protocol, scenario, &Bounds::new(5, [Kind::Lose]));
        let (fewest, sort) = found.minimal_failure(Class::Broken).unwrap();
        assert_eq!(
            (found.survived_depth(), sort.fingerprint.as_str()),
            (Some(fewest - 1), "broadcast: never arrived")
        );
        fewest
    };

    for (nodes, cut) in [(3, 2), (4, 3), (5, 4)] {
        let blind = small_scenario::<Flood>(nodes, r#"{ "flood": { "retry": null } }"#, "");
        assert_eq!(fewest(of::<Flood>(), &blind), cut, "{nodes} nodes");
    }

    let gossip = small_scenario::<Gossip>(3, r#"{ "gossip": { "anti_entropy": null } }"#, "");
    assert_eq!(fewest(of::<Gossip>(), &gossip), 2);
}

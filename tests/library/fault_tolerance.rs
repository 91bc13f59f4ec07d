//! Protocols survive each class of faults that their workload requires: with few and with more nodes, with
//! and without latency, over several seeds.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use rumormill::NodeId;
use rumormill::run::{Summary, read};
use rumormill::scenario::Scenario;
use rumormill::sim::fault::Fault;
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::{FaultClass, Verdict};
use rumormill_cli::sweep::{SeedOutcome, SeedStats, sweep};
use rumormill_engine::sim::fault::FaultKind;
use support::{BuiltIn, built_ins, fault_tolerant_settings, few_or_many};

/// A class of faults for one protocol.
#[derive(Clone, Copy)]
struct Case<'a> {
    named: &'a BuiltIn,
    class: FaultClass,
    nodes: u32,
    latency: Span,
}

impl Case<'_> {
    fn scenario(&self) -> String {
        let Case { named, class, nodes, latency } = self;
        format!(
            r#"{{ "name": "survive", "nodes": {nodes}, "protocol": {{ "{}": {} }}, "topology": "grid",
                 "network": {{ "latency": {{ "constant": "{}ns" }} }},
                 "workload": {{ "{}": {{ "rate": 20, "time_limit": "10s" }} }},
                 "nemesis": {{ "kinds": ["{class}"], "interval": "2s" }} }}"#,
            named.name,
            fault_tolerant_settings(named.name),
            latency.as_nanos(),
            named.workload
        )
    }

    fn replay(&self, seed: u64) -> String {
        let Case { named, class, nodes, latency } = self;
        format!(
            "rumormill test -w {} -p {} --node-count {nodes} --rate 20 --time-limit 10 --latency {} --nemesis {class} \
             --nemesis-interval 2 --seed {seed} --set 'protocol.{}={}'",
            named.workload,
            named.name,
            latency.as_millis(),
            named.name,
            fault_tolerant_settings(named.name)
        )
    }
}

/// Effects of faults that have no counter.
#[derive(Default)]
struct Effects {
    /// Longest latency of a delivered message.
    slowest: Span,
    /// The inputs of nodes.
    inputs: Vec<(Time, NodeId)>,
}

impl Observer for Effects {
    fn see(&mut self, at: Time, record: &TraceEvent<'_>) {
        match record {
            TraceEvent::Deliver(passage, _) => {
                self.slowest = self.slowest.max(at.since(passage.sent));
                self.inputs.push((at, passage.dst));
            }
            TraceEvent::Request(_, _, node) | TraceEvent::Timer(node, _) => self.inputs.push((at, *node)),
            _ => {}
        }
    }
}

impl Effects {
    fn had_effect(&self, case: &Case<'_>, summary: &Summary) -> bool {
        let counters = &summary.counters;
        match case.class {
            FaultClass::Partition => counters.cut > 0,
            FaultClass::Crash | FaultClass::Kill => counters.crashes > 0 && counters.restarts > 0,
            FaultClass::Wipe => counters.wipes > 0 && counters.restarts > 0,
            FaultClass::Pause | FaultClass::Suspend => counters.held > 0,
            FaultClass::Flaky => counters.lost > 0 && counters.duplicated > 0,
            FaultClass::Slow => self.slowest > case.latency + case.latency + Span::from_millis(100),
            FaultClass::Skew => summary.faults.iter().any(|fault| self.uses_skewed_clock(fault)),
        }
    }

    fn uses_skewed_clock(&self, fault: &Fault) -> bool {
        let FaultKind::Skew(skew) = &fault.fault else { return false };
        let end = fault.at + fault.lasts.expect("what a nemesis draws has an end");
        self.inputs.iter().any(|(at, node)| (fault.at..end).contains(at) && skew.nodes.contains(*node))
    }
}

/// Result of a case over many seeds.
struct SweepResult {
    tally: SeedStats,
    /// Number of seeds in which the faults had an effect.
    acted: u64,
    /// Number of messages between nodes.
    sent: u64,
}

impl Case<'_> {
    fn sweep_seeds(&self) -> SweepResult {
        let protocol = self.named.protocol;
        let base = read(protocol, "a test's scenario", &self.scenario());
        let base = base.unwrap_or_else(|misfit| panic!("{misfit}"));
        let effective = AtomicU64::new(0);
        let sent = AtomicU64::new(0);
        let one = |seed| {
            let mut watch = Effects::default();
            let summary = protocol.run(&Scenario { seed, ..base.clone() }, None, Some(&mut watch));
            effective.fetch_add(u64::from(watch.had_effect(self, &summary)), Ordering::Relaxed);
            sent.fetch_add(summary.counters.sent - summary.counters.services, Ordering::Relaxed);
            Ok::<_, Infallible>(SeedOutcome::new(seed, &summary, &[], &[]))
        };

        let mut tally = SeedStats::default();
        let jobs = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let each = |outcome: SeedOutcome| {
            tally.add(&outcome);
            Ok(())
        };

        let seeds = if self.nodes > 5 { few_or_many(1, 50) } else { few_or_many(3, 100) };
        let Ok(()) = sweep(0..seeds, jobs, &AtomicBool::new(false), one, each);
        SweepResult { tally, acted: effective.into_inner(), sent: sent.into_inner() }
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn every_protocol_survives_the_faults_that_its_workload_requires() {
    for named in &built_ins() {
        for class in named.survives.iter().copied() {
            for (nodes, millis) in [(5, 0), (5, 100), (25, 0), (25, 100)] {
                let case = Case { named, class, nodes, latency: Span::from_millis(millis) };
                let result = case.sweep_seeds();
                if let Some((seed, reason)) = &result.tally.first {
                    let SeedStats { failures, runs, .. } = result.tally;
                    panic!("{failures} of {runs} seeds failed; {reason}\n{}", case.replay(*seed));
                }

                // Where nodes send no messages, network faults have no effect.
                let on_links = matches!(class, FaultClass::Partition | FaultClass::Flaky | FaultClass::Slow);
                let effective = result.acted * 10 >= result.tally.runs * 9 || (on_links && result.sent == 0);
                assert!(
                    effective,
                    "the faults had an effect in {} of {} seeds: {}",
                    result.acted,
                    result.tally.runs,
                    case.replay(0)
                );
            }
        }
    }
}

/// With 25 nodes, a suspicion lasts 12 s, which is longer than the default `settle`. In this run, n7 misses
/// the refutation of n3, removes it 8 s after the last partition, and finds it again after the final reads.
#[test]
fn swim_gets_the_time_to_correct_a_late_false_alarm() {
    let protocols = built_ins();
    let named = protocols.iter().find(|named| named.name == "swim").unwrap();
    let case = Case { named, class: FaultClass::Partition, nodes: 25, latency: Span::from_millis(100) };
    let scenario =
        Scenario { seed: 47, ..read(named.protocol, "a test's scenario", &case.scenario()).unwrap() };

    let summary = named.protocol.run(&scenario, None, None);
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);

    // A `settle` that the user has chosen is a deadline.
    let hurried = Scenario { settle: Span::from_secs(9), ..scenario };
    let summary = named.protocol.run(&hurried, None, None);
    assert_eq!((summary.verdict, summary.problems[0].title()), (Verdict::Fail, "live node not listed"));
}

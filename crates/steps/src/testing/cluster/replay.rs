//! Converts a manually driven run into a scenario, which is printed if the test fails.

use std::collections::BTreeMap;

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::{LogLine, Node};
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::scenario::draw::explicit_operations;
use rumormill_engine::scenario::{Choice, Scenario};
use rumormill_engine::watch::descriptions::format_seconds;
use rumormill_engine::workload::{Verdict, Workload};
use rumormill_harness::panics::QuietThread;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_search::determinism::check_scenario;
use rumormill_search::explicit::explicit;
use rumormill_search::judging::Summary;
use rumormill_search::protocol::{Protocol, run_with_stories};
use rumormill_search::shrink::search::shrink_in_test;

use super::Cluster;
use crate::testing::test_failure::{describe_failure, draw_until, type_in_code};

/// Number of notes that are printed after a test has failed.
const PRINTED_NOTES: usize = 20;

/// Number of smaller scenarios that are tried after a test has failed.
const MAX_SHRINK_CANDIDATES: u64 = 2_000;

impl<N: Node<Workload: Workload>> Cluster<N> {
    /// Returns a scenario that repeats the run so far, event by event, then lets the cluster settle and ends
    /// with the final reads.
    pub fn scenario(&self) -> Scenario {
        const NANOS_PER_MILLI: u64 = 1_000_000;
        let next_millisecond =
            Time::from_nanos((self.now.as_nanos() / NANOS_PER_MILLI + 1) * NANOS_PER_MILLI);
        let time_limit = N::Workload::time_limit(&self.scenario.workload_config::<N::Workload>());
        let storm_end = Time::ZERO + self.scenario.warmup + time_limit;
        let end = next_millisecond.max(storm_end);

        // The new time limit covers the test so far and the whole load. It includes the warmup.
        let mut settings: serde_json::Value =
            serde_json::from_str(&self.scenario.workload.config.0).unwrap_or_default();
        settings["time_limit"] = format!("{}ms", end.as_nanos() / NANOS_PER_MILLI).into();

        let workload = Choice { config: Raw(settings.to_string()), ..self.scenario.workload.clone() };
        Scenario {
            workload,
            warmup: Span::ZERO,
            operations: Some(explicit_operations(self.sim.operations())),
            faults: self.sim.planned_faults(),
            ..self.scenario.clone()
        }
    }

    /// Runs [`scenario`](Cluster::scenario) to its end, and judges it.
    ///
    /// # Panics
    /// If the nodes are not deterministic. The judged run would then differ from the test's run.
    #[track_caller]
    pub fn judge(&self) -> Summary {
        self.assert_deterministic();
        let _quiet = QuietThread::begin();
        let summary = run_with_stories(&self.subject, &self.scenario(), None);
        self.run_failed.set(self.run_failed.get() || summary.verdict == Verdict::Fail);
        summary
    }
}

/// Prints the scenario if the test fails. Otherwise checks that the nodes are deterministic.
#[expect(clippy::print_stderr, reason = "the output of a test is captured only if a macro prints it")]
impl<N: Node<Workload: Workload>> Drop for Cluster<N> {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.assert_deterministic();
            if !self.has_stopped() {
                self.sim.drop_nodes();
            }
            return;
        }

        let scenario = self.scenario();
        let now = self.now;
        let run_failed = self.run_failed.get() || self.has_stopped();
        let checks_determinism = self.journal.checks_determinism;
        let senders = &self.script_senders;
        let protocol = &self.subject;
        let build_report = || {
            if checks_determinism
                && let Err(difference) = check_scenario(protocol, AmbientKind::of::<N>(), &scenario)
            {
                return format!("There is no scenario to replay: {difference}");
            }
            if let Some(senders) = senders {
                return draw_until(protocol, &scenario, now, senders.clone());
            }
            if run_failed
                && let Some(report) =
                    shrunk_report(protocol, &type_in_code::<N>(), &scenario, MAX_SHRINK_CANDIDATES)
            {
                return report;
            }
            plain_report(protocol, &scenario, now)
        };

        // Replay on another thread. A second panic on the unwinding thread would abort the process.
        let report = std::thread::scope(|scope| scope.spawn(build_report).join().unwrap_or_default());
        eprintln!("{}{report}", format_last_notes(&self.notes()));
    }
}

fn format_last_notes(notes: &[LogLine]) -> String {
    if notes.is_empty() {
        return String::new();
    }

    let mut text = "The last notes of the nodes:\n".to_owned();
    for note in &notes[notes.len().saturating_sub(PRINTED_NOTES)..] {
        text += &format!("  {} {}: {}\n", format_seconds(note.at), note.node, note.text);
    }
    text
}

/// Returns the report of the smallest run that fails for the same reason. `None` if the scenario passes.
fn shrunk_report(
    protocol: &dyn Protocol,
    node_type: &str,
    scenario: &Scenario,
    max_candidates: u64,
) -> Option<String> {
    let _quiet = QuietThread::begin();
    let original = explicit(protocol, scenario);
    let shrunk = shrink_in_test(protocol, original.clone(), max_candidates)?;
    let failure = describe_failure(protocol, node_type, &original, &shrunk.scenario, &shrunk.summary);
    Some(failure.with_row("found", "in the run of this test, which was shrunk").to_string())
}

/// Returns the scenario and the diagram of a run in which only an assertion of the test has failed, at `now`.
fn plain_report(protocol: &dyn Protocol, scenario: &Scenario, now: Time) -> String {
    format!(
        "This scenario repeats the run, without the assertions of the test. Save it as a file for `view` or `replay`:\n{}\n{}",
        scenario.to_concise_json(),
        draw_until(protocol, scenario, now, BTreeMap::new())
    )
}

#[cfg(test)]
mod tests {
    use rumormill_engine::node::{Call, Context, Invariants};
    use rumormill_engine::workload::broadcast::{Broadcast, Request, Response};
    use rumormill_node::{NodeId, Value, ValueSet};
    use rumormill_search::of;

    use super::*;
    use crate::testing::cluster::{ms, secs};

    /// A buggy protocol: it forgets its values when it gets the third one.
    struct Forgetful(ValueSet);

    impl Node for Forgetful {
        type Workload = Broadcast;
        type Config = ();
        type Message = ();
        type Timer = ();
        type Durable = ValueSet;

        fn start(_: &(), seen: ValueSet, _: &mut Context<'_, Self>) -> Self {
            Forgetful(seen)
        }
        fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
            if let Request::Broadcast { message } = request {
                if self.0.len() == 2 {
                    self.0 = ValueSet::default();
                }
                self.0.insert(message);
            }
            ctx.reply(call, Response::BroadcastOk);
        }
        fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
        fn durable(&self) -> &ValueSet {
            &self.0
        }
        fn invariants() -> Invariants<Self> {
            let mut max_count = 0;
            Invariants::<Self>::new().always("no value is forgotten", move |view| {
                let count = view.nodes().map(|(_, node)| node.0.len()).sum();
                max_count = max_count.max(count);
                count == max_count
            })
        }
    }

    #[test]
    fn a_broken_invariant_shrinks_to_at_most_three_steps() {
        let result = std::panic::catch_unwind(|| {
            let mut cluster = Cluster::<Forgetful>::new(4).latency(ms(10)).load(5.0, secs(10)).start();
            cluster.partition([&[0][..], &[1, 2, 3]]);
            cluster.run_for(secs(20));
        });
        assert!(result.is_err(), "the invariant stops the test");

        let mut cluster = Cluster::<Forgetful>::new(4).latency(ms(10)).start();
        cluster.sim.detach_invariants();
        cluster.partition([&[0][..], &[1, 2, 3]]);
        for value in 0..20 {
            cluster.call(value % 4, Request::Broadcast { message: Value::from(i64::from(value)) }).unwrap();
        }

        let report =
            shrunk_report(of::<Forgetful>(), "Forgetful", &cluster.scenario(), MAX_SHRINK_CANDIDATES)
                .unwrap();
        assert!(report.contains("no value is forgotten"), "{report}");

        let steps = report.matches("\"at\": ").count();
        assert!((1..=3).contains(&steps), "{report}");
        let stopped_early = shrunk_report(of::<Forgetful>(), "Forgetful", &cluster.scenario(), 1).unwrap();
        assert!(stopped_early.matches("\"at\": ").count() > 3, "{stopped_early}");
    }
}

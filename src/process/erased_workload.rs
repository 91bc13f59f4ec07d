//! A type-erased workload for external programs: its requests, the parsing of responses, and the verdict.

use super::client_sessions::body_sessions;
use super::sized_values::text_for;
use super::violations::{is_caused_by_node, maelstrom_aborts, maelstrom_mutes};
use super::virtual_time::SharedRunState;
use super::{Body, ExternalNode, Observed};
use crate::base::byte_size::ByteSize;
use crate::base::id::Members;
use crate::base::time::{Span, Time};
use crate::base::typed::Typed;
use crate::base::value::Value;
use crate::node::wire::{DecodeError, Payload as _, decode};
use crate::run::{MAX_TRACED_VALUES, Summary, summarize};
use crate::scenario::Scenario;
use crate::scenario::draw::ClientSchedule;
use crate::sim::Setup;
use crate::sim::fault::FaultHistory;
use crate::watch::lost_values::LostValueTraces;
use crate::watch::recording::Recording;
use crate::workload::{
    Entry, EntryOf, Operation, Outcome, Problem, ReadOrWrite, RunContext, Verdict, Workload,
};

/// A workload whose requests and responses are JSON bodies.
pub trait ErasedWorkload: Sync {
    /// Builds the simulator's setup from a scenario, with the clients' requests serialized to JSON.
    ///
    /// # Panics
    /// If the scenario does not fit the workload's types, as in [`Protocol::run`](crate::run::Protocol::run).
    fn setup(&self, scenario: &Scenario) -> Setup<ExternalNode>;

    /// Returns the sizes of the values that clients send in a scenario. Empty if values have no size.
    fn value_sizes(&self, _scenario: &Scenario) -> Vec<ByteSize> {
        Vec::new()
    }

    /// Returns whether nodes get a `topology` message after `init`.
    fn tells_topology(&self) -> bool;

    /// Returns whether a client stays connected, under the same id, after a request of the kind `timed_out` has timed out.
    ///
    /// Maelstrom ignores a late response if the client is still connected. If the client has disconnected, Maelstrom ignores all further
    /// output of the node.
    fn waits_on(&self, timed_out: ReadOrWrite) -> bool;

    /// Returns the name prefixes of the figures that are computed from events that nodes emit. External programs cannot emit events.
    fn announced(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns whether a request reads or changes state.
    fn effect(&self, _request: &Body) -> ReadOrWrite {
        ReadOrWrite::Changes
    }

    /// Normalizes a response of type `tag` by a round trip through the workload's response type, which drops unknown fields.
    ///
    /// # Errors
    /// If the response is malformed or has an unknown type.
    fn response(&self, tag: &str, body: &str) -> Result<String, DecodeError>;

    /// Judges a run of a scenario. The summary has no events and no digest.
    ///
    /// `violations` are the problems found during the run. The summary lists them first, and any of them prevents a pass. A node that loses
    /// its disk may lose the values that it acknowledged at most `grace` earlier.
    fn judged(
        &self,
        scenario: &Scenario,
        observed: Observed,
        violations: Vec<Problem>,
        grace: Span,
    ) -> Summary;
}

/// Returns the workload `W` as a trait object that can set up and judge runs of external programs.
pub fn erase_workload<W: Workload>() -> &'static dyn ErasedWorkload {
    Typed::<W>::REF
}

impl<W: Workload> ErasedWorkload for Typed<W> {
    fn setup(&self, scenario: &Scenario) -> Setup<ExternalNode> {
        let ClientSchedule { mut operations, when_busy, storm_end } = scenario.client_schedule::<W>();
        if let Some(sizes) = scenario.value_sizes() {
            for operation in &mut operations {
                if let Some(value) = W::added_value_mut(&mut operation.request) {
                    *value = text_for(value, &sizes);
                }
            }
        }
        let serialize = |operation: Operation<W::Request>| Operation {
            at: operation.at,
            client: operation.client,
            node: operation.node,
            request: Body::new(operation.request.body()),
            effect: operation.effect,
            phase: operation.phase,
        };
        let operations = operations.into_iter().map(serialize).collect();
        let schedule = ClientSchedule { operations, when_busy, storm_end };
        let setup = scenario.setup_for::<ExternalNode>(SharedRunState::default(), schedule);
        // If the clients send no final requests, the run can end with the storm: the cluster needs no time to settle.
        let end = if W::final_request().is_some() { setup.end } else { setup.storm_end };
        Setup { end, memory: body_sessions::<W>, ..setup }
    }

    fn value_sizes(&self, scenario: &Scenario) -> Vec<ByteSize> {
        let mut all_sizes = Vec::new();
        if let Some(sizes) = scenario.value_sizes() {
            for mut operation in scenario.client_schedule::<W>().operations {
                all_sizes.extend(W::added_value_mut(&mut operation.request).map(|value| sizes.of(value)));
            }
        }
        all_sizes
    }

    fn tells_topology(&self) -> bool {
        // `GREETINGS` counts the startup messages per node: 2 for `init` and its reply, 4 if `topology` follows.
        W::GREETINGS > 2
    }

    fn waits_on(&self, timed_out: ReadOrWrite) -> bool {
        W::ignores_late_response(timed_out)
    }

    fn announced(&self) -> &'static [&'static str] {
        W::ANNOUNCED
    }

    fn effect(&self, request: &Body) -> ReadOrWrite {
        if W::is_read(&parse_body(request)) { ReadOrWrite::Reads } else { ReadOrWrite::Changes }
    }

    fn response(&self, tag: &str, body: &str) -> Result<String, DecodeError> {
        decode::<W::Response>(tag, body).map(|response| response.body())
    }

    fn judged(
        &self,
        scenario: &Scenario,
        observed: Observed,
        violations: Vec<Problem>,
        grace: Span,
    ) -> Summary {
        let history: Vec<EntryOf<W>> = observed.history.into_iter().map(parse_entry::<W>).collect();
        let config = scenario.workload_config::<W>();
        let storm_end = Time::ZERO + scenario.warmup + W::time_limit(&config);
        let run_context = RunContext {
            members: &observed.members,
            wipes: &observed.wipes,
            crashes: &observed.crashes,
            grace: Some(grace),
            fault_log: &FaultHistory { faults: &observed.faults, members: &observed.members, storm_end },
            storm_end,
            ended: observed.ended,
            messages: observed.counters.sent.saturating_sub(observed.counters.services),
        };
        let mut collector = W::witness(&observed.members);
        observed.observations.replay(&mut collector);
        let summary = summarize::<W>(&config, &history, &collector, &run_context, observed.counters, None);
        // In Maelstrom, a node that exits or does not start aborts the whole test.
        let aborts = violations.iter().any(|problem| maelstrom_aborts(&problem.kind));
        // Some violations make Maelstrom ignore all further output of the node, so its verdict cannot be predicted.
        let mutes = !aborts && violations.iter().any(|problem| maelstrom_mutes(&problem.kind));
        let maelstrom = if mutes { Verdict::Unknown } else { summary.maelstrom };
        let verdict = match violations.as_slice() {
            [] => summary.verdict,
            violations if violations.iter().any(|problem| is_caused_by_node(&problem.kind)) => Verdict::Fail,
            _ => Verdict::Unknown,
        };
        let problems = violations.into_iter().chain(summary.problems).collect();
        Summary {
            verdict,
            maelstrom,
            aborts,
            mutes,
            problems,
            faults: observed.faults,
            cut_by: observed.cut_by,
            ended: observed.ended,
            idle: observed.observations.idle(),
            ..summary
        }
    }
}

/// Adds explanations of lost values to a summary. Uses the recorded events, because a real-time run cannot be replayed.
pub fn with_stories(mut summary: Summary, recording: &Recording, members: &Members) -> Summary {
    let lost = summary.problems.iter().filter_map(|problem| problem.value.clone());
    let lost: Vec<Value> = lost.take(MAX_TRACED_VALUES).collect();
    let traces = LostValueTraces::from_recording(recording, &lost, members, summary.settled);
    summary.stories.extend(traces.explain_losses(&summary.faults));
    summary
}

/// Returns the stderr excerpts for the report: `stderr_tails` of nodes that exited, plus the non-fatal `errors` if the run did not pass.
pub(crate) fn stderr_excerpts(
    verdict: Verdict,
    mut stderr_tails: Vec<String>,
    errors: Vec<String>,
) -> Vec<String> {
    if verdict != Verdict::Pass {
        stderr_tails.extend(errors);
    }
    stderr_tails
}

/// Converts a history entry from JSON bodies to the workload's request and response types.
fn parse_entry<W: Workload>(entry: Entry<Body, Body>) -> EntryOf<W> {
    let Entry { client, node, request, phase, invoked, completed, outcome } = entry;
    let outcome = match outcome {
        Outcome::Open => Outcome::Open,
        Outcome::Ok(response) => Outcome::Ok(parse_body(&response)),
        Outcome::Fail(reason) => Outcome::Fail(reason),
        Outcome::Info(reason) => Outcome::Info(reason),
    };
    Entry { client, node, request: parse_body(&request), phase, invoked, completed, outcome }
}

/// Converts a JSON body back to the type from which it was serialized.
pub(super) fn parse_body<T: serde::de::DeserializeOwned>(body: &Body) -> T {
    decode(&super::line::type_tag(&body.text), &body.text).expect("the body was serialized from this type")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::broadcast::Broadcast;
    use crate::workload::counter::{GCounter, PnCounter};
    use crate::workload::echo::Echo;
    use crate::workload::g_set::GSet;
    use crate::workload::kafka::Kafka;
    use crate::workload::lin_kv::LinKv;
    use crate::workload::txn::{Txn, append::Lists, register::Registers};
    use crate::workload::unique_ids::UniqueIds;

    #[test]
    fn clients_wait_after_a_timeout_as_in_maelstrom() {
        fn waits<W: Workload>() -> (&'static str, [bool; 2]) {
            let waits = [ReadOrWrite::Reads, ReadOrWrite::Changes]
                .map(|timed_out| erase_workload::<W>().waits_on(timed_out));
            (W::NAME, waits)
        }
        let expected = [
            ("unique-ids", [true, true]),
            ("lin-kv", [true, true]),
            ("txn-list-append", [true, true]),
            ("txn-rw-register", [true, true]),
            ("echo", [false, false]),
            ("g-set", [false, false]),
            ("g-counter", [false, false]),
            ("pn-counter", [false, false]),
            ("broadcast", [true, false]),
            ("kafka", [true, false]),
        ];
        let actual = [
            waits::<UniqueIds>(),
            waits::<LinKv>(),
            waits::<Txn<Lists>>(),
            waits::<Txn<Registers>>(),
            waits::<Echo>(),
            waits::<GSet>(),
            waits::<GCounter>(),
            waits::<PnCounter>(),
            waits::<Broadcast>(),
            waits::<Kafka>(),
        ];
        assert_eq!(actual, expected);
    }
}

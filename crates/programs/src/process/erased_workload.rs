//! A type-erased workload for external programs: its requests, the parsing of responses, and the verdict.

use rumormill_engine::base::typed::Typed;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::draw::ClientSchedule;
use rumormill_engine::scenario::gone_nodes::JudgedFaults;
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::FaultHistory;
use rumormill_engine::workload::{
    Citation, ClientSession, Entry, EntryOf, EventCollector as _, Evidence, Operation, Outcome, Phase,
    Problem, ReadOrWrite, ResponseAction, RunContext, Verdict, Workload,
};
use rumormill_node::base::byte_size::ByteSize;
use rumormill_node::id::{ClientId, Members, NodeId};
use rumormill_node::node::Data;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::{Value, ValueSizes};
use rumormill_node::wire::{DecodeError, Payload as _, decode};
use rumormill_search::judging::recovery::{EndedCluster, PastFaults, Recovery, check_recovery};
use rumormill_search::judging::summary::{list_nodes_without_clients, resolve_citation, summarize_excusing};
use rumormill_search::judging::warnings::WarningKind;
use rumormill_search::{MAX_TRACED_VALUES, Summary};

use super::sized_values::to_sized_text;
use super::violations::{maelstrom_aborts, maelstrom_mutes, to_verdict};
use super::virtual_time::SharedRunState;
use super::{Body, ExternalNode, Observed};
use crate::recording::Recording;
use crate::recording::lost_values::trace_lost_values;

mod power_losses;
mod typed_cluster;

pub(super) use power_losses::Grace;
use typed_cluster::TypedCluster;

/// Maximum number of operations that a check can cite. A diagram shows them all.
const MAX_CITED_OPERATIONS: usize = 12;

/// A workload whose requests and responses are JSON bodies.
pub trait ErasedWorkload: Sync {
    /// Builds the simulator's setup from a scenario, with the clients' requests serialized to JSON.
    ///
    /// # Panics
    /// If the scenario does not fit the workload's types, as in
    /// [`Protocol::run_with`](rumormill_search::Protocol::run_with).
    fn setup(&self, scenario: &Scenario) -> Setup<ExternalNode>;

    /// Returns the sizes of the values that clients send in a scenario. Empty if values have no size.
    fn value_sizes(&self, _scenario: &Scenario) -> Vec<ByteSize> {
        Vec::new()
    }

    /// Returns whether nodes get a `topology` message after `init`.
    fn tells_topology(&self) -> bool;

    /// Returns whether a client stays connected, under the same id, after a request of this kind has timed
    /// out.
    ///
    /// Maelstrom ignores a late response if the client is still connected.
    /// If the client has disconnected, Maelstrom ignores all further output of the node.
    fn waits_on(&self, read_or_write: ReadOrWrite) -> bool;

    /// Returns the name prefixes of the figures that need events from nodes.
    /// External programs emit no events, so they lack these figures.
    fn announced(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns whether a request reads or changes state.
    fn effect(&self, _request: &Body) -> ReadOrWrite {
        ReadOrWrite::Changes
    }

    /// Normalizes a response of type `tag` by a round trip through the workload's response type, which drops
    /// unknown fields.
    ///
    /// # Errors
    /// If the response is malformed or has an unknown type.
    fn response(&self, tag: &str, body: &str) -> Result<String, DecodeError>;

    /// Judges a run of a scenario. The returned summary has no digest.
    ///
    /// `violations` are the problems found during the run. The summary lists them first, and any of them
    /// prevents a pass. A node that loses its disk may lose the values that it acknowledged at most `grace`
    /// earlier.
    fn judged(
        &self,
        scenario: &Scenario,
        observed: Observed,
        violations: Vec<Problem>,
        grace: Span,
    ) -> Summary;

    /// Like [`judged`](ErasedWorkload::judged), for a run without violations, in which power losses may take
    /// recent writes, too.
    fn judge_with_grace(&self, scenario: &Scenario, observed: Observed, grace: &Grace) -> Summary {
        self.judged(scenario, observed, Vec::new(), grace.period)
    }

    /// Checks that a cluster whose run has ended has kept its data, and serves again.
    fn check_recovery(&self, _: &Scenario, _: &PastFaults, _: &mut dyn EndedCluster<Body, Body>) -> Recovery {
        Recovery::default()
    }

    /// Returns the evidence of the operations at these positions in a history, and of these nodes.
    /// Its operations keep their positions.
    fn cite(
        &self,
        _history: &[Entry<Body, Body>],
        _positions: &[usize],
        nodes: Vec<NodeId>,
        now: Time,
    ) -> Evidence {
        Evidence::at(now, nodes)
    }
}

/// Returns the workload `W` as a trait object that can set up and judge runs of external programs.
pub fn erase_workload<W: Workload>() -> &'static dyn ErasedWorkload {
    Typed::<W>::REF
}

impl<W: Workload> ErasedWorkload for Typed<W> {
    fn setup(&self, scenario: &Scenario) -> Setup<ExternalNode> {
        let ClientSchedule { operations: typed_operations, when_busy, storm_end } =
            scenario.client_schedule::<W>();
        let sizes = scenario.value_sizes();

        let mut operations = Vec::with_capacity(typed_operations.len());
        for Operation { at, client, node, request, effect, phase } in typed_operations {
            let request = to_sized_body::<W>(request, sizes.as_ref());
            operations.push(Operation { at, client, node, request, effect, phase });
        }

        let schedule = ClientSchedule { operations, when_busy, storm_end };
        let mut setup = scenario.setup_for::<ExternalNode>(SharedRunState::default(), schedule);
        setup.memory = json_sessions::<W>;

        // If the clients send no final requests, the run can end with the storm.
        // The check of recovery waits as long as it needs to.
        if W::final_request().is_none() {
            setup.end = setup.storm_end;
        }
        setup
    }

    fn value_sizes(&self, scenario: &Scenario) -> Vec<ByteSize> {
        let Some(sizes) = scenario.value_sizes() else { return Vec::new() };
        let mut operations = scenario.client_schedule::<W>().operations;
        let values = operations.iter_mut().filter_map(|operation| W::added_value_mut(&mut operation.request));
        values.map(|value| sizes.size_of(value)).collect()
    }

    fn tells_topology(&self) -> bool {
        // `GREETINGS` counts the startup messages per node: 2 for `init` and its reply, 4 if `topology`
        // follows.
        W::GREETINGS > 2
    }

    fn waits_on(&self, read_or_write: ReadOrWrite) -> bool {
        W::ignores_late_response(read_or_write)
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
        let mut summary =
            self.judge_with_grace(scenario, observed, &Grace { period: grace, power_losses: Vec::new() });
        if !violations.is_empty() {
            summary.verdict = to_verdict(&violations);
        }
        list_violations(&mut summary, violations);
        summary
    }

    fn judge_with_grace(&self, scenario: &Scenario, mut observed: Observed, grace: &Grace) -> Summary {
        let history: Vec<_> =
            std::mem::take(&mut observed.history).into_iter().map(parse_entry::<W>).collect();
        let config = scenario.workload_config::<W>();
        let storm_end = Time::ZERO + scenario.warmup + W::time_limit(&config);
        let faults = FaultHistory::new(&observed.faults, &observed.members, storm_end);
        let run_context = RunContext {
            members: &observed.members,
            wipes: &observed.wipes,
            crashes: &observed.crashes,
            grace: Some(grace.period),
            fault_log: &grace.apply_to(JudgedFaults { history: faults, scenario }, &history),
            storm_end,
            ended: observed.ended,
            messages: observed.counters.sent.saturating_sub(observed.counters.services),
        };

        let mut collector = W::witness(&observed.members);
        collector.leave_out(&scenario.permanently_down());
        observed.observations.replay(&mut collector);
        let unused = list_nodes_without_clients(scenario, &Default::default());
        let summary = summarize_excusing::<W>(
            unused,
            &config,
            &history,
            &collector,
            &run_context,
            observed.counters,
            None,
        );

        let Observed { faults, cut_by, ended, observations, .. } = observed;
        Summary { faults, cut_by, ended, idle: observations.idle(), ..summary }
    }

    fn check_recovery(
        &self,
        scenario: &Scenario,
        past: &PastFaults,
        cluster: &mut dyn EndedCluster<Body, Body>,
    ) -> Recovery {
        let mut cluster = TypedCluster { cluster, value_sizes: scenario.value_sizes(), _workload: self };
        check_recovery::<W>(scenario, &scenario.workload_config::<W>(), past, &mut cluster)
    }

    fn cite(
        &self,
        history: &[Entry<Body, Body>],
        positions: &[usize],
        nodes: Vec<NodeId>,
        now: Time,
    ) -> Evidence {
        let mut cited: Vec<_> =
            positions.iter().take(MAX_CITED_OPERATIONS).map(|position| history[*position].invoked).collect();
        cited.sort_unstable();
        // The last one has shown the problem, and a diagram ends with it.
        let Some(last) = cited.pop() else { return Evidence::at(now, nodes) };
        let history: Vec<_> = history.iter().cloned().map(parse_entry::<W>).collect();
        resolve_citation::<W>(&history, Citation::of(last).with_all(cited).with_nodes(nodes), now)
    }
}

/// Serializes a request. If values have sizes, a text of its size replaces the value that it adds.
fn to_sized_body<W: Workload>(mut request: W::Request, sizes: Option<&ValueSizes>) -> Body {
    if let Some((sizes, value)) = sizes.zip(W::added_value_mut(&mut request)) {
        *value = to_sized_text(value, sizes);
    }
    Body::new(request.body())
}

/// Adds the protocol violations of a run to the judge's summary, with what Maelstrom would make of them.
pub(super) fn list_violations(summary: &mut Summary, violations: Vec<Problem>) {
    let has_violation = |has_kind: fn(&Problem) -> bool| violations.iter().any(has_kind);
    // In Maelstrom, a node that exits or does not start aborts the whole test.
    summary.aborts = has_violation(maelstrom_aborts);

    // Some violations make Maelstrom ignore all further output of the node, so Maelstrom's verdict cannot be
    // predicted.
    summary.mutes = !summary.aborts && has_violation(maelstrom_mutes);
    if summary.mutes {
        summary.maelstrom = Verdict::Unknown;
    }

    summary.problems.splice(..0, violations);
}

/// What the evidence of a run needs from its engine, because the judge does not know it.
pub struct EngineEvidence {
    /// The number that traces give to each operation of the history.
    pub(super) operation_indices: Vec<usize>,
    /// The violations of the process protocol, and the problem that stopped the run.
    pub(super) problems: Vec<(Problem, Evidence)>,
    /// The indices of the faults that touched nothing, ascending.
    pub(super) untouched_faults: Vec<usize>,
    /// The kind of each warning about a violation, by its text.
    pub(super) warning_kinds: Vec<(String, WarningKind)>,
}

impl EngineEvidence {
    pub fn add_to(self, summary: &mut Summary) {
        summary.number_operations(|| self.operation_indices);
        summary.untouched = self.untouched_faults;
        summary.warning_kinds.extend(self.warning_kinds);
        for (problem, evidence) in self.problems {
            summary.set_evidence(problem, evidence);
        }
    }
}

/// Adds explanations of lost values to a summary.
/// Uses the recorded events, because a real-time run cannot be replayed.
pub fn with_stories(mut summary: Summary, recording: &Recording, members: &Members) -> Summary {
    let values = summary.problems.iter().filter_map(|problem| problem.value.clone());
    let lost_values: Vec<Value> = values.take(MAX_TRACED_VALUES).collect();
    let traces = trace_lost_values(recording, &lost_values, members, summary.settled);
    summary.stories.extend(traces.explain_losses(&summary.faults));
    summary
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
fn parse_body<T: serde::de::DeserializeOwned>(body: &Body) -> T {
    decode(&super::line::type_tag(&body.text), &body.text).expect("the body was serialized from this type")
}

/// Adapts a session with request type `Q` and response type `A` to JSON bodies.
#[derive(Debug)]
struct JsonSession<Q, A>(Box<dyn ClientSession<Q, A>>);

/// Returns the client sessions of a workload, or `None` if the workload defines no sessions.
fn json_sessions<W: Workload>() -> Option<Box<dyn ClientSession<Body, Body>>> {
    W::memory().map(|session| Box::new(JsonSession(session)) as Box<dyn ClientSession<Body, Body>>)
}

impl<Q: Data, A: Data> ClientSession<Body, Body> for JsonSession<Q, A> {
    fn complete(&mut self, client: ClientId, request: Body, phase: Phase) -> Body {
        Body::new(self.0.complete(client, parse_body(&request), phase).body())
    }

    fn hear(&mut self, client: ClientId, request: &Body, response: Body) -> ResponseAction<Body, Body> {
        match self.0.hear(client, &parse_body(request), parse_body(&response)) {
            ResponseAction::Ends(response) => ResponseAction::Ends(Body::new(response.body())),
            ResponseAction::AsksOn(request) => ResponseAction::AsksOn(Body::new(request.body())),
        }
    }

    fn stand_in(&mut self, busy_client: ClientId, replacement: ClientId) {
        self.0.stand_in(busy_client, replacement);
    }

    fn look_again(&mut self, client: ClientId, now: Time) -> Option<Span> {
        self.0.look_again(client, now)
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::workload::broadcast::Broadcast;
    use rumormill_engine::workload::counter::{GCounter, PnCounter};
    use rumormill_engine::workload::echo::Echo;
    use rumormill_engine::workload::g_set::GSet;
    use rumormill_engine::workload::kafka::Kafka;
    use rumormill_engine::workload::lin_kv::LinKv;
    use rumormill_engine::workload::txn::Txn;
    use rumormill_engine::workload::txn::append::Lists;
    use rumormill_engine::workload::txn::register::Registers;
    use rumormill_engine::workload::unique_ids::UniqueIds;

    use super::*;

    #[test]
    fn clients_wait_after_a_timeout_as_in_maelstrom() {
        fn assert_waits<W: Workload>(name: &str, after_read_and_write: [bool; 2]) {
            let waits = [ReadOrWrite::Reads, ReadOrWrite::Changes]
                .map(|effect| erase_workload::<W>().waits_on(effect));
            assert_eq!((W::NAME, waits), (name, after_read_and_write));
        }

        assert_waits::<UniqueIds>("unique-ids", [true, true]);
        assert_waits::<LinKv>("lin-kv", [true, true]);
        assert_waits::<Txn<Lists>>("txn-list-append", [true, true]);
        assert_waits::<Txn<Registers>>("txn-rw-register", [true, true]);
        assert_waits::<Echo>("echo", [false, false]);
        assert_waits::<GSet>("g-set", [false, false]);
        assert_waits::<GCounter>("g-counter", [false, false]);
        assert_waits::<PnCounter>("pn-counter", [false, false]);
        assert_waits::<Broadcast>("broadcast", [true, false]);
        assert_waits::<Kafka>("kafka", [true, false]);
    }
}

//! Reads the operations of a trace, as `--trace` writes it.

use std::rc::Rc;

use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::watch::trace_reader::replay_trace;
use rumormill_engine::workload::{
    EventCollector as _, HistoryIndex, Outcome, Phase, ReadOrWrite, Reason, Verdict, Workload,
};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_node::wire::decode;
use rumormill_programs::recording::body_type;
use serde::Deserialize;

use super::{Clock, History, HistoryError, Naming, Operation};

/// Maximum time between the first and the last final request. It is 0 in virtual time.
const MAX_FINAL_SPREAD: Span = Span::from_millis(100);

/// What a trace tells besides its operations.
pub(super) struct Trace<'a> {
    text: &'a str,
    /// The verdict of the run, unless the trace breaks off.
    pub(super) verdict: Option<Verdict>,
    /// When nodes lost their disks, or went down forever.
    pub(super) wipes: Vec<(NodeId, Time)>,
}

impl Trace<'_> {
    pub(super) fn replay(&self, observer: &mut dyn Observer) {
        replay_trace(self.text.as_bytes(), observer).expect("the trace has been read before");
    }

    /// Passes the events that nodes emitted to a witness.
    pub(super) fn replay_events<W: Workload>(&self, witness: &mut W::Witness) {
        self.replay(&mut EventDecoder::<W>(witness));
    }
}

struct EventDecoder<'a, W: Workload>(&'a mut W::Witness);

impl<W: Workload> Observer for EventDecoder<'_, W> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        let TraceEvent::Event(node, payload) = event else { return };
        let body = payload.body();
        if let Ok(event) = decode::<W::Event>(&body_type(&body), &body) {
            self.0.see(now, *node, &event);
        }
    }
}

pub(super) fn read(text: &str) -> Result<History<'_>, HistoryError> {
    #[derive(Deserialize)]
    struct RunResult {
        verdict: Verdict,
    }

    let mut collector = OperationCollector::default();
    let reader = replay_trace(text.as_bytes(), &mut collector)
        .map_err(|error| HistoryError::new(error.to_string()))?;
    let result = reader.result.as_deref().and_then(|result| serde_json::from_str::<RunResult>(result).ok());
    let verdict = result.map(|result| result.verdict);
    if verdict.is_some() {
        collector.mark_final_reads();
    }

    let OperationCollector { operations, mut wipes, down, event_count, now, .. } = collector;
    wipes.extend(down);
    let mut operations: Vec<Operation> = operations.into_values().map(|(operation, _)| operation).collect();
    for (index, operation) in
        (event_count..).zip(&mut operations).filter(|(_, op)| op.outcome == Outcome::Open)
    {
        operation.completed = HistoryIndex { index, at: now };
    }

    Ok(History {
        client_count: operations.iter().map(|operation| operation.client).collect::<IndexSet<_>>().len(),
        operations,
        members: reader.header.members(),
        ended: now,
        clock: Clock::Recorded,
        naming: Naming { has_nodes: true, nodes: IndexMap::default(), clients: Vec::new() },
        nemesis: Vec::new(),
        warnings: reader
            .cut_off
            .map(|line| format!("the trace is cut off in line {line}"))
            .into_iter()
            .collect(),
        order_note: None,
        is_in_order: true,
        ignored_keys: None,
        trace: Some(Trace { text, verdict, wipes }),
    })
}

#[derive(Default)]
struct OperationCollector {
    /// By their numbers, in the order of invocation.
    operations: IndexMap<usize, (Operation, ReadOrWrite)>,
    wipes: Vec<(NodeId, Time)>,
    /// The nodes that are down, and since when.
    down: IndexMap<NodeId, Time>,
    event_count: u64,
    now: Time,
}

impl OperationCollector {
    fn next_index(&mut self) -> HistoryIndex {
        self.event_count += 1;
        HistoryIndex { index: self.event_count - 1, at: self.now }
    }

    fn complete(&mut self, number: usize, outcome: Outcome<Box<str>>) {
        let completed = self.next_index();
        let Some((operation, access)) = self.operations.get_mut(&number) else { return };
        operation.completed = completed;
        operation.outcome = match (outcome, access) {
            (Outcome::Info(reason), ReadOrWrite::Reads) => Outcome::Fail(reason),
            (outcome, _) => outcome,
        };
    }

    /// A trace does not mark the final requests.
    /// They are the reads at its end that go to different nodes at the same time.
    fn mark_final_reads(&mut self) {
        let Some(last) = self.operations.last().map(|(_, (operation, _))| operation.invoked.at) else {
            return;
        };

        let mut nodes = IndexSet::default();
        for (operation, access) in self.operations.values_mut().rev() {
            let is_late = last.since(operation.invoked.at) <= MAX_FINAL_SPREAD;
            if *access == ReadOrWrite::Changes || !is_late || !nodes.insert(operation.node) {
                return;
            }
            operation.phase = Phase::Final;
        }
    }
}

impl Observer for OperationCollector {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.now = self.now.max(now);
        match *event {
            TraceEvent::Invoke(number, client, node, request, access) => {
                let body = request.body();
                let invoked = self.next_index();
                let operation = Operation {
                    number,
                    client,
                    node,
                    function: Rc::from(&*body_type(&body)),
                    key: None,
                    argument: Some(body.into()),
                    outcome: Outcome::Open,
                    phase: Phase::Storm,
                    invoked,
                    completed: invoked,
                    places: [None; 2],
                };

                self.operations.entry(number).or_insert((operation, access));
            }
            TraceEvent::Response(number, _, _, Ok(response)) => {
                self.complete(number, Outcome::Ok(response.body().into()))
            }
            TraceEvent::Response(number, _, _, Err(error)) => {
                let reason = Reason::Rejected(error.clone());
                self.complete(
                    number,
                    if error.code.is_definite() { Outcome::Fail(reason) } else { Outcome::Info(reason) },
                );
            }
            TraceEvent::TimedOut(number, ..) => self.complete(number, Outcome::Info(Reason::TimedOut)),
            TraceEvent::Wipe(node) => self.wipes.push((node, now)),
            TraceEvent::Crash(node) | TraceEvent::Pause(node) => _ = self.down.entry(node).or_insert(now),
            TraceEvent::Start(node, _) | TraceEvent::Resume(node) => _ = self.down.swap_remove(&node),
            _ => {}
        }
    }
}

//! The events that explain a failure, as the rows of a sequence diagram.
//! The terminal and the page both draw this one selection.
//!
//! Each part uses only those before it. `wording` labels single events, a [`Timeline`] keeps those of a run,
//! and `events` indexes them. `ranking` goes back from the failure to its causes, `choice` takes the events
//! that fit, and `rows` writes them in the order of the run. No module here knows a protocol.

use std::collections::BTreeMap;
use std::fmt;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::base::value::Value;
use rumormill_engine::workload::evidence::{CitedOperation, Proof};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Evidence, Problem};

#[macro_use]
mod index_type;

pub mod choice;
pub mod events;
pub mod ranking;
pub mod rows;
pub mod timeline;
pub mod wording;

use choice::call_rows::{CallPlaces, CallRows};
use choice::{candidates, rules};
use events::Events;
use events::requests::FEW_WRITES;
use ranking::Ranking;
use rows::Layout;
pub use rows::graph::LinkedStep;
pub use timeline::Timeline;
pub use wording::labels::Label;

/// Maximum number of values that a diagram follows.
const MAX_FOLLOWED_VALUES: usize = 8;
/// Maximum number of rows besides those of cited operations, whatever the caller allows.
const MAX_ROWS: usize = 300;
/// In a cluster of up to this many nodes, any node may have a lane. Larger ones get one more lane than this.
const SMALL_CLUSTER: usize = 5;

/// What a run lacks in the end, if that is its problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Absence {
    /// A node lacks what a client has written, or replicas differ.
    Data,
    /// The first node of the evidence has missed that the second one has joined or left.
    Member,
    Progress,
}

/// What a diagram is about. The default is about the end of the run.
#[derive(Clone, Debug, Default)]
pub struct Focus {
    pub cited: Vec<CitedOperation>,
    /// The position in `cited` of the operation whose outcome is wrong.
    offending: Option<usize>,
    /// The nodes concerned, the offending one first.
    pub nodes: Vec<NodeId>,
    /// The values that the problems name, such as a lost one.
    values: Vec<Value>,
    /// The time of the violation.
    pub until: Option<Time>,
    /// The indices of the operations that the problem calls T1, T2, and so on.
    transactions: Vec<usize>,
    /// Log lines that the report shows elsewhere.
    quoted_lines: Vec<String>,
    /// The kind of the problem, if no outcome of a request shows it.
    problem: Option<String>,
    /// Whether the problem is a failed check of a system file.
    pub is_check: bool,
    absence: Option<Absence>,
    /// The text of the problem. A check that cites nothing may name an id or a key in it.
    pub sentence: String,
    /// The type of the requests that are shown only if they are cited.
    pub routine_request: Option<&'static str>,
    /// Whether requests are the steps of clients that have columns, and so have the names of those.
    pub has_client_nodes: bool,
    /// The names of the clients of a script, by the indices of their operations.
    pub senders: BTreeMap<usize, String>,
}

impl Focus {
    /// Returns the focus for a run with these problems.
    /// `evidence` belongs to the first problem. With evidence, the diagram follows only the value of that
    /// problem; without evidence, it follows the values of all problems.
    pub fn new(evidence: Option<&Evidence>, problems: &[Problem]) -> Focus {
        let problems = if evidence.is_some() { &problems[..problems.len().min(1)] } else { problems };
        let values = problems.iter().filter_map(|problem| problem.value.clone());
        let focus = Focus::with_values(evidence, values);
        match problems.first() {
            Some(problem) => focus.with_kind(&problem.kind).with_sentence(&problem.text),
            None => focus,
        }
    }

    /// Adds the text of the first problem.
    pub fn with_sentence(self, text: &str) -> Focus {
        Focus { sentence: text.to_owned(), ..self }
    }

    /// Adds the [kind](Problem::kind) of the first problem.
    /// A panic, an exit or a failed check is no event of the run, so only this gives it a row.
    pub fn with_kind(mut self, kind: &str) -> Focus {
        self.is_check = ProblemKind::from_kind(kind) == Some(ProblemKind::Check);
        self.absence = self.find_absence(kind);
        // A check is late if no cited request completes at or after its failure. Then no outcome shows it.
        let is_late_check = self.is_check && self.cited.iter().all(|cited| cited.completed < self.until);
        // The problem gets a row of its own unless the row of an offending outcome already shows it.
        let has_row = self.until.is_some() && (self.offending.is_none() || is_late_check) && !kind.is_empty();
        self.problem = if has_row { Some(kind.to_owned()) } else { None };
        self
    }

    /// Returns a focus on the evidence, if there is any, that follows the first few of these values.
    /// Unlike `new`, it leaves the kind and the text of the problem unset.
    pub fn with_values(evidence: Option<&Evidence>, values: impl IntoIterator<Item = Value>) -> Focus {
        let values = values.into_iter().take(MAX_FOLLOWED_VALUES).collect();
        let Some(evidence) = evidence else { return Focus { values, ..Focus::default() } };
        Focus {
            cited: evidence.operations.clone(),
            offending: evidence.offending,
            nodes: evidence.nodes.clone(),
            values,
            until: Some(evidence.certain_at),
            transactions: match &evidence.proof {
                Some(Proof::Cycle(cycle)) => {
                    cycle.operations.iter().map(|operation| operation.index).collect()
                }
                _ => Vec::new(),
            },
            ..Focus::default()
        }
    }

    /// Leaves out these log lines, because the report quotes them.
    pub fn without_lines(self, lines: &[String]) -> Focus {
        Focus { quoted_lines: lines.iter().map(|line| line.trim().to_owned()).collect(), ..self }
    }

    fn find_absence(&self, kind: &str) -> Option<Absence> {
        use ProblemKind as Kind;

        let has_wrong_final_read = self.offending.is_some_and(|offending| self.cited[offending].is_final);
        match ProblemKind::from_kind(kind) {
            Some(kind) if kind.is_missing_data() || kind == Kind::Undelivered => Some(Absence::Data),
            Some(Kind::LiveNodeMissing | Kind::GhostListed) => Some(Absence::Member),
            Some(kind) if kind.is_missing_answer() => Some(Absence::Progress),
            Some(Kind::Livelock | Kind::MaxEvents | Kind::TimerStorm) => Some(Absence::Progress),
            // An invariant that no handler has broken should have come to hold.
            Some(Kind::Invariant) if self.nodes.is_empty() => Some(Absence::Progress),
            None if has_wrong_final_read || !self.values.is_empty() => Some(Absence::Data),
            Some(_) | None => None,
        }
    }

    fn is_livelock(&self) -> bool {
        self.problem.as_deref().and_then(ProblemKind::from_kind) == Some(ProblemKind::Livelock)
    }

    /// Returns whether the problem is about the last state of this node.
    fn compares(&self, node: NodeId) -> bool {
        let is_read = self.cited.iter().any(|cited| cited.is_final && cited.node == node);
        self.is_check || is_read || self.nodes.first() == Some(&node)
    }

    /// Returns the offending node and the one that it is compared with, as far as they are known.
    fn list_main_nodes(&self) -> Vec<NodeId> {
        let mut nodes = self.nodes.clone();
        nodes.sort_by_key(|node| !self.compares(*node));
        nodes.truncate(2);
        nodes
    }

    fn cited(&self, operation: usize) -> Option<&CitedOperation> {
        self.cited.iter().find(|cited| cited.index == operation)
    }
}

/// The rows of a diagram.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Selection {
    /// The nodes that have a lane, in order. Each node of a row is among them.
    /// Clients and checks have ids that no node has.
    pub lanes: Vec<NodeId>,
    /// The name of each lane.
    pub names: Vec<String>,
    /// Whether the clients are programs that send packets.
    pub has_clients: bool,
    /// The rows, in the order of the run.
    pub rows: Vec<Row>,
    /// A line that counts what is not shown, or "" if everything is.
    pub omitted: String,
    /// The log line with which a program has failed, as it was written.
    pub fatal_line: Option<String>,
}

impl Selection {
    /// Returns the position of a node of a row among the lanes.
    pub fn lane_of(&self, node: NodeId) -> usize {
        self.lanes.iter().position(|lane| *lane == node).expect("each node of a row has a lane")
    }
}

/// One row of a diagram.
#[derive(Clone, Debug)]
pub struct Row {
    /// When it happens. For a message, when it arrives or is dropped.
    pub at: Time,
    /// The time as text. Empty for a gap, and if the row above shows the same.
    pub time: String,
    /// What is drawn on the lanes.
    pub shape: Shape,
    /// What happens.
    pub label: Label,
    /// What the diagram adds to the label, such as "dropped" or "x6, until 16.85 s". May be empty.
    pub remark: String,
    /// What the row's input has changed in the state of its node, such as "term 5 → 7". May be empty.
    pub change: String,
    /// The index of the operation, if the row shows its request, its outcome, or a call that it causes.
    pub operation: Option<usize>,
    /// Whether the row shows the outcome that is wrong.
    pub is_offending: bool,
    /// Whether the row shows the [fatal line](Selection::fatal_line).
    pub is_fatal_line: bool,
    /// The state of each lane.
    pub states: Vec<LaneState>,
}

impl Row {
    /// Returns what follows the label: the remark in brackets, and a cross if the outcome is wrong.
    pub(super) fn suffix(&self) -> String {
        let remark = if self.remark.is_empty() { String::new() } else { format!("  ({})", self.remark) };
        remark + if self.is_offending { "  ✗" } else { "" }
    }

    /// Returns what follows the suffix: the change of state, as in "  ⇒ term 5 → 7", or "" without one.
    pub(super) fn ending(&self) -> String {
        if self.change.is_empty() { String::new() } else { format!("  ⇒ {}", self.change) }
    }
}

/// The whole text of the row, without its time.
impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.label, self.suffix(), self.ending())
    }
}

/// What a row draws on the lanes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Nothing: a fault begins or ends.
    Fault,
    /// Time passes.
    Gap,
    /// The same happens at each of these nodes.
    Marks(Mark, Vec<NodeId>),
    /// Equal messages, all from one node or all to one node.
    Arrows(Vec<Arrow>),
}

/// What happens at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// A client's request arrives, or is answered.
    Request,
    /// The node logs a line.
    Log,
    /// The node emits an event, or uses a service or its disk.
    Note,
    /// The node gets into this state.
    Becomes(LaneState),
}

/// A message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrow {
    /// The sender.
    pub src: NodeId,
    /// The receiver.
    pub dst: NodeId,
    /// Whether it never arrived.
    pub is_dropped: bool,
}

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LaneState {
    /// It runs.
    Up,
    /// It has crashed, or has not started.
    Down,
    /// It is paused.
    Paused,
}

impl Timeline {
    /// Selects at most `max_rows` rows, or more if the cited operations and their calls need them.
    pub fn select(&self, focus: &Focus, max_rows: usize) -> Selection {
        self.with_selector(focus, max_rows, |select, max_rows| select(max_rows))
    }

    /// Analyses the run once, so that `draw` can try selections of several sizes, and returns its result.
    /// `draw` gets two arguments: a function that makes a selection of a given number of rows, and the height
    /// to aim for. That is `height`, plus the room for calls if the clients are programs, or for many writes
    /// that must be shown.
    pub(super) fn with_selector<T>(
        &self,
        focus: &Focus,
        height: usize,
        draw: impl Fn(&dyn Fn(usize) -> Selection, usize) -> T,
    ) -> T {
        if let Some(packets) = &self.packets
            && packets.has_clients()
        {
            // The reader is a trait object and cannot return a `T`, so the callback stores the result.
            let mut drawn = None;
            packets.select(self, focus, height, &mut |select, height| drawn = Some(draw(select, height)));
            return drawn.expect("a reader of packets draws once");
        }

        let with_writes = self.to_whole_writes(focus.until.unwrap_or(Time::MAX));
        let events = Events::new(with_writes.as_ref().unwrap_or(self), focus);
        let ranking = Ranking::new(&events);
        let candidates = candidates::find_candidates(&events, &ranking);
        let proposals = rules::propose(&events, &ranking, &candidates);
        let select = |max_rows: usize| {
            let event_rows = events.count_free_rows(max_rows);
            let chosen = choice::choose(&events, &CallPlaces::default(), &proposals, event_rows);
            let layout = Layout::new(&events, &CallPlaces::default(), &chosen);
            layout.to_selection(&CallRows::default(), event_rows)
        };

        // Writes that must be shown do not crowd out the messages.
        let write_count = events.requests.iter().filter(|request| events.must_show(request)).count();
        draw(&select, height.saturating_add(write_count.saturating_sub(FEW_WRITES)))
    }
}

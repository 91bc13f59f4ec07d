//! The faults of a run, as a judge sees them.

use std::fmt;
use std::sync::Arc;

use super::RunContext;
use super::citation::CitationLog;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// A fault of a run, with its times.
#[derive(Clone)]
pub struct FaultPeriod {
    /// The kind of fault, as scenario files name it, such as "partition" or "crash".
    pub kind: &'static str,
    /// The nodes that were down, were paused, or had wrong clocks. Empty if the fault concerned links.
    pub nodes: Vec<NodeId>,
    /// Start of the fault.
    pub from: Time,
    /// End of the fault.
    pub to: Time,
    #[doc(hidden)]
    pub links: Option<Arc<dyn CutLinks>>,
}

impl FaultPeriod {
    /// Returns whether the fault cut the link from one node to another.
    pub fn cuts(&self, from: NodeId, to: NodeId) -> bool {
        self.links.as_ref().is_some_and(|links| links.cuts(from, to))
    }
}

impl fmt::Debug for FaultPeriod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?} from {} to {}", self.kind, self.nodes, self.from, self.to)
    }
}

/// The links that a fault cuts.
pub trait CutLinks: Send + Sync {
    /// Returns whether the link from one node to another is cut.
    fn cuts(&self, from: NodeId, to: NodeId) -> bool;
}

/// A source of the faults of a run. The list is built only if a judge asks for it.
pub trait FaultLog: fmt::Debug + Send + Sync {
    /// Returns the faults that the nodes allow, in the order of the schedule.
    fn periods(&self) -> Vec<FaultPeriod>;

    /// Returns the nodes that went down or hung permanently, each with the time at which it stopped.
    fn gone(&self) -> Vec<(NodeId, Time)> {
        Vec::new()
    }

    /// Returns whether a fault without an end may keep a correct node from delivering a message.
    #[doc(hidden)]
    fn may_block_forever(&self) -> bool {
        self.periods().iter().any(|fault| fault.to == Time::MAX)
    }

    /// Returns whether the user accepts that a power loss takes what was acknowledged or read at this time.
    #[doc(hidden)]
    fn forgives_loss(&self, _at: Time) -> bool {
        false
    }

    /// Returns whether a node has given no final answer, and need not, because clients never use it.
    #[doc(hidden)]
    fn excuses_silence(&self, _node: NodeId) -> bool {
        false
    }

    /// Returns when single messages were lost or late. A screening does not know those of its walk.
    #[doc(hidden)]
    fn list_message_faults(&self) -> Vec<std::ops::Range<Time>> {
        Vec::new()
    }

    /// Returns whether the network may lose or hold back a message even without a fault.
    #[doc(hidden)]
    fn has_unreliable_network(&self) -> bool {
        false
    }

    /// Returns what the clients of the run call a compare-and-set.
    #[doc(hidden)]
    fn name_cas(&self) -> &'static str {
        "a cas"
    }

    /// Returns where a judge's citations go, or `None` if the caller needs no evidence.
    #[doc(hidden)]
    fn citations(&self) -> Option<&CitationLog> {
        None
    }
}

/// Returns the time until which nothing has disturbed the nodes or their messages.
pub fn find_first_disturbance(context: &RunContext<'_>) -> Time {
    if context.fault_log.has_unreliable_network() {
        return Time::ZERO;
    }

    let of_nodes = context.faults().into_iter().map(|fault| fault.from);
    let of_messages = context.fault_log.list_message_faults().into_iter().map(|period| period.start);
    of_nodes.chain(of_messages).fold(Time::MAX, Time::min)
}

/// A run without faults.
impl FaultLog for () {
    fn periods(&self) -> Vec<FaultPeriod> {
        Vec::new()
    }
}

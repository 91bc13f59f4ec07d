//! Violations of the process protocol by nodes. Each kind is reported once, with the number of occurrences, the nodes, and what Maelstrom
//! would do.

use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::time::Time;
use crate::workload::Problem;

/// All violations of the process protocol in a run, one entry for each kind, in the order of their first occurrence.
#[derive(Debug, Default)]
pub(super) struct ViolationLog(Vec<ViolationGroup>);

#[derive(Debug)]
struct ViolationGroup {
    kind: &'static str,
    /// The nodes that committed this violation, earliest first.
    nodes: Vec<NodeId>,
    /// The description of the first occurrence.
    text: String,
    repeat_count: u64,
}

/// How Maelstrom reacts to a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MaelstromBehaviour {
    /// Maelstrom ignores the message.
    Ignores,
    /// Depending on timing, Maelstrom may ignore all further output of the node.
    MayMute,
    /// Maelstrom counts the operation as indeterminate: the operation may have happened or not.
    Indeterminate,
    /// Maelstrom ignores all further output of the node.
    Mutes,
    /// Maelstrom aborts the test without a result.
    Aborts,
    /// Maelstrom does not detect the violation. Here the run fails anyway.
    Undetected,
    /// Maelstrom has no such rule, because the cause is outside the node, such as an overloaded machine.
    NotApplicable,
}

fn maelstrom_behaviour(kind: &str) -> MaelstromBehaviour {
    match kind {
        "more on a line"
        | "another's name"
        | "wrong in_reply_to"
        | "no in_reply_to"
        | "answers twice"
        | "late, and overlooked" => MaelstromBehaviour::Ignores,
        "talks early" => MaelstromBehaviour::MayMute,
        "wrong type" | "wrong shape" | "extra key" => MaelstromBehaviour::Indeterminate,
        "ended" | "hangs at init" | "hangs at topology" | "refuses to start" | REFUSED_AT_START => {
            MaelstromBehaviour::Aborts
        }
        "floods"
        | "message storm"
        | "does not read"
        | "closed stdin"
        | "no newline"
        | "too long"
        | "wrong timers"
        | "hangs"
        | "takes memory"
        | "prints between steps"
        | NOT_STARTED => MaelstromBehaviour::Undetected,
        "starved" => MaelstromBehaviour::NotApplicable,
        _ => MaelstromBehaviour::Mutes,
    }
}

/// Violation kind for an invalid line during startup. Maelstrom then ignores the node's output, so the startup never completes.
const REFUSED_AT_START: &str = "refused at start";

/// Kind for a node that could not be started because the system has no more processes, files or memory. The node's program is not to blame.
const NOT_STARTED: &str = "not started";

/// Returns whether a violation of this kind is the node's fault, and not the system's.
pub(super) fn is_caused_by_node(kind: &str) -> bool {
    kind != NOT_STARTED
}

/// Returns the kind to report for a violation during startup. Maelstrom aborts the test if it has to ignore a node that is starting.
pub(super) fn kind_during_startup(kind: &'static str) -> &'static str {
    if maelstrom_mutes(kind) { REFUSED_AT_START } else { kind }
}

/// Returns whether Maelstrom ignores all further output of a node after a violation of this kind.
pub(super) fn maelstrom_mutes(kind: &str) -> bool {
    maelstrom_behaviour(kind) == MaelstromBehaviour::Mutes
}

/// Returns whether Maelstrom aborts a test without a result after a violation of this kind.
pub(super) fn maelstrom_aborts(kind: &str) -> bool {
    maelstrom_behaviour(kind) == MaelstromBehaviour::Aborts
}

impl MaelstromBehaviour {
    /// Returns the sentence that is appended to the text of a violation.
    fn describe(self) -> &'static str {
        match self {
            MaelstromBehaviour::Ignores => ". Maelstrom ignores such a message",
            MaelstromBehaviour::MayMute => {
                ". If the peer has not started yet, Maelstrom ignores all further output of the sender. \
                 The peer must also handle messages that arrive before init"
            }
            MaelstromBehaviour::Indeterminate => {
                ". Maelstrom then does not know whether the operation happened"
            }
            MaelstromBehaviour::Mutes => ". After that, Maelstrom ignores all further output of this node",
            MaelstromBehaviour::Aborts => ". Maelstrom aborts such a test without a result",
            MaelstromBehaviour::Undetected | MaelstromBehaviour::NotApplicable => "",
        }
    }
}

impl ViolationLog {
    /// Records a violation. `text` is a sentence without its subject, such as "closed its stdin". Reports put the node's name before it.
    pub(super) fn add(&mut self, node: NodeId, time: Time, kind: &'static str, text: String) {
        match self.0.iter_mut().find(|group| group.kind == kind) {
            Some(group) => {
                group.repeat_count += 1;
                if !group.nodes.contains(&node) {
                    group.nodes.push(node);
                }
            }
            None => {
                let text = format!("{node}, {time}: {text}");
                self.0.push(ViolationGroup { kind, nodes: vec![node], text, repeat_count: 0 });
            }
        }
    }

    /// Returns whether any node has committed a violation of this kind.
    pub(super) fn contains(&self, kind: &str) -> bool {
        self.0.iter().any(|group| group.kind == kind)
    }

    /// Returns the violations that fail the run.
    pub(super) fn problems(&self) -> Vec<Problem> {
        let failing_groups = self.0.iter().filter(|group| !group.is_warning());
        failing_groups.map(|group| Problem::new(group.kind, group.describe())).collect()
    }

    /// Returns the violations that do not fail the run.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.0.iter().filter(|group| group.is_warning()).map(ViolationGroup::describe).collect()
    }
}

impl ViolationGroup {
    fn is_warning(&self) -> bool {
        use MaelstromBehaviour::{Ignores, MayMute, NotApplicable};
        matches!(maelstrom_behaviour(self.kind), Ignores | MayMute | NotApplicable)
    }

    fn describe(&self) -> String {
        let ViolationGroup { kind, nodes, text, repeat_count } = self;
        let repetitions = match (nodes.len(), repeat_count) {
            (1, 0) => String::new(),
            (1, _) => format!(" (and {repeat_count} more like this)"),
            _ => format!(" (and {repeat_count} more like this, also by {})", abbreviate_nodes(&nodes[1..])),
        };
        format!("{text}{repetitions}{}", maelstrom_behaviour(kind).describe())
    }
}

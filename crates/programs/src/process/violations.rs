//! Violations of the process protocol by nodes.
//! Each kind is reported once, with the number of occurrences, the nodes, and what Maelstrom would do.

use rumormill_engine::node::service::Service;
use rumormill_engine::workload::{Evidence, Problem, Verdict};
use rumormill_node::base::rounded::format_time;
use rumormill_node::id::{NodeId, abbreviate_nodes};
use rumormill_node::time::Time;
use rumormill_search::judging::summary::programs::IgnoredOutput;
use rumormill_search::judging::warnings::{WarningCause, WarningKind};

rumormill_node::identifiers! {
    /// A kind of violation. Its identifier becomes [`Problem::kind`], and so a part of stored fingerprints.
    #[derive(Hash)]
    pub enum ViolationKind {
        MoreOnALine = "more on a line",
        OtherNodeAsSrc = "another's name",
        WrongInReplyTo = "wrong in_reply_to",
        NoInReplyTo = "no in_reply_to",
        AnswersTwice = "answers twice",
        LateButConnected = "late, and overlooked",
        TalksEarly = "talks early",
        WrongType = "wrong type",
        WrongShape = "wrong shape",
        ExtraKey = "extra key",
        NotUtf8 = "not UTF-8",
        NotAMessage = "not a message",
        BlankLine = "blank line",
        InvalidEnvelope = "further key",
        WrongSrc = "wrong src",
        UnknownDest = "unknown dest",
        AnswersNobody = "answers nobody",
        Late = "late",
        Ended = "ended",
        HangsAtInit = "hangs at init",
        HangsAtTopology = "hangs at topology",
        RefusesToStart = "refuses to start",
        /// An invalid line during startup.
        /// Maelstrom then ignores the node's output, so the startup never completes.
        RefusedAtStart = "refused at start",
        Floods = "floods",
        MessageStorm = "message storm",
        DoesNotRead = "does not read",
        ClosedStdin = "closed stdin",
        NoNewline = "no newline",
        TooLong = "too long",
        WrongTimers = "wrong timers",
        Hangs = "hangs",
        TakesMemory = "takes memory",
        PrintsBetweenSteps = "prints between steps",
        /// The system has no more processes, files or memory. The node's program is not to blame.
        NotStarted = "not started",
        Starved = "starved",
        /// A process that the node has started has ended, in a run with nothing to judge.
        ChildEnded = "child ended",
        /// A server has ended before the test began, or has not got ready.
        NotReady = "server did not start",
        SetupFailed = "setup failed",
        ServerEnded = "server exited",
        /// The `ready` of a server fails at the end of the run.
        NoLongerReady = "server not ready",
        /// A server computes without end.
        ServerLoops = "endless loop",
        /// A server was killed, because it has broken another limit, such as that on memory.
        ServerStopped = "server broke a limit",
        /// A client process stays broken, although a new one works.
        StuckClient = "client did not recover",
        /// Requests of one type get no answer, but that may be what the system intends.
        Unanswered = "requests get no answer",
        /// No request of one type has succeeded, although others have.
        UnservedType = "a request never succeeds",
        /// A check had no write to look for, only a part of its listing, or a listing that still grew.
        UndecidedCheck = "check cannot decide",
        /// Threads of a server stay busy. They may wait for a timer, which cannot expire meanwhile.
        Spins = "threads spin",
        /// A process of a system has died of a signal such as SIGSEGV.
        FatalSignal = "fatal signal",
        /// A line matches a pattern of `logs.never`.
        ForbiddenLine = "forbidden log line",
        /// A client program has printed something else than a response, has broken a limit, or does not
        /// exist.
        BadClient = "faulty client",
        /// Requests of client programs have failed, and none has succeeded.
        NoSuccess = "no request succeeded",
    }
}

/// All violations of the process protocol in a run, one entry for each kind, in the order of their first
/// occurrence.
#[derive(Debug, Default)]
pub struct ViolationLog {
    groups: Vec<ViolationGroup>,
    /// A service that has got a request which it does not support. That breaks no rule of Maelstrom.
    pub(super) misused_service: Option<Service>,
}

#[derive(Debug)]
struct ViolationGroup {
    kind: ViolationKind,
    /// The nodes that committed this violation, earliest first.
    nodes: Vec<NodeId>,
    /// The time of the first occurrence.
    first_at: Time,
    /// The description of the first occurrence.
    text: String,
    /// The place in the program of the first occurrence, if that is a crash.
    location: Option<String>,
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

impl WarningCause for ViolationKind {
    const ID: &'static str = "core::mem::Discriminant<rumormill::process::violations::ViolationKind>";
}

impl ViolationKind {
    fn maelstrom_behaviour(self) -> MaelstromBehaviour {
        match self {
            Self::MoreOnALine
            | Self::OtherNodeAsSrc
            | Self::WrongInReplyTo
            | Self::NoInReplyTo
            | Self::AnswersTwice
            | Self::LateButConnected => MaelstromBehaviour::Ignores,
            Self::TalksEarly => MaelstromBehaviour::MayMute,
            Self::WrongType | Self::WrongShape | Self::ExtraKey => MaelstromBehaviour::Indeterminate,
            Self::NotUtf8
            | Self::NotAMessage
            | Self::BlankLine
            | Self::InvalidEnvelope
            | Self::WrongSrc
            | Self::UnknownDest
            | Self::AnswersNobody
            | Self::Late => MaelstromBehaviour::Mutes,
            Self::Ended
            | Self::HangsAtInit
            | Self::HangsAtTopology
            | Self::RefusesToStart
            | Self::NotReady
            | Self::SetupFailed
            | Self::ServerEnded
            | Self::NoLongerReady
            | Self::ServerLoops
            | Self::ServerStopped
            | Self::StuckClient
            | Self::Unanswered
            | Self::UnservedType
            | Self::UndecidedCheck
            | Self::FatalSignal
            | Self::ForbiddenLine
            | Self::BadClient
            | Self::NoSuccess
            | Self::RefusedAtStart => MaelstromBehaviour::Aborts,
            Self::Floods
            | Self::MessageStorm
            | Self::DoesNotRead
            | Self::ClosedStdin
            | Self::NoNewline
            | Self::TooLong
            | Self::WrongTimers
            | Self::Hangs
            | Self::Spins
            | Self::TakesMemory
            | Self::PrintsBetweenSteps
            | Self::NotStarted => MaelstromBehaviour::Undetected,
            Self::Starved | Self::ChildEnded => MaelstromBehaviour::NotApplicable,
        }
    }

    /// Returns the kind to report during startup.
    /// Maelstrom aborts the test if it has to ignore a node that is starting.
    pub(super) fn during_startup(self) -> ViolationKind {
        if self.maelstrom_behaviour() == MaelstromBehaviour::Mutes {
            ViolationKind::RefusedAtStart
        } else {
            self
        }
    }
}

/// Returns the verdict of a run that has these problems: unknown if no node is to blame for any of them.
pub(super) fn to_verdict(problems: &[Problem]) -> Verdict {
    if problems.iter().any(is_caused_by_node) { Verdict::Fail } else { Verdict::Unknown }
}

/// Returns whether a problem is the node's fault, and not that of the system or of the test.
pub fn is_caused_by_node(problem: &Problem) -> bool {
    !matches!(
        ViolationKind::from_id(&problem.kind),
        Some(
            ViolationKind::NotStarted
                | ViolationKind::NoSuccess
                | ViolationKind::Spins
                | ViolationKind::Unanswered
                | ViolationKind::UnservedType
                | ViolationKind::UndecidedCheck
        )
    )
}

/// Returns whether a problem means that the servers did not start, or were not set up.
pub fn is_start_failure(problem: &Problem) -> bool {
    matches!(
        ViolationKind::from_id(&problem.kind),
        Some(ViolationKind::NotReady | ViolationKind::SetupFailed)
    )
}

/// Returns whether a problem means that a server's threads kept virtual time from passing.
/// They may poll, or be in an endless loop.
pub fn is_spin(problem: &Problem) -> bool {
    ViolationKind::from_id(&problem.kind) == Some(ViolationKind::Spins)
}

/// Returns whether an overloaded machine can explain a problem.
pub fn is_caused_by_slowness(problem: &Problem) -> bool {
    matches!(ViolationKind::from_id(&problem.kind), Some(ViolationKind::DoesNotRead | ViolationKind::Late))
}

/// Returns whether Maelstrom ignores all further output of a node after a problem. A problem that is not a
/// violation, such as a livelock, counts too, because it also makes Maelstrom's verdict unpredictable.
pub(super) fn maelstrom_mutes(problem: &Problem) -> bool {
    ViolationKind::from_id(&problem.kind)
        .is_none_or(|kind| kind.maelstrom_behaviour() == MaelstromBehaviour::Mutes)
}

/// Returns whether Maelstrom aborts a test without a result after a problem.
pub(super) fn maelstrom_aborts(problem: &Problem) -> bool {
    ViolationKind::from_id(&problem.kind)
        .is_some_and(|kind| kind.maelstrom_behaviour() == MaelstromBehaviour::Aborts)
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
            // The verdict line says that Maelstrom would abort.
            MaelstromBehaviour::Aborts
            | MaelstromBehaviour::Undetected
            | MaelstromBehaviour::NotApplicable => "",
        }
    }
}

impl ViolationLog {
    /// Records a violation. `text` is a sentence without its subject, such as "closed its stdin".
    /// Reports put the node's name before it.
    pub(super) fn add(&mut self, node: NodeId, time: Time, kind: ViolationKind, text: String) {
        self.add_sentence(node, time, kind, format!("at {}, {node} {text}", format_time(time)));
    }

    /// Records a violation whose text is a whole sentence.
    pub(super) fn add_sentence(&mut self, node: NodeId, time: Time, kind: ViolationKind, text: String) {
        match self.groups.iter_mut().find(|group| group.kind == kind) {
            Some(group) => {
                group.repeat_count += 1;
                if !group.nodes.contains(&node) {
                    group.nodes.push(node);
                }
            }
            None => {
                self.groups.push(ViolationGroup {
                    kind,
                    nodes: vec![node],
                    first_at: time,
                    text,
                    location: None,
                    repeat_count: 0,
                });
            }
        }
    }

    /// Adds its place in the program to a violation that was just recorded, if it is the first of its kind.
    pub(super) fn set_location(&mut self, kind: ViolationKind, location: Option<String>) {
        if let Some(group) =
            self.groups.iter_mut().find(|group| group.kind == kind && group.repeat_count == 0)
        {
            group.location = location;
        }
    }

    /// Returns whether any node has committed a violation of this kind.
    pub(super) fn contains(&self, kind: ViolationKind) -> bool {
        self.groups.iter().any(|group| group.kind == kind)
    }

    /// Returns the output of nodes that may be why requests stay open.
    pub(super) fn find_ignored_output(&self) -> Option<IgnoredOutput> {
        // A second answer that comes late looks like one with a wrong id.
        let has_wrong_ids =
            self.contains(ViolationKind::WrongInReplyTo) && !self.contains(ViolationKind::AnswersTwice);
        if has_wrong_ids || self.contains(ViolationKind::NoInReplyTo) {
            return Some(IgnoredOutput::UnmatchedReply);
        }
        self.misused_service.map(IgnoredOutput::UnsupportedRequest)
    }

    /// Returns the violations that fail the run.
    pub(super) fn problems(&self) -> Vec<Problem> {
        let failing_groups = self.groups.iter().filter(|group| !group.is_warning());
        failing_groups.map(|group| Problem::new(group.kind, group.describe())).collect()
    }

    /// Returns each of the [`problems`](ViolationLog::problems) with its first time and its nodes.
    pub(super) fn evidence(&self) -> Vec<(Problem, Evidence)> {
        let failing_groups = self.groups.iter().filter(|group| !group.is_warning());
        let evidence = failing_groups.map(ViolationGroup::to_evidence);
        self.problems().into_iter().zip(evidence).collect()
    }

    /// Returns the violations that do not fail the run.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.groups.iter().filter(|group| group.is_warning()).map(ViolationGroup::describe).collect()
    }

    /// Returns each of the [`warnings`](ViolationLog::warnings) with its kind.
    pub(super) fn warning_kinds(&self) -> Vec<(String, WarningKind)> {
        let groups = self.groups.iter().filter(|group| group.is_warning());
        groups.map(|group| (group.describe(), WarningKind::of(&group.kind))).collect()
    }
}

impl ViolationGroup {
    fn to_evidence(&self) -> Evidence {
        let mut evidence = Evidence::at(self.first_at, self.nodes.clone());
        evidence.location.clone_from(&self.location);
        evidence
    }

    fn is_warning(&self) -> bool {
        use MaelstromBehaviour::{Ignores, MayMute, NotApplicable};
        matches!(self.kind.maelstrom_behaviour(), Ignores | MayMute | NotApplicable)
    }

    fn describe(&self) -> String {
        let ViolationGroup { kind, nodes, text, repeat_count, .. } = self;
        let repetitions = match (nodes.len(), repeat_count) {
            (1, 0) => String::new(),
            (1, _) => format!(" (and {repeat_count} more like this)"),
            _ => format!(" (and {repeat_count} more like this, also by {})", abbreviate_nodes(&nodes[1..])),
        };
        format!("{text}{repetitions}{}", kind.maelstrom_behaviour().describe())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_know_the_kind_of_an_exit() {
        assert_eq!(ViolationKind::ServerEnded.id(), crate::report::failures::SERVER_EXITED);
    }
}

//! Kinds of problems, and the fingerprints that are made of them.
//!
//! Sweeps and explorations store both as strings, and later runs are compared with the stored ones.
//! So these strings are identifiers: to explain a problem better, reword [`Problem::text`].

use std::fmt;

use super::Problem;

rumormill_node::identifiers! {
    /// A kind of problem of the built-in judges and of the simulator.
    /// Anomalies of logs and transactions have enums of their own.
    pub enum ProblemKind {
        // Several workloads.
        Silent = "silent",
        WrongAnswer = "wrong answer",
        NoFinalAnswer = "no final answer",
        NoFinalWrite = "no final write",
        Invented = "invented",
        // Sets and counters.
        NeverShown = "never shown",
        NeverArrived = "never arrived",
        Vanished = "vanished",
        ShownTwice = "twice",
        RejectedButAdded = "rejected but added",
        Unacceptable = "unacceptable",
        Disagree = "disagree",
        ImpossibleRead = "impossible read",
        // Other workloads.
        WrongEcho = "wrong",
        RepeatedId = "repeated",
        NoOrder = "no order",
        Undecided = "undecided",
        BrokenModel = "broken model",
        WrittenTwice = "written twice",
        Behind = "behind",
        InventedCommit = "invented commit",
        PollSkip = "poll-skip",
        NonmonotonicPoll = "nonmonotonic-poll",
        NoMemberList = "no answer",
        LiveNodeMissing = "live node missing",
        GhostListed = "ghost listed",
        OrderDependence = "order dependence",
        // The run was stopped.
        Panic = "panic",
        Invariant = "invariant",
        Livelock = "livelock",
        MaxEvents = "max_events",
        NotSerializable = "wire",
        TimerStorm = "timer storm",
        Interrupted = "interrupted",
        TooBusy = "too busy",
        // The process of a node has ended by itself.
        ProcessEnded = "ended",
        // A check of a system file has failed. The detail is its name.
        Check = "check",
        // The judge names no problem.
        Unspecified = "fail",
        NothingWasAsked = "nothing was asked",
        NothingWasAnswered = "nothing was answered",
        // Replicated logs and channels.
        ConflictingCommit = "conflicting commit",
        MissingCommit = "missing commit",
        Undelivered = "undelivered",
        OutOfOrder = "out of order",
        Corrupted = "corrupted",
        // Fewer nodes serve a type of request than in a new cluster.
        Refuses = "refuses",
        // Without any fault, a node has left a request unanswered, or has ended a connection that was in use.
        LostRequest = "lost request",
        GaveUp = "gave up",
    }
}

impl ProblemKind {
    /// Returns the kind of a problem, without its detail.
    /// `None` for other kinds, such as those of a user's judge.
    pub fn of(problem: &Problem) -> Option<ProblemKind> {
        ProblemKind::from_kind(&problem.kind)
    }

    /// Like [`of`](ProblemKind::of), for the [`kind`](Problem::kind) of a problem.
    pub fn from_kind(kind: &str) -> Option<ProblemKind> {
        ProblemKind::from_id(kind.split_once(": ").map_or(kind, |(id, _)| id))
    }

    /// Returns whether a replica lacks what a client has written, or replicas differ.
    pub fn is_missing_data(self) -> bool {
        use ProblemKind::*;
        matches!(
            self,
            NeverShown | NeverArrived | Vanished | Unacceptable | Disagree | Behind | MissingCommit
        )
    }

    /// Returns whether a node has not served a final request.
    pub fn is_missing_answer(self) -> bool {
        matches!(
            self,
            Self::Silent | Self::NoFinalAnswer | Self::NoFinalWrite | Self::NoMemberList | Self::Refuses
        )
    }

    /// Returns the identifier with a detail that tells such problems apart, such as the name of an invariant.
    pub fn with_detail(self, detail: &str) -> String {
        format!("{}: {detail}", self.id())
    }
}

/// The parts of a fingerprint. `Display` writes its stored form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fingerprint<'a> {
    /// The judge passes the run, but the run misses the bound on this figure.
    Bound { figure: &'a str },
    /// The judge of this workload cannot decide, because of a problem of this kind.
    Unknown { workload: &'a str, kind: &'a str },
    /// The judge of this workload fails the run, because of a problem of this kind.
    Fail { workload: &'a str, kind: &'a str },
}

impl<'a> Fingerprint<'a> {
    /// Parses "bound: FIGURE", "WORKLOAD: unknown, KIND" or "WORKLOAD: KIND". Returns `None` without a ": ".
    pub fn parse(stored: &'a str) -> Option<Fingerprint<'a>> {
        let (workload, rest) = stored.split_once(": ")?;
        Some(match (workload, rest.strip_prefix("unknown, ")) {
            ("bound", _) => Fingerprint::Bound { figure: rest },
            (_, Some(kind)) => Fingerprint::Unknown { workload, kind },
            (_, None) => Fingerprint::Fail { workload, kind: rest },
        })
    }
}

impl fmt::Display for Fingerprint<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fingerprint::Bound { figure } => write!(f, "bound: {figure}"),
            Fingerprint::Unknown { workload, kind } => write!(f, "{workload}: unknown, {kind}"),
            Fingerprint::Fail { workload, kind } => write!(f, "{workload}: {kind}"),
        }
    }
}

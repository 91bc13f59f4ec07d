//! Short names of the kinds of problems, for people.
//! The identifiers of the kinds are stored in files and never change; these names may.

use super::kafka::LogAnomaly;
use super::problem_kind::{Fingerprint, ProblemKind};
use super::txn::kind::Kind;

/// Returns the short name of a [kind](super::Problem::kind), such as "not linearizable".
/// An unknown kind is its own name.
pub fn problem_title(kind: &str) -> &str {
    // A kind may carry a detail, as in "invariant: NAME". Only for panics and invariants does the title drop
    // it.
    let (id, detail) = kind.split_once(": ").unwrap_or((kind, ""));
    if let Some(built_in) = ProblemKind::from_id(id)
        && (detail.is_empty() || matches!(built_in, ProblemKind::Panic | ProblemKind::Invariant))
    {
        return title(built_in);
    }
    if let Some(title) = Kind::title_of(kind).or_else(|| LogAnomaly::title_of(kind)) {
        return title;
    }

    match PROGRAM_TITLES.iter().find(|(id, _)| *id == kind) {
        Some((_, title)) => title,
        None => kind,
    }
}

/// Returns a few words that say what fails in the runs with a fingerprint, for the name of a file.
pub fn to_file_title(fingerprint: &str) -> String {
    match Fingerprint::parse(fingerprint) {
        Some(Fingerprint::Bound { figure }) => format!("bound on {figure}"),
        // The name of an invariant says more than the title of its kind.
        Some(Fingerprint::Fail { kind, .. })
            if ProblemKind::from_kind(kind) == Some(ProblemKind::Invariant) =>
        {
            kind.to_owned()
        }
        Some(Fingerprint::Fail { kind, .. } | Fingerprint::Unknown { kind, .. }) => {
            problem_title(kind).to_owned()
        }
        None => "run".to_owned(),
    }
}

/// Returns the identifiers of all kinds of problems that the built-in judges and the simulator report.
pub fn list_problem_kinds() -> Vec<String> {
    let ids = ProblemKind::IDS.iter().copied().chain(LogAnomaly::list_own_names());
    ids.map(str::to_owned).chain(Kind::list_all().map(|kind| kind.to_string())).collect()
}

/// Names for those faults of external programs whose identifiers do not speak for themselves
/// (crates/programs/src/process/violations.rs).
const PROGRAM_TITLES: [(&str, &str); 13] = [
    ("not a message", "stray output"),
    ("blank line", "blank line on stdout"),
    ("not UTF-8", "output not UTF-8"),
    ("wrong type", "wrong type of response"),
    ("wrong shape", "malformed response"),
    ("extra key", "unknown key in a response"),
    ("further key", "malformed message"),
    ("answers nobody", "response without a request"),
    ("late", "response too late"),
    ("refused at start", "invalid output at startup"),
    ("floods", "too much output"),
    ("too long", "line too long"),
    ("takes memory", "too much memory"),
];

fn title(kind: ProblemKind) -> &'static str {
    match kind {
        ProblemKind::Silent | ProblemKind::NoFinalAnswer | ProblemKind::NoMemberList => "no final answer",
        ProblemKind::NoFinalWrite => "no write accepted",
        ProblemKind::Refuses => "node refuses forever",
        ProblemKind::LostRequest => "request lost without a fault",
        ProblemKind::GaveUp => "connection given up without a fault",
        ProblemKind::WrongAnswer => "wrong type of response",
        ProblemKind::Invented => "value invented",
        ProblemKind::NeverShown | ProblemKind::NeverArrived => "value lost",
        ProblemKind::Vanished => "value vanished",
        ProblemKind::ShownTwice => "value duplicated",
        ProblemKind::RejectedButAdded => "rejected value added",
        ProblemKind::Unacceptable => "wrong final sum",
        ProblemKind::Disagree => "final reads disagree",
        ProblemKind::ImpossibleRead => "impossible sum",
        ProblemKind::WrongEcho => "wrong echo",
        ProblemKind::RepeatedId => "id not unique",
        ProblemKind::NoOrder => "not linearizable",
        ProblemKind::Undecided => "undecided",
        ProblemKind::BrokenModel => "broken model",
        ProblemKind::WrittenTwice => "value written twice",
        ProblemKind::Behind => "node lacks messages",
        ProblemKind::InventedCommit => "committed offset invented",
        ProblemKind::PollSkip => "poll skips messages",
        ProblemKind::NonmonotonicPoll => "poll goes back",
        ProblemKind::LiveNodeMissing => "live node not listed",
        ProblemKind::GhostListed => "dead node still listed",
        ProblemKind::OrderDependence => "state depends on the order",
        ProblemKind::ConflictingCommit => "commits conflict",
        ProblemKind::MissingCommit => "node lacks a commit",
        ProblemKind::Undelivered => "message not delivered",
        ProblemKind::OutOfOrder => "message out of order",
        ProblemKind::Corrupted => "bytes corrupted",
        ProblemKind::Panic => "panic",
        ProblemKind::Invariant => "invariant broken",
        ProblemKind::Livelock => "livelock",
        ProblemKind::MaxEvents => "too many events",
        ProblemKind::NotSerializable => "message not serializable",
        ProblemKind::TimerStorm => "too many timers",
        ProblemKind::Interrupted => "interrupted",
        ProblemKind::TooBusy => "machine too busy",
        ProblemKind::ProcessEnded => "node exited",
        ProblemKind::Check => "check",
        ProblemKind::Unspecified => "failed",
        ProblemKind::NothingWasAsked => "nothing was asked",
        ProblemKind::NothingWasAnswered => "nothing was answered",
    }
}

//! What went wrong with the processes of external programs in a run, as data for reports.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::truncate_chars;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::service::Service;
use rumormill_engine::watch::descriptions::format_seconds;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};

use super::Summary;
use super::hang::Hang;
use super::masking::Mask;

/// Maximum length of a line of stderr in a report, in characters.
pub const MAX_STDERR_CHARS: usize = 500;

/// Maximum number of different errors that are kept, because a node may write a different one for each
/// message.
const MAX_ERRORS: usize = 3;

/// The failures and errors of programs in a run. Empty for Rust nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProgramIncidents {
    /// The processes that ended without a fault of the scenario, in order of time.
    pub failures: Vec<ProgramFailure>,
    /// Different errors on stderr that a process survived, such as the stack trace of a handler.
    /// Empty if the run passed.
    pub errors: Vec<ProgramError>,
    /// The logs that explain why a test of servers does not pass. Empty if it passed.
    pub quotes: Vec<LogQuote>,
    /// Whether client programs have sent the requests. Maelstrom cannot make such a run.
    pub has_client_programs: bool,
    /// Whether a server or a node had a child process when the run ended.
    pub has_children: bool,
    /// The names of the checks of a system file that have passed.
    pub passed_checks: Vec<&'static str>,
    /// The types of the requests of a system file's load that have succeeded.
    pub served_types: Vec<String>,
    /// For each check of writes that has failed and has no `of`, the types of the writes that it has covered.
    pub covered_writes: BTreeMap<String, Vec<String>>,
    /// The node of each exit that a fault has excused, with words for that fault, such as "a full disk".
    pub excused_exits: Vec<(NodeId, &'static str)>,
    /// The start and the real end of each stop that lasted longer than its fault, because a server did not
    /// exit.
    pub long_stops: Vec<(Time, Time)>,
    /// The node that no longer answers, if the run fails for that reason.
    pub hang: Option<Hang>,
    /// How the nodes forward values, if that is why the run has lost one.
    pub forwarding: Option<Forwarding>,
    /// The role that gets the requests, if the system has others, too.
    pub served_role: Option<&'static str>,
    /// The kinds of the run's problems that only leave its verdict open, and are no failures.
    pub inconclusive_kinds: Vec<String>,
    /// The steps after which faults began, if the run has failed and its steps were kept.
    #[doc(hidden)]
    pub anchors: Option<Vec<rumormill_engine::sim::script::AnchoredFault>>,
    pub(crate) ignored_output: Option<IgnoredOutput>,
    /// For each kind of problem, what tells this run's problem from others of that kind.
    identities: BTreeMap<String, String>,
    /// For each quote of a check, by its position, the kind of that check's problem.
    quoted_checks: BTreeMap<usize, String>,
    /// For the kind of each check's problem, all wrong writes. The problem names only the first.
    wrong_writes: BTreeMap<String, BTreeSet<WrongWrites>>,
}

/// A message of a program that its receiver ignores, so that a request stays open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IgnoredOutput {
    /// A reply to a client, whose `in_reply_to` is missing or names no open request.
    UnmatchedReply,
    /// A request that this service does not support.
    UnsupportedRequest(Service),
}

/// Records the output that may be why requests of a run stay open.
pub fn set_ignored_output(incidents: &mut ProgramIncidents, output: Option<IgnoredOutput>) {
    incidents.ignored_output = output;
}

/// The writes of one type of request that a check has found to be wrong in one way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WrongWrites {
    /// The identity that the check's problem has if these come first, such as "write is lost".
    pub symptom: &'static str,
    /// The type of the request.
    pub request: String,
}

/// Records the wrong writes behind the problem of this kind. Only the first record for a kind counts.
pub fn set_wrong_writes(incidents: &mut ProgramIncidents, kind: &str, writes: BTreeSet<WrongWrites>) {
    incidents.wrong_writes.entry(kind.to_owned()).or_insert(writes);
}

/// Returns the wrong writes behind a problem. Only a check with `once_in` or `latest_in` has any.
pub fn list_wrong_writes(summary: &Summary, problem: &Problem) -> BTreeSet<WrongWrites> {
    summary.programs.wrong_writes.get(&*problem.kind).cloned().unwrap_or_default()
}

/// Gossip without repairs: each node sends a new value once, to peers that it draws at random.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forwarding {
    /// Number of peers to which a node sends a value.
    pub fanout: usize,
    /// The peers among which each node draws, by index. `None` if it draws among all nodes.
    pub neighbours: Option<Vec<Vec<NodeId>>>,
    /// Number of times that a node sent a value to a peer.
    pub sent: usize,
    /// Number of times that this peer was the one from which the node had got the value.
    pub sent_back: usize,
}

/// The end of the output of a server, a client or a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogQuote {
    /// Words that introduce the lines, such as "The log of n0 ends with".
    pub heading: String,
    /// The lines, without control characters.
    pub lines: Vec<String>,
}

/// A process that ended by itself, or was stopped because it broke a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramFailure {
    /// The node of the process.
    pub node: NodeId,
    /// When the process ended.
    pub at: Time,
    /// How the process ended.
    pub end: ProcessEnd,
    /// Its last lines on stderr, without control characters.
    pub stderr: Vec<String>,
    /// The last line or packet that it was given, truncated, without control characters.
    /// In real time it may not have read that line yet.
    pub last_input: Option<String>,
}

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessEnd {
    /// It exited with this status.
    Exited(i32),
    /// This signal ended it.
    Signaled(i32),
    /// It closed its stdin or stdout, but did not exit.
    ClosedPipes,
    /// It was killed, because it hung or broke another limit.
    Stopped,
}

/// Lines on stderr that look like an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramError {
    /// The node that wrote the lines.
    pub node: NodeId,
    /// When it wrote them. `None` in real time, where they are the end of its stderr.
    pub at: Option<Time>,
    /// The lines, without control characters.
    pub stderr: Vec<String>,
}

impl ProgramFailure {
    /// Formats the end of stderr.
    /// Returns `None` for fewer than two lines, because the problem quotes one line.
    pub fn excerpt(&self) -> Option<String> {
        format_stderr_tail(&format!("{}'s", self.node), &self.stderr)
    }
}

impl ProgramError {
    /// Formats the lines below a heading.
    pub fn excerpt(&self) -> String {
        let heading = match self.at {
            Some(at) => format!("{} wrote to stderr at {}", self.node, format_seconds(at)),
            None => format!("the end of {}'s stderr", self.node),
        };
        format_excerpt(&heading, &self.stderr)
    }
}

/// Formats the last lines on stderr, if there are several. `owner` is a possessive, such as "n0's" or "its".
pub fn format_stderr_tail(owner: &str, lines: &[String]) -> Option<String> {
    if lines.len() <= 1 {
        return None;
    }
    Some(format_excerpt(&format!("the end of {owner} stderr"), lines))
}

fn format_excerpt(heading: &str, lines: &[String]) -> String {
    let lines: Vec<_> = lines.iter().map(|line| truncate_chars(line, MAX_STDERR_CHARS)).collect();
    format!("{heading}:\n  {}", lines.join("\n  "))
}

impl ProgramIncidents {
    /// Adds an error, unless an earlier one has the same last line or `MAX_ERRORS` are already kept.
    pub fn add_error(&mut self, mut error: ProgramError) {
        // A node may repeat an error for each message. Keep only the last occurrence.
        if let Some((last_line, earlier_lines)) = error.stderr.split_last()
            && let Some(previous_occurrence) = earlier_lines.iter().rposition(|line| line == last_line)
        {
            error.stderr.drain(..=previous_occurrence);
        }

        let is_new = self.errors.iter().all(|known| known.stderr.last() != error.stderr.last());
        if is_new && self.errors.len() < MAX_ERRORS {
            self.errors.push(error);
        }
    }

    /// Adds words to the [fingerprint](Summary::fingerprint) of a run whose first problem is of this kind.
    /// Only the first words for a kind count.
    pub fn set_identity(&mut self, kind: &str, words: String) {
        if !words.is_empty() {
            self.identities.entry(kind.to_owned()).or_insert(words);
        }
    }

    /// Returns the words that tell the run's problem of this kind from others of that kind.
    pub fn identity_of(&self, kind: &str) -> Option<&str> {
        self.identities.get(kind).map(String::as_str)
    }

    /// Adds a quote, unless it has no lines.
    pub fn add_quote(&mut self, heading: String, lines: Vec<String>) {
        if !lines.is_empty() {
            self.quotes.push(LogQuote { heading, lines });
        }
    }

    /// Adds a quote that explains only the problem of one check.
    pub fn add_quote_of_check(&mut self, kind: &str, heading: String, lines: Vec<String>) {
        if !lines.is_empty() {
            self.quoted_checks.insert(self.quotes.len(), kind.to_owned());
            self.quotes.push(LogQuote { heading, lines });
        }
    }

    /// Returns the quotes that explain a problem.
    /// A quote that belongs to a check explains only the problem of that check. Every other quote explains
    /// all problems that do not come from checks.
    pub fn quotes_of(&self, problem: &Problem) -> Vec<&LogQuote> {
        let is_check = ProblemKind::of(problem) == Some(ProblemKind::Check);
        let mut quotes = Vec::new();
        for (position, quote) in self.quotes.iter().enumerate() {
            let explains_problem = match self.quoted_checks.get(&position) {
                Some(kind) => *kind == problem.kind,
                None => !is_check,
            };
            if explains_problem {
                quotes.push(quote);
            }
        }
        quotes
    }

    /// Masks every text that may quote a program.
    pub(super) fn mask(&mut self, mask: Mask<'_>) {
        // The pattern names each field, so that a new one is not forgotten.
        let ProgramIncidents {
            failures,
            errors,
            quotes,
            hang,
            identities,
            has_client_programs: _,
            ignored_output: _,
            has_children: _,
            passed_checks: _,
            served_types: _,
            excused_exits: _,
            long_stops: _,
            forwarding: _,
            served_role: _,
            inconclusive_kinds: _,
            anchors: _,
            quoted_checks: _,
            covered_writes: _,
            wrong_writes: _,
        } = self;

        let mut texts: Vec<_> = identities.values_mut().collect();
        for failure in failures {
            texts.extend(failure.stderr.iter_mut().chain(&mut failure.last_input));
        }

        for error in errors {
            texts.extend(&mut error.stderr);
        }

        for quote in quotes {
            texts.extend(quote.lines.iter_mut().chain([&mut quote.heading]));
        }

        for wait in hang.iter_mut().flat_map(|hang| &mut hang.waits) {
            texts.extend([&mut wait.waiter, &mut wait.awaited]);
        }

        for text in texts {
            *text = mask(text);
        }
    }

    /// Formats the quotes of logs, then the stderr of failed processes, then the errors that were survived.
    fn excerpts(&self) -> impl Iterator<Item = String> {
        let tails = self.failures.iter().filter_map(ProgramFailure::excerpt);
        let quotes = self.quotes.iter().map(|quote| format_excerpt(&quote.heading, &quote.lines));
        quotes.chain(tails).chain(self.errors.iter().map(ProgramError::excerpt))
    }
}

impl Summary {
    /// Adds the incidents of programs to a judged run. Their excerpts of stderr become the first stories.
    /// A run that has passed keeps no errors and no quotes.
    #[doc(hidden)]
    pub fn set_programs(&mut self, mut programs: ProgramIncidents) {
        if self.verdict == Verdict::Pass {
            programs.errors.clear();
            programs.quotes.clear();
        }
        self.stories.splice(..0, programs.excerpts());
        self.programs = programs;
    }
}

//! Histories that were recorded elsewhere: reads their operations from a text, and judges them with the
//! judges of runs.
//!
//! `syntax` and `log_lines` find the entries of a text, `pairing` makes operations of them, and `order` puts
//! those in order. `trace` reads our own traces. None of these knows a workload: `requests` translates the
//! operations, and `judging` decides. No module here opens a file. What is ignored or assumed gets a warning
//! or a note, and what is ambiguous is an error.

use std::fmt;
use std::rc::Rc;

use rumormill_engine::watch::trace_reader::is_trace;
use rumormill_engine::workload::{HistoryIndex, Outcome, Phase};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::truncate_chars;
use rumormill_node::id::{ClientId, Members, NodeId};
use rumormill_node::time::Time;
use rumormill_node::value::Value;

mod edn;
mod entry;
mod judging;
mod log_lines;
mod names;
mod naming;
mod numbers;
mod order;
mod pairing;
mod requests;
mod size;
mod syntax;
mod trace;

pub(crate) use judging::{Judgement, Settings, WorkloadKind};
use names::Names;
pub(crate) use names::Rename;
pub(crate) use numbers::normalize_numbers;
use pairing::Pairing;
pub(crate) use size::check_size;
use trace::Trace;

/// Maximum size of a history, in bytes, also after unpacking.
pub(crate) const MAX_BYTES: u64 = 1 << 30;
/// Maximum number of operations of a history.
const MAX_OPERATIONS: usize = 5_000_000;
/// Maximum length of a quotation from the file, in characters.
const MAX_QUOTED_CHARS: usize = 60;
/// Maximum number of keys that a message names.
const MAX_QUOTED_KEYS: usize = 8;

/// The operations of a file, before any workload has given them a meaning.
pub(crate) struct History<'a> {
    /// In the order of invocation.
    operations: Vec<Operation>,
    /// The nodes that got a request.
    pub(crate) members: Members,
    /// The time of the last event.
    ended: Time,
    pub(crate) clock: Clock,
    pub(crate) naming: Naming,
    pub(crate) client_count: usize,
    pub(crate) nemesis: Vec<NemesisEntry>,
    /// What the reader had to skip or to assume, one sentence each.
    pub(crate) warnings: Vec<String>,
    /// How the entries were ordered, if their times, their indices and the file disagree.
    pub(crate) order_note: Option<String>,
    /// Whether the events happened in the order of the file.
    pub(crate) is_in_order: bool,
    /// The sentence that names the ignored keys. It is also a warning.
    ignored_keys: Option<String>,
    trace: Option<Trace<'a>>,
}

/// An invocation with its completion. Values are JSON texts.
struct Operation {
    /// The number by which evidence refers to it.
    number: usize,
    client: ClientId,
    node: NodeId,
    function: Rc<str>,
    key: Option<Value>,
    /// The value of the invocation, if it has one. In a trace, the body of the request.
    argument: Option<Box<str>>,
    outcome: Outcome<Box<str>>,
    phase: Phase,
    invoked: HistoryIndex,
    completed: HistoryIndex,
    /// Where it was invoked, and where it completed. Unknown in a trace.
    places: [Option<Place>; 2],
}

/// What the times of a history stand for. Judges use only the order of events, and times only in their texts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clock {
    /// The times of the file.
    Recorded,
    /// Second N is line N.
    Lines,
    /// Second N is the Nth invocation or completion.
    Events,
}

/// What the nodes and the clients of a history stand for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Naming {
    /// Whether the file names nodes. If not, each client gets a node with its own number.
    pub(crate) has_nodes: bool,
    /// What the nodes stand for whose names are not those of the file.
    pub(crate) nodes: IndexMap<NodeId, String>,
    /// The names of the clients by their numbers.
    /// Empty if the file has small numbers for them, which are kept.
    pub(crate) clients: Vec<String>,
}

/// An entry of Jepsen's nemesis, which injects faults.
pub(crate) struct NemesisEntry {
    pub(crate) place: Place,
    /// Its function and the start of its value.
    pub(crate) text: String,
}

/// The position of an entry in its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    /// The line on which the entry begins, from 1.
    pub(crate) line: u32,
    /// Its position among the entries that begin on this line, from 1.
    pub(crate) entry: u32,
}

impl Place {
    fn at_line(line: usize) -> Place {
        Place { line: u32::try_from(line).unwrap_or(u32::MAX), entry: 1 }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.entry {
            1 => write!(f, "line {}", self.line),
            entry => write!(f, "entry {entry} of line {}", self.line),
        }
    }
}

/// Why a history cannot be judged. The message does not name the file.
#[derive(Debug)]
pub(crate) struct HistoryError {
    place: Option<Place>,
    text: String,
}

impl HistoryError {
    fn at(place: Place, text: impl Into<String>) -> HistoryError {
        HistoryError { place: Some(place), text: text.into() }
    }

    fn new(text: impl Into<String>) -> HistoryError {
        HistoryError { place: None, text: text.into() }
    }

    fn with_advice(self, advice: &str) -> HistoryError {
        HistoryError { text: format!("{}. {advice}", self.text), ..self }
    }
}

impl fmt::Display for HistoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.place {
            Some(place) => write!(f, "{place}: {}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

/// The number of operations by their outcome.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub(crate) struct Counts {
    pub(crate) ok: u64,
    pub(crate) fail: u64,
    pub(crate) info: u64,
    pub(crate) unfinished: u64,
}

impl Counts {
    pub(crate) fn total(self) -> u64 {
        self.ok + self.fail + self.info + self.unfinished
    }
}

impl<'a> History<'a> {
    /// Reads a history in any of its forms. Lines must end with `\n`.
    pub(crate) fn read(text: &'a str, renames: &[Rename]) -> Result<History<'a>, HistoryError> {
        let start = syntax::find_start(text);
        let names = Names(renames);
        let mut pairing = Pairing::default();
        match start {
            Some(start)
                if text[start.offset..].starts_with("{\"trace\"") && is_trace(&text[start.offset..]) =>
            {
                return trace::read(&text[start.offset..]);
            }
            // A log also has maps, such as the settings of the test.
            Some(start) if start.title.is_none() || !log_lines::has_operations(text) => {
                pairing = syntax::read(text, start, names)?;
            }
            _ if log_lines::has_operations(text) => log_lines::read(text, names, &mut pairing)?,
            _ if text.trim().is_empty() => {}
            _ => {
                return Err(HistoryError::new(
                    "this is not a history: no line has a map of EDN, an object of JSON, or an operation of Jepsen's log. \
                     `rumormill judge --help` shows the forms",
                ));
            }
        }

        let mut history = pairing.finish()?;
        history.warnings.extend(names.describe_unused());
        Ok(history)
    }

    pub(crate) fn count_outcomes(&self) -> Counts {
        let mut counts = Counts::default();
        for operation in &self.operations {
            match operation.outcome {
                Outcome::Ok(_) => counts.ok += 1,
                Outcome::Fail(_) => counts.fail += 1,
                Outcome::Info(_) => counts.info += 1,
                Outcome::Open => counts.unfinished += 1,
            }
        }
        counts
    }

    /// Returns where the operation with this number was invoked, and where it completed.
    pub(crate) fn places_of(&self, number: usize) -> [Option<Place>; 2] {
        let operation = self.operations.get(number).filter(|operation| operation.number == number);
        operation.map_or([None; 2], |operation| operation.places)
    }
}

fn quote(text: &str) -> String {
    format!("`{}`", truncate_chars(text.trim(), MAX_QUOTED_CHARS))
}

/// Lists the first few of some keys.
fn quote_keys<'a>(keys: impl Iterator<Item = &'a str>) -> String {
    let mut quoted: Vec<String> = keys.take(MAX_QUOTED_KEYS + 1).map(quote).collect();
    if let Some(excess) = quoted.get_mut(MAX_QUOTED_KEYS) {
        "and more".clone_into(excess);
    }
    quoted.join(", ")
}

/// Returns the message of a JSON error without its position, which refers to a part of the file or to
/// converted text.
fn describe_json_error(error: &serde_json::Error) -> String {
    let position = format!(" at line {} column {}", error.line(), error.column());
    error.to_string().trim_end_matches(&position).to_owned()
}

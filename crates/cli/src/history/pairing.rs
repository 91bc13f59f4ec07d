//! Makes operations of entries: a completion belongs to the last invocation of its process.

use std::rc::Rc;

use rumormill_engine::workload::{HistoryIndex, Outcome, Phase, Reason};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::id::{ClientId, Members, NodeId, NodeSet};
use rumormill_node::node::{ErrorCode, Rejection};
use rumormill_node::time::Time;
use rumormill_node::value::Value;

use super::entry::Entry;
use super::names::{EntryType, Field, READS};
use super::naming::{NO_NODE, assign_numbers};
use super::numbers::{Attos, normalize_numbers};
use super::order::{Event, Side, put_in_order, resolve_disorder, sort_by_time};
use super::size::describe_operation_limit;
use super::{
    History, HistoryError, MAX_OPERATIONS, MAX_QUOTED_CHARS, MAX_QUOTED_KEYS, NemesisEntry, Operation, Place,
    quote, quote_keys,
};

/// A history whose entries are still being read.
#[derive(Default)]
pub(super) struct Pairing {
    /// In the order of the file. Their clients are indices into `processes`, and their nodes into `nodes`.
    operations: Vec<Operation>,
    events: Vec<Event>,
    /// Each process with the index of its open operation.
    processes: IndexMap<String, Option<usize>>,
    functions: IndexSet<Rc<str>>,
    nemesis: Vec<NemesisEntry>,
    nodes: IndexSet<String>,
    pub(super) is_in_order_of_indices: bool,
    has_invocations: bool,
    has_intervals: bool,
    /// The first operation that has neither an invocation nor a start.
    first_without_start: Option<Place>,
    /// The first operation whose process invoked another one before it had completed.
    first_abandoned: Option<Place>,
    /// The first operation that has an error, but no outcome.
    first_with_only_error: Option<Place>,
    /// The first read that is ok but has no value, with the unknown keys of its entry.
    first_read_without_value: Option<(Place, String)>,
    has_read_with_value: bool,
    /// The first few keys that have had no effect.
    ignored_keys: IndexSet<String>,
    /// The lines that are no entries.
    skipped: Vec<Place>,
    /// The last line, if the file ends in its entry.
    cut_line: Option<Place>,
}

impl Pairing {
    pub(super) fn skip_line(&mut self, place: Place) {
        self.skipped.push(place);
    }

    pub(super) fn skip_cut_line(&mut self, place: Place) {
        self.cut_line = Some(place);
    }

    pub(super) fn ignore_keys<'a>(&mut self, keys: impl Iterator<Item = &'a str>) {
        for key in keys {
            if self.ignored_keys.len() <= MAX_QUOTED_KEYS && !self.ignored_keys.contains(key) {
                self.ignored_keys.insert(key.to_owned());
            }
        }
    }

    pub(super) fn add(&mut self, place: Place, entry: &Entry<'_>) -> Result<(), HistoryError> {
        if entry.is_of_nemesis() {
            let value = entry.get(Field::Value).filter(|value| *value != "null").unwrap_or_default();
            let text = format!("{} {value}", entry.function().unwrap_or_default());
            let text = truncate_chars(text.trim(), MAX_QUOTED_CHARS).into_owned();
            self.nemesis.push(NemesisEntry { place, text });
            return Ok(());
        }

        self.add_of_client(place, entry).map_err(|text| HistoryError::at(place, text))?;
        self.ignore_keys(entry.ignored_keys());
        Ok(())
    }

    fn add_of_client(&mut self, place: Place, entry: &Entry<'_>) -> Result<(), String> {
        let entry_type = entry.entry_type()?;
        let Some(process) = entry.name(Field::Process) else {
            let advice = match quote_keys(entry.unknown_keys()) {
                keys if keys.is_empty() => String::new(),
                keys => format!(" If one of its keys is that ({keys}), add --rename KEY=client."),
            };
            return Err(format!(
                "this entry has no `process` or `client`.{advice} `rumormill judge --help` shows the forms of a history"
            ));
        };

        let client = match self.processes.get_index_of(&*process) {
            Some(client) => client,
            None => self.processes.insert_full(process.into_owned(), None).0,
        };

        match (entry_type, self.processes[client].take()) {
            (Some(EntryType::Invoke), open) => {
                self.first_abandoned =
                    self.first_abandoned.or(open.and_then(|open| self.operations[open].places[0]));
                self.has_invocations = true;
                self.processes[client] = Some(self.invoke(place, client, entry, entry.time())?);
                Ok(())
            }
            (Some(entry_type), Some(open)) => self.complete(place, open, entry_type, entry, entry.time()),
            (None, Some(_)) => Err("this entry has no `type`, such as ok".to_owned()),
            (entry_type, None) => self.add_whole(place, client, entry_type, entry),
        }
    }

    /// Adds an operation that has only one entry.
    fn add_whole(
        &mut self,
        place: Place,
        client: usize,
        entry_type: Option<EntryType>,
        entry: &Entry<'_>,
    ) -> Result<(), String> {
        let [start, end] = entry.interval()?;
        if start.is_none() {
            self.first_without_start.get_or_insert(place);
        }

        self.has_intervals |= start.is_some();
        let operation = self.invoke(place, client, entry, start.or_else(|| entry.time()))?;
        let entry_type = match (entry_type, start, end) {
            (_, Some(start), Some(end)) if end < start => {
                return Err("this operation ends before it starts".to_owned());
            }
            (Some(EntryType::Ok), Some(_), None) => {
                return Err("this operation is ok, but has no `end`".to_owned());
            }
            (None, Some(_), None) => {
                // An operation that is not finished may have an error that says why.
                entry.error();
                return Ok(());
            }
            (Some(entry_type), ..) => entry_type,
            (None, ..) => {
                let implied = entry.implied_type(&self.operations[operation].function)?;
                if implied == Some(EntryType::Info) {
                    self.first_with_only_error.get_or_insert(place);
                }
                implied.unwrap_or(EntryType::Ok)
            }
        };

        self.complete(place, operation, entry_type, entry, end.or(start).or_else(|| entry.time()))
    }

    fn invoke(
        &mut self,
        place: Place,
        client: usize,
        entry: &Entry<'_>,
        time: Option<Attos>,
    ) -> Result<usize, String> {
        let number = self.operations.len();
        if number == MAX_OPERATIONS {
            return Err(describe_operation_limit());
        }

        let name = entry.function().unwrap_or("txn".into());
        let function = self.functions.get(&*name).cloned().unwrap_or_else(|| Rc::from(&*name));
        self.functions.insert(Rc::clone(&function));
        let unordered = HistoryIndex { index: 0, at: Time::ZERO };
        self.operations.push(Operation {
            number,
            client: ClientId(client as u32),
            node: NO_NODE,
            argument: entry.argument(&function),
            function,
            key: None,
            outcome: Outcome::Open,
            phase: Phase::Storm,
            invoked: unordered,
            completed: unordered,
            places: [Some(place), None],
        });

        self.events.push(Event { operation: number, side: Side::Start, time, place });
        self.add_details(number, entry).map(|()| number)
    }

    /// Takes what both the invocation and the completion may say about an operation.
    /// The node of the completion is the one that answered.
    fn add_details(&mut self, number: usize, entry: &Entry<'_>) -> Result<(), String> {
        let operation = &mut self.operations[number];
        if let Some(key) = entry.get(Field::Key) {
            let key = Value::parse(&normalize_numbers(key)).map_err(|error| format!("the key is {error}"))?;
            if *operation.key.get_or_insert_with(|| key.clone()) != key {
                return Err("this entry has another `key` than its invocation".to_owned());
            }
        }

        if let Some(node) = entry.name(Field::Node) {
            let index = self.nodes.get_index_of(&*node);
            operation.node = NodeId(index.unwrap_or_else(|| self.nodes.insert_full(node.into()).0) as u32);
        }

        if entry.is_final() {
            operation.phase = Phase::Final;
        }
        Ok(())
    }

    fn complete(
        &mut self,
        place: Place,
        number: usize,
        entry_type: EntryType,
        entry: &Entry<'_>,
        time: Option<Attos>,
    ) -> Result<(), String> {
        let operation = &mut self.operations[number];
        if let Some(function) = entry.function().filter(|function| **function != *operation.function)
            && let Some(invoked) = operation.places[0]
        {
            let completed = quote(&function);
            let open = quote(&operation.function);
            return Err(format!(
                "this entry completes {completed}, but its process has invoked {open} in {invoked}"
            ));
        }

        let function = &*operation.function;
        let is_whole = operation.places[0] == Some(place);
        let is_denied = is_whole && entry_type == EntryType::Ok && entry.is_denied(function);
        let entry_type = if is_denied { EntryType::Fail } else { entry_type };

        // A completion may repeat its argument.
        // Only if it is ok do its values matter, and only if it is not does its error.
        let unneeded: &[Field] = match entry_type {
            EntryType::Ok if entry.has_empty_error() => &[Field::Error],
            EntryType::Ok => &[],
            EntryType::Fail | EntryType::Info | EntryType::Invoke => {
                &[Field::Value, Field::Result, Field::Error]
            }
        };

        for field in
            unneeded.iter().chain(if is_whole { &[][..] } else { &[Field::Value, Field::From, Field::To] })
        {
            entry.get(*field);
        }

        operation.outcome = match entry_type {
            EntryType::Ok => {
                // In Jepsen's form, the value of a completion is the response.
                let first = if is_whole || function == "echo" { Field::Result } else { Field::Value };
                let response = entry.response(function, first);
                if READS.contains(&function) {
                    self.has_read_with_value |= response.is_some();
                    if response.is_none() && self.first_read_without_value.is_none() {
                        self.first_read_without_value = Some((place, quote_keys(entry.unknown_keys())));
                    }
                }

                Outcome::Ok(response.unwrap_or("null".into()))
            }
            EntryType::Fail => {
                let text =
                    truncate_chars(&entry.error().unwrap_or("failed".into()), MAX_QUOTED_CHARS).into_owned();
                // An unknown error says nothing about the state.
                let code = entry.error_code().unwrap_or(ErrorCode::Abort);
                Outcome::Fail(Reason::Rejected(Rejection { code, text }))
            }
            EntryType::Info | EntryType::Invoke => Outcome::Info(Reason::TimedOut),
        };

        operation.places[1] = Some(place);
        self.events.push(Event { operation: number, side: Side::End, time, place });
        if is_whole { Ok(()) } else { self.add_details(number, entry) }
    }

    pub(super) fn finish(self) -> Result<History<'static>, HistoryError> {
        let ignored_keys = self.describe_ignored_keys();
        let mut warnings: Vec<_> = ignored_keys.clone().into_iter().collect();
        warnings.extend(
            self.cut_line.map(|place| format!("{place} was skipped, because the file is cut off in it")),
        );

        warnings.extend(self.check_starts()?);
        warnings.extend(self.check_values_of_reads()?);
        warnings.extend(self.first_abandoned.map(|place| {
            format!("the operation of {place} has no completion, although its process goes on. Its outcome counts as unknown")
        }));

        warnings.extend(self.first_with_only_error.map(|place| {
            format!(
                "the operation of {place} has an `error`, but no `outcome`. Such an outcome counts as unknown"
            )
        }));

        warnings.extend(self.describe_missing_key());
        warnings.extend(self.describe_skipped());
        let Pairing { mut operations, mut events, processes, nodes, nemesis, .. } = self;
        let order_note = if self.has_intervals {
            sort_by_time(&mut events, &operations);
            None
        } else {
            resolve_disorder(&mut events, &operations, self.is_in_order_of_indices)
        };

        let (clock, ended) = put_in_order(&mut operations, &events)?;
        let client_count = processes.len();
        let naming = assign_numbers(&mut operations, processes.into_keys().collect(), &nodes);
        let members = to_members(operations.iter().map(|operation| operation.node));
        Ok(History {
            operations,
            members,
            ended,
            clock,
            naming,
            client_count,
            nemesis,
            warnings,
            order_note,
            is_in_order: events.is_sorted_by_key(|event| event.place),
            ignored_keys,
            trace: None,
        })
    }

    fn describe_ignored_keys(&self) -> Option<String> {
        let keys = quote_keys(self.ignored_keys.iter().map(String::as_str));
        let subject = match self.ignored_keys.len() {
            0 => return None,
            1 => format!("the key {keys} is"),
            _ => format!("the keys {keys} are"),
        };
        Some(format!(
            "{subject} ignored; --rename KEY=OURS gives a key a meaning, and --rename KEY= drops it"
        ))
    }

    /// Returns a warning if a read has no value, or an error if the values of all reads may be under an
    /// unknown key.
    fn check_values_of_reads(&self) -> Result<Option<String>, HistoryError> {
        let Some((place, keys)) = &self.first_read_without_value else { return Ok(None) };
        if self.has_read_with_value || keys.is_empty() {
            return Ok(Some(format!("the read of {place} has no value. Such a read counts as one of null")));
        }
        let text =
            format!("this read has no value. If one of its keys has it ({keys}), add --rename KEY=result");
        Err(HistoryError::at(*place, text))
    }

    /// Returns an error if only some operations have a start, and a warning if none has.
    fn check_starts(&self) -> Result<Option<String>, HistoryError> {
        let untimed = || self.events.iter().find(|event| event.time.is_none()).map(|event| event.place);
        if self.has_intervals
            && let Some(place) = self.first_without_start.or_else(untimed)
        {
            return Err(HistoryError::at(place, "this operation has no `start`, although others have one"));
        }

        let Some(place) = self.first_without_start else { return Ok(None) };
        if !self.has_invocations {
            let text = "no operation has an invocation or a `start`, so each is taken to begin after the previous one has ended";
            return Ok(Some(text.to_owned()));
        }

        let cause = match self.skipped.iter().rfind(|skipped| **skipped < place) {
            Some(skipped) => format!("It may be in {skipped}, which is damaged or not an operation"),
            None => "An entry is missing, or the entries are out of order".to_owned(),
        };

        Err(HistoryError::at(
            place,
            format!("this entry completes an operation that its process has not invoked. {cause}"),
        ))
    }

    fn describe_missing_key(&self) -> Option<String> {
        self.operations.iter().find(|operation| operation.key.is_some())?;
        let place = self.operations.iter().find(|operation| operation.key.is_none())?.places[0]?;
        Some(format!(
            "the operation of {place} has no `key`, although others have one. It counts for the key 0"
        ))
    }

    fn describe_skipped(&self) -> Option<String> {
        // A damaged line is more likely among the operations than before them.
        let first_entry = self.events.first().map(|event| event.place);
        let example =
            self.skipped.iter().find(|place| Some(**place) > first_entry).or(self.skipped.first())?;
        Some(match self.skipped.len() {
            1 => format!("{example} was skipped, because it is not an operation"),
            count => format!(
                "{} were skipped, because they are not operations, such as {example}",
                format_count(count as u64, "line")
            ),
        })
    }
}

/// Returns a cluster that consists of these nodes, or of n0 if there are none.
pub(super) fn to_members(nodes: impl Iterator<Item = NodeId>) -> Members {
    let nodes: IndexSet<NodeId> = nodes.collect();
    let Some(last) = nodes.iter().max() else { return Members::all(1) };
    let absent = (0..last.0).map(NodeId).filter(|node| !nodes.contains(node));
    Members::all(last.0 + 1).without(&NodeSet::from_nodes(absent))
}

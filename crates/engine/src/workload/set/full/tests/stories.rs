//! Stories: histories written as text, for tests of the judges for sets.

use super::*;
use crate::base::id::{ClientId, NodeSet};
use crate::node::{ErrorCode, Rejection};
use crate::workload::{Entry, FaultLog, FaultPeriod, Outcome, Reason};

/// Parses a history with one event per line:
///
/// ```text
/// 10ms add 1 n0 ok 12ms             or: info 5.01s, rejected 11ms, fail 11ms, open 10ms
/// 10ms has 1 n0                     from now on the node has the value
/// 15ms wipe n0                      or: crash, gone
/// 20ms read n1 ok 21ms [1 2]        or: fail 5.02s
/// 30s read n1 ok 30s [1 2] final
/// ```
///
/// Events at the same time happen in the order of the lines.
#[derive(Default)]
pub struct SetStory {
    pub entries: Vec<Entry<SetRequest, ValueList>>,
    pub holders: Vec<(Time, NodeId, Value)>,
    pub wipes: Vec<(NodeId, Time)>,
    pub crashes: Vec<(NodeId, Time)>,
    gone: GoneNodes,
    grace: Option<Span>,
}

#[derive(Debug, Default)]
struct GoneNodes(Vec<(NodeId, Time)>);

impl FaultLog for GoneNodes {
    fn periods(&self) -> Vec<FaultPeriod> {
        Vec::new()
    }

    fn gone(&self) -> Vec<(NodeId, Time)> {
        self.0.clone()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetRequest {
    Add(Value),
    Read,
}

pub fn story(text: &str) -> SetStory {
    let mut story = SetStory::default();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        story.parse_line(line);
    }

    let stamps = story.entries.iter_mut().flat_map(|entry| [&mut entry.invoked, &mut entry.completed]);
    let mut stamps: Vec<&mut HistoryIndex> = stamps.collect();
    stamps.sort_by_key(|stamp| stamp.at);
    for (index, stamp) in (0..).zip(stamps) {
        stamp.index = index;
    }
    story
}

impl SetStory {
    /// Converts the story to the history of a workload, given its request and response for an add and for a
    /// read.
    pub fn history<Q: Clone, A: Clone>(
        &self,
        (add, add_ok): (impl Fn(Value) -> Q, A),
        (read, read_ok): (Q, impl Fn(ValueList) -> A),
    ) -> Vec<Entry<Q, A>> {
        let entries = self.entries.iter().cloned().map(|entry| {
            let Entry { client, node, request, phase, invoked, completed, outcome } = entry;
            let outcome = match outcome {
                Outcome::Ok(values) if request == SetRequest::Read => Outcome::Ok(read_ok(values)),
                Outcome::Ok(_) => Outcome::Ok(add_ok.clone()),
                Outcome::Fail(reason) => Outcome::Fail(reason),
                Outcome::Info(reason) => Outcome::Info(reason),
                Outcome::Open => Outcome::Open,
            };

            let request = if let SetRequest::Add(value) = request { add(value) } else { read.clone() };
            Entry { client, node, request, phase, invoked, completed, outcome }
        });
        entries.collect()
    }

    /// Returns what a judge knows about the run in addition to the history.
    pub fn run_context<'a>(&'a self, members: &'a Members) -> RunContext<'a> {
        RunContext {
            wipes: &self.wipes,
            crashes: &self.crashes,
            grace: self.grace,
            fault_log: &self.gone,
            ..RunContext::new(members)
        }
    }

    pub fn gone_nodes(&self) -> NodeSet {
        NodeSet::from_nodes(self.gone.0.iter().map(|(node, _)| *node))
    }

    fn parse_line(&mut self, line: &str) {
        let (line, phase) = match line.strip_suffix(" final") {
            Some(line) => (line, Phase::Final),
            None => (line, Phase::Storm),
        };
        let words: Vec<&str> = line.split([' ', '[', ']']).filter(|word| !word.is_empty()).collect();

        match words[..] {
            [at, "has", value, node] => self.holders.push((time(at), parse_node(node), parse_value(value))),
            [at, "wipe", node] => self.wipes.push((parse_node(node), time(at))),
            [at, "crash", node] => self.crashes.push((parse_node(node), time(at))),
            [at, "gone", node] => self.gone.0.push((parse_node(node), time(at))),
            ["grace", length] => self.grace = Some(length.parse().unwrap()),
            [from, "add", value, node, status, until] => {
                let outcome = outcome(status, ValueList::default());
                let request = SetRequest::Add(parse_value(value));
                self.push_entry(request, parse_node(node), phase, (from, until), outcome);
            }
            [from, "read", node, status, until, ref values @ ..] => {
                let outcome = outcome(status, values.iter().copied().map(parse_value).collect());
                self.push_entry(SetRequest::Read, parse_node(node), phase, (from, until), outcome);
            }
            _ => panic!("unknown event in a story: {line}"),
        }
    }

    fn push_entry(
        &mut self,
        request: SetRequest,
        node: NodeId,
        phase: Phase,
        (from, until): (&str, &str),
        outcome: Outcome<ValueList>,
    ) {
        let stamp = |at| HistoryIndex { index: 0, at: time(at) };
        let invoked = stamp(from);
        let completed = stamp(until);
        assert!(invoked.at <= completed.at, "an operation ends after it begins: {from}, {until}");
        let client = ClientId(0);
        self.entries.push(Entry { client, node, request, phase, invoked, completed, outcome });
    }

    pub(super) fn adds(&self) -> Vec<Add<'_>> {
        let adds = self.entries.iter().filter_map(|entry| match &entry.request {
            SetRequest::Add(value) => {
                let acknowledged = matches!(entry.outcome, Outcome::Ok(_)).then_some(entry.completed);
                Some(Add { value, node: entry.node, invoked: entry.invoked, acknowledged })
            }
            SetRequest::Read => None,
        });
        adds.collect()
    }

    pub(super) fn reads(&self) -> Vec<Read<'_>> {
        let reads =
            self.entries.iter().filter(|entry| entry.request == SetRequest::Read).filter_map(|entry| {
                let Entry { node, phase, invoked, completed, outcome: Outcome::Ok(ref values), .. } = *entry
                else {
                    return None;
                };
                Some(Read { node, phase, invoked, completed, values })
            });
        reads.collect()
    }

    pub(super) fn first_two(&self, value: &Value) -> Option<FirstTwo> {
        let mut holders = self.holders.iter().filter(|(_, _, other)| other == value);
        let &(at, first, _) = holders.next()?;
        let second = holders.find(|(_, node, _)| *node != first).map(|(at, _, _)| *at);
        Some(FirstTwo { first: (first, at), second })
    }
}

fn outcome(status: &str, values: ValueList) -> Outcome<ValueList> {
    match status {
        "ok" => Outcome::Ok(values),
        "fail" => Outcome::Fail(Reason::TimedOut),
        "info" => Outcome::Info(Reason::TimedOut),
        "rejected" => {
            let code = ErrorCode::TemporarilyUnavailable;
            let text = "busy".to_owned();
            Outcome::Fail(Reason::Rejected(Rejection { code, text }))
        }
        "open" => Outcome::Open,
        _ => panic!("unknown outcome in a story: {status}"),
    }
}

pub(super) fn time(text: &str) -> Time {
    text.parse().unwrap()
}

fn parse_node(name: &str) -> NodeId {
    name.parse().unwrap()
}

fn parse_value(text: &str) -> Value {
    Value::parse(text).unwrap()
}

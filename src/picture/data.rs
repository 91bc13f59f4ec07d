//! The data of a run's page: what its scripts (`script/`) draw.
//!
//! `run` is a JSON object, the struct [`PageData`]. `columns` and `bodies` are lists of numbers and texts, packed as `columns.rs` describes.
//! `docs/page-data.md` describes every key and column.

use serde::Serialize;

use super::columns::{ColumnHeader, Columns};
use super::initial_view::InitialView;
use super::moments::{moments, without_index};
use super::node_order::{areas, groups, sorted_by_partition};
use super::periods::periods;
use super::report_data::ReportData;
use super::send_times::add_send_times;
use super::{RunView, page};
use crate::base::id::NodeSet;
use crate::base::time::{Span, Time};
use crate::base::topology::Topology;
use crate::sim::Cause;
use crate::watch::descriptions;
use crate::watch::recording::spread::ValueSpread;
use crate::watch::recording::{
    Lifecycle, Message, Outcome, RecordedFault, Recording, UpdateKind, ValueUpdate,
};

/// The JSON part of the data: everything that is not stored in columns, and the list of the columns.
#[derive(Serialize)]
struct PageData<'a> {
    format: u32,
    /// `None` for a trace that ends before the run was judged.
    report: Option<ReportData<'a>>,
    shows: Subject,
    /// Length of a time unit, in nanoseconds.
    unit: u64,
    end: u64,
    nodes: u32,
    absent: Vec<u32>,
    topology: Option<Topology>,
    kinds: Vec<&'a str>,
    timers: Vec<&'a str>,
    events: Vec<&'a str>,
    functions: Vec<&'a str>,
    faults: Vec<Band>,
    /// The regions of the cluster or the sides of its longest partition, each with its name and with ranges of nodes.
    areas: Vec<(String, Vec<[u32; 2]>)>,
    /// Time after its acknowledgement from which a value counts as old.
    patience: u64,
    /// Probability that the run still fails if everything random is redrawn from a given time on.
    why: Vec<(u64, f64)>,
    /// Nodes in the order of the groups of the longest partition. `None` if that is the order of their numbers.
    order: Option<Vec<u32>>,
    /// The key moments of the run.
    moments: Vec<MomentJson>,
    /// Initial view of the page.
    open: InitialView,
    columns: Vec<ColumnHeader>,
    bodies: Bodies,
}

/// What the drawings of a run are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Subject {
    /// Values that spread from node to node.
    Values,
    /// The members of the cluster, and which of them others believe to be alive.
    Members,
    /// Requests of clients and their answers.
    Requests,
}

/// A fault, shown as a band.
#[derive(Serialize)]
struct Band {
    from: u64,
    until: u64,
    words: String,
    cuts: bool,
    /// The groups of a partition, each as ranges of nodes.
    groups: Option<Vec<Vec<[u32; 2]>>>,
}

/// A moment of the run, with its description.
#[derive(Serialize)]
struct MomentJson {
    at: u64,
    text: String,
}

/// Descriptions of the columns with the bodies of messages, requests and responses.
#[derive(Serialize)]
struct Bodies {
    /// Index of the first message whose body is stored.
    first: usize,
    columns: Vec<ColumnHeader>,
}

/// The version of the data format.
const FORMAT: u32 = 1;

/// Maximum number of nodes of a drawing with the links between neighbours.
const MAX_LINKED_NODES: u32 = 400;

/// Maximum size of the texts of all requests, and of all responses, in bytes.
const MAX_BODY_BYTES: usize = 1 << 19;

/// Converts times to the page's time unit, and delta-encodes them.
pub(super) struct TimeEncoder {
    unit: u64,
    last: u64,
}

impl TimeEncoder {
    /// Creates an encoder with a time unit of `unit` nanoseconds. The first delta is relative to time 0.
    pub(super) fn new(unit: u64) -> TimeEncoder {
        TimeEncoder { unit, last: 0 }
    }

    pub(super) fn at(&self, at: Time) -> u64 {
        at.as_nanos() / self.unit
    }

    fn delta(&mut self, time: Time) -> u64 {
        let now = self.at(time);
        now - std::mem::replace(&mut self.last, now)
    }
}

/// Returns the data parts of the page, each with its name and its text.
pub(super) fn data(
    view: &RunView<'_>,
    subject: Subject,
    topology: Option<Topology>,
    value: Option<usize>,
    cursor: Option<Time>,
    report: Option<ReportData<'_>>,
) -> [(&'static str, String); 3] {
    let run = view.run;
    let unit = unit(run);
    let clock = || TimeEncoder::new(unit);
    let mut columns = Columns::default();
    add_messages(&mut columns, run, &clock);
    add_send_times(&mut columns, run, &clock());
    add_updates(&mut columns, run, &clock);
    add_node_events(&mut columns, view, &clock);
    add_operations(&mut columns, run, &clock);
    add_values(&mut columns, view, &clock());
    let periods = periods(view);
    let mut periods_clock = clock();
    columns.numbers("p_at", periods.iter().map(|period| periods_clock.delta(period.from)));
    columns.numbers("p_for", periods.iter().map(|period| clock().at(period.until) - clock().at(period.from)));
    columns.numbers("p_node", periods.iter().map(|period| period.node.0.into()));
    columns.numbers("p_what", periods.iter().map(|period| period.kind as u64));
    columns.numbers("p_count", periods.iter().map(|period| period.count.into()));
    add_links(&mut columns, view, topology);
    columns.lines("values", &lines(run.values.iter().map(String::as_str), usize::MAX));
    let (headers, packed) = columns.pack();
    let mut bodies = Columns::default();
    bodies.lines("messages", &run.bodies.lines);
    bodies.lines("requests", &lines(run.operations.iter().map(|op| &*op.request), MAX_BODY_BYTES));
    bodies.lines("answers", &lines(run.operations.iter().map(|op| &*op.answer), MAX_BODY_BYTES));
    let (body_headers, packed_bodies) = bodies.pack();
    let at = |at| clock().at(at);
    let absent = (0..view.members.id_count()).filter(|node| !view.members.contains(crate::NodeId(*node)));
    let order: Vec<u32> = sorted_by_partition(run, view.members).into_iter().map(|node| node.0).collect();
    let moments = moments(view, subject, &periods);
    let ranges = |nodes: &NodeSet| nodes.ranges().map(|(first, last)| [first.0, last.0]).collect();
    let data = PageData {
        format: FORMAT,
        report,
        shows: subject,
        unit,
        end: at(run.ended),
        nodes: view.members.id_count(),
        absent: absent.collect(),
        topology,
        kinds: run.kinds.iter().collect(),
        timers: run.timers.iter().collect(),
        events: run.event_texts.iter().collect(),
        functions: run.functions.iter().collect(),
        faults: run.faults.iter().map(|(index, fault)| band(view, *index, fault, at)).collect(),
        areas: areas(view).into_iter().map(|(name, nodes)| (name, ranges(&nodes))).collect(),
        patience: view.spread.patience.as_nanos() / unit,
        why: view.why.iter().map(|(time, share)| (at(*time), *share)).collect(),
        order: Some(order).filter(|order| !order.is_sorted()),
        moments: moments
            .iter()
            .map(|moment| MomentJson { at: at(moment.time), text: moment.text.clone() })
            .collect(),
        open: InitialView::choose(view, subject, value, cursor, &moments, at),
        columns: headers,
        bodies: Bodies { first: run.bodies.first, columns: body_headers },
    };
    [("run", page::json(&data)), ("columns", packed), ("bodies", packed_bodies)]
}

/// Returns the time unit in nanoseconds: 1 µs, or 1 ns if more than half of the messages take less than 10 µs.
fn unit(run: &Recording) -> u64 {
    let latencies = || {
        run.messages
            .iter()
            .map(|message| message.at.since(message.passage.sent))
            .filter(|latency| *latency > Span::ZERO)
    };
    let fast = latencies().filter(|latency| *latency < Span::from_nanos(10_000)).count();
    if 2 * fast > latencies().count() { 1 } else { 1_000 }
}

fn band(view: &RunView<'_>, index: usize, fault: &RecordedFault, units: impl Fn(Time) -> u64) -> Band {
    let ranges = |groups: Vec<Option<u32>>| {
        let count = groups.iter().flatten().max().map_or(0, |max| *max + 1);
        let nodes_of = |group| {
            let nodes = (0..groups.len()).filter(|node| groups[*node] == Some(group));
            NodeSet::of(nodes.map(|node| crate::NodeId(node as u32)))
        };
        // At most 16 groups, because the page cannot show more in a useful way. A ring partition can have hundreds.
        let sets = (0..count.min(16)).map(nodes_of);
        sets.map(|set| set.ranges().map(|(first, last)| [first.0, last.0]).collect()).collect()
    };
    let groups = groups(fault, view.members);
    Band {
        from: units(fault.from),
        until: units(fault.until.unwrap_or(view.run.ended)),
        words: without_index(&descriptions::fault(index, &fault.fault)).to_owned(),
        cuts: groups.is_some(),
        groups: groups.map(ranges),
    }
}

/// Adds the `m_*` columns of docs/page-data.md. `m_what` packs the drop cause (low 4 bits) and the message type.
fn add_messages(columns: &mut Columns, run: &Recording, clock: &impl Fn() -> TimeEncoder) {
    let messages = || run.messages.iter();
    let mut encoder = clock();
    columns.numbers("m_at", messages().map(|message| encoder.delta(message.at)));
    columns.numbers("m_src", messages().map(|message| message.passage.src.0.into()));
    columns.numbers("m_dst", messages().map(|message| message.passage.dst.0.into()));
    let drop_code = |(index, message): (u32, &Message)| match message.dropped {
        Some(_) if run.unsent.contains(&index) => 8,
        None => 0,
        Some(Cause::Loss) => 1,
        Some(Cause::Cut(_)) => 2,
        Some(Cause::Down) => 3,
        Some(Cause::CrashedWhilePaused) => 4,
        Some(Cause::Absent) => 5,
        Some(Cause::Unread) => 6,
        Some(Cause::UnderWay) => 7,
    };
    columns.numbers("m_what", (0..).zip(messages()).map(|row| drop_code(row) + 16 * u64::from(row.1.kind)));
    // For a message dropped by a cut link: the index of the fault that cut the link, among the faults on the page.
    let cut = |message: &Message| match message.dropped {
        Some(Cause::Cut(fault)) => Some(run.faults.range(..fault).count() as u64),
        Some(_) | None => None,
    };
    columns.numbers("m_cut", messages().filter_map(cut));
}

/// Adds the columns of docs/page-data.md for values that reached a node (`n_*`, `own_*`) or were in a dropped message (`d_*`).
fn add_updates(columns: &mut Columns, run: &Recording, clock: &impl Fn() -> TimeEncoder) {
    let code = |update: &ValueUpdate| match update.how {
        UpdateKind::New => 0,
        UpdateKind::Repair => 1,
        UpdateKind::Known => 2,
        // If a node ignored a value that a client sent to it, the page treats the value as already known to the node.
        UpdateKind::Ignored if update.message.is_none() => 2,
        // Both cases have the number 3. The page can still distinguish them: only an ignored value came with a message.
        UpdateKind::Ignored | UpdateKind::Gone => 3,
    };
    columns.numbers(
        "n_what",
        run.news.iter().map(|update| code(update) + if update.message.is_none() { 4 } else { 0 }),
    );
    let mut newest = -1;
    let value = run.news.iter().map(|update| {
        let value = i64::from(update.value);
        let offset = newest - value;
        newest = newest.max(value);
        // Zigzag encoding of the distance from the newest value so far.
        (if offset < 0 { -2 * offset - 1 } else { 2 * offset }) as u64
    });
    columns.numbers("n_value", value);
    let mut last = 0;
    let steps = run.news.iter().filter_map(|update| update.message);
    columns
        .numbers("n_step", steps.map(|message| u64::from(message - std::mem::replace(&mut last, message))));
    let local = || run.news.iter().filter(|update| update.message.is_none());
    let mut clock = clock();
    columns.numbers("own_at", local().map(|update| clock.delta(update.at)));
    columns.numbers("own_node", local().map(|update| update.node.0.into()));
    let mut last = 0;
    let missed = run.missed.iter();
    columns.numbers(
        "d_step",
        missed.map(|(message, _)| u64::from(message - std::mem::replace(&mut last, *message))),
    );
    columns.numbers("d_value", run.missed.iter().map(|(_, value)| u64::from(*value)));
}

fn add_node_events(columns: &mut Columns, view: &RunView<'_>, new_clock: &impl Fn() -> TimeEncoder) {
    let run = view.run;
    let mut clock = new_clock();
    columns.numbers("l_at", run.lives.iter().map(|(time, ..)| clock.delta(*time)));
    columns.numbers("l_node", run.lives.iter().map(|(_, node, _)| node.0.into()));
    let life = |life| match life {
        Lifecycle::Starts => 0,
        Lifecycle::Crashes => 1,
        Lifecycle::IsWiped => 2,
        Lifecycle::Pauses => 3,
        Lifecycle::Resumes => 4,
        Lifecycle::MissesAnswer => 5,
        Lifecycle::WaitsForSync => 6,
        Lifecycle::HasSynced => 7,
        Lifecycle::LosesWrites => 8,
    };
    columns.numbers("l_what", run.lives.iter().map(|(.., event)| life(*event)));
    let mut clock = new_clock();
    columns.numbers("t_at", run.firings.iter().map(|(time, ..)| clock.delta(*time)));
    columns.numbers("t_node", run.firings.iter().map(|(_, node, _)| node.0.into()));
    columns.numbers("t_name", run.firings.iter().map(|(.., name)| (*name).into()));
    let mut clock = new_clock();
    columns.numbers("e_at", run.events.iter().map(|(time, ..)| clock.delta(*time)));
    columns.numbers("e_node", run.events.iter().map(|(_, node, _)| node.0.into()));
    columns.numbers("e_text", run.events.iter().map(|(.., text)| (*text).into()));
}

fn add_operations(columns: &mut Columns, run: &Recording, clock: &impl Fn() -> TimeEncoder) {
    let ops = || run.operations.iter();
    let mut clock = clock();
    columns.numbers("o_at", ops().map(|op| clock.delta(op.asked)));
    columns.numbers("o_took", ops().map(|op| op.ended.map_or(0, |time| clock.at(time) - clock.at(op.asked))));
    columns.numbers("o_client", ops().map(|op| op.client.0.into()));
    columns.numbers("o_node", ops().map(|op| op.node.0.into()));
    let outcome = |outcome| match outcome {
        Outcome::Open => 0,
        Outcome::Ok => 1,
        Outcome::Fail => 2,
        Outcome::Info => 3,
    };
    columns.numbers("o_what", ops().map(|op| outcome(op.outcome) + 4 * u64::from(op.function)));
    columns.numbers("o_value", ops().map(|op| op.value.map_or(0, |value| u64::from(value) + 1)));
    columns.numbers("o_lacks", ops().map(|op| op.lacks.into()));
}

/// Adds the `v_*` columns of docs/page-data.md. An optional time is stored as 0 for `None`, or else as the time plus 1.
fn add_values(columns: &mut Columns, view: &RunView<'_>, clock: &TimeEncoder) {
    let values = || view.spread.values.iter();
    let time = |time: Option<Time>| time.map_or(0, |time| clock.at(time) + 1);
    columns.numbers("v_asked", values().map(|value| time(value.asked)));
    columns.numbers("v_acked", values().map(|value| time(value.acknowledged)));
    columns.numbers("v_all", values().map(|value| time(value.to_all.map(|span| Time::ZERO + span))));
    // A value is forgiven when the only node that had it loses its disk.
    let forgiven = |value: &ValueSpread| {
        value
            .is_forgiven
            .then(|| value.holders.iter().find(|(_, count)| *count == 0).map(|(time, _)| *time))
            .flatten()
    };
    columns.numbers("v_spared", values().map(|value| time(forgiven(value))));
}

/// Adds the links between neighbours. Larger clusters, and those in which all nodes are neighbours, have none on the page.
fn add_links(columns: &mut Columns, view: &RunView<'_>, topology: Option<Topology>) {
    let (nodes, mut links) = (view.members.id_count(), Vec::new());
    if let Some(topology) = topology.filter(|shape| *shape != Topology::Total && nodes <= MAX_LINKED_NODES) {
        let neighbours = topology.all_neighbours(nodes);
        for node in view.members.iter() {
            let is_new = |other: &crate::NodeId| *other > node || !neighbours[other.index()].contains(&node);
            let others = neighbours[node.index()].iter().filter(|other| view.members.contains(**other));
            links.extend(others.filter(|other| is_new(other)).map(|other| (node, *other)));
        }
    }
    columns.numbers("k_from", links.iter().map(|(node, _)| node.0.into()));
    columns.numbers("k_to", links.iter().map(|(_, other)| other.0.into()));
}

/// Writes each text as a line, until `max_bytes` bytes are exceeded.
fn lines<'a>(texts: impl Iterator<Item = &'a str>, max_bytes: usize) -> String {
    let mut lines = String::new();
    for text in texts {
        if lines.len() > max_bytes {
            break;
        }
        lines.extend(text.chars().map(|c| if c == '\n' { ' ' } else { c }));
        lines.push('\n');
    }
    lines
}

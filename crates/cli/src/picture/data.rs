//! The data that the scripts in `script/` draw on a run's page.
//!
//! It has three parts: `run` is [`PageData`] as JSON; `columns` and `bodies` are the tables of `tables.rs`,
//! packed by `columns.rs`. `crates/cli/src/picture/page-data.md` describes every key and column.

use rumormill_engine::sim::network::Cut;
use rumormill_engine::watch::states::StateComparison;
use rumormill_node::base::id::labels::label_of;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::time::{Span, Time};
use rumormill_programs::recording::{RecordedFault, Recording};
use serde::Serialize;

use super::columns::ColumnHeader;
use super::initial_view::{InitialView, Opening};
use super::log_excerpt::{LogExcerpt, select_activity};
use super::node_order::{Network, Shape, cluster_areas, partition_groups};
use super::report_data::ReportData;
use super::run::RunDescription;
use super::tables::{add_activity, add_logs, add_states, add_steps, body_columns, event_columns};
use super::thinned::ThinnedRun;
use super::words::describe_fault;
use super::{RunView, page};

/// The version of the data format.
const FORMAT: u32 = 2;
/// Maximum number of a partition's groups that the page gets.
const MAX_GROUPS: u32 = 16;
/// Number of initial messages from which the median latency is estimated.
const LATENCY_SAMPLE: usize = 4_000;

/// The JSON part of the data: everything that is not stored in columns, and the list of the columns.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PageData<'a> {
    format: u32,
    /// `None` for a trace that ends before the run was judged.
    report: Option<ReportData<'a>>,
    shows: Subject,
    unit: TimeUnit,
    end: u64,
    nodes: u32,
    /// The name of each node, if a system file gives them any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    names: Vec<String>,
    shape: Option<Shape>,
    kinds: Vec<&'a str>,
    event_texts: Vec<&'a str>,
    functions: Vec<&'a str>,
    faults: Vec<FaultData>,
    /// The regions of the cluster or the sides of its longest partition, each with its name.
    areas: Vec<(String, NodeRanges)>,
    /// How long a value may take to spread after its acknowledgement.
    /// After that, the page marks nodes that still lack it.
    grace: u64,
    median_latency: u64,
    max_latency: u64,
    /// Pairs of a time and the probability that the run still fails if all random choices from that time on
    /// are drawn again.
    why: Vec<(u64, f64)>,
    moments: Vec<MomentData<'a>>,
    failure: Option<FailureData<'a>>,
    /// The beginning and the end of each period in which the table `messages` is complete.
    message_periods: Vec<[u64; 2]>,
    /// The first and the last time at which the table `logs` has the last line of each node.
    log_period: [u64; 2],
    /// The same for the table `states`.
    state_period: [u64; 2],
    /// How the states of two nodes differ at the end of a run that fails.
    state_comparison: Option<StateComparison>,
    open: InitialView,
    columns: Vec<ColumnHeader>,
    body_columns: Vec<ColumnHeader>,
    /// Index of the first message whose body is stored.
    first_body: usize,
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

/// A set of nodes as inclusive ranges of ids: `[[0, 2], [5, 5]]` is n0, n1, n2 and n5.
type NodeRanges = Vec<[u32; 2]>;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FaultData {
    from: u64,
    until: u64,
    text: String,
    /// `None` if the fault cuts no links. Empty for a ring, which has no sides.
    groups: Option<Vec<NodeRanges>>,
    /// Whether it cuts only the links from the first group to the second.
    is_one_way: bool,
}

#[derive(Serialize)]
struct MomentData<'a> {
    at: u64,
    text: &'a str,
}

#[derive(Serialize)]
struct FailureData<'a> {
    at: u64,
    node: Option<u32>,
    operation: Option<usize>,
    text: &'a str,
    line: Option<&'a str>,
}

/// The time unit of a page, in nanoseconds.
#[derive(Clone, Copy, Serialize)]
pub(super) struct TimeUnit(u64);

impl TimeUnit {
    pub(super) const MICROSECOND: TimeUnit = TimeUnit(1_000);

    /// Returns 1 µs, or 1 ns if more than half of the messages take less than 10 µs.
    fn for_run(run: &Recording) -> TimeUnit {
        let latencies = run.messages.iter().map(|message| message.at.since(message.passage.sent));
        let latencies = latencies.filter(|latency| *latency > Span::ZERO);
        let fast_count = latencies.clone().filter(|latency| *latency < Span::from_nanos(10_000)).count();
        if 2 * fast_count > latencies.count() { TimeUnit(1) } else { TimeUnit::MICROSECOND }
    }

    pub(super) fn time(self, time: Time) -> u64 {
        time.as_nanos() / self.0
    }

    pub(super) fn span(self, span: Span) -> u64 {
        span.as_nanos() / self.0
    }

    /// Returns `until - from`.
    /// Both times are rounded first, so that the page gets exactly `until` when it adds the result to `from`.
    pub(super) fn between(self, from: Time, until: Time) -> u64 {
        self.time(until).saturating_sub(self.time(from))
    }
}

/// Returns the data parts of the page, each with its name and its text.
pub(super) fn page_data(
    view: &RunView<'_>,
    thinned: &ThinnedRun<'_>,
    subject: Subject,
    about: &RunDescription<'_>,
    opening: &Opening<'_>,
    report: Option<ReportData<'_>>,
) -> Vec<(&'static str, String)> {
    let run = &*thinned.run;
    let periods = &thinned.periods;
    let unit = TimeUnit::for_run(run);
    let Network { links, shape } = Network::in_use(view, subject, about.topology, about.topology_seed);
    let focus = opening.time(view).unwrap_or(view.stretch.until);
    let logs = LogExcerpt::around(view.run, focus);
    let mut columns = event_columns(view, run, periods, &links, unit);
    add_logs(&mut columns, &logs, run.ended, unit);
    add_activity(&mut columns, select_activity(view.run, focus), run.ended, unit);
    add_states(&mut columns, view.run, unit);

    let (columns, packed_columns) = columns.pack();
    let mut bodies = body_columns(run);
    add_steps(&mut bodies, view.run, focus, unit);
    let (body_columns, packed_bodies) = bodies.pack();
    let latencies = || run.messages.iter().map(|message| unit.between(message.passage.sent, message.at));
    let mut sample: Vec<u64> = latencies().take(LATENCY_SAMPLE).filter(|latency| *latency > 0).collect();
    sample.sort_unstable();

    // A node may panic at its start, but the time axis needs a length.
    let end = unit.time(run.ended).max(1);
    let moment_data =
        opening.moments.iter().map(|moment| MomentData { at: unit.time(moment.time), text: &moment.text });
    let message_periods = match &thinned.windows {
        Some(windows) => {
            windows.iter().map(|window| [unit.time(window.start), unit.time(window.end)]).collect()
        }
        None => vec![[0, end]],
    };

    let data = PageData {
        format: FORMAT,
        report,
        shows: subject,
        unit,
        end,
        nodes: view.members.id_count(),
        names: (0..view.members.id_count()).map(NodeId).map_while(label_of).collect(),
        shape,
        kinds: run.kinds.iter().collect(),
        event_texts: run.event_texts.iter().collect(),
        functions: run.functions.iter().collect(),
        faults: run.faults.values().map(|fault| fault_data(view, fault, unit)).collect(),
        areas: cluster_areas(view).into_iter().map(|(name, nodes)| (name, node_ranges(&nodes))).collect(),
        grace: unit.span(view.spread.patience),
        median_latency: sample.get(sample.len() / 2).copied().unwrap_or(end / 1_000 + 1),
        max_latency: latencies().max().unwrap_or(0),
        why: view.why.iter().map(|(time, share)| (unit.time(*time), *share)).collect(),
        failure: opening.failure.map(|failure| FailureData {
            at: unit.time(failure.at),
            node: failure.node.map(|node| node.0),
            operation: failure.operation,
            text: &failure.text,
            line: failure.fatal_line.as_deref(),
        }),
        message_periods,
        log_period: [*logs.period.start(), *logs.period.end()].map(|time| unit.time(time)),
        state_period: view.run.states.period(run.ended).map(|time| unit.time(time)),
        state_comparison: opening.failure.and_then(|failure| view.run.states.last.compare(failure.node)),
        open: InitialView::choose(view, subject, opening, unit),
        moments: moment_data.collect(),
        columns,
        body_columns,
        first_body: run.bodies.first,
    };

    vec![("run", page::json(&data)), ("columns", packed_columns), ("bodies", packed_bodies)]
}

fn fault_data(view: &RunView<'_>, fault: &RecordedFault, unit: TimeUnit) -> FaultData {
    let to_ranges = |group_of: Vec<Option<u32>>| {
        let count = group_of.iter().flatten().max().map_or(0, |max| *max + 1);
        let nodes_of = |group| {
            let nodes = (0..group_of.len() as u32).map(NodeId);
            node_ranges(&NodeSet::from_nodes(nodes.filter(|node| group_of[node.index()] == Some(group))))
        };
        (0..count.min(MAX_GROUPS)).map(nodes_of).collect()
    };

    let cut = fault.fault.cut(view.members);
    let is_ring = matches!(cut, Some(Cut::Ring { .. }));
    FaultData {
        from: unit.time(fault.from),
        until: unit.time(view.fault_end(fault)),
        text: describe_fault(&fault.fault),
        groups: if is_ring { Some(Vec::new()) } else { partition_groups(fault, view.members).map(to_ranges) },
        is_one_way: matches!(cut, Some(Cut::OneWay(..))),
    }
}

fn node_ranges(nodes: &NodeSet) -> NodeRanges {
    nodes.ranges().map(|(first, last)| [first.0, last.0]).collect()
}

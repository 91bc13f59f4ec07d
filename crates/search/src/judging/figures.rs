//! The figures of every run: their names, units and meanings, and how they are computed from counters and
//! statistics.

use rumormill_engine::base::figure::{Figure, Metric};
use rumormill_engine::base::ratio::Quotient;
use rumormill_engine::base::text::format_bytes;
use rumormill_engine::base::time::Time;
#[cfg(unix)]
use rumormill_engine::scenario::Scenario;
#[cfg(unix)]
use rumormill_engine::scenario::regions::Regions;
use rumormill_engine::sim::Counters;
use rumormill_engine::watch::traffic::ByteTotals;
#[cfg(unix)]
use rumormill_engine::watch::traffic::Traffic;

use super::Summary;
use super::stats::Stats;
use super::summary::BYTES_LABEL;

/// Maximum number of types of messages whose shares of the traffic a report names.
const MAX_NAMED_KINDS: usize = 4;

type MetricFn = fn(&Counters, &Stats) -> Metric;

/// The figures that every run measures.
const FIGURES: [(Figure, MetricFn); 24] = [
    (
        Figure::number(
            "msgs_per_value",
            "messages between nodes for each operation that may change state, so reads do not count as operations. Retries count, also \
             those after the load",
        )
        .headline(),
        |counts, stats| match stats.changes {
            0 => Metric::None,
            changes => Metric::Number(Quotient::from_fraction(counts.sent, changes).as_f64()),
        },
    ),
    (
        Figure::number(
            "msgs_per_op",
            "messages between nodes for each operation, reads included (Maelstrom's msgs-per-op of servers)",
        ),
        |counts, _| Metric::Number(Quotient::from_fraction(counts.sent, counts.invocations).as_f64()),
    ),
    (Figure::count("server_messages", "messages between nodes, and between nodes and services"), |counts, _| {
        Metric::Count(counts.sent)
    }),
    (Figure::count("delivered", "messages that were delivered, duplicates included"), |counts, _| {
        Metric::Count(counts.delivered)
    }),
    (Figure::count("duplicates", "duplicates of messages that the network created"), |counts, _| {
        Metric::Count(counts.duplicated)
    }),
    (Figure::count("dropped_by_loss", "messages lost at random"), |counts, _| {
        Metric::Count(counts.lost_at_random())
    }),
    (
        Figure::count(
            "dropped_by_queue",
            "messages dropped because they would have waited too long for bandwidth",
        ),
        |counts, _| Metric::Count(counts.overflows),
    ),
    (
        Figure::count("dropped_by_size", "messages dropped because they were longer than `network.longest`"),
        |counts, _| Metric::Count(counts.too_long),
    ),
    (
        Figure::count("dropped_by_cut", "messages dropped because a partition or a cut separated the nodes"),
        |counts, _| Metric::Count(counts.cut),
    ),
    (Figure::count("dropped_by_down", "messages dropped because the receiver was down or absent"), |counts, _| {
        Metric::Count(counts.down)
    }),
    (Figure::count("requests_dropped", "client requests that were dropped because the node was down"), |counts, _| {
        Metric::Count(counts.requests_dropped)
    }),
    (Figure::count("held", "messages, requests and timers that waited for a paused node"), |counts, _| {
        Metric::Count(counts.held)
    }),
    (Figure::count("crashes", "times that a node went down"), |counts, _| Metric::Count(counts.crashes)),
    (Figure::count("wipes", "disks that were lost"), |counts, _| Metric::Count(counts.wipes)),
    (Figure::count("pauses", "times that a node was paused"), |counts, _| Metric::Count(counts.pauses)),
    (Figure::count("restarts", "times that a node restarted"), |counts, _| Metric::Count(counts.restarts)),
    (Figure::count("late", "responses that arrived after the client's timeout"), |counts, _| {
        Metric::Count(counts.late)
    }),
    (
        Figure::count(
            "stand_ins",
            "operations that an extra client began, because the scheduled client still waited for a response",
        ),
        |counts, _| Metric::Count(counts.stand_ins),
    ),
    (
        Figure::number(
            "rate_reached",
            "requests per second that clients sent during the load. Lower than the configured rate if all clients had to wait for \
             responses. There is no value in the profile ideal",
        ),
        |counts, _| counts.pace.map_or(Metric::None, |pace| Metric::Number(pace.rate())),
    ),
    (Figure::count("events", "events of the simulation"), |counts, _| Metric::Count(counts.events)),
    (Figure::share("availability", "the share of operations that were ok"), |_, stats| {
        if stats.is_empty() { Metric::None } else { Metric::Number(stats.availability().as_f64()) }
    }),
    (Figure::gain("ok", "operations that succeeded"), |_, stats| Metric::Count(stats.outcomes()[0])),
    (Figure::count("fail", "operations that certainly had no effect"), |_, stats| {
        Metric::Count(stats.outcomes()[1])
    }),
    (Figure::count("info", "operations that may or may not have had an effect"), |_, stats| {
        Metric::Count(stats.outcomes()[2])
    }),
];

type ByteMetricFn = fn(&ByteRates) -> Option<f64>;

/// The figures that have values only if an observer measured the traffic.
const BYTE_FIGURES: [(Figure, ByteMetricFn); 4] = [
    (
        Figure::number(
            "bytes_per_value",
            "bytes that nodes sent to each other, for each operation that may change state. Measured if `bytes` or the `size` of values is \
             set, or if this figure has a bound",
        ),
        |rates| rates.per_value,
    ),
    (
        Figure::number(
            "bytes_per_node_s",
            "bytes that a node sent in a second, on average over all nodes and the whole run",
        ),
        |rates| Some(rates.per_node),
    ),
    (
        Figure::number(
            "bytes_busiest_node_s",
            "bytes that the busiest node sent and received in a second, on average over the run",
        ),
        |rates| Some(rates.busiest_node),
    ),
    (
        Figure::number(
            "bytes_between_regions_s",
            "bytes that were sent from one region to another in a second, on average over the run",
        ),
        |rates| rates.between_regions,
    ),
];

/// Counts only the kinds of warnings that the first release had.
/// Computed last, because warnings depend on the scenario.
pub(crate) const WARNINGS: Figure = Figure::count(
    "warnings",
    "warnings of the report about faults and deviations without effect, and about few results",
);

/// The number of all warnings. It is computed last, like [`WARNINGS`].
pub(crate) const ALL_WARNINGS: Figure = Figure::count(
    "all_warnings",
    "all warnings in the report: reasons why a passing verdict proves little. A later version may know more reasons",
);

/// The figures that every run has, whatever its workload.
pub const METRICS: &[Figure] = &{
    const MEASURED: usize = FIGURES.len() + BYTE_FIGURES.len();
    // The last two entries are `WARNINGS` and `ALL_WARNINGS`. The loop overwrites all others.
    let mut figures = [WARNINGS; MEASURED + 2];
    let mut i = 0;
    while i < MEASURED {
        figures[i] = if i < FIGURES.len() { FIGURES[i].0 } else { BYTE_FIGURES[i - FIGURES.len()].0 };
        i += 1;
    }
    figures[MEASURED + 1] = ALL_WARNINGS;
    figures
};

/// Appends the figures that every run has, except the warnings. The byte figures have no values yet.
pub(crate) fn push_common_metrics(metrics: &mut Vec<(Figure, Metric)>, counters: &Counters, stats: &Stats) {
    metrics.extend(FIGURES.iter().map(|(figure, compute)| (*figure, compute(counters, stats))));
    metrics.extend(BYTE_FIGURES.iter().map(|(figure, _)| (*figure, Metric::None)));
}

/// The traffic of a run in bytes per second, except `per_value`, which is in bytes.
struct ByteRates {
    per_value: Option<f64>,
    per_node: f64,
    busiest_node: f64,
    between_regions: Option<f64>,
}

impl Summary {
    /// Adds the byte metrics, if traffic was measured.
    #[cfg(unix)]
    #[doc(hidden)]
    pub fn with_traffic(self, traffic: Option<Traffic<'_>>, scenario: &Scenario) -> Summary {
        let regions = scenario.regions.as_ref().map_or_else(Vec::new, Regions::names);
        let Some(traffic) = traffic else { return self };
        self.with_bytes(traffic.finish(), &regions)
    }

    /// Sets the byte metrics, and adds a row to the report.
    /// `regions` has the names of the regions, and may be empty.
    pub(crate) fn with_bytes(mut self, bytes: ByteTotals, regions: &[&str]) -> Summary {
        let seconds = self.ended.since(Time::ZERO).as_secs_f64().max(1e-9);
        let rates = ByteRates {
            per_value: (self.stats.changes > 0).then(|| bytes.sent as f64 / self.stats.changes as f64),
            per_node: bytes.sent as f64 / seconds / f64::from(self.nodes.max(1)),
            busiest_node: bytes.busiest as f64 / seconds,
            between_regions: (!regions.is_empty()).then(|| bytes.between_regions as f64 / seconds),
        };

        for (figure, metric) in &mut self.metrics {
            if let Some((_, select)) = BYTE_FIGURES.iter().find(|(known, _)| known.name == figure.name) {
                *metric = select(&rates).map_or(Metric::None, Metric::Number);
            }
        }

        self.rows.push((BYTES_LABEL, describe_traffic(&rates, &bytes, regions, seconds)));
        self
    }
}

/// Returns the report's row about bytes: the rates, and the types of messages with the most traffic.
/// `regions` has the names of the regions, and `seconds` is the length of the run.
fn describe_traffic(rates: &ByteRates, bytes: &ByteTotals, regions: &[&str], seconds: f64) -> String {
    let mut row = String::new();
    if let Some(per_value) = rates.per_value {
        row += &format!("{} per value; ", format_bytes(per_value));
    }

    let per_node = format_bytes(rates.per_node);
    let busiest = format_bytes(rates.busiest_node);
    row += &format!("{per_node}/s per node, {busiest}/s in and out at the busiest");
    if let Some(rate) = rates.between_regions {
        row += &format!("; {}/s between regions", format_bytes(rate));
    }

    if let Some(((from, to), total)) = bytes.busiest_regions
        && regions.len() > 2
    {
        let rate = format_bytes(total as f64 / seconds);
        row += &format!(", most of it from {} to {}: {rate}/s", regions[from], regions[to]);
    }

    for (index, (kind, count, total)) in bytes.kinds.iter().take(MAX_NAMED_KINDS).enumerate() {
        let percent = 100.0 * *total as f64 / bytes.sent as f64;
        row += if index == 0 { "; of them " } else { ", " };
        row += &format!("{kind} {percent:.0} % ({} each)", format_bytes(*total as f64 / *count as f64));
    }
    row
}

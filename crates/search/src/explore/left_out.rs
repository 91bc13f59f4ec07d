//! What an exploration did not try, and so what its result says nothing about.

use std::fmt;

use rumormill_engine::base::id::NodeSet;
use rumormill_engine::base::text::format_count;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::torn_writes::MAX_CRASH_STATES;

use super::{Bounds, Class, ExploreResults, Kind};

/// Identifies the passing runs that mark a write with more crash states than are tried. It is stored with the
/// results, so it must not change. Explorations store it, so it is an identifier and is never reworded.
pub(super) const TOO_MANY_STATES: &str = "unknown: not all states of the disk were tried";

/// Something that can happen to a cluster, and that an exploration did not try.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LeftOut {
    /// Some of the runs with this number of deviations, and all with more, because the exploration was
    /// stopped.
    UnfinishedRuns(u32),
    /// Runs with more than this number of deviations.
    MoreDeviations(u32),
    /// Deviations of these kinds.
    Kinds(Vec<Kind>),
    /// Deviations before this time.
    Before(Time),
    /// Deviations from this time on.
    From(Time),
    /// Deviations of other nodes than these.
    OtherNodes(NodeSet),
    /// Some mixes of files, at this number of writes after which a crash can leave too many.
    DiskStates(u64),
    /// The outcome of this number of runs, whose verdict is unknown.
    UnknownVerdicts(u64),
    /// This number of failing runs that do not count, because every disk with a value was wiped.
    NoDiskLeft(u64),
    /// Outages that begin between the events of a node, or that last longer or shorter than this.
    OtherOutages(Span),
    /// Arrival times other than the two that a delayed or duplicated message can have.
    OtherArrivals,
    /// Faults that are no deviations: skewed clocks, slow disks, and faults of messages to or from clients
    /// and services.
    OtherFaults,
    /// Other requests, other latencies, and other random numbers of the nodes.
    OtherSeeds,
}

impl LeftOut {
    /// Returns the name used in JSON, such as "more_deviations".
    pub const fn name(&self) -> &'static str {
        match self {
            LeftOut::UnfinishedRuns(_) => "unfinished_runs",
            LeftOut::MoreDeviations(_) => "more_deviations",
            LeftOut::Kinds(_) => "kinds",
            LeftOut::Before(_) => "earlier_times",
            LeftOut::From(_) => "later_times",
            LeftOut::OtherNodes(_) => "other_nodes",
            LeftOut::DiskStates(_) => "disk_states",
            LeftOut::UnknownVerdicts(_) => "unknown_verdicts",
            LeftOut::NoDiskLeft(_) => "no_disk_left",
            LeftOut::OtherOutages(_) => "other_outages",
            LeftOut::OtherArrivals => "other_arrivals",
            LeftOut::OtherFaults => "other_faults",
            LeftOut::OtherSeeds => "other_seeds",
        }
    }
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deviations = |count: &u32| format_count(u64::from(*count), "deviation");
        match self {
            LeftOut::UnfinishedRuns(count) => {
                write!(f, "some runs with {}, and all with more", deviations(count))
            }
            LeftOut::MoreDeviations(count) => write!(f, "runs with more than {}", deviations(count)),
            LeftOut::Kinds(kinds) => {
                let names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
                write!(f, "other kinds of deviations: {}", names.join(", "))
            }
            LeftOut::Before(time) => write!(f, "deviations before {time}"),
            LeftOut::From(time) => write!(f, "deviations from {time} on"),
            LeftOut::OtherNodes(nodes) => write!(f, "deviations of other nodes than {nodes}"),
            LeftOut::DiskStates(writes) => write!(
                f,
                "all but {MAX_CRASH_STATES} of the states that a crash can leave on disk, at {}",
                format_count(*writes, "write")
            ),
            LeftOut::UnknownVerdicts(runs) => {
                write!(f, "{} with an unknown verdict", format_count(*runs, "run"))
            }
            LeftOut::NoDiskLeft(runs) => {
                write!(f, "{} with no disk left", format_count(*runs, "failing run"))
            }
            LeftOut::OtherOutages(lasting) => {
                write!(f, "outages that begin between two events of a node, or do not last {lasting}")
            }
            LeftOut::OtherArrivals => f.write_str("all but two arrival times of a late message"),
            LeftOut::OtherFaults => {
                f.write_str("further faults of clocks, of disks, and of messages of clients and services")
            }
            LeftOut::OtherSeeds => f.write_str("other requests, latencies, and random numbers of the nodes"),
        }
    }
}

impl ExploreResults {
    /// Returns what the exploration with these `bounds` did not try.
    /// A protocol that survived may still break there.
    pub fn left_out(&self, bounds: &Bounds) -> Vec<LeftOut> {
        let mut left_out = Vec::new();
        let last_level = self.0.last_key_value();
        let has_no_more_runs = last_level.is_some_and(|(_, level)| level.runs == 0);
        if let Some((deviations, _)) = self.0.iter().find(|(_, level)| !level.is_complete()) {
            left_out.push(LeftOut::UnfinishedRuns(*deviations));
        } else if !has_no_more_runs {
            let most = last_level.map_or(bounds.most, |(deviations, _)| *deviations);
            left_out.push(LeftOut::MoreDeviations(most));
        }

        let other_kinds: Vec<Kind> =
            Kind::ALL.into_iter().filter(|kind| !bounds.kinds.contains(kind)).collect();
        if !other_kinds.is_empty() {
            left_out.push(LeftOut::Kinds(other_kinds));
        }
        if bounds.from > Time::ZERO {
            left_out.push(LeftOut::Before(bounds.from));
        }
        if let Some(until) = bounds.until {
            left_out.push(LeftOut::From(until));
        }
        if let Some(nodes) = &bounds.nodes {
            left_out.push(LeftOut::OtherNodes(nodes.clone()));
        }

        self.add_uncounted_runs(&mut left_out);

        if bounds.kinds.iter().any(|kind| matches!(kind, Kind::Crash | Kind::Wipe | Kind::Pause)) {
            left_out.push(LeftOut::OtherOutages(bounds.lasting));
        }
        if bounds.kinds.iter().any(|kind| matches!(kind, Kind::Delay | Kind::Duplicate)) {
            left_out.push(LeftOut::OtherArrivals);
        }
        left_out.extend([LeftOut::OtherFaults, LeftOut::OtherSeeds]);
        left_out
    }

    /// Adds to `left_out` the numbers of runs that neither pass nor break the protocol, one entry per reason.
    fn add_uncounted_runs(&self, left_out: &mut Vec<LeftOut>) {
        let mut writes = 0;
        let mut unknown = 0;
        let mut no_disk_left = 0;
        for failure in self.0.values().flat_map(|level| &level.failures) {
            match failure.class {
                Class::Unknown if failure.fingerprint == TOO_MANY_STATES => writes += failure.count,
                Class::Unknown => unknown += failure.count,
                Class::NoDiskLeft => no_disk_left += failure.count,
                Class::Broken => {}
            }
        }

        if writes > 0 {
            left_out.push(LeftOut::DiskStates(writes));
        }
        if unknown > 0 {
            left_out.push(LeftOut::UnknownVerdicts(unknown));
        }
        if no_disk_left > 0 {
            left_out.push(LeftOut::NoDiskLeft(no_disk_left));
        }
    }
}

//! Reruns of one scenario with different injected faults (for `explore` and for walks) or a different seed
//! (for `why`).
//!
//! The setup that all reruns share is computed once.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::time::Time;
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::order::player::Record;
use rumormill_engine::sim::{InjectionPoint, MultiObserver, Observer};
use rumormill_engine::watch::durable_copies::{CounterReads, DurableCopies, IntactDisks};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_node::node::roles::layout::list_diskless_nodes;

use super::Protocol;
use crate::judging::Summary;
use crate::ordered::host::ScreenedHost;
use crate::walks::{Screening, Walker};

/// A prepared scenario that can be rerun with different deviations (injected faults), or reseeded in mid-run.
pub trait RepeatedRuns {
    /// Runs the scenario with these deviations and judges it.
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement;

    /// Runs the scenario with `deviations`, and returns the injection points within `window` that follow the
    /// last deviation.
    fn decisions(&mut self, deviations: &[Deviation], window: &Range<Time>) -> Vec<InjectionPoint>;

    /// Reruns the scenario, switching seeds in mid-run.
    /// Returns the failure's [`Summary::fingerprint`], or `None` if the run passes.
    ///
    /// The run resumes from a cached snapshot of the cluster, so the prefix before the switch need not be
    /// simulated again.
    ///
    /// # Errors
    /// If snapshots are not supported, which is the default.
    /// Fall back to [`Protocol::run_with`], which gives the same result.
    fn fails_with(&mut self, _: Reseed) -> Result<Option<String>, SnapshotUnsupported> {
        Err(SnapshotUnsupported)
    }

    /// Lets a walker choose the faults and requests of a short run, and screens that.
    /// By default there are no walks.
    fn screen_walk(&mut self, _: &mut Walker<'_>) -> Option<Screening> {
        None
    }

    /// Returns the host of an ordered run, whose steps will be in `record`. By default there is none.
    #[doc(hidden)]
    fn to_lean_host(&mut self, _record: &Arc<Mutex<Record>>) -> Option<Box<dyn ScreenedHost + '_>> {
        None
    }
}

/// The error for a cluster that does not support snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotUnsupported;

/// The result of a run with deviations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judgement {
    /// The strict verdict.
    pub verdict: Verdict,
    /// The failure's [`Summary::fingerprint`], or `None` if the run passes.
    pub fails: Option<String>,
    /// The values that the judge's problems are about, such as lost broadcast values.
    pub values: Vec<Value>,
    /// Number of disks that were lost.
    pub wipes: u64,
    /// Number of deviations whose message or input did not occur.
    /// In `explore`, they mean that the nodes are nondeterministic.
    pub missed: usize,
}

impl Judgement {
    /// The judgement of a run without problems.
    pub const PASSES: Judgement =
        Judgement { verdict: Verdict::Pass, fails: None, values: Vec::new(), wipes: 0, missed: 0 };

    /// Extracts the judgement from the summary of a run.
    pub fn from_summary(summary: &Summary, scenario: &Scenario) -> Judgement {
        Judgement {
            verdict: summary.verdict,
            fails: summary.fingerprint(scenario),
            values: summary.list_lost_values(),
            wipes: summary.counters.wipes,
            missed: summary.missed.len(),
        }
    }
}

/// Reruns the scenario, and returns whether disk wipes destroyed data that no protocol could have kept.
///
/// That is so if they destroyed every durable copy of each of `values`. Some judges name no values. For a
/// counter, the increments whose every copy was destroyed must then amount to what its sum lacks. For other
/// stored data, all disks of the cluster, or of a role that it relies on, must have been lost before the
/// failure. In each case the loss must be able to explain every problem that a wait has not removed.
pub fn no_disk_left(protocol: &dyn Protocol, scenario: &Scenario, values: &[Value]) -> bool {
    find_disk_loss(protocol, scenario, values) == DiskLoss::ExplainsAll
}

/// Reruns the scenario, and returns whether disk wipes destroyed such data, even if it has other problems.
/// The shrinker must not add that to a failure, because correct nodes would then fail, too.
pub(crate) fn has_destroyed_data(protocol: &dyn Protocol, scenario: &Scenario, values: &[Value]) -> bool {
    find_disk_loss(protocol, scenario, values) != DiskLoss::Harmless
}

/// Which problems of a run its wipes explain.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DiskLoss {
    Harmless,
    ExplainsSome,
    ExplainsAll,
}

/// Repeats a run, and returns how many of its problems follow from disks that faults have destroyed.
fn find_disk_loss(protocol: &dyn Protocol, scenario: &Scenario, values: &[Value]) -> DiskLoss {
    // A run with steps wipes only one node, and its test claims to survive that.
    if scenario.traits.has_steps {
        return DiskLoss::Harmless;
    }

    let mut copies = DurableCopies::new(values);
    let mut stores: Vec<_> = list_stores(protocol, scenario).into_iter().map(IntactDisks::new).collect();
    let mut reads = CounterReads::default();
    let mut observers = MultiObserver(vec![&mut copies, &mut reads]);
    observers.0.extend(stores.iter_mut().map(|store| store as &mut dyn Observer));

    let summary = protocol.run(scenario, None, Some(&mut observers));
    let problems = summary.lasting_problems();

    // Without `values`, `copies` has tracked the increments of a counter.
    if copies.has_lost_all_copies() {
        // A gone node takes increments away, too, and `copies` does not count those.
        let lacks_too_much = reads.find_shortfall() > u128::from(copies.destroyed_extent())
            && scenario.list_gone_nodes().is_empty()
            && problems.iter().any(|problem| is_observed_sum(problem, &summary));
        let explains_all = !lacks_too_much
            && problems
                .iter()
                .all(|problem| is_missing_write(problem, &summary) || may_be_lost_data(problem));
        return if explains_all { DiskLoss::ExplainsAll } else { DiskLoss::ExplainsSome };
    }

    let certain_at = summary.evidence().map_or(summary.ended, |evidence| evidence.certain_at);
    let has_lost_store = stores.iter().any(|store| store.has_lost_all_by(certain_at));
    let explains_all = values.is_empty() && has_lost_store && problems.iter().all(may_be_lost_data);
    if explains_all { DiskLoss::ExplainsAll } else { DiskLoss::Harmless }
}

/// Returns the sets of nodes that may have the only copies of some data.
///
/// These are the whole cluster and each role with a quorum, without the nodes that have no disk.
fn list_stores(protocol: &dyn Protocol, scenario: &Scenario) -> Vec<Vec<NodeId>> {
    let members = scenario.members();
    let all: Vec<_> = (0..scenario.nodes).map(NodeId).filter(|node| members.contains(*node)).collect();
    let Some(layout) = protocol.role_layout(&scenario.protocol) else { return vec![all] };

    let diskless = list_diskless_nodes(&layout, scenario.nodes);
    let mut stores = RoleMembers::new(&layout, scenario).with_quorum;
    stores.push(all);
    for store in &mut stores {
        store.retain(|node| !diskless.contains(*node));
    }
    stores
}

/// Returns whether a lasting problem is a wrong sum that observers of the run have seen.
/// They do not see the reads of a wait, in which a slow counter may have caught up in part.
fn is_observed_sum(lasting: &Problem, summary: &Summary) -> bool {
    // The first problem of a summary has a further sentence about the wait.
    ProblemKind::of(lasting) == Some(ProblemKind::Unacceptable)
        && summary.problems.iter().any(|problem| problem.text.starts_with(&lasting.text))
}

/// Returns whether this problem of `summary` is that a set or a counter lacks a write.
fn is_missing_write(problem: &Problem, summary: &Summary) -> bool {
    match ProblemKind::of(problem) {
        Some(ProblemKind::NeverArrived | ProblemKind::NeverShown | ProblemKind::Vanished) => true,
        // A wrong sum is eventual if it only lacks adds.
        Some(ProblemKind::Unacceptable) => summary.eventual.contains(problem),
        Some(_) | None => false,
    }
}

/// Returns whether the loss of all data can cause this problem even in a correct store.
/// A read that is behind is such a problem, and a panic is not.
fn may_be_lost_data(problem: &Problem) -> bool {
    use ProblemKind::{
        Behind, ConflictingCommit, InventedCommit, MissingCommit, NoOrder, NonmonotonicPoll, PollSkip,
        WrittenTwice,
    };
    // Any problem without a `ProblemKind` may be lost data. That includes anomalies of logs and transactions.
    ProblemKind::of(problem).is_none_or(|kind| {
        matches!(
            kind,
            NoOrder
                | WrittenTwice
                | Behind
                | InventedCommit
                | PollSkip
                | NonmonotonicPoll
                | ConflictingCommit
                | MissingCommit
        )
    })
}

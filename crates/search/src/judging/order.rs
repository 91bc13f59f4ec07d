//! The check that the final state of replicas does not depend on the order of messages.
//!
//! Replicas with a wrong merge often agree in the end, because gossip goes on until they do so by chance. So
//! a run that has passed is repeated with two *ends*. In both, all messages are held from the last update on.
//! Then the nodes get their turns to be heard, in opposite orders. This module knows no node type.
//!
//! Messages are held until all faults are over. The turns go from n0 upwards in one end, and from the last
//! node downwards in the other, and together last for `settle`. A node may apply an update only after it has
//! acknowledged it, so a difference must show again with long waits before the turns and after them.

use rumormill_engine::base::id::{NodeId, NodeSet, abbreviate_nodes};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::order_dependence::{KEY, OrderDependence};
use rumormill_engine::sim::Digest;
use rumormill_engine::workload::convergence::difference::Difference;
use rumormill_engine::workload::convergence::{VIEW_LABEL, describe_view};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Evidence, Problem, Verdict};
use rumormill_harness::panics::QuietThread;
use serde_json::Value as Json;

use super::Summary;
use super::summary::Finding;
use super::warnings::{WarningCause, WarningKind, WarningTopic, add_warnings};

mod simulated;

pub(super) use simulated::SimulatedRepeater;

/// Maximum number of turns of an end. In a larger cluster, several nodes share a turn.
const MAX_TURNS: usize = 5;

/// Time for which no view may change before a difference counts, unless `settle` is longer.
const QUIET_TIME: Span = Span::from_secs(60);

/// Maximum number of pauses of one kind in which the views may still change, or differ.
const MAX_PAUSES: usize = 10;

/// What a client reads at one node.
#[derive(Clone, Debug)]
pub(crate) struct View {
    node: NodeId,
    /// Equal states have equal hashes, but need not have the same JSON.
    hash: u64,
    state: Json,
}

/// Repeats a run that has passed.
pub(crate) trait Repeater {
    /// Returns when the last update was acknowledged, if any was.
    fn find_last_update(&self) -> Option<Time>;

    /// Repeats the load and the faults, but holds all messages between nodes from `held_from` on.
    fn repeat(&self, held_from: Time) -> Result<Box<dyn HeldCluster + '_>, Setback>;
}

/// A cluster after its load and its faults, whose messages are held. It loses no further message.
pub(crate) trait HeldCluster {
    fn pause(&mut self, length: Span) -> Result<(), Setback>;

    /// Reads each node that the run has read in the end.
    fn read_views(&mut self) -> Result<Vec<View>, Setback>;

    /// Delivers the messages of the first group now, and those of each further one a `turn` later.
    fn release_in_turns(&mut self, groups: &[NodeSet], turn: Span);

    /// Returns the digest of all events so far.
    fn digest(&self) -> Digest;

    /// Returns when a node has last answered a request whose client had stopped waiting.
    fn find_late_answer(&self) -> Option<Time>;
}

/// Why an end has no final state.
pub(crate) enum Setback {
    /// A node has panicked, broken an invariant, or the like.
    Stopped(Problem),
    /// The replicas have kept these different views.
    Disagreement(Vec<View>),
    Obstacle(Obstacle),
}

/// Why two ends prove nothing.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) enum Obstacle {
    NoAnswer,
    Restless,
    NoAgreement,
    LateUpdate,
    NotDeterministic,
}

impl WarningCause for Obstacle {
    const ID: &'static str = "rumormill_core::run::order::Obstacle";
}

impl Obstacle {
    fn describe(self) -> &'static str {
        match self {
            Obstacle::NoAnswer => "a node did not answer a read while its messages were held",
            Obstacle::Restless => "the views kept changing while all messages were held",
            Obstacle::NoAgreement => "the replicas did not agree without the nodes that are gone",
            Obstacle::LateUpdate => "an update was still waiting for other nodes",
            Obstacle::NotDeterministic => "two repetitions of the run were not the same",
        }
    }
}

/// How long an end waits until the views are final.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Care {
    /// It does not wait for updates that a node has acknowledged but not applied, and takes the first state
    /// on which the replicas agree. So a difference must be confirmed.
    Screening,
    /// It waits until no view has changed for this time, both before and after the turns.
    Confirming(Span),
}

/// One end of a run.
struct End {
    /// The groups of nodes in the order of their turns.
    turns: Vec<NodeSet>,
    /// The digest and the views before the first turn.
    digest: Digest,
    before: Vec<View>,
    /// The view on which all replicas have agreed.
    after: View,
}

/// The two ends of a run.
struct EndPlan<'a> {
    repeater: &'a dyn Repeater,
    held_from: Time,
    groups: Vec<NodeSet>,
    turn: Span,
}

impl EndPlan<'_> {
    /// Runs one end with the groups in order, and one in reverse. Returns both if their final states differ.
    /// That proves nothing unless both were the same run up to the turns.
    fn find_difference(&self, care: Care) -> Result<Option<[End; 2]>, Setback> {
        let forward = self.run_end(self.groups.clone(), care)?;
        let backward = self.run_end(self.groups.iter().rev().cloned().collect(), care)?;
        if forward.after.hash == backward.after.hash {
            return Ok(None);
        }
        if forward.digest != backward.digest {
            return Err(Setback::Obstacle(Obstacle::NotDeterministic));
        }
        Ok(Some([forward, backward]))
    }

    /// Repeats the run with its last messages held, releases those of each group in turn, and returns the
    /// views before and after that.
    fn run_end(&self, turns: Vec<NodeSet>, care: Care) -> Result<End, Setback> {
        let cluster = &mut *self.repeater.repeat(self.held_from)?;
        let before = match care {
            Care::Screening => read_after(cluster, self.turn)?,
            Care::Confirming(quiet_time) => await_rest(cluster, quiet_time)?,
        };

        let digest = cluster.digest();
        let late_answer = cluster.find_late_answer();

        cluster.release_in_turns(&turns, self.turn);
        for _ in 1..turns.len() {
            cluster.pause(self.turn)?;
        }

        let after = match care {
            Care::Screening => await_agreement(cluster, self.turn)?,
            Care::Confirming(quiet_time) => {
                await_agreement(cluster, self.turn)?;
                find_common(await_rest(cluster, quiet_time)?).map_err(Setback::Disagreement)?
            }
        };

        // An update that was answered during the turns may have had another context in each end.
        if cluster.find_late_answer() != late_answer {
            return Err(Setback::Obstacle(Obstacle::LateUpdate));
        }
        Ok(End { turns, digest, before, after })
    }
}

fn read_after(cluster: &mut dyn HeldCluster, pause: Span) -> Result<Vec<View>, Setback> {
    cluster.pause(pause)?;
    cluster.read_views()
}

/// Returns the views as soon as none of them has changed in a pause of `quiet_time`.
fn await_rest(cluster: &mut dyn HeldCluster, quiet_time: Span) -> Result<Vec<View>, Setback> {
    let mut earlier = read_after(cluster, Span::ZERO)?;
    for _ in 0..MAX_PAUSES {
        let views = read_after(cluster, quiet_time)?;
        if views.iter().zip(&earlier).all(|(view, old)| view.hash == old.hash) {
            return Ok(views);
        }
        earlier = views;
    }
    Err(Setback::Obstacle(Obstacle::Restless))
}

/// Reads after longer and longer pauses, and returns the first view that all replicas have.
/// The last pauses do not depend on `settle`, because a retry may have backed off while messages were held.
fn await_agreement(cluster: &mut dyn HeldCluster, turn: Span) -> Result<View, Setback> {
    let growing = (1..=MAX_PAUSES as u64).map(|count| Span::from_nanos(count * turn.as_nanos()));
    let mut differing = Vec::new();
    for pause in growing.chain([QUIET_TIME; MAX_PAUSES]) {
        match find_common(read_after(cluster, pause)?) {
            Ok(view) => return Ok(view),
            Err(views) => differing = views,
        }
    }
    Err(Setback::Disagreement(differing))
}

/// Returns the view that all replicas have. The error has the views if they differ.
fn find_common(mut views: Vec<View>) -> Result<View, Vec<View>> {
    let is_common = !views.is_empty() && views.iter().all(|view| view.hash == views[0].hash);
    if is_common { Ok(views.swap_remove(views.len() - 1)) } else { Err(views) }
}

/// Runs the ends of a run, and returns two whose final states differ, if there are any.
fn find_dependence(repeater: &dyn Repeater, scenario: &Scenario) -> Result<Option<[End; 2]>, Setback> {
    let Some(last_update) = repeater.find_last_update() else { return Ok(None) };
    let nodes: Vec<NodeId> = scenario.members().iter().collect();
    let groups = nodes.chunks(nodes.len().div_ceil(MAX_TURNS));
    let groups: Vec<NodeSet> = groups.map(|group| NodeSet::from_nodes(group.iter().copied())).collect();

    // All turns together last as long as the run has settled.
    let turn = Span::from_nanos(scenario.settle.as_nanos() / groups.len() as u64).max(Span::from_millis(1));
    let plan = EndPlan { repeater, held_from: last_update + Span::from_nanos(1), groups, turn };

    let _quiet = QuietThread::begin();
    if plan.find_difference(Care::Screening)?.is_none() {
        return Ok(None);
    }
    plan.find_difference(Care::Confirming(QUIET_TIME.max(scenario.settle)))
}

/// What the ends show about replicas that are wrong.
struct Defect {
    problem: Problem,
    /// The texts of the rows with the views.
    rows: Vec<String>,
}

/// Runs the ends of a run, and returns the defect that they show, if any.
fn find_defect(repeater: &dyn Repeater, scenario: &Scenario) -> Result<Option<Defect>, Obstacle> {
    const HELD: &str = "after all messages were held from the last update on, and delivered in another order";

    let kind = ProblemKind::OrderDependence;
    let (problem, rows) = match find_dependence(repeater, scenario) {
        Ok(None) => return Ok(None),
        Err(Setback::Obstacle(obstacle)) => return Err(obstacle),
        Ok(Some(ends)) => (Problem::new(kind, describe_ends(&ends)), list_view_rows(&ends)),
        Err(Setback::Stopped(stop)) => {
            let text = format!("{HELD}, a node failed: {}", stop.text);
            (Problem::new(kind.with_detail(&stop.kind), text), Vec::new())
        }
        // In the run itself, the last updates may have passed through a node before it was gone.
        Err(Setback::Disagreement(views)) if views.is_empty() || !scenario.list_gone_nodes().is_empty() => {
            return Err(Obstacle::NoAgreement);
        }
        Err(Setback::Disagreement(views)) => {
            let text = format!("{HELD}, the replicas never agreed");
            (Problem::new(kind.with_detail("no agreement"), text), describe_holders(&views))
        }
    };
    Ok(Some(Defect { problem, rows }))
}

/// Returns whether the check fails a run that has passed so far.
pub(super) fn fails_run(repeater: &dyn Repeater, scenario: &Scenario) -> bool {
    scenario.order_dependence() == OrderDependence::Fail
        && matches!(find_defect(repeater, scenario), Ok(Some(_)))
}

/// Checks a run that has passed so far. Adds a warning to its summary or fails it, as the scenario says.
pub(super) fn compare_ends(repeater: &dyn Repeater, scenario: &Scenario, summary: &mut Summary) {
    let must_fail = match scenario.order_dependence() {
        OrderDependence::Fail => true,
        OrderDependence::Warn => false,
        OrderDependence::Ignore => return,
    };

    let opt_out = format!("If the nodes are no CRDT, write \"{KEY}\": \"ignore\" in the scenario");
    match find_defect(repeater, scenario) {
        Ok(Some(mut defect)) if must_fail => {
            defect.problem.text += &format!(". {opt_out}");
            fail_run(summary, defect, repeater.find_last_update());
        }
        Ok(Some(defect)) => add_warnings(summary, [(defect.problem.text, WarningKind::of(&KEY))]),
        Err(obstacle) if must_fail => {
            let text = format!(
                "not checked: whether other timing gives the same state, because {}. {opt_out}",
                obstacle.describe()
            );
            add_warnings(summary, [(text, WarningKind::about(WarningTopic::LeftOut, &obstacle))]);
        }
        Ok(None) | Err(_) => {}
    }
}

fn fail_run(summary: &mut Summary, Defect { problem, rows }: Defect, last_update: Option<Time>) {
    // The diagram ends where the ends begin. A later fault is a part of both.
    let fault_starts = summary.faults.iter().map(|fault| fault.at);
    let certain_at = fault_starts.chain(last_update).max().unwrap_or(summary.storm_end);

    summary.verdict = Verdict::Fail;
    summary.insert_finding(0, Finding { problem, evidence: Some(Evidence::at(certain_at, Vec::new())) });
    summary.rows.extend(rows.into_iter().map(|text| (VIEW_LABEL, text)));
}

/// Says in one sentence how the final states of two ends differ.
fn describe_ends([forward, backward]: &[End; 2]) -> String {
    let Difference { odd, usual } = Difference::between(&forward.after.state, &backward.after.state);
    format!(
        "the final state depends on the order of messages: all replicas end with {odd} if the messages of {} \
         arrive first after the last update, but with {usual} if those of {} do",
        forward.turns[0], backward.turns[0]
    )
}

/// Returns a text for each of the first different views, with the nodes that have it.
fn describe_holders(views: &[View]) -> Vec<String> {
    let mut distinct: Vec<&View> = Vec::new();
    for view in views {
        if distinct.iter().all(|other| other.hash != view.hash) {
            distinct.push(view);
        }
    }

    let mut texts = Vec::new();
    for view in distinct.into_iter().take(MAX_TURNS) {
        let holders: Vec<NodeId> =
            views.iter().filter(|other| other.hash == view.hash).map(|other| other.node).collect();
        texts.push(format!("{} at {}", describe_view(&view.state), abbreviate_nodes(&holders)));
    }
    texts
}

/// Returns a text for each view that the replicas had before the turns, and one for each end.
fn list_view_rows(ends: &[End; 2]) -> Vec<String> {
    let before = describe_holders(&ends[0].before);
    let mut rows: Vec<String> =
        before.iter().map(|text| format!("{text}, while messages are held")).collect();
    for End { turns, after, .. } in ends {
        let senders: Vec<String> = turns.iter().map(NodeSet::to_string).collect();
        rows.push(format!(
            "{} at all nodes, after the messages of {}",
            describe_view(&after.state),
            senders.join(", then ")
        ));
    }
    rows
}

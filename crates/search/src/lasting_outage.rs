//! Lasting outages: a scenario gets faults that take as many nodes away forever as it tolerates.
//!
//! Most outages begin right after a step, because a node that leaves in the middle of an exchange is what
//! blocks the others. The result is an ordinary scenario, and the pipeline demands progress in it.

use std::ops::Range;

use rumormill_engine::base::id::{NodeId, NodeSet, abbreviate_nodes};
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::text::printable;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::base::topology::Topology;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::gone_nodes::list_taken_nodes;
use rumormill_engine::scenario::groups::nodes_without_clients;
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::fault::{Fault, FaultKind, Group, NemesisKind, Partition};
use rumormill_engine::sim::reactive::busiest::BusiestFinder;
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::script::scale;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_node::node::roles::layout::{RoleLayout, find_host_faults};

use crate::judging::progress::describe_outage_opt_out;
use crate::judging::warnings::WarningKind;
use crate::judging::warnings::groups::WarningGroup;
use crate::plan::mix::Strategy;
use crate::protocol::Protocol;
use crate::protocol::options::RunOptions;
use crate::shrink::solvable::is_connected;
use crate::shrink::times::storm_end;
use crate::shrink::with_total_topology;

/// The shares of the load between which an outage begins. The cluster has served by then, and must go on.
const PERIOD_SHARES: [f64; 2] = [0.25, 0.85];

/// The most steps for each node that pass between the drawn time and the outage.
/// Without them it would mostly follow the first message after a silence.
const MAX_SKIPPED_STEPS_PER_NODE: u64 = 4;

/// The most outages that are drawn in search of one that leaves the topology connected.
const MAX_ATTEMPTS: u32 = 4;

/// The most nodes of one role that each get a run in which they are lost.
const MAX_LOST_PER_ROLE: usize = 5;

/// The kinds of faults that can take a node away.
const KINDS: [NemesisKind; 4] =
    [NemesisKind::Crash, NemesisKind::Kill, NemesisKind::Partition, NemesisKind::Pause];

/// Which outage a run gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutageChoice {
    /// The leader goes, in a run without other random faults. This stops most clusters that can be stopped.
    LeaderAlone,
    /// This node is among those that go, at a random time in a run without other random faults.
    Alone(NodeId),
    /// The seed decides which nodes go, and whether the nemesis works, too.
    Drawn,
}

/// A scenario in which some nodes are gone forever.
#[derive(Clone, Debug)]
pub struct LastingOutage {
    /// Its last listed faults are those of the outage. If the original lacks `tolerates`, it has the value 1.
    pub scenario: Scenario,
    /// The nodes that are gone, each by one fault.
    pub nodes: Vec<NodeId>,
}

/// How a cluster fails in an outage that it does not claim to survive.
pub(super) enum UnclaimedFailure {
    /// It panics, breaks an invariant or answers wrongly in this scenario.
    Unsafe(Box<Scenario>),
    Standstill(Standstill),
}

/// A cluster that only stops making progress while some nodes are gone.
#[derive(Clone, Debug)]
pub struct Standstill {
    nodes: Vec<NodeId>,
    symptom: String,
}

impl Standstill {
    /// Returns its warning. `remedy` says how the user sets `tolerates` to 1.
    pub fn to_warning(&self, remedy: &str) -> WarningGroup {
        let text = format!(
            "the cluster does not work without one of its nodes: with {} gone forever, the result was `{}`. To \
             make that a failure with a saved file, {remedy}. With 0 it is not tried",
            abbreviate_nodes(&self.nodes),
            self.symptom
        );
        WarningGroup { kind: WarningKind::of(&Strategy::LastingOutages.name()), text }
    }
}

/// The nodes that a scenario can lose, and in which ways.
struct Candidates {
    /// The members of each role that has several. Nodes without clients count as a role of their own.
    roles: Vec<Vec<NodeId>>,
    layout: Option<RoleLayout>,
    kinds: Vec<NemesisKind>,
    max_count: usize,
}

impl LastingOutage {
    /// Returns whether [`draw`](LastingOutage::draw) can add an outage to a scenario.
    pub fn is_possible(protocol: &dyn Protocol, scenario: &Scenario) -> bool {
        Candidates::find(protocol, scenario).is_some()
    }

    /// Returns runs that lose each node once, if a scenario has `tolerates`. Of a large role, they lose the
    /// first nodes and the last, which are the usual places of a fixed primary.
    pub(super) fn list_for_each_node(protocol: &dyn Protocol, scenario: &Scenario) -> Vec<Scenario> {
        if scenario.tolerates().is_none() {
            return Vec::new();
        }
        let Some(candidates) = Candidates::find(protocol, scenario) else { return Vec::new() };

        let mut runs = Vec::new();
        for mut role in candidates.roles {
            if role.len() > MAX_LOST_PER_ROLE {
                role.drain(MAX_LOST_PER_ROLE - 1..role.len() - 1);
            }
            for node in role {
                let outage = LastingOutage::draw(protocol, scenario, OutageChoice::Alone(node));
                runs.extend(outage.map(|outage| outage.scenario));
            }
        }
        runs
    }

    /// Runs an outage that the cluster does not claim to survive. Returns `None` if it does survive.
    pub(super) fn try_unclaimed(&self, protocol: &dyn Protocol) -> Option<UnclaimedFailure> {
        let summary = protocol.run_for(&self.scenario, &[]);
        let first = summary.problems.first().filter(|_| summary.verdict == Verdict::Fail)?;
        if summary.find_unsafe_problem().is_some()
            && let Some(scenario) = self.find_unsafe_run(protocol)
        {
            return Some(UnclaimedFailure::Unsafe(Box::new(scenario)));
        }

        let symptom = match ProblemKind::of(first) {
            Some(ProblemKind::Invariant) => first.kind.to_string(),
            // The kinds of the judge of steps have no titles for people.
            None if self.scenario.traits.has_steps => printable(&first.text),
            Some(_) | None => first.title().to_owned(),
        };
        Some(UnclaimedFailure::Standstill(Standstill { nodes: self.nodes.clone(), symptom }))
    }

    /// Returns a scenario without `tolerates` in which the outage causes more than a lack of progress.
    /// It demands no service, so it passes once that defect is mended.
    ///
    /// Missing data may have been on a node that is gone, and a user's judge may not expect a node to be
    /// gone. So such problems count only if they also arise when the nodes return at the end of the load.
    fn find_unsafe_run(&self, protocol: &dyn Protocol) -> Option<Scenario> {
        let mut lasting = self.scenario.clone();
        lasting.tolerates = None;
        let kind = protocol.run_for(&lasting, &[]).find_unsafe_problem().and_then(ProblemKind::of);
        if kind.is_some_and(|kind| !kind.is_missing_data()) {
            return Some(lasting);
        }

        let mut temporary = self.to_temporary(Span::FOREVER);
        let opt_out = describe_outage_opt_out(&temporary);
        temporary.about = format!("A search has taken a node away until the end of the load. {opt_out}.");
        protocol.run_for(&temporary, &[]).find_unsafe_problem().is_some().then_some(temporary)
    }

    /// Adds an outage to a scenario. Unless the choice names a node, that takes a run to find the leader.
    ///
    /// Returns `None` if the scenario tolerates none, has lasting faults or churn already, or has no node to
    /// spare. Without the key `tolerates`, its nemesis must also have a kind that takes nodes away.
    /// The result is also `None` if each attempt has split a topology that the user has chosen.
    pub fn draw(protocol: &dyn Protocol, scenario: &Scenario, choice: OutageChoice) -> Option<LastingOutage> {
        let candidates = Candidates::find(protocol, scenario)?;
        let key = Key::new(scenario.seed, "lasting");
        let key = if let OutageChoice::Alone(node) = choice { key.with(node.0.into()) } else { key };
        let stream = &mut key.stream();

        let mut base = scenario.clone();
        base.tolerates = scenario.tolerates().or(Some(1));

        let must_be_calm =
            list_kinds(scenario).contains(&NemesisKind::Wipe) || !candidates.allow_other_faults(scenario);
        if choice != OutageChoice::Drawn || must_be_calm || stream.below(3) == 0 {
            base.nemesis = None;
        }

        // Nodes that only talk to their neighbours are not to blame if the topology falls apart.
        let is_topology_chosen = base.topology != Topology::default() || base.edges.is_some();
        for attempt in 0..MAX_ATTEMPTS {
            let spares_leader = attempt > 0 && is_topology_chosen && choice == OutageChoice::LeaderAlone;
            let choice = if spares_leader { OutageChoice::Drawn } else { choice };
            let outage = candidates.draw_outage(protocol, &base, choice, stream)?;
            if is_connected(&outage.scenario) {
                return Some(outage);
            }
            if !is_topology_chosen {
                base = with_total_topology(&base);
            }
        }
        None
    }

    /// Returns the scenario of a walk in which the node that was last taken away never returns. That finds a
    /// state which several faults have built up, and which only that node can end.
    ///
    /// Returns `None` unless the scenario tolerates that.
    pub(crate) fn prolong_last(protocol: &dyn Protocol, mut scenario: Scenario) -> Option<Scenario> {
        let candidates = Candidates::find(protocol, &scenario)?;
        let has_wipe = scenario.faults.iter().any(|fault| matches!(fault.fault, FaultKind::Wipe(_)));
        if has_wipe || !candidates.allow_other_faults(&scenario) {
            return None;
        }

        let members = scenario.members();
        let replicas = candidates.roles.concat();
        let find_outage = |fault: &Fault| {
            let mut nodes = list_taken_nodes(fault, &members);
            nodes.retain(|node| replicas.contains(node));
            let [node] = nodes[..] else { return None };
            Some((fault.at, node))
        };
        let (at, node) = scenario.faults.iter().filter_map(find_outage).max()?;

        let stream = &mut Key::new(scenario.seed, "lasting").stream();
        scenario.faults.push(candidates.draw_fault(node, at + Span::from_nanos(1), stream));
        is_connected(&scenario).then_some(scenario)
    }

    /// Returns the scenario without the key `tolerates`, and with nodes that return after `longest`, or at
    /// the end of the load if that comes first.
    pub(super) fn to_temporary(&self, longest: Span) -> Scenario {
        let mut scenario = self.scenario.clone();
        scenario.tolerates = None;
        for fault in scenario.faults.iter_mut().rev().take(self.nodes.len()) {
            let ends_early = storm_end(&self.scenario).is_some_and(|end| longest < end.since(fault.at));
            fault.lasts = ends_early.then_some(longest);
        }
        scenario
    }
}

impl Candidates {
    fn find(protocol: &dyn Protocol, scenario: &Scenario) -> Option<Candidates> {
        let listed = list_kinds(scenario);
        if listed.contains(&NemesisKind::Churn) || !scenario.list_gone_nodes().is_empty() {
            return None;
        }

        let members = scenario.members();
        let layout = protocol.role_layout(&scenario.protocol);
        let whole_roles = match &layout {
            Some(layout) => {
                // The end of a run waits for the steps of each client.
                let mut roles = layout.split_members(&members);
                roles.retain(|role| !layout.is_client(role[0]));
                roles
            }
            None => vec![members.iter().collect()],
        };

        let unused = NodeSet::from_nodes(nodes_without_clients(scenario));
        let mut roles = Vec::new();
        for role in whole_roles {
            let (inner, outer): (Vec<_>, Vec<_>) = role.into_iter().partition(|node| unused.contains(*node));
            roles.extend([inner, outer]);
        }
        roles.retain(|role| role.len() > 1);

        // Of two nodes that are cut apart, neither is the one that remains.
        let mut kinds = KINDS.to_vec();
        kinds.retain(|kind| listed.contains(kind));
        kinds.retain(|kind| *kind != NemesisKind::Partition || members.present_count() > 2);

        if kinds.is_empty() && scenario.tolerates().is_some() {
            // The others cannot tell it from a crash, and it asks nothing of the node itself.
            kinds.push(NemesisKind::Pause);
        }

        // It takes two replicas to see whether they converge.
        let kept_count = if scenario.traits.compares_views { 2 } else { 1 };
        let spare_count = members.present_count().saturating_sub(kept_count);
        let max_count = scenario.tolerates().unwrap_or(1).min(spare_count) as usize;
        if roles.is_empty() || kinds.is_empty() || max_count == 0 {
            return None;
        }
        Some(Candidates { roles, layout, kinds, max_count })
    }

    /// Returns whether a run may have faults besides the outage, unless it has a wipe. No protocol survives
    /// if the last copy of a value is wiped or damaged. And programs do not say where a value is, so their
    /// judges could not tell that other faults have kept it on the node that goes.
    fn allow_other_faults(&self, scenario: &Scenario) -> bool {
        let find_faults = |node: &NodeId| find_host_faults(self.layout.as_ref()?, *node);
        let mut faults = self.roles.iter().flatten().filter_map(find_faults);
        scenario.traits.is_transparent && !faults.any(|faults| faults.allows_damage())
    }

    /// Returns a scenario with the faults of an outage, which follow a step unless the choice names a node.
    fn draw_outage(
        &self,
        protocol: &dyn Protocol,
        base: &Scenario,
        choice: OutageChoice,
        stream: &mut Stream,
    ) -> Option<LastingOutage> {
        let mut finder = StepFinder::draw(base, stream)?;
        if !matches!(choice, OutageChoice::Alone(_)) {
            let steering = Steering::default();
            protocol.run_with(base, RunOptions::steered(&steering, &mut finder).for_verdict_of(base));
        }

        let Step { at, receiver, leader } = finder.step;
        let first = match choice {
            OutageChoice::LeaderAlone => leader,
            OutageChoice::Alone(node) => node,
            OutageChoice::Drawn => stream.pick_one(&[leader, receiver]),
        };
        let nodes = self.draw_nodes(first, choice, stream);

        let mut scenario = base.clone();
        for node in &nodes {
            scenario.faults.push(self.draw_fault(*node, at + Span::from_nanos(1), stream));
        }
        Some(LastingOutage { scenario, nodes })
    }

    /// Draws a fault that takes a node away forever. If its role rules out each kind, it is cut off.
    fn draw_fault(&self, node: NodeId, at: Time, stream: &mut Stream) -> Fault {
        let to_lasting = |kind| Fault { at, lasts: Some(Span::FOREVER), fault: to_fault(kind, node) };
        let mut kinds = self.kinds.clone();
        if let Some(layout) = &self.layout {
            kinds.retain(|kind| !is_ruled_out(&to_lasting(*kind), layout));
        }
        to_lasting(if kinds.is_empty() { NemesisKind::Partition } else { stream.pick_one(&kinds) })
    }

    /// Draws the nodes that go, mostly as many as may. Each role keeps a node. `first` goes if it can.
    fn draw_nodes(&self, first: NodeId, choice: OutageChoice, stream: &mut Stream) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        for role in &self.roles {
            let mut shuffled = role.clone();
            stream.shuffle(&mut shuffled);
            shuffled.sort_by_key(|node| *node != first);
            shuffled.pop();
            nodes.extend(shuffled);
        }

        stream.shuffle(&mut nodes);
        nodes.sort_by_key(|node| *node != first);

        let takes_fewer = stream.below(4) == 0 && choice == OutageChoice::Drawn;
        let count =
            if takes_fewer { 1 + stream.below(self.max_count as u64) as usize } else { self.max_count };
        nodes.truncate(count);
        nodes
    }
}

fn list_kinds(scenario: &Scenario) -> Vec<NemesisKind> {
    scenario.nemesis.iter().flat_map(|nemesis| nemesis.kinds_to_mix()).collect()
}

/// Returns the fault of one of the [`KINDS`] that takes a node away.
fn to_fault(kind: NemesisKind, node: NodeId) -> FaultKind {
    let nodes = NodeSet::from_nodes([node]);
    match kind {
        NemesisKind::Crash => FaultKind::Crash(nodes),
        NemesisKind::Kill => FaultKind::Kill(nodes),
        NemesisKind::Partition => {
            FaultKind::Partition(Partition::Groups(vec![Group::Nodes(nodes), Group::Rest]))
        }
        _ => FaultKind::Pause(nodes),
    }
}

/// The arrival of a message, and the node that seemed to lead then.
#[derive(Clone, Copy)]
struct Step {
    at: Time,
    receiver: NodeId,
    leader: NodeId,
}

/// Observes a run, and keeps the last of some steps that follow a drawn time.
struct StepFinder {
    period: Range<Time>,
    remaining_count: u64,
    busiest: BusiestFinder,
    /// Until a step has happened, this is the drawn time with a drawn node.
    step: Step,
}

impl StepFinder {
    fn draw(scenario: &Scenario, stream: &mut Stream) -> Option<StepFinder> {
        let load_start = Time::ZERO + scenario.warmup;
        let delay = scenario.nemesis.as_ref().map_or(Span::ZERO, |nemesis| nemesis.delay);
        let length = storm_end(scenario)?.since(load_start + delay);
        let [earliest, latest] = PERIOD_SHARES.map(|share| delay + scale(length, share));
        if earliest == latest {
            return None;
        }

        let at = load_start + stream.span(earliest, latest);
        let nodes: Vec<NodeId> = scenario.members().iter().collect();
        let node = stream.pick_one(&nodes);
        Some(StepFinder {
            period: at..load_start + latest,
            remaining_count: 1 + stream.below(MAX_SKIPPED_STEPS_PER_NODE * nodes.len() as u64),
            busiest: BusiestFinder::new(scenario.nodes, nodes[0]),
            step: Step { at, receiver: node, leader: node },
        })
    }
}

impl Observer for StepFinder {
    fn wants_logs(&self) -> bool {
        false
    }

    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if self.remaining_count == 0 || now >= self.period.end {
            return;
        }

        self.busiest.see(event);
        self.step.leader = self.busiest.busiest();
        if let TraceEvent::Deliver(envelope, _) = *event
            && now >= self.period.start
        {
            self.step.at = now;
            self.step.receiver = envelope.dst;
            self.remaining_count -= 1;
        }
    }
}

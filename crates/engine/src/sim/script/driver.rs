//! The driver of a run: finds its steps, lets its scripts play, and keeps what they have fired.

use std::sync::{Arc, Mutex, MutexGuard};

use rumormill_harness::thread_pool::lock;

use super::aftermath::{Interruptions, ObservedPair};
use super::effect::{Effect, Target};
use super::look::{ListedLoad, MovedRequest};
use super::player::Player;
use super::{Line, Script, TICK, scale};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::fault::scope::FaultScope;
use crate::sim::fault::system::OneClient;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::reactive::busiest::BusiestFinder;
use crate::sim::step::log::{MAX_KEPT_STEPS, StepLog};
use crate::sim::step::unsynced::{DiskUsers, SyncWatch};
use crate::sim::step::{Arrival, Step, StepEvent, StepFinder, TaskClass};
use crate::sim::{PacketHost, TraceEvent};
use crate::workload::ReadOrWrite;

/// A driver whose owner reads its results after the run.
#[derive(Clone, Debug)]
pub struct SharedDriver(Arc<Mutex<Driver>>);

/// Locks the driver and returns it.
/// This is not a method, because users can reach `SharedDriver` and must not reach the methods of `Driver`.
pub fn lock_driver(shared: &SharedDriver) -> MutexGuard<'_, Driver> {
    lock(&shared.0)
}

/// Plays scripts in one run.
#[derive(Clone, Debug)]
pub struct Driver {
    run: RunState,
    players: Vec<Player>,
    /// `None` unless the steps are kept.
    steps: Option<Vec<Step>>,
    keeps_clock_reads: bool,
}

/// A fault that a script has fired.
#[derive(Clone, Debug)]
pub struct FiredFault {
    /// The fault, as the run lists it.
    pub fault: Fault,
    /// The label of its line.
    pub label: Option<usize>,
    /// The step after which it has begun, if its line waited for one.
    pub step: Option<Step>,
    /// The pair that it tries, if its line waited for an observed step.
    pub pair: Option<ObservedPair>,
    /// When the look after it has ended, if one has.
    pub seen_at: Option<Time>,
}

/// What a script does to its run.
#[derive(Clone, Debug)]
pub(in crate::sim) enum Reaction {
    Fault(Fault),
    Request(MovedRequest),
}

/// What all scripts of a run know about it.
#[derive(Clone, Debug)]
pub(super) struct RunState {
    pub(super) finder: StepFinder,
    members: Members,
    pub(super) scope: FaultScope,
    stream: Stream,
    busiest: BusiestFinder,
    syncs: SyncWatch,
    /// The nodes that have got requests, and whether a write has succeeded.
    pub(super) asked: IndexSet<NodeId>,
    pub(super) has_written: bool,
    pub(super) load: Option<ListedLoad>,
    pub(super) interruptions: Interruptions,
    /// The pairs of each restart and action that has been watched.
    pub(super) observed: IndexMap<String, Vec<ObservedPair>>,
    /// The nodes on which the action of a script is running.
    pub(super) acting: IndexSet<NodeId>,
    pub(super) fired: Vec<FiredFault>,
}

impl Driver {
    /// Creates the driver of a run with this seed.
    pub fn new(
        scripts: Vec<Script>,
        finder: StepFinder,
        members: Members,
        scope: FaultScope,
        seed: u64,
    ) -> Driver {
        let first = members.iter().next().unwrap_or(NodeId(0));
        let run = RunState {
            finder,
            busiest: BusiestFinder::new(members.id_count(), first),
            members,
            scope,
            stream: Key::new(seed, "script").stream(),
            syncs: SyncWatch::default(),
            asked: IndexSet::default(),
            has_written: false,
            load: None,
            interruptions: Interruptions::default(),
            observed: IndexMap::default(),
            acting: IndexSet::default(),
            fired: Vec::new(),
        };

        let players = scripts.into_iter().map(|script| Player::new(script, &run)).collect();
        Driver { run, players, steps: None, keeps_clock_reads: false }
    }

    /// Lets looks, the checks for recovery after a fault, send requests of this load early.
    /// The run must send the load in a closed loop. With `None`, a look only waits for the load's requests.
    #[must_use]
    pub fn with_load(mut self, load: Option<ListedLoad>) -> Driver {
        self.run.load = load;
        self
    }

    /// Sets the effects with which `Cue::Observed` lines may interrupt a restart or an action.
    #[must_use]
    pub fn with_interruptions(mut self, interruptions: Interruptions) -> Driver {
        self.run.interruptions = interruptions;
        self
    }

    /// Makes the driver log each read of the wall clock as a step.
    /// This is off by default: reads are counted only while a fault waits for them, so other runs could not
    /// find these steps again.
    #[must_use]
    pub fn with_clock_reads(self) -> Driver {
        Driver { keeps_clock_reads: true, ..self }
    }

    /// Lets the driver keep the steps of its run.
    #[must_use]
    pub fn with_log(self) -> Driver {
        Driver { steps: Some(Vec::new()), ..self }
    }

    /// Returns the driver in the form that a run takes.
    pub fn into_shared(self) -> SharedDriver {
        SharedDriver(Arc::new(Mutex::new(self)))
    }

    /// Returns whether it may add faults to its run.
    pub fn has_scripts(&self) -> bool {
        !self.players.is_empty()
    }

    /// Returns the steps so far. They are empty unless the driver keeps them.
    pub fn to_log(&self) -> StepLog<'_> {
        StepLog { finder: &self.run.finder, steps: self.steps.as_deref().unwrap_or_default() }
    }

    /// Returns the faults that its scripts have fired.
    pub fn fired(&self) -> &[FiredFault] {
        &self.run.fired
    }

    /// Returns all pairs of a step and an effect that were found by watching restarts and actions.
    pub fn list_observed_pairs(&self) -> impl Iterator<Item = &ObservedPair> {
        self.run.observed.values().flatten()
    }

    /// Returns the requests that looks have sent early.
    pub fn moved_requests(&self) -> &[MovedRequest] {
        self.run.load.as_ref().map_or(&[], |load| &load.moved)
    }

    /// Logs a step for each of `count` reads of the wall clock that the programs of `node` have just made.
    /// Does nothing unless the driver keeps both steps and clock reads, and its log has room.
    pub fn see_clock_reads(&mut self, now: Time, node: NodeId, count: u32) {
        let Some(steps) = &mut self.steps else { return };
        if self.keeps_clock_reads && steps.len() < MAX_KEPT_STEPS {
            steps.extend(self.run.finder.see_clock_reads(now, node, count));
        }
    }

    /// Notes that the command of an action has ended on a node.
    pub fn see_end_of_action(&mut self, node: NodeId) {
        self.run.acting.swap_remove(&node);
    }

    /// Follows an event of the run: logs the step that it is, if steps are kept, and shows it to every
    /// script.
    pub(in crate::sim) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        let log = self.steps.as_mut().filter(|steps| steps.len() < MAX_KEPT_STEPS);
        // When all scripts have ended, most runs have only their checks left, whose steps are not needed.
        if log.is_none() && self.players.iter().all(|player| player.has_ended(now)) {
            return;
        }

        let step = self.run.see(now, event);
        if let (Some(log), Some(step)) = (log, step) {
            log.push(step);
        }

        for player in &mut self.players {
            player.see(now, event, step.as_ref(), &mut self.run);
        }
    }

    /// Returns when [`act`](Driver::act) is due, or [`Time::MAX`]. That is later than the last event.
    pub(in crate::sim) fn due(&self) -> Time {
        self.players.iter().map(Player::due).min().unwrap_or(Time::MAX)
    }

    /// Does one thing that is due, and returns the fault or the request that begins now, if any.
    pub(in crate::sim) fn act(&mut self, now: Time) -> Option<Reaction> {
        let player = self.players.iter_mut().find(|player| player.due() == now)?;
        player.act(now, &mut self.run)
    }
}

impl RunState {
    /// Updates what is known about the run with an event. Returns the step that the event is, if it is one.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) -> Option<Step> {
        self.busiest.see(event);
        self.syncs.see(now, event);
        if let Some(load) = &mut self.load {
            load.see(event);
        }
        // An action does not survive a restart of its node.
        if let TraceEvent::Start(node, _) = event {
            self.acting.swap_remove(node);
        }

        let step = self.finder.see(now, event)?;
        match (step.class, step.event) {
            (_, StepEvent::Invocation) => {
                self.asked.insert(step.node);
            }
            (TaskClass::Request(ReadOrWrite::Changes), StepEvent::Response(_)) => self.has_written = true,
            _ => {}
        }
        Some(step)
    }

    /// Returns the nodes that have used their disks since a write request was sent, if a crash could lose it.
    /// That is so if `step` is the response to the write, and too few of those nodes have synced. Returns
    /// `None` otherwise. Only nodes that the scope may take down are considered.
    pub(super) fn find_risk(&self, step: &Step) -> Option<DiskUsers> {
        let (TaskClass::Request(ReadOrWrite::Changes), StepEvent::Response(sent)) = (step.class, step.event)
        else {
            return None;
        };
        let nodes = self.members.iter().filter(|node| self.scope.nodes.contains(*node));
        self.syncs.find_risk(sent, &self.finder.roles().divide(nodes))
    }

    /// Returns the node that `target` stands for now, or `None` if there is no such node.
    ///
    /// `step` is the step that the line has waited for, if any. `absent` is the node of the current round's
    /// fault that ends last. The busiest node counts as the leader.
    pub(super) fn find_target(
        &mut self,
        target: Target,
        step: Option<&Step>,
        replicas: &[NodeId],
        absent: Option<NodeId>,
    ) -> Option<NodeId> {
        let busiest = self.busiest.busiest();
        match target {
            Target::Node(node) => Some(node),
            Target::Same => absent,
            Target::Actor => Some(step?.node),
            Target::Sender => match step?.event {
                StepEvent::Arrival(Arrival { src: PacketHost::Node(sender), .. }) => Some(sender),
                _ => Some(step?.node),
            },
            Target::Leader if replicas.contains(&busiest) && absent != Some(busiest) => Some(busiest),
            // The busiest node is not a replica, or has just been away, so the leader is unknown.
            Target::Leader => self.pick_other(replicas, absent.unwrap_or(busiest)),
            Target::Follower => self.pick_other(replicas, busiest),
        }
    }

    /// Picks a random replica other than `excluded`, if there is one.
    fn pick_other(&mut self, replicas: &[NodeId], excluded: NodeId) -> Option<NodeId> {
        let others: Vec<_> = replicas.iter().copied().filter(|node| *node != excluded).collect();
        if others.is_empty() { None } else { Some(self.stream.pick_one(&others)) }
    }

    /// Returns the faults with which a line hits `node` at the time `at`.
    /// That is usually one fault. A power loss has up to two, and there is none if the scope forbids the
    /// effect. `step` is the step that the line has waited for, if any.
    pub(super) fn draw_faults(
        &mut self,
        line: &Line,
        node: NodeId,
        step: Option<&Step>,
        at: Time,
    ) -> Vec<Fault> {
        let roles = self.finder.roles();
        let kind = match &line.effect {
            Effect::Absence(absence) => {
                let role = roles.list_alike(node, &self.members);
                absence.to_fault(node, &role, &self.scope, &mut self.stream)
            }
            // The fault was written for `stand_in`. It moves to `node` only if the two have the same role.
            Effect::Given { fault, stand_in } if roles.name_of(node) == roles.name_of(*stand_in) => {
                let given = Fault { at, lasts: line.lasts, fault: fault.clone() };
                return vec![given.map_nodes(|other| swap(other, [node, *stand_in]))];
            }
            Effect::Given { fault, .. } => Some(fault.clone()),
            Effect::ClientPause { client_count } => Some(self.to_client_pause(step, *client_count)),
            Effect::Reset => self.scope.connections_of(node).map(FaultKind::Reset),
            Effect::PowerLoss => {
                let users = step.and_then(|step| self.find_risk(step)).unwrap_or_default();
                return to_power_losses(users, at, line.lasts.unwrap_or(TICK));
            }
        };

        match kind {
            Some(fault) => vec![Fault { at, lasts: line.lasts, fault }],
            None => Vec::new(),
        }
    }

    /// Returns a fault that pauses the client program which acts in `step`.
    /// If no client acts in it, or `client_count` is unknown, the fault pauses the next busy client instead.
    fn to_client_pause(&self, step: Option<&Step>, client_count: Option<u32>) -> FaultKind {
        // A client gets a new id after each timeout, but its program keeps its number.
        let number = match (step.and_then(Step::client), client_count) {
            (Some(client), Some(count)) => Some(client.0 % count),
            _ => None,
        };
        let nodes = NodeSet::from_nodes(self.scope.served.iter().copied());
        FaultKind::OneClient(OneClient::pause(nodes, number))
    }
}

/// Maps each of two nodes to the other, and any third node to itself.
fn swap(node: NodeId, [one, other]: [NodeId; 2]) -> NodeId {
    if node == one {
        other
    } else if node == other {
        one
    } else {
        node
    }
}

/// Returns the crashes of an [`Effect::PowerLoss`].
/// The nodes that have not synced the write crash for a hundredth of `lasts`. Those that have synced it crash
/// one tick later and stay down for all of `lasts`, so that they cannot bring the write back meanwhile.
fn to_power_losses(users: DiskUsers, at: Time, lasts: Span) -> Vec<Fault> {
    let mut faults = Vec::new();
    if !users.unsynced.is_empty() {
        let fault = FaultKind::Crash(NodeSet::from_nodes(users.unsynced));
        faults.push(Fault { at, lasts: Some(scale(lasts, 0.01)), fault });
    }
    if !users.synced.is_empty() {
        let fault = FaultKind::Crash(NodeSet::from_nodes(users.synced));
        faults.push(Fault { at: at + TICK, lasts: Some(lasts), fault });
    }
    faults
}

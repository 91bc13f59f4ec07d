//! Leader changes: the turns of a walk that takes one leader after another away, for replicas on TCP or UDP.
//!
//! A turn takes the leader away, waits until other replicas begin to talk, and lets a few more packets
//! arrive. So no time passes in a stable cluster, and no timeout has to be known. Two means of a
//! [race](crate::walks::race_plan) need no multicast, so these walks have them, too: the last
//! requests of a leader reach only a bare majority, and a replica restarts right after its vote.
//!
//! Walks read no bytes of the packets. A replica seems to lead if it is the first to send after a silence, or
//! if it takes part in most packets.
//!
//! This was tuned on `three-simulators`, `hosts-raft`, `hosts-primary` and `hosts-blind-clusters` in
//! `benches/trials`.

use std::ops::ControlFlow;

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::rng::Stream;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::fault::{FaultKind, Group, Partition};
use rumormill_engine::sim::script::scale;

use super::{Course, Cue, Turn, TurnKind};
use crate::walks::cluster::WalkedCluster;
use crate::walks::leader_change_plan::{Absence, LeaderChangePlan};
use crate::walks::moves::{Move, Targets};
use crate::walks::style::draw_share;
use crate::walks::traffic::Exchange;

/// The longest wait for a first leader or for the next one, in units.
const MAX_ELECTION_UNITS: f64 = 2.0;

/// The numbers of packets between replicas that may follow the first sign of a new leader.
const PACKET_COUNTS: [u64; 8] = [0, 1, 1, 2, 3, 4, 6, 10];

/// The longest times for which a new leader may serve, in failovers.
const MAX_TERMS: [f64; 4] = [0.5, 1.0, 2.0, 6.0];

/// The bounds of the time for which a follower misses the last requests of its leader, in failovers.
const LAG_FAILOVERS: [f64; 2] = [0.05, 0.2];

/// Whether requests are sent while a cluster runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Load {
    Steady,
    Paused,
}

impl Course<'_> {
    /// Takes these turns, with requests before and after them.
    pub(super) fn run_leader_changes(
        &mut self,
        plan: &LeaderChangePlan,
        turns: &[Turn],
        cluster: &mut dyn WalkedCluster,
    ) {
        self.await_first_leader(plan, cluster);
        self.repeat_turns(turns, cluster);
        self.heal_and_run_load([0.3, 2.0], cluster, &mut self.key.with(5).stream());
    }

    /// Sends requests until there is a leader, and a little longer.
    fn await_first_leader(&mut self, plan: &LeaderChangePlan, cluster: &mut dyn WalkedCluster) {
        let stream = &mut self.key.with(4).stream();
        if plan.has_fixed_requests {
            self.keep_one_request_type_per_client(cluster, stream);
        }
        if !self.traffic.has_replica_data() {
            let limit = scale(self.walks.unit, MAX_ELECTION_UNITS);
            self.run_watched(limit, Load::Steady, cluster, stream, &mut |_, _| ControlFlow::Break(()));
        }
        self.run_load_between([0.0, 1.0], cluster, stream);
        self.last_turn = self.next_instant(cluster);
    }

    /// Lets each client send only one type of request, so that a write that hangs keeps no read back.
    fn keep_one_request_type_per_client(&mut self, cluster: &dyn WalkedCluster, stream: &mut Stream) {
        let drawn = cluster.drawn_requests();
        let client_count = drawn.iter().map(|request| request.client.0 as usize + 1).max().unwrap_or(0);

        // For each client, the sorted list of the types that it has.
        let mut types = vec![Vec::new(); client_count];
        for request in drawn {
            let own = &mut types[request.client.0 as usize];
            if let Err(position) = own.binary_search(&request.type_name) {
                own.insert(position, request.type_name);
            }
        }

        // Consecutive clients keep consecutive types, from a random one on.
        let offset = stream.below(1 << 16) as usize;
        self.unsent.retain(|index| {
            let request = &drawn[*index];
            let client = request.client.0 as usize;
            let own = &types[client];
            request.type_name == own[(client + offset) % own.len()]
        });
    }

    /// Draws the turns of the walk. Each waits by itself, so it needs no cue.
    pub(super) fn draw_leader_changes(&self, count: usize) -> Vec<Turn> {
        let stream = &mut self.key.with(2).stream();
        let to_turn = |key| Turn { cue: Cue::Silence, wait: Span::ZERO, key, kind: TurnKind::LeaderChange };
        (0..count).map(|_| to_turn(stream.next_word())).collect()
    }

    /// Replaces the faults of the previous turn by the absence of one replica, mostly the leader, and lets
    /// the others react.
    pub(super) fn change_leader(&mut self, key: u64, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let plan = &self.style.leader_changes.clone().expect("only its style has such turns");
        let leader = self.traffic.find_leader(plan.sign);
        let random = stream.pick_one(self.traffic.replicas());
        let absent = match leader {
            Some(leader) if draw_share(stream) < plan.leader_chance => leader,
            Some(_) | None => random,
        };

        let is_leader = leader == Some(absent);
        if is_leader && draw_share(stream) < plan.lag_chance {
            self.leave_follower_behind(absent, plan, key, cluster, stream);
        }
        let targets = Targets { node: absent, peer: stream.pick_one(&self.list_other_replicas(absent)) };
        self.take_replica_away(targets, plan, key, cluster, stream);

        // Let an election begin and get a few packets further. Sometimes its winner may serve for a while.
        if is_leader {
            self.await_successor(absent, plan, cluster, stream);
        } else {
            self.run_load_between([0.3 * plan.wait_factor, 1.5 * plan.wait_factor], cluster, stream);
        }
        let latest = self.pass_packets(stream.pick_one(&PACKET_COUNTS), cluster, stream);
        if draw_share(stream) < plan.term_chance {
            self.run_load_between([0.1, stream.pick_one(&MAX_TERMS) * plan.wait_factor], cluster, stream);
        }

        // Sometimes restart another replica, and sometimes let the absent one catch up.
        let node = self.draw_restarted_replica(latest, stream);
        if node != absent && draw_share(stream) < plan.restart_chance {
            self.restart_replica(targets.aim_at(node), plan, key, cluster, stream);
        }
        if draw_share(stream) < plan.heal_chance {
            self.heal_and_run_load([0.1, 2.0 * plan.wait_factor], cluster, stream);
        }
        self.last_turn = self.next_instant(cluster);
    }

    /// Takes a follower away for a moment, so that it misses the last requests of this leader.
    fn leave_follower_behind(
        &mut self,
        leader: NodeId,
        plan: &LeaderChangePlan,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let targets = Targets { node: stream.pick_one(&self.list_other_replicas(leader)), peer: leader };
        self.replace_absence(stream.pick_one(&plan.absences), targets, key, cluster, stream);
        self.send_request(None, cluster, stream);
        self.run_load_between(LAG_FAILOVERS, cluster, stream);
    }

    /// Begins the absence of `targets.node`, and by chance its restart and an extra move.
    fn take_replica_away(
        &mut self,
        targets: Targets,
        plan: &LeaderChangePlan,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        self.traffic.clear_window();
        self.replace_absence(stream.pick_one(&plan.absences), targets, key, cluster, stream);

        if draw_share(stream) < plan.absent_restart_chance {
            self.restart_replica(targets, plan, key, cluster, stream);
        }
        if !plan.extra_moves.is_empty() && stream.below(2) == 0 {
            let at = self.next_instant(cluster);
            self.make_move(at, stream.pick_one(&plan.extra_moves), targets, key, cluster, stream);
        }
    }

    /// Restarts `targets.node`, if the scenario allows restarts.
    fn restart_replica(
        &mut self,
        targets: Targets,
        plan: &LeaderChangePlan,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        if !plan.restarts.is_empty() {
            let at = self.next_instant(cluster);
            self.make_move(at, stream.pick_one(&plan.restarts), targets, key, cluster, stream);
        }
    }

    /// Draws a replica to restart. Half of the time it is the receiver of the `latest` packet of an election,
    /// which may just have promised something.
    fn draw_restarted_replica(&self, latest: Option<Exchange>, stream: &mut Stream) -> NodeId {
        let random = stream.pick_one(self.traffic.replicas());
        match latest {
            Some(Exchange { ends: [_, receiver], .. }) if stream.below(2) == 0 => receiver,
            Some(_) | None => random,
        }
    }

    /// Ends the faults of all turns, and sends requests for a time between two multiples of a failover.
    fn heal_and_run_load(
        &mut self,
        failovers: [f64; 2],
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let at = self.next_instant(cluster);
        self.end_faults_of_turns(at, cluster);
        self.run_load_between(failovers, cluster, stream);
    }

    fn list_other_replicas(&self, node: NodeId) -> Vec<NodeId> {
        self.traffic.replicas().iter().copied().filter(|other| *other != node).collect()
    }

    /// Replaces the faults of all turns by those that take `targets.node` away from the other replicas.
    fn replace_absence(
        &mut self,
        absence: Absence,
        targets: Targets,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let at = self.next_instant(cluster);
        self.end_faults_of_turns(at, cluster);

        let own = NodeSet::from_nodes([targets.node]);
        let others = NodeSet::from_nodes(self.list_other_replicas(targets.node));
        let faults = match absence {
            Absence::Move(chosen) => return self.make_move(at, chosen, targets, key, cluster, stream),
            Absence::Isolation => vec![self.draw_minority(targets.node, &[], stream)],
            Absence::IsolationWithClients => {
                let mut clients = self.walks.nodes.clone();
                clients.retain(|node| !self.traffic.replicas().contains(node));
                vec![self.draw_minority(targets.node, &clients, stream)]
            }
            Absence::Hold => vec![
                FaultKind::Hold { from: own.clone(), to: others.clone() },
                FaultKind::Hold { from: others, to: own },
            ],
            Absence::LostLink => {
                let mut ends = [targets.node, targets.peer];
                ends.sort_unstable();
                let sides = ends.map(|end| Group::Nodes(NodeSet::from_nodes([end])));
                vec![FaultKind::Partition(Partition::Groups(sides.into()))]
            }
            Absence::OneWayCut => vec![match stream.below(3) {
                0 => FaultKind::Cut { from: own, to: others },
                1 => FaultKind::Cut { from: others, to: own },
                _ => FaultKind::Cut { from: own, to: NodeSet::from_nodes([targets.peer]) },
            }],
        };
        for fault in faults {
            self.begin_fault(at, fault, Some(Move::Isolate), key, cluster);
        }
    }

    /// Draws a partition that leaves a replica in a minority. Each of the `clients` is on a random side, and
    /// all others reach both.
    fn draw_minority(&self, node: NodeId, clients: &[NodeId], stream: &mut Stream) -> FaultKind {
        let mut others = self.list_other_replicas(node);
        stream.shuffle(&mut others);
        let follower_count = stream.below((others.len() as u64 / 2).max(1)) as usize;
        let mut own = others.split_off(others.len() - follower_count);
        own.push(node);

        let mut sides = [own, others];
        for &client in clients {
            sides[stream.below(2) as usize].push(client);
        }
        let groups = sides.map(|mut side| {
            side.sort_unstable();
            Group::Nodes(NodeSet::from_nodes(side))
        });
        FaultKind::Partition(Partition::Groups(groups.into()))
    }

    /// Waits until another replica breaks a silence, and learns from that how long a failover takes.
    ///
    /// Replicas that all send heartbeats have no such silence, and those with a fixed primary never break it.
    /// Both get a random time.
    fn await_successor(
        &mut self,
        absent: NodeId,
        plan: &LeaderChangePlan,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        // The wait ends at the first data between replicas after the `guess`, or at the `limit` without any.
        let began = self.clock;
        let guess = self.draw_wait([0.5, 3.0], stream);
        let limit = if self.expects_successor { scale(self.walks.unit, MAX_ELECTION_UNITS) } else { guess };

        // A successor breaks a long silence. A former leader that has just returned does so at once.
        let min_silence = scale(self.failover, 0.5);
        let earliest = began + if plan.awaits_election { scale(self.failover, 0.3) } else { Span::ZERO };

        // A load that pauses still has one request for the absent leader, and one for its successor.
        let load = if plan.pauses_load { Load::Paused } else { Load::Steady };
        if load == Load::Paused && !self.is_over(cluster) {
            self.send_request(None, cluster, stream);
        }
        let mut has_successor = false;
        let last = self.run_watched(limit, load, cluster, stream, &mut |exchange, now| {
            has_successor =
                !exchange.ends.contains(&absent) && exchange.silence >= min_silence && now >= earliest;
            if has_successor || now >= began + guess {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });

        if load == Load::Paused && !self.is_over(cluster) {
            self.send_request(None, cluster, stream);
        }

        self.expects_successor &= last.is_some();
        if has_successor {
            // The estimate is a moving average. A short wait may only show a former leader, so it is raised.
            let length = self.clock.since(began).max(scale(self.failover, 0.75));
            self.failover = scale(self.failover, 0.75) + scale(length, 0.25);
        }
    }

    /// Lets an election get so many packets further, and returns the last one.
    fn pass_packets(
        &mut self,
        mut count: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) -> Option<Exchange> {
        if count == 0 {
            return None;
        }
        self.run_watched(self.failover, Load::Steady, cluster, stream, &mut |_, _| {
            count -= 1;
            if count == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })
    }

    /// Draws a time between two multiples of a failover.
    fn draw_wait(&self, [least, most]: [f64; 2], stream: &mut Stream) -> Span {
        stream.span(scale(self.failover, least), scale(self.failover, most))
    }

    /// Runs the cluster and sends requests, for a time between two multiples of a failover.
    fn run_load_between(
        &mut self,
        failovers: [f64; 2],
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let length = self.draw_wait(failovers, stream);
        self.run_watched(length, Load::Steady, cluster, stream, &mut |_, _| ControlFlow::Continue(()));
    }

    /// Runs the cluster for at most the `limit`.
    /// Returns the data between replicas at which `watch` has ended that early, if it has.
    fn run_watched(
        &mut self,
        limit: Span,
        load: Load,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
        watch: &mut dyn FnMut(Exchange, Time) -> ControlFlow<()>,
    ) -> Option<Exchange> {
        let end = self.clock + limit;
        while self.clock < end && !self.is_over(cluster) {
            let deadline = match load {
                Load::Steady => end.min(self.clock + stream.exponential(self.style.request_gap)),
                Load::Paused => end,
            };
            while self.next_step(deadline, cluster).is_some() {
                if let Some(exchange) = self.exchange
                    && watch(exchange, cluster.now()).is_break()
                {
                    self.clock = self.clock.max(cluster.now());
                    return Some(exchange);
                }
            }

            if deadline < end && !self.is_over(cluster) {
                self.send_request(None, cluster, stream);
            }
        }
        None
    }
}

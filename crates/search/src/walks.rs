//! Walks: many short runs with few requests, whose dense faults begin and end at the steps of nodes.
//!
//! Bugs that need three faults show far sooner in such runs than in long ones. A walk is only screened. One
//! that looks wrong is repeated as an ordinary scenario, with its whole settling and recovery, and only that
//! run can fail. A batch of walks depends on nothing but its scenario, the seed in it, and its number.
//!
//! `size`, `style`, `race_plan` and `leader_change_plan` draw what a walk is like, `walker` and `moves`
//! choose its faults, and `cluster` carries them out. `shortening` reduces a walk that fails. A screening
//! does not write, so a bug that only the write of the recovery shows is found in one walk of each batch.
//!
//! Walks use only what the scenario allows:
//!
//! | to try | the scenario needs |
//! |---|---|
//! | any walks | a `nemesis` without `max_faults`, and in a hunt without `churn` |
//! | several changes of the leader in a row | the kind `partition` |
//! | restarts at exact moments | the kind `crash` or `kill` |
//! | elections that any node can win | the kind `pause` |
//! | a message that arrives in a later round | the kind `partition` or `slow`. The network must have the profile `ideal`, no `fifo` order, and no limits on bandwidth or size |
//! | rounds that succeed with bare majorities, each among other nodes | the same |
//! | a copy of a message from an earlier round | the same, and also the kind `flaky` |
//! | a clock that jumps while its node is cut off | the kind `skew` |
//! | a node that never returns from the last fault | `tolerates` |
//! | outages of up to ten minutes, in which leases expire | the kind `long-outage` |
//! | hundreds of requests during an outage, so that buffers fill | no `time_limit`, and no list of `faults` or `operations` |

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::deviations::{Deviation, Late};
use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_engine::sim::fault::{Fault, NemesisKind};
use rumormill_engine::sim::late_messages::{LateChange, Lateness, MessagePlace};
use rumormill_engine::sim::script::scale;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgiven;
use rumormill_harness::abandonment::{has_abandoned_run, spare_work};
use rumormill_node::node::roles::layout::RoleLayout;

use crate::explicit::explicit_without_run;
use crate::judging::Summary;
use crate::judging::summary::count_forgiven;
use crate::lasting_outage::LastingOutage;
use crate::protocol::Protocol;
use crate::shrink::times::{set_storm_end, storm_end};

pub(crate) mod cluster;
mod habits;
mod leader_change_plan;
mod moves;
pub(crate) mod omissions;
mod race_plan;
mod rarity;
mod shortening;
pub(crate) mod size;
mod style;
#[cfg(test)]
mod tests;
mod traffic;
mod variations;
mod walker;

use habits::{FollowerCounts, Habits};
use moves::Move;
pub use omissions::LateOmission;
use rarity::Rarity;
pub use shortening::FailingWalk;
use size::WalkSize;
pub use size::{IdleCost, OpenSettings, SMALL_BATCH_COUNT};
use walker::Guide;
pub(crate) use walker::Walker;

/// The events that cost as much as the preparation of a run. So a batch of idle nodes ends, too.
const START_EVENTS: u64 = 50;

/// The events of a batch for each one of the runs in which a walk loses a node for good.
const EVENTS_PER_OUTAGE_EVENT: u64 = 6;

/// The share of the load in which faults may happen. Delayed messages arrive in the rest.
const FAULT_SHARE: f64 = 0.75;

/// The longest unit of time, as a share of the load.
const MAX_UNIT_SHARE: f64 = 0.2;

/// The bounds of a wait in seconds: with the kind "long-outage", and otherwise if the times are open.
/// The latter are those of the faults that a nemesis draws by default.
const LONG_WAIT_SECONDS: [f64; 2] = [30.0, 600.0];
const SHORT_WAIT_SECONDS: [f64; 2] = [5.0, 20.0];

/// The least `max_events` of a stretched walk. A lower one was meant for a run of the usual length.
const STRETCHED_MAX_EVENTS: u64 = 5_000_000;

/// What the walks of a batch may do.
#[derive(Clone, Debug)]
pub struct Walks {
    /// The scenario without its nemesis. Its requests are the upper limit of a walk.
    scenario: Scenario,
    size: WalkSize,
    idle_cost: IdleCost,
    kinds: Vec<NemesisKind>,
    moves: Vec<Move>,
    /// The moves with which a stretch may begin.
    outages: Vec<Move>,
    latenesses: &'static [Lateness],
    /// `None` if no walk may wait.
    wait_seconds: Option<[f64; 2]>,
    nodes: Vec<NodeId>,
    /// The nodes among which one may lead.
    replicas: Vec<NodeId>,
    /// A time that outlasts a failover.
    unit: Span,
    /// The time in which faults begin and end, and the end of the load. Stretches postpone both ends.
    period: Range<Time>,
    storm_end: Time,
    max_latency: Span,
    habits: Habits,
}

/// The faults and requests of a walk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Walk {
    faults: Vec<Fault>,
    /// Its late messages, by their times and by their places.
    deviations: Vec<Deviation>,
    late_places: Vec<MessagePlace>,
    storm_end: Time,
    is_stretched: bool,
    /// The time of each request, and its index among those that the scenario draws.
    requests: Vec<(Time, usize)>,
    /// The reads of its screening so far.
    early_reads: Vec<ExplicitOperation>,
    last_file_user: Option<NodeId>,
    /// Whether its replicas have exchanged data over TCP or UDP.
    has_packets: bool,
    /// Whether it had no requests and no faults, and its nodes have talked all the same.
    has_idle_talk: bool,
    has_final_reads: bool,
}

/// The scenario of a batch with its load drawn. Walks share it, as drawing can take longer than a walk.
struct DrawnBase {
    /// The explicit scenario, without the drawn requests.
    scenario: Scenario,
    storm_end: Option<Time>,
    drawn_requests: Option<Vec<ExplicitOperation>>,
}

/// What a short settling has shown about a walk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Screening {
    verdict: Verdict,
    event_count: u64,
    forgiven: Forgiven,
    /// `None` if no node has served.
    followers: Option<FollowerCounts>,
    has_read_wall_clock: bool,
    /// Whether a node has kept its power after a failed sync. Only a whole run has the power loss after that.
    awaits_power_loss: bool,
    damage_count: u64,
    /// The `sometimes` conditions, and whether each of them has held.
    reached: Vec<(&'static str, bool)>,
}

/// How well a walk that does not fail stands for its batch, from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Unknown,
    PassesWithoutFaults,
    PassesWithFaults,
    /// Its whole run will test or report something that its screening cannot.
    NeedsWholeRun,
}

/// The walk that stands for a batch so far, while none has failed.
struct BestWalk {
    idle_cost: IdleCost,
    walk: Walk,
    rank: Rank,
    event_count: u64,
    /// What it was forgiven. That is counted apart, because a whole run of it would count it again.
    forgiven: Forgiven,
    forgiven_in_others: Forgiven,
}

impl BestWalk {
    fn new(idle_cost: IdleCost) -> BestWalk {
        BestWalk {
            idle_cost,
            walk: Walk::default(),
            rank: Rank::Unknown,
            event_count: u64::MAX,
            forgiven: Forgiven::default(),
            forgiven_in_others: Forgiven::default(),
        }
    }

    /// Takes a walk in place of the best one, unless its rank is lower.
    ///
    /// If idle time is costly, a walk of the same rank must not have more events either, because the whole
    /// run that follows rarely finds more than the screening.
    fn consider(&mut self, walk: Walk, screening: &Screening, verdict: Verdict, forgiven: Forgiven) {
        let needs_whole_run = screening.awaits_power_loss || forgiven.list_illustrated().next().is_some();
        let rank = if needs_whole_run { Rank::NeedsWholeRun } else { walk.rank(verdict) };
        let is_cheap = self.idle_cost == IdleCost::Low || screening.event_count <= self.event_count;

        if rank > self.rank || (rank == self.rank && is_cheap) {
            self.forgiven_in_others.merge(self.forgiven);
            self.walk = walk;
            self.rank = rank;
            self.event_count = screening.event_count;
            self.forgiven = forgiven;
        } else {
            self.forgiven_in_others.merge(forgiven);
        }
    }

    /// Returns what was forgiven in all walks so far, including the best one.
    fn count_all_forgiven(&self) -> Forgiven {
        let mut forgiven = self.forgiven_in_others;
        forgiven.merge(self.forgiven);
        forgiven
    }
}

/// The walk that stands for a batch: the first that fails, or else one of the best rank.
#[derive(Debug)]
pub struct ChosenWalk {
    /// An ordinary scenario that lists its faults and requests.
    pub scenario: Scenario,
    /// The number of walks that the batch has made.
    pub walk_count: u64,
    /// The number of faults and late messages in them.
    pub fault_count: u64,
    pub reach: WalkReach,
    /// What was forgiven in the other walks of the batch.
    pub forgiven: Forgiven,
    /// `None` unless a whole run of it has failed.
    pub failing: Option<FailingWalk>,
    /// The summary of that run.
    pub summary: Option<Summary>,
}

impl ChosenWalk {
    /// Returns one that has not failed.
    fn new(scenario: Scenario, counts: BatchCounts, forgiven: Forgiven) -> ChosenWalk {
        let BatchCounts { walks: walk_count, faults: fault_count, reach, .. } = counts;
        ChosenWalk { scenario, walk_count, fault_count, reach, forgiven, failing: None, summary: None }
    }

    /// Returns one that cannot be shortened as a walk. It has a summary if it has failed.
    pub(crate) fn with_summary(
        scenario: Scenario,
        summary: Option<Summary>,
        counts: BatchCounts,
    ) -> ChosenWalk {
        ChosenWalk { summary, ..ChosenWalk::new(scenario, counts, Forgiven::default()) }
    }
}

/// What the walks of a batch have tested.
#[derive(Clone, Debug, Default)]
pub struct WalkReach {
    /// The number of those that had a fault or a late message.
    pub walks_with_faults: u64,
    /// The `sometimes` conditions that have held in any.
    pub conditions: BTreeSet<&'static str>,
    /// The numbers of their faults, by group. `None` stands for those of single messages.
    pub faults: BTreeMap<Option<FaultGroup>, u64>,
    pub request_count: u64,
    /// The numbers of damaged places in files, and of nodes that were gone forever.
    pub damage_count: u64,
    pub gone_node_count: u64,
}

/// The totals of a batch of walks so far.
#[derive(Default)]
pub(crate) struct BatchCounts {
    pub(crate) walks: u64,
    /// These include the start of each walk, and the events of whole runs.
    pub(crate) events: u64,
    /// Those among them in runs that have lost a node for good.
    outage_events: u64,
    /// These include late messages.
    faults: u64,
    reach: WalkReach,
}

impl BatchCounts {
    /// Adds a walk. Faults that its `roles` rule out have hit nothing.
    fn add(&mut self, walk: &Walk, screening: &Screening, roles: Option<&RoleLayout>) {
        let hits = walk.faults.iter().filter(|fault| roles.is_none_or(|roles| !is_ruled_out(fault, roles)));
        let faults = hits.map(|fault| (Some(FaultGroup::with_length(fault)), 1));
        let faults = faults.chain([(None, walk.deviations.len() as u64)]);
        self.add_run(faults, walk.count_faults() as u64, walk.requests.len(), &screening.reached);
        self.reach.damage_count += screening.damage_count;
        self.events += START_EVENTS + screening.event_count;
    }

    /// Adds a run with the numbers of its faults by group, and with its `sometimes` conditions.
    /// `fault_count` also includes the faults that have hit nothing.
    pub(crate) fn add_run(
        &mut self,
        faults: impl Iterator<Item = (Option<FaultGroup>, u64)>,
        fault_count: u64,
        request_count: usize,
        reached: &[(&'static str, bool)],
    ) {
        for (group, count) in faults {
            *self.reach.faults.entry(group).or_default() += count;
        }

        self.walks += 1;
        self.faults += fault_count;
        self.reach.walks_with_faults += u64::from(fault_count > 0);
        self.reach.conditions.extend(reached.iter().filter(|(_, has_held)| *has_held).map(|(name, _)| name));
        self.reach.request_count += request_count as u64;
    }
}

impl Walks {
    /// Prepares walks that replace the nemesis of a scenario, with its kinds of faults and its initial delay.
    /// The number of the batch in its search, from 0, decides their size.
    ///
    /// Returns `None` if the scenario has no nemesis, if walks can use none of its kinds, or if the load
    /// leaves no time for faults. That does not depend on the number.
    pub fn new(scenario: &Scenario, open: OpenSettings, batch_number: u64) -> Option<Walks> {
        Walks::for_cluster(scenario, open, &[], IdleCost::Low, batch_number)
    }

    /// Like [`new`](Walks::new), for a cluster in which these nodes are only `clients`, and whose idle time
    /// has this cost.
    pub(super) fn for_cluster(
        scenario: &Scenario,
        open: OpenSettings,
        clients: &[NodeId],
        idle_cost: IdleCost,
        batch_number: u64,
    ) -> Option<Walks> {
        let nemesis = scenario.nemesis.as_ref()?;
        let nodes: Vec<_> = scenario.members().iter().collect();
        let kinds = nemesis.kinds_to_mix();
        let moves = Move::list_allowed(&kinds, nodes.len());
        if moves.is_empty() && !kinds.contains(&NemesisKind::LongOutage) {
            return None;
        }

        // Faults happen in the first part of the load. The unit of time is the interval of the nemesis.
        let load_start = Time::ZERO + scenario.warmup;
        let length = storm_end(scenario)?.since(load_start);
        let period = load_start + nemesis.delay..load_start + scale(length, FAULT_SHARE);
        let unit = nemesis.interval.min(scale(length, MAX_UNIT_SHARE));
        if period.is_empty() || unit.is_zero() {
            return None;
        }

        let wait_seconds = choose_wait_seconds(&kinds, open);
        // Long outages alone need walks that wait. A size that the scenario rules out becomes the usual one.
        let size = match WalkSize::of_batch(batch_number, idle_cost) {
            _ if moves.is_empty() => WalkSize::Waiting,
            WalkSize::Waiting if wait_seconds.is_none() => WalkSize::Usual,
            WalkSize::Loaded if !open.time_limit => WalkSize::Usual,
            allowed => allowed,
        };

        let mut scenario = Scenario { nemesis: None, ..scenario.clone() };
        size.fit_load(&mut scenario, open, length, unit);
        Some(Walks {
            replicas: list_replicas(&scenario, clients),
            habits: Habits::default(),
            outages: Move::list_outages(&kinds, nodes.len()),
            latenesses: omissions::list_latenesses(&scenario, &kinds),
            storm_end: load_start + length,
            scenario,
            size,
            idle_cost,
            wait_seconds,
            kinds,
            moves,
            nodes,
            unit,
            period,
            max_latency: scale(length, 1.0 - FAULT_SHARE),
        })
    }

    /// Runs one batch of walks, drawn from the scenario's seed, until one fails or its events are used up.
    ///
    /// Returns the failing walk, or else the last passing one, preferably with faults. If no screening has
    /// a verdict, it returns the last walk, whose whole run may have one. Returns `None` only if the protocol
    /// does not support walks.
    pub fn search(&self, protocol: &dyn Protocol) -> Option<ChosenWalk> {
        let mut runs = protocol.trials(&self.scenario);
        // The copy learns the habits of the nodes.
        let mut walks = self.clone();
        let mut rarity = Rarity::default();
        let mut best = BestWalk::new(self.idle_cost);
        let mut counts = BatchCounts::default();
        let roles = protocol.role_layout(&self.scenario.protocol);

        while counts.events < self.size.batch_events(self.idle_cost) {
            let key = Key::new(self.scenario.seed, "walk").with(counts.walks);
            let is_idle = counts.walks == 0 && self.allows_races();
            let guide = if is_idle {
                Guide::Idle
            } else {
                Guide::Rarity { rarity: &mut rarity, max_turns: usize::MAX }
            };
            let mut walker = Walker::new(&walks, key, guide);
            let screening = runs.screen_walk(&mut walker)?;
            if has_abandoned_run() {
                break;
            }

            let (walk, recipe) = walker.finish();
            counts.add(&walk, &screening, roles.as_ref());

            let (verdict, forgiven) = match screening.verdict {
                Verdict::Pass => (Verdict::Pass, screening.forgiven),
                Verdict::Unknown => (Verdict::Unknown, Forgiven::default()),
                // The screening settles only briefly, so a whole run must confirm the failure.
                Verdict::Fail => {
                    let scenario = walk.to_scenario(protocol, &self.scenario);
                    let summary = protocol.run_for(&scenario, &[]);
                    if summary.verdict == Verdict::Fail {
                        spare_work();
                        let failing =
                            FailingWalk::new(&walks, recipe, walk.count_faults(), &scenario, &summary);
                        let chosen = ChosenWalk::new(scenario, counts, best.count_all_forgiven());
                        return Some(ChosenWalk { failing, summary: Some(summary), ..chosen });
                    }
                    counts.events += summary.counters.events;
                    (summary.verdict, count_forgiven(&summary))
                }
            };

            if verdict == Verdict::Pass
                && let Some((scenario, summary)) = self.lose_last_node(protocol, &walk, &mut counts)
            {
                spare_work();
                return Some(ChosenWalk::with_summary(scenario, Some(summary), counts));
            }

            walks.learn_habits(&walk, &screening);
            // The pass of a walk without requests and faults must not stand for its batch.
            best.consider(walk, &screening, if is_idle { Verdict::Unknown } else { verdict }, forgiven);
        }

        let scenario = best.walk.to_scenario(protocol, &self.scenario);
        Some(ChosenWalk::new(scenario, counts, best.forgiven_in_others))
    }

    /// Repeats a walk without the return of the node that it took away last, if the scenario tolerates that
    /// and the batch can afford a whole run. Returns that run if it fails.
    fn lose_last_node(
        &self,
        protocol: &dyn Protocol,
        walk: &Walk,
        counts: &mut BatchCounts,
    ) -> Option<(Scenario, Summary)> {
        let is_due = counts.events > EVENTS_PER_OUTAGE_EVENT * counts.outage_events;
        if self.scenario.tolerates().unwrap_or(0) == 0 || walk.is_stretched || !is_due {
            return None;
        }

        let scenario = LastingOutage::prolong_last(protocol, walk.to_scenario(protocol, &self.scenario))?;
        let summary = protocol.run_for(&scenario, &[]);
        counts.events += summary.counters.events;
        counts.outage_events += summary.counters.events;
        counts.reach.gone_node_count += 1;
        (summary.verdict == Verdict::Fail).then_some((scenario, summary))
    }

    /// Notes what a walk has shown about the nodes, so that later walks have faults which suit them.
    fn learn_habits(&mut self, walk: &Walk, screening: &Screening) {
        self.habits.learn(screening);
        *self.habits.uses_packets.get_or_insert_default() |= walk.has_packets;
        self.habits.uses_files |= walk.last_file_user.is_some();
        self.habits.talks_when_idle |= walk.has_idle_talk;
        self.habits.has_final_reads = walk.has_final_reads;
    }

    /// Returns whether some walks of the batch may be [races](race_plan).
    /// On TCP and UDP the number of packets that a step sends says nothing, so leader changes replace them.
    fn allows_races(&self) -> bool {
        let may_disturb_rounds = !self.latenesses.is_empty() || self.moves.contains(&Move::Split);
        self.size.allows_races()
            && may_disturb_rounds
            && self.replicas.len() > 1
            && !self.scenario.traits.sends_packets
            && !self.uses_packets()
    }

    /// Draws an allowed move that restarts one node. Kills and crashes show different bugs.
    fn draw_single_restart(&self, stream: &mut Stream) -> Option<Move> {
        let mut restarts = self.moves.clone();
        restarts.retain(|allowed| matches!(allowed, Move::Restart(_)));
        match restarts[..] {
            [] => None,
            [only] => Some(only),
            _ => Some(stream.pick_one(&restarts)),
        }
    }

    /// Returns whether replicas talk over TCP or UDP. Until a walk has shown that, busy hosts are assumed to.
    fn uses_packets(&self) -> bool {
        self.habits.uses_packets.unwrap_or(self.idle_cost == IdleCost::High)
    }

    /// Returns whether turns make no clock wrong until a node has read its wall clock.
    /// They need not wait if they have nothing else to do.
    fn defers_skew(&self) -> bool {
        self.moves.contains(&Move::SKEW)
            && self.moves.iter().any(|other| *other != Move::SKEW)
            && !self.habits.reads_wall_clock
    }
}

/// Returns the bounds of a wait in seconds, or `None` if no walk may wait. A long wait needs the kind
/// "long-outage", and a short one needs a scenario that leaves its length and its interval open.
fn choose_wait_seconds(kinds: &[NemesisKind], open: OpenSettings) -> Option<[f64; 2]> {
    if kinds.contains(&NemesisKind::LongOutage) {
        Some(LONG_WAIT_SECONDS)
    } else if open.time_limit && open.interval {
        Some(SHORT_WAIT_SECONDS)
    } else {
        None
    }
}

/// Returns the members that are not only clients.
pub(super) fn list_replicas(scenario: &Scenario, clients: &[NodeId]) -> Vec<NodeId> {
    scenario.members().iter().filter(|node| !clients.contains(node)).collect()
}

impl DrawnBase {
    fn new(protocol: &dyn Protocol, base: &Scenario) -> DrawnBase {
        let mut scenario = explicit_without_run(protocol, base);
        let drawn_requests = match base.operations {
            Some(_) => None,
            None => Some(scenario.operations.take().unwrap_or_default()),
        };
        DrawnBase { scenario, storm_end: storm_end(base), drawn_requests }
    }
}

impl Walk {
    /// Returns the number of its faults and late messages.
    fn count_faults(&self) -> usize {
        self.faults.len() + self.deviations.len()
    }

    fn rank(&self, verdict: Verdict) -> Rank {
        match verdict {
            Verdict::Pass if self.count_faults() > 0 => Rank::PassesWithFaults,
            Verdict::Pass => Rank::PassesWithoutFaults,
            Verdict::Unknown | Verdict::Fail => Rank::Unknown,
        }
    }

    /// Moves these changes into its deviations.
    fn apply_late_changes(&mut self, changes: &mut Vec<LateChange>) {
        for change in changes.drain(..) {
            match change {
                LateChange::Add(deviation) => self.deviations.push(deviation),
                LateChange::Release(late) => {
                    let kept = Deviation::Delay(Late { until: Time::MAX, ..late });
                    let deviation = self.deviations.iter_mut().rfind(|other| **other == kept);
                    *deviation.expect("a released message was kept") = Deviation::Delay(late);
                }
            }
        }
    }

    /// Returns the scenario that has the same events as this walk of `base`, and then goes on without faults.
    pub(crate) fn to_scenario(&self, protocol: &dyn Protocol, base: &Scenario) -> Scenario {
        self.add_to(&DrawnBase::new(protocol, base))
    }

    /// Returns the scenario of `base` with the faults, late messages and requests of this walk.
    fn add_to(&self, base: &DrawnBase) -> Scenario {
        let mut scenario = base.scenario.clone();
        if base.storm_end != Some(self.storm_end) {
            set_storm_end(&mut scenario, self.storm_end);
        }
        if self.is_stretched {
            scenario.max_events = scenario.max_events.max(STRETCHED_MAX_EVENTS);
        }
        scenario.faults.extend_from_slice(&self.faults);
        // If a panic has ended the walk, the messages that are still kept back have no time of arrival.
        for deviation in &self.deviations {
            scenario
                .deviations
                .push(deviation.map_times(|at| if at == Time::MAX { self.storm_end } else { at }));
        }

        // Listed requests stay as they are. Of drawn ones, the walk has sent only some, at its own times.
        if let Some(drawn) = &base.drawn_requests {
            let to_operation =
                |&(at, index): &(Time, usize)| ExplicitOperation { at, ..drawn[index].clone() };
            scenario.operations = Some(self.requests.iter().map(to_operation).collect());
        }
        scenario
    }

    /// Returns the scenario of a walk that has stopped in a handler that does not return.
    /// It includes the reads that the screening has sent during the storm, as one may be the cause.
    pub(crate) fn to_unfinished_scenario(&self, protocol: &dyn Protocol, base: &Scenario) -> Scenario {
        let mut scenario = self.to_scenario(protocol, base);
        let operations = scenario.operations.get_or_insert_default();
        operations.extend(self.early_reads.iter().filter(|read| read.at < self.storm_end).cloned());
        operations.sort_by_key(|operation| operation.at);
        scenario
    }
}

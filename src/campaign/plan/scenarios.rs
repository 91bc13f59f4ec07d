//! Makes a plan from the measurements of a calibration: fills the open settings for each size and strategy, and decides which strategies apply.
//!
//! A setting that the user has given holds in every run. A strategy that needs another value is left out.

use std::collections::BTreeSet;

use super::rotation::{Emphasis, Rotation, Size, Strategy, Turn};
use super::{Plan, kinds, swarm};
use crate::base::time::{Span, Time};
use crate::campaign::failovers::FailoverSettings;
use crate::campaign::hunt::Hunt;
use crate::campaign::hunt_result::Calibrated;
use crate::campaign::pace::{ClientPause, Pace, RequestLog, Stress, to_time_limit};
use crate::campaign::settings::{LatencyShape, NodeKind, Settings};
use crate::campaign::steps::{StepSettings, Tasks, scale};
use crate::deployment::KindName;
use crate::failure::Failure;
use crate::registry::command;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, Nemesis, NemesisKind};

/// The least length of a short run, in intervals.
const SHORT_INTERVALS: u64 = 5;

/// The factor by which a dense run has more requests per second.
const DENSE_FACTOR: f64 = 3.0;

/// The same for a run of failovers.
const FAILOVER_FACTOR: f64 = 2.0;

/// The interval and the length of a run with slow faults. They are the defaults of `test`.
const SLOW_INTERVAL: Span = Span::from_secs(10);
const SLOW_TIME_LIMIT: Span = Span::from_secs(60);

/// The lengths of the runs with a long outage, in seconds. The outage takes more than half, so it outlasts 45 s, 100 s and 5 minutes.
const OUTAGE_RUN_SECONDS: [u64; 3] = [90, 200, 570];

/// The number of requests of such a run.
const OUTAGE_RUN_REQUESTS: f64 = 60.0;

/// How much the idle time of such a run may cost, as a multiple of the starts of a run. The shortest is made at any cost.
const OUTAGE_RUN_COST: u64 = 4;

/// The least and the greatest length of a run with paused clients, in pauses, and the number of its requests.
const PAUSE_RUN_LENGTHS: [f64; 2] = [3.0, 6.0];
const PAUSE_RUN_REQUESTS: f64 = 120.0;

/// The number of requests of the smallest stress run, and of the largest.
const STRESS_REQUESTS: [f64; 2] = [200.0, 1_600.0];

/// The bounds of the number of requests that are sent almost at once. So they overlap in most runs, whatever their rate.
const BATCH_SIZES: [u32; 2] = [1, 8];

/// The same where requests are few. Large batches would leave most faults without any.
const SMALL_BATCH_SIZES: [u32; 2] = [1, 3];

/// The least and the greatest number of keys of transactions in a stress run. A cycle needs two, and is rare among many.
const KEY_COUNTS: [u32; 2] = [2, 4];

/// The bounds of their maximum length. Long ones overlap more.
const TXN_LENGTHS: [u32; 2] = [4, 10];

/// The bounds of the writes of a key. With few, many are inserts, which conflict in other ways than updates.
const WRITES_PER_KEY: [u32; 2] = [2, 8];

/// What a calibration has found.
pub(crate) struct Measurements {
    /// The run without faults.
    pub(crate) calm: RequestLog,
    pub(crate) pace: Pace,
    /// The outage with which some runs begin, if the failover after it is slow.
    pub(crate) opening: Option<Fault>,
}

/// A checked scenario, with the size of its load.
pub(super) struct TimedScenario {
    pub(super) scenario: Scenario,
    pub(super) time_limit: Span,
    pub(super) request_count: f64,
}

/// The scenarios of a plan. A list is empty if its strategy does not apply.
pub(super) struct Scenarios {
    /// One for each size.
    usual: Vec<TimedScenario>,
    stress: Vec<TimedScenario>,
    slow: Vec<TimedScenario>,
    failovers: Vec<TimedScenario>,
    client_pauses: Vec<TimedScenario>,
    long_outages: Vec<TimedScenario>,
    /// One for each kind of tasks.
    steps: Vec<TimedScenario>,
}

impl Scenarios {
    pub(super) fn get(&self, turn: Turn) -> &TimedScenario {
        match turn.strategy {
            Strategy::Nemesis
            | Strategy::Reactive
            | Strategy::Swarm
            | Strategy::ResumedActions
            | Strategy::DefaultKind
            | Strategy::RequestedKind => &self.usual[turn.size as usize],
            Strategy::Stress => &self.stress[usize::from(turn.size == Size::Dense)],
            Strategy::SlowFaults => &self.slow[0],
            Strategy::Failovers => &self.failovers[0],
            Strategy::ClientPauses => &self.client_pauses[0],
            Strategy::LongOutage => {
                &self.long_outages[(turn.number % self.long_outages.len() as u64) as usize]
            }
            Strategy::Steps(tasks) => &self.steps[tasks as usize],
        }
    }
}

/// The settings as the user has given them, and the values of a run of medium size.
struct Planner<'a> {
    hunt: &'a Hunt<'a>,
    given: Settings,
    calm: RequestLog,
    interval: Span,
    time_limit: Span,
    rate: f64,
}

impl Plan {
    /// Returns the plan of a hunt, and the settings that it has chosen.
    pub(crate) fn new(
        hunt: &Hunt<'_>,
        given: &Settings,
        measured: Measurements,
    ) -> Result<(Plan, Calibrated), Failure> {
        let Measurements { calm, pace, opening } = measured;
        let planner = Planner::new(hunt, given.clone(), calm, pace);
        let usual: Vec<_> =
            Size::ALL.into_iter().map(|size| planner.load_usual(size)).collect::<Result<_, _>>()?;
        let largest = &usual[Size::Dense as usize];
        let shortest = usual[Size::Short as usize].time_limit;

        let nemesis = largest.scenario.nemesis.clone().unwrap_or_default();
        let mut kinds =
            Vec::from_iter(nemesis.kinds.iter().copied().filter(|kind| !kinds::is_strategy(kind)));
        let long_outages = planner.load_long_outages(&kinds)?;
        if !long_outages.is_empty() {
            kinds.retain(|kind| *kind != NemesisKind::LongOutage);
        }
        let emphasis = Emphasis {
            requested_count: swarm::list_requested(&kinds).len(),
            has_transactions: largest
                .scenario
                .load_ranges
                .is_some_and(|ranges| ranges.max_txn_length.is_some()),
        };
        let stress = planner.choose_stress(&largest.scenario);
        let steps = planner.choose_steps(&largest.scenario, &kinds);
        let failovers = planner.choose_failovers(&largest.scenario, &kinds);
        let client_pause = planner.choose_client_pause(&largest.scenario, &kinds);
        let calibrated = Calibrated {
            pace,
            unit_ns: planner.interval.as_nanos(),
            time_limit_ns: planner.time_limit.as_nanos(),
            time_limits_ns: Some([shortest, largest.time_limit].map(Span::as_nanos)),
            rate: planner.rate,
            stress: stress.last().copied(),
        };

        // Faults end with the load, and a written one that would outlast it gets a warning.
        let end = Time::ZERO + largest.scenario.warmup + shortest;
        let opening = opening.filter(|fault| given.faults.delay.is_none() && fault.at < end);
        let places_requests = given.nodes.system_file().is_some()
            && given.load.rate.is_none()
            && planner.is_load_open(&largest.scenario);
        let scenarios = Scenarios {
            usual,
            stress: stress.into_iter().map(|load| planner.load_stress(load)).collect::<Result<_, _>>()?,
            slow: Vec::from_iter(planner.load_slow()?),
            failovers: failovers.iter().map(|_| planner.load_failovers()).collect::<Result<_, _>>()?,
            client_pauses: client_pause
                .iter()
                .map(|pause| planner.load_client_pauses(*pause))
                .collect::<Result<_, _>>()?,
            long_outages,
            steps: steps.as_ref().map_or(Ok(Vec::new()), |steps| planner.load_steps(steps))?,
        };

        let reactive = Nemesis { kinds: [&kinds[..], &[NemesisKind::Reactive]].concat(), ..nemesis };
        let applies = |strategy| match strategy {
            Strategy::Nemesis => true,
            Strategy::Stress => !scenarios.stress.is_empty(),
            _ if planner.is_strategy_given() || kinds.is_empty() => false,
            // Churn changes the members for the whole run, which only the nemesis can do.
            _ if kinds.contains(&NemesisKind::Churn) => false,
            Strategy::Swarm => true,
            Strategy::Failovers => failovers.is_some(),
            Strategy::ClientPauses => client_pause.is_some(),
            Strategy::ResumedActions => steps.as_ref().is_some_and(|steps| {
                steps.can_interrupt_actions() && steps.delay <= scale(planner.time_limit, 0.5)
            }),
            // Without disks, restarts are cheap, and the nemesis also has swarms of many more faults.
            Strategy::Reactive => given.nodes.has_disks() && reactive.validation_error().is_none(),
            Strategy::DefaultKind => !swarm::list_subtle(&kinds).is_empty(),
            Strategy::RequestedKind => kinds.len() > 1,
            Strategy::LongOutage => !scenarios.long_outages.is_empty(),
            Strategy::SlowFaults => !scenarios.slow.is_empty() && !swarm::list_lasting(&kinds).is_empty(),
            Strategy::Steps(tasks) => steps.as_ref().is_some_and(|steps| steps.applies_to(tasks)),
        };
        let rotation = if kinds.is_empty() && !scenarios.long_outages.is_empty() {
            Rotation::of_one(Strategy::LongOutage)
        } else {
            Rotation::new(applies, emphasis)
        };
        let opening =
            opening.map(|fault| Fault { lasts: fault.lasts.min(Some(end.since(fault.at))), ..fault });
        Ok((
            Plan {
                nodes: given.nodes,
                rotation,
                scenarios,
                kinds,
                opening,
                places_requests,
                steps,
                failovers,
                client_pause,
            },
            calibrated,
        ))
    }
}

impl<'a> Planner<'a> {
    fn new(hunt: &'a Hunt<'a>, mut given: Settings, calm: RequestLog, pace: Pace) -> Planner<'a> {
        // Only a run shows whether a node in Rust says when it syncs.
        let has_default_kinds = hunt.named_kinds.iter().all(kinds::is_strategy);
        if matches!(given.nodes, NodeKind::Rust) && calm.has_syncs && has_default_kinds {
            given.faults.kinds.push(NemesisKind::SlowSync);
            if given.faults.kinds.contains(&NemesisKind::Crash) {
                given.faults.kinds.push(NemesisKind::CrashInSync);
            }
        }

        let interval = given.faults.interval.unwrap_or(pace.to_unit());
        let limit_of_file = given.nodes.system_file().and_then(|file| file.time_limit).unwrap_or_default();
        let time_limit = given.load.time_limit.unwrap_or(to_time_limit(interval).max(limit_of_file));
        let request_counts = match given.nodes {
            NodeKind::Rust => 150.0..=600.0,
            NodeKind::Program { .. } => 150.0..=200.0,
            NodeKind::Servers(_) => 80.0..=120.0,
        };
        let rate =
            given.load.rate.unwrap_or(calm.measure_cost().to_rate(time_limit.as_secs_f64(), request_counts));
        Planner { hunt, given, calm, interval, time_limit, rate }
    }

    /// Returns whether the user has chosen one strategy. Both together are the default, which `all` also names.
    fn is_strategy_given(&self) -> bool {
        let named = &self.hunt.named_kinds;
        named.contains(&NemesisKind::Swarm) != named.contains(&NemesisKind::Reactive)
            || self.given.replaced_keys.iter().any(|key| key == "nemesis" || key.starts_with("nemesis.kinds"))
    }

    /// Returns whether the hunt may give a run of servers a load of its own, apart from its rate.
    fn is_load_open(&self, usual: &Scenario) -> bool {
        let Settings { load, replaced_keys, scenario_file, workload, .. } = &self.given;
        // An upgrade is part of every run, and takes its time.
        let has_upgrade = !usual.faults.is_empty();
        load.time_limit.is_none()
            && load.availability.is_none()
            && replaced_keys.is_empty()
            && scenario_file.is_none()
            && !has_upgrade
            && workload != command::NAME
    }

    /// Returns whether runs may differ in length. What `--set` adds may need the usual one, and so may a share of successes.
    fn is_length_open(&self) -> bool {
        self.given.load.time_limit.is_none()
            && self.given.load.availability.is_none()
            && self.given.replaced_keys.is_empty()
    }

    fn load(&self, mut settings: Settings, time_limit: Span, rate: f64) -> Result<TimedScenario, Failure> {
        settings.load.time_limit = Some(time_limit);
        settings.load.rate = Some(rate);
        let interval = *settings.faults.interval.get_or_insert(self.interval);
        settings
            .faults
            .delay
            .get_or_insert(Span::from_nanos((interval.as_nanos() / 2).min(time_limit.as_nanos() / 8)));
        Ok(TimedScenario {
            scenario: (self.hunt.load)(&settings)?,
            time_limit,
            request_count: rate * time_limit.as_secs_f64(),
        })
    }

    fn load_usual(&self, size: Size) -> Result<TimedScenario, Failure> {
        let mut time_limit = self.time_limit;
        if self.is_length_open() {
            let has_upgrade =
                self.given.nodes.system_file().is_some_and(|file| file.to_upgrade(time_limit).is_some());
            let short = Span::from_nanos(self.interval.as_nanos().saturating_mul(SHORT_INTERVALS));
            time_limit = match size {
                Size::Short if !has_upgrade => {
                    let of_file =
                        self.given.nodes.system_file().and_then(|file| file.time_limit).unwrap_or_default();
                    time_limit.min(short + self.given.faults.delay.unwrap_or_default()).max(of_file)
                }
                Size::Short | Size::Medium => time_limit,
                Size::Long | Size::Dense => time_limit + time_limit,
            };
        }
        let is_costly = self.given.nodes.servers().is_some();
        let is_sparse = is_costly && self.given.load.rate.is_none();
        let rate = if size == Size::Dense && is_sparse { DENSE_FACTOR * self.rate } else { self.rate };

        let mut settings = self.given.clone();
        settings.load.batch =
            Some(if is_sparse && size != Size::Dense { SMALL_BATCH_SIZES } else { BATCH_SIZES });
        let usual = self.load(settings, time_limit, rate)?;
        Ok(if is_costly && size != Size::Dense { self.with_few_clients(usual) } else { usual })
    }

    /// Keeps the least number of clients with which requests can overlap, unless the user has chosen a range. Each client is a process.
    fn with_few_clients(&self, mut timed: TimedScenario) -> TimedScenario {
        let is_given = self.given.load.varies
            || self.given.scenario_file.is_some()
            || !self.given.replaced_keys.is_empty();
        if let Some(ranges) = &mut timed.scenario.load_ranges
            && !is_given
        {
            ranges.concurrency = ranges.concurrency.map(|[least, _]| [least.max(2); 2]);
        }
        timed
    }

    /// Returns `None` if the user has chosen the times, or the usual faults are about as long.
    fn load_slow(&self) -> Result<Option<TimedScenario>, Failure> {
        if !self.is_length_open()
            || self.given.faults.interval.is_some()
            || self.time_limit >= SLOW_TIME_LIMIT
        {
            return Ok(None);
        }
        let mut settings = self.given.clone();
        settings.faults.interval = Some(SLOW_INTERVAL);
        let sparse_rate = (self.rate * self.time_limit.as_secs_f64() / SLOW_TIME_LIMIT.as_secs_f64()).ceil();
        let slow = self.load(settings, SLOW_TIME_LIMIT, self.given.load.rate.unwrap_or(sparse_rate))?;
        Ok(Some(self.with_few_clients(slow)))
    }

    /// Returns none if the hunt lacks that kind, or the user has chosen the length of runs.
    fn load_long_outages(&self, kinds: &[NemesisKind]) -> Result<Vec<TimedScenario>, Failure> {
        if !kinds.contains(&NemesisKind::LongOutage) || !self.is_length_open() {
            return Ok(Vec::new());
        }
        let affordable = self.calm.measure_cost().to_affordable_time().as_secs_f64() as u64 * OUTAGE_RUN_COST;
        let is_named = self.hunt.named_kinds.contains(&NemesisKind::LongOutage);

        let mut scenarios = Vec::new();
        for seconds in OUTAGE_RUN_SECONDS {
            let time_limit = Span::from_secs(seconds) + self.given.faults.delay.unwrap_or_default();
            let rate = if self.is_rate_given() {
                self.rate
            } else {
                self.rate.min(OUTAGE_RUN_REQUESTS / seconds as f64)
            };
            if scenarios.is_empty() || is_named || (seconds <= affordable && !self.is_rate_given()) {
                scenarios.push(self.with_few_clients(self.load(self.given.clone(), time_limit, rate)?));
            }
        }
        Ok(scenarios)
    }

    /// Returns whether every run must have the usual rate. That of a system file is only the most that is sent.
    fn is_rate_given(&self) -> bool {
        self.given.load.rate != self.given.nodes.servers().and_then(|deployment| deployment.clients.rate)
    }

    /// Returns the loads of the stress runs. There are none if the user has chosen the load, or no requests of programs can overlap.
    fn choose_stress(&self, usual: &Scenario) -> Vec<Stress> {
        let drawn = usual.load_ranges.and_then(|ranges| ranges.concurrency).map(to_upper_half);
        let client_count = drawn.map(|[least, _]| least).or(usual.concurrency).unwrap_or(1);
        let capacity = self.calm.measure_capacity(client_count);
        let is_possible = self.is_load_open(usual)
            && self.given.load.rate.is_none()
            && self.given.nodes.has_client_programs();
        // The other runs may already keep the clients busy half of the time.
        if !is_possible || client_count < 2 || capacity <= 2.0 * self.rate {
            return Vec::new();
        }
        STRESS_REQUESTS.map(|count| Stress::new(capacity, self.time_limit.as_secs_f64(), count)).into()
    }

    fn load_stress(&self, load: Stress) -> Result<TimedScenario, Failure> {
        let mut settings = self.given.clone();
        settings.network.latency_shape.get_or_insert(LatencyShape::Exponential);
        settings.load.batch = Some(BATCH_SIZES);
        let mut stress =
            self.load_without_nemesis(settings, Span::from_nanos(load.time_limit_ns), load.rate)?;
        if let Some(ranges) = &mut stress.scenario.load_ranges {
            ranges.concurrency = ranges.concurrency.map(to_upper_half);
            ranges.key_count = ranges.key_count.and(Some(KEY_COUNTS));
            ranges.max_txn_length = ranges.max_txn_length.and(Some(TXN_LENGTHS));
            ranges.max_writes_per_key = ranges.max_writes_per_key.and(Some(WRITES_PER_KEY));
        }
        Ok(stress)
    }

    fn load_without_nemesis(
        &self,
        mut settings: Settings,
        time_limit: Span,
        rate: f64,
    ) -> Result<TimedScenario, Failure> {
        // The nemesis implies the ranges of the load, so it is loaded, too. For that its delay must fit into the time limit.
        settings.faults.delay = Some(Span::ZERO);
        let mut timed = self.load(settings, time_limit, rate)?;
        timed.scenario.nemesis = None;
        Ok(timed)
    }

    /// Returns `None` if the nodes are no servers, or the user has chosen the load.
    fn choose_steps(&self, usual: &Scenario, kinds: &[NemesisKind]) -> Option<StepSettings> {
        let deployment = self.given.nodes.servers()?;
        // Among the defaults, `kill-all` stands for all kills. By its name it does not allow that of a single node.
        let mut kinds = kinds.to_vec();
        let is_in_file =
            deployment.faults.kinds.iter().any(|name| matches!(name, KindName::One(NemesisKind::KillAll)));
        if usual.nodes > 1 && (is_in_file || self.hunt.named_kinds.contains(&NemesisKind::KillAll)) {
            kinds.retain(|kind| *kind != NemesisKind::KillAll);
        }
        (self.is_load_open(usual) && !self.is_rate_given()).then(|| StepSettings {
            deployment,
            kinds,
            interval: self.interval,
            delay: self.given.faults.delay.unwrap_or_default(),
            latency: self.given.network.mean_latency.unwrap_or(deployment.latency()),
            max_rate: self.given.load.rate,
            has_requests: self.calm.has_requests(),
        })
    }

    /// Returns `None` unless programs of one role have exchanged messages.
    fn choose_failovers(&self, usual: &Scenario, kinds: &[NemesisKind]) -> Option<FailoverSettings> {
        if matches!(self.given.nodes, NodeKind::Rust) || !self.is_load_open(usual) {
            return None;
        }
        let role_of = |node| self.given.nodes.system_file().map(|file| file.role_of(node));
        let links = self.calm.links.iter().filter(|(src, dst)| src != dst && role_of(*src) == role_of(*dst));
        let replicas = BTreeSet::from_iter(links.flat_map(|(src, dst)| [*src, *dst]));
        let delay = self.given.faults.delay.unwrap_or(self.interval.min(scale(self.time_limit, 0.1)));
        FailoverSettings::new(Vec::from_iter(replicas), kinds, self.interval, delay)
    }

    /// Each absence needs writes and reads at all nodes, so the load is dense, and has clients to spare for those that wait.
    fn load_failovers(&self) -> Result<TimedScenario, Failure> {
        let factor = if self.given.nodes.servers().is_some() { FAILOVER_FACTOR } else { 1.0 };
        let rate = self.given.load.rate.unwrap_or(factor * self.rate);
        let mut timed = self.load_without_nemesis(self.given.clone(), self.time_limit, rate)?;
        if let Some(ranges) = &mut timed.scenario.load_ranges {
            ranges.concurrency = ranges.concurrency.map(|[least, greatest]| [least, greatest.min(2 * least)]);
        }
        Ok(timed)
    }

    /// Returns `None` unless clients work in the middle of their writes, and one of them may be paused.
    fn choose_client_pause(&self, usual: &Scenario, kinds: &[NemesisKind]) -> Option<ClientPause> {
        if !kinds.contains(&NemesisKind::OneClient) || !self.is_load_open(usual) || self.is_rate_given() {
            return None;
        }
        self.calm.client_work.as_ref()?.to_pause(usual.timeout)
    }

    fn load_client_pauses(&self, pause: ClientPause) -> Result<TimedScenario, Failure> {
        let [shortest, longest] = PAUSE_RUN_LENGTHS.map(|count| scale(pause.lasts, count));
        let affordable = self.calm.measure_cost().to_affordable_time().max(self.time_limit);
        let of_file = self.given.nodes.system_file().and_then(|file| file.time_limit).unwrap_or_default();
        let seconds = affordable.clamp(shortest, longest).max(of_file).as_secs_f64().ceil();

        // The last quarter has no faults, so the run must grow by more than its delay.
        let delay = self.given.faults.delay.unwrap_or_default();
        let time_limit = Span::from_secs(seconds as u64) + delay + delay;
        let rate =
            (PAUSE_RUN_REQUESTS / time_limit.as_secs_f64()).min(self.given.load.rate.unwrap_or(f64::MAX));
        Ok(self.with_few_clients(self.load(self.given.clone(), time_limit, rate)?))
    }

    fn load_steps(&self, steps: &StepSettings) -> Result<Vec<TimedScenario>, Failure> {
        let load = |tasks: Tasks| {
            let affordable = self.calm.measure_cost().to_affordable_time().max(self.time_limit);
            let time_limit = steps.delay + steps.to_time_limit(tasks).min(affordable);
            let rate = (tasks.to_request_count() / time_limit.as_secs_f64())
                .min(steps.max_rate.map_or(f64::MAX, |rate| rate / 2.0));
            Ok(self.with_few_clients(self.load_without_nemesis(self.given.clone(), time_limit, rate)?))
        };
        [Tasks::Requests, Tasks::Maintenance].into_iter().map(load).collect()
    }
}

fn to_upper_half([least, greatest]: [u32; 2]) -> [u32; 2] {
    [least.max(greatest / 2), greatest]
}

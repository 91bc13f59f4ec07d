//! The first runs of a hunt, and the options that it derives from them: one without faults, and then without a node that matters.

use rumormill_core::internal::FaultScope;

use super::{Hunt, HuntedRun, run_once};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::campaign::hunt_result::Settings;
use crate::campaign::pace::{Pace, RequestLog, to_time_limit};
use crate::campaign::progress::StatusLine;
use crate::cli::Failure;
use crate::cli::load::LoadedScenario;
use crate::cli::progress::progress_output;
use crate::registry::command;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, Group, NemesisKind, Partition};
use crate::workload::FaultClass;

/// Seconds of requests without faults: in the first run, and before and after the outage in the second.
const CALM_SECONDS: u64 = 3;

const OUTAGE_START: Time = Time::from_nanos(CALM_SECONDS * 1_000_000_000);

/// Maximum number of servers that are taken away in turn, as long as the clients of the others notice nothing.
const MAX_TRIED_SERVERS: usize = 4;

/// Maximum number of requests in each of these runs.
const TRIAL_REQUESTS: f64 = 250.0;

/// Seconds of the outage. The second one is tried if there is no failover in the first, although the node has peers.
const OUTAGE_SECONDS: [u64; 2] = [12, 72];

/// Seconds of the outage of a node without peers.
const SHORT_OUTAGE_SECONDS: [u64; 1] = [1];

/// From this unit on, a run has room for so few rounds that most would have no failover. Then every other one begins with one.
const SLOW_UNIT: Span = Span::from_secs(10);

/// Lets requests overlap in most runs, whatever their rate.
const BATCHES: &str = "load_ranges.batch=[1,8]";

/// What the outage of one node has shown.
#[derive(Default)]
struct OutageTrial {
    pace: Pace,
    /// Whether it has made a difference to requests. Otherwise the pace says nothing about the system.
    is_noticed: bool,
    has_failed: bool,
    spins: bool,
}

impl Hunt<'_> {
    /// Completes the options. Returns whether the hunt goes on. `loaded` is the scenario of the options as they were given.
    pub(super) fn calibrate(
        &mut self,
        loaded: &LoadedScenario<'_>,
        fail_fast: bool,
    ) -> Result<bool, Failure> {
        let status = StatusLine::new(progress_output());
        let (faults, clients) = (&mut self.test.scenario.faults, &self.test.scenario.clients);
        let (given_limit, given_unit, given_rate) =
            (clients.time_limit, faults.nemesis_interval, clients.rate);
        let given_kinds = std::mem::take(&mut faults.nemesis);
        let given_rate = given_rate.or_else(|| self.test.file?.clients.rate);
        let kinds = self.choose_kinds(loaded, given_kinds);
        // Wrong kinds are an error before the first run.
        self.test.scenario.faults.nemesis.clone_from(&kinds);
        let drawn_kinds = self.load()?.scenario.nemesis.map(|nemesis| nemesis.kinds).unwrap_or_default();
        self.test.scenario.faults.nemesis.clear();

        // The timeout of a command follows from the time limit, which the hunt changes.
        if loaded.scenario.workload.name == command::NAME {
            self.test.scenario.clients.timeout = Some(loaded.scenario.timeout.as_secs_f64());
        }

        status.show("running without faults");
        let Some((run, calm)) = self.run_trial(CALM_SECONDS, given_rate, None)? else { return Ok(false) };
        if run.failure.is_some() || run.unknown.is_some() {
            self.add(run);
            return Ok(false);
        }
        let mut slowest: Option<Pace> = None;
        let outages = list_outages(self.test.file, &loaded.scenario, run.busiest, &drawn_kinds);
        for (node, fault) in outages.into_iter().filter(|_| given_unit.is_none()) {
            status.show(&format!("measuring how long the system takes to do without {node}"));
            let Some(trial) = self.try_outage(&loaded.scenario, node, &fault, given_rate)? else {
                return Ok(false);
            };
            if trial.has_failed && fail_fast {
                return Ok(false);
            }
            // A later node may be a proxy, whose restart says nothing about a failover behind it.
            let is_telling = trial.is_noticed && (slowest.is_none() || trial.pace.failover_ns.is_some());
            if slowest.is_none_or(|pace| trial.pace.to_unit() > pace.to_unit()) {
                slowest = Some(trial.pace);
                self.opening = choose_opening(&loaded.scenario, node, fault, trial.pace);
            }
            if trial.has_failed || trial.spins || is_telling {
                break;
            }
        }
        let pace = slowest.unwrap_or_default();

        let unit =
            given_unit.map_or_else(|| pace.to_unit(), |seconds| Span::from_nanos((seconds * 1e9) as u64));
        let of_file = self.test.file.and_then(|file| file.time_limit).unwrap_or_default().as_secs_f64();
        let time_limit = given_limit.unwrap_or_else(|| to_time_limit(unit).max(of_file));
        let rate = given_rate.unwrap_or_else(|| calm.measure_cost().to_rate(time_limit));
        let (faults, clients) = (&mut self.test.scenario.faults, &mut self.test.scenario.clients);
        (clients.time_limit, clients.rate) = (Some(time_limit), Some(rate));
        self.opening.take_if(|_| faults.nemesis_delay.is_some());
        (faults.nemesis, faults.nemesis_interval) = (kinds, Some(unit.as_secs_f64()));
        faults.nemesis_delay.get_or_insert((unit.as_secs_f64() / 2.0).min(time_limit / 8.0));
        let is_load_open = given_limit.is_none()
            && given_rate.is_none()
            && clients.availability.is_none()
            && self.test.overrides.set.is_empty();
        // The user's own `--set` comes later, and so replaces this.
        self.test.overrides.set.insert(0, BATCHES.to_owned());
        let (unit_ns, time_limit_ns) = (unit.as_nanos(), (time_limit * 1e9).round() as u64);
        let stress = if is_load_open { self.prepare_stress(&calm, time_limit, rate)? } else { None };
        self.result.settings = Some(Settings { pace, unit_ns, time_limit_ns, rate, stress });
        Ok(true)
    }

    /// Returns the value of `--nemesis`.
    fn choose_kinds(&self, loaded: &LoadedScenario<'_>, given: Vec<String>) -> Vec<String> {
        let program = &self.test.program;
        let mut kinds: Vec<String> =
            given.iter().flat_map(|list| list.split_whitespace()).map(str::to_owned).collect();
        let mixers = ["reactive", "swarm"].map(str::to_owned);
        let has_mixer = kinds.iter().any(|kind| mixers.contains(kind));
        // With disks, `test` knows the kinds. Without them a program loses all that it has in a restart.
        if kinds.iter().all(|kind| mixers.contains(kind)) && !program.has_disks() {
            let is_fair = |class: &&FaultClass| match class {
                // In the profile "maelstrom" a pause suspends.
                FaultClass::Wipe | FaultClass::Suspend => false,
                FaultClass::Crash | FaultClass::Kill | FaultClass::Skew => !program.is_given(),
                FaultClass::Partition | FaultClass::Pause | FaultClass::Flaky | FaultClass::Slow => true,
            };
            kinds.extend(loaded.registry_entry.survives.iter().filter(is_fair).map(FaultClass::to_string));
        }
        kinds.extend(mixers.into_iter().filter(|_| !has_mixer));
        kinds
    }

    /// Takes a node away for longer and longer, until there is a failover. Returns `None` after a signal.
    fn try_outage(
        &mut self,
        scenario: &Scenario,
        node: NodeId,
        fault: &FaultKind,
        rate: Option<f64>,
    ) -> Result<Option<OutageTrial>, Failure> {
        let has_peers = self
            .test
            .file
            .map_or(scenario.nodes > 1, |file| file.nodes_of(file.role_of(node), &file.members()).len() > 1);
        let mut trial = OutageTrial::default();
        for &seconds in if has_peers { &OUTAGE_SECONDS[..] } else { &SHORT_OUTAGE_SECONDS } {
            let period = OUTAGE_START..OUTAGE_START + Span::from_secs(seconds);
            let outage =
                Fault { at: period.start, lasts: Some(Span::from_secs(seconds)), fault: fault.clone() };
            let Some((run, log)) = self.run_trial(seconds + 3 * CALM_SECONDS, rate, Some(outage))? else {
                return Ok(None);
            };
            let has_requests = run.reach.requests > 0;
            trial.pace = log.measure(node, &period);
            trial.is_noticed |= trial.pace.failover_ns.is_none() || log.has_disturbance(node, &period);
            (trial.has_failed, trial.spins) = (run.failure.is_some(), run.spins);
            if trial.has_failed || trial.spins {
                self.add(run);
                break;
            }
            if !has_requests || trial.pace.failover_ns.is_some() {
                break;
            }
        }
        Ok(Some(trial))
    }

    /// Makes a run with requests for this many seconds, and with one fault at most. Returns `None` after a signal.
    fn run_trial(
        &mut self,
        seconds: u64,
        rate: Option<f64>,
        fault: Option<Fault>,
    ) -> Result<Option<(HuntedRun, RequestLog)>, Failure> {
        let (clients, seconds) = (&mut self.test.scenario.clients, seconds as f64);
        (clients.time_limit, clients.rate) =
            (Some(seconds), rate.or(Some((TRIAL_REQUESTS / seconds).round().min(20.0))));
        let loaded = self.load()?;
        let (protocol, mut scenario) = (loaded.protocol(), loaded.scenario);
        // An upgrade or a fault of --set would be measured, too, and a drawn count may leave out the node.
        scenario.faults = Vec::from_iter(fault);
        scenario.system.iter_mut().for_each(|system| system.draws_counts = false);
        let work = move || {
            let mut log = RequestLog::default();
            run_once(protocol, &scenario, Some(&mut log)).map(|run| (run, log))
        };
        self.interrupt.run_interruptible(work)?.transpose()
    }
}

/// Returns the outage with which every other run begins, if the failover after it is slow.
fn choose_opening(scenario: &Scenario, node: NodeId, fault: FaultKind, pace: Pace) -> Option<Fault> {
    let may_be_absent = scenario.system.iter().any(|system| system.optional.contains(node));
    (pace.failover_ns.is_some() && pace.to_unit() >= SLOW_UNIT && !may_be_absent).then(|| Fault {
        at: OUTAGE_START,
        lasts: Some(pace.to_unit()),
        fault,
    })
}

/// Returns the nodes to take away one after another, each with a fault of these kinds that does so.
///
/// The busiest node comes first. Among servers it may be a replica that no request needs, so one node of each role follows, and then the others.
fn list_outages(
    file: Option<&crate::deployment::Deployment>,
    scenario: &Scenario,
    busiest: NodeId,
    kinds: &[NemesisKind],
) -> Vec<(NodeId, FaultKind)> {
    let members = scenario.members();
    let scope = file.map_or_else(|| FaultScope::all(&members), |file| file.to_scope(&members));
    let mut nodes = Vec::from_iter(scope.nodes.iter());
    let is_first_of_role =
        |node| file.is_some_and(|file| file.nodes_of(file.role_of(node), &members).first() == Some(&node));
    nodes.sort_by_cached_key(|&node| (node != busiest, !is_first_of_role(node)));
    let outages = nodes.into_iter().filter_map(|node| Some((node, choose_outage(&scope, node, kinds)?)));
    outages.take(if file.is_some() { MAX_TRIED_SERVERS } else { 1 }).collect()
}

fn choose_outage(scope: &FaultScope, node: NodeId, kinds: &[NemesisKind]) -> Option<FaultKind> {
    let (nodes, has) = (NodeSet::from_nodes([node]), |wanted: &[NemesisKind]| {
        kinds.iter().any(|kind| wanted.contains(kind))
    });
    let fault = if has(&[NemesisKind::Kill, NemesisKind::KillAll]) {
        FaultKind::Kill(nodes)
    } else if has(&[NemesisKind::Crash, NemesisKind::CrashAll]) {
        FaultKind::Crash(nodes)
    } else if has(&[NemesisKind::Pause, NemesisKind::Suspend]) {
        FaultKind::Pause(nodes)
    } else {
        let peers =
            Some(scope.peers_of(node)).filter(|peers| !peers.is_empty() && has(&[NemesisKind::Partition]))?;
        FaultKind::Partition(Partition::Groups(vec![Group::Nodes(nodes), Group::Nodes(peers)]))
    };
    Some(fault)
}

//! The first runs of a hunt, and the options that it derives from them: one without faults, and one without the busiest node.

use std::ops::Range;

use rumormill_core::internal::FaultScope;

use super::{Hunt, HuntedRun, run_once};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::cli::Failure;
use crate::cli::load::LoadedScenario;
use crate::cli::program::system_file;
use crate::cli::progress::StatusLine;
use crate::hunt::calibration::{Pace, RequestLog, to_time_limit};
use crate::hunt::result::Settings;
use crate::registry::command;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, Group, NemesisKind, Partition};
use crate::workload::FaultClass;

/// Seconds of requests without faults: in the first run, and before and after the outage in the second.
const CALM_SECONDS: u64 = 3;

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

impl Hunt<'_> {
    /// Completes the options. Returns whether the hunt goes on. `loaded` is the scenario of the options as they were given.
    pub(super) fn calibrate(
        &mut self,
        loaded: &LoadedScenario<'_>,
        fail_fast: bool,
    ) -> Result<bool, Failure> {
        let status = StatusLine::new();
        let (faults, clients) = (&mut self.test.scenario.faults, &self.test.scenario.clients);
        let (given_limit, given_unit, given_rate) =
            (clients.time_limit, faults.nemesis_interval, clients.rate);
        let given_kinds = std::mem::take(&mut faults.nemesis);
        let given_rate = given_rate.or_else(|| system_file()?.clients.rate);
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
        let mut pace = Pace::default();
        if let Some((node, fault)) =
            choose_outage(&loaded.scenario, run.busiest, &drawn_kinds).filter(|_| given_unit.is_none())
        {
            status.show(&format!("measuring how long the system takes to do without {node}"));
            let has_peers = system_file().map_or(loaded.scenario.nodes > 1, |file| {
                file.nodes_of(file.role_of(node), &file.members()).len() > 1
            });
            for &seconds in if has_peers { &OUTAGE_SECONDS[..] } else { &SHORT_OUTAGE_SECONDS } {
                let Range { start, end } = Time::ZERO + Span::from_secs(CALM_SECONDS)
                    ..Time::ZERO + Span::from_secs(CALM_SECONDS + seconds);
                let outage = Fault { at: start, lasts: Some(end.since(start)), fault: fault.clone() };
                let Some((run, log)) =
                    self.run_trial(seconds + 3 * CALM_SECONDS, given_rate, Some(outage))?
                else {
                    return Ok(false);
                };
                pace = log.measure(node, &(start..end));
                let may_be_absent =
                    loaded.scenario.system.iter().any(|system| system.optional.contains(node));
                if pace.failover_ns.is_some() && pace.to_unit() >= SLOW_UNIT && !may_be_absent {
                    self.opening =
                        Some(Fault { at: start, lasts: Some(pace.to_unit()), fault: fault.clone() });
                }
                let (has_failed, has_requests) = (run.failure.is_some(), run.reach.requests > 0);
                if has_failed {
                    self.add(run);
                }
                if has_failed && fail_fast {
                    return Ok(false);
                } else if has_failed || !has_requests || pace.failover_ns.is_some() {
                    break;
                }
            }
        }

        let unit =
            given_unit.map_or_else(|| pace.to_unit(), |seconds| Span::from_nanos((seconds * 1e9) as u64));
        let of_file = system_file().and_then(|file| file.time_limit).unwrap_or_default().as_secs_f64();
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

/// Returns the node to take away, and a fault of these kinds that does so.
fn choose_outage(scenario: &Scenario, busiest: NodeId, kinds: &[NemesisKind]) -> Option<(NodeId, FaultKind)> {
    let members = scenario.members();
    let scope = system_file().map_or_else(|| FaultScope::all(&members), |file| file.to_scope(&members));
    let node = if scope.nodes.contains(busiest) { busiest } else { scope.nodes.iter().next()? };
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
    Some((node, fault))
}

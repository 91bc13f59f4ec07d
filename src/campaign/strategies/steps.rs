//! A fault at every step.
//! A request has few steps, and a fault at a random time mostly falls between two requests.
//!
//! The run without faults shows the steps, and [`pairs`] lists the faults that apply to each. A run tries one
//! share of these pairs, one after the other in one boot. Consecutive runs take the next shares.

use rumormill_core::internal::script::{
    Absence, Cue, Effect, Line, Mark, Rest, Round, Script, Target, UsualTask, scale,
};

use crate::base::rng::{Key, Stream};
use crate::base::sort::ColdSort as _;
use crate::base::time::Span;
use crate::campaign::plan::Trial;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::results::step_coverage::StepCoverage;
use crate::run::Protocol;

pub(super) mod pairs;

use pairs::{Aim, Pair};

pub(in crate::campaign) const NAME: &str = "steps";

/// Maximum number of pairs in a run of programs that restart a node.
const MAX_OUTAGES: usize = 9;

/// The length of a run of servers in units, its requests in each unit, and the bounds of their number.
const UNITS: f64 = 50.0;
const REQUESTS_PER_UNIT: f64 = 4.0;
const REQUEST_COUNTS: [f64; 2] = [100.0, 400.0];

/// About how many requests pass until the step of a pair comes, and until the system has recovered from its
/// fault.
const REQUESTS_PER_PAIR: f64 = 5.0;

/// The share of the load in which there are faults. Later requests reveal the damage.
const FAULT_SHARE: f64 = 0.93;

/// The number of further outages in a run, which interrupt rare changes of files.
const RARE_OUTAGES: usize = 2;

pub(in crate::campaign) struct Sweep {
    timed: TimedScenario,
    tasks: Vec<UsualTask>,
    absences: Vec<Absence>,
    /// The pairs that restart a node, and the others. Their order is random, but the same in all runs.
    outages: Vec<Pair>,
    others: Vec<Pair>,
    /// The number of runs that together try all pairs.
    pub(in crate::campaign) share_count: u64,
    share: u32,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    Ok(Box::new(Sweep::new(planner)?))
}

impl Sweep {
    pub(in crate::campaign) fn new(planner: &Planner<'_>) -> Result<Sweep, Refusal> {
        let all = pairs::list_pairs(planner);
        require(!all.is_empty(), Refusal::System("no fault of the hunt applies to a step"))?;
        planner.require_scripts()?;
        let mut latencies = planner.list_latencies().peekable();
        let is_instant = latencies.peek().is_some() && latencies.all(|latency| latency.is_zero());
        require(!is_instant, Refusal::Choice("messages take no time, so no fault fits between two"))?;
        let timed = load(planner)?;

        let (mut outages, mut others): (Vec<Pair>, Vec<Pair>) =
            all.into_iter().partition(|pair| pair.fault.is_outage());
        // What survives there is drawn, and most bugs of storage are there, so these have two turns.
        outages.extend(Vec::from_iter(outages.iter().copied().filter(|pair| pair.uses_disk)));
        let stream = &mut Key::new(0, "pairs").stream();
        stream.shuffle(&mut outages);
        stream.shuffle(&mut others);

        let tasks = planner.measured.calm.tasks.clone();
        let unit = planner.basis.unit;
        let has_requests = planner.measured.calm.has_requests();
        let rest_seconds = if has_requests { REQUESTS_PER_PAIR / timed.rate } else { unit.as_secs_f64() };
        let to_seconds = |pair: &Pair| {
            rest_seconds
                + pair.estimate_length(unit, timed.scenario.timeout).as_secs_f64()
                + tasks[pair.task].period.as_secs_f64() / 2.0
        };
        let seconds: f64 = outages.iter().chain(&others).map(to_seconds).sum();
        let seconds_of_run = FAULT_SHARE * timed.time_limit.as_secs_f64() - timed.delay.as_secs_f64();
        let mut share_count = ((seconds / seconds_of_run.max(rest_seconds)).ceil() as usize).max(1);
        let is_rust = matches!(planner.given.nodes, NodeKind::Rust);
        if !is_rust {
            share_count = share_count.max(outages.len().div_ceil(MAX_OUTAGES));
        }

        let absences = planner.list_absences();
        let share = if is_rust { 4 } else { 8 };
        Ok(Sweep { timed, tasks, absences, outages, others, share_count: share_count as u64, share })
    }

    /// Returns all pairs, of which none is tried.
    pub(in crate::campaign) fn to_coverage(&self) -> StepCoverage {
        let mut coverage = StepCoverage::default();
        for task in &self.tasks {
            coverage.0.entry(task.name.clone()).or_default();
        }
        for pair in self.outages.iter().chain(&self.others) {
            let [task, step] = pair.to_names(&self.tasks);
            coverage.entry(&task, pair.fault, &step);
        }
        coverage
    }

    /// Returns the pairs of a run. Those of the next run that need no restart follow, in case time is left.
    fn take_share(&self, turn: Turn, stream: &mut Stream) -> Vec<Pair> {
        let take = |pairs: &[Pair], share_count: usize| {
            let count = pairs.len().div_ceil(self.share_count as usize);
            let from_start = pairs.iter().copied().cycle().skip(turn.find_start(pairs.len(), count));
            Vec::from_iter(from_start.take(count * share_count))
        };
        let mut own = take(&self.others, 2);
        let spare = own.split_off(own.len() / 2);
        own.extend(take(&self.outages, 1));

        // If a run is out of time, it does not always omit the same pairs, and it omits the best ones last.
        stream.shuffle(&mut own);
        own.cold_sort_by_key(|pair| !(pair.uses_disk && pair.fault.is_outage()));
        [own, spare].concat()
    }

    /// Returns the script for work that only some requests cause, such as a compaction.
    /// No usual task has its steps.
    fn draw_rare_outages(&self, run: &PlannedRun, unit: Span, stream: &mut Stream) -> Option<Script> {
        let outages = Vec::from_iter(
            self.absences.iter().copied().filter(|absence| matches!(absence, Absence::Kill | Absence::Crash)),
        );
        if outages.is_empty() || !run.nodes.has_disks() {
            return None;
        }
        let mut draw_round = || {
            let cue = Cue::Marked { mark: Mark::RareChange, number: 1 + stream.below(3) as u32 };
            let line =
                Line::new(cue, Effect::Absence(stream.pick_one(&outages)), Target::Actor, scale(unit, 0.01));
            Round { rest: Rest::UntilRecovery(unit), lines: vec![line] }
        };
        let rounds = (0..RARE_OUTAGES).map(|_| draw_round()).collect();
        Some(Script {
            rounds,
            period: run.to_fault_period(FAULT_SHARE),
            patience: run.time_limit,
            replicas: Vec::new(),
        })
    }
}

/// Returns the scenario of the runs.
/// Servers get few requests in a long run, because each pair waits for a recovery.
fn load(planner: &Planner<'_>) -> Result<TimedScenario, Refusal> {
    if planner.given.nodes.servers().is_none() {
        let time_limit = planner.choose_length(planner.time_limit + planner.time_limit);
        let rate =
            planner.choose_rate(planner.rate * planner.time_limit.as_secs_f64() / time_limit.as_secs_f64());
        return Ok(planner.load_for_scripts(time_limit, rate)?);
    }

    let [least, most] = REQUEST_COUNTS;
    let mut wanted = scale(planner.basis.unit, UNITS);
    if planner.is_rate_given() {
        wanted = wanted.min(scale(Span::from_secs(1), most / planner.rate));
    }
    let time_limit = planner.choose_length(wanted);
    let rate = (REQUESTS_PER_UNIT / planner.basis.unit.as_secs_f64()).max(least / time_limit.as_secs_f64());
    let rate = rate.min(most / time_limit.as_secs_f64());
    Ok(planner.with_few_clients(planner.load_for_scripts(time_limit, planner.choose_rate(rate))?))
}

impl Strategy for Sweep {
    fn share(&self) -> u32 {
        self.share
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        let stream = &mut Key::new(turn.seed, "steps").stream();
        let scenario = run.scenario.clone();
        let aim =
            Aim { scenario: &scenario, scope: run.to_scope(), absences: &self.absences, unit: basis.unit };

        let mut rounds = Vec::new();
        let mut longest_period = Span::ZERO;
        for pair in self.take_share(turn, stream) {
            let task = &self.tasks[pair.task];
            let Some(mut line) = aim.to_line(pair, task, stream) else { continue };
            line.label = run.add_trial(Trial { fault: pair.fault, step: Some(pair.to_names(&self.tasks)) });
            rounds.push(Round { rest: Rest::UntilRecovery(basis.unit), lines: vec![line] });
            longest_period = longest_period.max(task.period);
        }

        let patience = scale(basis.unit, 2.0).max(scale(longest_period, 1.5));
        run.scripts.push(Script {
            rounds,
            period: run.to_fault_period(FAULT_SHARE),
            patience,
            replicas: Vec::new(),
        });
        run.scripts.extend(self.draw_rare_outages(&run, basis.unit, stream));
        run
    }
}

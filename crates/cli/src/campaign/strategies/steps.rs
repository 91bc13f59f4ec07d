//! A fault at every step.
//! A request has few steps, and a fault at a random time mostly falls between two requests.
//!
//! The run without faults shows the steps, and [`pairs`] lists the faults that apply to each. A run tries one
//! share of these pairs, one after the other in one boot. Consecutive runs take the next shares, and the
//! first one has an [`opening`].
//!
//! A fault can begin only between two instants. So in these runs of a system, a little time passes after each
//! call that changes a file (`separate_changes`).
//!
//! Steps are recorded for each type of request, and for timers, restarts and actions. Clients read and write
//! right after each fault. Delays of a message belong to the kind `partition`, and duplicates to `flaky`. A
//! system whose checks run only at the end needs more runs than a built-in workload, because a restart may
//! repair the damage before the checks see it.

use std::collections::BTreeSet;

use rumormill_engine::scenario::system::roles_of;
use rumormill_engine::sim::script::effect::{Absence, Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, Mark, Rest, Round, Script, scale};
use rumormill_engine::sim::step::StepEvent;
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::Span;
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use super::acknowledgements;
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};
use crate::results::step_coverage::{StepCoverage, StepFault};

mod clock_reads;
mod opening;
pub(super) mod pairs;

use clock_reads::ClockRead;
use pairs::{Aim, Pair};

pub(in crate::campaign) const NAME: &str = "steps";

/// Maximum number of pairs in a run of programs that restart a node.
const MAX_OUTAGES: usize = 9;

/// Maximum number of steps of the clock in a run. Some programs read it hundreds of times for one request.
const MAX_CLOCK_STEPS: usize = 10;

/// The length of a run of servers in units, its requests in each unit, and the bounds of their number.
const UNITS: f64 = 50.0;
const REQUESTS_PER_UNIT: f64 = 4.0;
const REQUEST_COUNTS: [f64; 2] = [100.0, 400.0];

/// About how many requests pass until the step of a pair comes, and until the system has recovered from its
/// fault.
const REQUESTS_PER_PAIR: f64 = 5.0;

/// The least time for which a pair waits for a request, in requests. A look leaves a gap in the load.
const PATIENCE_REQUESTS: f64 = 8.0;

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
    clock_reads: Vec<ClockRead>,
    /// The number of runs among which the pairs are divided.
    share_count: u64,
    share: u32,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    Ok(Box::new(Sweep::new(planner)?))
}

impl Sweep {
    pub(in crate::campaign) fn new(planner: &Planner<'_>) -> Result<Sweep, Refusal> {
        let all = pairs::list_pairs(planner);
        let mut clock_reads = clock_reads::list_reads(planner);
        require(
            !all.is_empty() || !clock_reads.is_empty(),
            Refusal::System("no fault of the hunt applies to a step"),
        )?;

        planner.require_scripts()?;
        let mut latencies = planner.list_latencies().peekable();
        let is_instant = latencies.peek().is_some() && latencies.all(|latency| latency.is_zero());
        require(
            !is_instant,
            Refusal::Choice("messages take no time, so no fault fits between two; add --latency"),
        )?;

        let timed = load(planner)?;

        let (mut outages, mut others): (Vec<Pair>, Vec<Pair>) =
            all.into_iter().partition(|pair| pair.fault.is_outage());

        // What survives there is drawn, and most bugs of storage are there, so these have two turns.
        outages.extend(outages.iter().copied().filter(|pair| pair.uses_disk).collect::<Vec<_>>());
        let stream = &mut Key::new(0, "pairs").stream();
        stream.shuffle(&mut outages);
        stream.shuffle(&mut others);
        stream.shuffle(&mut clock_reads);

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
        let mut seconds_of_run = FAULT_SHARE * timed.time_limit.as_secs_f64() - timed.delay.as_secs_f64();
        let of_clock = clock_reads
            .iter()
            .take(MAX_CLOCK_STEPS)
            .map(|read| rest_seconds + read.to_length(unit).as_secs_f64());
        seconds_of_run -= of_clock.sum::<f64>().min(seconds_of_run / 2.0);

        let mut share_count = ((seconds / seconds_of_run.max(rest_seconds)).ceil() as usize).max(1);
        let is_rust = matches!(planner.given.nodes, NodeKind::Rust);
        if !is_rust {
            share_count = share_count.max(outages.len().div_ceil(MAX_OUTAGES));
        }

        let absences = planner.list_absences();
        // Most bugs of programs with disks show at a step.
        let share = match planner.given.nodes {
            NodeKind::Rust => 4,
            nodes if nodes.has_disks() => 10,
            NodeKind::Program { .. } | NodeKind::Servers(_) => 8,
        };

        Ok(Sweep {
            timed,
            tasks,
            absences,
            outages,
            others,
            clock_reads,
            share_count: share_count as u64,
            share,
        })
    }

    /// Returns about how many of its runs try all pairs.
    pub(in crate::campaign) fn count_runs(&self, basis: &Basis) -> u64 {
        let for_outages = if basis.judges_only_at_end { self.list_last_outages().len() } else { 0 };
        self.share_count.max(for_outages.max(self.clock_reads.len().div_ceil(MAX_CLOCK_STEPS)) as u64)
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

        for ClockRead { names: [task, step], .. } in &self.clock_reads {
            coverage.entry(task, StepFault::ClockStep, step);
        }
        coverage
    }

    /// Returns the pairs of a run. Those of the next run that need no restart follow, in case time is left.
    fn take_share(&self, turn: Turn, stream: &mut Stream) -> Vec<Pair> {
        let take = |pairs: &[Pair], share_count: usize| {
            let count = pairs.len().div_ceil(self.share_count as usize);
            let from_start = pairs.iter().copied().cycle().skip(turn.find_start(pairs.len(), count));
            from_start.take(count * share_count).collect::<Vec<_>>()
        };
        let mut own = take(&self.others, 2);
        let spare = own.split_off(own.len() / 2);
        own.extend(take(&self.outages, 1));

        // If a run is out of time, it does not always omit the same pairs, and it omits the best ones last.
        stream.shuffle(&mut own);
        own.sort_by_key(|pair| !(pair.uses_disk && pair.fault.is_outage()));
        [own, spare].concat()
    }

    /// Returns each outage once, in the order in which they end runs: first the crashes at steps on a disk.
    fn list_last_outages(&self) -> Vec<Pair> {
        let mut pairs = self.outages.clone();
        pairs.sort_by_key(|pair| (!pair.uses_disk, pair.fault != StepFault::Crash));
        let mut seen = BTreeSet::new();
        pairs.retain(|pair| seen.insert((pair.fault, pair.to_names(&self.tasks))));
        pairs
    }

    /// Returns the pairs of a run in groups, each of which ends before the next begins.
    ///
    /// A restart may repair earlier damage. So if checks only run at the end, the outages come first, and
    /// each is the last one in some run. Those of its role come just before it.
    fn list_groups(&self, run: &PlannedRun, turn: Turn, stream: &mut Stream) -> Vec<Vec<Pair>> {
        let share = self.take_share(turn, stream);
        let lasts = if run.judges_only_at_end { self.list_last_outages() } else { Vec::new() };

        // The first run of each cycle ends with one of the most promising.
        let best_count =
            lasts.iter().take_while(|pair| pair.uses_disk && pair.fault == lasts[0].fault).count();
        let choice_count = if turn.in_cycle == 0 { best_count } else { lasts.len() };
        let Some(last) = lasts.get(turn.find_start(choice_count, 1)) else { return vec![share] };

        let roles = roles_of(&run.scenario);
        let role_of = |pair: &Pair| roles.name_of(pair.to_node(&self.tasks));
        let (outages, others): (Vec<Pair>, Vec<Pair>) =
            share.into_iter().partition(|pair| pair.fault.is_outage());
        let (of_its_role, of_other_roles) =
            outages.into_iter().partition(|pair| role_of(pair) == role_of(last));
        vec![of_other_roles, of_its_role, vec![*last], others]
    }

    /// Returns the lines of a run that step the clock.
    fn draw_clock_steps(
        &self,
        run: &mut PlannedRun,
        aim: &Aim<'_>,
        turn: Turn,
        stream: &mut Stream,
    ) -> Vec<Line> {
        let count = self.clock_reads.len().min(MAX_CLOCK_STEPS);
        let reads = self.clock_reads.iter().cycle().skip(turn.find_start(self.clock_reads.len(), count));
        let mut lines = Vec::new();
        for read in reads.take(count) {
            let Some(line) = read.to_line(aim, stream) else { continue };
            lines.push(Line { label: run.add_trial(StepFault::ClockStep, read.names.clone()), ..line });
        }
        lines
    }

    /// Returns the script for work that only some requests cause, such as a compaction.
    /// No usual task has its steps.
    fn draw_rare_outages(&self, run: &PlannedRun, unit: Span, stream: &mut Stream) -> Option<Script> {
        let outages: Vec<_> = self
            .absences
            .iter()
            .copied()
            .filter(|absence| matches!(absence, Absence::Kill | Absence::Crash))
            .collect();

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

    wanted = wanted
        .max(scale(Span::from_secs(1), least / planner.choose_light_rate(most)).min(scale(wanted, 4.0)));
    let time_limit = planner.choose_length(wanted);
    let rate = (REQUESTS_PER_UNIT / planner.basis.unit.as_secs_f64()).max(least / time_limit.as_secs_f64());
    let rate = rate.min(most / time_limit.as_secs_f64());
    Ok(planner.with_few_clients(planner.load_for_scripts(time_limit, planner.choose_light_rate(rate))?))
}

impl Strategy for Sweep {
    fn share(&self) -> u32 {
        self.share
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        let stream = &mut Key::new(turn.seed, "steps").stream();
        let scenario = run.scenario.clone();
        let aim = Aim {
            scenario: &scenario,
            scope: run.to_scope(),
            absences: &self.absences,
            actions: run.list_actions(basis),
            unit: basis.unit,
        };

        let mut groups = Vec::new();
        let mut longest_period = Span::ZERO;
        for pairs in self.list_groups(&run, turn, stream) {
            let mut lines = Vec::new();
            for pair in pairs {
                let task = &self.tasks[pair.task];
                let Some(line) = aim.to_line(pair, task, stream) else { continue };
                lines.push(Line { label: run.add_trial(pair.fault, pair.to_names(&self.tasks)), ..line });
                longest_period = longest_period.max(task.period);
            }

            groups.push(lines);
        }

        groups.insert(groups.len() - 1, self.draw_clock_steps(&mut run, &aim, turn, stream));
        if turn.in_cycle == 0 && run.nodes.has_disks() {
            basis.prefer_strict_disk(&mut run, turn);
            groups.insert(0, opening::list_lines(&aim, &self.tasks, stream));
        }

        let mut rounds = Vec::new();
        for lines in groups {
            if !rounds.is_empty() && !lines.is_empty() {
                rounds.push(Round::BARRIER);
            }
            let rest = Rest::UntilRecovery(basis.unit);
            rounds.extend(lines.into_iter().map(|line| Round { rest, lines: vec![line] }));
        }

        let mut patience = scale(basis.unit, 2.0).max(scale(longest_period, 1.5));
        if self.tasks.iter().any(|task| task.period.is_zero()) {
            patience = patience.max(scale(Span::from_secs(1), PATIENCE_REQUESTS / self.timed.rate));
        }

        run.scripts.push(Script {
            rounds,
            period: run.to_fault_period(FAULT_SHARE),
            patience,
            replicas: Vec::new(),
        });

        acknowledgements::add_script(&mut run, basis);
        if self.tasks.iter().flat_map(|task| &task.steps).any(|(step, _)| step.event == StepEvent::SyncBegins)
        {
            acknowledgements::add_slow_syncs(&mut run, basis);
        }

        run.scripts.extend(self.draw_rare_outages(&run, basis.unit, stream));
        run
    }
}

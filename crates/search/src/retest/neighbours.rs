//! Searches the neighbourhood of a saved failure: the same requests and faults, with other timing and other
//! random draws.
//!
//! The faults first go to [their steps](anchored), and get [longer](lengths). Then the search adds pauses, to
//! find out how much time the program needs now, and alternates between moving one fault to something that
//! the program does, and drawing all timing at random. The order of the neighbours depends on no clock and no
//! number of threads.
//!
//! If a fault wipes a disk or never ends, even a correct node depends on the timing. Such a failure therefore
//! gets only pauses, longer faults and copies.

use std::ops::ControlFlow;

use rumormill_engine::base::hash::{IndexMap, IndexSet, stable_hash};
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_engine::sim::InjectionPoint;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::run_in_order;

use super::moves::{Moments, list_places, move_fault, with_longer_waits};
use super::pauses::{self, Step};
use super::trial::{Trial, TrialVerdict};
use super::{MAX_MOVED, later_load, lengths, rates};
use crate::judging::Summary;
use crate::judging::fault_effects::{FaultCoverage, fault_coverage};
use crate::judging::summary::identify_failure;
use crate::judging::warnings::{WarningKind, WarningTopic};
use crate::ordered::variations::screen_variations;
use crate::protocol::Protocol;
use crate::shrink::rates::Effect;
use crate::unknown_runs::is_too_small;

mod anchored;

use anchored::Reach;

/// How many neighbours a failure gets by default.
/// Long runs get fewer: they cost more, and each meets more faults.
const RUNS_OF_PROGRAMS: Allowance = Allowance { events: 300_000, least: 30, most: 200 };
const RUNS_OF_RUST_NODES: Allowance = Allowance { events: 2_000_000, least: 30, most: 1_000 };

/// The same for the test of another value of a setting.
const SETTING_RUNS_OF_PROGRAMS: Allowance = Allowance { events: 30_000, least: 4, most: 16 };
const SETTING_RUNS_OF_RUST_NODES: Allowance = Allowance { events: 3_000_000, least: 4, most: 200 };

/// The number of requests from which nodes that serve are sure to get a verdict.
const MIN_JUDGED_REQUESTS: usize = 60;

/// The least number of neighbours of a system that includes moves, pauses and random timing.
pub const MIN_RUNS_OF_SYSTEM: u64 = 20;

/// The default limit for the runs in which the faults of a system go to steps.
const MAX_ANCHORED_RUNS: u64 = 500;

/// The default number of further neighbours if a system's file has anchors, but not for every fault.
const UNANCHORED_RUNS: u64 = 100;

/// Number of places to which the faults of a system are moved before pauses are tried.
const FIRST_MOVES: u64 = 8;

/// The pauses that are tried after each start of a node, in milliseconds.
const START_PAUSES_MS: [u64; 3] = [1_000, 5_000, 30_000];
/// The pauses that are tried after every step, in milliseconds.
const STEP_PAUSES_MS: [u64; 4] = [5, 50, 500, 5_000];
/// The longest random pause or shift. Each halving of it is equally likely.
const MAX_RANDOM_SPAN: Span = Span::from_secs(2);
const MAX_HALVINGS: u64 = 12;
/// The time by which the storm is extended for stalls, aimed faults and deviations, because a slower program
/// may work after its end.
const EXTRA_TIME: Span = Span::from_secs(1);
/// The same for a deviation that has no place by then.
const LATE_TIME: Span = Span::from_secs(10);

/// Number of neighbours that are made before any of them runs.
const BATCH_LEN: usize = 8;

/// The events that all runs of a search have together, and the bounds of their number.
#[derive(Clone, Copy)]
struct Allowance {
    events: u64,
    least: u64,
    most: u64,
}

impl Allowance {
    /// Returns the number of runs like this one that it pays for.
    fn count_runs(self, trial: &Trial) -> u64 {
        (self.events / trial.summary.counters.events.max(1)).clamp(self.least, self.most)
    }
}

/// What a search may use.
#[derive(Clone, Copy, Debug)]
pub struct Effort {
    /// About how many neighbours are run. By default, their cost decides. The steps of anchors may need more.
    pub runs: Option<u64>,
    /// The number of threads.
    pub jobs: usize,
}

/// The runs besides that of the file, including those that only show where a fault can go.
#[derive(Clone, Copy, Debug)]
pub struct RunCount {
    /// How many have ended.
    pub made: u64,
    /// How many are made at most.
    pub planned: u64,
}

/// What the runs with other timing have shown.
#[derive(Debug)]
pub struct Neighbours {
    /// The scenario of the file, with its requests and faults written out.
    pub saved: Scenario,
    /// The first of the runs that show the most.
    pub best: Trial,
    /// The number of runs.
    pub count: RunCount,
    /// Whether the limit on runs has left a step untried at which a fault may now belong.
    pub has_untried_steps: bool,
    /// Whether the judge has no verdict even with further requests after all faults.
    pub is_unserved: bool,
}

impl Neighbours {
    /// Says why no run has tested the bug, if the judge has a verdict nevertheless.
    pub fn explain_untested(&self) -> Option<&'static str> {
        match self.best.verdict {
            TrialVerdict::Pass if self.has_untried_steps => Some(
                "its faults have not been tried at all steps of their requests; raise --neighbours, or shrink it",
            ),
            TrialVerdict::Pass | TrialVerdict::Fail | TrialVerdict::NoRarePath => None,
            TrialVerdict::NoVerdict if self.best.summary.verdict == Verdict::Unknown => None,
            TrialVerdict::NoVerdict => Some("wipes destroyed every copy of a value"),
            TrialVerdict::TooLittleLoad => {
                Some("its faults make so many requests fail that the others cannot satisfy the check")
            }
            TrialVerdict::NoEffect => Some("none of its faults took effect"),
            TrialVerdict::NoAnswer => Some("no request was answered after its last fault"),
        }
    }
}

/// Runs the neighbours of the `saved` run of a file, until one fails.
pub(super) fn search(
    protocol: &dyn Protocol,
    saved: Trial,
    file: &ScenarioFile,
    effort: Effort,
    keep_going: &mut dyn FnMut(&Trial, RunCount) -> bool,
) -> Neighbours {
    let scenario = saved.scenario.clone();
    let allowance = if scenario.traits.is_costly() { RUNS_OF_PROGRAMS } else { RUNS_OF_RUST_NODES };
    let usual_runs = effort.runs.unwrap_or(allowance.count_runs(&saved));

    let mut search = Search::new(protocol, saved.clone(), &file.found, None, keep_going);
    search.jobs = effort.jobs;
    search.max_runs = usual_runs;
    if let Some(anchors) = file.anchors.clone()
        && usual_runs > 0
    {
        let reach = if scenario.traits.boots() { Reach::AllSteps } else { Reach::NearSteps };
        if reach == Reach::AllSteps {
            search.max_runs = effort.runs.unwrap_or(0).max(MAX_ANCHORED_RUNS);
        }

        let has_aimed_all = search.try_anchors(&scenario, anchors, reach);
        let further_runs = match reach {
            Reach::AllSteps if has_aimed_all => MIN_RUNS_OF_SYSTEM,
            Reach::AllSteps => UNANCHORED_RUNS,
            Reach::NearSteps => usual_runs,
        };
        search.max_runs = effort.runs.unwrap_or(search.run_count + further_runs).max(search.run_count);
    }

    if effort.runs.is_none() {
        let longer_count = lengths::list_longer(&scenario, &file.found.lengths).len() as u64;
        search.max_runs += longer_count;

        // Pauses add the events of timers, so a neighbour may cost far more than the saved run.
        if !scenario.traits.is_costly() {
            search.min_runs = search.run_count + longer_count + allowance.least;
            search.events_left = allowance.events;
        }
    }

    search.try_neighbours(saved);
    let later = search.try_later_load();

    // Without any saved request, the nodes may not serve clients at all.
    let has_requests = scenario.operations.iter().flatten().next().is_some();
    let is_unserved = has_requests && later.is_some_and(|trial| shows_no_service(&trial));
    let count = search.to_count();
    let Search { best, has_untried_steps, .. } = search;
    Neighbours { saved: scenario, best, count, has_untried_steps, is_unserved }
}

/// Returns whether a run, or one of a few neighbours, has the failure with this identity.
/// If `keep_going` stops the search, `false` proves nothing.
pub(crate) fn has_failure_nearby(
    protocol: &dyn Protocol,
    first: Trial,
    anchors: &[AnchoredFault],
    found: &FoundRun,
    identity: &str,
    keep_going: &dyn Fn() -> bool,
) -> bool {
    let allowance =
        if first.scenario.traits.is_costly() { SETTING_RUNS_OF_PROGRAMS } else { SETTING_RUNS_OF_RUST_NODES };
    let mut after_trial = |_: &Trial, _| keep_going();
    let mut search = Search::new(protocol, first.clone(), found, Some(identity), &mut after_trial);
    search.max_runs = allowance.count_runs(&first);
    search.is_stopped = !keep_going();

    search.try_anchors(&first.scenario, anchors.to_vec(), Reach::NearSteps);
    search.try_neighbours(first);
    search.best.verdict == TrialVerdict::Fail
}

/// The state of the search around one saved failure.
struct Search<'a> {
    protocol: &'a dyn Protocol,
    jobs: usize,
    keep_going: &'a mut dyn FnMut(&Trial, RunCount) -> bool,
    is_stopped: bool,
    best: Trial,
    /// The scenario of the first run that has too few answers to show a fix.
    unserved: Option<Scenario>,
    has_untried_steps: bool,
    found: &'a FoundRun,
    /// The identity of the only failure that counts. With `None`, any does.
    sought: Option<&'a str>,
    run_count: u64,
    max_runs: u64,
    /// The events that the runs after the first `min_runs` may still use.
    events_left: u64,
    min_runs: u64,
    /// The hashes of all scenarios so far.
    known: IndexSet<u64>,
    /// The times to which a fault can move, by the hash of the scenario and the index of the fault.
    fault_times: IndexMap<(u64, usize), Vec<Time>>,
    /// The injection points after the last deviation of a scenario, by its hash.
    points: IndexMap<u64, Vec<InjectionPoint>>,
}

impl<'a> Search<'a> {
    fn new(
        protocol: &'a dyn Protocol,
        mut first: Trial,
        found: &'a FoundRun,
        sought: Option<&'a str>,
        keep_going: &'a mut dyn FnMut(&Trial, RunCount) -> bool,
    ) -> Search<'a> {
        first.verdict = weigh(&first, found, sought);
        Search {
            protocol,
            jobs: 1,
            keep_going,
            is_stopped: false,
            known: IndexSet::from_iter([stable_hash(&first.scenario)]),
            unserved: first.lacks_answers().then(|| first.scenario.clone()),
            best: first,
            has_untried_steps: false,
            found,
            sought,
            run_count: 0,
            max_runs: 0,
            events_left: u64::MAX,
            min_runs: 0,
            fault_times: IndexMap::default(),
            points: IndexMap::default(),
        }
    }

    fn to_count(&self) -> RunCount {
        RunCount { made: self.run_count, planned: self.max_runs }
    }

    fn is_over(&self) -> bool {
        self.best.verdict == TrialVerdict::Fail || self.run_count >= self.max_runs || self.is_cut_short()
    }

    fn is_cut_short(&self) -> bool {
        self.is_stopped || self.events_left == 0
    }

    /// Screens the variations of a saved order, until the search is over. The simulator repeats only those
    /// that look wrong.
    fn try_other_orders(&mut self, saved: &Scenario) {
        if self.is_over() {
            return;
        }

        screen_variations(self.protocol, saved, &mut |suspect| {
            if let Some(suspect) = suspect {
                self.count(&Trial::run(self.protocol, suspect));
            } else {
                self.run_count += 1;
                let count = self.to_count();
                self.is_stopped |= !(self.keep_going)(&self.best, count);
            }
            !self.is_over()
        });
    }

    /// Tries the variations of a saved run in stages, until the search is over.
    fn try_neighbours(&mut self, saved: Trial) {
        if !saved.scenario.order.is_empty() {
            return self.try_other_orders(&saved.scenario);
        }

        self.try_longer_faults(&saved.scenario);
        if self.is_over() {
            return;
        }

        self.try_first_moves(&saved);

        let saved_promptness = saved.promptness;
        let started = self.try_pauses_after_starts(saved);
        let Some(spaced) = self.try_pauses_after_steps(&started.scenario) else { return };

        // A slower program may have missed the faults, however long they were.
        if spaced.promptness > saved_promptness {
            self.try_longer_faults(&spaced.scenario);
        }

        // Most bugs need each step to end before the next. A race needs requests that still overlap.
        let overlapping = with_longer_waits(started.scenario, started.last_answer_at + EXTRA_TIME);
        self.try_moves_and_draws([spaced.scenario, overlapping]);
    }

    fn try_longer_faults(&mut self, scenario: &Scenario) {
        self.try_all(lengths::list_longer(scenario, &self.found.lengths));
    }

    /// Moves the faults of a system to other steps. It has booted before the scenario begins, so it rarely
    /// needs pauses. More often its fault has missed the step.
    fn try_first_moves(&mut self, saved: &Trial) {
        if !saved.scenario.traits.boots() || self.max_runs <= FIRST_MOVES {
            return;
        }

        let base = with_longer_waits(saved.scenario.clone(), saved.last_answer_at + EXTRA_TIME);
        let moved = (0..FIRST_MOVES).filter_map(|number| self.move_one(&base, number)).collect();
        self.try_all(moved);
    }

    /// Gives the nodes more time to start. Returns the run with the most prompt answers, or else `saved`.
    fn try_pauses_after_starts(&mut self, saved: Trial) -> Trial {
        let paused = START_PAUSES_MS.map(|millis| {
            pauses::insert(&saved.scenario, |step| {
                Span::from_millis(if step == Step::Start { millis } else { 0 })
            })
        });
        match self.try_all(paused.into()) {
            Some(trial) if trial.promptness > saved.promptness => trial,
            Some(_) | None => saved,
        }
    }

    /// Gives each step more time. Returns the run with the most prompt answers, if any was made.
    fn try_pauses_after_steps(&mut self, scenario: &Scenario) -> Option<Trial> {
        let paused = STEP_PAUSES_MS.map(|millis| pauses::insert(scenario, |_| Span::from_millis(millis)));
        self.try_all(paused.into())
    }

    /// Spends the remaining runs on both bases in turn. Half of them move one fault, and half are drawn.
    fn try_moves_and_draws(&mut self, bases: [Scenario; 2]) {
        // Each number gives a neighbour, or one that is already known.
        let mut numbers = 0..2 * self.max_runs;
        while !self.is_over() && !numbers.is_empty() {
            let mut batch = Vec::new();
            while batch.len() < BATCH_LEN
                && self.run_count + (batch.len() as u64) < self.max_runs
                && let Some(number) = numbers.next()
            {
                let base = &bases[(number % 2) as usize];
                let moved = if number % 4 < 2 { self.move_one(base, number / 4) } else { None };
                batch.push(moved.unwrap_or_else(|| self.draw(base, number)));
            }

            self.try_all(batch);
        }
    }

    /// Adds requests after the faults, if runs in which those took effect have had too few answers.
    /// Returns that run.
    fn try_later_load(&mut self) -> Option<Trial> {
        let unserved = self.unserved.take()?;
        if self.best.verdict > TrialVerdict::NoAnswer || unserved.traits.has_checks || self.max_runs == 0 {
            return None;
        }

        // A drawn request may repeat a value that must be unique, so a failure would prove nothing.
        let trial = Trial::run(self.protocol, later_load::append(self.protocol, &unserved)?);
        if trial.summary.verdict == Verdict::Pass {
            self.count(&trial);
        }
        Some(trial)
    }

    /// Runs the scenarios that are new, until the search is over. Returns the first of the most prompt.
    fn try_all(&mut self, mut scenarios: Vec<Scenario>) -> Option<Trial> {
        if self.is_over() {
            return None;
        }

        scenarios.retain(|scenario| self.known.insert(stable_hash(scenario)));
        let protocol = self.protocol;
        let mut fastest = None::<Trial>;
        let run = |(): &mut (), scenario| Some(Trial::run(protocol, scenario));
        run_in_order(scenarios.into_iter(), &mut vec![(); self.jobs], run, |trial| {
            self.count(&trial);
            if fastest.as_ref().is_none_or(|fastest| trial.promptness > fastest.promptness) {
                fastest = Some(trial);
            }
            if self.is_over() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        fastest
    }

    /// Adds what a neighbour has shown.
    fn count(&mut self, trial: &Trial) {
        self.run_count += 1;
        if self.run_count > self.min_runs {
            self.events_left = self.events_left.saturating_sub(trial.summary.counters.events);
        }

        let count = self.to_count();
        self.is_stopped |= !(self.keep_going)(trial, count);

        if self.unserved.is_none() && trial.lacks_answers() {
            self.unserved = Some(trial.scenario.clone());
        }

        // A run that misses its faults does not show that those of the file have no effect.
        let verdict = weigh(trial, self.found, self.sought);
        let hides_effect = verdict == TrialVerdict::NoEffect
            && fault_coverage(&self.best.summary, &self.best.scenario) == FaultCoverage::SomeTookEffect;
        if verdict > self.best.verdict && !hides_effect {
            self.best = Trial { verdict, ..trial.clone() };
        } else if verdict == TrialVerdict::Pass {
            drop_covered_warnings(&mut self.best.summary, &trial.summary);
        }
    }

    /// Returns the neighbour with this number among those in which one fault or deviation has moved.
    /// They take turns, each going through its places. `None` if that one has no more places.
    fn move_one(&mut self, base: &Scenario, number: u64) -> Option<Scenario> {
        let mut faults = list_movable_faults(base);
        if faults.len() > MAX_MOVED {
            faults.clear();
        }

        let count = (faults.len() + base.deviations.len()) as u64;
        let turn = number.checked_rem(count)? as usize;
        let rank = (number / count) as usize;
        let Some(&index) = faults.get(turn) else {
            let moved = self
                .place_deviations(base.clone(), |index| if index == turn - faults.len() { rank } else { 0 });
            return Some(moved).filter(|moved| !self.known.contains(&stable_hash(moved)));
        };

        let times = self.list_times(base, index);
        let round = rank.checked_div(times.len())?;
        let at = times[rank % times.len()];
        let mut moved = base.clone();

        // What a power loss keeps is drawn from its time, so each round has other draws.
        // Other faults would only repeat themselves.
        move_fault(&mut moved, index, at + Span::from_nanos(round as u64));
        let is_new = round == 0 || matches!(moved.faults[index].fault, FaultKind::Crash(_));
        is_new.then(|| self.place_deviations(moved, |_| 0))
    }

    /// Returns the times to which a fault can move.
    /// They come from a run without it, because it cuts short what it hits.
    fn list_times(&mut self, base: &Scenario, index: usize) -> &[Time] {
        self.fault_times.entry((stable_hash(base), index)).or_insert_with(|| {
            let mut without = base.clone();
            let mut moments = Moments::of(self.protocol);
            let fault = without.faults.remove(index);
            self.run_count += 1;
            self.protocol.run(&without, None, Some(&mut moments));
            moments.times_for(base, &fault)
        })
    }

    /// Moves each deviation to a message or an input that occurs after the earlier ones. `rank` returns how
    /// many nearer places a deviation skips. One without any place is removed, unless it is the first.
    fn place_deviations(&mut self, scenario: Scenario, mut rank: impl FnMut(usize) -> usize) -> Scenario {
        if scenario.deviations.is_empty() || scenario.deviations.len() > MAX_MOVED {
            return scenario;
        }

        let soon = self.place_within(EXTRA_TIME, scenario.clone(), &mut rank);
        if soon.deviations.len() == scenario.deviations.len() {
            return soon;
        }

        // A slower program may send its messages only while the cluster settles.
        let late = self.place_within(LATE_TIME, scenario.clone(), &mut rank);
        let mut placed = if late.deviations.len() > soon.deviations.len() { late } else { soon };
        if placed.deviations.is_empty() {
            placed.deviations = scenario.deviations;
        }
        placed
    }

    /// Extends the storm by some time, and keeps the deviations that have a place in it.
    fn place_within(
        &mut self,
        extra: Span,
        mut scenario: Scenario,
        rank: &mut dyn FnMut(usize) -> usize,
    ) -> Scenario {
        let mut saved = std::mem::take(&mut scenario.deviations);
        saved.sort_by_key(|deviation| deviation.injection_point().at);
        let mut window = Time::ZERO..Time::ZERO;
        pauses::extend_storm(&mut scenario, |end| {
            window.end = end + extra;
            window.end
        });

        // The saved and the new time of the last deviation that has a place.
        let mut last = (Time::ZERO, Time::ZERO);
        for (index, deviation) in saved.iter().enumerate() {
            let points = self.points.entry(stable_hash(&scenario)).or_insert_with(|| {
                self.run_count += 1;
                self.protocol.trials(&scenario).decisions(&scenario.deviations, &window)
            });

            let saved_at = deviation.injection_point().at;
            let places = list_places(*deviation, last.1 + saved_at.since(last.0), points);
            if let Some(place) = places.get(rank(index)).or(places.first()) {
                last = (saved_at, place.injection_point().at);
                scenario.deviations.push(*place);
            }
        }
        scenario
    }

    /// Draws the neighbour with this number: pauses, shifts of faults, what aimed faults wait for, and the
    /// seed.
    fn draw(&mut self, base: &Scenario, number: u64) -> Scenario {
        let stream = &mut Key::new(number, "regress").stream();
        let longest = draw_longest(stream);
        let mut scenario = pauses::insert(base, |_| match stream.below(2) {
            0 => Span::ZERO,
            _ => stream.span(Span::ZERO, longest),
        });

        for index in list_movable_faults(&scenario) {
            let Fault { at, fault, .. } = &mut scenario.faults[index];
            if let FaultKind::Aimed(aimed) = fault {
                aimed.nth = 1 + draw_small(stream, 4) as u32;
            } else if stream.below(4) == 0 {
                let longest = draw_longest(stream);
                let earliest = Time::from_nanos(at.as_nanos().saturating_sub(longest.as_nanos()));
                move_fault(&mut scenario, index, earliest + stream.span(Span::ZERO, longest + longest));
            }
        }

        let mut has_stalls = false;
        for fault in &mut scenario.faults {
            if let FaultKind::Stall(stall) = &mut fault.fault {
                // The saved failure was the rare seed that stalled the right call.
                stall.one_in = stall.one_in.min(1 + draw_small(stream, 4) as u32);
                has_stalls = true;
            }
        }

        if !has_lasting_damage(base) && (has_stalls || stream.below(2) == 0) {
            scenario.seed = stream.below(1 << 32);
        }

        let mut scenario = self.place_deviations(scenario, |_| draw_small(stream, 2));
        if let Some(loss) = self.found.loss_rate
            && !has_lasting_damage(base)
            && stream.below(2) == 0
        {
            rates::add_rate(Effect::Loss, &mut scenario, loss);
        }
        if let Some(copies) = self.found.copy_rate
            && stream.below(2) == 0
        {
            rates::add_rate(Effect::Duplication, &mut scenario, copies);
        }
        scenario
    }
}

/// Returns whether a run with a later load has too few successes for a verdict, although it could have more.
fn shows_no_service(Trial { scenario, summary, .. }: &Trial) -> bool {
    let request_count = scenario.operations.as_ref().map_or(0, Vec::len);
    is_too_small(summary) && request_count >= MIN_JUDGED_REQUESTS && !has_lasting_damage(scenario)
}

/// Returns what a run shows about a failure. `sought` is its identity, if no other failure counts.
fn weigh(trial: &Trial, found: &FoundRun, sought: Option<&str>) -> TrialVerdict {
    let Trial { scenario, summary, verdict, .. } = trial;
    if let Some(identity) = sought {
        // A missed bound, or the lack of a verdict, can be shrunk, too.
        let is_excused = summary.verdict == Verdict::Fail && *verdict != TrialVerdict::Fail;
        let has_failure = identify_failure(scenario, summary).as_deref() == Some(identity) && !is_excused;
        return if has_failure { TrialVerdict::Fail } else { TrialVerdict::Pass };
    }
    if *verdict == TrialVerdict::NoEffect && found.without_effect { TrialVerdict::Pass } else { *verdict }
}

/// Removes the warnings that a run has left something out, if a neighbour has not.
/// After a fix, the saved fault often precedes the only answer.
fn drop_covered_warnings(run: &mut Summary, neighbour: &Summary) {
    let is_covered = |kind: &WarningKind| {
        kind.topic == WarningTopic::LeftOut && !neighbour.warning_kinds.values().any(|other| other == kind)
    };
    run.warnings.retain(|text| !run.warning_kinds.get(text).is_some_and(is_covered));
}

fn draw_longest(stream: &mut Stream) -> Span {
    Span::from_nanos(MAX_RANDOM_SPAN.as_nanos() >> stream.below(MAX_HALVINGS + 1))
}

/// Draws how many tries fail before one with a chance of one in `odds` succeeds.
fn draw_small(stream: &mut Stream, odds: u64) -> usize {
    std::iter::repeat_with(|| stream.below(odds)).take_while(|draw| *draw > 0).count()
}

/// Returns whether a fault wipes a disk or never ends.
/// Even a correct node then depends on what was replicated before, so only pauses are safe.
fn has_lasting_damage(scenario: &Scenario) -> bool {
    scenario
        .faults
        .iter()
        .any(|fault| fault.lasts == Some(Span::FOREVER) || matches!(fault.fault, FaultKind::Wipe(_)))
}

/// Returns the indices of the faults that may begin at another time. A stall has its own random times.
fn list_movable_faults(scenario: &Scenario) -> Vec<usize> {
    if has_lasting_damage(scenario) {
        return Vec::new();
    }
    let is_movable =
        |index: &usize| !matches!(scenario.faults[*index].fault, FaultKind::Stall(_) | FaultKind::Join(_));
    (0..scenario.faults.len()).filter(is_movable).collect()
}

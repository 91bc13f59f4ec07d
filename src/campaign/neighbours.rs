//! Searches the neighbourhood of a saved failure: the same requests and faults, with other timing and other
//! random draws.
//!
//! The faults first go to [their steps](anchored), and get [longer](lengths). Then the search adds pauses, to
//! find out how much time the program needs now, and alternates between moving one fault to something that
//! the program does, and drawing all timing at random. The order of the neighbours depends on no clock and no
//! number of threads. Only for a system whose file has no anchors, real time decides by default how many of
//! them are run.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use rumormill_core::internal::{AnchoredFault, FoundRun, WarningKind, WarningTopic, identify_failure};

use crate::base::hash::{IndexMap, IndexSet, stable_hash};
use crate::base::rng::{Key, Stream};
use crate::base::thread_pool::run_in_order;
use crate::base::time::{Span, Time};
use crate::report::warnings::list_relevant;
use crate::results::progress::{ProgressBar, ProgressOutput, now};
use crate::results::tally::{RunOutcome, Tally};
use crate::run::{Protocol, Summary};
use crate::scenario::Scenario;
use crate::sim::InjectionPoint;
use crate::sim::fault::{Fault, FaultKind};
use crate::test_mode::extend_in_tests;
use crate::workload::Verdict;

mod anchored;
mod later_load;
mod lengths;
mod moves;
mod pauses;
mod trial;

use anchored::Reach;
pub(crate) use lengths::list_found_lengths;
use moves::{Moments, list_places, move_fault, with_longer_waits};
use pauses::Step;
pub(crate) use trial::{AnsweredRun, Finding, Trial};

/// Least and greatest default number of neighbours.
/// Long runs get fewer: they cost more, and each meets more faults.
const DEFAULT_COUNTS: (u64, u64) = (30, 200);
/// Number of events that all neighbours of a program's failure have together, by default.
const EVENTS_OF_PROGRAMS: u64 = 300_000;
/// The same for nodes in Rust.
const EVENTS_OF_RUST_NODES: u64 = 30_000_000;

/// The share of these events, and the fewest and most runs, with which another value of a setting is tested.
const SETTING_EVENTS_DIVISOR: u64 = 10;
const SETTING_COUNTS: (u64, u64) = (4, 200);
/// The most runs for a setting of a program, each of which costs a start.
const MAX_SETTING_RUNS_OF_PROGRAMS: u64 = 16;

/// A neighbour may have this many times as many events as its file allows, because it may take longer.
pub(crate) const EVENTS_FACTOR: u64 = 10;

/// Real time after which no further neighbour of a system begins by default, and the number that are run in
/// any case. These include moves, pauses and random timing.
const TIME_FOR_SYSTEM: Duration = Duration::from_secs(50);
const MIN_RUNS_OF_SYSTEM: u64 = 20;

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

/// Maximum number of faults, and of deviations, that are moved one by one.
/// Each needs a run that shows where it can go.
const MAX_MOVED: usize = 6;
/// Number of neighbours that are made before any of them runs.
const BATCH_LEN: usize = 8;

/// The state of the search around one saved failure.
pub(crate) struct Search<'a> {
    protocol: &'a dyn Protocol,
    jobs: usize,
    /// The first of the runs that show the most.
    pub(crate) best: Trial,
    /// Number of runs besides that of the file, including those that only show where a fault can go.
    pub(crate) run_count: u64,
    /// The neighbours, with their warnings about the nodes that the run of the file lacks.
    pub(crate) tally: Tally,
    /// The types of a system's own requests that have succeeded in any run.
    pub(crate) served_types: IndexSet<String>,
    /// Whether the limit on runs has left a step untried at which a fault may now belong.
    pub(crate) has_untried_steps: bool,
    found: FoundRun,
    /// The identity of the only failure that counts. With `None`, any does.
    sought: Option<String>,
    known_warnings: Vec<WarningKind>,
    max_runs: u64,
    deadline: Option<Instant>,
    /// Number of runs that are made even after the deadline.
    min_runs: u64,
    progress: Option<ProgressBar>,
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
        found: FoundRun,
        sought: Option<String>,
    ) -> Search<'a> {
        first.finding = weigh(&first, &found, sought.as_deref());
        Search {
            protocol,
            jobs: 1,
            found,
            sought,
            known_warnings: list_relevant(&first.summary).iter().map(|warning| warning.kind).collect(),
            served_types: first.summary.programs.served_types.iter().cloned().collect(),
            known: IndexSet::from_iter([stable_hash(&first.scenario)]),
            best: first,
            run_count: 0,
            has_untried_steps: false,
            tally: Tally::default(),
            max_runs: 0,
            deadline: None,
            min_runs: 0,
            progress: None,
            fault_times: IndexMap::default(),
            points: IndexMap::default(),
        }
    }

    /// Runs about `wanted_runs` neighbours of a run whose scenario lists its requests and faults, until one
    /// fails. The steps of its anchors may need more.
    pub(crate) fn run(
        protocol: &'a dyn Protocol,
        saved: Trial,
        anchors: Option<Vec<AnchoredFault>>,
        found: FoundRun,
        wanted_runs: Option<u64>,
        jobs: usize,
        output: ProgressOutput,
    ) -> Search<'a> {
        let is_timed = wanted_runs.is_none() && saved.scenario.system.is_some() && anchors.is_none();
        let time_limit = is_timed.then_some(TIME_FOR_SYSTEM);
        let affordable = count_affordable_runs(&saved);
        let usual_runs = wanted_runs.unwrap_or(affordable.clamp(DEFAULT_COUNTS.0, DEFAULT_COUNTS.1));
        let reach = if saved.scenario.system.is_some() { Reach::AllSteps } else { Reach::NearSteps };
        let uses_anchors = anchors.is_some() && usual_runs > 0;
        let max_runs = match reach {
            Reach::AllSteps if uses_anchors => wanted_runs.unwrap_or(0).max(MAX_ANCHORED_RUNS),
            Reach::AllSteps | Reach::NearSteps => usual_runs,
        };

        let mut search = Search {
            jobs,
            max_runs,
            deadline: time_limit.map(|limit| now() + extend_in_tests(limit)),
            min_runs: MIN_RUNS_OF_SYSTEM,
            progress: Some(ProgressBar::with_limits(output, "runs", Some(max_runs), 0, time_limit)),
            ..Search::new(protocol, saved.clone(), found, None)
        };

        if uses_anchors && let Some(anchors) = anchors {
            let has_aimed_all = search.try_anchors(&saved.scenario, anchors, reach);
            let further_runs = match reach {
                Reach::AllSteps if has_aimed_all => MIN_RUNS_OF_SYSTEM,
                Reach::AllSteps => UNANCHORED_RUNS,
                Reach::NearSteps => usual_runs,
            };
            search.max_runs = wanted_runs.unwrap_or(search.run_count + further_runs).max(search.run_count);
        }

        if wanted_runs.is_none() {
            search.max_runs += lengths::list_longer(&saved.scenario, &search.found.lengths).len() as u64;
        }

        search.try_neighbours(saved);
        search.try_later_load();
        search.progress = None;
        search
    }

    /// Returns whether a run, or one of a few neighbours, has the failure with this identity.
    /// The search ends at the deadline, and `false` then proves nothing.
    pub(crate) fn finds(
        protocol: &'a dyn Protocol,
        first: Trial,
        anchors: &[AnchoredFault],
        found: &FoundRun,
        identity: String,
        deadline: Option<Instant>,
    ) -> bool {
        let affordable = count_affordable_runs(&first) / SETTING_EVENTS_DIVISOR;
        let most =
            if first.scenario.program.is_some() { MAX_SETTING_RUNS_OF_PROGRAMS } else { SETTING_COUNTS.1 };
        let mut search = Search::new(protocol, first.clone(), found.clone(), Some(identity));
        search.max_runs = affordable.clamp(SETTING_COUNTS.0, most);
        search.deadline = deadline;

        search.try_anchors(&first.scenario, anchors.to_vec(), Reach::NearSteps);
        search.try_neighbours(first);
        search.best.finding == Finding::Fail
    }

    /// Returns the number of runs that were planned, if real time has ended the search before them.
    pub(crate) fn find_unreached_count(&self) -> Option<u64> {
        (self.is_over() && self.best.finding != Finding::Fail && self.run_count < self.max_runs)
            .then_some(self.max_runs)
    }

    fn is_over(&self) -> bool {
        self.best.finding == Finding::Fail || self.run_count >= self.max_runs || self.is_late()
    }

    fn is_late(&self) -> bool {
        self.run_count >= self.min_runs && self.deadline.is_some_and(|deadline| now() >= deadline)
    }

    fn try_neighbours(&mut self, saved: Trial) {
        self.try_all(lengths::list_longer(&saved.scenario, &self.found.lengths));
        if self.is_over() {
            return;
        }

        // A system has booted before the scenario begins, so it rarely needs pauses.
        // More often its fault has missed the step.
        if saved.scenario.system.is_some() && self.max_runs > FIRST_MOVES {
            let base = with_longer_waits(saved.scenario.clone(), saved.last_answer_at + EXTRA_TIME);
            let moved = (0..FIRST_MOVES).filter_map(|number| self.move_one(&base, number)).collect();
            self.try_all(moved);
        }

        let after_starts = |millis| {
            pauses::insert(&saved.scenario, |step| {
                Span::from_millis(if step == Step::Start { millis } else { 0 })
            })
        };
        let started = self.try_all(START_PAUSES_MS.map(after_starts).into());
        let saved_pace = saved.pace;
        let Trial { scenario: started, last_answer_at, .. } =
            started.filter(|trial| trial.pace > saved.pace).unwrap_or(saved);
        let after_steps = |millis| pauses::insert(&started, |_| Span::from_millis(millis));
        let Some(spaced) = self.try_all(STEP_PAUSES_MS.map(after_steps).into()) else { return };

        // A slower program may have missed the faults, however long they were.
        if spaced.pace > saved_pace {
            self.try_all(lengths::list_longer(&spaced.scenario, &self.found.lengths));
        }

        // Most bugs need each step to end before the next. A race needs requests that still overlap.
        let bases = [spaced.scenario, with_longer_waits(started, last_answer_at + EXTRA_TIME)];
        // Each number gives a neighbour, or one that is already known.
        let mut numbers = 0..2 * self.max_runs;
        while !self.is_over() && !numbers.is_empty() {
            let mut batch = Vec::new();
            while batch.len() < BATCH_LEN
                && !self.is_late()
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

    /// Gives the judge of Rust nodes more requests, if no run so far has had a verdict.
    fn try_later_load(&mut self) {
        let Trial { scenario, summary, .. } = &self.best;
        if summary.verdict != Verdict::Unknown || scenario.program.is_some() || self.max_runs == 0 {
            return;
        }
        let Some(longer) = later_load::append(self.protocol, scenario) else { return };

        // A drawn request may repeat a value that must be unique, so a failure would prove nothing.
        let trial = Trial::run(self.protocol, longer);
        if trial.summary.verdict == Verdict::Pass {
            self.count(&trial);
        }
    }

    /// Runs the scenarios that are new, until the search is over. Returns the first one with the best pace.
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
            if fastest.as_ref().is_none_or(|fastest| trial.pace > fastest.pace) {
                fastest = Some(trial);
            }
            if self.is_over() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        fastest
    }

    /// Adds what a neighbour has shown.
    fn count(&mut self, trial: &Trial) {
        self.run_count += 1;
        if let Some(progress) = &mut self.progress {
            progress.set_total(self.max_runs);
            progress.show(self.run_count.min(self.max_runs), None);
        }

        // Many neighbours have faults without effect, or few answers. That says nothing about the nodes.
        let mut outcome = RunOutcome::new(&trial.scenario, &trial.summary);
        outcome.warnings.retain(|warning| {
            warning.kind.topic == WarningTopic::Nodes && !self.known_warnings.contains(&warning.kind)
        });

        self.tally.add(&outcome);
        self.served_types.extend(trial.summary.programs.served_types.iter().cloned());
        let finding = weigh(trial, &self.found, self.sought.as_deref());
        if finding > self.best.finding {
            self.best = Trial { finding, ..trial.clone() };
        } else if finding == Finding::Pass {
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
            let mut moments = Moments::default();
            let fault = without.faults.remove(index);
            self.run_count += 1;
            self.protocol.run(&without, None, Some(&mut moments));
            moments.times_for(base, &fault)
        })
    }

    /// Moves each deviation to a message or an input that occurs after the earlier ones. `rank` returns how
    /// many nearer places a deviation skips. One without any place is removed, unless it is the first.
    fn place_deviations(&mut self, mut scenario: Scenario, mut rank: impl FnMut(usize) -> usize) -> Scenario {
        if scenario.deviations.is_empty() || scenario.deviations.len() > MAX_MOVED {
            return scenario;
        }

        let mut saved = std::mem::take(&mut scenario.deviations);
        saved.sort_by_key(|deviation| deviation.injection_point().at);
        let mut window = Time::ZERO..Time::ZERO;
        pauses::extend_storm(&mut scenario, |end| {
            window.end = end + EXTRA_TIME;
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

        if scenario.deviations.is_empty() {
            scenario.deviations = saved;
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

        self.place_deviations(scenario, |_| draw_small(stream, 2))
    }
}

/// Returns the number of runs like this one that the default number of events pays for.
fn count_affordable_runs(trial: &Trial) -> u64 {
    let events = if trial.scenario.program.is_some() { EVENTS_OF_PROGRAMS } else { EVENTS_OF_RUST_NODES };
    events / trial.summary.counters.events.max(1)
}

/// Returns what a run shows about a failure. `sought` is its identity, if no other failure counts.
fn weigh(trial: &Trial, found: &FoundRun, sought: Option<&str>) -> Finding {
    let Trial { scenario, summary, finding, .. } = trial;
    if let Some(identity) = sought {
        // A missed bound, or the lack of a verdict, can be shrunk, too.
        let is_excused = summary.verdict == Verdict::Fail && *finding != Finding::Fail;
        let has_failure = identify_failure(scenario, summary).as_deref() == Some(identity) && !is_excused;
        return if has_failure { Finding::Fail } else { Finding::Pass };
    }
    if *finding == Finding::NoEffect && found.without_effect { Finding::Pass } else { *finding }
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

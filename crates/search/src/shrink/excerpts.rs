//! Looks for an excerpt of a costly run that has the same failure, before the shrinker begins.
//!
//! The shrinker needs hundreds of runs of the whole length, and in a cluster with elections each removal
//! changes all that follows. An excerpt has a few of the faults, the requests around them and another seed.
//! It fails only by chance, but it is so short that hundreds can be tried. This was tuned on
//! `benches/trials/hosts-raft`.

use std::cmp::Reverse;
use std::ops::Range;

use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::Fault;

use super::clues::Clues;
use super::reason::Symptom;
use super::times::{end_of, load_start, map_times, storm_end};
use crate::judging::Summary;
use crate::judging::fault_effects::{FaultEffect, fault_effects};
use crate::protocol::Protocol;

/// The number of faults that the shrinker handles well by itself.
const FEW_FAULTS: usize = 4;

/// The number of events up to which a run is cheap enough for the shrinker, whatever faults it has.
const FEW_EVENTS: u64 = 2_000;

/// The number of candidates in a row without the failure, after which the search gives up.
const MAX_MISSES: u64 = 300;

/// The times that an excerpt may keep before and after each fault and each cited request, in milliseconds.
const MARGINS_MILLIS: [u64; 4] = [250, 500, 1_000, 2_000];

/// A failing run, with what may have led to its violation.
struct Source {
    scenario: Scenario,
    event_count: u64,
    /// The faults that have taken effect before the violation, in the order of their times.
    faults: Vec<Fault>,
    /// The times of the cited requests and of the violation.
    moments: Vec<Time>,
    load: Range<Time>,
}

/// A way to draw candidates.
#[derive(Clone, Copy)]
enum Method {
    /// Keeps this many faults, and only the time around them.
    Excerpt(usize),
    /// Removes some faults, and changes nothing before them.
    Removal,
}

/// Returns a scenario with fewer faults that fails like this explicit one, and the summary of its run.
/// `keep_going` is asked before each run.
pub(crate) fn find_excerpt(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
    key: Key,
    keep_going: &dyn Fn() -> bool,
) -> Option<(Scenario, Summary)> {
    if summary.counters.events <= FEW_EVENTS {
        return None;
    }

    let symptom = Symptom::of(scenario, summary)?;
    let stream = &mut key.stream();
    let mut source = Source::new(protocol, scenario, summary)?;
    let mut best = None;
    while source.faults.len() > FEW_FAULTS
        && let Some((smaller, summary)) = source.find_smaller(protocol, &symptom, stream, keep_going)
    {
        source = Source::new(protocol, &smaller, &summary)?;
        best = Some((smaller, summary));
    }
    best
}

impl Source {
    /// Returns `None` if the load of the scenario has no end.
    fn new(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> Option<Source> {
        let load = load_start(scenario)..storm_end(scenario)?;
        let operations = scenario.operations.as_deref()?;
        let clues = Clues::from_run(protocol, summary, |index| (index < operations.len()).then_some(index));
        let violation = clues.certain_at.unwrap_or(Time::MAX);

        let mut faults = Vec::new();
        for (fault, effect) in scenario.faults.iter().zip(fault_effects(summary, scenario)) {
            if effect == FaultEffect::TookEffect && fault.at <= violation {
                faults.push(fault.clone());
            }
        }
        faults.sort_by_key(|fault| fault.at);

        let mut moments: Vec<Time> = clues.operations.iter().map(|index| operations[*index].at).collect();
        moments.push(violation.min(load.end));
        Some(Source {
            scenario: scenario.clone(),
            event_count: summary.counters.events,
            faults,
            moments,
            load,
        })
    }

    /// Returns the first candidate that fails. All methods get equally many events, so those that remove the
    /// most come first, and are tried most often.
    fn find_smaller(
        &self,
        protocol: &dyn Protocol,
        symptom: &Symptom,
        stream: &mut Stream,
        keep_going: &dyn Fn() -> bool,
    ) -> Option<(Scenario, Summary)> {
        let mut methods = self.list_methods();
        for _ in (0..MAX_MISSES).take_while(|_| keep_going()) {
            let (method, event_count) = methods.iter_mut().min_by_key(|(_, event_count)| *event_count)?;
            let candidate = match *method {
                Method::Excerpt(fault_count) => self.draw_excerpt(fault_count, stream),
                Method::Removal => self.draw_removal(stream),
            };

            let summary = symptom.run(protocol, &candidate);
            if symptom.is_shown_by(&candidate, &summary) {
                return Some((candidate, summary));
            }
            *event_count += summary.counters.events;
        }
        None
    }

    /// Returns the methods, each with an estimate of the events of one candidate.
    fn list_methods(&self) -> Vec<(Method, u64)> {
        let total = self.faults.len();
        let counts = (0..).map(|exponent| 1 << exponent).take_while(|count| *count < total);
        let to_events = |count: usize| self.event_count * count as u64 / total as u64;
        let mut methods: Vec<_> = counts.map(|count| (Method::Excerpt(count), to_events(count))).collect();
        methods.push((Method::Removal, self.event_count));
        methods
    }

    /// Draws the run without up to half of its faults, which follow each other.
    fn draw_removal(&self, stream: &mut Stream) -> Scenario {
        let mut faults = self.faults.clone();
        let count = (faults.len() / 2) >> stream.below(u64::from(faults.len().ilog2()));
        let start = stream.below((faults.len() - count + 1) as u64) as usize;
        faults.drain(start..start + count);
        Scenario { faults, ..self.scenario.clone() }
    }

    /// Draws a run with up to so many faults and a new seed. It keeps only the periods around these faults
    /// and the cited requests, and removes the time between them.
    fn draw_excerpt(&self, fault_count: usize, stream: &mut Stream) -> Scenario {
        let faults = self.draw_faults(fault_count, stream);
        let periods = self.draw_periods(&faults, stream);

        // A deviation names its message by a time, which an excerpt does not keep.
        let seed = stream.below(1 << 32);
        let mut excerpt = Scenario { seed, faults, deviations: Vec::new(), ..self.scenario.clone() };
        let operations = excerpt.operations.get_or_insert_default();
        operations.retain(|operation| periods.iter().any(|period| period.contains(&operation.at)));

        // A new time is the start of the load, plus all kept time before the old one.
        map_times(&excerpt, |time| {
            let kept_lengths = periods.iter().map(|period| time.min(period.end).since(period.start));
            kept_lengths.fold(time.min(self.load.start), |sum, length| sum + length)
        })
    }

    /// Draws up to `count` faults, preferably late ones: some that follow each other, some of one kind, or
    /// the longest ones.
    fn draw_faults(&self, count: usize, stream: &mut Stream) -> Vec<Fault> {
        // They are chosen from the last `count` faults, or from twice as many, and so on up to all.
        let total = self.faults.len();
        let doublings = stream.below(u64::from((total / count).ilog2()) + 2);
        let mut faults = self.faults[total.saturating_sub(count << doublings)..].to_vec();

        // Each method moves its choice to the front.
        match stream.below(3) {
            0 => {
                let start = stream.below((faults.len() - count + 1) as u64) as usize;
                faults.drain(..start);
            }
            1 => {
                let kind = faults[stream.below(faults.len() as u64) as usize].fault.name();
                faults.retain(|fault| fault.fault.name() == kind);
                stream.shuffle(&mut faults);
            }
            _ => faults.sort_by_key(|fault| Reverse(fault.lasts.unwrap_or(Span::FOREVER))),
        }

        faults.truncate(count);
        faults.sort_by_key(|fault| fault.at);
        faults
    }

    /// Draws the parts of the load that an excerpt with these faults keeps, in order and without overlaps.
    fn draw_periods(&self, faults: &[Fault], stream: &mut Stream) -> Vec<Range<Time>> {
        let margin = Span::from_millis(stream.pick_one(&MARGINS_MILLIS));
        let mut causes: Vec<_> =
            faults.iter().map(|fault| fault.at..end_of(fault).unwrap_or(fault.at)).collect();
        causes.extend(self.moments.iter().map(|moment| *moment..*moment));
        causes.sort_by_key(|cause| cause.start);

        let mut periods: Vec<Range<Time>> = Vec::new();
        for cause in causes {
            let start = Time::from_nanos(cause.start.as_nanos().saturating_sub(margin.as_nanos()));
            let end = self.load.end.min(cause.end + margin);
            match periods.last_mut() {
                Some(last) if start <= last.end => last.end = last.end.max(end),
                Some(_) | None => periods.push(start.max(self.load.start)..end),
            }
        }
        periods
    }
}

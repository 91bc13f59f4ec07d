//! Finds the time at which the failure of a run became inevitable.
//!
//! The search repeats the run many times, switching to another seed at a given instant, and counts how often
//! the run still fails in the same way. Operations and faults do not change, because they are drawn before
//! the run. The caller provides the function that repeats a run.

use std::cmp::Reverse;
use std::sync::atomic::AtomicBool;

use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_node::rng::{Key, Reseed};
use rumormill_node::time::Time;

mod samples;

use samples::with_threads;

/// How many runs the search may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchBudget {
    /// Number of repeated runs for each instant.
    pub samples: u32,
    /// Number of evenly spaced instants that are tested before the search for the decisive one.
    pub grid: u32,
    /// Number of threads.
    pub jobs: usize,
}

/// The result of a rerun with another seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplayOutcome {
    /// The repeated run fails in the same way as the original run.
    Same,
    /// The repeated run fails for another reason.
    Other,
    /// The repeated run passes.
    Passes,
}

/// The failure rate of reruns that are reseeded at a given instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Point {
    /// The first instant whose random decisions change, or [`Time::MAX`] if none do.
    pub from: Time,
    /// Number of runs that fail in the same way as the original run.
    pub same: u32,
    /// Number of runs that fail for another reason.
    pub other: u32,
    /// Number of runs.
    pub samples: u32,
}

impl Point {
    /// Returns the share of runs that fail in the same way as the original run.
    pub fn share(&self) -> f64 {
        f64::from(self.same) / f64::from(self.samples)
    }
}

/// The time at which the failure became inevitable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PointOfNoReturn {
    /// From the start: the run fails with more than three quarters of all seeds.
    FromTheStart,
    /// At one instant. The two points are consecutive instants: reruns reseeded at the first often pass, and
    /// at the second rarely.
    At(Point, Point),
    /// Between two instants. Reruns that are reseeded at the first point often pass; those reseeded at the
    /// second point rarely pass.
    Between(Point, Point),
    /// Gradually, between two instants. No short interval accounts for half of the increase in failing runs.
    Gradually(Point, Point),
}

/// The probability of failure over the course of the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Curve {
    /// The points in order of time. At the last one, no random decision changes.
    pub points: Vec<Point>,
    /// The time at which the failure became inevitable.
    pub decided: PointOfNoReturn,
}

/// The instants at which events happened, each listed once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Instants(Vec<Time>);

impl Observer for Instants {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        if self.0.last() != Some(&time) && !event.is_annotation() {
            self.0.push(time);
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}

impl Instants {
    /// Returns the instant that is `steps` instants after `time`, or before it if `steps` is negative.
    /// Stays within the run.
    pub fn step_from(&self, time: Time, steps: isize) -> Time {
        let index = self.index_of(time);
        let last = self.0.len().saturating_sub(1);
        self.0.get(index.saturating_add_signed(steps).min(last)).copied().unwrap_or_default()
    }

    /// Returns the index of the first instant that is not before `time`.
    fn index_of(&self, time: Time) -> usize {
        self.0.partition_point(|instant| *instant < time)
    }

    /// Returns the time at which to reseed so that all instants before `index` stay unchanged.
    fn reseed_time(&self, index: usize) -> Time {
        if index == 0 { Time::ZERO } else { self.0.get(index).copied().unwrap_or(Time::MAX) }
    }
}

/// Finds the time at which the failure of a run became inevitable.
///
/// `instants` are the times of the run's events. `replay` repeats the run with another seed from a given time
/// on. `on_point` is called for every measured point. The result depends only on `seed` and `budget`, not on
/// the number of threads.
///
/// Once `stop` is set, no new run begins and the result is `None`.
/// `on_point` has then received all measured points.
pub fn why(
    seed: u64,
    instants: &Instants,
    budget: SearchBudget,
    stop: &AtomicBool,
    replay: impl Fn(Reseed) -> ReplayOutcome + Sync,
    on_point: impl FnMut(&Point),
) -> Option<Curve> {
    why_on_threads(seed, instants, budget, stop, || &replay, on_point)
}

/// Like [`why`], but `new_replay` creates one replay function per thread, which can cache state between its
/// runs.
pub fn why_on_threads<F: FnMut(Reseed) -> ReplayOutcome>(
    seed: u64,
    instants: &Instants,
    budget: SearchBudget,
    stop: &AtomicBool,
    new_replay: impl Fn() -> F + Sync,
    on_point: impl FnMut(&Point),
) -> Option<Curve> {
    let jobs = budget.jobs.clamp(1, budget.samples.max(1) as usize);
    with_threads(jobs, new_replay, |pool, mut replay| {
        let measure = |from| {
            let seeds = derive_seeds(seed, from).take(budget.samples as usize);
            let outcomes = pool.run_all(seeds.map(|seed| Reseed { from, seed }), stop, &mut replay)?;
            let count = |kind| outcomes.iter().filter(|outcome| **outcome == kind).count() as u32;
            let same = count(ReplayOutcome::Same);
            let other = count(ReplayOutcome::Other);
            Some(Point { from, same, other, samples: budget.samples })
        };
        search(instants, budget, measure, on_point)
    })
}

/// Derives the seeds for the reruns that are reseeded at `from`.
fn derive_seeds(seed: u64, from: Time) -> impl Iterator<Item = u64> {
    let key = Key::new(seed, "why").with(from.as_nanos());
    (0..).map(move |sample: u64| key.with(sample).stream().next_word())
}

/// Measures the failure rate on a grid of instants, then bisects the interval in which it rises most.
/// Returns `None` as soon as `measure` does, which means that the search was stopped.
fn search(
    instants: &Instants,
    budget: SearchBudget,
    mut measure: impl FnMut(Time) -> Option<Point>,
    mut on_point: impl FnMut(&Point),
) -> Option<Curve> {
    let SearchBudget { samples, grid, .. } = budget;
    let mut measure_at = |index: usize| {
        let point = measure(instants.reseed_time(index))?;
        on_point(&point);
        Some(IndexedPoint { index, point })
    };

    let mut points: Vec<IndexedPoint> = Vec::new();
    for index in list_grid_indices(instants, grid) {
        points.push(measure_at(index)?);
        // If the run fails with nearly any seed from the start, later instants need not be measured.
        if fails_anyway(points[0].point) {
            break;
        }
    }

    // The last point needs no runs: with a new seed only after the end, every rerun fails like the original.
    let point = Point { from: Time::MAX, same: samples, other: 0, samples };
    points.push(IndexedPoint { index: instants.0.len(), point });

    let first = points[0].point;
    let decided = if fails_anyway(first) {
        PointOfNoReturn::FromTheStart
    } else {
        let total_rise = samples - first.same;
        bisect_steepest_step(&mut points, total_rise, measure_at)?
    };

    points.sort_by_key(|indexed| indexed.index);
    Some(Curve { points: points.into_iter().map(|indexed| indexed.point).collect(), decided })
}

/// A point, with the index of its instant.
#[derive(Clone, Copy)]
struct IndexedPoint {
    index: usize,
    point: Point,
}

/// Returns the indices of up to `grid` instants that are evenly spaced in time, beginning with the first.
fn list_grid_indices(instants: &Instants, grid: u32) -> Vec<usize> {
    let end_nanos = instants.0.last().map_or(0, |last| last.as_nanos());
    let mut indices = vec![0];
    for step in 1..grid {
        let nanos = u128::from(end_nanos) * u128::from(step) / u128::from(grid);
        indices.push(instants.index_of(Time::from_nanos(nanos as u64)));
    }

    indices.retain(|index| *index < instants.0.len());
    indices.dedup();
    indices
}

/// Returns whether over three quarters of the reruns fail although every random decision is replaced.
/// Any step of the curve would then be noise. Also returns `true` if there are no reruns.
fn fails_anyway(start: Point) -> bool {
    4 * u64::from(start.same) > 3 * u64::from(start.samples) || start.samples == 0
}

/// Returns how many more reruns fail at the later point.
fn rise_between(earlier: IndexedPoint, later: IndexedPoint) -> u32 {
    later.point.same.saturating_sub(earlier.point.same)
}

/// Finds the neighbouring points between which failures rise most, and bisects that interval while one half
/// still has 50 % of `total_rise`.
///
/// If no interval has that much to begin with, the rise is gradual. Newly measured points are appended to
/// `points`. Returns `None` if the search was stopped.
fn bisect_steepest_step(
    points: &mut Vec<IndexedPoint>,
    total_rise: u32,
    mut measure: impl FnMut(usize) -> Option<IndexedPoint>,
) -> Option<PointOfNoReturn> {
    // Of equally steep steps, the first is taken.
    let steepest = points.windows(2).min_by_key(|pair| Reverse(rise_between(pair[0], pair[1])));
    let steepest = steepest.expect("there is a first point and a last");
    let mut low = steepest[0];
    let mut high = steepest[1];
    if 2 * rise_between(low, high) < total_rise {
        return Some(gradual_range(points, total_rise));
    }

    while high.index - low.index > 1 {
        let middle = measure(low.index.midpoint(high.index))?;
        points.push(middle);

        let rise_before = rise_between(low, middle);
        let rise_after = rise_between(middle, high);
        if 2 * rise_before.max(rise_after) < total_rise {
            break;
        } else if rise_after >= rise_before {
            low = middle;
        } else {
            high = middle;
        }
    }

    if high.index - low.index == 1 {
        Some(PointOfNoReturn::At(low.point, high.point))
    } else {
        Some(PointOfNoReturn::Between(low.point, high.point))
    }
}

/// Returns the period in which failure becomes likely, given that failing samples grow by `rise` in all.
///
/// The period ends at the first point that has three quarters of the rise. It begins at the last earlier
/// point that has at most one quarter.
fn gradual_range(points: &[IndexedPoint], rise: u32) -> PointOfNoReturn {
    let first = points[0];
    let high = points.iter().find(|later| 4 * rise_between(first, **later) >= 3 * rise);
    let high = high.expect("the last point has the full rise").point;

    let mut low = first.point;
    for earlier in points.iter().take_while(|earlier| earlier.point.from < high.from) {
        if 4 * rise_between(first, *earlier) <= rise {
            low = earlier.point;
        }
    }
    PointOfNoReturn::Gradually(low, high)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;

    fn at_secs(secs: u64) -> Time {
        Time::from_nanos(secs * 1_000_000_000)
    }

    /// Returns the curve of a run of 100 s that fails with this probability in percent.
    fn curve(chance: impl Fn(Time) -> u64 + Sync, jobs: usize) -> Curve {
        let instants = Instants((0..100).map(at_secs).collect());
        let budget = SearchBudget { samples: 40, grid: 10, jobs };
        let replay = |Reseed { from, seed }| {
            if seed % 100 < chance(from) { ReplayOutcome::Same } else { ReplayOutcome::Passes }
        };
        why(1, &instants, budget, &AtomicBool::new(false), replay, |_| {}).unwrap()
    }

    #[test]
    fn the_instant_that_decides_is_found() {
        let curve = curve(|from| if from > at_secs(37) { 100 } else { 30 }, 1);
        let PointOfNoReturn::At(low, high) = curve.decided else { panic!("{curve:?}") };
        assert_eq!((low.from, high.from), (at_secs(37), at_secs(38)));
        assert!(curve.points.is_sorted_by_key(|point| point.from), "{curve:?}");
    }

    #[test]
    fn a_deterministic_failure_is_decided_from_the_start() {
        let curve = curve(|_| 100, 1);
        assert_eq!(curve.decided, PointOfNoReturn::FromTheStart);
        assert_eq!(curve.points.len(), 2, "the start decides, so no run begins later");
    }

    #[test]
    fn a_few_lucky_runs_make_no_instant_decisive() {
        let curve = curve(|from| if from == Time::ZERO { 92 } else { 100 }, 1);
        assert!(curve.points[0].same < 40 && curve.decided == PointOfNoReturn::FromTheStart, "{curve:?}");
    }

    #[test]
    fn a_gradual_increase_has_no_decisive_instant() {
        let curve = curve(|from| from.as_nanos() / 1_000_000_000, 1);
        let PointOfNoReturn::Gradually(low, high) = curve.decided else { panic!("{curve:?}") };
        assert!(low.from < at_secs(40) && high.from > at_secs(60), "{curve:?}");
    }

    #[test]
    fn the_result_does_not_depend_on_the_number_of_threads() {
        let with_jobs = |jobs| curve(|from| if from > at_secs(70) { 90 } else { 10 }, jobs);
        assert_eq!(with_jobs(1), with_jobs(5));
    }

    #[test]
    fn a_stopped_search_has_reported_the_measured_points() {
        let instants = Instants((0..100).map(at_secs).collect());
        let budget = SearchBudget { samples: 40, grid: 10, jobs: 2 };
        let stop = AtomicBool::new(false);
        let mut measured = Vec::new();
        let on_point = |point: &Point| {
            measured.push(point.from);
            stop.store(measured.len() == 3, Ordering::Relaxed);
        };
        let result = why(1, &instants, budget, &stop, |_| ReplayOutcome::Passes, on_point);
        assert_eq!((result, measured), (None, vec![at_secs(0), at_secs(10), at_secs(20)]));
    }

    #[test]
    fn neighbouring_instants_stay_within_the_run() {
        let instants = Instants((0..10).map(at_secs).collect());
        let neighbours = (instants.step_from(at_secs(5), -2), instants.step_from(at_secs(5), 2));
        assert_eq!(neighbours, (at_secs(3), at_secs(7)));
        let neighbours = (instants.step_from(at_secs(1), -2), instants.step_from(Time::MAX, 2));
        assert_eq!(neighbours, (at_secs(0), at_secs(9)));
    }
}

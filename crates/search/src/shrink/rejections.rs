//! Remembers the rejected candidates of a system, so that none is tried again in a shorter form.
//!
//! Several passes lead to nearly the same candidate, such as a fault of 1 ms, and each round removes the last
//! fault again. Other nodes try these all the same: their runs need no boot, and a few succeed by chance.

use std::sync::Arc;

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::script::AnchoredFault;

use super::aims::Candidate;
use super::times::{MILLISECOND, load_start, map_times, start_times, storm_end};

/// The rejected candidates of one search.
#[derive(Clone, Debug, Default)]
pub(super) struct Rejections(Vec<Arc<Outline>>);

/// What a candidate would gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gain {
    /// It has fewer entries. Once a fault is shorter, the failure may need fewer, so that is worth a new run.
    Entries,
    /// It has simpler times or settings.
    Settings,
}

/// The entries of a candidate, and its times.
#[derive(Debug)]
struct Outline {
    /// The key of the candidate without any of its times.
    key: u64,
    /// When each request and fault begins.
    /// A fault may have to meet a timer, so only without faults do they count from the first request.
    offsets: Vec<Span>,
    /// The time before the first of them, and the time after the last has begun.
    margins: [Span; 2],
    fault_lengths: Vec<Span>,
}

impl Rejections {
    pub(super) fn add(&mut self, candidate: &Candidate) {
        if let Some(outline) = Outline::of(candidate) {
            self.0.push(Arc::new(outline));
        }
    }

    /// Returns whether a candidate is only a shorter or rounded form of a rejected one, and so needs no run.
    /// That is never so for a scenario without a system.
    pub(super) fn has_covered(&self, candidate: &Candidate, gain: Gain) -> bool {
        Outline::of(candidate).is_some_and(|new| self.0.iter().any(|rejected| new.is_within(rejected, gain)))
    }
}

impl Outline {
    /// Splits a candidate into its times and a key of everything else.
    /// Returns `None` unless the candidate has a system, a time limit, and a request or a fault.
    fn of(candidate: &Candidate) -> Option<Outline> {
        let Candidate { scenario, anchors } = candidate;
        if !scenario.traits.boots() {
            return None;
        }
        let starts = start_times(scenario);
        let first = *starts.iter().min()?;
        let last = *starts.iter().max()?;

        // A fault may have to meet a timer, so with faults the absolute times matter.
        let origin = if scenario.faults.is_empty() { first } else { Time::ZERO };
        let to_timeless = |anchor: &AnchoredFault| AnchoredFault { fault: Time::ZERO, ..anchor.clone() };
        let timeless = Candidate {
            scenario: map_times(scenario, |_| Time::ZERO),
            anchors: anchors.iter().map(to_timeless).collect(),
        };

        Some(Outline {
            key: timeless.to_key(),
            offsets: starts.iter().map(|start| start.since(origin)).collect(),
            margins: [first.since(load_start(scenario)), storm_end(scenario)?.since(last)],
            fault_lengths: scenario.faults.iter().filter_map(|fault| fault.lasts).collect(),
        })
    }

    /// Returns whether this candidate is a shorter or rounded form of a `rejected` one.
    ///
    /// Both must have the same entries, which begin at the same times apart from rounding, and this one must
    /// have no more idle time around them. Its faults may be shorter for `Gain::Settings`; for
    /// `Gain::Entries` they may only be rounded down.
    fn is_within(&self, rejected: &Outline, gain: Gain) -> bool {
        // A margin may be a millisecond wider, because the end of the storm is rounded up.
        let is_no_wider = |(new, old): (&Span, &Span)| *new <= *old + MILLISECOND;
        let is_no_longer = |(new, old): (&Span, &Span)| match gain {
            Gain::Entries => new <= old && is_rounded((new, old)),
            Gain::Settings => new <= old,
        };

        self.key == rejected.key
            && self.offsets.iter().zip(&rejected.offsets).all(is_rounded)
            && self.margins.iter().zip(&rejected.margins).all(is_no_wider)
            && self.fault_lengths.iter().zip(&rejected.fault_lengths).all(is_no_longer)
    }
}

/// Returns whether `new` is `old`, or `old` in whole milliseconds.
/// The converse does not count: rounding may be the reason why a candidate was rejected.
fn is_rounded((new, old): (&Span, &Span)) -> bool {
    let unit = MILLISECOND.as_nanos();
    new == old || (new.as_nanos().is_multiple_of(unit) && new.as_nanos().abs_diff(old.as_nanos()) < unit)
}

#[cfg(test)]
mod tests {
    use rumormill_engine::scenario::Scenario;
    use rumormill_engine::scenario::traits::Traits;

    use super::super::costly_times::tests::to_system;
    use super::*;
    use crate::shrink::Shrinker;

    fn is_covered_by(rejected: &Scenario, candidate: Scenario) -> bool {
        let mut rejections = Rejections::default();
        rejections.add(&rejected.clone().into());
        rejections.has_covered(&candidate.into(), Gain::Settings)
    }

    #[test]
    fn only_shorter_and_rounded_forms_of_a_rejected_candidate_are_skipped() {
        let rejected = to_system("400.5ms", "100ms");
        assert!(is_covered_by(&rejected, to_system("400.5ms", "1ms")));
        assert!(is_covered_by(&rejected, to_system("400ms", "100ms")));
        assert!(is_covered_by(&rejected, to_system("401ms", "100ms")));
        assert!(!is_covered_by(&rejected, to_system("400.5ms", "101ms")));
        assert!(!is_covered_by(&rejected, to_system("401.5ms", "1ms")));
        assert!(!is_covered_by(&rejected, Scenario { seed: 1, ..rejected.clone() }));
        assert!(!is_covered_by(&to_system("400ms", "100ms"), to_system("400.5ms", "1ms")));
    }

    #[test]
    fn a_later_round_repeats_only_the_removals_that_a_shorter_fault_may_allow() {
        let mut shrinker = Shrinker::new(to_system("400ms", "1s"));
        let mut faultless_count = 0;
        while let Some(Scenario { faults, operations, .. }) = shrinker.candidate() {
            // Only a long outage makes the request necessary.
            let has_request = operations.iter().flatten().next().is_some();
            let is_short = |lasts| lasts < Span::from_millis(100);
            faultless_count += u32::from(has_request && faults.is_empty());
            if faults.first().is_some_and(|fault| has_request || fault.lasts.is_some_and(is_short)) {
                shrinker.accept();
            } else {
                shrinker.reject();
            }
        }

        assert!(shrinker.smallest().operations.iter().flatten().next().is_none());
        assert_eq!(faultless_count, 1);
    }

    #[test]
    fn a_removal_is_tried_again_with_a_shorter_fault() {
        let mut rejections = Rejections::default();
        rejections.add(&to_system("400ms", "100ms").into());
        assert!(rejections.has_covered(&to_system("400ms", "100ms").into(), Gain::Entries));
        assert!(!rejections.has_covered(&to_system("400ms", "1ms").into(), Gain::Entries));
    }

    #[test]
    fn other_nodes_try_every_candidate() {
        let rejected = Scenario { traits: Traits::OF_PROGRAMS, ..to_system("400ms", "100ms") };
        assert!(!is_covered_by(&rejected, rejected.clone()));
    }
}

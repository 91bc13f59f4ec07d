//! How long a run waits for a system, and when it asks again. All limits of ours on a system's time are here.
//!
//! This module knows neither what is asked nor how.

use crate::base::rounded::format_span;
use crate::base::time::{Span, Time};
use crate::deployment::{DEFAULT_SETTLE, Deployment};
use crate::scenario::Scenario;

/// Time for which a wrong answer must stay the same before it counts, unless the user has set `settle`.
const DEFAULT_QUIET_TIME: Span = Span::from_secs(120);

/// Minimum pause before a wrong answer is asked for again.
const MIN_RETRY_PAUSE: Span = Span::from_secs(2);

/// Maximum of that pause.
const MAX_RETRY_PAUSE: Span = Span::from_secs(90);

/// The limits of one run.
#[derive(Clone, Copy)]
pub(crate) struct Patience {
    /// The longest wait for anything: a boot, a command, a recovery, or an answer that keeps changing.
    pub(crate) limit: Span,
    /// The time to settle, if the user has chosen it.
    chosen_settle: Option<Span>,
}

/// The attempts at a question whose answers have been wrong so far.
pub(crate) struct Retries {
    patience: Patience,
    first_at: Time,
    changed_at: Time,
    last_at: Time,
}

impl Patience {
    pub(crate) fn of(deployment: &Deployment, scenario: &Scenario) -> Patience {
        // A scenario does not say where its `settle` comes from, but a hunt never shortens the default.
        let is_chosen = deployment.settle.is_some() || scenario.settle < DEFAULT_SETTLE;
        Patience { limit: deployment.patience(), chosen_settle: is_chosen.then_some(scenario.settle) }
    }

    pub(crate) fn is_settle_chosen(self) -> bool {
        self.chosen_settle.is_some()
    }

    /// Returns the limit with its key, in words such as "600 s (`patience`)".
    pub(crate) fn name_limit(self) -> String {
        format!("{} (`patience`)", format_span(self.limit))
    }

    /// Returns a sentence for a system that has not recovered in time.
    pub(crate) fn advise_on_recovery(self) -> String {
        format!(
            "It had `settle` and another {} to recover; `patience` in the system file raises that",
            format_span(self.limit)
        )
    }

    /// Begins the retries after a wrong answer at this time.
    pub(crate) fn begin_retries(self, now: Time) -> Retries {
        Retries { patience: self, first_at: now, changed_at: now, last_at: now }
    }

    fn quiet_time(self) -> Span {
        self.chosen_settle.map_or(DEFAULT_QUIET_TIME, |settle| settle.max(MIN_RETRY_PAUSE)).min(self.limit)
    }
}

impl Retries {
    /// Returns when to ask again, or `None` if the latest answer counts.
    pub(crate) fn next_time(&self) -> Option<Time> {
        let deadline = self.first_at + self.patience.limit;
        let is_quiet = self.last_at.since(self.changed_at) >= self.patience.quiet_time();
        if is_quiet || self.last_at >= deadline {
            return None;
        }

        let pause = Span::from_nanos(3 * self.waited().as_nanos()).clamp(MIN_RETRY_PAUSE, MAX_RETRY_PAUSE);
        // An answer that changes is asked for ever less often, since a long listing costs real time.
        let has_changed = self.changed_at > self.first_at;
        let latest = if has_changed { deadline } else { self.first_at + self.patience.quiet_time() };
        Some((self.last_at + pause).min(latest))
    }

    /// Records an answer that is the same as the one before, or an attempt without an answer.
    pub(crate) fn note_same_answer(&mut self, now: Time) {
        self.last_at = now;
    }

    pub(crate) fn note_other_answer(&mut self, now: Time) {
        self.last_at = now;
        self.changed_at = now;
    }

    /// Returns whether the latest answer differs from the one before.
    pub(crate) fn is_changing(&self) -> bool {
        self.changed_at == self.last_at && self.changed_at > self.first_at
    }

    /// Returns the time from the first answer to the latest one.
    pub(crate) fn waited(&self) -> Span {
        self.last_at.since(self.first_at)
    }
}

/// Returns the pause before the next attempt at something that has failed for the time `waited`.
///
/// It grows with that time, so ten times the wait costs only ten more attempts.
pub(crate) fn stretch_pause(shortest: Span, waited: Span) -> Span {
    shortest.max(Span::from_nanos(waited.as_nanos() / 4))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds at which an answer is asked for again, if it changes until this second.
    fn list_retries(chosen_settle: Option<Span>, changes_until: u64) -> Vec<u64> {
        let mut retries = Patience { limit: Span::from_secs(600), chosen_settle }.begin_retries(Time::ZERO);
        let mut seconds = Vec::new();
        while let Some(time) = retries.next_time() {
            if seconds.last().copied().unwrap_or(0) < changes_until {
                retries.note_other_answer(time);
            } else {
                retries.note_same_answer(time);
            }
            seconds.push(time.since(Time::ZERO).as_millis() / 1000);
        }
        seconds
    }

    #[test]
    fn an_answer_that_stays_the_same_counts_after_two_minutes_or_after_a_chosen_settle() {
        assert_eq!(list_retries(None, 0), [2, 8, 32, 120]);
        assert_eq!(list_retries(Some(Span::from_secs(5)), 0), [2, 5]);
        assert_eq!(list_retries(Some(Span::ZERO), 0), [2]);
    }

    #[test]
    fn an_answer_that_changes_is_asked_for_until_the_limit() {
        assert_eq!(list_retries(Some(Span::from_secs(5)), 20), [2, 8, 32, 122]);
        assert_eq!(list_retries(None, 1000).last(), Some(&600));
    }
}

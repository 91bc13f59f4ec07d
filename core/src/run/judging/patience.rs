//! How long a run waits for what must hold eventually, and when it looks again.
//! This file knows neither what is awaited nor the engine; [`wait`] and [`load`] apply it to Rust nodes.

use super::Summary;
use crate::base::rounded::format_span;
use crate::base::time::{Span, Time};
use crate::node::Violation;
use crate::scenario::{DEFAULT_SETTLE, Scenario};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Problem, Verdict};

pub(crate) mod load;
pub(crate) mod wait;

/// The longest wait for an answer that keeps changing, unless a system file has another.
pub const DEFAULT_PATIENCE: Span = Span::from_secs(600);

/// Time for which a wrong answer must stay the same before it counts, unless the user has set `settle`.
pub const DEFAULT_QUIET_TIME: Span = Span::from_secs(120);

/// Minimum pause before a wrong answer is asked for again.
const MIN_RETRY_PAUSE: Span = Span::from_secs(2);

/// Maximum of that pause.
const MAX_RETRY_PAUSE: Span = Span::from_secs(90);

/// Returns the time to settle if the user has evidently chosen it.
///
/// A scenario does not say whether the user or a hunt has set `settle`. But a hunt never shortens the
/// default, and lengthens it only for programs, so any other change comes from the user.
pub fn find_chosen_settle(scenario: &Scenario) -> Option<Span> {
    let is_of_programs = scenario.program.is_some() || scenario.system.is_some();
    let is_chosen = scenario.settle < DEFAULT_SETTLE || (scenario.settle > DEFAULT_SETTLE && !is_of_programs);
    if is_chosen { Some(scenario.settle) } else { None }
}

/// Returns whether more time may remove a problem of a judge.
fn is_eventual(problem: &Problem) -> bool {
    use ProblemKind::{
        Disagree, GhostListed, LiveNodeMissing, MissingCommit, NeverArrived, NeverShown, Unacceptable,
        Undelivered,
    };

    let kinds = [
        Disagree,
        GhostListed,
        LiveNodeMissing,
        MissingCommit,
        NeverArrived,
        NeverShown,
        Unacceptable,
        Undelivered,
    ];

    ProblemKind::of(problem).is_some_and(|kind| kinds.contains(&kind))
}

/// The limit at which a run has stopped waiting.
#[derive(Clone, Copy)]
pub(crate) enum Limit {
    /// The user has chosen `settle`.
    Settle,
    /// After this time beyond `settle`, the states had stopped changing.
    Quiet(Span),
    /// After this time beyond `settle`, the states were still changing.
    Changing(Span),
    /// The events were used up after this time beyond `settle`.
    Events(Span),
    /// The load went on for `settle` and this time.
    Load(Span),
}

impl Limit {
    fn describe(self, scenario: &Scenario) -> String {
        let settle = format!("`settle` ({})", format_span(scenario.settle));
        let (opening, more, remark) = match self {
            Limit::Settle => return format!("Nodes had {settle}"),
            Limit::Load(Span::ZERO) => return format!("Clients kept sending for {settle}"),
            Limit::Load(more) => ("Clients kept sending for", more, ""),
            Limit::Quiet(more) => ("Nodes had", more, ""),
            Limit::Changing(more) => ("Nodes had", more, ", and were still changing"),
            Limit::Events(more) => ("Nodes had", more, "; more would take too many events"),
        };
        format!("{opening} {settle} and another {}{remark}", format_span(more))
    }
}

impl Summary {
    /// Returns whether more time may remove the failure of this run.
    /// That is so if an `eventually` invariant is `unmet`, or if time may remove every problem of the judge.
    pub(crate) fn is_only_late(&self, unmet: Option<&Violation>) -> bool {
        let has_failed = self.verdict == Verdict::Fail && !self.problems.is_empty();
        unmet.is_some() || (has_failed && self.problems.iter().all(is_eventual))
    }

    /// Appends a sentence to the first problem, if there is one, that says how long the run has waited.
    pub(crate) fn name_limit(&mut self, limit: Limit, scenario: &Scenario) {
        let Some(mut first) = self.list_findings().next() else { return };
        first.problem.text += &format!(". {}", limit.describe(scenario));
        // Evidence is looked up by the content of a problem, so it must be stored again for the new text.
        self.problems.remove(0);
        self.insert_finding(0, first);
    }
}

/// The attempts at a question whose answers have been wrong so far.
#[derive(Debug)]
pub struct Retries {
    limit: Span,
    quiet_time: Span,
    first_at: Time,
    changed_at: Time,
    last_at: Time,
}

impl Retries {
    /// Begins the retries after a wrong answer at `now`. They end after `limit` at the latest.
    /// They end sooner if the answer stays the same for `chosen_settle`, or without one for the default time.
    pub fn new(limit: Span, chosen_settle: Option<Span>, now: Time) -> Retries {
        let quiet_time = match chosen_settle {
            Some(settle) => settle.max(MIN_RETRY_PAUSE),
            None => DEFAULT_QUIET_TIME,
        };
        let quiet_time = quiet_time.min(limit);
        Retries { limit, quiet_time, first_at: now, changed_at: now, last_at: now }
    }

    /// Returns when to ask again, or `None` if the latest answer is final.
    /// An answer is final once it has stayed the same for the quiet time, or once the limit is reached.
    pub fn next_time(&self) -> Option<Time> {
        let deadline = self.first_at + self.limit;
        let is_quiet = self.last_at.since(self.changed_at) >= self.quiet_time;
        if is_quiet || self.last_at >= deadline {
            return None;
        }

        // The pause is three times the wait so far. It grows even if the answer keeps changing, because a
        // long listing costs real time.
        let pause = Span::from_nanos(3 * self.waited().as_nanos()).clamp(MIN_RETRY_PAUSE, MAX_RETRY_PAUSE);

        // An answer that has never changed is asked for a last time just when the quiet time ends.
        let has_changed = self.changed_at > self.first_at;
        let latest = if has_changed { deadline } else { self.first_at + self.quiet_time };
        Some((self.last_at + pause).min(latest))
    }

    /// Records an answer that is the same as the one before, or an attempt without an answer.
    pub fn note_same_answer(&mut self, now: Time) {
        self.last_at = now;
    }

    /// Records an answer that differs from the one before.
    pub fn note_other_answer(&mut self, now: Time) {
        self.last_at = now;
        self.changed_at = now;
    }

    /// Returns whether the latest answer differs from the one before.
    pub fn is_changing(&self) -> bool {
        self.changed_at == self.last_at && self.changed_at > self.first_at
    }

    /// Returns the time from the first answer to the latest one.
    pub fn waited(&self) -> Span {
        self.last_at.since(self.first_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds at which an answer is asked for again, if it changes until this second.
    fn list_retries(chosen_settle: Option<Span>, changes_until: u64) -> Vec<u64> {
        let mut retries = Retries::new(DEFAULT_PATIENCE, chosen_settle, Time::ZERO);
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

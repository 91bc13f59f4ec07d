//! How long a run waits for what must hold eventually, and when it looks again.
//! This file knows neither what is awaited nor the engine: each judge marks its eventual problems, and
//! [`wait`] and [`load`] apply the rule to Rust nodes.

use std::cmp::Ordering;

use rumormill_engine::base::bounds::{round_span_down, round_span_up};
use rumormill_engine::base::hash::IndexSet;
use rumormill_engine::base::id::abbreviate_nodes;
use rumormill_engine::base::rounded::format_span;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::traits::{Patience, Wording};
use rumormill_engine::scenario::{DEFAULT_SETTLE, Scenario};
use rumormill_engine::workload::{EntryOf, Outcome, Phase, Problem, Verdict, Workload};

use super::Summary;
use super::summary::require_final_answers;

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

/// Returns the time to settle if the user has chosen it, which makes it a deadline.
pub fn find_chosen_settle(scenario: &Scenario) -> Option<Span> {
    let is_chosen = match (scenario.traits.patience, scenario.settle.cmp(&DEFAULT_SETTLE)) {
        (Patience::Unlimited, _) | (Patience::BeyondLongSettling, Ordering::Greater) => false,
        (_, Ordering::Equal) => scenario.has_written_default_settle,
        (_, Ordering::Less | Ordering::Greater) => true,
    };
    is_chosen.then_some(scenario.settle)
}

/// Returns whether more time may remove the failure of a run. That is so if all its problems are eventual.
pub fn is_only_late(summary: &Summary) -> bool {
    let Summary { verdict, problems, eventual, .. } = summary;
    *verdict == Verdict::Fail
        && !problems.is_empty()
        && problems.iter().all(|problem| eventual.contains(problem))
}

/// Says how long something has taken that was still wrong at `wrong_at`, and right at `right_at`.
/// Nothing is known about the time in between.
pub fn describe_delay(storm_end: Time, wrong_at: Time, right_at: Time) -> String {
    let shortest = format_span(round_span_down(wrong_at.since(storm_end)));
    let longest = format_span(round_span_up(right_at.since(storm_end)));
    format!("between {shortest} and {longest} after the load")
}

/// What was still going on when the final requests of a run had been sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Backlog {
    /// The final answers show the nodes as they were at the end of the run.
    #[default]
    None,
    /// Some requests ended later, so nodes may have changed since their final answers.
    Requests,
    /// A write of the load was acknowledged only later, so it has had no time to settle.
    Writes,
}

impl Backlog {
    pub(crate) fn from_history<W: Workload>(history: &[EntryOf<W>]) -> Backlog {
        let Some(first_final) = history.iter().find(|entry| entry.phase == Phase::Final) else {
            return Backlog::None;
        };

        let mut backlog = Backlog::None;
        for entry in history {
            let is_prompt = entry.completed.at <= first_final.invoked.at.max(entry.invoked.at);
            if is_prompt || matches!(&entry.outcome, Outcome::Ok(response) if W::is_of_idle_nodes(response)) {
                continue;
            }
            if entry.phase == Phase::Storm
                && matches!(entry.outcome, Outcome::Ok(_))
                && !W::is_read(&entry.request)
            {
                return Backlog::Writes;
            }
            backlog = Backlog::Requests;
        }
        backlog
    }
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
        let subject = match scenario.traits.wording {
            Wording::Keys => return self.describe_with_keys(scenario),
            Wording::NodeCalls => "nodes",
            Wording::HostCalls => "hosts",
        };
        let (more, remark) = match self {
            Limit::Settle => (Span::ZERO, ", which is the limit of this test"),
            Limit::Quiet(more) | Limit::Changing(more) | Limit::Events(more) => (more, ""),
            Limit::Load(_) => return self.describe_with_keys(scenario),
        };
        let time = format_span(scenario.settle + more);
        let gone: Vec<_> = scenario.list_gone_nodes().into_keys().collect();
        if gone.is_empty() {
            return format!("The {subject} had {time} without faults{remark}");
        }

        let verb = if gone.len() == 1 { "is" } else { "are" };
        format!(
            "The other {subject} had {time}{remark}, while {} {verb} gone forever",
            abbreviate_nodes(&gone)
        )
    }

    fn describe_with_keys(self, scenario: &Scenario) -> String {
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
    /// Fails the run if a node owes an answer to its final request, although the judge has not noticed.
    /// That is an eventual problem, because the node may still be catching up.
    fn with_missing_answers(self, scenario: &Scenario) -> Summary {
        if self.verdict == Verdict::Fail || self.stats.final_answers.is_complete() {
            return self;
        }

        // Missing answers that are excused get their warnings at the end of the pipeline.
        let mut judged = self.clone();
        require_final_answers(&mut judged, scenario);
        if judged.verdict != Verdict::Fail {
            return self;
        }

        judged.eventual.extend(judged.problems.iter().cloned());
        judged
    }

    /// Returns the problems without those that a wait has removed.
    pub(crate) fn lasting_problems(&self) -> &[Problem] {
        self.after_wait.as_ref().unwrap_or(&self.problems)
    }

    /// Returns the values that the lasting problems are about.
    pub(crate) fn list_lost_values(&self) -> Vec<Value> {
        self.lasting_problems().iter().filter_map(|problem| problem.value.clone()).collect()
    }

    /// Remembers the problems of the last summary of a wait that has expired.
    fn record_lasting_problems(&mut self, late: &Summary) {
        self.eventual.extend(late.problems.iter().cloned());
        self.after_wait = Some(late.problems.clone());
    }

    /// Returns whether a later summary has another kind of problem than this one, or says something else
    /// about each of its missing values.
    fn is_outdated_by(&self, late: &Summary) -> bool {
        let first = &self.problems[0];
        first.kind != late.problems[0].kind
            || (first.value.is_some() && self.find_lasting_problem(late).is_none())
    }

    /// Returns the position of a problem that is of the first one's kind, and that a later summary still has.
    fn find_lasting_problem(&self, late: &Summary) -> Option<usize> {
        let lasting: IndexSet<&Problem> = late.problems.iter().collect();
        let first = self.problems.first()?;
        self.problems.iter().position(|problem| problem.kind == first.kind && lasting.contains(problem))
    }

    /// Moves a lasting problem to the front, because the wait may have removed the first one.
    fn prefer_lasting_problem(&mut self, late: &Summary) {
        if let Some(position) = self.find_lasting_problem(late) {
            self.problems[..=position].rotate_right(1);
        }
    }

    /// Appends a sentence to the first problem, if there is one, that says how long the run has waited.
    pub(crate) fn name_limit(&mut self, limit: Limit, scenario: &Scenario) {
        self.extend_first_problem(&limit.describe(scenario));
    }

    /// Appends a sentence to the first problem, if there is one.
    pub(super) fn extend_first_problem(&mut self, sentence: &str) {
        let Some(mut first) = self.list_findings().next() else { return };
        first.problem.text += &format!(". {sentence}");

        // Evidence and marks are looked up by the content of a problem, so the new text needs them again.
        let old_problem = self.problems.remove(0);
        if self.eventual.contains(&old_problem) {
            self.eventual.insert(first.problem.clone());
        }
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

    /// Records an answer that is closer to the right one, which grants the default patience anew.
    fn note_progress(&mut self, now: Time) {
        self.note_other_answer(now);
        self.limit = self.waited() + DEFAULT_PATIENCE;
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

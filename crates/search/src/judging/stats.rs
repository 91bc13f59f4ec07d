//! Statistics of operations: how many had which outcome, in total and by name.
//! The JSON keys are those of Jepsen's stats checker.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::ratio::Quotient;
use rumormill_engine::node::ErrorCode;
use rumormill_engine::workload::{Entry, EntryOf, Outcome, Phase, Reason, Verdict, Workload};
use serde::Serialize;

use super::claims::{Attempts, counts_as_served};
use super::summary::FinalAnswers;

/// Number of operations by outcome, as in Jepsen's stats checker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Tallies {
    /// Whether at least one operation was ok.
    /// In `Stats::all`, whether that holds for every kind of operation.
    valid: bool,
    count: u64,
    ok_count: u64,
    fail_count: u64,
    info_count: u64,
    /// Those that were ok, that got an error which tells the state, or whose type the node does not support.
    #[serde(skip)]
    served_count: u64,
}

impl Tallies {
    fn add<W: Workload>(&mut self, outcome: &Outcome<W::Response>) {
        self.count += 1;
        self.served_count += u64::from(match outcome {
            Outcome::Ok(_) => true,
            Outcome::Fail(Reason::Rejected(error)) => counts_as_served(error.code),
            Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => false,
        });

        match outcome {
            Outcome::Ok(_) => {
                self.ok_count += 1;
                self.valid = true;
            }
            Outcome::Fail(_) if !W::ERRORS_ARE_UNKNOWN => self.fail_count += 1,
            Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => self.info_count += 1,
        }
    }
}

/// [`Tallies`] of all operations and of each kind of operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Stats {
    #[serde(flatten)]
    all: Tallies,
    /// Counts by operation name, which Jepsen calls `:f`.
    by_f: IndexMap<&'static str, Tallies>,
    /// Number of operations that may change state.
    #[serde(skip)]
    pub(crate) changes: u64,
    /// Number of definite failures, including those that Maelstrom counts as indeterminate.
    #[serde(skip)]
    failed: u64,
    /// How many of these failures are errors of a node. A read that times out is a failure, too.
    #[serde(skip)]
    refused: u64,
    /// How many of the writes during the storm got a result. Counts reads instead if there were no writes.
    #[serde(skip)]
    pub(crate) load_responses: ResponseCounts,
    #[serde(skip)]
    pub(crate) final_answers: FinalAnswers,
}

/// Number of operations, and how many of them got a result: a success, or a rejection that reveals state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ResponseCounts {
    pub(crate) invoked: u64,
    pub(crate) answered: u64,
    /// Whether the operations are reads, because there were no writes.
    pub(crate) are_reads: bool,
}

impl ResponseCounts {
    fn add(&mut self, has_result: bool) {
        self.invoked += 1;
        self.answered += u64::from(has_result);
    }
}

/// Returns whether a rejection carries information about the state, as when a `cas` finds another value.
fn is_informative(reason: &Reason) -> bool {
    use ErrorCode::{KeyAlreadyExists, KeyDoesNotExist, PreconditionFailed, TxnConflict};
    let codes = [KeyDoesNotExist, KeyAlreadyExists, PreconditionFailed, TxnConflict];
    matches!(reason, Reason::Rejected(rejection) if codes.contains(&rejection.code))
}

/// Returns the number of operations that have certainly failed, because a node answered with an error.
pub fn count_refusals(stats: &Stats) -> u64 {
    stats.refused
}

impl Stats {
    /// Counts the operations of a history by outcome and by name, and records how the final requests ended.
    pub(crate) fn from_history<W: Workload>(history: &[EntryOf<W>]) -> Stats {
        let mut stats = Stats { final_answers: FinalAnswers::from_history::<W>(history), ..Stats::default() };
        let mut load_reads = ResponseCounts::default();
        let mut load_writes = ResponseCounts::default();
        for Entry { request, outcome, phase, .. } in history {
            let is_read = W::is_read(request);
            stats.all.add::<W>(outcome);
            // Unlike the tallies, `failed` also counts the errors that Maelstrom takes as indeterminate.
            stats.failed += u64::from(matches!(outcome, Outcome::Fail(_)));
            stats.refused += u64::from(matches!(outcome, Outcome::Fail(Reason::Rejected(_))));
            stats.changes += u64::from(!is_read);
            stats.by_f.entry(W::function(request)).or_default().add::<W>(outcome);

            if *phase == Phase::Storm {
                let counts = if is_read { &mut load_reads } else { &mut load_writes };
                let has_result = match outcome {
                    Outcome::Ok(_) => true,
                    Outcome::Fail(reason) | Outcome::Info(reason) => is_informative(reason),
                    Outcome::Open => false,
                };
                counts.add(has_result);
            }
        }

        stats.load_responses = if load_writes.invoked > 0 {
            load_writes
        } else {
            ResponseCounts { are_reads: true, ..load_reads }
        };
        stats.finish()
    }

    /// Sorts the kinds of operations by name, and sets the overall `valid`.
    fn finish(self) -> Stats {
        let valid = self.by_f.values().all(|counts| counts.valid);
        let mut by_name: Vec<_> = self.by_f.into_iter().collect();
        by_name.sort_by_key(|(name, _)| *name);
        Stats { all: Tallies { valid, ..self.all }, by_f: by_name.into_iter().collect(), ..self }
    }

    /// Returns the verdict of Jepsen's stats checker: pass if some operations of each kind were ok.
    pub fn verdict(&self) -> Verdict {
        if self.all.valid { Verdict::Pass } else { Verdict::Fail }
    }

    /// Returns the names of the kinds of operations of which none was ok.
    #[doc(hidden)]
    pub fn kinds_without_success(&self) -> Vec<&'static str> {
        self.by_f.iter().filter(|(_, counts)| !counts.valid).map(|(name, _)| *name).collect()
    }

    /// Returns the numbers of operations that were ok, that failed, and whose outcome is unknown.
    pub(crate) fn outcomes(&self) -> [u64; 3] {
        let Tallies { count, ok_count, .. } = self.all;
        [ok_count, self.failed, count - ok_count - self.failed]
    }

    /// Returns each kind of operation, with the numbers of those that were ok and of all.
    pub fn list_successes(&self) -> impl Iterator<Item = (&'static str, [u64; 2])> {
        self.by_f.iter().map(|(name, counts)| (*name, [counts.ok_count, counts.count]))
    }

    /// Returns each kind of operation, with the numbers of all and of those that a node has served.
    pub(crate) fn list_attempts(&self) -> impl Iterator<Item = (&'static str, Attempts)> {
        self.by_f
            .iter()
            .map(|(name, it)| (*name, Attempts { count: it.count, success_count: it.served_count }))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.count == 0
    }

    /// Returns the share of operations that were ok.
    pub fn availability(&self) -> Quotient {
        Quotient::from_fraction(self.all.ok_count, self.all.count)
    }

    /// Returns the statistics as one line for the report.
    pub fn line(&self) -> String {
        if self.is_empty() {
            return "none".to_owned();
        }

        let mut kinds = Vec::new();
        for (name, counts) in &self.by_f {
            let mut text = format!("{name} {} ok", counts.ok_count);
            if counts.fail_count > 0 {
                text += &format!(", {} fail", counts.fail_count);
            }
            if counts.info_count > 0 {
                text += &format!(", {} info", counts.info_count);
            }
            kinds.push(text);
        }

        format!("{} (availability {:.3})", kinds.join("; "), self.availability().as_f64())
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::workload::broadcast::Broadcast;
    use rumormill_engine::workload::g_set::GSet;

    use super::*;

    #[test]
    fn errors_count_as_info_only_where_they_do_in_maelstrom() {
        let mut set = Tallies::default();
        let mut broadcast = Tallies::default();
        set.add::<GSet>(&Outcome::Fail(Reason::TimedOut));
        broadcast.add::<Broadcast>(&Outcome::Fail(Reason::TimedOut));
        assert_eq!((set.fail_count, set.info_count), (0, 1));
        assert_eq!((broadcast.fail_count, broadcast.info_count), (1, 0));
    }
}

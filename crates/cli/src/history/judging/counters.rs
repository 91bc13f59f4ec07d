//! Judges the history of a counter.
//! If it marks no read as final, every read must be up to date, as in Jepsen's counter checker.

use rumormill_engine::workload::counter::{Event, Figures, PnCounter, Request, Response};
use rumormill_engine::workload::load::Load;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{
    Citation, Entry, Figure, HistoryIndex, Judged, Operation, Outcome, Phase, Problem, RunContext, Verdict,
    Workload,
};
use rumormill_node::base::rounded::format_time;
use rumormill_node::id::Members;
use rumormill_node::node::Interface;
use rumormill_node::rng::Key;
use rumormill_search::Summary;

use super::Judgement;
use super::final_reads::{settle, without_verdict};
use crate::history::requests::Recorded;
use crate::history::{History, HistoryError};

type CounterEntry = Entry<Request, Response>;

pub(super) fn judge<W>(history: &History<'_>) -> Result<Judgement, HistoryError>
where
    W: Recorded<Request = Request, Response = Response>,
{
    let has_final_reads = history.operations.iter().any(|operation| operation.phase == Phase::Final);
    history
        .judge_each_key::<W>(&|entries| judge_key(history, entries), has_final_reads.then_some("Maelstrom"))
}

fn judge_key(history: &History<'_>, mut entries: Vec<CounterEntry>) -> Summary {
    let load = Load::default();
    if !history.marks_final_reads(&entries) {
        return history.summarize::<FreshCounter>(&load, &entries, &history.members);
    }
    match settle::<PnCounter>(&mut entries) {
        Some(readers) => history.summarize::<PnCounter>(&load, &entries, &readers),
        None => without_verdict(history.summarize::<PnCounter>(&load, &[], &history.members)),
    }
}

/// A counter without final reads, whose reads must include all adds that were acknowledged before they began.
struct FreshCounter;

impl Interface for FreshCounter {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for FreshCounter {
    const NAME: &'static str = PnCounter::NAME;
    const ABOUT: &'static str = "clients add to a counter; every read must be up to date";
    const METRICS: &'static [Figure] = PnCounter::METRICS;
    type Config = Load;
    type Witness = <PnCounter as Workload>::Witness;
    type Figures = Figures;

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        PnCounter::draw(load, members, clients, key)
    }

    fn witness(members: &Members) -> Self::Witness {
        PnCounter::witness(members)
    }

    fn judge(history: &[CounterEntry], ledger: &Self::Witness, context: &RunContext<'_>) -> Judged<Figures> {
        let mut judged = PnCounter::judge(history, ledger, context);
        judged.problems.retain(|problem| ProblemKind::of(problem) != Some(ProblemKind::Silent));
        if judged.problems.is_empty() {
            judged.problems = find_stale_reads(history, context);
        }
        judged.strict = if judged.problems.is_empty() { Verdict::Pass } else { Verdict::Fail };
        judged
    }
}

/// The sum of the adds up to each of some positions in the history, as (position, sum, invocation of the last
/// add).
struct RunningSum(Vec<(HistoryIndex, i128, HistoryIndex)>);

impl RunningSum {
    /// `position` returns from when an add with this outcome and this delta counts, if it does.
    fn new(
        history: &[CounterEntry],
        position: impl Fn(&CounterEntry, i64) -> Option<HistoryIndex>,
    ) -> RunningSum {
        let mut adds = Vec::new();
        for entry in history {
            if let Request::Add { delta } = entry.request {
                adds.extend(
                    position(entry, delta).map(|position| (position, i128::from(delta), entry.invoked)),
                );
            }
        }

        adds.sort_unstable();
        let mut sum = 0;
        for (_, delta, _) in &mut adds {
            sum += *delta;
            *delta = sum;
        }
        RunningSum(adds)
    }

    /// Returns the sum before a position, and the last add in it.
    fn before(&self, position: HistoryIndex) -> (i128, Option<HistoryIndex>) {
        let last = self.0[..self.0.partition_point(|(added, ..)| *added < position)].last();
        last.map_or((0, None), |(_, sum, add)| (*sum, Some(*add)))
    }
}

/// Returns a problem for each read that is outside the bounds which the earlier adds give, the earliest
/// first.
fn find_stale_reads(history: &[CounterEntry], context: &RunContext<'_>) -> Vec<Problem> {
    // For the additions and for the subtractions: those that were acknowledged, and those that may have taken
    // effect.
    let [(added, maybe_added), (subtracted, maybe_subtracted)] = [1, -1].map(|sign| {
        let acknowledged = RunningSum::new(history, |add, delta| {
            (delta.signum() == sign && matches!(add.outcome, Outcome::Ok(_))).then_some(add.completed)
        });
        let possible = RunningSum::new(history, |add, delta| {
            (delta.signum() == sign && !matches!(add.outcome, Outcome::Fail(_))).then_some(add.invoked)
        });
        (acknowledged, possible)
    });

    let mut problems = Vec::new();
    for read in history {
        let Outcome::Ok(Response::ReadOk { value }) = read.outcome else { continue };
        let bound = |certain: &RunningSum, possible: &RunningSum| {
            let (sum, last_add) = certain.before(read.invoked);
            (sum + possible.before(read.completed).0, last_add)
        };

        let (limit, (sum, last_add)) =
            match (bound(&added, &maybe_subtracted), bound(&subtracted, &maybe_added)) {
                (least, _) if i128::from(value) < least.0 => ("at least", least),
                (_, most) if i128::from(value) > most.0 => ("at most", most),
                _ => continue,
            };

        let text = format!(
            "a read of {} at {} shows {value}, but after the adds that were acknowledged before it began, the counter was {limit} {sum}. If \
             reads may be stale, mark those at the end as `final`",
            read.node,
            format_time(read.completed.at)
        );

        problems.push(context.cite(Problem::new(ProblemKind::ImpossibleRead, text), || {
            Citation::of(read.invoked).with_all(last_add)
        }));
    }
    problems
}

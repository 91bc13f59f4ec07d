//! Repeats the final reads of a workload, in case a system only needs more time than the default of `settle`.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::{Entry, Outcome, Phase, ReadOrWrite, Verdict};
use rumormill_node::time::{Span, Time};
use rumormill_search::Summary;
use rumormill_search::judging::patience::{describe_delay, is_only_late};
use rumormill_search::judging::warnings::WarningKind;

use super::checks::Cluster;
use super::nodes::Warnings;
use super::patience::Patience;
use super::scenarios::GROWING_WORKLOADS;
use crate::process::Body;

/// A judge of the run, which can be given another history.
pub(super) type Rejudge<'a> = &'a dyn Fn(Vec<Entry<Body, Body>>) -> (Summary, Warnings);

/// The result of a run whose final reads were right in the end.
pub(super) struct LatePass {
    pub(super) summary: Summary,
    pub(super) warnings: Warnings,
}

/// Reads again until the judge accepts the new answers in place of the first ones.
/// Gives up when patience ends, or when the judge finds a problem that is not eventual.
pub(super) fn read_again(
    cluster: &mut Cluster<'_>,
    failed: &Summary,
    scenario: &Scenario,
    patience: Patience,
    judge: Rejudge<'_>,
) -> Option<LatePass> {
    let mut history = cluster.history().to_vec();
    cluster.await_nodes()?;

    // These judges compare the final reads with earlier reads, so the replaced ones stay in the history.
    let keeps_replaced = GROWING_WORKLOADS.contains(&scenario.workload.name.as_str());
    let mut wrong_at = failed.settled;
    let mut retries = patience.begin_retries(cluster.now());
    while let Some(time) = retries.next_time() {
        cluster.run_until(time)?;
        let mut has_changed = false;
        let mut replaced = Vec::new();
        for read in history.iter_mut().filter(|entry| entry.phase == Phase::Final) {
            let target = [(cluster.now() + Span::from_nanos(1), read.node)];
            let later = cluster.ask(&read.request, ReadOrWrite::Reads, &target, scenario.timeout)?.pop()?;
            if matches!(later.outcome, Outcome::Ok(_)) {
                has_changed |= later.outcome != read.outcome;
                let earlier = std::mem::replace(read, later);
                if keeps_replaced && matches!(earlier.outcome, Outcome::Ok(_)) {
                    replaced.push(Entry { phase: Phase::Storm, ..earlier });
                }
            }
        }

        history.append(&mut replaced);
        history.sort_by_key(|entry| entry.invoked);

        let (summary, mut warnings) = judge(history.clone());
        if summary.verdict == Verdict::Pass {
            warnings.push(warn_of_delay(failed.storm_end, wrong_at, cluster.now()));
            return Some(LatePass { summary, warnings });
        }
        if !is_only_late(&summary) {
            return None;
        }

        wrong_at = time;
        if has_changed {
            retries.note_other_answer(cluster.now());
        } else {
            retries.note_same_answer(cluster.now());
        }
    }
    None
}

fn warn_of_delay(storm_end: Time, wrong_at: Time, right_at: Time) -> (String, WarningKind) {
    let text = format!(
        "the final reads were right only after a wait: the system needed {}; to demand that sooner, set `settle`",
        describe_delay(storm_end, wrong_at, right_at)
    );
    (text, WarningKind::of(&"late reads"))
}

//! Repeats the final reads of a built-in workload, in case a system only needs more time than the default of
//! `settle`.

use rumormill_core::internal::WarningKind;

use super::checks::Cluster;
use super::nodes::Warnings;
use super::patience::Patience;
use crate::base::rounded::format_span;
use crate::base::time::{Span, Time};
use crate::process::Body;
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::workload::{Entry, Outcome, Phase, ReadOrWrite, Verdict};

/// A judge of the run, which can be given another history.
pub(super) type Rejudge<'a> = &'a dyn Fn(Vec<Entry<Body, Body>>) -> (Summary, Warnings);

/// The result of a run whose final reads were right in the end.
pub(super) struct LatePass {
    pub(super) summary: Summary,
    pub(super) warnings: Warnings,
}

/// Reads again until the judge accepts the new answers in place of the first ones, or patience ends.
pub(super) fn read_again(
    cluster: &mut Cluster<'_>,
    failed: &Summary,
    scenario: &Scenario,
    patience: Patience,
    judge: Rejudge<'_>,
) -> Option<LatePass> {
    let mut history = cluster.history().to_vec();
    cluster.await_nodes()?;

    let mut retries = patience.begin_retries(cluster.now());
    while let Some(time) = retries.next_time() {
        cluster.run_until(time)?;
        let mut has_changed = false;
        for read in history.iter_mut().filter(|entry| entry.phase == Phase::Final) {
            let target = [(cluster.now() + Span::from_nanos(1), read.node)];
            let later = cluster.ask(&read.request, ReadOrWrite::Reads, &target, scenario.timeout)?.pop()?;
            if matches!(later.outcome, Outcome::Ok(_)) {
                has_changed |= later.outcome != read.outcome;
                *read = later;
            }
        }

        history.sort_by_key(|entry| entry.invoked);

        let (summary, mut warnings) = judge(history.clone());
        if summary.verdict == Verdict::Pass {
            warnings.push(describe_delay(failed, time));
            return Some(LatePass { summary, warnings });
        }

        if has_changed {
            retries.note_other_answer(cluster.now());
        } else {
            retries.note_same_answer(cluster.now());
        }
    }
    None
}

fn describe_delay(failed: &Summary, now: Time) -> (String, WarningKind) {
    let text = format!(
        "the final reads were right only {} after the faults; to demand that sooner, set `settle`",
        format_span(now.since(failed.storm_end))
    );
    (text, WarningKind::of(&"late reads"))
}

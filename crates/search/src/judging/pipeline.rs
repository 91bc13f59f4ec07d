//! The one path from a simulation of Rust nodes to its verdict: run, judge, wait if something is only late,
//! check the recovery, the traffic and the order, warn.
//!
//! Single runs, `explore`, `why` and walks all take it, and differ only in their [`Need`]. It sees a cluster
//! through trait objects, so it is compiled once.

use rumormill_engine::base::time::Time;
use rumormill_engine::node::{SettingsReview, Violation};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_node::node::ambient::AmbientKind;

use super::Summary;
use super::late_restarts::LateRestarts;
use super::order::{self, Repeater};
use super::patience::wait::{Round, Wait, WaitError};
use super::patience::{Limit, is_only_late};
use super::progress::name_unclaimed_outage;
use super::recovery::{PastFaults, Recovery};
use super::silence::NodeWaits;
use super::warnings::add_warnings;
use crate::execution::run_to_end::Ending;

/// How much a caller needs to know about a run.
#[derive(Clone, Copy)]
pub(crate) enum Need<'a> {
    /// Only a screening, without patience and without the check of recovery. It may be wrong in both
    /// directions, so the caller repeats what looks wrong as a whole run.
    Screening,
    /// The right verdict, and a summary only if the run does not pass.
    Verdict,
    /// A summary that is right if the run fails before the check of recovery, which is left out.
    EarlyFailure,
    /// A summary of every run, with these figures. `None` asks for all figures.
    Summary(Option<&'a [&'a str]>),
}

/// What the pipeline has found.
pub(crate) enum Outcome {
    /// The run has left early, without a summary. Only a repetition can describe a failure.
    Verdict(Verdict),
    /// The summary of the run, and the result of what followed its end.
    Summary(Box<Summary>, Box<Recovery>),
}

/// A way to take a cluster to its final requests: as its scenario says, or with the short settling of a walk.
pub(crate) trait Run {
    /// Runs the load and the faults, lets the nodes settle, and sends the final requests.
    fn settle(&mut self);

    /// Extends a short settling, and repeats the final requests. Returns false if the settling is complete.
    fn settle_longer(&mut self) -> bool;

    /// Returns the verdict on the run so far, without the cost of a summary.
    fn screen(&mut self) -> Verdict;

    fn cluster(&mut self) -> &mut dyn SettledCluster;
}

/// A simulated cluster of any node type, after the final requests of its run.
pub(crate) trait SettledCluster {
    /// Returns how the run has ended, and the limit that has ended its load, if one has.
    fn take_ending(&mut self) -> (Ending, Option<Limit>);

    /// Judges the history. A `problem` that has stopped the run replaces the problems of the judge.
    fn summarize(&self, entries: Entries, problem: Option<Problem>, figures: Option<&[&str]>) -> Summary;

    /// Stops adding faults, and keeps all further events from the observer of the run.
    fn hold_events(&mut self);

    /// Returns the time of the last event.
    fn now(&self) -> Time;

    /// Returns the time up to which all events have been processed.
    fn end(&self) -> Time;

    /// Returns whether no node will do anything without a request.
    fn is_at_rest(&self) -> bool;

    fn run_round(&mut self, round: Round<'_>) -> Result<(), WaitError>;

    /// Returns an `eventually` invariant that does not hold now.
    fn find_unmet_invariant(&mut self) -> Option<Violation>;

    /// Returns the `sometimes` conditions, and whether each of them has held so far.
    fn list_reached(&self) -> Vec<(&'static str, bool)>;

    /// Returns a hash of the latest answers to the final request, or `None` if there are none.
    fn hash_final_answers(&self) -> Option<u64>;

    fn list_past_faults(&self) -> PastFaults;

    /// Reads and writes once more.
    fn check_recovery(&mut self, past: &PastFaults) -> Recovery;

    fn find_late_restarts(&self) -> Option<LateRestarts>;

    /// Makes all requests so far a part of the load, makes the restarts, lets the nodes settle, and repeats
    /// the final request. Returns the time of that request.
    fn restart_late(&mut self, restarts: &LateRestarts) -> Result<Time, WaitError>;

    /// Returns what repeats the run with other ends, if the nodes are replicas.
    fn to_repeater(&self) -> Option<Box<dyn Repeater + '_>>;

    /// Returns whether an exchange of messages may be under way.
    fn may_have_exchange(&self) -> bool;

    /// Runs on until the exchanges that are under way have ended. The result fails if one never does.
    fn await_exchanges(&mut self) -> Recovery;

    /// Returns what the nodes that are up wait for, if they say so.
    fn list_waits(&self) -> Vec<NodeWaits>;

    fn review_settings(&self) -> SettingsReview;

    fn ambient_kind(&self) -> AmbientKind;
}

/// The entries of a history that are judged.
#[derive(Clone, Copy)]
pub(crate) enum Entries {
    All,
    /// All except the final reads that later ones have replaced, unless the workload keeps those.
    Current,
}

/// Runs a cluster and judges it, as far as the caller needs.
///
/// The stages are: run until the final requests, summarize, wait if more time may remove the failure, check
/// the recovery, the traffic and the order unless the run has failed, and add the warnings.
pub(crate) fn judge(run: &mut dyn Run, scenario: &Scenario, need: Need<'_>) -> Outcome {
    run.settle();

    let figures = match need {
        Need::Screening => return Outcome::Verdict(screen(run)),
        // Most runs pass, and then need no summary unless their figures have bounds.
        Need::Verdict if scenario.expect.bounds.is_empty() && screen(run) == Verdict::Pass => {
            return Outcome::Verdict(confirm_pass(run.cluster(), scenario));
        }
        Need::Verdict | Need::EarlyFailure => None,
        Need::Summary(figures) => figures,
    };

    // All figures are taken here, so nothing that follows changes those of a pass.
    let cluster = run.cluster();
    let (Ending { problem, unmet }, load_limit) = cluster.take_ending();
    let mut summary = if problem.is_some() && unmet.is_none() {
        cluster.summarize(Entries::All, problem, figures)
    } else {
        Wait { cluster, scenario, figures }.summarize(Entries::All, unmet.as_ref())
    };
    cluster.hold_events();

    let mut recovery = Recovery::default();
    if is_only_late(&summary) {
        match load_limit {
            // The load was extended up to its limit, so the run has already had its extra time.
            Some(limit) => summary.name_limit(limit, scenario),
            None => recovery = Wait { cluster, scenario, figures }.extend_settling(&mut summary, unmet),
        }
    }

    if matches!(need, Need::EarlyFailure) && summary.verdict != Verdict::Fail {
        return Outcome::Summary(Box::new(summary), Box::new(recovery));
    }

    // The write of the check must not make a `sometimes` condition hold.
    let reached = cluster.list_reached();
    if summary.verdict != Verdict::Fail {
        recovery = check_after_end(cluster, scenario);
    }
    recovery.judge(&mut summary);
    check_order(cluster, scenario, &mut summary);
    name_unclaimed_outage(&mut summary, scenario);
    if summary.may_have_stuck_node() {
        summary.waits = cluster.list_waits();
    }

    add_warnings(&mut summary, recovery.warning.take());
    let summary = summary
        .with_reached(reached)
        .with_setting_warnings(scenario, &cluster.review_settings())
        .with_date_warning(scenario, cluster.ambient_kind())
        .with_run_warnings(scenario);
    Outcome::Summary(Box::new(summary), Box::new(recovery))
}

/// Returns the verdict without the cost of a summary.
/// While the run fails and its settling can be extended, it settles longer and is judged again.
fn screen(run: &mut dyn Run) -> Verdict {
    let mut verdict = run.screen();
    while verdict == Verdict::Fail && run.settle_longer() {
        verdict = run.screen();
    }
    verdict
}

/// Makes the checks that follow the end of a run whose screening has passed, and returns its verdict.
fn confirm_pass(cluster: &mut dyn SettledCluster, scenario: &Scenario) -> Verdict {
    let fails = check_after_end(cluster, scenario).prevents_pass()
        || cluster.to_repeater().is_some_and(|repeater| order::fails_run(&*repeater, scenario));
    if fails { Verdict::Fail } else { Verdict::Pass }
}

/// Repeats the end of a run of replicas that has passed, and adds the result to its summary.
fn check_order(cluster: &dyn SettledCluster, scenario: &Scenario, summary: &mut Summary) {
    if summary.verdict == Verdict::Pass
        && let Some(repeater) = cluster.to_repeater()
    {
        order::compare_ends(&*repeater, scenario, summary);
    }
}

/// Checks that the cluster serves again, and then that its traffic ends.
fn check_after_end(cluster: &mut dyn SettledCluster, scenario: &Scenario) -> Recovery {
    // Most runs end in silence, and need not wait until the writes of the check have spread.
    let may_have_exchange = cluster.may_have_exchange();
    let mut recovery = check_recovery(cluster, scenario);
    if may_have_exchange && !recovery.prevents_pass() && !recovery.has_stopped {
        recovery.add_traffic_result(cluster.await_exchanges());
    }
    recovery
}

/// Checks that the cluster serves again, both before and after the late restarts.
/// The check before them also makes the write that builds on a dropped page.
fn check_recovery(cluster: &mut dyn SettledCluster, scenario: &Scenario) -> Recovery {
    let Some(restarts) = cluster.find_late_restarts() else { return check_service(cluster, scenario) };
    if !restarts.has_check_with_duplicates {
        let before = check_service(cluster, scenario);
        if before.prevents_pass() {
            return before;
        }
    }

    let after = Wait { cluster, scenario, figures: None }.judge_late_restarts(&restarts);
    if after.has_failed() { after } else { check_service(cluster, scenario) }
}

/// Checks that the cluster serves now, and waits for the events that its judge then expects.
fn check_service(cluster: &mut dyn SettledCluster, scenario: &Scenario) -> Recovery {
    let past = cluster.list_past_faults();
    let recovery = cluster.check_recovery(&past);
    if recovery.awaits_events {
        return Wait { cluster, scenario, figures: None }.await_events(recovery, &past);
    }
    recovery
}

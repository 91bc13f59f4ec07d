//! Inserts pauses between the steps of a scenario, and keeps their order.
//!
//! Shrinking leaves each step only the time that the old program needed.
//! With the same steps further apart, a slower program goes through the same states.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::{Fault, FaultKind};

use crate::shrink::times::{edit_settings, storm_end};

/// Maximum total length of the pauses in a scenario, because a program with timers costs real time even while
/// it is idle.
const MAX_TOTAL: Span = Span::from_secs(60);

/// Something that a scenario lets happen. The steps of one instant come in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// A fault begins or ends.
    Fault,
    /// Nodes start or restart.
    Start,
    Request,
}

/// Returns the scenario with the pause that `pause_after` returns after each step.
/// A deviation moves with the step before it.
pub(super) fn insert(scenario: &Scenario, mut pause_after: impl FnMut(Step) -> Span) -> Scenario {
    let steps = list_steps(scenario);
    let pauses: Vec<Span> = steps.iter().map(|(_, step)| pause_after(*step)).collect();
    let count = pauses.iter().filter(|pause| !pause.is_zero()).count().max(1);
    let longest = Span::from_nanos(MAX_TOTAL.as_nanos() / count as u64);

    // For each step the sum of the pauses before it, and then that of all.
    let mut delays = vec![Span::ZERO];
    for (index, pause) in pauses.into_iter().enumerate() {
        delays.push(delays[index] + pause.min(longest));
    }

    let postpone =
        |time: Time, step: Step| time + delays[steps.partition_point(|other| *other < (time, step))];
    let mut copy = scenario.clone();
    for operation in copy.operations.iter_mut().flatten() {
        operation.at = postpone(operation.at, Step::Request);
    }

    for fault in &mut copy.faults {
        let at = postpone(fault.at, Step::Fault);
        fault.lasts = end_of(fault).map(|end| postpone(end, Step::Fault).since(at)).or(fault.lasts);
        fault.at = at;
    }

    for deviation in &mut copy.deviations {
        *deviation = deviation.map_times(|time| postpone(time, Step::Request));
    }

    extend_storm(&mut copy, |end| end + delays[steps.len()]);
    copy
}

/// Returns the different steps, in their order.
pub(super) fn list_steps(scenario: &Scenario) -> Vec<(Time, Step)> {
    let mut steps = vec![(Time::ZERO, Step::Start)];
    steps.extend(scenario.operations.iter().flatten().map(|operation| (operation.at, Step::Request)));
    for fault in &scenario.faults {
        let is_join = matches!(fault.fault, FaultKind::Join(_));
        steps.push((fault.at, if is_join { Step::Start } else { Step::Fault }));
        let last_step = if is_outage(&fault.fault) { Step::Start } else { Step::Fault };
        steps.extend(end_of(fault).map(|end| (end, last_step)));
    }

    for deviation in &scenario.deviations {
        if let Deviation::Crash(outage) | Deviation::Wipe(outage) = deviation {
            steps.push((outage.at + outage.lasts, Step::Start));
        }
    }

    steps.sort_unstable();
    steps.dedup();
    steps
}

/// Returns whether nodes restart after the fault.
pub(super) fn is_outage(kind: &FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::Crash(_)
            | FaultKind::Kill(_)
            | FaultKind::Wipe(_)
            | FaultKind::Aimed(_)
            | FaultKind::Stop(_)
            | FaultKind::NewAddress(_)
    )
}

/// Returns the time at which a fault ends, if it has a duration.
pub(super) fn end_of(fault: &Fault) -> Option<Time> {
    fault.lasts.filter(|span| *span != Span::FOREVER).map(|span| fault.at + span)
}

/// Lets the storm end at the time that `new_end` returns for its present end, if that is later.
pub(super) fn extend_storm(scenario: &mut Scenario, new_end: impl FnOnce(Time) -> Time) {
    let Some(end) = storm_end(scenario) else { return };
    let time_limit = new_end(end).max(end).since(Time::ZERO + scenario.warmup);
    scenario.workload = edit_settings(&scenario.workload, |settings| {
        settings.set(&format!("time_limit={time_limit}")).expect("settings are an object");
    });
}

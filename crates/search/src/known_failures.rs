//! Tells a further bug from those that a test has reported.
//!
//! One bug often has several symptoms. So a run shows a further bug only if it still fails without the
//! classes of faults that the reported failures need, or if it panics in a new place. The classes are coarse,
//! because one missing retry shows with a cut, a pause or a lossy link alike.
//!
//! The four classes are lost or late messages, restarts, wrong clocks, and failing disks.

use std::collections::BTreeSet;

use rumormill_engine::base::id::NodeSet;
use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::order::{Action, OrderedStep};
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;

use crate::explicit::explicit;
use crate::judging::Summary;
use crate::judging::summary::identify_failure;
use crate::protocol::Protocol;
use crate::reduction::{FailingRun, Reduction};
use crate::shrink::times::{set_storm_end, storm_end};
use crate::shrink::without_faults;
use crate::unknown_runs::is_lost_to_wipes;

/// The time between two steps of an order without late messages.
const CALM_STEP: Span = Span::from_millis(50);

/// What faults do to a system. Different classes need different defences.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Harm {
    /// Messages are lost, late or duplicated.
    Messages,
    /// A node loses its memory, or even its disk.
    Restart,
    Clock,
    Disk,
}

impl Harm {
    /// Returns `None` for a fault that only changes the members, or runs an action.
    fn of_fault(fault: &FaultKind) -> Option<Harm> {
        use FaultGroup::*;
        if matches!(fault, FaultKind::Join(_)) {
            return None;
        }
        match FaultGroup::of(fault) {
            Cut | Pause | BadLinks | Stall | Reset | Split | OneClient | Lookups | NewAddress
            | SilentDrop | LongOutage => Some(Harm::Messages),
            Crash | Kill | Wipe | Stop | KillChild => Some(Harm::Restart),
            WrongClock | ClockStep => Some(Harm::Clock),
            BadDisk | FullDisk => Some(Harm::Disk),
            Action => None,
        }
    }

    /// Returns `None` for a request, and for a time without faults. Any message or timer may be late.
    fn of_step(step: &OrderedStep) -> Option<Harm> {
        match step.action {
            Action::Request(_) | Action::Run(_) => None,
            _ => {
                Some(step.action.to_node_fault().and_then(|it| Harm::of_fault(&it)).unwrap_or(Harm::Messages))
            }
        }
    }

    fn of_deviation(deviation: &Deviation) -> Harm {
        use Deviation::*;
        match deviation {
            Lose(_) | Delay(_) | Duplicate(_) | Pause(_) => Harm::Messages,
            Crash(_) | Wipe(_) => Harm::Restart,
        }
    }
}

/// A failure that has been shrunk and reported.
#[derive(Clone, Debug)]
pub struct KnownFailure {
    identity: String,
    /// The classes of the faults of its shrunk run.
    pub(crate) needs: BTreeSet<Harm>,
    /// Whether it explains every run with its symptom.
    is_told_by_symptom: bool,
    /// The seed of the run that was found.
    pub seed: u64,
}

impl KnownFailure {
    /// Examines a run after its reduction. That may take one further run.
    pub fn new(reduction: &Reduction<'_>) -> KnownFailure {
        let Reduction { protocol, original, smallest, summary, position } = reduction;
        let identity = identify_symptom(smallest, summary).unwrap_or_default();

        // A run that is not fully shrunk has needless faults, so they tell no bug with its symptom apart.
        let needs = list_needed_harms(*protocol, smallest, summary);
        let is_told_by_symptom = needs.is_empty() || position.is_some() || is_panic(summary);
        KnownFailure { identity, needs, is_told_by_symptom, seed: original.seed }
    }
}

/// Returns a run that fails for another cause than all `known` failures, if this run has one.
/// The result may lack some of its faults.
pub fn isolate_further_failure(
    protocol: &dyn Protocol,
    known: &[KnownFailure],
    failing: FailingRun,
) -> Option<FailingRun> {
    let identity = identify_symptom(&failing.scenario, &failing.summary)?;
    let is_new = known.iter().all(|known| known.identity != identity);
    if is_new && is_panic(&failing.summary) {
        return Some(failing);
    }
    if known.iter().any(|known| known.identity == identity && known.is_told_by_symptom) {
        return None;
    }

    let known_needs: BTreeSet<Harm> = known.iter().flat_map(|known| &known.needs).copied().collect();
    let scenario = without_harms(&explicit(protocol, &failing.scenario), &known_needs);
    let summary = protocol.run_without_digest(&scenario);
    // Without the other faults, its wipes may destroy every copy, which no fix could prevent.
    if summary.verdict != Verdict::Fail || is_lost_to_wipes(protocol, &scenario, &summary) {
        return None;
    }

    let remaining = identify_symptom(&scenario, &summary)?;
    let needs = list_needed_harms(protocol, &scenario, &summary);
    let mut alike = known.iter().filter(|known| known.identity == remaining);
    let is_further =
        needs.is_disjoint(&known_needs) && alike.all(|known| !known.is_told_by_symptom && !needs.is_empty());
    is_further.then(|| FailingRun::new(scenario, summary))
}

/// Returns whether a failure is a panic, whose place names its cause.
fn is_panic(summary: &Summary) -> bool {
    summary.worst_kind() == Some(ProblemKind::Panic)
}

/// Returns what all runs with the symptom of this one have in common.
///
/// The judge of steps gives a failure the kind "REASON at PLACE". The reason depends on the faults of the
/// run, so only the place counts.
fn identify_symptom(scenario: &Scenario, summary: &Summary) -> Option<String> {
    let identity = identify_failure(scenario, summary)?;
    match identity.split_once(" at ") {
        Some((_reason, place)) if scenario.traits.has_steps => Some(place.to_owned()),
        Some(_) | None => Some(identity),
    }
}

/// Returns the classes of the faults of a failing run. A node that is down also misses messages, so restarts
/// count as lost messages if the run also fails with cuts in their place. A panic must then be the same.
fn list_needed_harms(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> BTreeSet<Harm> {
    if !scenario.order.is_empty() {
        return list_harms_of_order(protocol, scenario);
    }

    let mut harms: BTreeSet<Harm> =
        scenario.faults.iter().filter_map(|it| Harm::of_fault(&it.fault)).collect();
    harms.extend(scenario.deviations.iter().map(Harm::of_deviation));
    if summary.counters.lost + summary.counters.duplicated > 0 {
        harms.insert(Harm::Messages);
    }

    if harms.contains(&Harm::Restart) {
        let cut = with_cuts_for_restarts(scenario);
        let of_cut = protocol.run_without_digest(&cut);
        let is_alike = if is_panic(summary) {
            identify_failure(&cut, &of_cut) == identify_failure(scenario, summary)
        } else {
            of_cut.verdict == Verdict::Fail
        };
        if is_alike {
            harms.remove(&Harm::Restart);
            harms.insert(Harm::Messages);
        }
    }
    harms
}

/// Returns the classes of the steps of an order. Its messages count only if it passes with punctual ones.
fn list_harms_of_order(protocol: &dyn Protocol, scenario: &Scenario) -> BTreeSet<Harm> {
    let mut harms: BTreeSet<Harm> = scenario.order.iter().filter_map(Harm::of_step).collect();
    let punctual = without_harms(scenario, &BTreeSet::from([Harm::Messages]));
    if protocol.run_without_digest(&punctual).verdict == Verdict::Fail {
        harms.remove(&Harm::Messages);
    } else {
        harms.insert(Harm::Messages);
    }
    harms
}

/// Returns an explicit scenario without the faults of these classes.
fn without_harms(scenario: &Scenario, harms: &BTreeSet<Harm>) -> Scenario {
    let mut rest = scenario.clone();
    rest.faults.retain(|fault| Harm::of_fault(&fault.fault).is_none_or(|harm| !harms.contains(&harm)));
    rest.deviations.retain(|deviation| !harms.contains(&Harm::of_deviation(deviation)));
    rest.order.retain(|step| Harm::of_step(step).is_none_or(|harm| !harms.contains(&harm)));
    if harms.contains(&Harm::Messages) {
        rest.network = without_faults(scenario).network;
        add_calm_steps(&mut rest);
    }
    rest
}

/// Lets the cluster run between the steps of an order, which has lost those for its messages and timers.
fn add_calm_steps(scenario: &mut Scenario) {
    let Some(end) = storm_end(scenario) else { return };
    let mut order = Vec::new();
    let mut skews = Vec::new();
    for step in scenario.order.drain(..) {
        // A pause would let the sync end that such a restart interrupts.
        let interrupts =
            matches!(step.action, Action::Crash(it) | Action::Kill(it) if it.after_syncs.is_some());
        if !interrupts {
            order.push(OrderedStep { id: 0, action: Action::Run(CALM_STEP) });
            // That has ended the skews.
            order.extend_from_slice(&skews);
        }
        if matches!(step.action, Action::Skew(_)) {
            skews.push(step.clone());
        }
        order.push(step);
    }

    if !order.is_empty() {
        set_storm_end(scenario, end + Span::from_nanos(CALM_STEP.as_nanos() * order.len() as u64));
    }
    scenario.order = order;
}

/// Returns an explicit scenario in which nodes keep running, and only hear nothing while they were down.
fn with_cuts_for_restarts(scenario: &Scenario) -> Scenario {
    let mut cut = without_harms(scenario, &BTreeSet::from([Harm::Restart]));
    let everyone = NodeSet::from_nodes(scenario.members().iter());
    let of_deviations = scenario.deviations.iter().filter_map(|deviation| Some(deviation.to_node_fault()?.1));
    for fault in scenario.faults.iter().cloned().chain(of_deviations) {
        if let FaultKind::Crash(nodes) | FaultKind::Kill(nodes) | FaultKind::Wipe(nodes) = &fault.fault {
            let kind = FaultKind::Cut { from: everyone.clone(), to: nodes.clone() };
            cut.faults.push(Fault { fault: kind, ..fault });
        }
    }
    cut
}

//! Counts what the faults of runs have reached.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::FaultKind;
pub(crate) use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_engine::sim::reactive::busiest::BusiestFinder;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::ReadOrWrite;
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::Summary;
use rumormill_search::judging::claims::Claims;
use rumormill_search::judging::fault_effects::{FaultEffect, fault_effects};
use rumormill_search::judging::summary::describes_state;
use serde::{Deserialize, Serialize};

use super::step_coverage::StepCoverage;

/// Time for which a node must be the busiest before that counts.
/// Among equal nodes another one leads at almost every message.
const MIN_LEAD: Span = Span::from_millis(500);

/// Number of messages per node that must arrive meanwhile.
/// Equal nodes that talk rarely lead for long by chance.
const MIN_LEAD_MESSAGES: u64 = 8;

/// A hunt proves nothing if fewer than one in this many requests are served.
const MIN_SERVED_SHARE: u64 = 50;

/// Returns the groups of the faults that took effect in a run.
pub(crate) fn list_effective_groups(scenario: &Scenario, summary: &Summary) -> BTreeSet<FaultGroup> {
    let faults = summary.faults.iter().zip(fault_effects(summary, scenario));
    let effective = faults.filter(|(_, effect)| *effect == FaultEffect::TookEffect);
    effective.map(|(fault, _)| FaultGroup::with_length(fault)).chain(list_message_faults(scenario)).collect()
}

/// Returns the group of link faults once for each deviation of a message, such as a late one of a walk.
pub(crate) fn list_message_faults(scenario: &Scenario) -> impl Iterator<Item = FaultGroup> {
    scenario.deviations.iter().filter(|deviation| deviation.affects_message()).map(|_| FaultGroup::BadLinks)
}

/// Sums over runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reach {
    /// The faults that took effect.
    pub(crate) faults: BTreeMap<FaultGroup, u64>,
    /// How often, after all faults so far had ended, a further write was sent and succeeded.
    pub(crate) recoveries: u64,
    /// How often another node became the busiest and stayed so for [`MIN_LEAD`] and [`MIN_LEAD_MESSAGES`],
    /// after the first fault of a run.
    pub(crate) busiest_changes: u64,
    pub(crate) requests: u64,
    /// The requests that succeeded, or got an error that tells the state.
    pub(crate) served: u64,
    /// For each condition or pattern that should occur sometimes, and each rare path, the number of runs with
    /// it.
    pub(crate) seen: BTreeMap<String, u64>,
    /// For each action that was drawn, how often its command has succeeded.
    pub(crate) actions: BTreeMap<String, u64>,
    #[serde(default)]
    pub(crate) steps: StepCoverage,
    /// The walks that were screened. Only one of each batch is a run of the hunt.
    #[serde(default)]
    pub(crate) walks: u64,
    #[serde(default)]
    pub(crate) claims: Claims,
}

impl Reach {
    pub(crate) fn add(&mut self, other: &Reach) {
        for (group, count) in &other.faults {
            *self.faults.entry(*group).or_default() += count;
        }

        for (name, count) in &other.seen {
            *self.seen.entry(name.clone()).or_default() += count;
        }

        for (name, count) in &other.actions {
            *self.actions.entry(name.clone()).or_default() += count;
        }

        self.steps.add(&other.steps);
        self.walks += other.walks;
        self.claims.add(&other.claims);
        self.recoveries += other.recoveries;
        self.busiest_changes += other.busiest_changes;
        self.requests += other.requests;
        self.served += other.served;
    }

    pub(crate) fn fault_count(&self) -> u64 {
        self.faults.values().sum()
    }

    /// Returns whether so few requests have succeeded that a hunt proves nothing.
    pub(crate) fn has_few_successes(&self) -> bool {
        self.served * MIN_SERVED_SHARE < self.requests
    }
}

/// Observes one run.
#[derive(Debug)]
pub(crate) struct ReachCounter {
    reach: Reach,
    finder: BusiestFinder,
    /// The latest node that was the busiest for long enough, and since when the present one is.
    leader: NodeId,
    leads_since: Time,
    /// The messages that have arrived since then, and how many make a lead count.
    lead_messages: u64,
    min_lead_messages: u64,
    active_faults: usize,
    has_had_fault: bool,
    /// The writes that were sent since all faults have ended. `None` if no recovery is awaited.
    later_writes: Option<IndexSet<usize>>,
}

impl ReachCounter {
    /// `first` counts as the busiest node until there are messages.
    pub(crate) fn new(scenario: &Scenario, first: NodeId) -> ReachCounter {
        let finder = BusiestFinder::new(scenario.nodes, first);
        ReachCounter {
            reach: Reach::default(),
            finder,
            leader: first,
            leads_since: Time::ZERO,
            lead_messages: 0,
            min_lead_messages: MIN_LEAD_MESSAGES * u64::from(scenario.nodes),
            active_faults: 0,
            has_had_fault: false,
            later_writes: None,
        }
    }

    pub(crate) fn busiest(&self) -> NodeId {
        self.finder.busiest()
    }

    pub(crate) fn finish(mut self, scenario: &Scenario, summary: &Summary) -> Reach {
        for (fault, effect) in summary.faults.iter().zip(fault_effects(summary, scenario)) {
            if effect == FaultEffect::TookEffect {
                *self.reach.faults.entry(FaultGroup::with_length(fault)).or_default() += 1;
            }
            if let FaultKind::Action(action) = &fault.fault {
                *self.reach.actions.entry(printable(&action.name)).or_default() +=
                    u64::from(effect == FaultEffect::TookEffect);
            }
        }
        for group in list_message_faults(scenario) {
            *self.reach.faults.entry(group).or_default() += 1;
        }

        let seen = summary.reached.iter().map(|(name, is_seen)| ((*name).to_owned(), u64::from(*is_seen)));
        let paths = rumormill_search::judging::rare_paths::rare_path_uses(summary).iter();
        let paths =
            paths.map(|path| (format!("the rare path `{}`", path.name), u64::from(path.taken_count > 0)));
        Reach { seen: seen.chain(paths).collect(), ..self.reach }
    }
}

impl Observer for ReachCounter {
    fn wants_logs(&self) -> bool {
        false
    }

    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        let busiest = self.finder.busiest();
        if busiest != self.leader
            && self.lead_messages >= self.min_lead_messages
            && now.since(self.leads_since) >= MIN_LEAD
        {
            self.leader = busiest;
            self.reach.busiest_changes += u64::from(self.has_had_fault);
        }

        self.finder.see(event);
        if self.finder.busiest() != busiest {
            self.leads_since = now;
            self.lead_messages = 0;
        }

        match *event {
            TraceEvent::Deliver(..) => self.lead_messages += 1,
            // A system needs no recovery from a split, which may last for the whole load.
            TraceEvent::FaultBegins(_, fault) | TraceEvent::FaultEnds(_, fault)
                if matches!(fault.fault, FaultKind::Split(_)) => {}
            TraceEvent::FaultBegins(..) => {
                self.active_faults += 1;
                self.has_had_fault = true;
                self.later_writes = None;
            }
            TraceEvent::FaultEnds(..) => {
                self.active_faults = self.active_faults.saturating_sub(1);
                self.later_writes = (self.active_faults == 0).then(IndexSet::default);
            }
            TraceEvent::Invoke(operation, .., effect) => {
                self.reach.requests += 1;
                if effect == ReadOrWrite::Changes
                    && let Some(writes) = &mut self.later_writes
                {
                    writes.insert(operation);
                }
            }
            TraceEvent::Response(operation, _, _, response) => {
                self.reach.served +=
                    u64::from(response.err().is_none_or(|error| describes_state(error.code)));
                let awaited =
                    self.later_writes.take_if(|writes| response.is_ok() && writes.contains(&operation));
                self.reach.recoveries += u64::from(awaited.is_some());
            }
            _ => {}
        }
    }
}

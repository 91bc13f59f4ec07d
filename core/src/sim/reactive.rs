//! The nemesis "reactive": faults that begin during the run, in response to what the nodes do.
//!
//! [`cues`] turns events into cues, [`rules`] says which fault follows a cue, and a [`Reactor`] runs them in
//! rounds. This module appends its faults to the schedule as they begin. They are plain faults, so a scenario
//! that lists them has the same run.

use super::Sim;
use super::fault::Fault;
use super::fault::TransitionKind::{Begin, End};
use super::faults::FaultSchedule;
use super::faults::untouched::untouched_faults;
use super::network::Network;
use super::observer::AttachedObserver;
use super::script::driver::{Reaction, SharedDriver, lock_driver};
use super::script::look::MovedRequest;
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

pub(crate) mod busiest;
pub(crate) mod cues;
pub(crate) mod reactor;
pub(crate) mod rules;
pub(crate) mod steering;

use reactor::Reactor;

/// The faults that a scenario must list to repeat a run, and what is known about each.
#[derive(Clone, Debug)]
pub struct ListedFaults {
    /// The planned faults, and then those of the reactor.
    pub faults: Vec<Fault>,
    /// For each of them, the number of messages that it has dropped.
    pub cut_by: Vec<u64>,
    /// The indices of those that have touched nothing, ascending.
    pub untouched: Vec<usize>,
}

/// Returns the first `planned_count` faults of a run and those of its reactor.
/// Deviations and aimed faults add others.
pub fn list_faults<N: Node, W>(sim: &Sim<'_, N, W>, planned_count: usize) -> ListedFaults {
    list_scheduled(&sim.faults, &sim.network, planned_count)
}

fn list_scheduled(schedule: &FaultSchedule, network: &Network, planned_count: usize) -> ListedFaults {
    let mut indices: Vec<usize> = (0..planned_count).collect();
    indices.extend(&schedule.from_reactor);

    let mut untouched = untouched_faults(schedule, network);
    if !schedule.from_reactor.is_empty() {
        // The list leaves out some faults of the schedule, so later ones have other indices in it.
        untouched = (0..indices.len())
            .filter(|position| untouched.binary_search(&indices[*position]).is_ok())
            .collect();
    }

    ListedFaults {
        faults: indices.iter().map(|index| schedule.all[*index].clone()).collect(),
        cut_by: indices.iter().map(|index| schedule.drops_by_fault[*index]).collect(),
        untouched,
    }
}

/// Returns the cluster with a reactor, if there is one. A snapshot does not have it.
pub fn with_reactor<N: Node, W>(mut sim: Sim<'_, N, W>, reactor: Option<Reactor>) -> Sim<'_, N, W> {
    if let Some(reactor) = reactor {
        sim.observer.get_or_insert_with(AttachedObserver::default).reactor = Some(Box::new(reactor));
        sim.bounds.reacts = true;
    }
    sim
}

/// Returns the cluster with a driver, if there is one.
pub fn with_driver<N: Node, W>(mut sim: Sim<'_, N, W>, driver: Option<SharedDriver>) -> Sim<'_, N, W> {
    if driver.is_some() {
        sim.observer.get_or_insert_with(AttachedObserver::default).driver = driver;
        sim.bounds.reacts = true;
    }
    sim
}

impl AttachedObserver<'_> {
    #[inline(never)]
    fn next_reaction(&self) -> Time {
        let mut due = Time::MAX;
        if let Some(driver) = &self.driver {
            due = lock_driver(driver).due();
        }
        if let Some(reactor) = &self.reactor {
            due = due.min(reactor.due());
        }
        due
    }

    /// Schedules a fault that is due, or returns a request that is.
    fn react(&mut self, at: Time, schedule: &mut FaultSchedule) -> Option<MovedRequest> {
        if let Some(reactor) = &mut self.reactor
            && reactor.due() == at
        {
            reactor.act(at, schedule);
            return None;
        }

        let driver = self.driver.as_ref()?;
        let reaction = lock_driver(driver).act(at)?;
        match reaction {
            Reaction::Fault(fault) => {
                schedule.add_reaction(fault);
                None
            }
            Reaction::Request(moved) => Some(moved),
        }
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Returns when the reactor next wants to act, or [`Time::MAX`].
    #[inline(always)]
    pub(super) fn next_reaction(&self) -> Time {
        if !self.bounds.reacts {
            return Time::MAX;
        }
        self.observer.as_ref().map_or(Time::MAX, AttachedObserver::next_reaction)
    }

    /// Lets the reactor schedule what it wants for `at`, before the clock gets there.
    pub(super) fn react(&mut self, at: Time) {
        if let Some(observer) = &mut self.observer
            && let Some(moved) = observer.react(at, &mut self.faults)
            && const { N::IS_EXTERNAL }
        {
            self.clients.move_request(moved, self.now);
        }
        self.update_next_check();
    }
}

impl FaultSchedule {
    /// Appends a fault of the reactor. Returns its index.
    fn add_reaction(&mut self, fault: Fault) -> usize {
        let (begin, end) = fault.period(self.storm_end);
        let index = self.push(fault);
        self.from_reactor.push(index);
        self.add_transition(index, Begin, begin);
        self.add_transition(index, End, end);
        index
    }

    /// Lets a fault that has begun before `at` end then, unless it ends earlier.
    fn end_reaction(&mut self, fault: usize, at: Time) {
        let (begin, end) = self.all[fault].period(self.storm_end);
        if begin < at && at < end {
            self.all[fault].lasts = Some(at.since(begin));
            self.transitions.retain(|transition| transition.fault != fault);
            self.add_transition(fault, End, at);
        }
    }
}

//! The nemesis "reactive": faults that begin during the run, in response to what the nodes do.
//!
//! [`cues`] turns events into cues, [`rules`] says which fault follows a cue, and a [`Reactor`] runs them in
//! rounds. This module appends its faults to the schedule as they begin. They are plain faults, so a scenario
//! that lists them has the same run.

use super::active_faults::FaultSchedule;
use super::active_faults::untouched::untouched_faults;
use super::fault::Fault;
use super::fault::TransitionKind::{Begin, End};
use super::network::Network;
use super::observer::AttachedObserver;
use super::script::driver::{Reaction, SharedDriver, lock_driver};
use super::script::look::MovedRequest;
use super::{Programs, Sim};
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

pub mod busiest;
pub(crate) mod cues;
pub mod reactor;
pub(crate) mod rules;
pub mod steering;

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

/// Returns the first `planned_count` faults of a run, followed by those that its reactor or scripts have
/// added.
/// The faults that deviations and aimed faults have added are left out, because a replay adds them again.
pub fn list_faults<N: Node, W, P>(sim: &Sim<'_, N, W, P>, planned_count: usize) -> ListedFaults {
    list_scheduled(&sim.faults, &sim.network, planned_count)
}

/// Returns the first `planned_count` faults of the schedule, followed by those that were added as reactions
/// during the run. The result also says how many messages each has dropped, and which have had no effect.
fn list_scheduled(schedule: &FaultSchedule, network: &Network, planned_count: usize) -> ListedFaults {
    let mut indices: Vec<usize> = (0..planned_count).collect();
    indices.extend(&schedule.from_reactor);

    let mut untouched = untouched_faults(schedule, network);
    if !schedule.from_reactor.is_empty() {
        // Convert indices in the schedule to positions in the list, which leaves out some faults.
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

/// Returns the cluster with `reactor` attached, or unchanged for `None`. Snapshots do not include the
/// reactor.
pub fn with_reactor<N: Node, W, P>(mut sim: Sim<'_, N, W, P>, reactor: Option<Reactor>) -> Sim<'_, N, W, P> {
    if let Some(reactor) = reactor {
        sim.observer.get_or_insert_with(AttachedObserver::default).reactor = Some(Box::new(reactor));
        sim.bounds.reacts = true;
    }
    sim
}

/// Returns the cluster with a driver, if there is one.
pub fn with_driver<N: Node, W, P>(
    mut sim: Sim<'_, N, W, P>,
    driver: Option<SharedDriver>,
) -> Sim<'_, N, W, P> {
    if driver.is_some() {
        sim.observer.get_or_insert_with(AttachedObserver::default).driver = driver;
        sim.bounds.reacts = true;
    }
    sim
}

impl AttachedObserver<'_> {
    /// Returns when the driver or the reactor next wants to act, or `Time::MAX`.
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

    /// Lets the reactor act if it is due at `at`, and otherwise the driver.
    /// A fault that results is added to `schedule`. A request that the driver sends early is returned.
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

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns when the reactor or the driver next wants to act, or [`Time::MAX`].
    #[inline(always)]
    pub(super) fn next_reaction(&self) -> Time {
        if !self.bounds.reacts {
            return Time::MAX;
        }
        self.observer.as_ref().map_or(Time::MAX, AttachedObserver::next_reaction)
    }

    /// Lets the reactor or the driver schedule a fault or a request for `at`, before the clock gets there.
    /// Requests are moved only if the nodes are external.
    pub(super) fn react(&mut self, at: Time) {
        if let Some(observer) = &mut self.observer
            && let Some(moved) = observer.react(at, &mut self.faults)
            && const { P::EXIST }
        {
            self.clients.move_request(moved, self.now);
        }
        self.update_next_check();
    }
}

impl FaultSchedule {
    /// Appends and schedules a fault of the reactor or of a script. Returns its index.
    fn add_reaction(&mut self, fault: Fault) -> usize {
        let (begin, end) = fault.period(self.storm_end);
        let index = self.push(fault);
        self.from_reactor.push(index);
        self.add_transition(index, Begin, begin);
        self.add_transition(index, End, end);
        index
    }

    /// Shortens the fault with the index `fault`, so that it ends at `at`.
    /// Does nothing unless the fault begins before `at` and would end after it.
    fn end_reaction(&mut self, fault: usize, at: Time) {
        let (begin, end) = self.all[fault].period(self.storm_end);
        if begin < at && at < end {
            self.all[fault].lasts = Some(at.since(begin));
            self.transitions.retain(|transition| transition.fault != fault);
            self.add_transition(fault, End, at);
        }
    }
}

//! Calls a function just before the event with a given number, while the nodes are still in that moment.
//!
//! An ordinary observer cannot do that: it gets the events after the end of a run only once they are known
//! to show a failure. This module knows no debugger.

use std::cell::Cell;
use std::num::NonZeroU64;

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::inspection::InspectedState;
use crate::sim::{Observer, TraceEvent};

/// The place at which one run stops. It numbers events as a transcript does.
pub struct Breakpoint {
    event_number: NonZeroU64,
    stop: fn(NonZeroU64),
    events_seen: Cell<u64>,
}

impl Breakpoint {
    /// Creates a breakpoint that calls `stop` with the number of its event.
    pub fn new(event_number: NonZeroU64, stop: fn(NonZeroU64)) -> Breakpoint {
        Breakpoint { event_number, stop, events_seen: Cell::new(0) }
    }

    fn count_event(&self) {
        self.events_seen.set(self.events_seen.get() + 1);
        if self.events_seen.get() == self.event_number.get() {
            (self.stop)(self.event_number);
        }
    }
}

/// An observer that counts events for a breakpoint, and passes them on. It passes on no sends.
pub struct BreakpointObserver<'a> {
    breakpoint: Option<&'a Breakpoint>,
    next: Option<&'a mut dyn Observer>,
}

impl<'a> BreakpointObserver<'a> {
    pub fn new(
        breakpoint: Option<&'a Breakpoint>,
        next: Option<&'a mut (dyn Observer + '_)>,
    ) -> BreakpointObserver<'a> {
        BreakpointObserver { breakpoint, next: next.map(|next| next as &mut dyn Observer) }
    }

    /// Returns the observer for a simulator. Without a breakpoint that is the next one itself, so that other
    /// runs pay nothing.
    pub fn as_observer(&mut self) -> Option<&mut dyn Observer> {
        if self.breakpoint.is_some() {
            return Some(self);
        }
        self.next.as_mut().map(|next| &mut **next as &mut dyn Observer)
    }
}

impl Observer for BreakpointObserver<'_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.next.see(now, event);
        if let Some(breakpoint) = self.breakpoint
            && !event.is_annotation()
        {
            breakpoint.count_event();
        }
    }

    fn wants_logs(&self) -> bool {
        self.next.wants_logs()
    }

    fn wants_states(&self) -> bool {
        self.next.wants_states()
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        self.next.see_state(now, node, state);
    }
}

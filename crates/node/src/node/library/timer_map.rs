//! Numeric ids for the timers of a wrapped library.

use std::collections::BTreeMap;

/// The pending timers of a library, each with a number that a [`Node::Timer`](crate::node::Node::Timer) can
/// hold.
///
/// Timers of a node must be `Copy`, `Eq` and `Hash`.
/// Those of a library often are not, so the node keeps them here:
///
/// ```
/// # use rumormill_node::{library::TimerMap, node::{Context, Node}, time::Span};
/// # fn example<N: Node<Timer = u64>>(timers: &mut TimerMap<String>, timer: String, after: Span, number: u64, ctx: &mut Context<'_, N>) {
/// ctx.set_timer(timers.insert(timer), after); // the library asks for a timer
/// let timer = timers.remove(number);          // the timer with this number fires
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct TimerMap<T> {
    pending: BTreeMap<u64, T>,
    last_id: u64,
}

impl<T> Default for TimerMap<T> {
    fn default() -> TimerMap<T> {
        TimerMap { pending: BTreeMap::new(), last_id: 0 }
    }
}

impl<T> TimerMap<T> {
    /// Returns an empty map.
    pub fn new() -> TimerMap<T> {
        TimerMap::default()
    }

    /// Stores a timer, and returns its number. No number is used twice.
    pub fn insert(&mut self, timer: T) -> u64 {
        self.last_id += 1;
        self.pending.insert(self.last_id, timer);
        self.last_id
    }

    /// Removes a timer that fires or is cancelled.
    ///
    /// # Panics
    /// If there is no timer with this number. The simulator lets each timer fire only once.
    #[track_caller]
    pub fn remove(&mut self, id: u64) -> T {
        self.pending.remove(&id).unwrap_or_else(|| panic!("timer {id} is not pending"))
    }

    /// Removes the first timer for which the condition holds, and returns its number, so that the node can
    /// cancel it.
    pub fn take(&mut self, condition: impl Fn(&T) -> bool) -> Option<u64> {
        let id = self.pending.iter().find(|(_, timer)| condition(timer)).map(|(id, _)| *id)?;
        self.pending.remove(&id);
        Some(id)
    }

    /// Returns the number of pending timers.
    pub fn len(&self) -> usize {
        self.pending.len()
    }

    /// Returns whether no timer is pending.
    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timer_ids_are_unique() {
        let mut timers = TimerMap::new();
        let probe = timers.insert("probe");
        let join = timers.insert("join");
        assert_eq!(timers.remove(probe), "probe");
        assert!(timers.insert("probe") > join, "a number would be used twice");
        assert_eq!(timers.take(|timer| *timer == "join"), Some(join));
        assert_eq!((timers.take(|timer| *timer == "join"), timers.len()), (None, 1));
    }
}

//! The queue of one link, which transmits one thing at a time.
//! It knows durations, but no messages and no rates.
//!
//! A transmission either waits for all earlier ones, or overtakes them.
//! Those that it overtakes then end later by its duration.

use crate::base::time::{Span, Time};

/// The state of a link.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LinkQueue {
    /// When all transmissions end.
    idle_at: Time,
    /// When the overtaking transmissions end. Never after `idle_at`.
    overtaking_ends_at: Time,
    /// The sum of the durations of all overtaking transmissions so far.
    overtaking_total: Span,
}

/// A transmission that later ones may overtake.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transmission {
    /// When the last bit leaves the link, as far as known.
    pub(super) end: Time,
    /// The link's `overtaking_total` that `end` accounts for.
    overtaking_total: Span,
}

impl LinkQueue {
    pub(super) fn is_busy_at(&self, time: Time) -> bool {
        self.idle_at > time
    }

    /// Appends a transmission, however long it has to wait.
    pub(super) fn append(&mut self, now: Time, duration: Span) -> Transmission {
        self.idle_at = now.max(self.idle_at) + duration;
        Transmission { end: self.idle_at, overtaking_total: self.overtaking_total }
    }

    /// Appends a transmission, unless it would wait longer than `max_wait`.
    pub(super) fn try_append(&mut self, now: Time, duration: Span, max_wait: Span) -> Option<Transmission> {
        if self.idle_at.since(now) > max_wait {
            return None;
        }
        Some(self.append(now, duration))
    }

    /// Adds a transmission that waits only for other overtaking ones, and returns its end.
    /// `None` if it would wait longer than `max_wait`.
    pub(super) fn try_overtake(&mut self, now: Time, duration: Span, max_wait: Span) -> Option<Time> {
        if self.overtaking_ends_at.since(now) > max_wait {
            return None;
        }

        // The link as a whole is busy for that much longer.
        self.append(now, duration);
        self.overtaking_total = self.overtaking_total + duration;
        self.overtaking_ends_at = now.max(self.overtaking_ends_at) + duration;
        Some(self.overtaking_ends_at)
    }

    /// Returns the transmission with its new end if it was overtaken, or `None` if it has ended.
    ///
    /// Call this at the transmission's `end`: after that, transmissions that came too late to overtake it
    /// would count, too.
    pub(super) fn postponed(&self, transmission: Transmission) -> Option<Transmission> {
        // The total has grown by the durations of all that have overtaken since `end` was computed.
        let delay = self.overtaking_total.as_nanos() - transmission.overtaking_total.as_nanos();
        if delay == 0 {
            return None;
        }
        let end = transmission.end + Span::from_nanos(delay);
        Some(Transmission { end, overtaking_total: self.overtaking_total })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(millis: u64) -> Span {
        Span::from_millis(millis)
    }

    #[test]
    fn a_link_sends_messages_in_the_order_in_which_they_reach_it() {
        let mut link = LinkQueue::default();
        // Returns the wait.
        let mut enter = |now, length| {
            let transmission = link.try_append(Time::ZERO + ms(now), ms(length), ms(20))?;
            Some(transmission.end.since(Time::ZERO + ms(now + length)))
        };
        assert_eq!(enter(5, 10), Some(Span::ZERO));
        assert_eq!(enter(7, 30), Some(ms(8)));
        assert_eq!(enter(20, 10), None, "it would wait for 25 ms");
        assert_eq!(enter(30, 10), Some(ms(15)));
        assert_eq!(enter(90, 10), Some(Span::ZERO));
    }

    #[test]
    fn overtaking_transmissions_wait_for_each_other_and_postpone_the_others() {
        let mut link = LinkQueue::default();
        let at = |millis| Time::ZERO + ms(millis);
        let long = link.append(at(0), ms(100));
        let ends = [(); 3].map(|()| link.try_overtake(at(10), ms(5), ms(9)));
        assert_eq!(ends, [Some(at(15)), Some(at(20)), None]);
        let long = link.postponed(long).unwrap();
        assert_eq!(long.end, at(110));
        assert!(link.postponed(long).is_none());
        assert_eq!(link.append(at(110), ms(1)).end, at(111));
    }
}

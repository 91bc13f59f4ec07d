//! Times a node's messages to its hub so that they arrive just before the hub's next flush.
//! This module knows nothing about nodes.

use rumormill_node::time::{Span, Time};

/// A node's estimate of when its hub flushes, that is, sends out the values that it has collected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct FlushSchedule {
    /// Arrival time of the last flush, and the minimum time until the hub sends the next one.
    last_flush: Option<(Time, Span)>,
    /// Estimated round-trip time to the hub; `None` before the first measurement.
    rtt: Option<Span>,
    /// Recent difference between the measured and the estimated round-trip time.
    rtt_variation: Span,
}

/// When to send a message to the hub.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SendTime {
    Now,
    /// After this delay, so that the message arrives just before a flush of the hub.
    InSlot(Span),
    /// The message would miss the hub's next flush.
    /// Reschedule when that flush arrives, but wait at most this long.
    Late(Span),
}

/// Assumed round-trip time before the first measurement.
const INITIAL_RTT: Span = Span::from_millis(250);

/// If the hub flushes more often than this, messages are not timed until the round-trip time has been
/// measured.
const SHORT_PERIOD: Span = Span::from_secs(1);

/// Maximum plausible round-trip time. A longer measurement means that a clock was set back.
const MAX_RTT: Span = Span::from_secs(5);

/// How long after its expected arrival a flush is considered missing.
const FLUSH_GRACE: Span = Span::from_millis(40);

/// The shortest period that a node expects of its hub.
pub(super) const MIN_PERIOD: Span = Span::from_millis(1);

impl FlushSchedule {
    /// Records the arrival of a flush.
    /// `period` is the minimum time until the next one, and `rtt` an optional round-trip sample.
    pub(super) fn record_flush(&mut self, now: Time, period: Span, rtt: Option<Span>) {
        self.last_flush = Some((now, period.max(MIN_PERIOD)));
        if let Some(sample) = rtt
            && sample <= MAX_RTT
        {
            self.record_rtt(sample);
        }
    }

    /// Updates the estimate of the round-trip time. It rises at once, but falls slowly: if it is too low, a
    /// message misses the flush and waits a whole period.
    fn record_rtt(&mut self, sample: Span) {
        let estimate = self.rtt.unwrap_or(sample).as_nanos();
        let sample = sample.as_nanos();

        // A moving average in which the new sample has a weight of one fifth.
        let smoothed = estimate / 5 * 4 + sample / 5;
        self.rtt = Some(Span::from_nanos(sample.max(smoothed)));

        // The variation also rises at once, and otherwise falls by one fifth with each sample.
        let decayed_variation = self.rtt_variation.as_nanos() / 5 * 4;
        self.rtt_variation = Span::from_nanos(estimate.abs_diff(sample).max(decayed_variation));
    }

    /// Returns the estimated round-trip time. It tends to be too long rather than too short.
    pub(super) fn rtt(&self) -> Span {
        self.rtt.unwrap_or(INITIAL_RTT)
    }

    /// Returns the arrival time and the period of the last flush.
    /// `None` if there was none, or if the clock was set back since.
    fn last_flush(&self, now: Time) -> Option<(Time, Span)> {
        self.last_flush.filter(|(flushed_at, _)| *flushed_at <= now)
    }

    /// Returns the timeout for the acknowledgement of a message sent to the hub now.
    ///
    /// The hub acknowledges a message in its next flush.
    /// Until the first flush arrives, the hub's period is assumed to be `period`.
    pub(super) fn ack_timeout(&self, now: Time, period: Span) -> Span {
        let rtt = self.rtt();
        let until_flush = match self.last_flush(now) {
            None => period,
            Some((flushed_at, period)) => {
                // The last flush left the hub half a round trip before it arrived, and the message needs
                // another half. So `phase` is how far the hub is into its period when the message arrives.
                let phase = (now.since(flushed_at) + rtt).as_nanos() % period.as_nanos();
                Span::from_nanos((period.as_nanos() - phase) % period.as_nanos())
            }
        };

        // Add four times the RTT variation, like TCP's retransmission timeout (RFC 6298), so that jitter
        // rarely causes a timeout.
        let slack = Span::from_nanos(4 * self.rtt_variation.as_nanos());
        rtt + until_flush + slack + FLUSH_GRACE
    }

    /// Returns when to send a message so that it arrives `margin` before a flush.
    /// If no flush is expected, the message is sent at once.
    pub(super) fn send_time(&self, now: Time, margin: Span) -> SendTime {
        let Some((flushed_at, period)) = self.last_flush(now) else { return SendTime::Now };
        let elapsed = now.since(flushed_at).as_nanos();
        let period = period.as_nanos();
        let deadline = period.saturating_add(FLUSH_GRACE.as_nanos());
        // The next flush is overdue, so the hub is not flushing once a period and there is no time to aim at.
        if elapsed >= deadline {
            return SendTime::Now;
        }

        // With a short period, a guessed round-trip time could make the message miss the flush, so send at
        // once.
        if self.rtt.is_none() && period < SHORT_PERIOD.as_nanos() {
            return SendTime::Now;
        }

        // Flushes are seen half a round trip late, and the message needs another half. So it must leave a
        // whole round trip plus `margin` before the next flush arrives here. `send_offset` is that moment,
        // counted from the arrival of the last flush. If the lead is a period or more, the message aims at a
        // later flush, so only the remainder counts.
        let lead_time = (self.rtt() + margin).as_nanos() % period;
        let send_offset = period - lead_time;
        match send_offset.checked_sub(elapsed) {
            Some(0) => SendTime::Now,
            Some(wait) => SendTime::InSlot(Span::from_nanos(wait)),
            // `send_offset` has passed. Wait for the next flush, but only until it is overdue.
            None => SendTime::Late(Span::from_nanos(deadline - elapsed)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MARGIN: Span = Span::from_millis(30);

    fn at(millis: u64) -> Time {
        Time::ZERO + Span::from_millis(millis)
    }

    fn delay_ms(schedule: &FlushSchedule, now: u64) -> u64 {
        match schedule.send_time(at(now), MARGIN) {
            SendTime::Now => 0,
            SendTime::InSlot(wait) | SendTime::Late(wait) => wait.as_millis(),
        }
    }

    fn after_flush(period: u64, rtt: Option<u64>) -> FlushSchedule {
        let mut schedule = FlushSchedule::default();
        schedule.record_flush(at(1_000), Span::from_millis(period), rtt.map(Span::from_millis));
        schedule
    }

    #[test]
    fn a_message_is_timed_to_arrive_one_margin_before_the_next_flush() {
        let schedule = after_flush(440, Some(200));
        assert_eq!([1_000, 1_100, 1_210].map(|now| delay_ms(&schedule, now)), [210, 110, 0]);
        let delays = [1_211, 1_400, 1_480, 9_000].map(|now| delay_ms(&schedule, now));
        assert_eq!(delays, [269, 80, 0, 0], "too late for the next flush");
        assert_eq!(delay_ms(&after_flush(440, None), 1_000), 0, "the round-trip time is not measured yet");
        assert_eq!(delay_ms(&after_flush(1_700, None), 1_000), 1_420, "the assumed round-trip time applies");

        let delay = delay_ms(&after_flush(200, Some(200)), 1_000);
        assert_eq!(delay, 170, "the message is for the flush after the next one");
        let wait = Span::from_millis;
        let send_time = schedule.send_time(at(1_210), MARGIN);
        assert_eq!(send_time, SendTime::Now, "a message sent now arrives just before the flush");
        assert_eq!(schedule.send_time(at(1_100), MARGIN), SendTime::InSlot(wait(110)));
        assert_eq!(schedule.send_time(at(1_400), MARGIN), SendTime::Late(wait(80)));
    }

    #[test]
    fn a_message_is_sent_at_once_without_a_flush_or_after_the_clock_is_set_back() {
        assert_eq!(delay_ms(&FlushSchedule::default(), 1_000), 0);
        assert_eq!(delay_ms(&after_flush(440, Some(200)), 999), 0);
        assert_eq!(delay_ms(&after_flush(0, Some(200)), 1_000), 1, "a period of 0 counts as 1 ms");
    }

    #[test]
    fn an_ack_times_out_after_the_first_flush_that_could_carry_it() {
        let timeout =
            |schedule: &FlushSchedule, now| schedule.ack_timeout(at(now), Span::from_millis(440)).as_millis();
        let initial_timeout = timeout(&FlushSchedule::default(), 9);
        assert_eq!(initial_timeout, 250 + 440 + 40, "the assumed round-trip time applies");

        let mut schedule = after_flush(440, Some(200));
        let deadlines = [1_000, 1_210, 1_240].map(|now| now + timeout(&schedule, now));
        assert_eq!(deadlines, [1_480; 3], "the next flush acknowledges the message");
        let deadlines = [1_241, 1_680].map(|now| now + timeout(&schedule, now));
        assert_eq!(deadlines, [1_920; 2], "the second flush acknowledges the message");
        schedule.record_flush(at(1_440), Span::from_millis(440), Some(Span::from_millis(225)));
        assert_eq!(
            1_600 + timeout(&schedule, 1_600),
            1_880 + 4 * 25 + 40,
            "the timeout includes four times the variation of the round-trip time"
        );

        schedule.record_flush(at(1_880), Span::from_millis(440), Some(Span::from_millis(225)));
        assert_eq!(2_000 + timeout(&schedule, 2_000), 2_320 + 4 * 20 + 40, "the variation decreases slowly");
    }

    #[test]
    fn the_rtt_estimate_rises_at_once_and_falls_slowly() {
        let mut schedule = after_flush(440, Some(200));
        for (measured, estimate) in [(300, 300), (200, 280), (200, 264), (9_000, 264), (270, 270)] {
            schedule.record_flush(at(2_000), Span::from_millis(440), Some(Span::from_millis(measured)));
            assert_eq!(schedule.rtt(), Span::from_millis(estimate), "{measured}");
        }
    }
}

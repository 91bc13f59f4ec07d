//! The settings of SWIM, and the timeouts and limits that are derived from them.

use std::f64::consts::E;

use rumormill_engine::protocol::knobs::{interval, interval_or_never, never_as_null, null_as_zero};
use rumormill_node::node::SettingsReview;
use rumormill_node::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Settings. The defaults are those of SWIM with suspicion; Lifeguard's extensions are off.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Interval at which a node probes another member.
    #[serde(deserialize_with = "interval")]
    pub period: Span,
    /// How long a node waits for an answer before it asks others to probe the member: at most half of the
    /// period, so that they have time.
    pub timeout: Span,
    /// Number of nodes that are asked to probe a member that did not answer; null or 0 for none.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<u32>")]
    pub helpers: u32,
    /// How long a member stays suspected before it is removed: this many periods, times ln(members + 1)
    /// rounded up. Null or 0 removes it at once.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<u32>")]
    pub suspicion: u32,
    /// How often each node repeats a piece of news: this number, times ln(members + 1) rounded up.
    pub repeats: u32,
    /// Maximum number of pieces of news in a message.
    /// With null or 0, the node that detects a change tells all members itself.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<u32>")]
    pub news: u32,
    /// Interval at which a node tries to reach a member that it has removed; null for never.
    /// Then two halves of a cluster never find each other again.
    #[serde(deserialize_with = "interval_or_never", serialize_with = "never_as_null")]
    #[schemars(with = "Option<Span>")]
    pub reconnect: Span,
    /// Number of nodes that a new node knows: the first ones. Without this key, it knows all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seeds: Option<u32>,
    /// Lifeguard: a node that misses answers stretches its own period and timeout, by a factor of up to this
    /// number plus one. Null or 0 switches it off.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<u32>")]
    pub slowdown: u32,
    /// Lifeguard: a suspicion lasts six times as long, until this many other nodes confirm it.
    /// Null or 0 switches it off.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<u32>")]
    pub confirmations: u32,
    /// Lifeguard: a probe tells a suspected member first of all that it is suspected.
    pub warns: bool,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            period: Span::from_secs(1),
            timeout: Span::from_millis(500),
            helpers: 3,
            suspicion: 3,
            repeats: 3,
            news: 6,
            reconnect: Span::from_secs(5),
            seeds: None,
            slowdown: 0,
            confirmations: 0,
            warns: false,
        }
    }
}

/// With the Lifeguard extension, how many times longer a suspicion lasts while no other node has confirmed
/// it.
const MAX_SUSPICION_FACTOR: f64 = 6.0;

/// Number of members that are not expected to confirm a suspicion: the suspect, its first accuser and the
/// node itself.
const UNABLE_TO_CONFIRM: u32 = 3;

/// Number of members that cannot help with a probe: the node itself and the probed member.
const UNABLE_TO_HELP: u32 = 2;

impl Config {
    /// Adds to `review` the settings that are unused or not used as written, and the periods and node counts
    /// to check.
    pub(super) fn review(&self, review: &mut SettingsReview) {
        review.add_period("period", Some(self.period));
        review.add_period("reconnect", Some(self.reconnect));

        if self.ping_timeout() < self.timeout {
            let reason = "it is at most half of `period`, so that helpers have time; write a shorter timeout or a longer period";
            review.add_change("timeout", self.timeout, self.ping_timeout(), reason);
        }

        if self.repeats == 0 && self.news > 0 {
            let reason = "a node sends each piece of news at least once";
            review.add_change("repeats", 0, "one transmission", reason);
        }

        review.check_node_count("helpers", self.helpers, Config::default().helpers, UNABLE_TO_HELP);
        review.check_node_count("seeds", self.seeds.unwrap_or(0), 0, 0);

        if self.suspicion > 0 {
            review.check_node_count("confirmations", self.confirmations, 0, UNABLE_TO_CONFIRM);
            return;
        }

        let reason = "without `suspicion`, a member is removed at once";
        if self.confirmations > 0 {
            review.add_unused("confirmations", reason);
        }
        if self.warns {
            review.add_unused("warns", reason);
        }
    }

    /// Returns how long a node waits for the reply to a ping, before it asks other nodes to probe the member.
    pub(super) fn ping_timeout(&self) -> Span {
        self.timeout.min(Span::from_nanos(self.period.as_nanos() / 2))
    }

    /// Returns how long a suspicion lasts in a cluster of this size, if other nodes have confirmed it
    /// `confirmations` times.
    pub(super) fn suspicion_timeout(&self, member_count: u32, confirmations: u32) -> Span {
        let periods = u64::from(self.suspicion) * u64::from(gossip_rounds(member_count));
        let min_nanos = self.period.as_nanos().saturating_mul(periods);

        // Require no more confirmations than a small cluster can give.
        let needed_confirmations = self.confirmations.min(member_count.saturating_sub(UNABLE_TO_CONFIRM));
        if needed_confirmations == 0 {
            return Span::from_nanos(min_nanos);
        }

        // Lifeguard: the timeout falls logarithmically from `max_nanos` to `min_nanos` as confirmations
        // arrive.
        let max_nanos = min_nanos as f64 * MAX_SUSPICION_FACTOR;
        let progress =
            libm::log(f64::from(confirmations) + 1.0) / libm::log(f64::from(needed_confirmations) + 1.0);
        let nanos = max_nanos - (max_nanos - min_nanos as f64) * progress;
        Span::from_nanos((nanos as u64).max(min_nanos))
    }

    /// Returns how often each node piggybacks an update in a cluster of this size.
    pub(super) fn retransmit_limit(&self, members: u32) -> u32 {
        self.repeats.saturating_mul(gossip_rounds(members))
    }
}

/// Returns ln(members + 1), rounded up: proportional to the number of gossip rounds needed to reach all
/// members.
fn gossip_rounds(members: u32) -> u32 {
    // This runs for every message, and a few multiplications are faster than a logarithm.
    let mut rounds = 1;
    let mut power_of_e = E;
    while power_of_e < f64::from(members) + 1.0 {
        rounds += 1;
        power_of_e *= E;
    }
    rounds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confirmations_shorten_a_suspicion() {
        let config = Config { confirmations: 3, ..Config::default() };
        let seconds = |confirmations| config.suspicion_timeout(100, confirmations).as_secs_f64().round();
        assert_eq!([0, 1, 2, 3, 9].map(seconds), [90.0, 53.0, 31.0, 15.0, 15.0]);
        assert_eq!(Config::default().suspicion_timeout(100, 0), Span::from_secs(15));
    }
}

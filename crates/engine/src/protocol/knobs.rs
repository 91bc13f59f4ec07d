//! Settings that several protocols share, and functions that start periodic timers and anti-entropy
//! exchanges.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::base::time::Span;
use crate::node::{Context, Node, SettingsReview};

/// Settings of gossip with periodic repair.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Number of random peers that a node sends each new value to.
    pub fanout: u32,
    /// Time between two comparisons of a node's values with those of a random peer; null for never.
    #[serde(deserialize_with = "period")]
    pub anti_entropy: Option<Span>,
}

/// Deserializes a duration or null. Appends ", or null for never" to error messages.
fn optional_span<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    Option::deserialize(deserializer)
        .map_err(|error| de::Error::custom(format!("{error}, or null for never")))
}

/// Deserializes the period of a repeated action, or null for never. Rejects zero.
pub fn period<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    match optional_span(deserializer)? {
        Some(Span::ZERO) => Err(de::Error::custom(
            "a period of 0s would repeat the action without end; write a longer period, or null for never",
        )),
        period => Ok(period),
    }
}

/// Deserializes the interval of an action that a node always repeats. Rejects zero.
pub fn interval<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    match Span::deserialize(deserializer)? {
        Span::ZERO => Err(de::Error::custom("0s would repeat the action without end; write a longer time")),
        interval => Ok(interval),
    }
}

/// Deserializes a delay. Null means never, and becomes [`Span::FOREVER`].
pub fn delay_or_never<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    Ok(optional_span(deserializer)?.unwrap_or(Span::FOREVER))
}

/// Deserializes the interval of a repeated action. Null means never, and becomes [`Span::FOREVER`].
/// Rejects zero.
pub fn interval_or_never<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    Ok(period(deserializer)?.unwrap_or(Span::FOREVER))
}

/// Serializes a delay. [`Span::FOREVER`] is written as null.
pub fn never_as_null<S: Serializer>(delay: &Span, serializer: S) -> Result<S::Ok, S::Error> {
    let delay = if *delay == Span::FOREVER { None } else { Some(delay) };
    delay.serialize(serializer)
}

/// Deserializes null as zero, for settings where zero means disabled.
pub fn null_as_zero<'de, T: Default + Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

impl Default for Config {
    fn default() -> Config {
        Config { fanout: 2, anti_entropy: Some(Span::from_secs(1)) }
    }
}

impl Config {
    #[doc(hidden)]
    pub fn review(&self, review: &mut SettingsReview) {
        review.add_period("anti_entropy", self.anti_entropy);
        review.check_node_count("fanout", self.fanout, Config::default().fanout, 1);
    }
}

/// Timers of gossip with periodic repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Compare this node's values with those of a random peer.
    AntiEntropy,
}

/// Sets a periodic timer for the first time, unless `period` is `None`.
///
/// The delay is a random part of the period, so that the timers of nodes that start together do not all fire
/// at the same time.
pub fn set_timer_with_jitter<N: Node>(timer: N::Timer, period: Option<Span>, ctx: &mut Context<'_, N>) {
    if let Some(period) = period {
        let delay = ctx.rng().span(Span::from_nanos(1), period);
        ctx.set_timer(timer, delay);
    }
}

/// Starts an anti-entropy exchange by sending `message` to one random peer.
/// Sets `timer` for the next exchange, unless `period` is `None`.
pub fn start_exchange<N: Node>(
    message: N::Message,
    timer: N::Timer,
    period: Option<Span>,
    ctx: &mut Context<'_, N>,
) {
    ctx.send_to_peers(1, None, message);
    if let Some(period) = period {
        ctx.set_timer(timer, period);
    }
}

#[cfg(test)]
mod tests {
    use rumormill_protocols::{caspaxos, flood, heartbeat, plumtree, relay, swim, txn};
    use serde_json::{Value, json};

    use super::*;

    /// Sets a key of the default settings to null, and returns its value after a round trip through `C`.
    fn with_null<C: Default + Serialize + for<'de> Deserialize<'de>>(key: &str) -> Value {
        let mut config = serde_json::to_value(C::default()).unwrap();
        config[key] = Value::Null;
        serde_json::to_value(serde_json::from_value::<C>(config).unwrap()).unwrap()[key].take()
    }

    #[test]
    fn null_disables_optional_settings() {
        for never in [
            with_null::<swim::Config>("reconnect"),
            with_null::<plumtree::Config>("graft_after"),
            with_null::<heartbeat::Config>("timeout"),
            with_null::<caspaxos::Config>("patience"),
            with_null::<txn::Config>("patience"),
            with_null::<relay::Config>("patience"),
            with_null::<flood::Config>("retry"),
            with_null::<Config>("anti_entropy"),
        ] {
            assert_eq!(never, Value::Null);
        }

        for key in ["helpers", "suspicion", "news", "slowdown", "confirmations"] {
            assert_eq!(with_null::<swim::Config>(key), json!(0), "{key}");
        }

        for zero in [
            with_null::<flood::Config>("batch"),
            with_null::<relay::Config>("margin"),
            with_null::<relay::Config>("ack"),
        ] {
            assert_eq!(zero, json!("0s"));
        }

        let error = serde_json::from_value::<swim::Config>(json!({ "reconnect": "0s" })).unwrap_err();
        assert!(error.to_string().contains("null for never"), "{error}");
    }
}

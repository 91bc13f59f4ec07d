//! Settings and timers of the protocols that gossip new values and repair differences periodically.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::base::time::Span;
use crate::node::{Context, Node};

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

/// Deserializes the period of a repeated action, or null for never. Rejects zero.
pub(super) fn period<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    let add_hint = |error| de::Error::custom(format!("{error}, or null for never"));
    match Option::deserialize(deserializer).map_err(add_hint)? {
        Some(Span::ZERO) => Err(de::Error::custom(
            "a period of 0s would repeat the action without end; write a longer period, or null for never",
        )),
        period => Ok(period),
    }
}

/// Deserializes the interval of an action that a node always repeats. Rejects zero.
pub(super) fn interval<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    match Span::deserialize(deserializer)? {
        Span::ZERO => Err(de::Error::custom("0s would repeat the action without end; write a longer time")),
        interval => Ok(interval),
    }
}

/// Deserializes a delay, or null for never, which is [`Span::FOREVER`] in Rust.
pub(super) fn delay_or_never<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    let add_hint = |error| de::Error::custom(format!("{error}, or null for never"));
    Ok(Option::deserialize(deserializer).map_err(add_hint)?.unwrap_or(Span::FOREVER))
}

/// Deserializes the interval of a repeated action, or null for never, which is [`Span::FOREVER`] in Rust. Rejects zero.
pub(super) fn interval_or_never<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    Ok(period(deserializer)?.unwrap_or(Span::FOREVER))
}

/// Serializes a delay. [`Span::FOREVER`] is written as null.
pub(super) fn never_as_null<S: Serializer>(delay: &Span, serializer: S) -> Result<S::Ok, S::Error> {
    Some(delay).filter(|delay| **delay != Span::FOREVER).serialize(serializer)
}

/// Deserializes null as zero, for settings where zero means disabled.
pub(super) fn null_as_zero<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: Default + Deserialize<'de>,
    D: Deserializer<'de>,
{
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

impl Default for Config {
    fn default() -> Config {
        Config { fanout: 2, anti_entropy: Some(Span::from_secs(1)) }
    }
}

/// Timers of gossip with periodic repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Compare this node's values with those of a random peer.
    AntiEntropy,
}

impl Config {
    /// Schedules the first anti-entropy exchange, unless anti-entropy is off.
    pub(super) fn set_first_timer<N: Node<Timer = Timer>>(&self, ctx: &mut Context<'_, N>) {
        if let Some(period) = self.anti_entropy {
            // Add jitter, so that nodes that start together do not all run anti-entropy at the same time.
            let phase = ctx.rng().span(Span::from_nanos(1), period);
            ctx.set_timer(Timer::AntiEntropy, phase);
        }
    }

    /// Starts an anti-entropy exchange by sending `message` to one random peer, and schedules the next exchange.
    pub(super) fn start_exchange<N: Node<Timer = Timer>>(
        &self,
        message: N::Message,
        ctx: &mut Context<'_, N>,
    ) {
        ctx.send_to_peers(1, None, message);
        if let Some(period) = self.anti_entropy {
            ctx.set_timer(Timer::AntiEntropy, period);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::protocol::{caspaxos, flood, heartbeat, plumtree, relay, swim, txn};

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

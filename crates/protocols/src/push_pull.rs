//! Push and pull: in each period a node calls a random peer, and both send each other their hot rumours
//! (recently received values).
//!
//! A node cannot know when all others have a value. It uses the median counter of Karp, Schindelhauer,
//! Shenker and Vöcking ("Randomized rumor spreading", 2000). Each node keeps a level for each value, and
//! raises it if most partners of a period have at least the same level. Once the level exceeds `levels`, the
//! node sends the value for `levels` more periods. So a value takes about n log log n transmissions.
//!
//! A few nodes can miss a value, in particular if messages are lost.
//! An [exchange](rumormill_engine::protocol::exchange) from time to time repairs that.

use std::collections::BTreeMap;

use rumormill_engine::protocol::exchange::{Step, repair_event};
use rumormill_engine::protocol::knobs::{interval, period, set_timer_with_jitter, start_exchange};
use rumormill_engine::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, SettingsReview};
use rumormill_node::time::Span;
use rumormill_node::value::{Value, ValueSet, fingerprint};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Settings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Time between two calls of a node.
    #[serde(deserialize_with = "interval")]
    pub period: Span,
    /// Number of levels that a value rises before a node stops sending it. The paper has about log log n.
    pub levels: u32,
    /// Time between two comparisons of a node's values with those of a random peer; null for never.
    #[serde(deserialize_with = "period")]
    pub anti_entropy: Option<Span>,
}

impl Default for Config {
    fn default() -> Config {
        Config { period: Span::from_millis(100), levels: 2, anti_entropy: Some(Span::from_secs(1)) }
    }
}

/// A value that a node still sends.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rumour {
    /// The value.
    pub value: Value,
    /// The sender's level for this value.
    /// It starts at 1 and rises as the value spreads; at a high level the sender stops spreading it.
    pub level: u32,
    /// Number of hops from the origin, including this message.
    pub hops: u32,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Pushes the sender's rumours, and pulls those of the receiver.
    Exchange {
        /// The rumours that the sender is still spreading.
        news: Vec<Rumour>,
    },
    /// The reply to `Exchange`.
    News {
        /// The rumours that the sender is still spreading.
        news: Vec<Rumour>,
        /// Fingerprints of the values in the `Exchange` that were new to the replying node.
        missed: Vec<u64>,
    },
    /// A message of the anti-entropy exchange.
    Compare {
        /// The step of the exchange.
        step: Step,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Time for the next call.
    Call,
    /// Time to compare all values with a random peer.
    AntiEntropy,
}

/// A value that this node is still spreading.
#[derive(Clone, Debug)]
struct HotRumour {
    value: Value,
    hops: u32,
    level: u32,
    /// Votes for raising `level` in this period: +1 for each peer at the same or a higher level, -1 for each
    /// peer at a lower one.
    votes: i64,
}

/// A push-pull node.
#[derive(Clone, Debug)]
pub struct PushPull {
    seen: ValueSet,
    /// The values that this node still sends, by fingerprint.
    hot_rumours: BTreeMap<u64, HotRumour>,
}

impl Node for PushPull {
    const ABOUT: &'static str =
        "in each period a node calls a random peer, and both send their news until most others have them";
    type Config = Config;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Durable = ValueSet;

    fn start(config: &Config, seen: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        set_timer_with_jitter(Timer::Call, Some(config.period), ctx);
        set_timer_with_jitter(Timer::AntiEntropy, config.anti_entropy, ctx);
        PushPull { seen, hot_rumours: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                self.store_value(message, 0, ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "push-pull counts no messages"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Exchange { news: rumours } => {
                // Take this node's rumours before merging, so that the reply does not return the caller's new
                // ones.
                let own_rumours = self.rumours_to_send();
                let new_fingerprints = self.merge_rumours(rumours, ctx);
                ctx.send(from, Message::News { news: own_rumours, missed: new_fingerprints });
            }
            Message::News { news: rumours, missed: new_to_peer } => {
                let hot_at_peer: Vec<u64> = rumours.iter().map(|rumour| fingerprint(&rumour.value)).collect();
                self.merge_rumours(rumours, ctx);

                // A peer that lacked a value votes against raising its level.
                // A peer that has stopped sending the value votes in favour.
                for (hash, rumour) in &mut self.hot_rumours {
                    if new_to_peer.contains(hash) {
                        rumour.votes -= 1;
                    } else if !hot_at_peer.contains(hash) {
                        rumour.votes += 1;
                    }
                }
            }
            Message::Compare { step } => {
                let reply = step.reply(&mut self.seen, |value, is_new| ctx.emit(repair_event(value, is_new)));
                if let Some(step) = reply {
                    ctx.send(from, Message::Compare { step });
                }
            }
        }
    }

    /// Begins a period, or starts an anti-entropy exchange.
    ///
    /// In each period, a rumour's level rises if most votes were in favour, or if it is already above
    /// `levels`. Rumours above twice `levels` are dropped, and the rest go to a random peer.
    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Call => {
                let max_level = ctx.config().levels;
                self.hot_rumours.retain(|_, rumour| {
                    // Above `max_level`, the level is a countdown: it rises in every period, until the value
                    // is dropped.
                    if rumour.level > max_level || rumour.votes > 0 {
                        rumour.level = rumour.level.saturating_add(1);
                    }
                    rumour.votes = 0;
                    rumour.level <= max_level.saturating_mul(2)
                });

                ctx.send_to_peers(1, None, Message::Exchange { news: self.rumours_to_send() });
                ctx.set_timer(Timer::Call, ctx.config().period);
            }
            Timer::AntiEntropy => {
                let digest = Message::Compare { step: Step::start(&mut self.seen) };
                start_exchange(digest, timer, ctx.config().anti_entropy, ctx);
            }
        }
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        review.add_period("period", Some(config.period));
        review.add_period("anti_entropy", config.anti_entropy);
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &ValueSet {
        &self.seen
    }
}

impl PushPull {
    /// Stores a value and starts spreading it, if it is new. Returns whether it is new.
    fn store_value(&mut self, value: Value, hops: u32, ctx: &mut Context<'_, Self>) -> bool {
        let (_, is_new) = self.seen.insert_cloned(&value);
        if is_new {
            let rumour = HotRumour { value: value.clone(), hops, level: 1, votes: 0 };
            self.hot_rumours.insert(fingerprint(&value), rumour);
            ctx.emit(Event::Delivered { value, hops });
        }
        is_new
    }

    /// Returns the rumours that this node still spreads, with the hop counts that they have at the receiver.
    fn rumours_to_send(&self) -> Vec<Rumour> {
        let mut rumours = Vec::with_capacity(self.hot_rumours.len());
        for hot in self.hot_rumours.values() {
            rumours.push(Rumour {
                value: hot.value.clone(),
                level: hot.level,
                hops: hot.hops.saturating_add(1),
            });
        }
        rumours
    }

    /// Stores a peer's new rumours, and counts each known one as a vote on its level.
    /// Returns the fingerprints of the new ones.
    fn merge_rumours(&mut self, rumours: Vec<Rumour>, ctx: &mut Context<'_, Self>) -> Vec<u64> {
        let max_level = ctx.config().levels;
        let mut new_fingerprints = Vec::new();
        for Rumour { value, level, hops } in rumours {
            let hash = fingerprint(&value);
            if self.store_value(value.clone(), hops, ctx) {
                new_fingerprints.push(hash);
                continue;
            }

            ctx.emit(Event::Redundant { value });
            if let Some(rumour) = self.hot_rumours.get_mut(&hash) {
                // A peer at the same or a higher level votes for raising the level; any other peer votes
                // against.
                rumour.votes += if level >= rumour.level { 1 } else { -1 };
                // A level above `max_level` counts down to dropping the value.
                // If the peer has begun that countdown, begin it here, too.
                if level > max_level {
                    rumour.level = rumour.level.max(max_level.saturating_add(1));
                }
            }
        }
        new_fingerprints
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::base::figure::Metric;
    use rumormill_engine::workload::Verdict;
    use rumormill_steps::testing::cluster::{Cluster, ms, secs};
    use test_size::choose_size;

    use super::*;

    /// Returns the number of redundant transmissions for each node that a value reaches, and whether all
    /// nodes got all values.
    fn redundancy(nodes: u32, levels: u32) -> (f64, Verdict) {
        let config = Config { anti_entropy: None, levels, ..Config::default() };
        let mut cluster = Cluster::<PushPull>::new(nodes).config(&config).latency(ms(1)).start();
        for value in 0..5 {
            cluster.call(value, Request::Broadcast { message: i64::from(value).into() }).unwrap();
            cluster.run_for(secs(5));
        }

        let summary = cluster.judge();
        match summary.metric("rmr") {
            Some(Metric::Number(rmr)) => (rmr, summary.verdict),
            other => panic!("{other:?}"),
        }
    }

    /// The number of transmissions for each node grows with log log n: hardly at all.
    #[test]
    fn all_nodes_get_all_values_after_few_transmissions() {
        let [small, large] = [16, choose_size(64, 512, 512) as u32].map(|nodes| redundancy(nodes, 2));
        assert_eq!((small.1, large.1), (Verdict::Pass, Verdict::Pass));
        assert!(large.0 < 12.0 && large.0 < 1.3 * small.0, "{small:?} {large:?}");
        let more_levels = redundancy(16, 4);
        assert!(more_levels.0 > 1.3 * small.0, "{small:?} {more_levels:?}");
    }
}

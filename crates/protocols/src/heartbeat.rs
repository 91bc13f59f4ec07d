//! Heartbeats that spread by gossip: each period, a node increments its counter and sends all counters that
//! it knows to some random peers. A member whose counter does not increase for too long is removed.
//!
//! "Too long" is a fixed time, or follows from how regularly the heartbeats of this member have arrived (van
//! Renesse, Minsky and Hayden, "A gossip-style failure detection service", 1998; Hayashibara et al., "The φ
//! accrual failure detector", 2004).

use std::collections::BTreeSet;

use rumormill_engine::protocol::knobs::{delay_or_never, interval, never_as_null};
use rumormill_engine::workload::membership::{Event, Membership, Request, Response};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node, SettingsReview};
use rumormill_node::ratio::Rate;
use rumormill_node::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

mod arrivals;

use arrivals::{ArrivalWindow, max_normal_phi};

/// Settings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Interval between two heartbeats.
    #[serde(deserialize_with = "interval")]
    pub period: Span,
    /// Number of peers that get the counters in each period.
    pub fanout: u32,
    /// A member is removed if its counter stands still for this long; null for never.
    /// With `phi` it counts only until five heartbeats of the member have arrived.
    #[serde(deserialize_with = "delay_or_never", serialize_with = "never_as_null")]
    #[schemars(with = "Option<Span>")]
    pub timeout: Span,
    /// A member is removed if the probability that its heartbeat is only late falls below 10 to the power of
    /// -phi. Without this key, the fixed `timeout` counts.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "deserialize_phi")]
    pub phi: Option<Rate>,
    /// The distribution that `phi` assumes for the intervals between heartbeats.
    /// Without this key, a normal one.
    #[serde(skip_serializing_if = "IntervalModel::is_normal")]
    pub phi_for: IntervalModel,
}

/// The distribution of the intervals between the heartbeats of a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum IntervalModel {
    /// A normal distribution, as in the paper on the φ detector.
    /// With regular heartbeats, φ rises steeply once one is late.
    #[default]
    Normal,
    /// An exponential distribution, as in Cassandra. A member is removed after phi times 2.3 mean intervals.
    Exponential,
}

impl IntervalModel {
    fn is_normal(&self) -> bool {
        *self == IntervalModel::Normal
    }
}

/// Deserializes the threshold `phi`, or null for none. Rejects numbers that are not a valid `Rate`.
fn deserialize_phi<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Rate>, D::Error> {
    let Some(phi) = Option::<f64>::deserialize(deserializer)? else { return Ok(None) };
    match Rate::new(phi) {
        Some(threshold) => Ok(Some(threshold)),
        None => Err(de::Error::custom(format!(
            "{phi} is no threshold; write a number from 0.001 to 1000, such as 8"
        ))),
    }
}

impl Default for Config {
    fn default() -> Config {
        Config {
            period: Span::from_secs(1),
            fanout: 3,
            timeout: Span::from_secs(10),
            phi: None,
            phi_for: IntervalModel::Normal,
        }
    }
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// All counters that the sender knows.
    Heartbeats {
        /// The heartbeat counter of each node, indexed by node id; 0 if it is unknown.
        counters: Vec<u64>,
        /// Ids of the nodes that have left.
        left: BTreeSet<u32>,
    },
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// Upper bound of the heartbeat counters used so far.
    /// A restarted node continues above it, so not every heartbeat needs a write.
    reserved: u64,
    has_left: bool,
}

/// Number of counter values that one disk write reserves.
const COUNTERS_PER_WRITE: u64 = 1 << 20;

/// What a node knows about a peer.
#[derive(Clone, Debug)]
struct MonitoredPeer {
    counter: u64,
    is_member: bool,
    arrivals: ArrivalWindow,
}

/// A node that detects failures by heartbeats.
#[derive(Clone, Debug)]
pub struct Heartbeat {
    counter: u64,
    /// Indexed by node.
    peers: Vec<MonitoredPeer>,
    /// Ids of the nodes that have left voluntarily.
    departed: BTreeSet<u32>,
    disk: Disk,
}

impl Node for Heartbeat {
    const ABOUT: &'static str =
        "heartbeats that spread by gossip, with a fixed timeout or a φ accrual detector";
    type Workload = Membership;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = Disk;

    fn start(config: &Config, disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        // Continue above all counter values that earlier incarnations may have used, and reserve the next
        // block.
        let counter = disk.reserved.saturating_add(1);
        let disk = Disk { reserved: disk.reserved.saturating_add(COUNTERS_PER_WRITE), ..disk };

        let peers = (0..ctx.nodes().id_count())
            .map(|id| MonitoredPeer {
                counter: 0,
                is_member: ctx.nodes().contains(NodeId(id)),
                arrivals: ArrivalWindow::new(ctx.now()),
            })
            .collect();

        if !disk.has_left {
            ctx.emit(Event::Began { everybody: true });
            // Add jitter, so that nodes that start together do not all send at the same time.
            let delay = ctx.rng().span(Span::ZERO, config.period);
            ctx.set_timer((), delay);
        }

        Heartbeat { counter, peers, departed: BTreeSet::new(), disk }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Members => {
                let me = ctx.me();
                let alive =
                    ctx.nodes().iter().filter(|node| *node == me || self.peers[node.index()].is_member);
                let alive = if self.disk.has_left { Default::default() } else { alive.collect() };
                ctx.reply(call, Response::MembersOk { alive, suspect: Default::default() });
            }
            Request::Leave if self.disk.has_left => ctx.reply(call, Response::LeaveOk),
            Request::Leave => {
                self.disk.has_left = true;
                ctx.cancel_timer(());
                self.departed.insert(ctx.me().0);
                // Announce the departure to more peers than usual.
                let count = 2 * ctx.config().fanout as usize + 1;
                ctx.send_to_peers(count, None, self.heartbeat_message(ctx.me()));
                ctx.reply(call, Response::LeaveOk);
            }
        }
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let Message::Heartbeats { counters, left: reported_left } = message;
        if self.disk.has_left {
            return;
        }

        self.merge_counters(counters, &reported_left, ctx);
        self.remove_departed(reported_left, ctx);
    }

    /// Sends the next heartbeat, after removing the members whose heartbeats are overdue.
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let me = ctx.me();
        let now = ctx.now();
        let config = ctx.config();
        self.counter = self.counter.saturating_add(1);

        // Reserve more counters on disk before they run out, so that no counter is used again after a
        // restart.
        if self.counter.saturating_add(1) >= self.disk.reserved {
            self.disk.reserved = self.counter.saturating_add(COUNTERS_PER_WRITE);
        }

        for (node, peer) in (0..).map(NodeId).zip(&mut self.peers) {
            if node != me && peer.is_member && peer.arrivals.is_too_late(now, config) {
                peer.is_member = false;
                ctx.emit(Event::Removed { peer: node });
            }
        }

        ctx.send_to_peers(config.fanout as usize, None, self.heartbeat_message(me));
        ctx.set_timer((), config.period);
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        review.add_period("period", Some(config.period));
        review.check_node_count("fanout", config.fanout, Config::default().fanout, 1);
        match (config.phi, config.phi_for) {
            (None, IntervalModel::Exponential) => review.add_unused("phi_for", "`phi` is not set"),
            (Some(phi), IntervalModel::Normal) if phi.as_f64() >= max_normal_phi() => {
                let reason = format!(
                    "the detector computes no φ above {:.1}; write a lower threshold",
                    max_normal_phi()
                );
                review.add_change("phi", phi.as_f64(), "never", &reason);
            }
            (None, IntervalModel::Normal) | (Some(_), _) => {}
        }
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl Heartbeat {
    /// Records a heartbeat for each node whose entry in `counters`, indexed by node id, is higher than the
    /// known one. Such a node joins again if it was removed.
    ///
    /// Ignores nodes that have left voluntarily, according to this node or to the sender's `reported_left`.
    fn merge_counters(
        &mut self,
        counters: Vec<u64>,
        reported_left: &BTreeSet<u32>,
        ctx: &mut Context<'_, Self>,
    ) {
        let me = ctx.me();
        let now = ctx.now();
        for (node, counter) in (0..).map(NodeId).zip(counters).take(self.peers.len()) {
            if node == me {
                // If this node has lost its disk, its peers know a higher counter for it.
                // Continue from there.
                self.counter = self.counter.max(counter);
                continue;
            }

            let peer = &mut self.peers[node.index()];
            let has_left = reported_left.contains(&node.0) || self.departed.contains(&node.0);
            if counter > peer.counter && !has_left {
                peer.counter = counter;
                peer.arrivals.record(now);
                if !peer.is_member {
                    peer.is_member = true;
                    // Start with an empty window, so that the long silence does not count as an interval.
                    peer.arrivals = ArrivalWindow::new(now);
                    ctx.emit(Event::Joined { peer: node });
                }
            }
        }
    }

    /// Removes the members that have left voluntarily, according to a peer.
    fn remove_departed(&mut self, reported_left: BTreeSet<u32>, ctx: &mut Context<'_, Self>) {
        for node in reported_left {
            let Some(peer) = self.peers.get_mut(node as usize) else { continue };
            if self.departed.insert(node) && peer.is_member {
                peer.is_member = false;
                ctx.emit(Event::Removed { peer: NodeId(node) });
            }
        }
    }

    fn heartbeat_message(&self, me: NodeId) -> Message {
        let mut counters: Vec<u64> = self.peers.iter().map(|peer| peer.counter).collect();
        counters[me.index()] = self.counter;
        Message::Heartbeats { counters, left: self.departed.clone() }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_steps::testing::cluster::{Cluster, ms, secs};

    use super::*;

    fn member_counts(cluster: &Cluster<Heartbeat>) -> Vec<usize> {
        let count = |node: &Heartbeat| node.peers.iter().filter(|peer| peer.is_member).count();
        cluster.nodes().map(count).collect()
    }

    #[test]
    fn a_node_that_has_left_sends_nothing() {
        let mut node = rumormill_node::solo::Solo::<Heartbeat>::new(Config::default(), NodeId(0), 3, 1);
        assert!(!node.elapse(secs(2)).is_empty());
        node.request(Request::Leave);
        assert!(node.elapse(secs(60)).is_empty());
        assert_eq!(node.request(Request::Leave).len(), 1, "only the reply");
        assert!(node.crash_and_restart().is_empty());
    }

    #[test]
    fn both_detectors_remove_a_failed_member_and_let_it_return() {
        for phi in [None, Rate::new(8.0)] {
            let config = Config { phi, ..Config::default() };
            let mut cluster = Cluster::<Heartbeat>::new(6).config(&config).latency(ms(20)).loss(0.05).start();
            cluster.run_for(secs(30));
            assert_eq!(member_counts(&cluster), [6; 6], "{phi:?}");
            cluster.wipe(2);
            cluster.run_until(secs(30), |cluster| member_counts(cluster) == [5; 5]).unwrap();
            cluster.restart(2);
            cluster.run_until(secs(30), |cluster| member_counts(cluster) == [6; 6]).unwrap();
        }
    }
}

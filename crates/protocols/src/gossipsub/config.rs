//! The settings of GossipSub. The defaults are those of go-libp2p-pubsub.

use rumormill_engine::protocol::knobs::{interval, null_as_zero, period};
use rumormill_node::base::byte_size::ByteSize;
use rumormill_node::node::SettingsReview;
use rumormill_node::ratio::Chance;
use rumormill_node::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Settings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, remote = "Self")]
#[schemars(rename = "Config")]
pub struct Config {
    /// Number of mesh neighbours that a node aims at.
    pub d: u32,
    /// With fewer mesh neighbours than this, a heartbeat adds some, up to `d`.
    pub d_low: u32,
    /// With this many mesh neighbours, a node accepts no more, and a heartbeat removes all but `d`.
    pub d_high: u32,
    /// Minimum number of neighbours outside the mesh to which a heartbeat announces recent values (IHAVE).
    pub d_lazy: u32,
    /// Share of the neighbours outside the mesh that get these announcements, if that is more than `d_lazy`.
    pub gossip_factor: Chance,
    /// Interval between two heartbeats. The first one comes at a random time.
    #[serde(deserialize_with = "interval")]
    pub heartbeat: Span,
    /// Number of heartbeats for which a node keeps a value, to answer requests for it (IWANT).
    pub windows: u32,
    /// Number of heartbeats for which a node announces a value.
    pub gossip_windows: u32,
    /// How long two nodes stay out of each other's mesh after one has removed the other (PRUNE).
    #[serde(deserialize_with = "null_as_zero")]
    pub prune_backoff: Span,
    /// Minimum size of a value whose arrival a node reports to its mesh (IDONTWANT), so that it gets no
    /// further copies; null for never.
    pub idontwant: Option<ByteSize>,
    /// Whether a node sends the values of its own clients to all neighbours, instead of only to its mesh.
    pub flood_publish: bool,
    /// Time that a node needs to check a value, before it delivers and forwards the value.
    #[serde(deserialize_with = "null_as_zero")]
    pub validation: Span,
    /// Silence after which a node removes a mesh neighbour; null for never. With it, mesh neighbours exchange
    /// a short message at each heartbeat. It stands for a closed connection, which libp2p would notice.
    #[serde(deserialize_with = "period")]
    pub alive: Option<Span>,
    /// Time between two comparisons of a node's values with those of a random peer; null for never.
    /// GossipSub has no such repair, so it loses values in outages that last longer than `gossip_windows`.
    #[serde(deserialize_with = "period")]
    pub anti_entropy: Option<Span>,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            d: 6,
            d_low: 5,
            d_high: 12,
            d_lazy: 6,
            gossip_factor: Chance::new(0.25).expect("0.25 is a probability"),
            heartbeat: Span::from_secs(1),
            windows: 5,
            gossip_windows: 3,
            prune_backoff: Span::from_secs(60),
            idontwant: Some(ByteSize::from_bytes(1_000)),
            flood_publish: false,
            validation: Span::ZERO,
            alive: None,
            anti_entropy: None,
        }
    }
}

impl Config {
    /// Adds to `review` the settings that are not used as written, and the periods and node counts to check.
    pub(super) fn review(&self, review: &mut SettingsReview) {
        review.add_period("heartbeat", Some(self.heartbeat));
        review.add_period("anti_entropy", self.anti_entropy);
        if self.d_low > self.d {
            review.add_change(
                "d_low",
                self.d_low,
                self.d,
                "a heartbeat adds neighbours only up to `d`; write at most that",
            );
        }

        if self.windows == 0 {
            review.add_change("windows", 0, 1, "a node keeps a value until its next heartbeat");
        }

        review.check_node_count("d", self.d, Config::default().d, 1);
        review.check_node_count("d_lazy", self.d_lazy, Config::default().d_lazy, 1);
    }

    /// Returns an error message if settings contradict each other.
    fn validation_error(&self) -> Option<String> {
        let Config { d, d_high, windows, gossip_windows, heartbeat, .. } = self;
        if d > d_high {
            return Some(format!(
                "`d` is {d}, but `d_high` allows only {d_high} mesh neighbours; raise `d_high`"
            ));
        }

        if gossip_windows > windows {
            return Some(format!(
                "values would be announced for {gossip_windows} heartbeats, but kept for only {windows}; raise `windows`"
            ));
        }

        if let Some(alive) = self.alive
            && alive <= *heartbeat
        {
            return Some(format!(
                "`alive` is {alive}, so live neighbours would be removed; write more than `heartbeat`, {heartbeat}"
            ));
        }
        None
    }
}

impl<'de> Deserialize<'de> for Config {
    /// Parses and validates the settings.
    /// This is no recursion: `remote = "Self"` turns the derived code into an inherent function.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Config, D::Error> {
        let config = Config::deserialize(deserializer)?;
        match config.validation_error() {
            Some(text) => Err(de::Error::custom(text)),
            None => Ok(config),
        }
    }
}

impl Serialize for Config {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Config::serialize(self, serializer)
    }
}

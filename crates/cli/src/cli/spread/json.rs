//! The result of `spread` as JSON.

use rumormill_epidemic::RoundsToAll;
use rumormill_node::ratio::Chance;
use serde::Serialize;

#[derive(Serialize)]
pub(super) struct SpreadJson {
    pub(super) format: u32,
    pub(super) version: &'static str,
    pub(super) nodes: u64,
    pub(super) fanout: u64,
    pub(super) rounds: Option<u32>,
    pub(super) mode: String,
    pub(super) not_back_to_sender: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) copies: Option<u32>,
    pub(super) loss: Chance,
    pub(super) per_round: Vec<RoundJson>,
    pub(super) per_node_miss: Option<f64>,
    pub(super) p_not_all: Option<f64>,
    pub(super) mean_informed: Option<f64>,
    pub(super) var_informed: Option<f64>,
    pub(super) expected_messages: Option<f64>,
    pub(super) expected_answers: Option<f64>,
    pub(super) rounds_to_all: Option<RoundsJson>,
    pub(super) rounds_to_all_if_reached: Option<RoundsJson>,
    pub(super) method: Option<&'static str>,
    pub(super) error_bound: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) simulated: Option<SimulatedJson>,
}

#[derive(Serialize)]
pub(super) struct RoundJson {
    pub(super) round: u32,
    pub(super) share_informed: f64,
    pub(super) per_node_miss: f64,
    pub(super) p_not_all: f64,
}

#[derive(Serialize)]
pub(super) struct RoundsJson {
    pub(super) mean: f64,
    pub(super) p50: u32,
    pub(super) p90: u32,
    pub(super) p99: u32,
}

#[derive(Serialize)]
pub(super) struct SimulatedJson {
    pub(super) trials: u64,
    pub(super) seed: u64,
    pub(super) delivery_rate: f64,
    pub(super) delivery_rate_error: Option<f64>,
    pub(super) delivery_rate_z: Option<f64>,
    pub(super) atomic_rate: f64,
    pub(super) atomic_rate_error: Option<f64>,
    pub(super) atomic_rate_z: Option<f64>,
    pub(super) trials_reached_all: u64,
    pub(super) avg_rounds_to_all: Option<f64>,
    pub(super) avg_rounds_to_all_error: Option<f64>,
    pub(super) avg_rounds_to_all_z: Option<f64>,
    pub(super) p50: Option<u32>,
    pub(super) p90: Option<u32>,
    pub(super) p99: Option<u32>,
    pub(super) max: Option<u32>,
    pub(super) messages: f64,
    pub(super) messages_error: Option<f64>,
    pub(super) messages_z: Option<f64>,
}

impl From<&RoundsToAll> for RoundsJson {
    fn from(rounds: &RoundsToAll) -> RoundsJson {
        RoundsJson { mean: rounds.mean, p50: rounds.p50, p90: rounds.p90, p99: rounds.p99 }
    }
}

//! The load with which a hunt looks for races between requests.

use serde::{Deserialize, Serialize};

/// The load of the runs without faults, which keeps all clients busy.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Stress {
    pub(crate) time_limit_ns: u64,
    pub(crate) rate: f64,
}

impl Stress {
    /// Returns the load of `count` requests, or of as many as fit into the time limit, for clients that can
    /// send `capacity` per second.
    pub(crate) fn new(capacity: f64, time_limit: f64, count: f64) -> Stress {
        let rate = capacity.min(count).ceil();
        Stress { time_limit_ns: ((count / rate).ceil().min(time_limit) * 1e9) as u64, rate }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stress_run_is_as_short_as_its_clients_allow() {
        let loads = [f64::INFINITY, 100.0, 50.0].map(|capacity| Stress::new(capacity, 10.0, 600.0));
        assert_eq!(
            loads.map(|load| (load.time_limit_ns / 1_000_000_000, load.rate)),
            [(1, 600.0), (6, 100.0), (10, 50.0)]
        );
    }
}

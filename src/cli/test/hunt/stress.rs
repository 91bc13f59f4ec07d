//! The stress runs of a hunt: no faults, but all clients busy, and a latency that varies.
//!
//! Requests of client programs are costly, so few overlap in the other runs. Races between requests and lagging replicas need many that do.

use super::Hunt;
use crate::campaign::pace::{RequestLog, Stress};
use crate::cli::Failure;
use crate::cli::test::options::{Distribution, ScenarioArgs};
use crate::registry::command;
use crate::scenario::Scenario;

/// The least and the greatest number of keys of transactions. A cycle needs two, and is rare among many.
const KEY_COUNTS: [u32; 2] = [2, 4];

/// The bounds of their maximum length. Long ones overlap more.
const TXN_LENGTHS: [u32; 2] = [4, 10];

/// The bounds of the writes of a key. With few, many are inserts, which conflict in other ways than updates.
const WRITES_PER_KEY: [u32; 2] = [2, 8];

/// Returns whether the run of a seed is a stress run, if the hunt has any. The odd seeds may begin with a failover.
pub(super) fn is_stress_seed(seed: u64) -> bool {
    seed % 4 == 2
}

impl Hunt<'_> {
    /// Derives the stress runs from the completed options, if several client programs have time to spare. Returns their load.
    pub(super) fn prepare_stress(
        &mut self,
        calm: &RequestLog,
        time_limit: f64,
        rate: f64,
    ) -> Result<Option<Stress>, Failure> {
        let usual = self.load()?.scenario;
        let drawn_clients = usual.load_ranges.and_then(|ranges| ranges.concurrency);
        let many_clients = drawn_clients.map(|[least, greatest]| [least.max(greatest / 2), greatest]);
        let client_count = many_clients.map(|[least, _]| least).or(usual.concurrency).unwrap_or(1);
        let has_clients =
            self.test.file.map_or(self.test.program.has_client(), |file| file.clients.run.is_some());
        // An upgrade is part of every run, and takes its time.
        let has_upgrade = !usual.faults.is_empty();
        if !has_clients || client_count < 2 || has_upgrade || usual.workload.name == command::NAME {
            return Ok(None);
        }
        let Some(stress) = Stress::new(calm.measure_capacity(client_count), time_limit, rate) else {
            return Ok(None);
        };
        let options = self.test.scenario.clone();
        let ScenarioArgs { clients, network, faults, .. } = &mut self.test.scenario;
        (clients.time_limit, clients.rate) = (Some(stress.time_limit_ns as f64 / 1e9), Some(stress.rate));
        network.latency_dist.get_or_insert(Distribution::Exponential);
        // The nemesis implies the ranges of the load, so it is loaded, too. For that its delay must fit into the time limit.
        faults.nemesis_delay = Some(0.0);
        let mut scenario = Scenario { nemesis: None, ..self.load()?.scenario };
        self.test.scenario = options;
        if let Some(ranges) = &mut scenario.load_ranges {
            ranges.concurrency = many_clients;
            ranges.key_count = ranges.key_count.and(Some(KEY_COUNTS));
            ranges.max_txn_length = ranges.max_txn_length.and(Some(TXN_LENGTHS));
            ranges.max_writes_per_key = ranges.max_writes_per_key.and(Some(WRITES_PER_KEY));
        }
        self.stress = Some(scenario);
        Ok(Some(stress))
    }
}

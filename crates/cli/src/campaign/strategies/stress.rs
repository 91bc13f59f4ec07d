//! No faults, but all clients busy.
//! Races between requests and lagging replicas need many requests that overlap.

use rumormill_node::time::Span;
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;
use rumormill_search::plan::loads::BATCH_SIZES;

use crate::campaign::save::has_key;
use crate::campaign::settings::LatencyShape;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};
use crate::failure::Failure;
use crate::results::stress;

pub(in crate::campaign) const NAME: &str = "stress";

/// The number of requests of the first run, and of the later ones.
const REQUEST_COUNTS: [f64; 2] = [200.0, 1_600.0];

/// The least and the greatest number of keys of transactions. A cycle needs two, and is rare among many.
const KEY_COUNTS: [u32; 2] = [2, 4];

/// The bounds of their maximum length. Long ones overlap more.
const TXN_LENGTHS: [u32; 2] = [4, 10];

/// The bounds of the writes of a key. With few, many are inserts, which conflict in other ways than updates.
const WRITES_PER_KEY: [u32; 2] = [2, 8];

struct Stress {
    small: TimedScenario,
    large: TimedScenario,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let [small, large] = choose_loads(planner)?;
    Ok(Box::new(Stress { small: load(planner, small)?, large: load(planner, large)? }))
}

/// Returns the load of the first run, and that of the later ones.
pub(in crate::campaign) fn choose_loads(planner: &Planner<'_>) -> Result<[stress::Stress; 2], Refusal> {
    let usual = planner.largest();
    let drawn = usual.load_ranges.and_then(|ranges| ranges.concurrency).map(to_upper_half);
    let client_count = drawn.map(|[least, _]| least).or(usual.concurrency).unwrap_or(1);
    let can_overlap = planner.given.nodes.has_client_programs() && client_count > 1;
    require(can_overlap, Refusal::System("no requests of client programs can overlap"))?;
    require(!planner.basis.kinds.is_empty(), Refusal::System("long outages are the only kind"))?;

    let capacity = planner.measured.calm.measure_capacity(client_count);
    require(capacity > 2.0 * planner.rate, Refusal::System("the other runs keep the clients busy"))?;
    planner.require_open_load()?;
    let has_ranges = planner.given.scenario_file.as_ref().is_some_and(|file| has_key(file, "load_ranges"))
        || planner.given.replaces("load_ranges");
    require(!has_ranges, Refusal::Choice("load_ranges is given; leave it out"))?;
    require(planner.given.load.rate.is_none(), Refusal::Choice("the rate is given; leave it out"))?;
    Ok(REQUEST_COUNTS.map(|count| stress::Stress::new(capacity, planner.time_limit.as_secs_f64(), count)))
}

fn load(planner: &Planner<'_>, load: stress::Stress) -> Result<TimedScenario, Failure> {
    let mut settings = planner.given.clone();
    settings.network.latency_shape.get_or_insert(LatencyShape::Exponential);
    settings.load.batch = Some(BATCH_SIZES);

    // The nemesis implies the ranges of the load, so it is loaded, too.
    // For that its delay must fit into the run.
    settings.faults.delay = Some(Span::ZERO);

    let mut timed = planner.load(settings, Span::from_nanos(load.time_limit_ns), load.rate)?;
    timed.scenario.nemesis = None;
    if let Some(ranges) = &mut timed.scenario.load_ranges {
        ranges.concurrency = ranges.concurrency.map(to_upper_half);
        ranges.key_count = ranges.key_count.and(Some(KEY_COUNTS));
        ranges.max_txn_length = ranges.max_txn_length.and(Some(TXN_LENGTHS));
        ranges.max_writes_per_key = ranges.max_writes_per_key.and(Some(WRITES_PER_KEY));
    }
    Ok(timed)
}

fn to_upper_half([least, greatest]: [u32; 2]) -> [u32; 2] {
    [least.max(greatest / 2), greatest]
}

impl Strategy for Stress {
    fn share(&self) -> u32 {
        // A cycle of conflicts needs no fault, but thousands of requests.
        let has_transactions =
            self.large.scenario.load_ranges.is_some_and(|ranges| ranges.max_txn_length.is_some());
        if has_transactions { 10 } else { 3 }
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        basis.begin(if turn.in_cycle == 0 { &self.small } else { &self.large }, turn.seed, Size::Short)
    }
}

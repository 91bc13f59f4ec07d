//! The sizes of walks, and what a scenario allows of them. All walks of a batch have one size.

use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;

use crate::shrink::times::edit_settings;

/// The events of each of the first batches. Slow nodes may get no further, and their cost mostly grows with
/// their data.
const SMALL_BATCH_EVENTS: [u64; 3] = [1_000, 8_000, 30_000];

/// The number of batches of small walks with which a search begins.
pub const SMALL_BATCH_COUNT: u64 = SMALL_BATCH_EVENTS.len() as u64;

/// The events of any other batch. They cost a few times as much as the whole run that follows it.
const BATCH_EVENTS: u64 = 30_000;

/// The same if idle time is costly. Such nodes are mostly slow, too.
const SHORT_BATCH_EVENTS: u64 = 8_000;

/// The sizes that the later batches take in turn.
const CYCLE: [WalkSize; 7] = {
    use WalkSize::{Loaded, Usual, Waiting};
    [Usual, Waiting, Usual, Loaded, Usual, Waiting, Usual]
};

/// The same if idle time is costly. A walk that waits or floods then costs as much as ten others.
const COSTLY_CYCLE: [WalkSize; 20] = {
    let mut cycle = [WalkSize::Usual; 20];
    cycle[5] = WalkSize::Waiting;
    cycle[12] = WalkSize::Loaded;
    cycle
};

/// The places in a [`CYCLE`] at which ordered runs may replace usual walks.
const ORDERED_PLACES: [usize; 2] = [2, 6];

/// The most requests in a unit of time if the rate is open: in loaded walks, and in others.
const LOADED_REQUESTS_PER_UNIT: f64 = 400.0;
const REQUESTS_PER_UNIT: f64 = 40.0;

/// The requests from which loaded walks choose, for each node and in all.
/// About half of them write, and a flood needs more than 256 writes at one node.
const LOADED_REQUESTS_PER_NODE: f64 = 800.0;
const MAX_LOADED_REQUESTS: f64 = 5_000.0;

/// The longest load from which loaded walks choose, in seconds.
const MAX_LOADED_SECONDS: f64 = 3_600.0;

/// The settings of a scenario that the user has left to the search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OpenSettings {
    /// The requests per second.
    pub rate: bool,
    /// The length of the load.
    pub time_limit: bool,
    /// The interval of the nemesis.
    pub interval: bool,
    /// The time before its first fault.
    pub delay: bool,
    /// The length of the messages of `channel`, or the number of keys of transactions and logs.
    pub size: bool,
}

/// What the virtual time of a cluster costs while nothing happens to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IdleCost {
    /// Next to nothing, or it was not measured.
    #[default]
    Low,
    /// Heartbeats or timers make most events. Most steps are then idle ones, so a fault that follows a random
    /// step finds little.
    High,
}

/// How long the walks of a batch are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WalkSize {
    /// A few requests, often on a part of the nodes.
    Small {
        batch_events: u64,
    },
    Usual,
    /// Minutes pass, so that leases, sessions and tombstones expire.
    Waiting,
    /// Something happens hundreds of times, so that buffers fill and counters of 8 bits wrap.
    Loaded,
}

impl WalkSize {
    /// Returns the size of the batch with this number, from 0, if the scenario allows all sizes.
    pub(super) fn of_batch(number: u64, idle_cost: IdleCost) -> WalkSize {
        let cycle = match idle_cost {
            IdleCost::Low => &CYCLE[..],
            IdleCost::High => &COSTLY_CYCLE,
        };
        match number.checked_sub(SMALL_BATCH_COUNT) {
            None => WalkSize::Small { batch_events: SMALL_BATCH_EVENTS[number as usize] },
            Some(later) => cycle[later as usize % cycle.len()],
        }
    }

    /// Returns whether walks of this size may be races. The first batch has none, because a shallow bug shows
    /// sooner among a few requests, and slow nodes may get no further.
    pub(super) fn allows_races(self) -> bool {
        match self {
            WalkSize::Small { batch_events } => batch_events > SMALL_BATCH_EVENTS[0],
            WalkSize::Usual => true,
            WalkSize::Waiting | WalkSize::Loaded => false,
        }
    }

    pub(super) fn batch_events(self, idle_cost: IdleCost) -> u64 {
        let most = match idle_cost {
            IdleCost::Low => BATCH_EVENTS,
            IdleCost::High => SHORT_BATCH_EVENTS,
        };
        match self {
            WalkSize::Small { batch_events } => batch_events.min(most),
            WalkSize::Usual | WalkSize::Waiting | WalkSize::Loaded => most,
        }
    }

    /// Changes the open settings of a load, so that it has enough requests for walks of this size.
    pub(super) fn fit_load(self, scenario: &mut Scenario, open: OpenSettings, length: Span, unit: Span) {
        let Some(mut rate) = find_rate(scenario) else { return };
        let is_loaded = self == WalkSize::Loaded;
        if open.rate {
            let per_unit = if is_loaded { LOADED_REQUESTS_PER_UNIT } else { REQUESTS_PER_UNIT };
            rate = (per_unit / unit.as_secs_f64()).min(MAX_LOADED_REQUESTS / length.as_secs_f64()).ceil();
            set_rate(scenario, rate);
        }

        let wanted_count = MAX_LOADED_REQUESTS.min(LOADED_REQUESTS_PER_NODE * f64::from(scenario.nodes));
        let seconds = (wanted_count / rate).min(MAX_LOADED_SECONDS).ceil();
        if is_loaded && seconds > length.as_secs_f64() {
            set_key(scenario, &format!("time_limit={seconds}s"));
        }
    }
}

/// Returns the events of the batch with this number, if ordered runs may replace it. They reach nothing of
/// what walks that wait or flood are for, so those keep their places.
pub(crate) fn find_replaceable_events(number: u64, idle_cost: IdleCost) -> Option<u64> {
    let place = number.checked_sub(SMALL_BATCH_COUNT)? as usize % CYCLE.len();
    let size = WalkSize::of_batch(number, idle_cost);
    (size == WalkSize::Usual && ORDERED_PLACES.contains(&place)).then(|| size.batch_events(idle_cost))
}

/// Returns the requests per second of a scenario, or `None` if it draws none at a fixed rate.
pub(crate) fn find_rate(scenario: &Scenario) -> Option<f64> {
    let is_varied = scenario.load_ranges.is_some_and(|ranges| ranges.rate.is_some());
    if is_varied || scenario.operations.is_some() {
        return None;
    }

    let settings = Document::parse("the workload", &scenario.workload.config.0).ok()?;
    settings.get("rate")?.ok().filter(|rate: &f64| *rate > 0.0)
}

/// Changes the requests per second of a scenario, if it draws any at a fixed rate.
pub(crate) fn set_rate(scenario: &mut Scenario, rate: f64) {
    if find_rate(scenario).is_some() {
        set_key(scenario, &format!("rate={rate}"));
    }
}

pub(crate) fn set_key(scenario: &mut Scenario, assignment: &str) {
    scenario.workload = edit_settings(&scenario.workload, |settings| {
        settings.set(assignment).expect("settings are an object");
    });
}

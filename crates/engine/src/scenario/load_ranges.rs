//! Settings of the load that each seed draws.
//! One anomaly needs long transactions on a few keys, another many clients.
//!
//! The scenario keeps the ranges, so its seed can be changed freely.
//! The values are drawn whenever the settings are read.

use std::borrow::Cow;

use rumormill_node::workload::random_data::with_key_count;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::document::{Document, Raw, ScenarioError};
use super::draw::parse_config;
use super::{Choice, MAX_CLIENTS, MAX_DRAWN_OPERATIONS, Scenario};
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::workload::{Workload, convergence};

/// The least and the greatest value of a setting.
type Bounds = [u32; 2];

const CONCURRENCY: &str = "concurrency";
const BATCH: &str = "batch";
const KEY_COUNT: &str = "key_count";

/// Maximum time between two requests of a batch, in nanoseconds.
const MAX_BATCH_GAP_NANOS: u64 = 500_000;

/// Settings that each seed draws between two whole numbers, such as [1, 8]. Each doubling is equally likely.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LoadRanges {
    /// Replaces the number of clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub concurrency: Option<Bounds>,
    /// The number of consecutive requests that are sent almost at once, so that they overlap even at a low
    /// rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batch: Option<Bounds>,
    /// Replaces the workload's operations per second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<Bounds>,
    /// Replaces the number of keys of transactions, or that of the different values in the updates of
    /// `convergence`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_count: Option<Bounds>,
    /// Replaces the maximum length of transactions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_txn_length: Option<Bounds>,
    /// Replaces the maximum number of writes of a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_writes_per_key: Option<Bounds>,
}

impl LoadRanges {
    /// Returns each setting that varies, with its key.
    fn settings(self) -> impl Iterator<Item = (&'static str, Bounds)> {
        let all = [
            (CONCURRENCY, self.concurrency),
            (BATCH, self.batch),
            ("rate", self.rate),
            (KEY_COUNT, self.key_count),
            ("max_txn_length", self.max_txn_length),
            ("max_writes_per_key", self.max_writes_per_key),
        ];
        all.into_iter().filter_map(|(key, bounds)| Some((key, bounds?)))
    }

    /// Returns the first invalid key, and an error message for it.
    pub(super) fn validation_error(self) -> Option<(&'static str, String)> {
        for (key, [least, greatest]) in self.settings() {
            if least == 0 || least > greatest {
                let text = "write the least value and then the greatest, both above 0, such as [1, 8]";
                return Some((key, text.to_owned()));
            }
            if key == CONCURRENCY && greatest > MAX_CLIENTS {
                return Some((key, format!("write numbers from 1 to {MAX_CLIENTS}")));
            }
        }
        None
    }
}

/// Draws the value of the setting `key`, from `least` to `greatest` inclusive.
/// Each setting has its own random stream, so no setting changes what another one draws.
fn draw(seed: u64, key: &str, [least, greatest]: Bounds) -> u32 {
    const STEPS: u64 = 1 << 20;

    let mut random_key = Key::new(seed, "vary");
    for byte in key.bytes() {
        random_key = random_key.with(byte.into());
    }
    let exponent = random_key.stream().below(STEPS) as f64 / STEPS as f64;

    // The value is log-uniform, from `least` to just below `greatest + 1`.
    let ratio = (f64::from(greatest) + 1.0) / f64::from(least);
    let value = f64::from(least) * libm::pow(ratio, exponent);
    (value as u32).min(greatest)
}

fn parse_settings(workload: &Choice) -> Document {
    Document::parse("the workload", &workload.config.0).expect("its settings were read before")
}

/// Returns the workload with these settings replaced.
fn with_settings(workload: &Choice, values: impl IntoIterator<Item = (&'static str, u32)>) -> Choice {
    let mut settings = parse_settings(workload);
    for (key, value) in values {
        settings.set(&format!("{key}={value}")).expect("settings are an object");
    }
    Choice { name: workload.name.clone(), config: Raw(settings.root().json()) }
}

impl Scenario {
    /// Returns each setting that this seed has drawn, with its key.
    #[doc(hidden)]
    pub fn varied_settings(&self) -> impl Iterator<Item = (&'static str, u32)> {
        let settings = self.load_ranges.into_iter().flat_map(LoadRanges::settings);
        settings.map(|(key, bounds)| (key, draw(self.seed, key, bounds)))
    }

    /// Returns the number of clients that this seed has drawn, or else the key `concurrency`.
    #[doc(hidden)]
    pub fn drawn_concurrency(&self) -> Option<u32> {
        match self.load_ranges.and_then(|ranges| ranges.concurrency) {
            Some(bounds) => Some(draw(self.seed, CONCURRENCY, bounds)),
            None => self.concurrency,
        }
    }

    /// Calls `draw_requests` with the number of keys that this seed has drawn for random updates, if any.
    pub(super) fn with_drawn_keys<T>(&self, draw_requests: impl FnOnce() -> T) -> T {
        match self.load_ranges.and_then(|ranges| ranges.key_count) {
            Some(bounds) => with_key_count(draw(self.seed, KEY_COUNT, bounds), draw_requests),
            None => draw_requests(),
        }
    }

    fn is_workload_setting(&self, key: &str) -> bool {
        match key {
            CONCURRENCY | BATCH => false,
            KEY_COUNT => self.workload.name != convergence::NAME,
            _ => true,
        }
    }

    /// Moves the send times of requests together into batches, if `load_ranges.batch` is set.
    /// `times` must be ascending, and stays so. The first request of a batch keeps its time, and each other
    /// one follows its predecessor within `MAX_BATCH_GAP_NANOS`.
    #[doc(hidden)]
    pub fn gather_batches<'a>(&self, times: impl Iterator<Item = &'a mut Time>) {
        let Some(bounds) = self.load_ranges.and_then(|ranges| ranges.batch) else { return };
        let size = draw(self.seed, BATCH, bounds) as usize;
        let mut previous = Time::ZERO;
        for (index, time) in times.enumerate() {
            let is_first_of_batch = index % size == 0;
            if !is_first_of_batch {
                // The low digits of the drawn time serve as a random gap.
                let gap = Span::from_nanos(time.as_nanos() % MAX_BATCH_GAP_NANOS);
                *time = (*time).min(previous + gap);
            }
            previous = *time;
        }
    }

    /// Returns the workload with the settings that this seed has drawn.
    #[doc(hidden)]
    pub fn drawn_workload(&self) -> Cow<'_, Choice> {
        if self.load_ranges.is_none() {
            return Cow::Borrowed(&self.workload);
        }
        let settings = self.varied_settings().filter(|(key, _)| self.is_workload_setting(key));
        Cow::Owned(with_settings(&self.workload, settings))
    }

    /// Checks that the workload has each varied setting, and accepts its bounds.
    /// The workload's defaults must be filled in.
    pub(super) fn load_ranges_error<W: Workload>(&self) -> Option<ScenarioError> {
        let settings = self.load_ranges?.settings().filter(|(key, _)| self.is_workload_setting(key));
        for (key, bounds) in settings {
            for value in bounds {
                if let Some(text) = self.setting_error::<W>(key, value) {
                    return Some(ScenarioError::at(format!("load_ranges.{key}"), text));
                }
            }
        }
        None
    }

    /// Returns a description of the error if the workload does not accept this value of a setting.
    fn setting_error<W: Workload>(&self, key: &'static str, value: u32) -> Option<String> {
        if parse_settings(&self.workload).root().child(key).is_none() {
            return Some(format!("the workload {} has no such setting; remove this key", W::NAME));
        }

        let config: W::Config = parse_config(&with_settings(&self.workload, [(key, value)]));
        if let Some((_, text)) = W::problem_in(&config, &self.members()) {
            return Some(text);
        }
        if W::expected(&config) > MAX_DRAWN_OPERATIONS as f64 {
            return Some(format!(
                "this load has more than {MAX_DRAWN_OPERATIONS} operations; make it smaller"
            ));
        }
        None
    }
}

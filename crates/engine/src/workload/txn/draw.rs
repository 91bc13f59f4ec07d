//! Draws transactions as Maelstrom's generator does (jepsen.tests.cycle.append and wr).
//!
//! A few keys are in use at a time, some far more often than others. A key that was written often enough is
//! replaced by a new one, so that lists stay short. This module knows no judge.

use super::config::Config;
use super::step::{Step, Store};
use crate::base::rng::Stream;
use crate::base::value::Value;

/// The keys that are in use, each with the next value to write.
pub(super) struct TxnKeyPool {
    slots: Vec<ActiveKey>,
    next_key: i64,
    max_writes: i64,
    max_steps: u64,
}

struct ActiveKey {
    key: i64,
    /// The next value to write to this key. Each key gets the values 1, 2, 3 and so on.
    next_value: i64,
}

impl TxnKeyPool {
    pub(super) fn new(config: &Config) -> TxnKeyPool {
        let count = i64::from(config.key_count);
        let slots = (0..count).map(|key| ActiveKey { key, next_value: 1 }).collect();
        let max_writes = i64::from(config.max_writes_per_key);
        TxnKeyPool { slots, next_key: count, max_writes, max_steps: u64::from(config.max_txn_length) }
    }

    /// Draws the next transaction. No value is written to the same key twice, even if a transaction fails.
    pub(super) fn draw_txn<S: Store>(&mut self, stream: &mut Stream) -> Vec<Step<S>> {
        let length = 1 + stream.below(self.max_steps);
        (0..length).map(|_| self.draw_step(stream)).collect()
    }

    /// Draws a read or a write.
    /// If a write would exceed the key's `max_writes`, replaces the key and draws again.
    fn draw_step<S: Store>(&mut self, stream: &mut Stream) -> Step<S> {
        loop {
            let is_read = stream.below(2) == 0;
            // Draw a number from 1 to `2^slots - 1`. Of these, `2^i` have the integer logarithm `i`, so each
            // slot is twice as likely as the one before it.
            let index = (1 + stream.below((1 << self.slots.len()) - 1)).ilog2() as usize;
            let slot = &mut self.slots[index];
            let key = Value::from(slot.key);
            if is_read {
                return Step::Read { key, seen: None };
            }
            if slot.next_value <= self.max_writes {
                let value = Value::from(slot.next_value);
                slot.next_value += 1;
                return Step::Write { key, value };
            }

            *slot = ActiveKey { key: self.next_key, next_value: 1 };
            self.next_key += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::append::Lists;
    use super::*;
    use crate::base::rng::Key;

    fn draw_txns(config: &Config, count: usize) -> Vec<Vec<Step<Lists>>> {
        let mut keys = TxnKeyPool::new(config);
        let mut stream = Key::new(1, "ops").stream();
        (0..count).map(|_| keys.draw_txn(&mut stream)).collect()
    }

    #[test]
    fn lengths_and_kinds_are_uniform_and_values_are_unique() {
        let txns = draw_txns(&Config::default(), 20_000);
        for length in 1..=4 {
            let count = txns.iter().filter(|txn| txn.len() == length).count();
            assert!((4_800..5_200).contains(&count), "{count} of length {length}");
        }

        let steps: Vec<&Step<Lists>> = txns.iter().flatten().collect();
        let writes = steps.iter().filter(|step| matches!(step, Step::Write { .. })).count();

        // A write to a key that is full is drawn again, and can then become a read.
        assert!((0.47..0.5).contains(&(writes as f64 / steps.len() as f64)), "{writes} of {}", steps.len());
        let mut values: BTreeMap<&Value, Vec<String>> = BTreeMap::new();
        for step in steps {
            if let Step::Write { key, value } = step {
                values.entry(key).or_default().push(value.to_string());
            }
        }

        for (key, values) in values {
            let expected: Vec<String> = (1..=values.len()).map(|value| value.to_string()).collect();
            assert!(values == expected && values.len() <= 16, "{key}: {values:?}");
        }
    }

    #[test]
    fn the_last_of_ten_keys_is_drawn_half_of_the_time() {
        let config = Config { max_writes_per_key: 1_000, ..Config::default() };
        let mut counts = [0_u32; 10];
        for step in draw_txns(&config, 400).iter().flatten() {
            counts[step.key().text().parse::<usize>().unwrap()] += 1;
        }
        let total: u32 = counts.iter().sum();
        assert!((0.45..0.55).contains(&(f64::from(counts[9]) / f64::from(total))), "{counts:?}");
        assert!((0.20..0.30).contains(&(f64::from(counts[8]) / f64::from(total))), "{counts:?}");
    }
}

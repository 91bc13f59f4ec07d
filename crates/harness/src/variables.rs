//! The variables that all tests obey. Two are those of proptest, also in a build without that crate.
//! They choose which runs are made, and never what happens in one.

use std::hash::BuildHasher as _;
use std::num::NonZeroU32;
use std::str::FromStr;

use rand::rngs::ChaCha20Rng;
use rand::{Rng as _, SeedableRng as _};
use rumormill_node::time::Span;

use crate::output::print_note;

/// The number of seeds after which a search begins again with its shortest runs.
/// It is round, like the seeds at which people and shards begin.
pub const SEEDS_PER_CYCLE: u64 = 100;

/// Returns the number of cases with which `PROPTEST_CASES` replaces a budget, if any.
pub fn read_cases_variable() -> Option<u32> {
    read_number("PROPTEST_CASES", "positive whole number of 32 bits").map(NonZeroU32::get)
}

/// Returns the seconds with which `RUMORMILL_BUDGET` replaces a budget, if any.
///
/// # Panics
/// If its value is no duration of at least a second. A nightly search would otherwise be short unnoticed.
pub fn read_budget_variable() -> Option<u32> {
    let value = std::env::var_os("RUMORMILL_BUDGET").filter(|value| !value.is_empty())?;
    let time = value.to_str().and_then(|text| text.trim().parse::<Span>().ok());
    match time.and_then(|time| u32::try_from(time.as_millis() / 1_000).ok()) {
        Some(seconds @ 1..) => Some(seconds),
        Some(0) | None => {
            panic!("RUMORMILL_BUDGET is {value:?}; write a time of a second or more, such as 30s or 10m")
        }
    }
}

/// Returns the seed that `PROPTEST_RNG_SEED` fixes, or else a new one.
#[expect(clippy::disallowed_types, reason = "each test tries other runs")]
pub fn choose_test_seed() -> u64 {
    read_number("PROPTEST_RNG_SEED", "whole number of 64 bits")
        .unwrap_or_else(|| std::hash::RandomState::new().hash_one(0))
}

/// Returns the first seed of a cycle. By default that cycle follows from the seed of the test.
pub fn draw_first_seed(cycle: Option<u32>) -> u64 {
    u64::from(cycle.unwrap_or_else(|| to_cycle(choose_test_seed()))) * SEEDS_PER_CYCLE
}

/// Returns the first number that proptest draws from this seed.
fn to_cycle(test_seed: u64) -> u32 {
    ChaCha20Rng::seed_from_u64(test_seed).next_u32()
}

/// Reads a variable. As in proptest, an invalid value only gets a note, which says what is `expected`.
fn read_number<T: FromStr>(name: &str, expected: &str) -> Option<T> {
    let value = std::env::var_os(name)?;
    let number = value.to_str().and_then(|text| text.parse().ok());
    if number.is_none() {
        print_note(&format!("{name} is ignored, because {value:?} is no {expected}"));
    }
    number
}

#[cfg(test)]
mod tests {
    use proptest::test_runner::{Config, RngSeed, TestRunner};

    use super::*;

    #[test]
    fn a_seed_gives_the_cycle_that_proptest_draws_from_it() {
        for seed in [0, 1, u64::MAX] {
            let mut runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
            assert_eq!(to_cycle(seed), runner.rng().next_u32());
        }
    }
}

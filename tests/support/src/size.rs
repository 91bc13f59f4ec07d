//! How much a test tries. It has up to three sizes:
//!
//! - *quick* in `cargo test`, which does not optimise;
//! - *full* with the profile `long`, as in the gate;
//! - *thorough* with `RUMORMILL_THOROUGH=1`.

use rumormill_core::internal::IS_OPTIMISED;

/// Returns whether a test should have its smallest size.
pub fn is_quick() -> bool {
    !IS_OPTIMISED && !is_thorough()
}

/// Returns whether a test should have its largest size.
pub fn is_thorough() -> bool {
    std::env::var_os("RUMORMILL_THOROUGH").is_some_and(|value| value == "1")
}

/// Returns the number of seeds, cases or trials for a test that is quick even at its full size.
pub fn few_or_many(full: u64, thorough: u64) -> u64 {
    if is_thorough() { thorough } else { full }
}

/// Returns the number of seeds, cases or trials for a test that is slow without the optimiser.
pub fn choose_size(quick: u64, full: u64, thorough: u64) -> u64 {
    if is_quick() { quick } else { few_or_many(full, thorough) }
}

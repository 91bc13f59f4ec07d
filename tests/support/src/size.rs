//! How much a test tries. `.ci/run thorough` asks for more than the gate has time for.

/// Returns whether `RUMORMILL_THOROUGH=1` is set.
pub fn is_thorough() -> bool {
    std::env::var_os("RUMORMILL_THOROUGH").is_some_and(|value| value == "1")
}

/// Returns the number of seeds, cases or trials for a test: `many` in a thorough run, otherwise `few`.
pub fn few_or_many(few: u64, many: u64) -> u64 {
    if is_thorough() { many } else { few }
}

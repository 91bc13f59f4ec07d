//! How much a test tries. It has up to three sizes:
//!
//! - *quick* without the optimiser, as in `cargo test`;
//! - *full* with the optimiser, as with the profile `long`;
//! - *thorough* with `RUMORMILL_THOROUGH=1`.
//!
//! `RUMORMILL_TEST_SIZE=quick` or `full` chooses one of the first two, whatever the profile.

use std::cell::Cell;
use std::fs::File;
use std::io::Write as _;

/// Returns whether a test should have its smallest size.
///
/// Call it on the thread of each test that depends on it, because only those tests run again at their full
/// size in the gate.
pub fn is_quick() -> bool {
    record_caller();
    let is_quick = match std::env::var("RUMORMILL_TEST_SIZE").as_deref() {
        Ok("quick") => true,
        Ok("full") => false,
        Ok(other) => panic!("RUMORMILL_TEST_SIZE is `{other}`, but must be `quick` or `full`"),
        Err(_) => env!("OPT_LEVEL") == "0",
    };
    is_quick && !is_thorough()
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

/// Returns the cases that a test should try: the first `quick` at its smallest size, and otherwise all.
pub fn choose_cases<I: IntoIterator>(quick: usize, cases: I) -> impl Iterator<Item = I::Item> {
    cases.into_iter().take(if is_quick() { quick } else { usize::MAX })
}

/// Appends the name of the running test to the file `RUMORMILL_SIZED_TESTS`, if the gate has named one.
fn record_caller() {
    thread_local!(static IS_RECORDED: Cell<bool> = const { Cell::new(false) });
    let Some(path) = std::env::var_os("RUMORMILL_SIZED_TESTS") else { return };
    if IS_RECORDED.replace(true) {
        return;
    }

    // The harness names the thread of a test after it, unless it has only one thread.
    let thread = std::thread::current();
    let test =
        thread.name().filter(|name| *name != "main").expect("a test chooses its size on its own thread");
    let mut file =
        File::options().create(true).append(true).open(path).expect("the gate's file can be opened");
    file.write_all(format!("{test}\n").as_bytes()).expect("the gate's file can be written");
}

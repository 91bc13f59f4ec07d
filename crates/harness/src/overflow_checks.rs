//! Whether a build notices arithmetic overflows. Cargo's release profile does not, so there a run can pass
//! although its bug is still in the code.

use std::hint::black_box;
use std::ops::Add;

use crate::panics::{QuietThread, catch_node_panic};

/// What turns the checks on.
pub const REMEDY: &str = "set `overflow-checks = true` in its profile, such as [profile.release]";

/// The operations that the compiler checks only on request, as its panics name them.
const OPERATIONS: [&str; 6] = ["add", "subtract", "multiply", "negate", "shift left", "shift right"];

/// Returns whether the text of a panic is that of an overflow check.
pub fn is_overflow(panic: &str) -> bool {
    OPERATIONS.iter().any(|operation| panic.contains(&format!("attempt to {operation} with overflow")))
}

/// Returns whether the crate that names the type `T` in a test has overflow checks.
///
/// Stable Rust has no `cfg` for them, and this crate may have another profile. But a generic function is
/// compiled in the crate that chooses its type, and `Add::add` takes its checks from there, unlike `+`.
pub fn has_overflow_checks<T>() -> bool {
    // A program that cannot catch a panic cannot find out.
    if !cfg!(panic = "unwind") {
        return true;
    }

    let _quiet = QuietThread::begin();
    catch_node_panic(|| black_box(Add::add(black_box(u8::MAX), 1))).is_err()
}

/// Says that a saved failure cannot show in this build.
pub fn explain_unchecked_overflow() -> String {
    format!("it is an overflow, which this build does not notice; {REMEDY}")
}

/// Returns what a pass leaves out in a build without the checks, with the remedy.
pub fn describe_omission() -> String {
    format!("overflows (this build does not notice them; {REMEDY})")
}

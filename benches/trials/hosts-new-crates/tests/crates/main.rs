//! Five published crates, each in a correct system (`right`) and in one with a bug (`planted`).
//! The `planted` tests are meant to fail. benches/trials/README.md has the verdicts.

mod busrt;
mod jsonrpsee;
mod lettre;
mod rsntp;
mod suppaftp;

use rumormill_hosts::Budget;

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Right,
    Planted,
}

/// A minute, unless `TRIAL_SECONDS` says otherwise.
fn budget() -> Budget {
    Budget::Seconds(std::env::var("TRIAL_SECONDS").map_or(60, |s| s.parse().unwrap()))
}

//! Six small systems with binary protocols, each with one planted bug, for a blind trial of failure reports.
//! In each module the test `correct` must pass, and the test `planted` is meant to fail.

mod archive;
mod converter;
mod meter;
mod presence;
mod profiles;
mod wallet;

/// The version of a system that a test runs.
#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Correct,
    Planted,
}

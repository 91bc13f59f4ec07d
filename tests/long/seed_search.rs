//! Finds the seed to which a hunt gives a certain kind of run, so that no test relies on the order of the
//! plan.

use support::CommandOutput;

/// The number of seeds among which every strategy must have had a run.
const EARLY_SEEDS: u64 = 40;

/// Returns an early seed whose hunt says all these parts, and its output.
/// The parts must name the kind of run.
///
/// `likely_seed` is tried first, which only saves time.
#[track_caller]
pub(crate) fn find_seed(
    likely_seed: u64,
    parts: &[&str],
    hunt: impl Fn(u64) -> CommandOutput,
) -> (u64, CommandOutput) {
    for seed in std::iter::once(likely_seed).chain(0..EARLY_SEEDS) {
        let output = hunt(seed);
        if parts.iter().all(|part| output.contains(part)) {
            return (seed, output);
        }
    }
    panic!("no early seed says {parts:?}; seed {likely_seed} gives {:?}", hunt(likely_seed));
}

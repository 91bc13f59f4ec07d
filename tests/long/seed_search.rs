//! Finds the seed to which a hunt gives a certain kind of run, so that a change of the plan needs only
//! `just bless`.

use expect_test::Expect;
use support::CommandOutput;

/// The number of seeds among which every strategy must have had a run.
const EARLY_SEEDS: u64 = 40;

/// Returns the recorded seed, whose hunt says all these parts, and its output.
/// The parts must name the kind of run.
///
/// # Panics
/// If that seed gives another kind of run. The message names a suitable seed, which `just bless` records.
#[track_caller]
pub(crate) fn find_seed(
    recorded: Expect,
    parts: &[&str],
    hunt: impl Fn(u64) -> CommandOutput,
) -> (u64, CommandOutput) {
    let recorded_seed = recorded.data().parse().unwrap();
    for seed in std::iter::once(recorded_seed).chain(0..EARLY_SEEDS) {
        let output = hunt(seed);
        if parts.iter().all(|part| output.contains(part)) {
            recorded.assert_eq(&seed.to_string());
            return (seed, output);
        }
    }
    panic!("no early seed says {parts:?}; seed {recorded_seed} gives {:?}", hunt(recorded_seed));
}

//! Two ways to find a failure: exploring all runs with few deviations, and drawing random storms.
//!
//! The exploration uses one thread, so the point at which it is cut off depends only on the number of runs.

use std::cell::Cell;

use rayon::prelude::*;
use rumormill::explore::{Bounds, Class, ExploreResults};
use rumormill::run::{Protocol, read};
use rumormill::scenario::Scenario;
use rumormill::workload::Verdict;
use rumormill_node::base::text::format_thousands;
use rumormill_search::explore::{Explorer, PARTS, base};
use rumormill_search::no_disk_left;

use crate::pages::Scale;

/// Maximum number of runs in an exploration.
const MOST_RUNS: u64 = 10_000;
/// Number of failures after which the search with random storms ends, and the maximum number of storms.
const SEARCHES: usize = 20;
const MOST_STORMS: u64 = 10_000;
/// Number of storms in each parallel batch.
const STORMS: u64 = 200;

fn scenario(protocol: &dyn Protocol, text: &str) -> Scenario {
    read(protocol, "the scope", text).unwrap_or_else(|misfit| panic!("{misfit}"))
}

/// Explores until a partition has a run that breaks the protocol, or until the limit is reached.
pub(crate) fn explored(protocol: &dyn Protocol, text: &str, bounds: Bounds, scale: Scale) -> ExploreResults {
    let scenario = base(protocol, &scenario(protocol, text));
    let most = bounds.most;
    let explorer = Explorer::new(protocol, &scenario, bounds);
    let made = Cell::new(0);
    let mut found = ExploreResults::default();
    let goes_on = || made.replace(made.get() + 1) < scale.choose(MOST_RUNS, 3);

    for deviations in 0..=most {
        for part in 0..PARTS {
            found.add(deviations, explorer.part(deviations, part, &goes_on));
            if found.has_answer() || !found.is_complete() {
                return found;
            }
        }
        if found.is_finished() {
            break;
        }
    }
    found
}

/// Returns the minimum number of deviations that break the protocol, and the number of runs until the first
/// such failure.
pub(crate) fn first(found: &ExploreResults) -> Option<(u32, u64)> {
    let (fewest, sort) = found.minimal_failure(Class::Broken)?;
    let before: u64 = found.0.range(..fewest).map(|(_, level)| level.runs).sum();
    Some((fewest, before + sort.place))
}

/// Returns the median number of random storms until one breaks the protocol.
pub(crate) fn at_random(protocol: &dyn Protocol, text: &str, scale: Scale) -> String {
    let nemesis =
        r#""nemesis": { "kinds": ["crash", "wipe", "pause", "slow", "flaky"], "interval": "300ms" }"#;
    let scenario = scenario(protocol, &text.replacen("\"settle\"", &format!("{nemesis}, \"settle\""), 1));
    let is_broken = |seed: &u64| {
        let scenario = Scenario { seed: *seed, ..scenario.clone() };
        let summary = protocol.run(&scenario, None, None);
        let values: Vec<_> = summary.problems.iter().filter_map(|problem| problem.value.clone()).collect();
        summary.verdict == Verdict::Fail && !no_disk_left(protocol, &scenario, &values)
    };

    let mut broken: Vec<u64> = Vec::new();
    for begin in (0..scale.seeds(MOST_STORMS)).step_by(STORMS as usize) {
        broken.par_extend((begin..begin + scale.seeds(STORMS)).into_par_iter().filter(is_broken));
        if broken.len() >= SEARCHES {
            break;
        }
    }

    broken.truncate(SEARCHES);
    let before = std::iter::once(0).chain(broken.iter().map(|seed| seed + 1));
    let mut lengths: Vec<u64> = broken.iter().zip(before).map(|(seed, before)| seed + 1 - before).collect();
    lengths.sort_unstable();

    match lengths.len() {
        0 => format!("none of {}", format_thousands(MOST_STORMS)),
        SEARCHES => format_thousands(lengths[SEARCHES / 2]),
        few => format!("{few} of {}", format_thousands(MOST_STORMS)),
    }
}

//! Runs one scenario with many seeds, and shrinks the first failure.

use std::ops::Range;

use rumormill::node::Node;
use rumormill::run::{explicit, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::{Reason, Shrinker, shrink};
use rumormill::workload::{Verdict, Workload};

/// Returns the smallest form of the first storm that fails, and prints it. Returns `None` if all pass.
///
/// # Panics
/// If the scenario is invalid, or if a run shows too little for a verdict.
pub fn find_failure<N: Node<Workload: Workload>>(text: &str, seeds: Range<u64>) -> Option<Scenario> {
    let protocol = of::<N>();
    let storm = read(protocol, "storm.json", text).unwrap_or_else(|error| panic!("{error}"));
    let failing = seeds.map(|seed| Scenario { seed, ..storm.clone() }).find(|storm| {
        let verdict = protocol.run(storm, None, None).verdict;
        assert_ne!(verdict, Verdict::Unknown, "seed {}", storm.seed);
        verdict == Verdict::Fail
    })?;

    let original = explicit(protocol, &failing);
    let (reason, _) = Reason::from_run(protocol, &original).expect("the failure repeats");
    let mut shrinker = Shrinker::new(original);
    shrink(&mut shrinker, 1, |candidate| reason.is_reproduced_by(protocol, candidate), |_| true);

    let smallest = shrinker.smallest().clone();
    let problem = &protocol.run(&smallest, None, None).problems[0];
    println!("seed {}: {}\n{}", failing.seed, problem.text, smallest.to_concise_json());
    Some(smallest)
}

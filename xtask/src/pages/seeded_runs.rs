//! Runs of a scenario with several seeds, and the mean of their figures.

use rayon::prelude::*;
use rumormill::node::Node;
use rumormill::rng::Key;
use rumormill::run::{Summary, of, read};
use rumormill::workload::Workload;
use rumormill_engine::base::figure::Metric;

/// Runs a scenario of a protocol with each seed from 0 on. `scenario` returns its text for a seed.
pub fn runs<N: Node<Workload: Workload>>(
    seeds: u64,
    scenario: impl Fn(u64) -> String + Sync,
) -> Vec<Summary> {
    let run = |seed| {
        let text = scenario(seed).replacen('{', &format!("{{ \"seed\": {seed}, "), 1);
        let scenario = read(of::<N>(), "the experiment", &text).unwrap_or_else(|error| panic!("{error}"));
        of::<N>().run(&scenario, None, None)
    };
    (0..seeds).into_par_iter().map(run).collect()
}

/// Returns the mean of a figure over the runs that have it. Durations are in seconds.
pub fn mean(summaries: &[Summary], figure: &str) -> f64 {
    let value = |summary: &Summary| match summary.metric(figure)? {
        Metric::Count(count) => Some(count as f64),
        Metric::Number(number) => Some(number),
        Metric::Span(span) => Some(span.as_secs_f64()),
        Metric::Never | Metric::None => None,
    };
    let values: Vec<f64> = summaries.iter().filter_map(value).collect();
    values.iter().sum::<f64>() / values.len().max(1) as f64
}

/// Returns the names of all nodes in a random order, which depends on the seed.
pub fn shuffled(nodes: u32, seed: u64) -> Vec<String> {
    let mut all: Vec<String> = (0..nodes).map(|node| format!("n{node}")).collect();
    Key::new(seed, "victims").stream().shuffle(&mut all);
    all
}

//! Prepares the diagram of a failure of replicas: it shows each update, and what each step changes in the
//! view that a client would read. The durable state of a replica is often a list of bytes, which tells
//! nothing.
//!
//! For that, the run is repeated with a read after each handler. A durable state that has encoded bytes is
//! not shown next to a view.

use rumormill_diagram::selection::Timeline;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Digest;
use rumormill_harness::panics::QuietThread;

use crate::judging::Summary;
use crate::protocol::Protocol;
use crate::protocol::options::RunOptions;

/// Maximum number of listed requests of which a diagram shows all updates. A shrunk run seldom has more.
const MAX_LISTED_REQUESTS: usize = 200;

/// Maximum number of events of a run whose views are read, which takes one read for each handler.
const MAX_EVENTS: u64 = 50_000;

/// Adds the views to the timeline of a failing run, if its workload is `convergence`. That takes one run.
pub(super) fn add_views(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
    timeline: &mut Timeline,
) {
    if !scenario.traits.compares_views {
        return;
    }

    timeline.shows_all_writes =
        scenario.operations.as_ref().is_some_and(|listed| listed.len() <= MAX_LISTED_REQUESTS);
    if summary.counters.events > MAX_EVENTS {
        return;
    }

    let _quiet = QuietThread::begin();
    let mut with_views = timeline.to_empty();
    let mut options = RunOptions::new(None, Some(&mut with_views));
    options.additions.views_until = Some(timeline.end().min(summary.ended));
    let probed = protocol.run_with(scenario, options);

    // If the reads have changed the run, their views belong to another one.
    let has_same_digest = summary.digest == Digest::NONE || summary.digest == probed.digest;
    if has_same_digest && probed.counters == summary.counters && probed.problems == summary.problems {
        timeline.take_changes_from(with_views);
    }
}

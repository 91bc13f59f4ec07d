//! How a scenario is run: what watches it, what a search adds to it, and how much of its summary is needed.

use std::sync::Arc;

use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Observer;
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::script::driver::SharedDriver;
use rumormill_engine::watch::breakpoint::Breakpoint;
use rumormill_engine::watch::log_sink::LogSink;

use crate::judging::pipeline::Need;

/// The options of [`Protocol::run_with`](crate::Protocol::run_with).
///
/// Commands and searches set more than these fields, so a protocol that wraps another passes on the whole.
#[derive(Default)]
#[non_exhaustive]
pub struct RunOptions<'a> {
    /// From its time on, random decisions use another seed.
    pub reseed: Option<Reseed>,
    /// Sees all events of the run.
    pub observer: Option<&'a mut dyn Observer>,
    pub(crate) additions: Additions<'a>,
}

impl<'a> RunOptions<'a> {
    /// Returns the options of a run with a whole summary.
    pub fn new(reseed: Option<Reseed>, observer: Option<&'a mut (dyn Observer + '_)>) -> RunOptions<'a> {
        let observer = observer.map(|observer| observer as &mut dyn Observer);
        RunOptions { reseed, observer, additions: Additions::default() }
    }

    /// Returns the options of a run that writes what the nodes log, send and receive to `log`.
    #[doc(hidden)]
    pub fn logged(log: Arc<dyn LogSink>) -> RunOptions<'a> {
        RunOptions {
            additions: Additions { log: Some(log), ..Additions::default() },
            ..RunOptions::default()
        }
    }

    /// Returns the options of a run with the additions of a search.
    #[doc(hidden)]
    pub fn steered(steering: &'a Steering, observer: &'a mut (dyn Observer + '_)) -> RunOptions<'a> {
        let mut options = RunOptions::new(None, Some(observer));
        options.additions.steering = Some(steering);
        options
    }

    /// Computes only as much as the verdict of `scenario` needs.
    ///
    /// The summary may lack the digest, and also the figures unless the scenario has bounds on any. The
    /// observer may miss the events of a failed check of recovery.
    #[doc(hidden)]
    pub fn for_verdict_of(self, scenario: &Scenario) -> RunOptions<'a> {
        self.with_detail(if scenario.expect.bounds.is_empty() {
            Detail::Figures(&[])
        } else {
            Detail::NoDigest
        })
    }

    pub(super) fn with_detail(mut self, detail: Detail<'a>) -> RunOptions<'a> {
        self.additions.detail = detail;
        self
    }
}

/// The options of a run that only commands and searches set.
#[derive(Clone, Default)]
pub struct Additions<'a> {
    /// Gets what the nodes log, send and receive.
    pub log: Option<Arc<dyn LogSink>>,
    /// The faults that a search adds.
    pub steering: Option<&'a Steering>,
    pub(crate) detail: Detail<'a>,
    /// Up to this time, the observer also gets what a client would read at a replica after each handler.
    pub(crate) views_until: Option<Time>,
    /// The event before which the run stops. The runs of a warm-up do not stop.
    pub breakpoint: Option<&'a Breakpoint>,
}

impl Additions<'_> {
    /// Returns the driver of the scripts that a search adds, if any.
    pub(super) fn find_driver(&self) -> Option<SharedDriver> {
        self.steering?.driver.clone()
    }
}

/// Returns the options that users do not see.
pub fn additions_of<'o, 'a>(options: &'o mut RunOptions<'a>) -> &'o mut Additions<'a> {
    &mut options.additions
}

/// The parts of a summary that the caller needs.
#[derive(Clone, Copy, Default)]
pub(crate) enum Detail<'a> {
    #[default]
    Everything,
    /// Everything except the digest.
    NoDigest,
    /// The same, but without the checks that follow the final requests. So only a failure is certain.
    UntilFinalRequests,
    /// Only the verdict, the problems, the warnings, the counters and these figures.
    Figures(&'a [&'a str]),
}

impl<'a> Detail<'a> {
    pub(crate) fn has_digest(self) -> bool {
        matches!(self, Detail::Everything)
    }

    pub(crate) fn to_need(self) -> Need<'a> {
        match self {
            Detail::Everything | Detail::NoDigest => Need::Summary(None),
            Detail::UntilFinalRequests => Need::EarlyFailure,
            Detail::Figures(figures) => Need::Summary(Some(figures)),
        }
    }
}

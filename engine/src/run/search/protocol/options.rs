//! How a scenario is run: what watches it, what a search adds to it, and how much of its summary is needed.

use std::sync::Arc;

use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::sim::Observer;
use crate::sim::reactive::steering::Steering;
use crate::sim::script::driver::SharedDriver;
use crate::watch::log_sink::LogSink;

/// The options of [`Protocol::run_with`](crate::run::Protocol::run_with).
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
    /// Returns the options that stand for the arguments of [`Protocol::run`](crate::run::Protocol::run).
    pub fn new(reseed: Option<Reseed>, observer: Option<&'a mut (dyn Observer + '_)>) -> RunOptions<'a> {
        let observer = observer.map(|observer| observer as &mut dyn Observer);
        RunOptions { reseed, observer, additions: Additions::default() }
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
    /// Only the verdict, the problems, the warnings, the counters and these figures.
    Figures(&'a [&'a str]),
}

impl<'a> Detail<'a> {
    pub(crate) fn has_digest(self) -> bool {
        matches!(self, Detail::Everything)
    }

    /// Returns the figures that the caller needs, or `None` if it needs all.
    pub(crate) fn figures(self) -> Option<&'a [&'a str]> {
        if let Detail::Figures(figures) = self { Some(figures) } else { None }
    }
}

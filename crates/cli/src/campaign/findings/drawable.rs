//! What a hunt keeps of a failure, so that its report can draw it.

use rumormill_engine::run::Summary;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::watch::selection::Timeline;

use crate::campaign::tracing::{self, RecordOptions};
use crate::cancellation::is_past_deadline;
use crate::interrupt::Interrupt;
use crate::subject::Subject;

pub(crate) enum Drawable {
    /// The smallest run that the shrinker has found.
    Recorded(Box<(Timeline, Summary)>),
    /// A failure that was not shrunk, and whose events nobody has kept.
    Unrecorded(Box<Scenario>),
}

impl Drawable {
    /// Returns the events and the summary of the failure, which may take one more run.
    /// `None` after a signal or the deadline, or if that run does not fail.
    pub(crate) fn into_run(self, subject: Subject, interrupt: &Interrupt) -> Option<(Timeline, Summary)> {
        match self {
            Drawable::Recorded(run) => Some(*run),
            Drawable::Unrecorded(_) if interrupt.is_set() || is_past_deadline() => None,
            Drawable::Unrecorded(scenario) => {
                // A user who gives no time for shrinking has none for passing neighbours either.
                let options =
                    RecordOptions { wants_timeline: true, will_shrink: true, ..RecordOptions::default() };
                let run = tracing::run(subject.protocol, &scenario, options, interrupt).ok()?;
                (!is_past_deadline()).then_some((run.timeline?, run.summary))
            }
        }
    }
}

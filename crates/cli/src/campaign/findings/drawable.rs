//! What a hunt keeps of a failure, so that its report can draw it.

use rumormill_diagram::selection::Timeline;
use rumormill_engine::scenario::Scenario;
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_search::Summary;

use crate::campaign::tracing::{self, RecordOptions};
use crate::interrupt::Interrupt;
use crate::subject::Subject;

/// A failing run with its events.
pub(crate) struct DrawnRun {
    pub(crate) scenario: Scenario,
    pub(crate) timeline: Timeline,
    pub(crate) summary: Summary,
}

pub(crate) enum Drawable {
    /// The smallest run that the shrinker has found.
    Recorded(Box<DrawnRun>),
    /// A failure that was not shrunk, and whose events nobody has kept.
    Unrecorded(Box<Scenario>),
}

impl Drawable {
    /// Returns the failure with its events, which may take one more run.
    /// `None` after a signal or the deadline, or if that run does not fail.
    pub(crate) fn into_run(self, subject: Subject, interrupt: &Interrupt) -> Option<DrawnRun> {
        match self {
            Drawable::Recorded(run) => Some(*run),
            Drawable::Unrecorded(_) if interrupt.is_set() || is_past_deadline() => None,
            Drawable::Unrecorded(scenario) => {
                // A user who gives no time for shrinking has none for passing neighbours either.
                let options =
                    RecordOptions { wants_timeline: true, will_shrink: true, ..RecordOptions::default() };
                let run = tracing::run(subject.protocol, &scenario, options, interrupt).ok()?;
                let drawn = DrawnRun { scenario: *scenario, timeline: run.timeline?, summary: run.summary };
                (!is_past_deadline()).then_some(drawn)
            }
        }
    }
}

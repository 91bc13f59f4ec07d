//! The sequence diagram of a failure for the terminal: a lane for each node, time from top to bottom, and a
//! text beside each row.
//!
//! This module only draws. `selection` decides what the rows are.

use rumormill_engine::base::id::Members;
use rumormill_engine::base::time::Time;
use rumormill_engine::base::value::Value;
use rumormill_engine::sim::{Observer, TraceEvent};

use crate::selection::{Focus, Timeline};

pub mod draw;
pub mod fit;
pub mod terminal;

use terminal::{DiagramStyle, draw_diagram};

/// An observer that collects the events of a run and draws the relevant ones.
#[derive(Debug)]
pub struct SequenceDiagram<'a> {
    values: &'a [Value],
    timeline: Timeline,
}

impl<'a> SequenceDiagram<'a> {
    /// Creates a diagram about the events that involve these values.
    /// With no values, it is about the end of the run.
    pub fn new(values: &'a [Value]) -> SequenceDiagram<'a> {
        SequenceDiagram {
            values,
            timeline: Timeline::focused(&Focus::with_values(None, values.iter().cloned())),
        }
    }

    /// Draws the diagram. It has a lane for each of the members that it shows.
    pub fn render(self, _members: &Members) -> String {
        let focus = Focus::with_values(None, self.values.iter().cloned());
        draw_diagram(&self.timeline, &focus, DiagramStyle::default())
    }
}

impl Observer for SequenceDiagram<'_> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        self.timeline.see(time, event);
    }
}

//! Counts the events that could be rows, so that a diagram can say what it leaves out.

use std::ops::{Index, IndexMut};

use rumormill_engine::base::text::format_thousands;

use super::{Event, Note};

/// The kinds of rows, by what a reader calls them.
#[derive(Clone, Copy, Debug)]
pub(in crate::selection) enum RowKind {
    Fault,
    Request,
    Message,
    LogLine,
    Event,
    Timer,
    DiskOperation,
    Split,
    RarePath,
    Stall,
    Wait,
}

/// Each kind with its singular and its plural, in the order in which a diagram names them.
const NOUNS: [(RowKind, &str, &str); 11] = [
    (RowKind::Fault, "fault", "faults"),
    (RowKind::Request, "request", "requests"),
    (RowKind::Message, "message", "messages"),
    (RowKind::LogLine, "log line", "log lines"),
    (RowKind::Event, "event", "events"),
    (RowKind::Timer, "timer", "timers"),
    (RowKind::DiskOperation, "disk operation", "disk operations"),
    (RowKind::Split, "short read or write", "short reads or writes"),
    (RowKind::RarePath, "rare path", "rare paths"),
    (RowKind::Stall, "stall", "stalls"),
    (RowKind::Wait, "wait", "waits"),
];

impl RowKind {
    /// Returns `None` for an event that only continues another one, such as an outcome or the end of a sync,
    /// and for those of faults, several of which may be one fault.
    fn of(event: &Event) -> Option<RowKind> {
        let note = match event {
            Event::Invoke { .. } => return Some(RowKind::Request),
            Event::Message(..) => return Some(RowKind::Message),
            Event::Note(_, note) => note,
            Event::Arrives { .. } | Event::Ends { .. } => return None,
            Event::FaultBegins(..) | Event::FaultEnds(_) | Event::Deviates(_) | Event::Life(..) => {
                return None;
            }
        };
        Some(match note {
            Note::Asks(_) | Note::Told(_) | Note::MissesAnswer(_) => RowKind::Message,
            Note::Log => RowKind::LogLine,
            Note::Emits => RowKind::Event,
            Note::Timer => RowKind::Timer,
            Note::BeginsSync | Note::File { .. } => RowKind::DiskOperation,
            Note::Split => RowKind::Split,
            Note::OwnPath => RowKind::RarePath,
            Note::Stalls(_) => RowKind::Stall,
            Note::Waits => RowKind::Wait,
            Note::HasSynced => return None,
        })
    }
}

/// A number of events of each kind.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::selection) struct Tally([usize; NOUNS.len()]);

impl Index<RowKind> for Tally {
    type Output = usize;

    fn index(&self, kind: RowKind) -> &usize {
        &self.0[kind as usize]
    }
}

impl IndexMut<RowKind> for Tally {
    fn index_mut(&mut self, kind: RowKind) -> &mut usize {
        &mut self.0[kind as usize]
    }
}

impl Tally {
    /// Adds `count` events like this one.
    pub(in crate::selection) fn add(&mut self, event: &Event, count: usize) {
        if let Some(kind) = RowKind::of(event) {
            self[kind] += count;
        }
    }

    /// Describes what this tally has more than `shown`, such as "12 messages, 1 log line".
    pub(in crate::selection) fn describe_beyond(self, shown: Tally) -> String {
        let mut parts = Vec::new();
        for (kind, singular, plural) in NOUNS {
            match self[kind].saturating_sub(shown[kind]) {
                0 => {}
                1 => parts.push(format!("1 {singular}")),
                count => parts.push(format!("{} {plural}", format_thousands(count as u64))),
            }
        }
        parts.join(", ")
    }
}

//! Draws the rows of a run, with a column for each replica, and the views at the right.

use std::collections::BTreeSet;
use std::time::Duration;

use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::{format_count, printable, truncate_chars};
use unicode_width::UnicodeWidthStr;

use super::step::{Action, Detail, Label, Peer, ReplicaNumber, StepRow};
use super::subject::{Direction, Subject};

/// Maximum number of lines. A longer run loses lines in its middle.
const MAX_LINES: usize = 100;

/// Maximum length of an edit and of a view, in characters.
pub(super) const MAX_CHARS: usize = 120;

/// Maximum width to which the texts of steps are padded, in characters.
const MAX_PADDED_CHARS: usize = 64;

/// How a diagram shows the reads of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reads {
    /// A read that follows a step of its replica only adds the view to the line of that step.
    Merged,
    /// Each has a line, because reads matter to the failure.
    Listed,
}

/// Puts the rows of one run into words.
pub(super) struct StepDiagram<'a> {
    subject: &'a Subject,
    rows: &'a [StepRow],
    /// The labels in their order, by which they are numbered.
    edits: IndexSet<Label>,
    own_updates: IndexSet<Label>,
    versions: IndexSet<Label>,
}

struct Line {
    at: ReplicaNumber,
    peer: Option<Peer>,
    text: String,
    view: Option<String>,
    /// Whether the view is that of an old version.
    is_recall: bool,
    is_marked: bool,
}

impl<'a> StepDiagram<'a> {
    pub(super) fn new(subject: &'a Subject, rows: &'a [StepRow]) -> StepDiagram<'a> {
        let mut diagram = StepDiagram {
            subject,
            rows,
            edits: IndexSet::default(),
            own_updates: IndexSet::default(),
            versions: IndexSet::default(),
        };
        for row in rows {
            match row.step.does {
                Action::Edit { label, .. } => diagram.edits.insert(label),
                Action::Emit(label) => diagram.own_updates.insert(label),
                Action::Mark(label) => diagram.versions.insert(label),
                _ => continue,
            };
        }
        diagram
    }

    /// Returns a name such as "e1", or "u1" for an update that a replica has made by itself.
    pub(super) fn name_edit(&self, label: Label) -> String {
        match self.own_updates.get_index_of(&label) {
            Some(index) => format!("u{}", index + 1),
            None => format!("e{}", self.edits.get_index_of(&label).unwrap_or_default() + 1),
        }
    }

    /// Returns a name such as "v1".
    pub(super) fn name_version(&self, label: Label) -> String {
        format!("v{}", self.versions.get_index_of(&label).unwrap_or_default() + 1)
    }

    /// Returns the diagram, with a mark at the rows that have these indices.
    pub(super) fn draw(&self, reads: Reads, marked: &[usize]) -> String {
        let replicas: BTreeSet<ReplicaNumber> =
            self.rows.iter().flat_map(|row| row.step.list_replicas()).collect();

        let mut lines = self.list_lines(reads, marked);
        let omitted_count = lines.len().saturating_sub(MAX_LINES);
        if omitted_count > 0 {
            lines.drain(MAX_LINES / 2..MAX_LINES / 2 + omitted_count);
        }

        let width = measure_step_column(&lines);
        let mut text = draw_heading(&lines, &replicas, width);
        for (index, line) in lines.iter().enumerate() {
            if omitted_count > 0 && index == MAX_LINES / 2 {
                let count = format_count(omitted_count as u64, "more step");
                text += &format!("  {}{count}, which the saved file has\n", "┆   ".repeat(replicas.len()));
            }
            text += &draw_line(line, &replicas, width);
        }
        text
    }

    /// Returns a line for each row, except for the reads that are merged into the line before them.
    fn list_lines(&self, reads: Reads, marked: &[usize]) -> Vec<Line> {
        let mut lines: Vec<Line> = Vec::new();
        for (index, row) in self.rows.iter().enumerate() {
            let view = match &row.detail {
                Detail::View(view) => Some(printable(&truncate_chars(view, MAX_CHARS))),
                _ => None,
            };
            let is_marked = marked.contains(&index);
            let is_recall = matches!(row.step.does, Action::Recall(_));
            let text = self.describe(row);
            let line = Line { at: row.step.at, peer: row.step.peer(), text, view, is_recall, is_marked };
            if reads == Reads::Merged && row.step.is_read() && line.view.is_some() {
                merge_read(&mut lines, line);
            } else {
                lines.push(line);
            }
        }
        lines
    }

    /// Returns words that follow the name of the replica, such as "pulls from r2".
    pub(super) fn describe(&self, row: &StepRow) -> String {
        match (&row.step.does, &row.detail) {
            (Action::Edit { label, .. }, Detail::Fitted { edit, .. }) => {
                let edit = printable(&truncate_chars(&format!("{edit:?}"), MAX_CHARS));
                format!("makes {}: {edit}", self.name_edit(*label))
            }
            (Action::Edit { label, .. }, Detail::Edit { value, .. }) | (Action::Edit { label, value }, _) => {
                let edit = printable(&truncate_chars(&self.subject.edits.describe(value), MAX_CHARS));
                format!("makes {}: {edit}", self.name_edit(*label))
            }
            (Action::Receive(label), Detail::Duplicate) => format!("gets {} again", self.name_edit(*label)),
            (Action::Receive(label), Detail::Before(earlier)) => {
                format!("gets {}, but still lacks {}", self.name_edit(*label), self.name_edit(*earlier))
            }
            (Action::Receive(label), _) => format!("gets {}", self.name_edit(*label)),
            (Action::Sync(peer) | Action::Round(peer), detail) => {
                let verb = match self.subject.syncs[peer.method].direction {
                    Direction::OneWay => "pulls from",
                    Direction::BothWays => "exchanges with",
                };
                let method = name_method("sync", peer.method, self.subject.syncs.len());
                format!("{verb} {}{method}{}", peer.with, describe_rounds(&row.step.does, detail))
            }
            (Action::Reload { method, id }, _) => {
                format!(
                    "reloads{}, and is offered the id {id}",
                    name_method("reload", *method, self.subject.reloads.len())
                )
            }
            (Action::Read, _) => "is read".to_owned(),
            (Action::Join, _) => "starts as a member".to_owned(),
            (Action::Skew { millis }, _) => {
                format!("has its clock {:?} ahead", Duration::from_millis(*millis))
            }
            (Action::Restart { id }, _) => format!("restarts without state, and is offered the id {id}"),
            (Action::Emit(label), _) => format!("makes the update {} by itself", self.name_edit(*label)),
            (Action::Mark(label), _) => format!("notes its version {}", self.name_version(*label)),
            (Action::Recall(label), _) => format!("shows its version {}", self.name_version(*label)),
        }
    }
}

/// Adds the view of a read to the line of the step before it. A read that shows nothing new is left out, and
/// so is that of a replica which has just been created, unless the read is marked.
fn merge_read(lines: &mut Vec<Line>, read: Line) {
    if let Some(last) = lines.last_mut()
        && last.at == read.at
        && !last.is_recall
        && (last.view.is_none() || last.view == read.view)
    {
        last.view = read.view;
        last.is_marked |= read.is_marked;
        return;
    }

    let last_shown = lines.iter().rfind(|line| line.at == read.at && !line.is_recall && line.view.is_some());
    let shows_nothing_new = last_shown.is_some_and(|line| line.view == read.view);
    let is_new_replica = lines.iter().all(|line| line.at != read.at);
    let is_left_out = !read.is_marked && (shows_nothing_new || is_new_replica);
    if !is_left_out {
        lines.push(read);
    }
}

/// Names one of the syncs, reloads or further views of a test, unless it has only one.
pub(super) fn name_method(noun: &str, method: usize, count: usize) -> String {
    if count > 1 { format!(" (by {noun} {} of the test)", method + 1) } else { String::new() }
}

/// Returns words such as ", rounds 2 to 4". A sync that a step makes from its start to its end gets none, and
/// neither does one that has stopped in its first round.
fn describe_rounds(action: &Action, detail: &Detail) -> String {
    match *detail {
        Detail::Rounds { first: 1, has_ended: true, .. } => String::new(),
        Detail::Rounds { last: 1, .. } if matches!(action, Action::Sync(_)) => String::new(),
        Detail::Rounds { first, last, has_ended } => {
            let rounds =
                if first == last { format!("round {first}") } else { format!("rounds {first} to {last}") };
            format!(", {rounds}{}", if has_ended { ", which ends the sync" } else { "" })
        }
        Detail::None
        | Detail::Edit { .. }
        | Detail::Fitted { .. }
        | Detail::Duplicate
        | Detail::Before(_)
        | Detail::View(_) => String::new(),
    }
}

/// Returns the width of the column of steps. A very long text does not widen it, but overflows it.
fn measure_step_column(lines: &[Line]) -> usize {
    let widths = lines.iter().map(|line| line.text.width());
    widths.filter(|width| *width <= MAX_PADDED_CHARS).fold("step".len(), usize::max)
}

fn draw_heading(lines: &[Line], replicas: &BTreeSet<ReplicaNumber>, width: usize) -> String {
    let names: String = replicas.iter().map(|replica| format!("{replica}  ")).collect();
    let has_views = lines.iter().any(|line| line.view.is_some());
    let heading = format!("  {names}{:width$}  {}", "step", if has_views { "view after it" } else { "" });
    format!("{}\n", heading.trim_end())
}

fn draw_line(line: &Line, replicas: &BTreeSet<ReplicaNumber>, width: usize) -> String {
    let view = line.view.as_deref().unwrap_or_default();
    let padding = " ".repeat(width.saturating_sub(line.text.width()));
    let words = format!("{}{padding}  {view}", line.text);
    let mark = if line.is_marked { "  ✗" } else { "" };
    format!("  {}{}{mark}\n", draw_columns(line, replicas), words.trim_end())
}

/// Draws the replicas of a line, with a stroke between the two of a sync.
fn draw_columns(line: &Line, replicas: &BTreeSet<ReplicaNumber>) -> String {
    let other = line.peer.map_or(line.at, |peer| peer.with);
    let stroke = line.at.min(other)..line.at.max(other);

    let mut text = String::new();
    for &replica in replicas {
        let is_crossed = stroke.contains(&replica);
        text.push(match replica {
            _ if replica == line.at => '●',
            _ if replica == other && is_crossed => '├',
            _ if replica == other => '┤',
            _ if is_crossed => '┼',
            _ => '│',
        });
        text += if is_crossed { "───" } else { "   " };
    }
    text
}

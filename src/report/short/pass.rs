//! The short report of a pass: the verdict, what it leaves out, and as many figures as fit into [`MAX_LINES`] lines.

use std::time::Duration;

use super::{describe_cost, describe_subject};
use crate::base::text::{format_count, truncate_chars};
use crate::report::sentence::NO_FAULT_TOOK_EFFECT;
use crate::report::terminal::{Row, Screen, Terminal, join_facts};
use crate::report::{Report, network, system, warnings};
use crate::scenario::expect::valid_bounds;
use crate::workload::Verdict;

/// Maximum length of the report of a pass, in lines.
const MAX_LINES: usize = 8;
/// Minimum width for which [`MAX_LINES`] holds, in columns. A narrower terminal shows the same text in more lines.
const MIN_WIDTH: usize = 80;
/// Maximum length of a warning, in characters. With its count it takes at most four lines.
const MAX_WARNING_CHARS: usize = 220;

/// Everything that the report of a pass could say. Warnings and rows are ordered by importance, and the last ones may be left out.
pub(super) struct Pass {
    pub(super) verdict: Verdict,
    pub(super) heading: String,
    pub(super) sentence: String,
    /// Rows that the user has asked for. They are always shown.
    pub(super) requested: Vec<Row>,
    /// The first warning is always shown, and those that do not fit are counted.
    pub(super) warnings: Vec<String>,
    pub(super) rows: Vec<Row>,
}

/// The parts of a [`Pass`] that are shown.
#[derive(Clone)]
struct Selection {
    warning_count: usize,
    row_indices: Vec<usize>,
    has_blank_line: bool,
}

impl Pass {
    pub(super) fn render(&self, terminal: Terminal) -> String {
        let measured = Terminal { width: terminal.width.max(MIN_WIDTH), ..terminal };
        let fits = |selection: &Selection| self.lay_out(measured, selection).lines().count() <= MAX_LINES;
        let mut selection = Selection { warning_count: 1, row_indices: Vec::new(), has_blank_line: false };
        for warning_count in 2..=self.warnings.len().min(MAX_LINES) {
            if fits(&Selection { warning_count, ..selection.clone() }) {
                selection.warning_count = warning_count;
            }
        }
        for index in 0..self.rows.len() {
            selection.row_indices.push(index);
            if !fits(&selection) {
                selection.row_indices.pop();
            }
        }
        selection.has_blank_line = fits(&Selection { has_blank_line: true, ..selection.clone() });
        self.lay_out(terminal, &selection)
    }

    fn lay_out(&self, terminal: Terminal, selection: &Selection) -> String {
        let mut screen = Screen::new(terminal);
        screen.verdict_with_sentence(self.verdict, "", &self.heading, &self.sentence);
        if selection.has_blank_line {
            screen.blank();
        }
        screen.add_rows(warning_rows(&self.warnings, selection.warning_count));
        screen.add_rows(self.requested.iter().cloned());
        screen.add_rows(selection.row_indices.iter().map(|index| self.rows[*index].clone()));
        screen.finish()
    }
}

/// Returns a row for each of the first `count` warnings. The last row says how many more there are.
pub(super) fn warning_rows(warnings: &[String], count: usize) -> Vec<Row> {
    let mut rows = Vec::new();
    for (index, warning) in warnings.iter().enumerate().take(count) {
        let mut text = truncate_chars(warning, MAX_WARNING_CHARS).into_owned();
        let hidden = if index + 1 == count { warnings.len() - count } else { 0 };
        if hidden > 0 {
            text += &format!(" (--verbose has {})", format_count(hidden as u64, "more warning"));
        } else if text != *warning {
            text += " (--verbose has the rest)";
        }
        rows.push(Row::warning(&text));
    }
    rows
}

impl Report<'_> {
    /// Returns the short report of a [plain pass](Report::is_plain_pass). `requested` rows are always shown, and `hint` if there is room.
    pub(crate) fn pass_text(
        &self,
        terminal: Terminal,
        elapsed: Duration,
        requested: Vec<Row>,
        hint: Row,
    ) -> String {
        let seed = format!("seed {}", self.scenario.seed);
        let caveat = if self.has_only_idle_faults() { NO_FAULT_TOOK_EFFECT } else { "" };
        let heading = join_facts([
            caveat.to_owned(),
            describe_subject(self.scenario),
            seed,
            describe_cost(terminal, elapsed),
        ]);
        let expect = &self.scenario.expect;
        let bounds = match valid_bounds(&expect.bounds).count() + valid_bounds(&expect.storm).count() {
            0 => "",
            _ => " Everything in `expect` holds.",
        };
        let sentence = self.describe_pass() + bounds;
        let warnings = warnings::to_lines(warnings::by_importance(self.summary));
        let notes = self.maelstrom_row().into_iter().chain(self.digest_row());
        let rows =
            notes.chain(network::short_rows(self.scenario)).chain(self.figure_rows()).chain([hint]).collect();
        let requested = [requested, system::to_rows(self.scenario, self.summary)].concat();
        Pass { verdict: Verdict::Pass, heading, sentence, requested, warnings, rows }.render(terminal)
    }
}

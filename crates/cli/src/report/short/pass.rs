//! The short report of a pass: the verdict, what it leaves out, and the main figures.

use std::time::Duration;

use rumormill_engine::scenario::expect::valid_bounds;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgiven;

use super::{describe_cost, describe_subject};
use crate::report::sentence::NO_FAULT_TOOK_EFFECT;
use crate::report::terminal::{Row, Screen, Terminal, join_facts};
use crate::report::{Report, network, system, warnings};

/// The parts of the report of a pass. Warnings and rows are ordered by importance.
pub(super) struct Pass {
    pub(super) verdict: Verdict,
    pub(super) heading: String,
    pub(super) sentence: String,
    /// Rows that the user has asked for. They come before the other rows.
    pub(super) requested: Vec<Row>,
    pub(super) warnings: Vec<String>,
    pub(super) rows: Vec<Row>,
}

impl Pass {
    pub(super) fn render(self, terminal: Terminal) -> String {
        let mut screen = Screen::new(terminal);
        screen.verdict_with_sentence(self.verdict, "", &self.heading, &self.sentence);
        screen.blank();
        screen.add_rows(warning_rows(&self.warnings));
        screen.add_rows(self.requested);
        screen.add_rows(self.rows);
        screen.finish()
    }
}

pub(super) fn warning_rows(warnings: &[String]) -> Vec<Row> {
    warnings.iter().map(|warning| Row::warning(warning)).collect()
}

pub(super) fn forgiven_row(forgiven: Forgiven) -> Option<Row> {
    (!forgiven.is_empty()).then(|| Row::text("forgiven", &join_facts(forgiven.describe())))
}

impl Report<'_> {
    /// Returns the short report of a [plain pass](Report::is_plain_pass). `hint` is its last row.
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
        let warnings = warnings::to_lines(warnings::list_relevant(self.summary));
        let notes = self.maelstrom_row().into_iter().chain(self.digest_row());
        let rows =
            notes.chain(network::short_rows(self.scenario)).chain(self.figure_rows()).chain([hint]).collect();
        let requested = [requested, system::to_rows(self.scenario, self.summary)].concat();
        Pass { verdict: Verdict::Pass, heading, sentence, requested, warnings, rows }.render(terminal)
    }
}

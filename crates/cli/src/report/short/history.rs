//! The report of a recorded history: as text, as JSON, and for its page.
//! Sentences and evidence are those of a run.

use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_engine::workload::evidence::CitedOperation;
use rumormill_engine::workload::{RunFigures, Verdict};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::id::NodeId;
use serde::Serialize;

use super::failure::{
    LARGE_RUN_LINES, MAX_STEPS, MIN_DIAGRAM_LINES, describe_problem, name_problem, other_problems_row,
    steps_of_first_problem,
};
use super::pass::warning_rows;
use crate::history::{Clock, Counts, History, Judgement, Place, WorkloadKind};
use crate::report::json::{ProblemEvidence, problem_evidence};
use crate::report::summary::reported_problems;
use crate::report::terminal::{Row, Screen, Terminal, join_counts, join_facts};
use crate::report::{FORMAT, ReportSummary};

/// Maximum number of operations whose places and clients are named.
const MAX_NAMED_OPERATIONS: usize = 8;
/// Maximum length of the name of a client or a node, in characters.
const MAX_NAME_CHARS: usize = 40;
/// Maximum number of problems that `--verbose` lists.
const MAX_LISTED_PROBLEMS: usize = 20;

/// The report of a judged history.
pub(crate) struct HistoryReport<'a> {
    /// The name of the file.
    pub(crate) name: &'a str,
    pub(crate) workload: WorkloadKind,
    /// The consistency models of transactions, or "".
    pub(crate) models: &'a str,
    pub(crate) history: &'a History<'a>,
    pub(crate) judgement: &'a Judgement,
    /// The command that judges the file again.
    pub(crate) command: &'a str,
}

#[derive(Serialize)]
struct JsonReport<'a> {
    format: u32,
    version: &'a str,
    file: &'a str,
    workload_name: &'a str,
    verdict: Verdict,
    sentence: String,
    warnings: Vec<String>,
    notes: Vec<String>,
    problems: Vec<&'a str>,
    evidence: Vec<ProblemEvidence<'a>>,
    lines: Vec<CitedLines>,
    operations: Counts,
    clients: usize,
    nemesis_entries: usize,
    replay: &'a str,
}

/// Where a cited operation is in the file.
#[derive(Serialize)]
struct CitedLines {
    operation: usize,
    invoked: Option<u32>,
    completed: Option<u32>,
}

impl HistoryReport<'_> {
    /// Returns the report for a terminal. `commands` are its last rows.
    pub(crate) fn text(&self, terminal: Terminal, commands: Vec<Row>) -> String {
        let summary = &self.judgement.summary;
        let is_failure = summary.verdict == Verdict::Fail;
        let name = if is_failure { name_problem(summary) } else { String::new() };
        let heading = join_facts([name.as_str(), self.name, &self.describe_subject()]);
        let mut rows = self.rows(terminal);
        rows.extend(commands);

        let diagram = if is_failure {
            self.draw_diagram(terminal, LARGE_RUN_LINES.saturating_sub(rows.len() + 6))
        } else {
            String::new()
        };

        let mut screen = Screen::new(terminal);
        if diagram.is_empty() {
            screen.verdict_with_sentence(summary.verdict, "", &heading, &self.sentence());
        } else {
            screen.verdict(summary.verdict, &heading);
            screen.blank();
            screen.verbatim(&diagram);
            screen.blank();
            screen.verdict(summary.verdict, &self.sentence());
        }

        screen.blank();
        screen.add_rows(rows);
        screen.finish()
    }

    pub(crate) fn json(&self) -> String {
        let summary = &self.judgement.summary;
        let evidence = summary.problems.iter().filter_map(|problem| summary.evidence_of(problem));
        let cited: IndexSet<usize> =
            evidence.flat_map(|evidence| &evidence.operations).map(|cited| cited.index).collect();
        let to_lines = |operation: usize| {
            let [invoked, completed] =
                self.history.places_of(operation).map(|place| place.map(|place| place.line));
            CitedLines { operation, invoked, completed }
        };

        let json = JsonReport {
            format: FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            file: self.name,
            workload_name: self.workload.name(),
            verdict: summary.verdict,
            sentence: self.sentence(),
            warnings: self.warnings(),
            notes: self.notes().chain(self.describe_names()).collect(),
            problems: summary.problems.iter().map(|problem| problem.text.as_str()).collect(),
            evidence: problem_evidence(summary),
            lines: cited.into_iter().map(to_lines).collect(),
            operations: self.history.count_outcomes(),
            clients: self.history.client_count,
            nemesis_entries: self.history.nemesis.len(),
            replay: self.command,
        };

        serde_json::to_string_pretty(&json).expect("a report can be written as JSON") + "\n"
    }

    /// Returns the report for a page.
    pub(crate) fn to_summary(&self) -> ReportSummary {
        let summary = &self.judgement.summary;
        let mut screen = Screen::new(Terminal::PIPE);
        screen
            .add_rows([self.operations_row()].into_iter().chain(self.places_row()).chain(self.nemesis_row()));

        let excerpt =
            self.judgement.drawn_count.map(|count| format!("the page shows only {count} of the operations"));
        ReportSummary {
            scenario: self.name.to_owned(),
            subject: self.describe_subject(),
            sentence: self.sentence(),
            verdict: summary.verdict,
            expected: String::new(),
            verdicts: format!("verdict {}", summary.verdict),
            problems: reported_problems(summary),
            stories: Vec::new(),
            unmet: Vec::new(),
            warnings: self.warnings(),
            notes: self.notes().chain(self.describe_names()).chain(excerpt).collect(),
            text: screen.finish(),
            figures: Vec::new(),
            digest: String::new(),
            replay: self.command.to_owned(),
        }
    }

    fn describe_subject(&self) -> String {
        let operations = format_count(self.history.count_outcomes().total(), "operation");
        join_facts([self.workload.name(), self.models, &operations])
    }

    fn sentence(&self) -> String {
        let summary = &self.judgement.summary;
        let counts = self.history.count_outcomes();

        // The figures of a history are not meaningful, so the workload gets only this count.
        let mut figures = RunFigures::default();
        figures.succeeded = counts.ok;
        match (summary.verdict, describe_problem(summary, "history")) {
            (Verdict::Pass, _) => format!("{}.", (summary.synopsis_of)(&figures).sentence),
            _ if counts.total() == 0 => "This history proves nothing: it has no operations.".to_owned(),
            (_, Some(problem)) => problem,
            _ if counts.ok == 0 => "This history proves nothing: no operation succeeded, so there is nothing to judge.".to_owned(),
            _ => "This history proves nothing: no add succeeded before the final read, so there is nothing to judge.".to_owned(),
        }
    }

    fn warnings(&self) -> Vec<String> {
        [&self.judgement.summary.warnings[..], &self.history.warnings].concat()
    }

    fn notes(&self) -> impl Iterator<Item = String> {
        self.judgement.notes.iter().chain(&self.history.order_note).cloned()
    }

    fn draw_diagram(&self, terminal: Terminal, lines: usize) -> String {
        let summary = &self.judgement.summary;
        let mut timeline = Timeline::focused(&Focus::new(summary.evidence(), &summary.problems));
        self.history.replay(self.judgement, &mut timeline);
        terminal.draw_diagram(&timeline, summary, lines.max(MIN_DIAGRAM_LINES))
    }

    fn rows(&self, terminal: Terminal) -> Vec<Row> {
        let summary = &self.judgement.summary;
        let steps = steps_of_first_problem(summary);
        let mut rows: Vec<Row> =
            steps.iter().take(MAX_STEPS).map(|step| Row::text("because", &step.text)).collect();
        if terminal.is_verbose() {
            let others = summary.problems.get(1 + steps.len()..).unwrap_or_default();
            rows.extend(
                others.iter().take(MAX_LISTED_PROBLEMS).map(|problem| Row::text("also", &problem.text)),
            );
            if let hidden @ 1.. = others.len().saturating_sub(MAX_LISTED_PROBLEMS) {
                rows.push(Row::text("also", &format!("{hidden} more (--json lists them)")));
            }
        } else {
            rows.extend(other_problems_row(summary));
        }

        rows.extend(warning_rows(&self.warnings()));
        rows.extend(self.places_row());
        if summary.verdict != Verdict::Fail || terminal.is_verbose() {
            rows.push(self.operations_row());
        }

        rows.extend(self.nemesis_row());
        let names = self.describe_names().filter(|_| summary.evidence().is_some());
        rows.extend(self.notes().chain(names).map(|note| Row::text("note", &note)));
        rows
    }

    fn operations_row(&self) -> Row {
        let Counts { ok, fail, info, unfinished } = self.history.count_outcomes();
        let unusual =
            join_counts([(fail, "failed"), (info, "with unknown outcome"), (unfinished, "unfinished")]);
        let clients = format_count(self.history.client_count as u64, "client");
        Row::text("operations", &join_facts([format!("{ok} ok"), unusual, clients]))
    }

    /// Returns the first few cited operations, the offending one first.
    fn cited(&self) -> Vec<&CitedOperation> {
        let Some(evidence) = self.judgement.summary.evidence() else { return Vec::new() };
        let offending = evidence.offending_operation();
        let others = evidence.operations.iter().filter(|cited| Some(*cited) != offending);
        offending.into_iter().chain(others).take(MAX_NAMED_OPERATIONS).collect()
    }

    /// Returns where an operation completed, or else where it was invoked.
    fn place_of(&self, cited: &CitedOperation) -> Option<Place> {
        let [invoked, completed] = self.history.places_of(cited.index);
        completed.or(invoked)
    }

    fn places_row(&self) -> Option<Row> {
        let offending = self.judgement.summary.evidence()?.offending_operation();
        let mut places = Vec::new();
        for cited in self.cited() {
            let mark = if Some(cited) == offending { " ✗" } else { "" };
            places.extend(self.place_of(cited).map(|place| (place, format!("{place}{mark}"))));
        }
        places.sort();
        (!places.is_empty())
            .then(|| Row::text("in the file", &join_facts(places.iter().map(|(_, text)| text))))
    }

    /// Counts the entries of the nemesis.
    /// For a failure, names the last one before it, if the file is in order.
    fn nemesis_row(&self) -> Option<Row> {
        let nemesis = &self.history.nemesis;
        let failure = self.cited().into_iter().filter_map(|cited| self.place_of(cited)).max();
        let text = match failure.filter(|_| self.history.is_in_order) {
            Some(failure) => {
                let last = nemesis.iter().rfind(|entry| entry.place < failure)?;
                format!("its last entry before that is {}: {}", last.place, last.text)
            }
            None if nemesis.len() == 1 => "1 entry".to_owned(),
            None => format!("{} entries", nemesis.len()),
        };

        (!nemesis.is_empty()).then(|| Row::text("nemesis", &text))
    }

    /// Says what the nodes and the times of the report stand for, if the file has none.
    fn describe_names(&self) -> Option<String> {
        let History { naming, clock, .. } = self.history;
        let mut clients: IndexSet<u32> = self.cited().iter().map(|cited| cited.client.0).collect();
        if clients.is_empty() {
            clients.insert(
                self.history
                    .members
                    .iter()
                    .next()
                    .filter(|_| naming.clients.is_empty())
                    .map_or(0, |node| node.0),
            );
        }

        let mut clauses = Vec::new();
        for client in clients.into_iter().take(if naming.clients.is_empty() { 1 } else { usize::MAX }) {
            let name = naming.clients.get(client as usize);
            let process = name
                .map_or_else(|| client.to_string(), |name| truncate_chars(name, MAX_NAME_CHARS).into_owned());
            if !naming.has_nodes {
                clauses.push(format!("c{client} and n{client} are process {process}"));
            } else if name.is_some() {
                clauses.push(format!("c{client} is process {process}"));
            }
        }

        let nodes: IndexSet<NodeId> = self.cited().iter().map(|cited| cited.node).collect();
        for (node, name) in nodes.iter().filter_map(|node| naming.nodes.get_key_value(node)) {
            clauses.push(format!("{node} is {}", truncate_chars(name, MAX_NAME_CHARS)));
        }

        match clock {
            Clock::Recorded => {}
            Clock::Lines => clauses.push("second N is line N".to_owned()),
            Clock::Events => clauses.push("second N is the Nth invocation or completion".to_owned()),
        }

        (!clauses.is_empty()).then(|| clauses.join("; "))
    }
}

//! The short report of a run that fails, misses an expectation or has no verdict.
//!
//! The cause comes first: a diagram of the evidence, and the error that a program wrote. A terminal shows the
//! end of a report, so the verdict is repeated there with its sentence, above the commands.

use std::time::Duration;

use rumormill_diagram::selection::Timeline;
use rumormill_diagram::sequence_diagram::terminal::DiagramStyle;
use rumormill_engine::base::figure::{Figure, Unit};
use rumormill_engine::base::text::capitalized;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Metric, Problem, Verdict};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_programs::report::failures::{locate_failures, with_first_problem};
use rumormill_search::Summary;
use rumormill_search::advice::list_advice;
use rumormill_search::judging::silence::list_waiting_rows;
use rumormill_search::judging::summary::synopsis;
use rumormill_search::quotes::RunQuotes;

use super::forwarding::forwarding_rows;
use super::pass::warning_rows;
use super::programs::{MAX_QUOTED_LINES, MIN_QUOTED_LINES};
use super::{SeedsReport, describe_cost, describe_subject, format_figure};
use crate::report::terminal::{Row, Screen, Style, Terminal, join_facts};
use crate::report::{Miss, Report, network, sentence, system, warnings};

/// The length that the report of a large run aims at, in lines.
pub(super) const LARGE_RUN_LINES: usize = 23;
/// The length that the report of programs aims at, and up to which a quote grows, in lines.
/// A terminal adds one for the time.
const MAX_REPORT_LINES: usize = 34;
/// Minimum height of a diagram, in lines, however long the rest of the report is.
pub(super) const MIN_DIAGRAM_LINES: usize = 8;
/// Maximum number of requests of a small run.
const MAX_SMALL_RUN_REQUESTS: usize = 12;
/// Maximum length of the text of a problem, in characters.
const MAX_PROBLEM_CHARS: usize = 600;
/// Maximum number of steps of a cycle that are listed. Shrunk cycles have two to four.
pub(super) const MAX_STEPS: usize = 8;
/// Maximum number of missed expectations, and of other kinds of problems.
pub(super) const MAX_ITEMS: usize = 3;

/// What a command knows about a failure, besides the report of the run.
#[derive(Clone, Default)]
pub(crate) struct Findings<'a> {
    /// The result of all seeds, if the run is the first of them that does not pass.
    pub(crate) seeds: Option<SeedsReport<'a>>,
    /// The original run, if the run is the result of shrinking.
    pub(crate) shrunk_from: Option<(&'a Scenario, &'a Summary)>,
    /// The events of the run, for its diagram.
    pub(crate) timeline: Option<&'a Timeline>,
    /// What further runs have shown, such as that the program is not deterministic.
    pub(crate) remarks: Vec<Row>,
    /// The last rows: files, and commands to go on with.
    pub(crate) commands: Vec<Row>,
    /// The command `run` for this run, if a file has it.
    pub(crate) run_command: Option<String>,
    /// The real time that the command has taken.
    pub(crate) elapsed: Duration,
}

/// Returns a few words for the reason why a run does not pass, such as "value lost".
pub(super) fn name_problem(summary: &Summary) -> String {
    match (summary.problems.first(), summary.verdict) {
        (_, Verdict::Pass) => "expectation missed".to_owned(),
        (Some(problem), _) => problem.title().to_owned(),
        (None, _) => String::new(),
    }
}

/// Returns the sentence for the first problem, if there is one. `subject` is what was judged, such as "run".
pub(super) fn describe_problem(summary: &Summary, subject: &str) -> Option<String> {
    let (first, others) = summary.problems.split_first()?;
    let text = truncate_chars(first.text.trim_end_matches('.'), MAX_PROBLEM_CHARS);
    let repeats = others.iter().filter(|problem| problem.kind == first.kind).count();
    let repeats = repeats - steps_of_first_problem(summary).len();
    let more = if repeats > 0 && first.value.is_none() {
        format!(" (and {repeats} more like this)")
    } else {
        String::new()
    };

    Some(match summary.verdict {
        Verdict::Unknown => format!("This {subject} proves nothing: {text}{more}."),
        // The sentence of a check is the user's.
        _ if ProblemKind::of(first) == Some(ProblemKind::Check) => format!("{text}."),
        Verdict::Pass | Verdict::Fail => format!("{}{more}.", sentence::as_sentence_start(&text)),
    })
}

/// Returns the steps that prove the first problem, such as the edges of a cycle of transactions.
pub(super) fn steps_of_first_problem(summary: &Summary) -> &[Problem] {
    let same_kind = summary.problems.chunk_by(|a, b| a.kind == b.kind).next();
    same_kind.filter(|_| synopsis(summary).has_steps).map_or(&[], |problems| &problems[1..])
}

/// Returns a row that names the problems of other kinds than the first.
pub(super) fn other_problems_row(summary: &Summary) -> Option<Row> {
    let (first, others) = summary.problems.split_first()?;
    let mut names: IndexSet<&str> = others.iter().map(Problem::title).collect();
    names.shift_remove(first.title());
    names.truncate(MAX_ITEMS);
    (!names.is_empty())
        .then(|| Row::text("also", &format!("{} (--verbose lists all problems)", join_facts(names))))
}

/// Returns a row for a failure of a system that its report is not about: the first problem of this summary.
pub(crate) fn describe_further_failure(summary: &Summary) -> Row {
    let sentence = describe_problem(summary, "run").unwrap_or_default();
    Row::marked(Style::Bad, "also", &format!("{}: {sentence}", name_problem(summary)))
}

/// Returns the rows with the commonest rejection and the log of a run.
pub(crate) fn list_quote_rows(quotes: &RunQuotes) -> Vec<Row> {
    quotes.to_rows().iter().map(|(label, text)| Row::text(label, text)).collect()
}

/// Returns the rows `cause` and `cure`, if the nodes make a usual mistake with requests and replies.
pub(crate) fn list_advice_rows(timeline: &Timeline, summary: &Summary) -> Vec<Row> {
    list_advice(timeline, summary).iter().map(|(label, text)| Row::text(label, text)).collect()
}

/// Returns the rows `waiting` of a failure. A run that has served too little has them among its quotes.
pub(crate) fn list_silence_rows(summary: &Summary) -> Vec<Row> {
    if summary.verdict != Verdict::Fail {
        return Vec::new();
    }
    list_waiting_rows(summary).iter().map(|(label, text)| Row::text(label, text)).collect()
}

impl Report<'_> {
    /// Returns whether the run is so small that shrinking would not make it easier to understand.
    fn is_small_run(&self) -> bool {
        self.scenario.operations.as_ref().is_some_and(|requests| requests.len() <= MAX_SMALL_RUN_REQUESTS)
    }

    /// Returns whether the run fails or misses a bound, and is not small yet.
    pub(crate) fn is_worth_shrinking(&self) -> bool {
        self.summary.verdict != Verdict::Unknown
            && self.summary.fingerprint(self.scenario).is_some()
            && !self.is_small_run()
    }

    /// Returns a few words for the reason why the run does not pass, such as "value lost".
    pub(crate) fn name_problem(&self) -> String {
        match self.summary.verdict {
            Verdict::Unknown => "no verdict".to_owned(),
            Verdict::Pass | Verdict::Fail => name_problem(self.summary),
        }
    }

    /// Returns the reason why the run does not pass, in a sentence that needs no report around it.
    pub(crate) fn describe_cause(&self) -> String {
        match self.missed_expectations().first() {
            Some(text) if self.summary.verdict == Verdict::Pass => format!("Expected {text}."),
            Some(_) | None => self.describe_first_problem(),
        }
    }

    /// Returns why the verdict is unknown, as a part of a sentence.
    pub(crate) fn explain_unknown(&self) -> String {
        let first = self.summary.problems.first().map(|problem| problem.text.trim_end_matches('.'));
        truncate_chars(first.unwrap_or_else(|| self.why_nothing_to_judge()), MAX_PROBLEM_CHARS).into_owned()
    }

    /// Returns the scenario and the summary of the run.
    pub(crate) fn as_run(&self) -> (&Scenario, &Summary) {
        (self.scenario, self.summary)
    }

    pub(crate) fn seed(&self) -> u64 {
        self.scenario.seed
    }

    /// Returns the short report of a run that is not a [plain pass](Report::is_plain_pass).
    pub(crate) fn failure_text(&self, terminal: Terminal, findings: &Findings<'_>) -> String {
        let is_small = self.is_small_run() || findings.shrunk_from.is_some();
        // A missed bound has no evidence.
        let is_drawn = self.summary.verdict == Verdict::Fail || findings.shrunk_from.is_some();

        // A shrunk run has too few values to show how nodes choose their peers.
        let original = findings.shrunk_from.map_or(self.summary, |(_, summary)| summary);
        let advice = findings.timeline.map(|timeline| list_advice_rows(timeline, self.summary));
        let causes =
            advice.filter(|rows| !rows.is_empty()).or_else(|| forwarding_rows(original)).unwrap_or_default();
        let lay_out = |terminal, diagram: &str, quoted_count| {
            self.lay_out(terminal, findings, diagram, &self.quote_program(terminal, quoted_count), &causes)
        };

        // The diagram and the quote have the same heights in every terminal.
        let count_lines =
            |diagram: &str, quoted_count| lay_out(Terminal::PIPE, diagram, quoted_count).lines().count();
        let diagram = findings.timeline.filter(|_| is_drawn).map_or_else(String::new, |timeline| {
            // One line stands for the diagram while the rest is measured.
            let room_within = |total: usize| (total + 1).saturating_sub(count_lines("|", MIN_QUOTED_LINES));
            let room = match is_small || !causes.is_empty() {
                // Files and waiting threads need rows.
                _ if self.is_about_programs() => room_within(MAX_REPORT_LINES),
                true if self.scenario.program.is_some() => room_within(MAX_REPORT_LINES),
                true => DiagramStyle::default().lines,
                // A saved failure may need many requests, and its diagram sums those up.
                false if self.scenario.operations.is_some() && timeline.has_rust_nodes() => {
                    DiagramStyle::default().lines
                }
                false => room_within(LARGE_RUN_LINES),
            };

            terminal.draw_diagram_without(
                &self.quoted_lines(),
                timeline,
                self.summary,
                room.max(MIN_DIAGRAM_LINES),
            )
        });

        let fits = |count: &usize| count_lines(&diagram, *count) <= MAX_REPORT_LINES;
        let quoted_count = (MIN_QUOTED_LINES..=MAX_QUOTED_LINES).rfind(fits).unwrap_or(MIN_QUOTED_LINES);
        lay_out(terminal, &diagram, quoted_count)
    }

    fn lay_out(
        &self,
        terminal: Terminal,
        findings: &Findings<'_>,
        diagram: &str,
        excerpt: &str,
        causes: &[Row],
    ) -> String {
        let mut screen = Screen::new(terminal);
        let verdict = self.displayed_verdict();

        // Shrinking writes the failure into `expect`, but the user did not expect it.
        let remark = if findings.shrunk_from.is_some() { String::new() } else { self.verdict_remark() };
        let seeds = findings.seeds.filter(|seeds| seeds.requested_runs > 1);
        let seed = if seeds.is_some() { String::new() } else { format!("seed {}", self.scenario.seed) };
        let count = seeds.map_or_else(String::new, |seeds| seeds.describe_count());
        let name = match self.summary.verdict {
            Verdict::Fail => name_problem(self.summary) + &self.name_earlier_faults(),
            Verdict::Pass | Verdict::Unknown => String::new(),
        };

        let known = seeds.map_or_else(String::new, |seeds| seeds.results.breakdown.known.describe_count());
        let heading = join_facts([count, name, known, describe_subject(self.scenario), seed]);
        let sentence = self.describe_crashes().unwrap_or_else(|| self.describe_first_problem());
        screen.verdict_with_sentence(verdict, &remark, &heading, "");

        let indent = verdict.to_string().len() + 2;
        for line in self.describe_origin(findings) {
            screen.paragraph(indent, &line);
        }

        if diagram.is_empty() && excerpt.is_empty() {
            screen.paragraph(indent, &sentence);
        } else {
            for part in [diagram, excerpt] {
                screen.blank();
                screen.verbatim(part);
            }
            screen.blank();
            screen.verdict(verdict, &sentence);
        }

        screen.blank();
        for step in steps_of_first_problem(self.summary).iter().take(MAX_STEPS) {
            screen.row("because", &step.text);
        }

        screen.add_rows(causes.iter().cloned());
        for text in self.missed_expectations() {
            screen.marked_row(Style::Bad, "expected", &text);
        }

        screen.add_rows(self.list_other_problems());
        screen.add_rows(seeds.and_then(|seeds| seeds.other_failures_row()));
        // Without waiting threads, the row of a hang only guesses at the cause.
        if causes.is_empty() || self.summary.programs.hang.as_ref().is_some_and(|hang| !hang.waits.is_empty())
        {
            screen.add_rows(super::hang::to_rows(self.summary, findings.run_command.as_deref()));
        }
        screen.add_rows(list_silence_rows(self.summary));
        screen.add_rows(warning_rows(&self.relevant_warnings()));
        screen.add_rows(self.maelstrom_row().filter(|_| !self.has_only_consequences()));
        screen.add_rows(self.digest_row());
        screen.add_rows(self.damaged_files_row());
        screen.add_rows(system::to_rows(self.scenario, self.summary));
        screen.add_rows(network::failure_rows(self.scenario, &[&sentence, diagram]));
        screen.add_rows(findings.seeds.iter().flat_map(|seeds| seeds.results.breakdown.known.to_rows()));
        screen.add_rows(findings.seeds.iter().flat_map(|seeds| seeds.stop_rows).cloned());
        screen.add_rows(findings.remarks.iter().chain(&findings.commands).cloned());

        let cost = describe_cost(terminal, findings.elapsed);
        screen.add_rows((!cost.is_empty()).then(|| Row::text("took", &cost)));
        screen.finish()
    }

    /// Returns a row for each further failure of a system, or else one that names the other problems.
    fn list_other_problems(&self) -> Vec<Row> {
        let further =
            locate_failures(self.scenario, self.summary).into_iter().filter(|position| *position > 0);
        let to_row = |position| describe_further_failure(&with_first_problem(self.summary, position));
        let rows: Vec<_> = further.map(to_row).collect();
        if !rows.is_empty() {
            return rows;
        }
        let others = other_problems_row(self.summary).filter(|_| !self.has_only_consequences());
        others.or_else(|| self.other_crash_row()).into_iter().collect()
    }

    /// Returns words such as ", after a kill of n0" for the first line, if servers or processes have failed
    /// after faults.
    fn name_earlier_faults(&self) -> String {
        let faults = if self.is_about_programs() { self.fault_durations() } else { Vec::new() };
        sentence::format_cause(&match faults.len() {
            0..=sentence::MAX_DESCRIBED_FAULTS => sentence::describe_faults(&faults),
            count => format_count(count as u64, "fault"),
        })
    }

    /// Says which run the report is about: the first of many seeds, or what is left of a large run.
    /// It also counts the lost values of that run.
    fn describe_origin(&self, findings: &Findings<'_>) -> Vec<String> {
        let original = findings.shrunk_from.map_or(self.scenario, |(scenario, _)| scenario);
        let seed = findings.seeds.map(|_| original.seed);
        let is_about_values = self.summary.problems.first().is_some_and(|problem| problem.value.is_some());
        let losses = if is_about_values { synopsis(self.summary).losses } else { None };
        let losses = losses.map(|losses| losses + " on some node");
        let shrinking = findings.shrunk_from.map(|_| describe_shrinking(original, self.scenario));
        let clauses = match (seed, losses, shrinking) {
            (Some(seed), None, None) => [Some(format!("the first is seed {seed}")), None],
            (Some(seed), Some(losses), None) => [Some(format!("in seed {seed}, {losses}")), None],
            (Some(seed), losses, Some(shrinking)) => [Some(format!("seed {seed}, {shrinking}")), losses],
            (None, losses, shrinking) => [shrinking, losses],
        };

        clauses.into_iter().flatten().map(|clause| capitalized(&clause) + ".").collect()
    }

    /// Returns the sentence that goes with the verdict.
    fn describe_first_problem(&self) -> String {
        describe_problem(self.summary, "run").unwrap_or_else(|| match self.summary.verdict {
            Verdict::Pass => {
                format!("{}, but the scenario expects something else.", synopsis(self.summary).sentence)
            }
            Verdict::Unknown => format!("This run proves nothing: {}.", self.why_nothing_to_judge()),
            Verdict::Fail => "The judge of the workload fails this run, and names no problem.".to_owned(),
        })
    }

    /// Returns whether the first problem has disturbed the run so much that the other findings only follow
    /// from it.
    fn has_only_consequences(&self) -> bool {
        self.summary.aborts || self.summary.mutes || self.summary.stopped_at_failure()
    }

    /// Describes each expectation that the scenario states and the run misses, in words that continue
    /// "expected".
    fn missed_expectations(&self) -> Vec<String> {
        let format = |name: &str, metric: Metric| {
            let figure = Figure::find(self.summary.metrics.iter().map(|(figure, _)| figure), name);
            match (metric, figure.map(|figure| figure.unit)) {
                (Metric::Span(span), _) => format_figure(Unit::Span, span.as_nanos() as f64),
                // A share is shown as the bound has it, from 0 to 1.
                (Metric::Number(number), Some(Unit::Number)) => format_figure(Unit::Number, number),
                _ => metric.to_string(),
            }
        };

        let mut texts = Vec::new();
        let mut of_digest = None;
        for miss in &self.misses {
            let text = miss.describe(self.summary, &format);
            match miss {
                Miss::Verdict(Verdict::Pass) => {}
                Miss::Bound(..) | Miss::StormBound(..) if self.has_only_consequences() => {}
                Miss::Verdict(_) | Miss::Bound(..) => texts.push(text),
                Miss::StormBound(..) => texts.push(text + " (in `expect.storm`)"),
                Miss::Digest(_) => of_digest = Some(text),
            }
        }

        if texts.len() > MAX_ITEMS + 1 {
            let hidden = texts.drain(MAX_ITEMS..).count();
            texts.push(format!("{hidden} more bounds to hold (--verbose lists them)"));
        }

        texts.extend(of_digest);
        texts
    }

    /// Returns the warnings that may help to understand the result.
    /// That a pass would have proved little does not explain a failure.
    pub(crate) fn relevant_warnings(&self) -> Vec<String> {
        warnings::to_lines(warnings::list_relevant(self.summary))
    }
}

/// Compares the sizes of a scenario before and after shrinking: "shrunk from 311 requests, 5 nodes to 1
/// request, 2 nodes".
fn describe_shrinking(before: &Scenario, after: &Scenario) -> String {
    let mut from = Vec::new();
    let mut to = Vec::new();
    for ((old_count, noun), (new_count, _)) in count_parts(before).into_iter().zip(count_parts(after)) {
        if new_count < old_count {
            from.push(format_count(old_count as u64, noun));
            to.push(if new_count == 0 { format!("no {noun}") } else { format_count(new_count as u64, noun) });
        }
    }

    if before.seed != after.seed {
        from.push(format!("seed {}", before.seed));
        to.push(format!("seed {}", after.seed));
    }

    if from.is_empty() {
        return "no request, fault or node was removed".to_owned();
    }

    format!("shrunk from {} to {}", from.join(", "), to.join(", "))
}

/// Returns the size of a scenario in which all random choices are written out, as (count, noun).
fn count_parts(scenario: &Scenario) -> [(usize, &'static str); 4] {
    [
        (scenario.order.len(), "step"),
        (scenario.operations.as_ref().map_or(0, Vec::len), "request"),
        (scenario.faults.len() + scenario.deviations.len(), "fault"),
        (scenario.members().present_count() as usize, "node"),
    ]
}

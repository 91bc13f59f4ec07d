//! The report that `--verbose` prints: the verdict, every problem and warning, and a table of all figures.

use rumormill_core::internal::Remark;

use super::{ColourMode, Report, has_generated_name, load, network, storm, warnings};
use crate::base::ratio::Quotient;
use crate::base::text::{printable, wrapped};
use crate::node::wire::SendFailure;
use crate::run::Summary;
use crate::sim::{Counters, ENGINE};
use crate::workload::{Metric, Verdict, time_to_all};

/// Maximum number of explanations of lost values in the text report. The JSON report has all of them.
const MAX_PRINTED_STORIES: usize = 3;
/// Maximum number of problems in the text report. The JSON report has all of them.
const MAX_PRINTED_PROBLEMS: usize = 5;

impl Report<'_> {
    /// Returns the text report with all figures, as `--verbose` prints it.
    pub fn text(&self, colour: ColourMode) -> String {
        let mut text = String::new();
        self.write_header(&mut text, colour);
        self.write_problems(&mut text);
        text.push('\n');
        self.write_figures(&mut text);
        self.write_footer(&mut text);
        text
    }

    /// Returns the text report without figures: the verdict, the problems and the digest.
    pub fn short_text(&self, colour: ColourMode) -> String {
        let mut text = String::new();
        self.write_header(&mut text, colour);
        self.write_problems(&mut text);
        self.write_footer(&mut text);
        text
    }

    rumormill_core::former_name!(text_in_short => short_text(self: &Self, paint: ColourMode) -> String);

    fn write_footer(&self, text: &mut String) {
        text.push('\n');
        // These lines are not wrapped, so that users can copy them.
        write_line(text, &format!("{:<15} {}", "digest", self.summary.digest));
        write_line(text, &format!("{:<15} {ENGINE}", "engine"));
        write_line(text, &format!("{:<15} {}", "replay", printable(self.replay)));
    }

    /// Writes three lines: the verdict with a summary; the protocol, workload and seed; the strict verdict and Maelstrom's verdict.
    fn write_header(&self, text: &mut String, colour: ColourMode) {
        let verdict = self.displayed_verdict();
        let verdict_word = verdict.to_string().to_uppercase();
        let ansi_colour = match verdict {
            Verdict::Pass => 32,
            Verdict::Unknown => 33,
            Verdict::Fail => 31,
        };
        let coloured = match colour {
            ColourMode::Plain => verdict_word.clone(),
            ColourMode::Colour => format!("\x1b[1;{ansi_colour}m{verdict_word}\x1b[0m"),
        };
        let name = if has_generated_name(self.scenario) {
            String::new()
        } else {
            format!("{}: ", self.scenario.name)
        };
        let headline =
            printable(&format!("{verdict_word}{}  {}", self.verdict_remark(), self.describe_run()));
        let headline = wrapped(&headline, 6);
        write_line(text, &headline.replacen(&verdict_word, &coloured, 1));
        write_line(text, &wrapped(&printable(&format!("      {name}{}", self.describe_setup())), 6));
        write_line(text, &wrapped(&format!("      {}", self.describe_verdicts()), 6));
    }

    /// Writes the judge's problems, the explanations of lost values, unmet expectations, warnings and notes.
    fn write_problems(&self, text: &mut String) {
        let problems = &self.summary.problems;
        for problem in problems.iter().take(MAX_PRINTED_PROBLEMS) {
            write_item(text, "  - ", &problem.text);
        }
        if problems.len() > MAX_PRINTED_PROBLEMS {
            let omitted = problems.len() - MAX_PRINTED_PROBLEMS;
            write_line(text, &format!("  - and {omitted} more (--json lists them)"));
        }
        if self.summary.verdict == Verdict::Unknown && problems.is_empty() {
            write_item(text, "  - ", self.why_nothing_to_judge());
        }
        let explanations = &self.summary.stories;
        for explanation in explanations.iter().take(MAX_PRINTED_STORIES) {
            for line in explanation.lines() {
                write_line(text, &wrapped(&format!("    {}", printable(line)), 8));
            }
        }
        if explanations.len() > MAX_PRINTED_STORIES {
            let omitted = explanations.len() - MAX_PRINTED_STORIES;
            write_line(text, &format!("    and {omitted} more explanations (--json has them)"));
        }
        for unmet in self.all_unmet() {
            write_item(text, "  ! ", unmet);
        }
        for warning in warnings::to_lines(warnings::group(self.summary)) {
            write_item(text, "  WARN ", &warning);
        }
        for note in &self.notes {
            write_item(text, "  NOTE ", note);
        }
    }

    /// Writes the table of figures: the workload's rows, then operations, load, messages, faults and time.
    pub(super) fn write_figures(&self, text: &mut String) {
        let Summary { stats, counters, ended, .. } = self.summary;
        self.write_workload_rows(text);
        write_row(text, "operations", &stats.line());
        if let Some(load) = load::AchievedLoad::new(self.scenario, self.summary) {
            write_row(text, "load", &load.describe());
        }
        let per_op = Quotient::from_fraction(counters.sent, counters.invocations).as_f64();
        let per_value = match self.summary.metric("msgs_per_value") {
            Some(Metric::Number(number)) => format!("{number:.2} per value, "),
            Some(_) | None => String::new(),
        };
        let endpoints = if counters.services > 0 { "nodes and services" } else { "nodes" };
        let messages = match counters.sent {
            0 => format!("none between {endpoints}"),
            sent => {
                let outcomes = describe_message_outcomes(counters);
                format!("{sent} between {endpoints}, {per_value}{per_op:.2} per operation; {outcomes}")
            }
        };
        write_row(text, "messages", &messages);
        let faults = storm::summarize_faults(&self.summary.faults, &self.scenario.deviations, counters);
        write_row(text, "storm", &faults);
        for fault in storm::describe_faults(self.summary) {
            let fault =
                self.scenario.regions.as_ref().map_or(fault.clone(), |regions| regions.name_nodes(&fault));
            write_line(text, &wrapped(&format!("{:<15} {}", "", printable(&fault)), 18));
        }
        for (label, row) in network::verbose_rows(self.scenario) {
            write_row(text, label, &row);
        }
        let seconds = ended.as_nanos() as f64 / 1e9;
        // Runs with real processes count no events.
        match counters.events {
            0 => write_row(text, "time", &format!("{seconds:.3} s")),
            events => write_row(text, "time", &format!("{seconds:.3} s simulated, {events} events")),
        }
    }

    fn write_workload_rows(&self, text: &mut String) {
        for (label, row) in
            self.summary.rows.iter().filter(|(label, _)| *label != Remark::MaelstromReason.id())
        {
            write_row(text, label, row);
            if *label == time_to_all::LABEL {
                for (limit, share) in self.shares_within() {
                    write_row(text, "", &format!("{:.3} % within {limit}", 100.0 * share));
                }
            }
        }
    }
}

fn write_row(text: &mut String, label: &str, value: &str) {
    write_line(text, &wrapped(&format!("{label:<15} {}", printable(value)), 16));
}

pub(super) fn write_line(text: &mut String, line: &str) {
    text.push_str(line.trim_end());
    text.push('\n');
}

/// Writes `item` after the bullet `marker`, wrapped to the width of the report.
fn write_item(text: &mut String, marker: &str, item: &str) {
    write_line(text, &wrapped(&format!("{marker}{}", printable(item)), 4));
}

/// Describes how many messages were dropped or duplicated, by cause: "3 lost, 1 duplicated" or "all arrived".
fn describe_message_outcomes(counters: &Counters) -> String {
    let counts = [
        (counters.lost_at_random(), "lost"),
        (counters.overflows, SendFailure::QueueFull.describe()),
        (counters.too_long, SendFailure::TooLong.describe()),
        (counters.cut, "dropped at cut links"),
        (counters.down, "dropped at unavailable hosts"),
        (counters.duplicated, "duplicated"),
    ];
    let nonzero = counts.iter().filter(|(count, _)| *count > 0);
    let outcomes: Vec<String> = nonzero.map(|(count, label)| format!("{count} {label}")).collect();
    if !outcomes.is_empty() {
        return outcomes.join(", ");
    }
    let Counters { sent, duplicated, delivered, .. } = counters;
    match (sent + duplicated).saturating_sub(*delivered) {
        0 => "all arrived".to_owned(),
        in_flight => format!("none dropped; {in_flight} still in flight when the run ended"),
    }
}

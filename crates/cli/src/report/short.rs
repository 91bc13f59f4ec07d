//! Short reports: the verdict, its cause and the next command. `--verbose` prints [`Report::text`] instead.
//!
//! A run that passes gets a few figures (`pass`). Any other run gets its first problem and a diagram of the
//! evidence (`failure`). The command supplies what this module does not know: commands, files, and what
//! further runs have shown.

use std::time::Duration;

use rumormill_engine::base::figure::Unit;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::network::Profile;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::rounded::format_span;
use rumormill_node::base::text::format_count;
use rumormill_node::time::Span;

use super::Report;
use super::terminal::{Row, Terminal, join_facts};
use crate::numbers::{format_number, format_percent};

mod failure;
mod figures;
mod forwarding;
mod hang;
mod history;
mod hunt;
pub(crate) mod known;
mod pass;
pub(crate) mod programs;
mod seeds;

pub(crate) use failure::{
    Findings, describe_further_failure, list_advice_rows, list_quote_rows, list_silence_rows,
};
pub(crate) use history::HistoryReport;
pub(crate) use hunt::{
    advise_on_rust_node, describe_faults_beyond_maelstrom, describe_finding, describe_obstacle,
    describe_progress, format_hunt,
};
pub(crate) use seeds::SeedsReport;

impl Report<'_> {
    /// Returns whether the run passes and meets all expectations, so that there is nothing to explain.
    pub(crate) fn is_plain_pass(&self) -> bool {
        self.summary.verdict == Verdict::Pass && self.exit_code() == 0
    }

    /// Returns a row if Maelstrom would give this run another verdict.
    fn maelstrom_row(&self) -> Option<Row> {
        let reason = super::difference::explain(self.scenario, self.summary)?;
        if super::map::is_pass_uncertain(self.scenario, self.summary) {
            // Late answers are common under pauses, so only a run that imitates Maelstrom mentions them.
            let row = Row::text("note", &format!("Maelstrom may fail this run, because {reason}"));
            return (self.scenario.profile == Profile::Maelstrom).then_some(row);
        }

        let verdict = match super::map::verdict(self.scenario, self.summary) {
            Verdict::Pass => "pass this run",
            Verdict::Fail => "fail this run",
            Verdict::Unknown => "give this run no verdict",
        };
        Some(Row::text("note", &format!("Maelstrom would {verdict}, because {reason}")))
    }

    /// Returns a row if the digest in `expect` differs, but is not binding.
    fn digest_row(&self) -> Option<Row> {
        let text =
            "the digest in `expect` is from another engine, so it was not checked; --verbose has the new one";
        (!self.notes.is_empty()).then(|| Row::text("note", text))
    }
}

/// Names what was run, without the seed: "quickstart · gossip · broadcast · 25 nodes".
pub(crate) fn describe_subject(scenario: &Scenario) -> String {
    let protocol = scenario.protocol_or_program();
    let workload = scenario.workload.name.as_str();
    let name = if super::has_generated_name(scenario) { "" } else { &scenario.name };
    let nodes = format_count(scenario.members().present_count().into(), "node");
    join_facts([name, if protocol == workload { "" } else { protocol }, workload, &nodes])
}

/// Formats the real time that a command took. It is empty in piped output, which must be repeatable.
pub(crate) fn describe_cost(terminal: Terminal, elapsed: Duration) -> String {
    let tenths = (elapsed.as_secs_f64() * 10.0).round().max(1.0);
    if terminal.is_interactive { format!("{} s", format_number(tenths / 10.0)) } else { String::new() }
}

/// Formats the value of a figure with three significant digits.
/// Durations are in nanoseconds, and infinite if they never ended.
pub(crate) fn format_figure(unit: Unit, value: f64) -> String {
    match unit {
        _ if value.is_infinite() => "never".to_owned(),
        Unit::Span => format_span(Span::from_nanos(value as u64)),
        Unit::Share | Unit::Within => format_percent(value),
        Unit::Count | Unit::Gain | Unit::Number => format_number(value),
    }
}

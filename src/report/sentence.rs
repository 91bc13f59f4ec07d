//! The sentence that summarizes a run: the first words of its report, of its page and of its drawing.

use rumormill_core::internal::{FaultCoverage, FaultEffect, Remark, fault_coverage, fault_effects};

use super::storm::count_names;
use super::{Report, ReportSummary};
use crate::base::text::{capitalized, format_count, truncate_chars};
use crate::base::time::Span;
use crate::run::Summary;
use crate::sim::fault::{Fault, FaultKind};
use crate::workload::{Metric, Verdict};

/// What the first line of a pass says if the scenario asks for faults, but none has touched anything.
pub(crate) const NO_FAULT_TOOK_EFFECT: &str = "no fault took effect";
/// Maximum number of faults that are described one by one.
const MAX_DESCRIBED_FAULTS: usize = 2;
/// Maximum length of a problem in the sentence, in characters.
const MAX_PROBLEM_CHARS: usize = 200;

impl Report<'_> {
    /// Returns the faults that took effect and began before the failure was certain, with their durations. A late start does not count.
    pub(super) fn fault_durations(&self) -> Vec<(&Fault, Span)> {
        let summary = self.summary;
        let latest_start = summary.evidence().map_or(summary.ended, |evidence| evidence.certain_at);
        let mut durations = Vec::new();
        for (fault, effect) in summary.faults.iter().zip(fault_effects(summary, self.scenario)) {
            let (from, until) = fault.period(summary.storm_end);
            let is_join = matches!(fault.fault, FaultKind::Join(_));
            if effect == FaultEffect::TookEffect && from <= latest_start && !is_join {
                durations.push((fault, until.min(summary.ended).since(from)));
            }
        }
        durations
    }

    /// Returns whether the scenario asks for faults, but none has touched anything.
    pub(super) fn has_only_idle_faults(&self) -> bool {
        fault_coverage(self.summary, self.scenario) == FaultCoverage::NoneTookEffect
    }

    /// Returns the sentences at the top of `--verbose` and of pictures. For a pass they contain that of the short report.
    pub(super) fn describe_run(&self, report: &ReportSummary) -> String {
        let faults = self.fault_durations();
        if report.verdict != Verdict::Pass {
            return describe_recorded_run(self.summary.nodes.into(), &faults, Some(report));
        }
        let sentences = [
            self.has_only_idle_faults().then(|| capitalized(NO_FAULT_TOOK_EFFECT) + "."),
            Some(self.describe_pass()),
            (!faults.is_empty()).then(|| format!("The run had {}.", describe_faults(&faults))),
            report.unmet.first().map(|unmet| format!("This differs from the scenario: {unmet}.")),
        ];
        sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }

    /// Says what a run that passes has shown. Every report, page and drawing takes it from here.
    pub(super) fn describe_pass(&self) -> String {
        let has_recovered = self.summary.rows.iter().any(|(label, _)| *label == Remark::Recovered.id());
        let recovery =
            if has_recovered && !self.has_only_idle_faults() { " The cluster recovered." } else { "" };
        format!("{}.{recovery}", self.describe_outcome())
    }

    /// Says what the judge has found to be right, in a clause.
    pub(super) fn describe_outcome(&self) -> String {
        let count = |name| self.figure(name).map(|count| count as u64);
        if let Some(total) = self.figure("time_to_all_p50").and(count("acknowledged")) {
            return self.describe_spread(total);
        }
        if self.runs_command() {
            let subject = if count("ok") == Some(1) { "The command" } else { "All commands" };
            return format!("{subject} exited with status 0");
        }
        if let Some(updates) = count("final_states").and(count("acknowledged")) {
            return format!("After {} the replicas have the same state", format_count(updates, "update"));
        }
        match (count("ok"), count("fail").unwrap_or(0) + count("info").unwrap_or(0)) {
            _ if count("false_alarms").is_some() => "In the end all members agree on who is alive".to_owned(),
            (None | Some(0), _) => "The nodes did nothing wrong".to_owned(),
            (Some(ok), 0) => describe_answers(ok, self.summary),
            (Some(ok), others) => {
                format!("{ok} of {} requests succeeded, and {}", ok + others, name_property(self.summary))
            }
        }
    }

    /// Says how far the `total` acknowledged values have spread.
    fn describe_spread(&self, total: u64) -> String {
        let values = match self.figure("forgiven").map(|count| count as u64) {
            Some(forgiven @ 1..) => format!("{} of {total} values", total.saturating_sub(forgiven)),
            _ if total == 1 => "The value".to_owned(),
            _ => format!("All {total} values"),
        };
        if self.summary.metric("time_to_all_max") == Some(Metric::Never) {
            format!(
                "{values} survived, but not every node has shown {}",
                if total == 1 { "it" } else { "them" }
            )
        } else if self.summary.faults.iter().any(|fault| fault.permanently_down().is_some()) {
            format!("{values} reached all nodes that stayed up")
        } else {
            format!("{values} reached {}", format_all_nodes(self.summary.nodes.into()))
        }
    }

    pub(super) fn runs_command(&self) -> bool {
        self.scenario.workload.name == "command"
    }

    pub(super) fn figure(&self, name: &str) -> Option<f64> {
        self.summary.metric(name).and_then(Metric::as_f64)
    }
}

fn has_figure(summary: &Summary, name: &str) -> bool {
    summary.metric(name).and_then(Metric::as_f64).is_some()
}

/// Says in a clause what a pass with this many successful operations has shown.
pub(super) fn describe_answers(ok: u64, summary: &Summary) -> String {
    let property = if has_figure(summary, "impossible") { "linearizable" } else { "right" };
    match ok {
        _ if has_figure(summary, "anomalies") => {
            format!("There is no forbidden anomaly in {}", format_count(ok, "transaction"))
        }
        1 => format!("The only answer is {property}"),
        _ => format!("All {ok} answers are {property}"),
    }
}

/// Like [`describe_answers`], without a count and for the middle of a sentence.
fn name_property(summary: &Summary) -> &'static str {
    if has_figure(summary, "anomalies") {
        "there is no forbidden anomaly"
    } else if has_figure(summary, "impossible") {
        "all answers are linearizable"
    } else {
        "all answers are right"
    }
}

/// Returns the sentence for a run of which only a recording and perhaps a report are left. `faults` pairs each fault with its duration.
pub(crate) fn describe_recorded_run(
    node_count: u64,
    faults: &[(&Fault, Span)],
    report: Option<&ReportSummary>,
) -> String {
    let nodes = format_count(node_count, "node");
    let faults = describe_faults(faults);
    let Some(report) = report else {
        return format!("A run of {nodes}, without a result{}.", format_cause(&faults));
    };
    let problem = report.problems.first().map(|problem| shorten_problem(&problem.text));
    match report.verdict {
        Verdict::Unknown => {
            format!("This run proves nothing: {}.", problem.as_deref().unwrap_or("there is nothing to judge"))
        }
        Verdict::Fail => describe_failure(report, problem.as_deref(), &nodes, faults),
        Verdict::Pass => format!("A run of {nodes} that passes{}.", format_cause(&faults)),
    }
}

impl ReportSummary {
    /// Returns the value of the figure with this key, if it is a number.
    fn figure(&self, key: &str) -> Option<f64> {
        self.figures.iter().find(|figure| figure.key == key)?.value.as_f64()
    }
}

/// Returns the sentence for a failed run. `nodes` and `faults` are phrases such as "5 nodes" and "a crash".
fn describe_failure(report: &ReportSummary, problem: Option<&str>, nodes: &str, faults: String) -> String {
    let lost_of_total = report.figure("lost").filter(|lost| *lost > 0.0).zip(report.figure("acknowledged"));
    // Message loss can explain missing values and false alarms, but not, for example, a wrong answer.
    let loss_matters = lost_of_total.is_some() || report.figure("false_alarms") > Some(0.0);
    let cause = match report.figure("dropped_by_loss") {
        Some(count) if count > 0.0 && faults.is_empty() && loss_matters => {
            format!("the network lost {}", format_count(count as u64, "message"))
        }
        _ => faults,
    };
    let after_cause = format_cause(&cause);
    match (lost_of_total, problem.map(as_sentence_start)) {
        (Some((lost, total)), Some(problem)) if lost > 1.0 => format!(
            "{lost} of {total} acknowledged values are missing on some of the {nodes} in the end{after_cause}. {problem}."
        ),
        (_, Some(problem)) => format!("{problem}{after_cause}."),
        (_, None) => format!("The run fails{after_cause}."),
    }
}

/// Returns "all 5 nodes", "both nodes" or "the only node".
pub(super) fn format_all_nodes(count: u64) -> String {
    match count {
        1 => "the only node".to_owned(),
        2 => "both nodes".to_owned(),
        _ => format!("all {count} nodes"),
    }
}

/// Prepares a problem's text for use inside a sentence: drops its final full stop, and cuts a long text, between clauses if possible.
fn shorten_problem(text: &str) -> String {
    let short = truncate_chars(text, MAX_PROBLEM_CHARS);
    if short == text {
        return text.trim_end_matches('.').to_owned();
    }
    match short.rsplit_once("; ").or_else(|| short.rsplit_once(". ")) {
        Some((clauses, _)) => clauses.to_owned(),
        None => format!("{} [...]", short.trim_end_matches('.')),
    }
}

/// Capitalizes the first word, unless it is a name such as n0.
pub(crate) fn as_sentence_start(text: &str) -> String {
    let is_word = text.chars().take_while(|c| *c != ' ').all(char::is_alphabetic);
    if is_word { capitalized(text) } else { text.to_owned() }
}

/// Returns ", after CAUSE", or "" if the cause is empty.
fn format_cause(cause: &str) -> String {
    if cause.is_empty() { String::new() } else { format!(", after {cause}") }
}

/// Describes up to [`MAX_DESCRIBED_FAULTS`] distinct faults individually. Otherwise counts all faults by kind: "2 crashes and a partition".
pub(super) fn describe_faults(faults: &[(&Fault, Span)]) -> String {
    let is_plural = |name: &str| name.ends_with("links") || name.ends_with("messages");
    let article = |name: &str| match name {
        name if is_plural(name) => "",
        name if name.starts_with(['a', 'e', 'i', 'o', 'u']) => "an ",
        _ => "a ",
    };
    if faults.len() <= MAX_DESCRIBED_FAULTS {
        let describe = |&(fault, duration): &(&Fault, Span)| {
            let name = fault.fault.description();
            // These last only as long as they wait for their chance.
            let is_window = matches!(fault.fault, FaultKind::Aimed(_) | FaultKind::Stall(_));
            let for_duration = if is_window || fault.lasts == Some(Span::FOREVER) || duration == Span::ZERO {
                String::new()
            } else {
                format!(" for {}", format_duration(duration.as_nanos() as f64))
            };
            format!("{}{name}{for_duration}", article(name))
        };
        let texts: Vec<String> = faults.iter().map(describe).collect();
        let are_distinct = texts.windows(2).all(|pair| pair[0] != pair[1]);
        if are_distinct {
            return texts.join(" and ");
        }
    }
    let counts = count_names(faults.iter().map(|(fault, _)| fault.fault.description()).collect());
    let describe_kind = |(name, count): &(&str, usize)| match count {
        1 => format!("{}{name}", article(name)),
        _ if is_plural(name) => format!("{count} times {name}"),
        _ if name.contains(' ') => format!("{count} times {}{name}", article(name)),
        _ if name.ends_with(['s', 'h']) => format!("{count} {name}es"),
        _ => format!("{count} {name}s"),
    };
    let kinds: Vec<String> = counts.iter().map(describe_kind).collect();
    match kinds.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, leading)) => format!("{} and {last}", leading.join(", ")),
        None => String::new(),
    }
}

/// Formats a duration with up to three significant digits and a unit, such as "1.25 ms".
pub(crate) fn format_duration(nanos: f64) -> String {
    let (nanos_per_unit, unit) = match nanos {
        ..1e3 => (1.0, "ns"),
        ..1e6 => (1e3, "us"),
        ..1e9 => (1e6, "ms"),
        _ => (1e9, "s"),
    };
    let number = nanos / nanos_per_unit;
    let decimals = usize::from(number < 100.0) + usize::from(number < 10.0);
    format!("{} {unit}", trim_decimal_zeros(&format!("{number:.decimals$}")))
}

/// Removes trailing zeros after the decimal point: "1.50" becomes "1.5", and "2.00" becomes "2".
pub(crate) fn trim_decimal_zeros(number: &str) -> &str {
    if number.contains('.') { number.trim_end_matches('0').trim_end_matches('.') } else { number }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_three_significant_digits() {
        for (nanos, expected) in
            [(7.0, "7 ns"), (1_500.0, "1.5 us"), (626.7e6, "627 ms"), (5.962e9, "5.96 s"), (12e9, "12 s")]
        {
            assert_eq!(format_duration(nanos), expected);
        }
    }
}

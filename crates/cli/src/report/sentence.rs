//! The sentence that summarizes a run: the first words of its report, of its page and of its drawing.

use rumormill_engine::base::text::capitalized;
use rumormill_engine::sim::fault::program::FaultTiming;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::id::abbreviate_nodes;
use rumormill_node::time::Span;
use rumormill_search::judging::fault_effects::{FaultCoverage, FaultEffect, fault_coverage, fault_effects};
use rumormill_search::judging::summary::synopsis;

use super::Report;
use super::storm::{count_by_name, count_faults};
use crate::numbers::trim_decimal_zeros;

/// What the first line of a pass says if the scenario asks for faults, but none has touched anything.
pub(crate) const NO_FAULT_TOOK_EFFECT: &str = "no fault took effect";
/// Maximum number of faults that are described one by one.
pub(super) const MAX_DESCRIBED_FAULTS: usize = 2;
/// Maximum length of a problem in the sentence, in characters.
const MAX_PROBLEM_CHARS: usize = 200;

impl Report<'_> {
    /// Returns the faults that took effect and began before the failure was certain, with their durations.
    /// A late start does not count.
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

    /// Returns whether the run is one of servers, or has a process that failed.
    pub(super) fn is_about_programs(&self) -> bool {
        self.summary.programs.has_client_programs || self.has_crash()
    }

    /// Returns whether the scenario asks for faults, but none has touched anything.
    pub(super) fn has_only_idle_faults(&self) -> bool {
        fault_coverage(self.summary, self.scenario) == FaultCoverage::NoneTookEffect
    }

    /// Returns the sentences at the top of `--verbose` and of pictures.
    /// For a pass they contain that of the short report.
    pub(super) fn describe_run(&self) -> String {
        let faults = describe_faults(&self.fault_durations());
        if self.summary.verdict != Verdict::Pass {
            return self.describe_failure(faults);
        }

        let sentences = [
            self.has_only_idle_faults().then(|| capitalized(NO_FAULT_TOOK_EFFECT) + "."),
            Some(self.describe_pass()),
            (!faults.is_empty()).then(|| format!("The run had {faults}.")),
            self.unmet.first().map(|unmet| format!("This differs from the scenario: {unmet}.")),
        ];

        sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }

    /// Says what a run that passes has shown. Every report, page and drawing takes it from here.
    pub(super) fn describe_pass(&self) -> String {
        let has_recovered = self.summary.has_recovered;
        let recovery =
            if has_recovered && !self.has_only_idle_faults() { " The cluster recovered." } else { "" };
        format!("{}.{recovery}", synopsis(self.summary).sentence)
    }

    /// Says why a run does not pass. `faults` is a phrase such as "a crash".
    fn describe_failure(&self, faults: String) -> String {
        let summary = self.summary;
        let synopsis = synopsis(self.summary);
        let lost_count = if synopsis.blames_lost_messages { summary.counters.lost_at_random() } else { 0 };
        let lost = format_count(lost_count, "message");
        // One run cannot show whether the faults or the network's own losses are to blame, so both are named.
        let cause = match lost_count {
            0 => faults,
            _ if faults.is_empty() => format!("the network lost {lost}"),
            _ if self.scenario.network.loss.as_f64() > 0.0 => {
                format!("the random loss of {lost}, and {faults}")
            }
            _ => faults,
        };

        let problem = summary.problems.first().map(|problem| problem.text.as_str());
        match synopsis.losses.filter(|_| summary.verdict == Verdict::Fail) {
            Some(losses) => format!(
                "{losses} on some of the {} in the end{}. {}",
                format_count(summary.nodes.into(), "node"),
                format_cause(&cause),
                describe_verdict(summary.verdict, problem, "")
            ),
            None if summary.verdict == Verdict::Fail && self.is_about_programs() => {
                // These problems have several clauses, or are the words of a user's check.
                let is_check = summary.problems.first().and_then(ProblemKind::of) == Some(ProblemKind::Check);
                let sentence = match problem.filter(|_| is_check) {
                    Some(text) => shorten_problem(text) + ".",
                    None => describe_verdict(summary.verdict, problem, ""),
                };
                if cause.is_empty() { sentence } else { format!("{sentence} This came after {cause}.") }
            }
            None => describe_verdict(summary.verdict, problem, &cause),
        }
    }
}

/// Returns a sentence that needs no workload: the verdict of a run, with the text of its first problem and
/// what has caused that.
pub(crate) fn describe_verdict(verdict: Verdict, problem: Option<&str>, cause: &str) -> String {
    let problem = problem.map(shorten_problem);
    let after_cause = format_cause(cause);
    match (verdict, problem.as_deref()) {
        (Verdict::Pass, _) => format!("The run passes{after_cause}."),
        (Verdict::Unknown, problem) => {
            format!("This run proves nothing: {}.", problem.unwrap_or("there is nothing to judge"))
        }
        (Verdict::Fail, problem) => {
            format!("{}{after_cause}.", as_sentence_start(problem.unwrap_or("the run fails")))
        }
    }
}

/// Prepares a problem's text for use inside a sentence: drops its final full stop, and cuts a long text,
/// between clauses if possible.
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
    let first = text.split(' ').next().unwrap_or_default();
    let is_word = first.chars().all(char::is_alphabetic)
        && rumormill_node::base::id::labels::NodeLabels::shown().find(first).is_none();
    if is_word { capitalized(text) } else { text.to_owned() }
}

/// Returns ", after CAUSE", or "" if the cause is empty.
pub(crate) fn format_cause(cause: &str) -> String {
    if cause.is_empty() { String::new() } else { format!(", after {cause}") }
}

/// Describes up to [`MAX_DESCRIBED_FAULTS`] distinct faults individually.
/// Otherwise counts all faults by kind: "2 crashes and a partition".
pub(crate) fn describe_faults(faults: &[(&Fault, Span)]) -> String {
    let describe = |&(fault, duration): &(&Fault, Span)| {
        // These last only as long as they wait for their chance.
        let is_window = matches!(fault.fault, FaultKind::Aimed(_) | FaultKind::Stall(_));
        let name = count_faults(&fault.fault, 1);
        match &fault.fault {
            FaultKind::Crash(nodes) | FaultKind::Kill(nodes) => {
                format!("{name} of {}", abbreviate_nodes(&nodes.iter().collect::<Vec<_>>()))
            }
            FaultKind::Action(_) => name,
            FaultKind::ClockStep(step) => format!("{name} by {}", step.by),
            kind if FaultTiming::Once.is_of(kind) || FaultTiming::Outage.is_of(kind) => name,
            _ if is_window || fault.lasts == Some(Span::FOREVER) || duration == Span::ZERO => name,
            _ => format!("{name} for {}", format_duration(duration.as_nanos() as f64)),
        }
    };

    let mut kinds: Vec<String> = faults.iter().take(MAX_DESCRIBED_FAULTS).map(describe).collect();
    if faults.len() > MAX_DESCRIBED_FAULTS || kinds.array_windows().any(|[kind, next]| kind == next) {
        let groups = count_by_name(faults.iter().map(|(fault, _)| &fault.fault), FaultKind::description);
        kinds = groups.into_values().map(|(kind, count)| count_faults(kind, count)).collect();
    }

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

//! The figures in the short report of a pass. They are chosen by the figures that the run has, and only if their value says something.

use rumormill_core::internal::{FaultEffect, Remark, fault_effects};

use super::format_figure;
use crate::base::figure::Unit;
use crate::base::hash::IndexSet;
use crate::base::text::{format_bytes, format_count};
use crate::report::load::AchievedLoad;
use crate::report::terminal::{Row, format_number, format_percent, join_facts};
use crate::report::{Report, sentence, storm};
use crate::sim::fault::Fault;
use crate::sim::network::Profile;

/// Distributions of durations that get a row, as (label, prefix of the figures' names).
const DURATIONS: [(&str, &str); 4] = [
    ("time to all", "time_to_all"),
    ("time to answer", "time_to_answer"),
    ("lag", "lag"),
    ("all know", "all_know"),
];

/// Maximum number of faults that are described one by one.
const MAX_DESCRIBED_FAULTS: usize = 2;

impl Report<'_> {
    /// Returns the rows with figures, the most important first.
    pub(super) fn figure_rows(&self) -> Vec<Row> {
        let mut rows = vec![
            (
                "forgiven",
                self.describe_count("forgiven", "acknowledged, but lost with the only node that had them"),
            ),
            (
                "load",
                AchievedLoad::new(self.scenario, self.summary)
                    .and_then(|load| load.shortfall())
                    .unwrap_or_default(),
            ),
            ("bytes", self.describe_bytes()),
            ("false alarms", self.describe_count("false_alarms", "")),
        ];
        let is_built_in = self.summary.is_in_maelstrom
            || self.summary.metric("false_alarms").is_some()
            || self.runs_command();
        if !is_built_in {
            // The workload is the user's own, and has formatted its figures itself.
            let own = self.summary.rows.iter().filter(|(label, _)| Remark::from_id(label).is_none());
            rows.extend(own.filter(|(label, _)| *label != "bytes").cloned());
        }
        rows.extend(DURATIONS.map(|(label, name)| (label, self.describe_durations(name))));
        rows.push(("requests", self.describe_requests()));
        rows.push(("messages", self.describe_messages()));
        rows.push(("faults", self.describe_faults()));
        if self.scenario.profile == Profile::Maelstrom {
            // Maelstrom's exercises set their goals in this figure.
            rows.push(("stable latency", self.describe_durations("stable_latency")));
        }
        rows.iter().filter(|(_, text)| !text.is_empty()).map(|(label, text)| Row::text(label, text)).collect()
    }

    /// Returns a count with the words after it, or "" if it is zero or unknown.
    fn describe_count(&self, name: &str, words: &str) -> String {
        let count = self.figure(name).filter(|count| *count > 0.0);
        count.map_or_else(String::new, |count| format!("{count} {words}").trim_end().to_owned())
    }

    /// Returns the median and the maximum of a distribution, and the shares within the limits of `expect`; "" if all durations are zero.
    fn describe_durations(&self, name: &str) -> String {
        let quantile = |suffix: &str| self.figure(&format!("{name}_{suffix}"));
        let (Some(median), Some(max)) = (quantile("p50"), quantile("max").filter(|max| *max > 0.0)) else {
            return String::new();
        };
        let format = |nanos| format_figure(Unit::Span, nanos);
        let mut facts = vec![format!("median {}", format(median))];
        facts.extend(
            quantile("p99")
                .filter(|p99| format(*p99) != format(max))
                .map(|p99| format!("99 % {}", format(p99))),
        );
        facts.push(format!("max {}", format(max)));
        if self.summary.times.first().is_some_and(|times| times.name() == name) {
            let shares = self.shares_within().into_iter().filter(|(_, share)| *share < 1.0);
            facts.extend(shares.map(|(limit, share)| {
                format!("{} within {}", format_percent(share), format(limit.as_nanos() as f64))
            }));
        }
        join_facts(facts)
    }

    fn describe_bytes(&self) -> String {
        let describe = |name, words: &str| self.figure(name).map(|bytes| format_bytes(bytes) + words);
        let facts = [
            describe("bytes_per_value", " per value"),
            describe("bytes_per_node_s", "/s per node"),
            describe("bytes_between_regions_s", "/s between regions"),
        ];
        join_facts(facts.into_iter().flatten())
    }

    /// Counts the requests by their outcome; "" if all succeeded.
    fn describe_requests(&self) -> String {
        let unusual = join_facts([
            self.describe_count("fail", "refused"),
            self.describe_count("info", "without an answer"),
        ]);
        if unusual.is_empty() { unusual } else { join_facts([self.describe_count("ok", "ok"), unusual]) }
    }

    fn describe_messages(&self) -> String {
        let counters = &self.summary.counters;
        let rate = |name, words: &str| {
            let rate = self.figure(name).filter(|_| counters.sent > 0);
            rate.map(|rate| format!("{} {words}", format_number(rate)))
        };
        let per_value = self.figure("time_to_all_p50").and(rate("msgs_per_value", "per value"));
        let per_request = rate("msgs_per_op", "per request").filter(|_| {
            counters.invocations > 0 && (per_value.is_none() || self.scenario.profile == Profile::Maelstrom)
        });
        let load = rate("msgs_per_node_s", "per node and second").or(per_request);
        let counts = [
            (counters.lost, "lost"),
            (counters.cut, "dropped at cut links"),
            (counters.down, "sent to nodes that were down"),
            (counters.duplicated, "duplicated"),
        ];
        let unusual =
            counts.iter().filter(|(count, _)| *count > 0).map(|(count, words)| format!("{count} {words}"));
        join_facts(per_value.into_iter().chain(load).chain(unusual))
    }

    /// Describes a few faults one by one, and counts many by their kind. Those without effect are only named.
    pub(super) fn describe_faults(&self) -> String {
        let faults = self.fault_durations();
        let mut facts = Vec::new();
        if faults.len() > MAX_DESCRIBED_FAULTS {
            facts.push(sentence::describe_faults(&faults));
        } else {
            let describe =
                |(fault, _): &(&Fault, _)| storm::describe_fault_in_words(fault, self.summary.storm_end);
            facts.extend(faults.iter().map(describe));
        }
        if let count @ 1.. = self.scenario.deviations.len().saturating_sub(self.summary.missed.len()) {
            facts.push(format!("{} at a single message or input", format_count(count as u64, "fault")));
        }
        let effects = self.summary.faults.iter().zip(fault_effects(self.summary, self.scenario));
        let idle: Vec<_> = effects.filter(|(_, effect)| *effect != FaultEffect::TookEffect).collect();
        let kinds: IndexSet<&str> =
            idle.iter().map(|(fault, _)| storm::name_in_plural(&fault.fault)).collect();
        if !idle.is_empty() {
            facts.push(format!("{} without effect ({})", idle.len(), Vec::from_iter(kinds).join(", ")));
        }
        let text = join_facts(facts);
        self.scenario.regions.as_ref().map_or(text.clone(), |regions| regions.name_nodes(&text))
    }
}

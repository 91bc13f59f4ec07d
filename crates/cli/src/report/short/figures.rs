//! The figures in the short report of a pass.
//! The workload names its own, and each is shown only if its value says something.

use rumormill_engine::base::figure::Unit;
use rumormill_engine::base::text::format_bytes;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::network::Profile;
use rumormill_engine::workload::{Metric, Synopsis};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::format_count;
use rumormill_search::Summary;
use rumormill_search::judging::fault_effects::{FaultEffect, fault_effects};
use rumormill_search::judging::stats::count_refusals;
use rumormill_search::judging::summary::{count_forgiven, synopsis};

use super::format_figure;
use crate::numbers::{format_number, format_percent};
use crate::report::load::AchievedLoad;
use crate::report::terminal::{Row, join_counts, join_facts};
use crate::report::{Report, sentence, storm};

impl Report<'_> {
    /// Returns the rows with figures, the most important first.
    pub(super) fn figure_rows(&self) -> Vec<Row> {
        let Synopsis { rows: own_rows, durations, maelstrom_goal, message_rate, .. } = synopsis(self.summary);
        let durations_row = |(label, name)| (label, self.describe_durations(name));
        let shortfall = AchievedLoad::new(self.scenario, self.summary).and_then(|load| load.shortfall());
        let mut rows = vec![
            ("forgiven", join_facts(count_forgiven(self.summary).describe())),
            ("load", shortfall.unwrap_or_default()),
            ("bytes", self.describe_bytes()),
        ];

        rows.extend(own_rows);
        rows.extend(durations.map(durations_row));
        rows.push(("requests", self.describe_requests()));
        rows.push(("messages", self.describe_messages(message_rate)));
        rows.push(("faults", self.describe_faults()));
        rows.extend(
            maelstrom_goal.filter(|_| self.scenario.profile == Profile::Maelstrom).map(durations_row),
        );

        rows.iter().filter(|(_, text)| !text.is_empty()).map(|(label, text)| Row::text(label, text)).collect()
    }

    fn figure(&self, name: &str) -> Option<f64> {
        self.summary.metric(name).and_then(Metric::as_f64)
    }

    /// Returns the median and the maximum of a distribution, and the shares within the limits of `expect`; ""
    /// if all durations are zero.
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
        match ["ok", "fail", "info"].map(|name| self.figure(name).unwrap_or_default() as u64) {
            [_, 0, 0] => String::new(),
            [ok, fail, info] => {
                let refused = count_refusals(&self.summary.stats);
                join_counts([
                    (ok, "ok"),
                    (refused, "refused"),
                    (fail.saturating_sub(refused), "failed without an answer"),
                    (info, "with an unknown outcome"),
                ])
            }
        }
    }

    /// Gives the traffic in the workload's measure, or else per request, as Maelstrom does.
    /// Counts the messages that went astray.
    fn describe_messages(&self, own_rate: Option<(f64, &str)>) -> String {
        let Summary { counters, is_in_maelstrom, .. } = self.summary;
        let is_like_maelstrom = *is_in_maelstrom && self.scenario.profile == Profile::Maelstrom;
        let per_request = self
            .figure("msgs_per_op")
            .filter(|_| counters.invocations > 0 && (own_rate.is_none() || is_like_maelstrom));
        let rates = own_rate.into_iter().chain(per_request.map(|rate| (rate, "per request")));
        let rates =
            rates.filter(|_| counters.sent > 0).map(|(rate, unit)| format!("{} {unit}", format_number(rate)));
        join_facts(rates.chain([join_counts([
            (counters.lost, "lost"),
            (counters.cut, "dropped at cut links"),
            (counters.down, "sent to nodes that were down"),
            (counters.duplicated, "duplicated"),
        ])]))
    }

    /// Describes a few faults one by one, and counts many by their kind. Those without effect are only named.
    pub(super) fn describe_faults(&self) -> String {
        let faults = self.fault_durations();
        let mut facts = Vec::new();
        if faults.len() > sentence::MAX_DESCRIBED_FAULTS {
            facts.push(sentence::describe_faults(&faults));
        } else {
            let describe = |(fault, _): &(&Fault, _)| storm::describe_fault_in_words(fault, self.summary);
            facts.extend(faults.iter().map(describe));
        }

        if let count @ 1.. = self.scenario.order.len() {
            facts.push(format!("an order of {}", format_count(count as u64, "step")));
        }
        if let count @ 1.. = self.scenario.deviations.len().saturating_sub(self.summary.missed.len()) {
            facts.push(format!("{} at a single message or input", format_count(count as u64, "fault")));
        }

        let effects = self.summary.faults.iter().zip(fault_effects(self.summary, self.scenario));
        let idle: Vec<_> = effects.filter(|(_, effect)| *effect != FaultEffect::TookEffect).collect();
        let kinds: IndexSet<&str> =
            idle.iter().map(|(fault, _)| storm::name_in_plural(&fault.fault)).collect();

        if !idle.is_empty() {
            facts.push(format!(
                "{} without effect ({})",
                idle.len(),
                kinds.into_iter().collect::<Vec<_>>().join(", ")
            ));
        }

        self.name_regions(join_facts(facts))
    }
}

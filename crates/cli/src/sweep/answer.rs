//! The conclusion of a sweep: which setting to choose, and with what confidence.

use rumormill_engine::base::bounds::round_up;
use rumormill_engine::base::text::format_bytes;
use rumormill_engine::scenario::{Scenario, TopologySeed};
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::Fingerprint;
use rumormill_node::base::hash::IndexSet;

use super::findings::{BYTES_COST, COST, DETECTION, Findings, LATENCY, LOAD};
use super::survey::Row;
use super::vary::Point;
use crate::numbers::format_number;
use crate::report::sentence::format_duration;
use crate::results::seed_stats::format_excluded_rate;

/// The figure by which settings are compared for speed.
const TYPICAL_LATENCY: &str = "time_to_all_p50";

/// Maximum number of settings that the answer names.
const MAX_NAMED_SETTINGS: usize = 4;

/// What decides between settings that pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Criterion {
    /// The fewest messages for each value.
    Cost,
    /// The shortest time until all nodes know of a failure.
    Detection,
    /// The fewest messages for each node and second.
    Load,
}

impl Criterion {
    /// Returns the name of the figure whose median is to be as low as possible.
    pub(super) fn figure(self) -> &'static str {
        match self {
            Criterion::Cost => COST,
            Criterion::Detection => DETECTION,
            Criterion::Load => LOAD,
        }
    }

    fn superlative(self) -> &'static str {
        match self {
            Criterion::Cost | Criterion::Load => "cheapest",
            Criterion::Detection => "fastest",
        }
    }

    fn describe(self, median: f64) -> String {
        match self {
            Criterion::Cost => format!("{} messages per value", format_number(median)),
            Criterion::Detection if median.is_infinite() => "some node never learns of a failure".to_owned(),
            Criterion::Detection => {
                format!(
                    "in the median run, all nodes know of a failure within {}",
                    format_duration(round_up(median))
                )
            }
            Criterion::Load => format!("{} messages per node and second", format_number(median)),
        }
    }
}

/// Lists settings as in "fanout 2, 3 or 4". If all settings have the same key, it is written only once.
fn list_alternatives(names: &[String]) -> String {
    let [first, _, ..] = names else { return names.concat() };
    let key = first.rsplit_once(' ').map_or("", |(key, _)| key);
    let values: Option<Vec<&str>> =
        names.iter().map(|name| Some(name.strip_prefix(key)?.trim_start())).collect();

    // More spaces mean that several keys are varied. Then each setting is named in full.
    let has_one_key =
        |values: &Vec<&str>| !key.contains(' ') && values.iter().all(|value| !value.contains(' '));
    match values.filter(has_one_key).as_deref() {
        Some([leading @ .., last]) => {
            format!("{key} {} or {last}", leading.join(", ")).trim_start().to_owned()
        }
        _ => names.join("; "),
    }
}

impl Findings<'_> {
    /// Returns whether the seeds of some grid point all run on the same random graph.
    pub(crate) fn shares_random_graph(&self) -> bool {
        self.points.iter().any(|point| {
            let varied_value =
                |key: &str| point.0.iter().find(|(name, _)| name == key).map(|(_, value)| &*value.0);
            let Scenario { topology, topology_seed, edges, .. } = self.scenario;
            let has_edges = varied_value("edges").map_or(edges.is_some(), |json| json != "null");
            let varied_topology = varied_value("topology").and_then(|json| serde_json::from_str(json).ok());
            let seed =
                varied_value("topology_seed").map_or(*topology_seed, |json| serde_json::from_str(json).ok());
            !has_edges && varied_topology.unwrap_or(*topology).is_random() && seed != Some(TopologySeed::Run)
        })
    }

    /// Returns whether the sweep varies the protocol or the topology, as opposed to only environment settings
    /// such as message loss.
    pub(crate) fn has_choices(&self) -> bool {
        self.points.iter().any(|point| point.environment() != *point)
    }

    /// Returns the first criterion for which the runs have figures.
    pub(super) fn criterion(&self) -> Option<Criterion> {
        let is_measured = |criterion: &Criterion| {
            self.survey.points.iter().any(|row| self.quantiles(row, criterion.figure()).is_some())
        };
        [Criterion::Cost, Criterion::Detection, Criterion::Load].into_iter().find(is_measured)
    }

    /// Returns the index of the recommended grid point of each environment that has one. If values have a
    /// size, messages are not the whole cost, and [`Self::answer`] names a trade-off instead.
    pub(super) fn choices(&self) -> Vec<usize> {
        let Some(criterion) = self.criterion().filter(|_| self.has_choices() && self.is_complete()) else {
            return Vec::new();
        };

        let environments = self.environments();
        if let [(_, indices)] = environments.as_slice()
            && self.describe_trade_off(indices).is_some()
        {
            return Vec::new();
        }

        let best = environments.iter().filter_map(|(_, indices)| self.best_by(criterion.figure(), indices));
        best.map(|(index, _)| index).collect()
    }

    /// Returns a short sentence that begins with the recommended settings, unless there are none or many.
    pub(crate) fn name_choices(&self) -> Option<String> {
        let names: Vec<String> =
            self.choices().iter().map(|index| self.points[*index].short_label()).collect();
        let best = self.criterion()?.superlative();
        let in_time = self.within.map_or_default(|limit| format!(" within {limit}"));
        match names.as_slice() {
            [name] if self.environments().len() == 1 => {
                Some(format!("{name} is the {best} setting that passes{in_time}."))
            }
            _ if names.is_empty() || names.len() > MAX_NAMED_SETTINGS => None,
            _ => Some(format!("{}: the {best} that passes{in_time}, by environment.", names.join("; "))),
        }
    }

    /// Returns the index and the median [`COST`] of the cheapest grid point in `environment` that satisfies
    /// [`Self::meets_requirements`].
    ///
    /// Skips points with too few runs: those whose upper confidence bound on the failure rate is over twice
    /// the lowest in this environment.
    pub fn best(&self, environment: &Point) -> Option<(usize, f64)> {
        let in_environment = |index: &usize| self.points[*index].environment() == *environment;
        self.best_by(COST, &(0..self.points.len()).filter(in_environment).collect::<Vec<_>>())
    }

    /// Returns the index and the median `figure` of the best passing grid point among `indices`.
    /// See [`Self::best`] for the rules.
    pub(super) fn best_by(&self, figure: &str, indices: &[usize]) -> Option<(usize, f64)> {
        let rows = || indices.iter().map(|index| (*index, &self.survey.points[*index]));
        let upper_bound = |row: &Row| self.survey.verdicts_of(row).failure_rate().high;
        let min_upper_bound = rows().map(|(_, row)| upper_bound(row)).fold(1.0, f64::min);
        let has_enough_runs = |row: &Row| upper_bound(row) <= 2.0 * min_upper_bound;
        let candidates = rows().filter(|(_, row)| self.meets_requirements(row) && has_enough_runs(row));
        let costs = candidates.filter_map(|(index, row)| Some((index, self.quantiles(row, figure)?.p50)));
        costs.min_by(|(_, a), (_, b)| a.total_cmp(b))
    }

    /// Groups the indices of the grid points by environment (all settings except protocol and topology), in
    /// grid order.
    pub(super) fn environments(&self) -> Vec<(Point, Vec<usize>)> {
        let mut environments: Vec<(Point, Vec<usize>)> = Vec::new();
        let mut json_texts = IndexSet::default();
        for (index, point) in self.points.iter().enumerate() {
            let environment = point.environment();
            let (position, _) =
                json_texts.insert_full(environment.json().map_or(String::new(), |json| json.0));
            match environments.get_mut(position) {
                Some((_, indices)) => indices.push(index),
                None => environments.push((environment, vec![index])),
            }
        }
        environments
    }

    /// Returns whether no run of a point failed, but some have an unknown verdict.
    fn proves_nothing(&self, row: &Row) -> bool {
        self.survey.verdicts_of(row).verdict() == Verdict::Unknown
    }

    /// Says which settings pass and which fail, without ranking them by cost.
    /// `condition` is a clause such as "with which no run fails".
    fn answer_without_cost(&self, condition: &str) -> String {
        let Findings { points, survey, .. } = self;
        let mut passing = Vec::new();
        let mut failing = Vec::new();
        for (point, row) in points.iter().zip(&survey.points) {
            if self.meets_requirements(row) {
                passing.push(point.short_label());
            } else if !self.proves_nothing(row) {
                failing.push(point.short_label());
            }
        }

        if passing.len() + failing.len() < points.len() {
            let sentences = [("All runs pass with", passing), ("Some runs do not pass with", failing)];
            let sentences = sentences.iter().filter(|(_, names)| !names.is_empty());
            let sentences = sentences.map(|(start, names)| format!("{start} {}.", self.list_settings(names)));
            return sentences.collect::<Vec<_>>().join(" ");
        }

        if passing.is_empty() {
            return format!("There is no setting {condition} among the {} that were tried.", points.len());
        }

        let fails = self.within.map_or("fails".to_owned(), |limit| format!("fails or exceeds {limit}"));
        if failing.is_empty() {
            return format!("No run {fails} with any of the {} settings.", points.len());
        }

        let passing = self.list_settings(&passing);
        let failing = self.list_settings(&failing);
        format!("No run {fails} with {passing}, but some do with {failing}.")
    }

    /// Names the cheapest setting for each environment.
    /// `condition` is a clause such as "with which no run fails".
    fn answer_by_environment(&self, condition: &str) -> String {
        // Each cheapest setting, with the environments in which it is the cheapest.
        let mut winners: Vec<(String, Vec<String>)> = Vec::new();
        let mut without_winner = Vec::new();
        let environments = self.environments();
        let criterion = self.criterion().unwrap_or(Criterion::Cost);

        for (environment, indices) in &environments {
            let Some((best, _)) = self.best_by(criterion.figure(), indices) else {
                without_winner.push(environment.short_label());
                continue;
            };

            let chosen = self.points[best].0.iter().filter(|setting| !environment.0.contains(setting));
            let chosen = Point(chosen.cloned().collect()).short_label();
            match winners.iter_mut().find(|(setting, _)| *setting == chosen) {
                Some((_, names)) => names.push(environment.short_label()),
                None => winners.push((chosen, vec![environment.short_label()])),
            }
        }

        let list = |names: &[String]| match names.len() {
            count if count > MAX_NAMED_SETTINGS => format!("{count} of {} environments", environments.len()),
            _ => list_alternatives(names),
        };
        let winner_phrases = winners.iter().map(|(setting, names)| format!("{setting} for {}", list(names)));
        let cheapest = match winners.len() {
            0 => return self.answer_without_cost(condition),
            1..=MAX_NAMED_SETTINGS => winner_phrases.collect::<Vec<_>>().join(", and "),
            count => format!("one of {count}, depending on the environment"),
        };

        let mut answer = format!("The {} setting {condition} is {cheapest}.", criterion.superlative());
        if !without_winner.is_empty() {
            answer += &format!(" There is none for {}.", list(&without_winner));
        }
        answer
    }

    /// Compares the median latency of the first and the last grid point that have a finite one.
    /// The sentence begins with a space.
    fn describe_latency_trend(&self) -> Option<String> {
        let mut medians = self.points.iter().zip(&self.survey.points).filter_map(|(point, row)| {
            let median = self.quantiles(row, LATENCY)?.p50;
            let median = round_up(median);
            median.is_finite().then(|| format!("{} with {}", format_duration(median), point.short_label()))
        });
        let first = medians.next()?;
        let last = medians.next_back()?;
        Some(format!(
            " In the median run, 99 % of the values reach all nodes within {first}, and within {last}."
        ))
    }

    /// Returns the conclusion of the sweep in plain English: the number of failures or, if settings are
    /// varied, the cheapest one that passes.
    pub fn answer(&self) -> String {
        let Findings { manifest, survey, points, .. } = self;
        let runs = survey.runs();
        let failures = survey.failures();
        if !self.is_complete() {
            let total = self.total_runs();
            return format!(
                "The sweep is not complete: {runs} of {total} runs were made, and {failures} of them failed."
            );
        }

        if manifest.vary.is_empty() {
            return match survey.kinds().first() {
                _ if failures == 0 => survey.verdicts().describe_no_failure(),
                Some((kind, _)) => format!("{failures} of {runs} runs failed, most often with \"{kind}\"."),
                None => format!("{failures} of {runs} runs failed."),
            };
        }

        let undecided = points.iter().zip(&survey.points).filter(|(_, row)| self.proves_nothing(row));
        let undecided: Vec<String> = undecided.map(|(point, _)| point.short_label()).collect();
        if undecided.is_empty() {
            return self.answer_for_settings();
        }

        let caveat =
            format!("With {}, no run fails, but some prove nothing.", self.list_settings(&undecided));
        format!("{} {caveat}", self.answer_for_settings()).trim_start().to_owned()
    }

    /// Says which of the varied settings pass, and which of these is the cheapest.
    fn answer_for_settings(&self) -> String {
        let condition = match self.within {
            Some(limit) => format!(
                "with which {}99 % of the values reach all nodes within {limit} in every run",
                self.describe_further_demands()
            ),
            None if self.survey.verdicts().unknown > 0 => "with which all runs pass".to_owned(),
            None => "with which no run fails".to_owned(),
        };

        let environments = self.environments();
        match environments.as_slice() {
            [(_, indices)] => self.answer_for_one_environment(&condition, indices),
            _ if self.has_choices() => self.answer_by_environment(&condition),
            _ => self.answer_without_cost(&condition) + &self.describe_latency_trend().unwrap_or_default(),
        }
    }

    /// Returns a clause that ends with "and", if some runs do not pass. That rules out a setting, too, even
    /// if it keeps the latency limit.
    fn describe_further_demands(&self) -> String {
        let mut bounds = Vec::new();
        for (kind, _) in self.survey.kinds() {
            if let Some(Fingerprint::Bound { figure }) = Fingerprint::parse(kind) {
                bounds.push(figure);
            }
        }

        if !bounds.is_empty() {
            format!("all runs pass and keep the scenario's own bound on {}, and ", bounds.join(" and "))
        } else if self.survey.verdicts().verdict() != Verdict::Pass {
            "all runs pass, and ".to_owned()
        } else {
            String::new()
        }
    }

    /// Says which of the grid points at `indices` saves bytes and which saves time.
    ///
    /// Returns `None` if values have no size, because messages then matter more than bytes.
    /// Also returns `None` if the sweep has a latency limit, because the user then wants a single setting.
    fn describe_trade_off(&self, indices: &[usize]) -> Option<String> {
        self.scenario.value_sizes().filter(|_| self.within.is_none())?;
        let mut passing = Vec::new();
        let mut failing = Vec::new();
        for &index in indices {
            let name = self.points[index].short_label();
            let row = &self.survey.points[index];
            let median = |figure| self.quantiles(row, figure).map(|quantiles| quantiles.p50);
            if self.meets_requirements(row) {
                passing.push((name, median(BYTES_COST)?, median(TYPICAL_LATENCY)?));
            } else if row.failures > 0 {
                failing.push(name);
            }
        }

        passing.sort_by(|a, b| a.1.total_cmp(&b.1).then(a.2.total_cmp(&b.2)));
        // In ascending order of bytes, a setting is worth its bytes only if it is faster than all cheaper
        // settings.
        let mut pareto_front = Vec::new();
        let mut dominated = Vec::new();
        let mut best_time = f64::INFINITY;
        for (name, bytes, time) in passing {
            if time < best_time {
                let figures = format!("{} per value, {}", format_bytes(bytes), format_duration(time));
                pareto_front.push((name, figures));
                best_time = time;
            } else {
                dominated.push(name);
            }
        }

        let mut answer = match pareto_front.as_slice() {
            [] => return None,
            [(name, figures)] => format!(
                "{name} sends the fewest bytes and is the fastest ({figures} until all nodes have it)."
            ),
            [(cheapest, figures), between @ .., (fastest, fastest_figures)] => {
                let mut text = format!(
                    "{cheapest} sends the fewest bytes ({figures} until all nodes have it), and {fastest} is the fastest ({fastest_figures})."
                );
                for (name, figures) in between.iter().take(MAX_NAMED_SETTINGS) {
                    text += &format!(" {name} lies between them ({figures}).");
                }
                text
            }
        };

        if !dominated.is_empty() {
            answer += &format!(" With {}, more bytes save no time.", self.list_settings(&dominated));
        }
        if !failing.is_empty() {
            answer += &format!(" Some runs fail with {}.", self.list_settings(&failing));
        }

        Some(answer + " These are medians.")
    }

    /// Lists the names of settings, or counts them if they are many.
    fn list_settings(&self, names: &[String]) -> String {
        match names.len() {
            count if count > MAX_NAMED_SETTINGS => format!("{count} of {} settings", self.points.len()),
            _ => list_alternatives(names),
        }
    }

    /// Names the fastest of several protocols, unless it is the one at index `cheapest`.
    /// The sentence begins with a space.
    fn describe_fastest(&self, cheapest: usize, indices: &[usize]) -> Option<String> {
        let (fastest, time) =
            self.best_by(TYPICAL_LATENCY, indices).filter(|_| self.is_varied("protocol"))?;
        let slower = self.quantiles(&self.survey.points[cheapest], TYPICAL_LATENCY)?.p50;
        (time < slower && slower.is_finite()).then(|| {
            let name = self.points[fastest].short_label();
            let [time, slower] = [time, slower].map(round_up).map(format_duration);
            format!(" The fastest is {name}: half of the values reach all nodes within {time} instead of {slower}.")
        })
    }

    /// Names the best of the grid points at `indices`.
    /// `condition` is a clause such as "with which no run fails".
    fn answer_for_one_environment(&self, condition: &str, indices: &[usize]) -> String {
        let Findings { points, survey, within, .. } = self;
        if let Some(answer) = self.describe_trade_off(indices) {
            return answer;
        }

        let criterion = self.criterion().unwrap_or(Criterion::Cost);
        let Some((best, cost)) = self.best_by(criterion.figure(), indices) else {
            return self.answer_without_cost(condition);
        };

        let best_row = &survey.points[best];
        let rate = |row: &Row| survey.verdicts_of(row).failure_rate();
        let mut answer = format!(
            "The {} setting {condition} is {}: {}. All {} runs with it passed, which proves a failure rate below {} (with 95 % confidence).",
            criterion.superlative(),
            points[best].short_label(),
            criterion.describe(cost),
            best_row.runs,
            format_excluded_rate(best_row.runs, indices.len())
        );

        answer.extend(self.describe_fastest(best, indices));
        if let Some(alarms) = self.quantiles(best_row, "false_alarms").filter(|alarms| alarms.worst > 0.0) {
            answer += &format!(
                " But it has up to {} false alarms in a run; `expect` can forbid them.",
                alarms.worst
            );
        }

        if let Some((index, bytes)) = self.best_by(BYTES_COST, indices).filter(|(index, _)| *index != best) {
            let name = points[index].short_label();
            let bytes = format_bytes(bytes);
            answer += &format!(" {name} needs the fewest bytes: {bytes} per value.");
        }

        // A cheaper setting with some failures may be just as reliable, if the confidence intervals of the
        // failure rates overlap.
        let is_contender = |(_, row): &(&Point, &Row)| {
            let is_in_time = within.is_none_or(|limit| {
                self.quantiles(row, LATENCY).is_some_and(|stats| stats.p50 <= limit.as_nanos() as f64)
            });

            let fails_sometimes = (1..survey.verdicts_of(row).known()).contains(&row.failures);
            fails_sometimes
                && is_in_time
                && rate(row).low <= rate(best_row).high
                && self.quantiles(row, criterion.figure()).is_some_and(|stats| stats.p50 < cost)
        };

        let contender = points.iter().zip(&survey.points).find(is_contender);
        if let Some((point, Row { failures, runs, .. })) = contender {
            let name = point.short_label();
            let better = if criterion == Criterion::Detection { "faster" } else { "cheaper" };
            answer += &format!(
                " But {name} is {better} and failed in only {failures} of {runs} runs: more seeds would tell them apart."
            );
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::list_alternatives;

    #[test]
    fn settings_are_listed_without_repeating_their_key() {
        let list = |names: &[&str]| {
            list_alternatives(&names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>())
        };
        assert_eq!(list(&["fanout 2", "fanout 3", "fanout 6"]), "fanout 2, 3 or 6");
        assert_eq!(list(&["fanout 2"]), "fanout 2");
        assert_eq!(list(&["fanout 2, ttl 1", "fanout 2, ttl 3"]), "fanout 2, ttl 1; fanout 2, ttl 3");
        assert_eq!(list(&["gossip", "flood"]), "gossip or flood");
    }
}

//! `explore --seeds`: explores a scenario with many seeds, and counts how many deviations break the protocol
//! for each.
//!
//! An exploration does not vary the random numbers that nodes draw, so its result only holds for one seed.

use std::ops::Range;
use std::sync::atomic::Ordering;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::ENGINE;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::format_count;
use rumormill_programs::report::node_logs::LogSettings;
use rumormill_search::explore::{Bounds, Class, ExploreResults, Explorer, PARTS, VacuousReason};
use serde_json::json;

use super::left_out::{self, Omission};
use super::{Args, ExploreScope, TimeBudget, log_reported_run};
use crate::campaign::runner::{BatchEnd, StopReason};
use crate::cli::early_stop::{CoveredSeeds, StopArgs};
use crate::cli::experiment::command_for_seed;
use crate::cli::load::LoadedScenario;
use crate::cli::{Failure, extend_json};
use crate::report::terminal::{Screen, Terminal, join_facts};
use crate::results::tally::VerdictCount;
use crate::subject::Subject;
use crate::sweep::manifest::format_seeds;

/// The results of all seeds, grouped by the smallest number of deviations that breaks the protocol.
#[derive(Default)]
pub(super) struct SeedCounts {
    seeds: Range<u64>,
    /// `Some` if `--for` or `--fail-fast` has left seeds out.
    shortened: Option<CoveredSeeds>,
    /// The seeds with which a run breaks the protocol.
    failed_seeds: Vec<u64>,
    /// The option that limits the time.
    time_option: &'static str,
    /// Maximum number of deviations in a run.
    max_deviations: u32,
    /// In ascending order of `fewest_deviations`.
    groups: Vec<SeedGroup>,
    /// Number of seeds with a result.
    decided_count: u64,
    /// Number of seeds whose exploration was inconclusive, and the reason for the last of them.
    inconclusive: Option<(u64, VacuousReason)>,
    /// The runs of all seeds with which no run broke the protocol.
    survived: ExploreResults,
    /// What those runs have left out.
    omissions: Vec<Omission>,
}

/// The seeds that have the same result.
struct SeedGroup {
    /// The smallest number of deviations that breaks the protocol; `None` if no run broke it.
    fewest_deviations: Option<u32>,
    count: u64,
    first_seed: u64,
}

/// The result of the exploration of one seed.
enum SeedResult {
    /// The smallest number of deviations that breaks the protocol.
    FewestDeviations(u32),
    /// No run within the bounds breaks the protocol.
    Survived(ExploreResults),
    /// No run failed, but for the given reason that is no evidence that the protocol is correct.
    Inconclusive(VacuousReason),
    /// The time budget ran out, or the user interrupted the command.
    Unfinished,
}

/// Explores the scenario with each seed, in parallel, until the budget runs out.
pub(super) fn explore_seeds(
    args: &Args,
    loaded: &LoadedScenario<'_>,
    bounds: &Bounds,
    seeds: &Range<u64>,
    budget: &TimeBudget,
    logs: &LogSettings,
) -> Result<SeedCounts, Failure> {
    let protocol = loaded.protocol();
    let is_timed = args.stop.duration.is_some();
    let explore_seed = |seed: u64| {
        let scenario = args.base_scenario(loaded, &Scenario { seed, ..loaded.scenario.clone() });
        let explorer = Explorer::new(protocol, &scenario, bounds.clone());
        let mut results = ExploreResults::default();
        for deviations in 0..=bounds.most {
            for part in 0..PARTS {
                results.add(deviations, explorer.part(deviations, part, &|| budget.has_time_left()));
                if let Some((fewest, _)) = results.minimal_failure(Class::Broken) {
                    log_reported_run(&logs.with_seed(seed), loaded, &scenario, &results);
                    return Ok((seed, SeedResult::FewestDeviations(fewest)));
                }
            }
        }

        log_reported_run(&logs.with_seed(seed), loaded, &scenario, &results);
        let result = match results.vacuous_reason() {
            _ if is_timed && budget.is_expired.load(Ordering::Relaxed) => SeedResult::Unfinished,
            Some(reason) => SeedResult::Inconclusive(reason),
            None if results.is_complete() => SeedResult::Survived(results),
            None => SeedResult::Unfinished,
        };
        Ok::<_, Failure>((seed, result))
    };

    let time_option = if is_timed { "--for" } else { "--budget" };
    let mut counts = SeedCounts {
        seeds: seeds.clone(),
        time_option,
        max_deviations: bounds.most,
        ..SeedCounts::default()
    };

    // An exploration can take very long, so `--for` ends those that have begun.
    // After the first of them only failures are counted.
    let mut has_gap = false;
    let mut counted_end = seeds.start;
    let is_failure = |(_, result): &(u64, SeedResult)| matches!(result, SeedResult::FewestDeviations(_));
    let on_result = |seed_result: (u64, SeedResult)| {
        has_gap |= is_timed && matches!(seed_result.1, SeedResult::Unfinished);
        if has_gap && !is_failure(&seed_result) {
            return Ok(());
        }

        let (seed, result) = seed_result;
        counted_end = seed + 1;
        match result {
            SeedResult::FewestDeviations(fewest_deviations) => counts.add(seed, Some(fewest_deviations)),
            SeedResult::Survived(results) => {
                counts.add(seed, None);
                for (deviations, level) in results.0 {
                    counts.survived.add(deviations, level);
                }
            }
            SeedResult::Inconclusive(reason) => {
                counts.inconclusive = Some((counts.inconclusive.map_or(1, |(count, _)| count + 1), reason))
            }
            SeedResult::Unfinished => {}
        }
        Ok(())
    };

    let stop = StopArgs { duration: Some(budget.duration), ..args.stop };
    let batch = stop.to_batch(seeds.clone(), args.jobs, &budget.is_expired);
    let reason = match batch.run(explore_seed, is_failure, on_result)? {
        (BatchEnd::Stopped(StopReason::FailFast), _) => Some(StopReason::FailFast),
        _ => is_timed.then_some(StopReason::For),
    };

    let count = (counted_end - seeds.start).max(1);
    if let Some(reason) = reason.filter(|_| count < counts.total()) {
        let covered = CoveredSeeds::new(loaded.subject(), seeds.clone(), BatchEnd::Stopped(reason), count);
        counts.seeds = covered.seeds.clone();
        // The same seeds may need more than the default budget.
        let budget_option = format!(" --budget {}s", 4 * budget.duration.as_secs().max(15));
        counts.shortened = Some(if is_timed { covered.repeated_with(budget_option) } else { covered });
    }

    let base = args.base_scenario(loaded, &Scenario { seed: seeds.start, ..loaded.scenario.clone() });
    let bounds = bounds.clone();
    let engines = vec![ENGINE];
    let interrupt = &budget.interrupt;
    let scope = ExploreScope { loaded, base, bounds, shard: None, engines, interrupt };
    counts.omissions = left_out::list(&scope, &counts.survived);

    if budget.interrupt.is_set() && budget.is_expired.load(Ordering::Relaxed) {
        Err(Failure::interrupted(format!("interrupted after {} seeds", counts.decided_count)))
    } else {
        Ok(counts)
    }
}

impl SeedCounts {
    fn add(&mut self, seed: u64, fewest_deviations: Option<u32>) {
        self.decided_count += 1;
        self.failed_seeds.extend(fewest_deviations.map(|_| seed));
        match self.groups.binary_search_by_key(&fewest_deviations, |group| group.fewest_deviations) {
            Ok(index) => self.groups[index].count += 1,
            Err(index) => {
                self.groups.insert(index, SeedGroup { fewest_deviations, count: 1, first_seed: seed })
            }
        }
    }

    fn total(&self) -> u64 {
        self.seeds.end - self.seeds.start
    }

    /// Returns fail if the protocol broke with any seed, and otherwise unknown if some seeds have no result.
    pub(super) fn verdict(&self) -> Verdict {
        let failures = self.failed_seeds.len() as u64;
        VerdictCount { runs: self.decided_count, failures, unknown: 0 }.verdict_of(self.total())
    }

    pub(super) fn to_text(
        &self,
        subject: Subject,
        scenario: &Scenario,
        bounds: &Bounds,
        terminal: Terminal,
    ) -> String {
        let kinds: Vec<&str> = bounds.kinds.iter().map(|kind| kind.name()).collect();
        let mut screen = Screen::new(terminal);
        let heading = join_facts([
            scenario.name.clone(),
            scenario.protocol_or_program().to_owned(),
            format_count(scenario.nodes.into(), "node"),
            format!("seeds {}", format_seeds(&self.seeds)),
        ]);

        screen.verdict(self.verdict(), &heading);
        screen.paragraph(
            2,
            &format!("Smallest number of faults ({}) that breaks the protocol:", kinds.join(", ")),
        );

        for SeedGroup { fewest_deviations: fewest, count, first_seed } in &self.groups {
            let label =
                fewest.map_or(format!("none up to {}", self.max_deviations), |fewest| fewest.to_string());
            screen.row(&label, &format!("{} (first: seed {first_seed})", format_count(*count, "seed")));
        }

        if let Some((count, reason)) = self.inconclusive {
            screen.row("unknown", &format!("{}: {reason}", format_count(count, "seed")));
        }

        let unfinished = self.total() - self.decided_count - self.inconclusive.map_or(0, |(count, _)| count);
        if unfinished > 0 {
            let option = self.time_option;
            screen.row("unknown", &format!("{}; give a longer {option}", format_count(unfinished, "seed")));
        }

        if !self.survived.0.is_empty() {
            if terminal.is_verbose() {
                screen.verbatim(&left_out::to_rows(&self.omissions));
            } else {
                screen.row("left out", &left_out::summarize(self.omissions.iter()));
            }
        }

        if let Some(group) = self.groups.iter().find(|group| group.fewest_deviations.is_some()) {
            screen.command("rerun", &command_for_seed(subject, &[], group.first_seed));
        }

        screen.add_rows(self.shortened.iter().flat_map(CoveredSeeds::to_rows));
        screen.finish()
    }

    pub(super) fn to_json(&self) -> String {
        let to_row = |group: &SeedGroup| json!({ "fewest": group.fewest_deviations, "seeds": group.count, "first": group.first_seed });
        let rows: Vec<_> = self.groups.iter().map(to_row).collect();
        let json = json!({
            "format": 1,
            "seeds": format_seeds(&self.seeds),
            "most": self.max_deviations,
            "known": self.decided_count,
            "by_fewest": rows,
            "failed_seeds": self.failed_seeds,
            "left_out": left_out::to_json(&self.omissions),
        });

        let text = format!("{json:#}\n");
        self.shortened.as_ref().map(|covered| extend_json(&text, &covered.to_json())).unwrap_or(text)
    }
}

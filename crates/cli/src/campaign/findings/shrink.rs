//! The search for a smaller failure: keeps it within its budget, checks the smallest scenario and writes it.
//! It prints no result.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rumormill_diagram::selection::Timeline;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_harness::shell::shell_word;
use rumormill_harness::thread_pool::{core_count, run_in_order};
use rumormill_node::base::hash::stable_hash;
use rumormill_node::base::text::file_names::from_os;
use rumormill_node::base::text::format_count;
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_programs::clock::now;
use rumormill_programs::output_files::choose_path_for;
use rumormill_search::Protocol;
use rumormill_search::finding::{Finding, Needs};
use rumormill_search::passing_runs::add_neighbours;
use rumormill_search::shrink::End;
use rumormill_search::shrink::position::SearchPosition;
use rumormill_search::shrink::search::{Search, SearchError, Shrunk};

use super::budget::{Budget, COSTLY_EVENTS, Reserve};
use super::failing_run::{FailingRun, ObservedRun};
use crate::atomic_file;
use crate::campaign::save::{format_new_file, with_identity};
use crate::campaign::scenario_run::ScenarioRun;
use crate::campaign::tracing::record_events;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::commands::{program_path, run_command};
use crate::results::progress::StatusLine;

/// The options `--budget`, `--jobs` and `--resume`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchLimits {
    pub(crate) budget: Budget,
    pub(crate) jobs: Option<usize>,
    pub(crate) start: Option<SearchPosition>,
    /// When the search stops even if it has not used its budget, because it shares that with others.
    pub(crate) stop_at: Option<Instant>,
}

impl SearchLimits {
    pub(crate) fn new(budget: Budget, jobs: Option<usize>) -> SearchLimits {
        SearchLimits { budget, jobs, start: None, stop_at: None }
    }

    /// Returns the time for a search that begins now.
    fn time_left(self) -> Duration {
        let own = self.budget.to_duration().unwrap_or(Duration::MAX);
        self.stop_at.map_or(own, |stop_at| own.min(stop_at.saturating_duration_since(now())))
    }

    /// Returns when the time of a search that begins now is over. A budget of zero only skips the search.
    fn to_deadline(self) -> Option<Instant> {
        if self.budget.is_zero() { None } else { now().checked_add(self.time_left()) }
    }

    pub(super) fn has_time_left(self) -> bool {
        self.stop_at.is_none_or(|stop_at| now() < stop_at)
    }
}

/// The file for the result of a search.
#[derive(Clone, Copy)]
pub(crate) enum Destination<'a> {
    /// The user has named it, so it is replaced.
    Named(&'a Path),
    /// The command has chosen the name, which gets a number if its file has another content.
    Chosen(&'a Path),
}

/// Why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SearchEnd {
    /// No smaller candidate fails for the same reason, and the settings are tested.
    Finished,
    BudgetUsedUp,
    Interrupted,
}

/// The result of a search.
pub(crate) struct ShrinkResult {
    pub(crate) before: ScenarioRun,
    /// The smallest scenario, as it was written. Its summary has the digest and the stories of lost values.
    pub(crate) after: ScenarioRun,
    /// The content of its file.
    pub(crate) json: String,
    /// The events of the smallest run, for its diagram.
    pub(crate) timeline: Timeline,
    /// The judge and the kind of failure, which both runs share.
    pub(crate) fingerprint: String,
    /// The varied settings and the rare paths that the smallest run needs, in words.
    pub(crate) needs: Vec<String>,
    pub(crate) end: SearchEnd,
    /// Number of smaller scenarios that were tried.
    /// If the search has finished, it does not depend on `--jobs`.
    pub(crate) candidates_tried: u64,
    /// The file of the smallest scenario.
    pub(crate) path: PathBuf,
    /// An error if that file could not be written.
    pub(crate) write_result: Result<(), Failure>,
    /// The command that runs the file.
    pub(crate) rerun_command: String,
    /// The options that run the program of the nodes; empty for a built-in protocol.
    pub(crate) program_options: String,
    /// The command that continues the search from the file. `None` if the search has finished.
    pub(crate) continue_command: Option<String>,
}

impl ShrinkResult {
    /// Returns the error with which the command ends, after it has printed the result: the file was not
    /// written, or a signal came.
    pub(crate) fn into_status(self) -> Result<(), Failure> {
        self.write_result?;
        if self.end == SearchEnd::Interrupted {
            let count = self.candidates_tried;
            let text = format!("interrupted after {count} scenarios; the smallest one that fails was kept");
            return Err(Failure::interrupted(text));
        }
        Ok(())
    }
}

/// Shrinks a failing scenario, and writes the result to a file.
///
/// A candidate is rejected if the workload's default protocol in `built_in` fails it too, because it is
/// probably unsolvable.
pub(crate) fn search(
    built_in: &Protocols,
    failing: &mut FailingRun,
    destination: Destination<'_>,
    limits: SearchLimits,
    interrupt: &Interrupt,
) -> Result<ShrinkResult, Failure> {
    let FailingRun { subject, progress, .. } = *failing;
    let protocol = subject.protocol;
    let jobs = limits.jobs.unwrap_or_else(core_count);
    let interrupted = || interrupt.to_failure(", before it was known why the run fails");

    let called_at = now();
    let deadline = limits.to_deadline();
    let mut observed = failing.observe(jobs, interrupt)?.ok_or_else(interrupted)?;
    let mut reserve = Reserve::new(now() - called_at);
    if is_past_deadline() {
        return Err(Failure::interrupted("the time of the hunt is over"));
    }

    // A candidate may have further failures. With the identity, its summary begins with this one.
    observed.explicit.scenario = with_identity(observed.explicit.scenario, &observed.summary);
    let ObservedRun { explicit, summary: before } = &observed;
    let is_unchecked = failing.is_repeatable.is_none();
    let mut is_repeatable = failing.is_repeatable.unwrap_or(true);
    let earlier = failing.found.clone();
    let failing = &explicit.scenario;
    let default = built_in.one_for_each_workload().find(|entry| entry.workload == failing.workload.name);
    let reference = default.map(|entry| (entry.protocol, entry.name));
    let max_time = limits.time_left();
    let max_candidates = if let Budget::Runs(count) = limits.budget { count } else { u64::MAX };
    let started_at = Cell::new(now());
    let status = StatusLine::new(progress);
    let mut keep_going = |smallest: &Scenario| {
        let elapsed = now() - started_at.get();
        status.show(&format!(
            "shrinking: {}, {}, {}; {}s; the budget is {}",
            format_count(smallest.operations.as_ref().map_or(0, Vec::len) as u64, "request"),
            format_count(smallest.faults.len() as u64, "fault"),
            format_count(smallest.members().present_count().into(), "node"),
            elapsed.as_secs(),
            limits.budget
        ));

        let has_time = if subject.program.is_some() {
            elapsed < max_time
        } else {
            reserve.admit_run(stable_hash(smallest), elapsed, max_time)
        };
        has_time && limits.has_time_left() && !interrupt.is_set()
    };

    let search = Search {
        protocol,
        reference,
        is_repeatable,
        jobs,
        max_candidates,
        start: limits.start,
        packet_reader: Some(rumormill_programs::packets::new_reader),
    };

    let mut shrunk = search.run(explicit, before, &mut keep_going);
    if is_unchecked && !is_past_deadline() && matches!(shrunk, Err(SearchError::NotDeterministic(_))) {
        is_repeatable = false;
        started_at.set(now());
        shrunk = Search { is_repeatable, ..search }.run(explicit, before, &mut keep_going);
    }

    status.show("explaining the smallest run");
    let Shrunk { scenario, summary: after, timeline, fingerprint, end, position, candidate_count } =
        shrunk.map_err(|error| to_failure(&error, failing))?;

    let Scenario { name, seed, .. } = failing;
    let about =
        format!("The smallest scenario found that fails like {name} with seed {seed}: {fingerprint}.");
    let described = with_identity(Scenario { about, ..scenario.clone() }, &after);
    let finding = Finding::new(protocol, failing, &described, &after, &earlier);
    let ScenarioFile { scenario: mut smallest, anchors, found } = finding.file.clone();

    let mut timeline = timeline;
    let mut needs = Needs::default();

    // The result is much cheaper to check for determinism than the original.
    let must_repeat = is_unchecked && is_repeatable && after.digest != before.digest;
    let repeat = || {
        if must_repeat {
            // A run that the deadline ends has another digest, so none is pinned.
            is_repeatable = !interrupt.is_set() && protocol.run(&scenario, None, None).digest == after.digest;
        }
    };

    let complete_timeline = || {
        // A long run, which a stopped search may leave, is recorded again near its failure.
        if !timeline.is_complete()
            && let Some(focused) = record_events(protocol, &smallest, &after)
            && !is_past_deadline()
        {
            timeline = focused;
        }
        if !interrupt.is_set() {
            add_neighbours(protocol, &smallest, &after, &mut timeline);
        }
    };

    let list_needs = || {
        let is_too_costly = end == End::Stopped && after.counters.events >= COSTLY_EVENTS;
        let is_late = || is_past_deadline() || deadline.is_some_and(|deadline| now() >= deadline);
        needs = finding.list_needs(end, &|| !is_too_costly && !interrupt.is_set() && !is_late());
    };

    let threads = if subject.program.is_some() { jobs } else { 1 };
    run_side_by_side(threads, vec![Box::new(complete_timeline), Box::new(repeat), Box::new(list_needs)]);
    drop(status);
    if is_repeatable {
        smallest.expect.pin_failure(after.digest.to_string());
    }

    let end = match end {
        End::FixedPoint if needs.is_complete => SearchEnd::Finished,
        End::FixedPoint | End::Stopped if interrupt.is_set() => SearchEnd::Interrupted,
        End::FixedPoint | End::Stopped => SearchEnd::BudgetUsedUp,
    };

    let document = ScenarioFile { scenario: smallest.clone(), anchors, found }.to_concise_document();
    let json = format_new_file(document, subject.to_saved_program().as_ref());
    let path = match destination {
        Destination::Named(path) => path.to_owned(),
        Destination::Chosen(path) => choose_path_for(path, json.as_bytes()),
    };
    let write_result = atomic_file::write(&path, json.as_bytes())
        .map_err(|error| Failure::io(&format!("{}: cannot write the scenario", path.display()), &error));

    let file = shell_word(&from_os(path.as_os_str()));
    Ok(ShrinkResult {
        needs: needs.words,
        json,
        rerun_command: run_command(protocol, &smallest, &file),
        program_options: protocol.arguments().to_owned(),
        continue_command: (end != SearchEnd::Finished)
            .then(|| continue_command(protocol, &file, limits.budget, position)),
        before: ScenarioRun { scenario: failing.clone(), summary: before.clone() },
        after: ScenarioRun { scenario: smallest, summary: after },
        timeline,
        fingerprint,
        end,
        candidates_tried: candidate_count,
        path,
        write_result,
    })
}

/// Does the tasks on up to `jobs` threads.
fn run_side_by_side(jobs: usize, tasks: Vec<Box<dyn FnOnce() + Send + '_>>) {
    let run = |(): &mut (), task: Box<dyn FnOnce() + Send + '_>| {
        task();
        Some(())
    };
    run_in_order(tasks.into_iter(), &mut vec![(); jobs.max(1)], run, ControlFlow::<()>::Continue);
}

/// Returns the command that shrinks a file further, with five times the budget. `file` is quoted for a shell.
fn continue_command(
    protocol: &dyn Protocol,
    file: &str,
    budget: Budget,
    position: Option<SearchPosition>,
) -> String {
    let resume = position.map_or_default(|position| format!(" --resume {position}"));
    let command = format!(
        "{} shrink {file} --budget {}{resume} {}",
        program_path(),
        budget.enlarge(),
        protocol.arguments().trim()
    );
    command.trim_end().to_owned()
}

fn to_failure(error: &SearchError, failing: &Scenario) -> Failure {
    let Scenario { name, seed, .. } = failing;
    match error {
        SearchError::NoFailure => Failure::usage(format!(
            "{name} with seed {seed} does not fail, so there is nothing to shrink; to find a seed that fails, use \
             `{} test ... --seeds 0..1000`, which saves the first failing scenario in failures/",
            program_path()
        )),
        SearchError::Unreadable(error) => {
            Failure::internal(format!("a smaller scenario cannot be read: {error}"))
        }
        SearchError::NotDeterministic([first, second]) if first != second => Failure::internal(format!(
            "the smaller scenario is not deterministic: two runs have the digests {first} and {second}. To find the cause, use \
             `run --check-determinism`"
        )),
        SearchError::NotDeterministic(_) => Failure::internal(
            "the smaller scenario is not deterministic: it failed during the search, but not when it was run again. To find the cause, \
             use `run --check-determinism`",
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_search::protocol::wrapped::wrap;
    use rumormill_search::{of, read};

    use super::*;
    use crate::failure::Exit;
    use crate::results::progress::ProgressOutput;
    use crate::subject::Subject;

    #[test]
    fn an_interrupted_search_keeps_the_smallest_scenario_so_far() {
        let signal = Interrupt::new();
        let tenth_run = signal.clone();
        let runs = AtomicU32::new(0);
        let protocol = Box::leak(Box::new(wrap(of::<Gossip>(), move |scenario, options| {
            if runs.fetch_add(1, Ordering::Relaxed) == 9 {
                tenth_run.flag().store(true, Ordering::Relaxed);
            }
            of::<Gossip>().run_with(scenario, options)
        })));
        let text = include_str!("../../../../../scenarios/lossy-without-repair.json");
        let mut failing = FailingRun::new(
            Subject { protocol, ambient: Default::default(), program: None },
            &read(protocol, "lossy", text).unwrap(),
            ProgressOutput::Silent,
        );

        let limits = SearchLimits::new(Budget::Runs(1_000), Some(1));
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("small.json");
        let result =
            search(&crate::registry::all(), &mut failing, Destination::Named(&path), limits, &signal)
                .unwrap();
        assert!(result.after.request_count() < result.before.request_count() && path.exists());
        assert_eq!(result.end, SearchEnd::Interrupted);
        assert!(result.continue_command.is_some());
        assert_eq!(result.into_status().unwrap_err().exit, Exit::Interrupted);
    }
}

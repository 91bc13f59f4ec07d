//! What every test does with a run that has failed: it saves, confirms, shortens, shrinks and reports it.
//!
//! Runs may be slow, so shrinking may be cut short. A `Test` of nodes or hosts keeps the place at which it
//! has stopped in the target folder, and its next start goes on there. A saved failure without such a note,
//! as in a fresh clone, is never replaced.

use std::path::{Path, PathBuf};

use rumormill_engine::base::text::printable;
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_engine::scenario::traits::{save_for_test, to_failure_folder};
use rumormill_engine::scenario::variation::VariedSetting;
use rumormill_engine::workload::Verdict;
use rumormill_harness::allowance::Allowance;
use rumormill_harness::failure_file::write_at_once;
use rumormill_harness::secret_variables::print_masked_note;
use rumormill_harness::supervision::unreported::UnreportedFailure;
use rumormill_search::finding::Finding;
use rumormill_search::known_failures::KnownFailure;
use rumormill_search::protocol::Protocol;
use rumormill_search::reduction::{FailingRun, Reduction, ReductionStage, StageLimit};
use rumormill_search::shrink::End;

use super::test_failure::{
    FailureMessage, describe_failure_while, explain, format_row, to_safe_title, to_text,
};
use super::unshrunk_file::{UnshrunkFile, remove_saved, to_note_path};

const CUT_SHORT: &str = "shrinking was cut short, so not all of this run may be needed";

/// The limit of a test without a budget.
pub(super) const NO_LIMIT: StageLimit<'static> = &|_| true;

/// Begins to spend the time that a budget leaves for shrinking. The few runs of the cleanup are always made.
pub fn limit_by_budget(allowance: Allowance) -> impl Fn(ReductionStage) -> bool {
    let has_time_left = allowance.limit_shrinking();
    move |stage| stage == ReductionStage::Cleanup || has_time_left()
}

/// A failure that has been saved and reduced, and awaits its report.
pub struct Examination<'a> {
    pub reduction: Reduction<'a>,
    first_file: FirstFile,
    _unreported: Option<UnreportedFailure>,
}

/// The file that the reduced run replaces.
enum FirstFile {
    Unshrunk(UnshrunkFile),
    /// An earlier start of the test has saved it. The file also describes the run that was first found.
    Earlier(PathBuf, FoundRun),
}

/// The report of a failure, and what a search for further ones must know about it.
#[derive(Debug)]
pub struct ReportedFailure {
    pub report: String,
    pub known: KnownFailure,
}

impl<'a> Examination<'a> {
    /// Saves, confirms and reduces a run. Returns `None`, and removes its file, if it does not fail again.
    ///
    /// The file is written before any run, because the test may be stopped, or a run may end the process.
    /// For the same reason a note that begins with the `title` of the test, if any, announces the failure.
    pub fn new(
        protocol: &'a dyn Protocol,
        failing: &FailingRun,
        title: Option<&str>,
        limit: StageLimit<'_>,
    ) -> Option<Examination<'a>> {
        let file = UnshrunkFile::save(protocol, &failing.scenario, &failing.summary);
        let mut reduction = Reduction::confirm(protocol, &failing.scenario, failing.summary.verdict)?;

        let problem = reduction.summary.problems.first().map_or("it misses a bound", |it| &it.text);
        let problem = printable(problem);
        let unreported = keep_unreported(&failing.scenario.name, &problem, &file);
        if let Some(title) = title {
            let rows = file.rows.trim_end();
            print_masked_note(&format!(
                "{title} is shrinking a failure: {problem}\n{rows}, until a smaller run replaces it"
            ));
        }

        reduction.reduce(failing.walk.as_ref(), limit);
        Some(Examination { reduction, first_file: FirstFile::Unshrunk(file), _unreported: Some(unreported) })
    }

    /// Goes on reducing the saved failure of a `Test` with this path and contents.
    /// Returns `None` unless its shrinking was cut short, and it still fails in the same way.
    pub fn resume(
        protocol: &'a dyn Protocol,
        path: &Path,
        file: &ScenarioFile,
        limit: StageLimit<'_>,
    ) -> Option<Examination<'a>> {
        let ScenarioFile { scenario, found, .. } = file;

        // The note has a line with the position, and one with the fingerprint. Either may be empty.
        let note = std::fs::read_to_string(to_note_path(&scenario.name, path)).ok()?;
        let (position, fingerprint) = note.split_once('\n')?;

        let mut reduction = Reduction::confirm(protocol, scenario, Verdict::Fail)?;
        if !fingerprint.is_empty() && reduction.fingerprint()? != fingerprint {
            return None;
        }

        reduction.position = position.parse().ok();
        reduction.reduce(None, limit);
        Some(Examination {
            reduction,
            first_file: FirstFile::Earlier(path.to_owned(), found.clone()),
            _unreported: None,
        })
    }

    /// Returns what a search for further failures must know about this one.
    pub fn to_known(&self) -> KnownFailure {
        KnownFailure::new(&self.reduction)
    }

    /// Returns the file of the run as it was found, for a caller that saves the reduced run later.
    #[cfg(feature = "proptest")]
    pub(super) fn into_unshrunk_file(self) -> Option<UnshrunkFile> {
        match self.first_file {
            FirstFile::Unshrunk(file) => Some(file),
            FirstFile::Earlier(..) => None,
        }
    }

    /// Saves the run of a scenario's test in `failures/`, and returns its message.
    /// `node_type` is the type of the node as a test must write it.
    pub(super) fn describe(self, node_type: &str, limit: StageLimit<'_>) -> FailureMessage {
        let Reduction { protocol, original, smallest, summary, position } = &self.reduction;
        let keep_going = || limit(ReductionStage::Shrinker);
        let message = describe_failure_while(*protocol, node_type, original, smallest, summary, &keep_going);
        match position {
            Some(_) => message.with_row("note", &format!("{CUT_SHORT}. A larger budget gives it more time")),
            None => message,
        }
    }

    /// Saves the run of a `Test` in the folder of that test, and returns its verdict, diagram and files.
    pub fn report(self) -> String {
        let Reduction { protocol, original, smallest, summary, .. } = &self.reduction;
        let found = match &self.first_file {
            FirstFile::Unshrunk(_) => FoundRun::default(),
            FirstFile::Earlier(_, found) => found.clone(),
        };
        let finding = Finding::new(*protocol, original, smallest, summary, &found);
        let text = to_text(&finding.file).with_title(&to_safe_title(smallest, summary));
        let folder = to_failure_folder(smallest, protocol.node_type_name());
        let mut report = explain(*protocol, smallest, summary)
            + &describe_settings(&finding)
            + &save_for_test(&text, &folder);

        let path = text.to_path(&folder);
        let position_row = self.save_position(&path);

        // The larger run is removed only if the smaller one has been written. An unshrunk file removes itself
        // unless it is kept.
        let is_written = path.exists();
        match self.first_file {
            FirstFile::Unshrunk(file) if !is_written => file.keep(),
            FirstFile::Earlier(old, _) if is_written && old.file_name() != path.file_name() => {
                remove_saved(&smallest.name, &old);
                report += "  note    this run was shrunk further, and has replaced its earlier file\n";
            }
            FirstFile::Unshrunk(_) | FirstFile::Earlier(..) => {}
        }
        report + &position_row
    }

    /// Writes the note that says where the shrinking of a saved failure was cut short, and returns a row for
    /// the report. If shrinking has finished, it removes that note, and returns no row.
    fn save_position(&self, saved: &Path) -> String {
        let note_path = to_note_path(&self.reduction.smallest.name, saved);
        let Some(position) = self.reduction.position else {
            _ = std::fs::remove_file(note_path);
            return String::new();
        };

        let note = format!("{position}\n{}", self.reduction.fingerprint().unwrap_or_default());
        match write_at_once(&note_path, note.as_bytes()) {
            Ok(()) => format!("  note    {CUT_SHORT}. It goes on when you run the test again\n"),
            Err(_) => format!("  note    {CUT_SHORT}\n"),
        }
    }
}

/// Returns the rows with the settings that a test has chosen for a failure, and with those that it needs.
fn describe_settings(finding: &Finding<'_>) -> String {
    let scenario = &finding.file.scenario;
    let settings: Vec<_> =
        scenario.protocol.list_varied(scenario.seed).iter().map(VariedSetting::describe).collect();
    if settings.is_empty() {
        return String::new();
    }

    let needs = finding.list_needs(End::FixedPoint, &|| true).words;
    let needs_row = if needs.is_empty() { String::new() } else { format_row("needs", &needs.join(", ")) };
    format_row("with", &settings.join(", ")) + &needs_row
}

/// Makes the report of a stuck handler name this failure and its file, until the result is dropped.
fn keep_unreported(test_name: &str, problem: &str, file: &UnshrunkFile) -> UnreportedFailure {
    UnreportedFailure::keep(format!(
        "\nFAIL  `{}`: {}.\n      This other failure was still being shrunk, so it is saved as it was found.\n\n{}",
        printable(test_name),
        problem.trim_end_matches('.'),
        file.rows
    ))
}

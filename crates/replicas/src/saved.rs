//! The files in which a test of replicas keeps its failures, and their retest.
//!
//! They are not within `failures/`, because they are no scenarios, and only their own test can run them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rumormill_harness::failure_file::FailureFile;
use rumormill_harness::failure_folder::{UnreadableFolder, list_saved_failures};
use rumormill_harness::overflow_checks::{explain_unchecked_overflow, is_overflow};
use serde::{Deserialize, Serialize};

use super::failure::{BrokenRule, FailedSteps, RuleKind, StepKind, list_step_kinds};
use super::runner::Runner;
use super::shrink::REPETITIONS;
use super::step::{Action, Ending, ReplicaStep, StepRow};
use super::subject::Subject;
use super::world::ViewTexts;

const FORMAT: u32 = 1;

/// Asserts that the name of a test can be that of its folder.
#[track_caller]
pub(super) fn assert_folder_name(name: &str) {
    let is_allowed = |c: char| c.is_alphanumeric() || " -_.".contains(c);
    assert!(
        name.starts_with(char::is_alphanumeric) && name.chars().all(is_allowed),
        "{name:?} cannot be the name of a test, because it also names a folder; write one such as \"map\""
    );
}

fn to_folder(subject: &Subject) -> String {
    format!("replica-failures/{}", subject.name)
}

/// The content of a file.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SavedSteps {
    format: u32,
    breaks: RuleKind,
    /// Whether the failure is an arithmetic overflow, which only a build with overflow checks can retest.
    #[serde(default)]
    overflow: bool,
    shrinking: Shrinking,
    /// The kinds of steps without which a retest proves nothing.
    needs: BTreeSet<StepKind>,
    ending: Ending,
    steps: Vec<ReplicaStep>,
}

/// Whether the steps of a file are as few as the shrinker can make them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Shrinking {
    Finished,
    /// The time was over. The next start goes on.
    Unfinished,
    /// The file is written before shrinking begins. If it stays, a smaller run may have crashed the process,
    /// and would do so again.
    Interrupted,
}

/// A file that was written, or at least tried.
pub(super) struct WrittenFile {
    pub(super) path: PathBuf,
    /// The row of a report with its path, or with the reason why it is missing.
    pub(super) rows: String,
}

/// What a saved failure shows today.
pub(super) enum StepsRetest {
    Fixed,
    /// The test no longer has something that the failure needs, as this text says.
    Outdated(String),
    Fails(Box<FailedSteps>),
}

impl SavedSteps {
    pub(super) fn of_failure(failure: &FailedSteps, shrinking: Shrinking) -> SavedSteps {
        let overflow = matches!(&failure.rule, BrokenRule::NoPanic(panic) if is_overflow(&panic.message));
        SavedSteps {
            overflow,
            shrinking,
            ..SavedSteps::new(&failure.rows, failure.ending, failure.rule.kind())
        }
    }

    pub(super) fn of_stuck_run(subject: &Subject, rows: &[StepRow]) -> SavedSteps {
        SavedSteps::new(rows, subject.first_ending(), RuleKind::CallsReturn)
    }

    fn new(rows: &[StepRow], ending: Ending, breaks: RuleKind) -> SavedSteps {
        let mut needs = list_step_kinds(rows);
        needs.retain(|kind| !matches!(kind, StepKind::Edit(_)));
        let steps = rows.iter().map(|row| row.step.clone()).collect();
        SavedSteps {
            format: FORMAT,
            breaks,
            overflow: false,
            shrinking: Shrinking::Unfinished,
            needs,
            ending,
            steps,
        }
    }

    /// Returns whether a smaller run may replace the file: its shrinking is unfinished, and its steps have
    /// just failed as they did then. Any other failure may be that of another bug.
    pub(super) fn is_draft_of(&self, failure: &FailedSteps) -> bool {
        self.shrinking == Shrinking::Unfinished
            && self.breaks == failure.rule.kind()
            && self.steps == failure.to_steps()
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.shrinking == Shrinking::Interrupted
    }

    /// Returns whether the last call of the run has ended the process, by a crash or by not returning.
    pub(super) fn is_fatal(&self) -> bool {
        self.breaks == RuleKind::CallsReturn
    }

    /// Returns whether the test still has the check that this run has failed. Some checks exist only if the
    /// test calls their method, and the others belong to every test.
    fn is_checked_by(&self, subject: &Subject) -> bool {
        match self.breaks {
            RuleKind::Intention => !subject.intentions.is_empty(),
            RuleKind::Meaning => !subject.rules.is_empty(),
            RuleKind::Mirror => !subject.mirrors.is_empty(),
            RuleKind::OldVersion => !subject.old_versions.is_empty(),
            RuleKind::UpdatesEnd => subject.outbox.is_some(),
            RuleKind::SameEdits
            | RuleKind::SteadyView
            | RuleKind::SyncEnds
            | RuleKind::NoPanic
            | RuleKind::CallsReturn => true,
        }
    }

    /// Returns whether the run told its replicas their members, although the test no longer calls `members`.
    fn lacks_members_in(&self, subject: &Subject) -> bool {
        let has_members = self.steps.iter().any(|step| step.does == Action::Join);
        has_members && subject.set_members.is_none()
    }

    /// Writes the file, with one step on each line.
    pub(super) fn save(&self, subject: &Subject) -> WrittenFile {
        let lines: Vec<String> = self.steps.iter().map(to_json).collect();
        let mut fields = vec![
            ("format", to_json(&self.format)),
            ("breaks", to_json(&self.breaks)),
            ("shrinking", to_json(&self.shrinking)),
            ("needs", to_json(&self.needs)),
            ("ending", to_json(&self.ending)),
            ("steps", format!("[\n    {}\n  ]", lines.join(",\n    "))),
        ];
        if self.overflow {
            fields.insert(2, ("overflow", to_json(&true)));
        }
        let fields: Vec<_> = fields.iter().map(|(key, value)| format!("  \"{key}\": {value}")).collect();
        let text =
            FailureFile::new(format!("{{\n{}\n}}\n", fields.join(",\n"))).with_title(self.breaks.to_title());

        let folder = to_folder(subject);
        WrittenFile { path: text.to_path(&folder), rows: text.save_in(&folder, &[]) }
    }

    /// Reads a file. The error says why it is no run of this test.
    pub(super) fn read(subject: &Subject, path: &Path) -> Result<SavedSteps, String> {
        #[derive(Deserialize)]
        struct Header {
            format: u32,
        }

        let text = std::fs::read_to_string(path).map_err(|error| error.to_string())?;
        let text = text.trim_start_matches('\u{feff}');
        let Header { format } = serde_json::from_str(text).map_err(|error| error.to_string())?;
        if format != FORMAT {
            return Err(format!("it has the format {format}, but this version of rumormill reads {FORMAT}"));
        }

        let saved: SavedSteps = serde_json::from_str(text).map_err(|error| error.to_string())?;
        for step in &saved.steps {
            if let Action::Edit { value, .. } = &step.does {
                (subject.edits.parse)(value).map_err(|error| format!("{value} is no edit: {error}"))?;
            }
        }
        Ok(saved)
    }

    /// Runs the steps several times, because the user's code need not be deterministic.
    /// A pass shows a fix only if the test still checks the broken rule, and each run has made every kind of
    /// step that the failure needs.
    pub(super) fn retest(&self, runner: &Runner<'_>) -> StepsRetest {
        let subject = runner.subject;
        let ending = if subject.has_ending(self.ending) { self.ending } else { subject.first_ending() };

        let mut is_tested = self.is_checked_by(subject) && !self.lacks_members_in(subject);
        for _ in 0..REPETITIONS {
            match runner.replay(&self.steps, ending, ViewTexts::Omitted) {
                Ok(passed) => is_tested &= self.needs.is_subset(&list_step_kinds(&passed.rows)),
                Err(failure) => return StepsRetest::Fails(failure),
            }
        }

        if self.overflow && !(subject.has_overflow_checks)() {
            StepsRetest::Outdated(explain_unchecked_overflow())
        } else if is_tested {
            StepsRetest::Fixed
        } else {
            StepsRetest::Outdated("the test no longer has all the steps and checks that it needs".to_owned())
        }
    }
}

fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("steps and their kinds are plain data")
}

/// Returns the saved failures of a test. The error names a folder that cannot be listed.
pub(super) fn list_files(subject: &Subject) -> Result<Vec<PathBuf>, String> {
    let folder = PathBuf::from(to_folder(subject));
    let entries = if folder.exists() { list_saved_failures(&folder) } else { Vec::new() };
    let paths: Result<Vec<_>, _> = entries.into_iter().collect();
    paths.map_err(|UnreadableFolder { path, error }| format!("{}: {error}", path.display()))
}

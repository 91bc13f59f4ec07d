//! The folder in which a hunt stores its result and copies of its failures, and the merging of such folders.

use std::ops::Range;
use std::path::{Path, PathBuf};

use rumormill_engine::workload::Verdict;
use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::file_names::from_os;
use rumormill_programs::output_files::choose_path_for;

use super::save::FOLDER;
use crate::atomic_file;
use crate::failure::Failure;
use crate::results::hunt_result::{Finding, HuntResult, UnknownRun};

/// The file of the result in a folder.
const RESULT: &str = "hunt.json";

fn has_result(folder: &Path) -> bool {
    folder.join(RESULT).exists()
}

/// Returns whether a hunt has used this folder.
/// One that was killed before its first failure has left only the folder for those.
pub(crate) fn is_stored_hunt(folder: &Path) -> bool {
    has_result(folder) || (folder.join(FOLDER).is_dir() && count_entries(folder) == Some(1))
}

fn count_entries(folder: &Path) -> Option<usize> {
    Some(std::fs::read_dir(folder).ok()?.count())
}

/// Creates a folder, so that a hunt does not end without a place for its result.
fn create(folder: &Path) -> Result<(), Failure> {
    let name = folder.display();
    if has_result(folder) {
        return Err(Failure::usage(format!(
            "{name}: this folder has a hunt already; remove it, or choose another --out"
        )));
    }
    std::fs::create_dir_all(folder.join(FOLDER))
        .map_err(|error| Failure::io(&format!("{name}: cannot be created; choose another --out"), &error))
}

/// Creates the folder of a hunt.
/// If the same hunt has left it unfinished, as a job that is requeued does, returns the failures in it.
pub(super) fn reopen(folder: &Path, hunt: &HuntResult) -> Result<Vec<Finding>, Failure> {
    if let Ok(earlier) = read(folder)
        && !earlier.complete
        && earlier.shards == hunt.shards
        && earlier.subject == hunt.subject
        && earlier.system == hunt.system
    {
        return Ok(earlier.failures);
    }

    create(folder)?;
    Ok(Vec::new())
}

/// Returns where a folder has its copy of a saved failure.
pub(super) fn to_copy(folder: &Path, file: &Path) -> PathBuf {
    folder.join(FOLDER).join(file.file_name().unwrap_or_default())
}

/// Writes the result and copies of its failures to a folder. Returns the result with the paths of those.
pub(super) fn store(mut result: HuntResult, folder: &Path) -> Result<HuntResult, Failure> {
    let write = |path: &Path, bytes: &[u8]| {
        atomic_file::write(path, bytes)
            .map_err(|error| Failure::io(&format!("{}: cannot be written", path.display()), &error))
    };

    // Each shard makes the runs of the calibration, and may shrink their failure differently.
    let copy_file = |file: &Path| {
        let copy = to_copy(folder, file);
        // The user may take a file away while the hunt goes on.
        if !file.exists() && copy.exists() {
            return Ok(copy);
        }

        let content = read_file(file)?;
        let copy = choose_path_for(&copy, &content);
        write(&copy, &content).map(|()| copy)
    };

    for finding in &mut result.failures {
        let Some(file) = &finding.file else { continue };
        let copy = copy_file(file)?;
        point_to(finding, copy);
    }

    // In a merged hunt, another shard may have found a failure or have made up for the missing verdicts.
    if result.verdict() != Verdict::Unknown {
        result.unknown_run = None;
    }
    if let Some(run) = &mut result.unknown_run
        && let Some(file) = &run.file
    {
        let copy = copy_file(file)?;
        point_run_to(run, copy);
    }

    write(&folder.join(RESULT), result.to_json().as_bytes())?;
    Ok(result)
}

/// Lets a failure and its commands name a copy of its file.
fn point_to(finding: &mut Finding, copy: PathBuf) {
    let Some(file) = finding.file.replace(copy.clone()) else { return };
    redirect(&mut finding.rerun, "run", &file, &copy);
    if let Some(command) = &mut finding.continue_command {
        redirect(command, "shrink", &file, &copy);
    }
}

/// Like [`point_to`], for a run without a verdict.
fn point_run_to(run: &mut UnknownRun, copy: PathBuf) {
    if let (Some(file), Some(command)) = (&run.file, &mut run.replay) {
        redirect(command, "replay", file, &copy);
    }
    run.file = Some(copy);
}

/// Replaces the file that follows the word `name` in a command.
fn redirect(command: &mut String, name: &str, file: &Path, copy: &Path) {
    let [old, new] = [file, copy].map(|path| format!(" {name} {}", shell_word(&from_os(path.as_os_str()))));
    *command = command.replacen(&old, &new, 1);
}

fn read_file(path: &Path) -> Result<Vec<u8>, Failure> {
    // A device or a pipe may never end.
    if path.exists() && !path.is_file() {
        return Err(Failure::bad_scenario(format!("{}: this is not a file", path.display())));
    }
    std::fs::read(path).map_err(|error| Failure::file(path, &error))
}

/// Reads a stored hunt. The folder may have been moved, so only the names of its files count.
fn read(folder: &Path) -> Result<HuntResult, Failure> {
    let path = folder.join(RESULT);
    let to_failure = |cause| {
        Failure::bad_scenario(format!("{}: this is no result of `hunt --out`: {cause}", path.display()))
    };

    let mut result = HuntResult::from_json(&read_file(&path)?).map_err(to_failure)?;
    for finding in &mut result.failures {
        if let Some(file) = &finding.file {
            point_to(finding, to_copy(folder, file));
        }
    }

    if let Some(run) = &mut result.unknown_run
        && let Some(file) = &run.file
    {
        point_run_to(run, to_copy(folder, file));
    }
    Ok(result)
}

/// Joins the hunts in `parts`, and stores the whole in `target`.
/// The folder of a shard that was killed counts as a missing shard.
pub(crate) fn merge(parts: &[PathBuf], target: &Path) -> Result<HuntResult, Failure> {
    let was_killed = |folder: &&PathBuf| {
        !has_result(folder) && (is_stored_hunt(folder) || count_entries(folder) == Some(0))
    };
    let (killed, stored): (Vec<_>, Vec<_>) = parts.iter().partition(was_killed);

    let mut whole = match stored.first() {
        Some(folder) => read(folder)?,
        None => HuntResult::new(String::new()),
    };

    for folder in stored.iter().skip(1) {
        let part = read(folder)?;
        if let Some(conflict) = find_conflict(&whole, &part) {
            return Err(Failure::usage(format!("{}: this {conflict}; leave it out", folder.display())));
        }
        whole.add(part);
    }

    let absent_count = count_shards(&whole).unwrap_or(0).saturating_sub(whole.shards.len() as u64);
    whole.missing_shards = if whole.shards.is_empty() { killed.len() as u64 } else { absent_count };
    create(target)?;
    store(whole, target)
}

/// Says why a part does not belong to the hunts before it, if it does not.
fn find_conflict(whole: &HuntResult, part: &HuntResult) -> Option<String> {
    let differ = |a: &Option<String>, b: &Option<String>| a.is_some() && b.is_some() && a != b;
    if part.subject != whole.subject || differ(&part.scenario, &whole.scenario) {
        Some("is of another hunt than the folders before it".to_owned())
    } else if differ(&part.system, &whole.system) {
        Some(
            "has run another system file, or other variables or disks, than the folders before it".to_owned(),
        )
    } else if let Some((own, others)) = count_shards(part).zip(count_shards(whole))
        && own != others
    {
        Some(format!("is one of {own} shards, but the folders before it are of {others}"))
    } else if share_seed(part, whole) || part.shards.iter().any(|shard| whole.shards.contains(shard)) {
        Some("repeats seeds of the folders before it".to_owned())
    } else {
        None
    }
}

/// Returns the number of shards into which a hunt was split.
fn count_shards(result: &HuntResult) -> Option<u64> {
    result.shards.first().map(|[_, count]| *count)
}

fn share_seed(a: &HuntResult, b: &HuntResult) -> bool {
    list_seeds(a).any(|a| list_seeds(b).any(|b| a.start.max(b.start) < a.end.min(b.end)))
}

fn list_seeds(result: &HuntResult) -> impl Iterator<Item = Range<u64>> {
    result.seeds.iter().filter_map(|seeds| {
        let (start, end) = seeds.split_once("..")?;
        Some(start.parse().ok()?..end.parse().ok()?)
    })
}

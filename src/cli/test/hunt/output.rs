//! Prints the result of a hunt, stores it in a folder, and merges the folders of shards.

use std::io::Write;
use std::path::{Path, PathBuf};

use crate::atomic_file;
use crate::base::text::file_names::from_os;
use crate::base::text::shell_word;
use crate::campaign::hunt_result::{FORMAT, Finding, HuntResult};
use crate::cli::ci::{Case, Outcome, Suite};
use crate::cli::load::{parse_seeds, read_bytes};
use crate::cli::{CliResult, Failure, append_json_keys, print};
use crate::report::exit_code;
use crate::report::short::{describe_finding, format_hunt};
use crate::report::terminal::{Row, Terminal};

/// The file of the result in a folder. The scenarios of its failures are in the folder [`FAILURES`] beside it.
const RESULT: &str = "hunt.json";
const FAILURES: &str = "failures";

fn to_json(result: &HuntResult) -> Result<String, Failure> {
    let json = serde_json::to_string_pretty(result).map_err(Failure::internal)? + "\n";
    Ok(append_json_keys(
        &json,
        &serde_json::json!({ "verdict": result.verdict(), "version": env!("CARGO_PKG_VERSION") }),
    ))
}

pub(super) fn print_result(
    result: &HuntResult,
    is_json: bool,
    terminal: Terminal,
    cost: &str,
    mut commands: Vec<Row>,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    commands.extend(result.failures.first().map(|finding| Row::command("next", &finding.rerun)));
    let unfinished = result.failures.iter().find_map(|finding| finding.continue_command.as_ref());
    commands.extend(unfinished.map(|command| Row::command("continue", command)));
    print(out, &if is_json { to_json(result)? } else { format_hunt(result, terminal, cost, commands) })
}

/// Adds a case for each different failure, or else one for the hunt.
pub(super) fn add_cases(result: &HuntResult, suite: &mut Suite) {
    for finding in &result.failures {
        let file = finding.file.as_ref().map(|file| from_os(file.as_os_str()));
        let name = file.clone().unwrap_or_else(|| Case::name_seed(finding.seed));
        let details =
            format!("{}\n{}\n  rerun  {}\n", describe_finding(finding), finding.message, finding.rerun);
        let (kind, message) = (finding.kind.clone(), finding.message.clone());
        suite.add(Case { file, kind, message, details, ..Case::new(name, Outcome::Fail) });
    }
    if result.failures.is_empty() {
        let message = result.find_obstacle().unwrap_or_default().to_owned();
        let details = format_hunt(result, Terminal::PIPE, "", Vec::new());
        suite.add(Case {
            kind: message.clone(),
            message,
            details,
            ..Case::new("hunt".to_owned(), result.verdict().into())
        });
    }
}

/// Creates the folder of `--out`, so that a hunt does not end without a place for its result.
pub(super) fn prepare_folder(folder: &Path) -> Result<(), Failure> {
    if is_stored_hunt(folder) {
        return Err(Failure::usage(format!(
            "{}: this folder has a hunt already; remove it, or choose another --out",
            folder.display()
        )));
    }
    let to_failure = |error| {
        Failure::io(&format!("{}: cannot be created; choose another --out", folder.display()), &error)
    };
    std::fs::create_dir_all(folder.join(FAILURES)).map_err(to_failure)
}

pub(in crate::cli) fn is_stored_hunt(folder: &Path) -> bool {
    folder.join(RESULT).exists()
}

/// Writes the result and copies of its failures to a folder. Returns the result with the paths of those.
pub(super) fn store(mut result: HuntResult, folder: &Path) -> Result<HuntResult, Failure> {
    let write = |path: &Path, bytes: &[u8]| {
        atomic_file::write(path, bytes)
            .map_err(|error| Failure::io(&format!("{}: cannot be written", path.display()), &error))
    };
    let mut copies: Vec<PathBuf> = Vec::new();
    for finding in &mut result.failures {
        let Some(file) = &finding.file else { continue };
        let name = file.file_name().unwrap_or_default();
        let mut copy = folder.join(FAILURES).join(name);
        // Each shard makes the runs of the calibration, and may shrink their failure differently.
        if copies.contains(&copy) {
            copy.set_file_name(format!("{}-{}", copies.len() + 1, name.to_string_lossy()));
        }
        write(&copy, &read_bytes(&file.display().to_string(), file)?)?;
        point_to(finding, copy.clone());
        copies.push(copy);
    }
    write(&folder.join(RESULT), to_json(&result)?.as_bytes())?;
    Ok(result)
}

/// Lets a failure and its commands name a copy of its file.
fn point_to(finding: &mut Finding, copy: PathBuf) {
    let Some(file) = finding.file.replace(copy.clone()) else { return };
    let redirect = |command: &mut String, name: &str| {
        let [old, new] =
            [&file, &copy].map(|path| format!(" {name} {}", shell_word(&from_os(path.as_os_str()))));
        *command = command.replacen(&old, &new, 1);
    };
    redirect(&mut finding.rerun, "run");
    finding.continue_command.iter_mut().for_each(|command| redirect(command, "shrink"));
}

/// Returns whether two hunts have run the same seed.
fn share_seed(a: &HuntResult, b: &HuntResult) -> bool {
    let [a, b] =
        [a, b].map(|result| Vec::from_iter(result.seeds.iter().filter_map(|seeds| parse_seeds(seeds).ok())));
    a.iter().any(|a| b.iter().any(|b| a.start < b.end && b.start < a.end))
}

/// Reads a stored hunt. The folder may have been moved, so only the names of its files count.
fn read(folder: &Path) -> Result<HuntResult, Failure> {
    let path = folder.join(RESULT);
    let name = path.display().to_string();
    let result =
        serde_json::from_slice::<HuntResult>(&read_bytes(&name, &path)?).map_err(|error| error.to_string());
    let result = result.and_then(|result| {
        if result.format == FORMAT { Ok(result) } else { Err("another version wrote it".to_owned()) }
    });
    let mut result = result.map_err(|cause| {
        Failure::bad_scenario(format!("{name}: this is no result of `hunt --out`: {cause}"))
    })?;
    for finding in &mut result.failures {
        if let Some(file) = &finding.file {
            point_to(finding, folder.join(FAILURES).join(file.file_name().unwrap_or_default()));
        }
    }
    Ok(result)
}

/// Joins the hunts in `parts`, stores the whole in `target`, and prints it.
pub(in crate::cli) fn merge(
    parts: &[PathBuf],
    target: &Path,
    is_json: bool,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let mut whole = read(&parts[0])?;
    for folder in &parts[1..] {
        let part = read(folder)?;
        let differs = part.subject != whole.subject
            || part.scenario.as_ref().zip(whole.scenario.as_ref()).is_some_and(|(a, b)| a != b);
        let repeats =
            share_seed(&part, &whole) || part.shards.iter().any(|shard| whole.shards.contains(shard));
        if differs || repeats {
            let cause = if differs { "is of another hunt than" } else { "repeats seeds of" };
            return Err(Failure::usage(format!(
                "{}: this {cause} the folders before it; leave it out",
                folder.display()
            )));
        }
        whole.add(part);
    }
    prepare_folder(target)?;
    let count = whole.shards.first().map_or(0, |[_, count]| *count);
    whole.missing_shards = count.saturating_sub(whole.shards.len() as u64);
    let whole = store(whole, target)?;
    print_result(&whole, is_json, terminal, "", Vec::new(), out)?;
    Ok(exit_code(whole.verdict()))
}

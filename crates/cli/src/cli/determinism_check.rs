//! `--check-determinism`: repeats a run in this process and in a new one, and compares all events.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use rumormill_node::base::text::file_names::{from_os, to_os};
use rumormill_node::node::ambient::AmbientKind;

use super::load::LoadedScenario;
use super::run::{NOT_COMPARED, write_temporary_trace};
use super::{Failure, program};
use crate::campaign::difference::{find_first_difference, temp_folder};
use crate::campaign::findings::determinism;
use crate::interrupt::Interrupt;
use crate::report::short::advise_on_rust_node;
use crate::report::terminal::{Screen, Terminal};

/// Exit code if a repeated run differs.
pub(super) const NOT_DETERMINISTIC: u8 = 3;

/// Returns the result of `--check-determinism` if no run differs.
pub(super) fn describe_same_runs(loaded: &LoadedScenario<'_>) -> String {
    let result = "three runs, one of them in a fresh process: every event the same";
    if loaded.scenario.program.is_some() || loaded.subject().ambient == AmbientKind::Virtual {
        return result.to_owned();
    }
    format!("{result}. A read of the real clock shows only if it changes an event")
}

/// Traces the run three times, twice in this process and once in a new one.
/// Returns a description of the first difference, if any.
///
/// With `arguments`, `run` loads the same scenario.
pub(super) fn find_nondeterminism(
    loaded: &LoadedScenario<'_>,
    arguments: &[String],
    interrupt: &Interrupt,
) -> Result<Option<String>, Failure> {
    let folder = temp_folder()?;
    let [first, second, fresh] = ["first", "again", "fresh"].map(|name| folder.path().join(name));
    write_temporary_trace(loaded, &first, interrupt)?;
    write_temporary_trace(loaded, &second, interrupt)?;
    trace_in_subprocess(loaded, arguments, &fresh, interrupt)?;

    let reruns = [(&second, "a second run in the same process"), (&fresh, "a run in a fresh process")];
    for (rerun, label) in reruns {
        if let Some(difference) = find_first_difference([("first run", &first), ("other run", rerun)])? {
            let hint = match loaded.scenario.program {
                Some(_) => determinism::guess_cause(loaded.subject(), &difference),
                None => &advise_on_rust_node(loaded.subject().ambient),
            };

            let number = difference.event_number;
            let text = format!("NOT DETERMINISTIC: event {number} of {label} differs\n{difference}{hint}\n");
            return Ok(Some(text));
        }
    }
    Ok(None)
}

/// Traces the same run in a new process of this program.
fn trace_in_subprocess(
    loaded: &LoadedScenario<'_>,
    arguments: &[String],
    trace: &Path,
    interrupt: &Interrupt,
) -> Result<(), Failure> {
    let program = std::env::current_exe().map_err(|error| Failure::io("this program", &error))?;
    let mut command = Command::new(&program);
    command.arg("run").arg(to_os(&arguments[0])).args(&arguments[1..]);
    let program_options = loaded.subject().options().map_or_default(program::to_words);
    command.arg("--trace").arg(trace).args(program_options.iter().map(|word| to_os(word)));

    let to_failure = |error| Failure::file(&program, &error);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().map_err(to_failure)?;
    while !interrupt.is_set() && child.try_wait().map_err(to_failure)?.is_none() {
        std::thread::sleep(Duration::from_millis(5));
    }

    if interrupt.is_set() {
        // The error is ignored: the signal may already have ended the child, too.
        _ = child.kill();
    }

    let output = child.wait_with_output().map_err(to_failure)?;
    match output.status.code() {
        _ if interrupt.is_set() => Err(interrupt.to_failure(NOT_COMPARED)),
        // These exit codes are verdicts, so the run has completed.
        Some(0..=2) => Ok(()),
        code => Err(Failure::internal(format!(
            "the run in a fresh process failed with exit code {code:?}: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ))),
    }
}

/// Like [`find_nondeterminism`], for a scenario that has no file.
pub(super) fn find_nondeterminism_of_options(
    loaded: &LoadedScenario<'_>,
    interrupt: &Interrupt,
) -> Result<Option<String>, Failure> {
    let folder = temp_folder()?;
    let path = folder.path().join("scenario.json");
    std::fs::write(&path, loaded.document.root().json()).map_err(|error| Failure::file(&path, &error))?;
    find_nondeterminism(loaded, &[from_os(path.as_os_str())], interrupt)
}

pub(super) fn format_difference(difference: &str, rerun: &str, terminal: Terminal) -> String {
    let mut screen = Screen::new(terminal);
    screen.verbatim(difference);
    screen.blank();
    screen.command("rerun", rerun);
    screen.finish()
}

pub(super) fn format_difference_as_json(difference: &str) -> String {
    format!("{:#}\n", serde_json::json!({ "deterministic": false, "difference": difference }))
}

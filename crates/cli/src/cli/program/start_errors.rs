//! Says why a program cannot be started, and what to do about it.

use std::fmt::Display;
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;

use rumormill_programs::process::StartError;
use rustix::io::Errno;

use super::ProgramSyntax;
use crate::cli::{Exit, Failure, shell_word};

/// Follows the reason why a solution of an exercise cannot run in virtual time.
pub(in crate::cli) const REAL_TIME_HINT: &str = "For `exercise`, the option for real time is --real-time";

impl ProgramSyntax {
    pub(super) fn format_program(self, program: impl Display) -> String {
        match self {
            ProgramSyntax::BinOption => format!("--bin {program}"),
            ProgramSyntax::Positional => program.to_string(),
        }
    }

    fn format_command(self, program: impl Display, arguments: impl Display) -> String {
        match self {
            ProgramSyntax::BinOption => format!("--bin {program} -- {arguments}"),
            ProgramSyntax::Positional => format!("{program} {arguments}"),
        }
    }
}

/// Returns the error for a program whose first process in virtual time has failed.
pub(super) fn start_failure(syntax: ProgramSyntax, path: &Path, error: StartError) -> Failure {
    let option = if syntax == ProgramSyntax::BinOption { "--virtual: " } else { "" };
    let failure = |exit, reason| Failure { exit, text: format!("{option}{} {reason}", path.display()) };
    match error {
        StartError::NotStarted(error) => spawn_failure(syntax, path, &error),
        // A program that exits at startup is a failing node, not a usage error.
        // Runs in real time treat it in the same way.
        StartError::Exited { text: reason, .. } => {
            let advice = advise_on_bin(syntax, path)
                .map(|advice| format!("\n  help: it ran as a shell script{advice}"));
            failure(Exit::NodeFails, reason + &advice.unwrap_or_default())
        }
        StartError::Unready(reason) if syntax == ProgramSyntax::Positional => {
            failure(Exit::Usage, format!("{reason}\n{REAL_TIME_HINT}"))
        }
        StartError::Unready(reason) => failure(Exit::Usage, reason),
    }
}

/// Returns an error if `path` names a folder, or a script whose shebang line ends with CRLF.
/// `option` is its origin, with the value.
pub(super) fn check_program(option: &str, path: &Path) -> Result<(), Failure> {
    find_program_problem(path).map_or(Ok(()), |text| Err(Failure::usage(format!("{option}: {text}"))))
}

pub(super) fn find_program_problem(path: &Path) -> Option<&'static str> {
    if path.is_dir() {
        return Some("is a folder; name the program in it");
    }
    let first_bytes = read_first_bytes(path);
    let line = first_bytes.split(|byte| *byte == b'\n').next()?;
    (line.starts_with(b"#!") && line.ends_with(b"\r")).then_some(
        "its lines end as on Windows, so the system looks for an interpreter whose name ends with a carriage return; save the file with Unix \
         line ends, for example with dos2unix",
    )
}

/// Returns the first bytes of a file, or an empty vector if the file cannot be read.
fn read_first_bytes(path: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    // Errors are ignored: the system reports them when the program is started.
    _ = std::fs::File::open(path).and_then(|file| file.take(256).read_to_end(&mut bytes));
    bytes
}

/// Returns advice after a semicolon if the program is a script without `#!`.
fn advise_on_bin(syntax: ProgramSyntax, path: &Path) -> Option<String> {
    rumormill_programs::process::scripts::advise_on_script(path, |interpreter, script| {
        syntax.format_command(interpreter, script)
    })
}

/// Returns the error for a program that cannot be started, with advice.
pub(in crate::cli) fn spawn_failure(syntax: ProgramSyntax, path: &Path, error: &io::Error) -> Failure {
    let named = syntax.format_program(path.display());
    let is_errno = |errno: Errno| error.raw_os_error() == Some(errno.raw_os_error());
    let is_shortage = [Errno::AGAIN, Errno::NOMEM, Errno::MFILE, Errno::NFILE].into_iter().any(is_errno);
    if let Some(advice) = advise_on_bin(syntax, path).filter(|_| !is_shortage) {
        return Failure::io(&format!("{named}: cannot be started{advice}"), error);
    }

    let hint = match error.kind() {
        ErrorKind::NotFound if path.components().count() == 1 && path.exists() => {
            let name = path.display();
            let here = syntax.format_program(format_args!("./{name}"));
            let text = format!("there is no program `{name}` on the PATH\n  help: for the file in this folder: {here}");
            return Failure { exit: Exit::Io, text };
        }
        ErrorKind::NotFound if path.exists() && read_first_bytes(path).starts_with(b"\x7fELF") => {
            "; its loader is not installed: it was built for another system (`file` names the loader)".to_owned()
        }
        ErrorKind::NotFound if path.exists() => {
            "; the interpreter named in its first line, after #!, does not exist".to_owned()
        }
        ErrorKind::NotFound => match path.to_string_lossy().split_once(' ') {
            Some((program, arguments)) => {
                let command = syntax.format_command(shell_word(program), arguments);
                let place = if syntax == ProgramSyntax::BinOption { "after --" } else { "as separate words" };
                format!("; there is no such program. Write its arguments {place}: `{command}`")
            }
            None => "; there is no such program".to_owned(),
        },
        ErrorKind::PermissionDenied => "; make it executable, for example with chmod +x".to_owned(),
        _ if is_errno(Errno::NOEXEC) => {
            "; it is not a program for this machine. If it is a script, its first line must be #! and the interpreter".to_owned()
        }
        _ if is_errno(Errno::AGAIN) || is_errno(Errno::NOMEM) => {
            "; the system has no more processes, threads or memory: raise the limits (ulimit -a), or run fewer nodes"
                .to_owned()
        }
        _ if is_errno(Errno::MFILE) || is_errno(Errno::NFILE) => {
            "; too many files are open: raise the limit (ulimit -n), or run fewer nodes".to_owned()
        }
        _ => String::new(),
    };

    Failure::io(&format!("{named}: cannot be started{hint}"), error)
}

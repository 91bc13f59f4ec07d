//! The options `--bin` and `--virtual` of all commands that run a scenario: a program replaces the protocol, in virtual time.

use std::borrow::Cow;
use std::ffi::OsString;
#[cfg(unix)]
use std::io::{self, ErrorKind, Read as _};
#[cfg(unix)]
use std::path::{Path, PathBuf};
#[cfg(unix)]
use std::sync::OnceLock;

use rumormill_core::internal::SavedProgram;
#[cfg(unix)]
use rustix::io::Errno;

#[cfg(unix)]
use super::Exit;
#[cfg(unix)]
use super::variable_options::EnvironmentArgs;
use super::{Failure, shell_word, shell_words};
#[cfg(unix)]
use crate::base::text::file_names::{from_os, to_os, to_path};
#[cfg(unix)]
use crate::base::time::Time;
#[cfg(unix)]
use crate::process::{Guard, Launch, Logs, Program, ProgramPool, SHELL, StartError, Wire};
use crate::registry::Protocols;
use crate::run::Summary;
use crate::scenario::Date;

#[cfg(unix)]
mod disk;
#[cfg(unix)]
mod servers;

#[derive(Clone, Default, clap::Args)]
#[cfg(unix)]
pub(super) struct ExternalProgramArgs {
    /// Run this program as every node instead of the scenario's protocol. This needs --virtual. Arguments for the program come
    /// after --.
    #[arg(long, value_name = "PROGRAM", requires = "in_virtual_time", help_heading = super::PROGRAM)]
    bin: Option<PathBuf>,
    /// Run the program in virtual time, which is fast and deterministic. On x86-64 Linux this works with any program. Elsewhere the
    /// program must use one of the libraries in contrib/nodes.
    #[arg(id = "virtual", long = "virtual", requires = "bin", help_heading = super::PROGRAM)]
    in_virtual_time: bool,
    #[command(flatten)]
    sockets: MachineArgs,
    /// Arguments for --bin PROGRAM, or for --client.
    #[arg(last = true, value_name = "ARGUMENTS", requires = "bin", help_heading = super::PROGRAM)]
    args: Vec<String>,
}

// The options for the simulated machine of a node. A doc comment here would become the text of a command.
#[derive(Clone, Debug, Default, clap::Args)]
#[cfg(unix)]
pub(super) struct MachineArgs {
    /// Send the program's UDP and TCP packets through the simulated network. Node n3 has the host name n3 and the address 10.0.3.1.
    /// This needs --virtual, on x86-64 Linux.
    #[arg(long = "sockets", requires = "in_virtual_time", help_heading = super::PROGRAM)]
    are_simulated: bool,
    #[command(flatten)]
    pub(super) disk: disk::DiskArgs,
    /// The date at which the program's clocks begin, in UTC, such as 2030-05-17 or 2030-05-17T08:30:00Z (default: `start_date` of the
    /// scenario; else 2037-01-01, or with --sockets the coming midnight, so that certificates are valid). This needs --virtual.
    #[arg(long, value_name = "DATE", requires = "in_virtual_time", help_heading = super::PROGRAM)]
    start_date: Option<Date>,
    #[command(flatten)]
    pub(super) servers: servers::ServerArgs,
    #[command(flatten)]
    environment: EnvironmentArgs,
    /// Whether the runs are stored. They are continued, merged and compared on other days, so their date must not depend on the day.
    #[arg(skip)]
    are_runs_stored: bool,
}

#[cfg(unix)]
impl MachineArgs {
    /// Returns the options together with those that `--client` implies.
    pub(super) fn with_implied(&self) -> MachineArgs {
        if !self.servers.has_client() {
            return self.clone();
        }
        MachineArgs { are_simulated: true, disk: self.disk.switched_on(), ..self.clone() }
    }
}

/// No options: programs can only be run on Unix.
#[derive(Default, clap::Args)]
#[cfg(not(unix))]
pub(super) struct ExternalProgramArgs {}

#[cfg(not(unix))]
impl ExternalProgramArgs {
    pub(super) fn apply_to<'a>(&self, protocols: &'a Protocols) -> Result<Cow<'a, Protocols>, Failure> {
        Ok(Cow::Borrowed(protocols))
    }

    pub(super) fn storing_runs_in(&self, _folder: Option<&std::path::Path>) -> ExternalProgramArgs {
        ExternalProgramArgs {}
    }

    pub(super) fn to_command_line(&self) -> Vec<OsString> {
        Vec::new()
    }
}

#[cfg(unix)]
impl ExternalProgramArgs {
    /// Returns the registry of protocols. With `--bin`, the program replaces each protocol.
    pub(super) fn apply_to<'a>(&self, protocols: &'a Protocols) -> Result<Cow<'a, Protocols>, Failure> {
        self.sockets.with_implied().disk.reject_without_disk()?;
        if self.bin.is_none() && !self.sockets.servers.has_client() {
            return Ok(Cow::Borrowed(protocols));
        }
        let (path, args) = (self.bin.clone().unwrap_or_default(), self.args.clone());
        check_program(&path)?;
        let program =
            Program { path, args, logs: Logs::Nowhere, guard: Guard::ThisProgram, wire: Wire::default() };
        replace_protocols(protocols, program, self.sockets.clone()).map(Cow::Owned)
    }

    /// Returns the options for a command that stores its runs in `folder`, if there is one.
    pub(super) fn storing_runs_in(&self, folder: Option<&Path>) -> ExternalProgramArgs {
        let sockets = MachineArgs { are_runs_stored: folder.is_some(), ..self.sockets.clone() };
        ExternalProgramArgs { sockets, ..self.clone() }
    }

    /// Returns the arguments that pass these options to another process.
    pub(super) fn to_command_line(&self) -> Vec<OsString> {
        let mut words: Vec<OsString> = match &self.bin {
            Some(path) => vec!["--bin".into(), path.into(), "--virtual".into()],
            None => self
                .sockets
                .servers
                .list()
                .map(|(option, command)| format!("{option}={command}").into())
                .collect(),
        };
        if words.is_empty() {
            return words;
        }
        words.extend(self.sockets.are_simulated.then(|| "--sockets".into()));
        words.extend(
            self.sockets
                .with_implied()
                .disk
                .to_saved()
                .iter()
                .flat_map(|disk| disk.to_words())
                .map(|word| to_os(&word)),
        );
        words.extend(self.sockets.environment.to_command_line());
        words.push("--".into());
        words.extend(self.args.iter().map(|word| to_os(word)));
        words
    }
}

/// Starts `program` in virtual time, and returns a registry in which it replaces every protocol. With `--client`, only the
/// arguments of `program` count.
#[cfg(unix)]
pub(super) fn replace_protocols(
    protocols: &Protocols,
    program: Program,
    sockets: MachineArgs,
) -> Result<Protocols, Failure> {
    let mut options = SavedProgram::new(from_os(program.path.as_os_str()));
    (options.sockets, options.arguments) = (sockets.are_simulated, program.args.clone());
    sockets.servers.save_to(&mut options);
    let commands = sockets.servers.to_commands(&program.args)?;
    let sockets = sockets.with_implied();
    let program = if commands.is_some() {
        Program { path: SHELL.into(), args: Vec::new(), ..program }
    } else {
        program
    };
    let path = program.path.clone();
    let disk = sockets.disk.to_options()?;
    options.disk = sockets.disk.to_saved();
    sockets.environment.install(&mut options)?;
    let launch = if sockets.are_simulated { Launch::WithSockets } else { Launch::Plain };
    let failure = |exit, reason| Failure { exit, text: format!("--virtual: {} {reason}", path.display()) };
    let choice = match sockets.start_date {
        Some(date) => Some(StartDate::Given(date)),
        None => {
            (sockets.are_simulated && !sockets.are_runs_stored).then(|| StartDate::Default(coming_midnight()))
        }
    };
    let probe_date = choice.map_or(Date::DEFAULT, |(StartDate::Given(date) | StartDate::Default(date))| date);
    _ = START_DATE.set(choice);
    let start_pool = |options: &SavedProgram| {
        let arguments = format!(" {}", format_options(options));
        ProgramPool::start(program.clone(), arguments, launch, disk.clone(), probe_date).map_err(|error| {
            match error {
                StartError::NotStarted(error) => spawn_failure(&path, &error),
                // A program that exits at startup is a failing node, not a usage error. Runs in real time treat it in the same way.
                StartError::Exited(reason) => {
                    let advice = advise_on_bin(&path)
                        .map(|advice| format!("\n  help: it ran as a shell script{advice}"));
                    failure(Exit::NodeFails, reason + &advice.unwrap_or_default())
                }
                StartError::Unready(reason) => failure(Exit::Usage, reason),
            }
        })
    };
    let mut pool = start_pool(&options)?;
    if pool.adopt_unbuffered_python(launch) {
        super::print_note("this program does not flush stdout, so it runs with --env PYTHONUNBUFFERED=1");
        options.env.push("PYTHONUNBUFFERED=1".to_owned());
        pool = start_pool(&options)?;
    }
    let pool = match commands {
        Some(commands) => pool.with_commands(commands),
        None => pool,
    };
    // Leaked, since `Protocols` needs a `'static` reference. There is one program per process.
    let pool: &ProgramPool = Box::leak(Box::new(pool));
    _ = VIRTUAL_PROGRAM.set((options, pool));
    Ok(protocols.clone().with_program(pool))
}

/// The date at which the command line lets the clocks of its program begin.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(unix), expect(dead_code, reason = "programs can only be run on Unix"))]
pub(super) enum StartDate {
    /// The value of `--start-date`.
    Given(Date),
    /// The date for a scenario that has none.
    Default(Date),
}

static START_DATE: std::sync::OnceLock<Option<StartDate>> = std::sync::OnceLock::new();

pub(super) fn start_date() -> Option<StartDate> {
    *START_DATE.get()?
}

/// Returns the first instant that is the same all day, and at which a certificate of today is valid.
#[cfg(unix)]
#[expect(
    clippy::disallowed_methods,
    reason = "the date is written into the scenario, so that the run can be repeated"
)]
fn coming_midnight() -> Date {
    let since_1970 = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    Date::midnight_after(since_1970.unwrap_or_default().as_secs())
}

/// The options and the processes of the program that runs in virtual time.
#[cfg(unix)]
static VIRTUAL_PROGRAM: OnceLock<(SavedProgram, &ProgramPool)> = OnceLock::new();

/// Returns the program that this command runs in virtual time, if any.
pub(super) fn in_virtual_time() -> Option<&'static SavedProgram> {
    #[cfg(unix)]
    return VIRTUAL_PROGRAM.get().map(|(options, _)| options);
    #[cfg(not(unix))]
    return None;
}

/// Returns the options that run a program in virtual time, quoted for a shell: `--bin ./node.py --virtual`.
pub(super) fn format_options(program: &SavedProgram) -> String {
    let SavedProgram { server, ready, setup, client, .. } = program;
    let commands = [("--server", server), ("--ready", ready), ("--setup", setup), ("--client", client)];
    let commands = commands
        .iter()
        .filter_map(|(option, command)| Some(format!("{option} {}", shell_word(command.as_ref()?))));
    let mut options = match client {
        Some(_) => commands.collect::<Vec<_>>().join(" "),
        None => format!("--bin {} --virtual", shell_word(&program.bin)),
    };
    if program.sockets {
        options += " --sockets";
    }
    if let Some(disk) = &program.disk {
        for word in disk.to_words().iter().filter(|word| client.is_none() || *word != "--disk") {
            options += &format!(" {}", shell_word(word));
        }
    }
    if program.clean_env {
        options += " --clean-env";
    }
    for variable in &program.env {
        options += &format!(" --env {}", shell_word(variable));
    }
    if !program.arguments.is_empty() {
        options += &format!(" -- {}", shell_words(&program.arguments));
    }
    options
}

/// Returns whether a run has warned that the system forbids a call that makes runs repeatable.
pub(super) fn is_restricted() -> bool {
    #[cfg(unix)]
    return VIRTUAL_PROGRAM.get().is_some_and(|(_, pool)| pool.is_restricted());
    #[cfg(not(unix))]
    return false;
}

/// Returns an error if the system could not carry out a run of programs, for example for lack of processes, files or memory.
pub(super) fn resource_failure() -> Option<Failure> {
    #[cfg(unix)]
    return VIRTUAL_PROGRAM.get().and_then(|(options, pool)| {
        let error = pool.resource_error()?;
        Some(match error.raw_os_error() {
            Some(_) => spawn_failure(&to_path(options.client.as_ref().unwrap_or(&options.bin)), error),
            None => Failure { exit: Exit::Io, text: error.to_string() },
        })
    });
    #[cfg(not(unix))]
    return None;
}

/// Returns an error with the logs if the servers of a run did not start. Nothing was tested, so there is nothing to save or to shrink.
pub(super) fn require_start(summary: &Summary) -> Result<(), Failure> {
    #[cfg(unix)]
    if let Some(problem) = summary.problems.first().filter(|_| summary.ended == Time::ZERO)
        && crate::process::is_start_failure(problem)
    {
        let mut text = problem.text.clone();
        for quote in &summary.programs.quotes {
            text += &format!("\n{}:\n  {}", quote.heading, quote.lines.join("\n  "));
        }
        return Err(Failure { exit: Exit::NodeFails, text });
    }
    #[cfg(not(unix))]
    let _ = summary;
    Ok(())
}

/// Returns an error if the path names a folder, or a script whose shebang line ends with CRLF.
#[cfg(unix)]
pub(super) fn check_program(path: &Path) -> Result<(), Failure> {
    // A name without a folder is not checked, because the system looks it up in PATH.
    let problem = if path.components().count() > 1 { find_program_problem(path) } else { None };
    problem.map_or(Ok(()), |text| Err(Failure::usage(format!("--bin {}: {text}", path.display()))))
}

#[cfg(unix)]
fn find_program_problem(path: &Path) -> Option<&'static str> {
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
#[cfg(unix)]
fn read_first_bytes(path: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    // Errors are ignored: the system reports them when the program is started.
    _ = std::fs::File::open(path).and_then(|file| file.take(256).read_to_end(&mut bytes));
    bytes
}

/// Returns advice after a semicolon if the program of `--bin` is a script without `#!`.
#[cfg(unix)]
fn advise_on_bin(path: &Path) -> Option<String> {
    crate::process::scripts::advise_on_script(path, |interpreter, script| {
        format!("--bin {interpreter} -- {script}")
    })
}

/// Returns the error for a program that cannot be started, with advice.
#[cfg(unix)]
pub(super) fn spawn_failure(path: &Path, error: &io::Error) -> Failure {
    let is_errno = |errno: Errno| error.raw_os_error() == Some(errno.raw_os_error());
    let is_shortage = [Errno::AGAIN, Errno::NOMEM, Errno::MFILE, Errno::NFILE].into_iter().any(is_errno);
    if let Some(advice) = advise_on_bin(path).filter(|_| !is_shortage) {
        return Failure::io(&format!("--bin {}: cannot be started{advice}", path.display()), error);
    }
    let hint = match error.kind() {
        ErrorKind::NotFound if path.components().count() == 1 && path.exists() => {
            let name = path.display();
            let text = format!("there is no program `{name}` on the PATH\n  help: for the file in this folder: --bin ./{name}");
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
                let program = shell_word(program);
                format!("; there is no such program. Write its arguments after --: `--bin {program} -- {arguments}`")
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
    Failure::io(&format!("--bin {}: cannot be started{hint}", path.display()), error)
}

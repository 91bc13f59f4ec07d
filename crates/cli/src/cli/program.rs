//! The options that put programs of the user in place of the protocol: `--system`, `--bin`, `--server`,
//! `--client` and those for their machines.
//!
//! They are declared here for all commands.
//! A [`SavedProgram`] is their value in a file, and [`to_words`] prints it back as options.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use clap::builder::Resettable;
use rumormill_engine::scenario::Date;
use rumormill_engine::scenario::saved_program::{SavedDisk, SavedProgram};
use rumormill_node::base::text::file_names::from_os;
use rumormill_programs::cancellation::{self, Shortage};
use rumormill_programs::deployment::{Deployment, FILE_NAME};

use super::program_support::{self, CAN_RUN_PROGRAMS};
use super::system_file::HERE;
use super::{Exit, Failure, PROGRAM, shell_words};
use crate::registry::Protocols;
use crate::report::commands::to_public_option;

mod disk;
mod environment;
mod saved_settings;
#[cfg(all(unix, feature = "programs"))]
mod start;
#[cfg(all(unix, feature = "programs"))]
pub(super) mod start_errors;

use disk::DiskArgs;
pub(super) use disk::read_size;
use environment::EnvironmentArgs;
pub(super) use saved_settings::{SavedSettings, list_missing_options, without_unknown_values};

/// How a command line names a program. Errors and their advice use the same form.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg(all(unix, feature = "programs"))]
pub(super) enum ProgramSyntax {
    /// `--bin PROGRAM -- ARGUMENTS`
    #[default]
    BinOption,
    /// `PROGRAM ARGUMENTS`
    Positional,
}

// A doc comment here would become the text of a command.
// Options that require "in_virtual_time" accept --system, --virtual or --client.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(group = clap::ArgGroup::new("in_virtual_time").args(["system", "virtual", "client"]).multiple(true))]
pub(super) struct ExternalProgramArgs {
    /// The file that describes your servers, clients and checks (default: ./rumormill.toml). The default is
    /// not used if an option or the scenario names something else to test, such as --bin or a built-in
    /// protocol.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["bin", "virtual", "server", "ready", "setup", "client"], help_heading = PROGRAM)]
    pub(super) system: Option<PathBuf>,
    /// Run this program as every node instead of the scenario's protocol. This needs --virtual.
    /// Arguments for the program come after --.
    #[arg(long, value_name = "PROGRAM", requires = "in_virtual_time", help_heading = PROGRAM)]
    pub(super) bin: Option<PathBuf>,
    #[cfg(all(unix, feature = "programs"))]
    #[arg(skip)]
    pub(super) syntax: ProgramSyntax,
    /// Run the program in virtual time, which is fast and deterministic. On x86-64 Linux this works with any
    /// program. Elsewhere the program must use one of the libraries in examples/contrib/nodes.
    #[arg(id = "virtual", long = "virtual", requires = "bin", help_heading = PROGRAM)]
    is_virtual: bool,
    /// Send the program's UDP and TCP packets through the simulated network.
    /// Node n3 has the host name n3 and the address 10.0.3.1. This needs --virtual, on x86-64 Linux.
    #[arg(long, requires = "in_virtual_time", help_heading = PROGRAM)]
    pub(super) sockets: bool,
    #[command(flatten)]
    pub(super) disk: DiskArgs,
    /// Let the program change your real files. Without it, each node of a traced program changes only its own
    /// copies, which end with the run. With --disk, this applies to absolute paths. This needs --virtual.
    #[arg(long, requires = "in_virtual_time", conflicts_with = "system", help_heading = PROGRAM)]
    real_files: bool,
    /// The date at which the program's clocks begin, in UTC, such as 2030-05-17 or 2030-05-17T08:30:00Z.
    /// Unless the scenario sets `start_date`, it is 2037-01-01. With --sockets it is the coming midnight, so
    /// that today's certificates are valid. This needs --virtual, or a node in Rust that sets `AMBIENT`,
    /// whose default is 2026-01-01.
    #[arg(long, value_name = "DATE", help_heading = PROGRAM)]
    pub(super) start_date: Option<Date>,
    /// Run this shell command as a server on every node. It speaks its own protocol, and its output is its
    /// log. Variables such as RUMORMILL_NODE tell it which node it is (docs/reference/system-file.md). This
    /// needs --client, and implies --virtual --sockets --disk.
    #[arg(long, value_name = "COMMAND", value_parser = parse_command, requires = "client", conflicts_with = "bin", help_heading = PROGRAM)]
    pub(super) server: Option<String>,
    /// Repeat this shell command on each node until it succeeds.
    /// Requests and faults begin after that (default: 1 s after every server listens on a port).
    #[arg(long, value_name = "COMMAND", value_parser = parse_command, requires = "server", conflicts_with = "bin", help_heading = PROGRAM)]
    ready: Option<String>,
    /// Run this shell command once on the first node when all are ready, for example to create a table.
    #[arg(long, value_name = "COMMAND", value_parser = parse_command, requires = "client", conflicts_with = "bin", help_heading = PROGRAM)]
    setup: Option<String>,
    /// Run this shell command as each client of --server. It reads one request on each line, and prints one
    /// response. With the workload command it runs once, and its exit status decides. Without --server the
    /// clients run on the nodes, and share their disks.
    #[arg(long, value_name = "COMMAND", value_parser = parse_command, conflicts_with = "bin", help_heading = PROGRAM)]
    pub(super) client: Option<String>,
    #[command(flatten)]
    environment: EnvironmentArgs,
    /// Arguments for --bin PROGRAM, or for --client.
    #[arg(last = true, value_name = "ARGUMENTS", requires = "bin", help_heading = PROGRAM)]
    pub(super) args: Vec<String>,
    /// Whether the runs are stored.
    /// They are continued, merged and compared on other days, so their date must not depend on the day.
    #[arg(skip)]
    are_runs_stored: bool,
}

fn parse_command(text: &str) -> Result<String, String> {
    if text.trim().is_empty() { Err("the command is empty".to_owned()) } else { Ok(text.to_owned()) }
}

impl ExternalProgramArgs {
    /// Changes an option for a command that also runs programs in real time, and has no other positional
    /// arguments. For `mut_args`.
    pub(super) fn allow_real_time(arg: clap::Arg) -> clap::Arg {
        match arg.get_id().as_str() {
            "bin" => arg.requires(Resettable::Reset).conflicts_with("protocol").help(
                "Run this program as every node, in real time or, with --virtual, in virtual time. Arguments for the program come \
                 last; those that look like options must come after --",
            ),
            "virtual" => arg.help(
                "Run the program in virtual time. This is fast and deterministic, so that a failure can be repeated and shrunk. On \
                 x86-64 Linux it works with any program. Elsewhere the program must use one of the libraries in examples/contrib/nodes",
            ),
            "system" => arg.conflicts_with_all(["protocol", "node_count", "nodes"]),
            "args" => arg.requires(Resettable::Reset).last(false),
            _ => arg,
        }
    }

    /// Returns whether the nodes are programs, in real or in virtual time.
    pub(super) fn is_given(&self) -> bool {
        self.bin.is_some() || self.has_client()
    }

    pub(super) fn has_client(&self) -> bool {
        self.client.is_some() || self.system.is_some()
    }

    pub(super) fn is_real_time(&self) -> bool {
        self.bin.is_some() && !self.is_virtual
    }

    pub(super) fn has_disks(&self) -> bool {
        self.disk.has_model() || self.has_client()
    }

    /// Returns the path of `--bin`, or an empty one.
    pub(super) fn path(&self) -> &Path {
        self.bin.as_deref().unwrap_or(Path::new(""))
    }

    /// Returns the options for a command that stores its runs in `folder`, if there is one.
    pub(super) fn storing_runs_in(&self, folder: Option<&Path>) -> ExternalProgramArgs {
        ExternalProgramArgs { are_runs_stored: folder.is_some(), ..self.clone() }
    }

    /// Returns the registry of protocols.
    /// If the nodes are programs in virtual time, starts them, and lets them replace each protocol.
    pub(super) fn apply_to<'a>(&self, protocols: &'a Protocols) -> Result<Cow<'a, Protocols>, Failure> {
        if self.is_given() && !CAN_RUN_PROGRAMS {
            return Err(program_support::reject(self.name_source()));
        }

        self.reject_unused_disk_options()?;
        if self.is_real_time() && self.start_date.is_some() {
            return Err(Failure::usage(
                "--start-date: a program in real time has the real date; add --virtual",
            ));
        }

        #[cfg(all(unix, feature = "programs"))]
        if self.is_given() && !self.is_real_time() {
            return Ok(Cow::Owned(protocols.clone().with_running_program(self.start(protocols)?)));
        }
        Ok(self.apply_to_rust_nodes(protocols))
    }

    /// Returns the option or the file that asks for programs.
    fn name_source(&self) -> &'static str {
        match &self.system {
            Some(path) if path == Path::new(HERE) => FILE_NAME,
            Some(_) => "--system",
            None if self.client.is_some() => "--client",
            None => "--bin",
        }
    }

    /// Returns the registry with the date of `--start-date`, unless that is meant for a program.
    pub(super) fn apply_to_rust_nodes<'a>(&self, protocols: &'a Protocols) -> Cow<'a, Protocols> {
        if self.is_given() {
            return Cow::Borrowed(protocols);
        }

        match self.start_date {
            Some(date) => Cow::Owned(protocols.clone().with_start_date(date)),
            None => Cow::Borrowed(protocols),
        }
    }

    /// Returns the options as a failure keeps them. `deployment` is the system that they describe or name.
    fn to_saved(&self, deployment: Option<&Deployment>) -> SavedProgram {
        let mut saved = SavedProgram::new(from_os(self.path().as_os_str()));
        ExternalProgramArgs {
            server: saved.server,
            ready: saved.ready,
            setup: saved.setup,
            client: saved.client,
            sockets: saved.sockets,
            real_files: saved.real_files,
            environment: EnvironmentArgs { clean_env: saved.clean_env, env: saved.env },
            args: saved.arguments,
            ..
        } = self.clone();

        saved.system = self.system.as_ref().map(|path| from_os(path.as_os_str()));
        saved.disk = self.to_saved_disk(deployment);
        saved
    }
}

/// Returns the options with a shell command that are given, each with its command.
fn list_commands(program: &SavedProgram) -> impl Iterator<Item = (&'static str, &str)> {
    let SavedProgram { server, ready, setup, client, .. } = program;
    let options = [("--server", server), ("--ready", ready), ("--setup", setup), ("--client", client)];
    options.into_iter().filter_map(|(option, command)| Some((option, command.as_deref()?)))
}

/// Returns the options that run a program in virtual time, as words of a command line.
pub(super) fn to_words(program: &SavedProgram) -> Vec<String> {
    let with_value = |(option, value): (&str, &str)| {
        if value.starts_with('-') {
            vec![format!("{option}={value}")]
        } else {
            vec![option.to_owned(), value.to_owned()]
        }
    };

    let mut words = match (program.system.as_deref(), &program.client) {
        (Some(HERE), _) => Vec::new(),
        (Some(path), _) => with_value(("--system", path)),
        (None, Some(_)) => list_commands(program).flat_map(with_value).collect(),
        (None, None) => [with_value(("--bin", &program.bin)), vec!["--virtual".to_owned()]].concat(),
    };

    words.extend(program.sockets.then(|| "--sockets".to_owned()));
    let is_implied = |word: &String| program.client.is_some() && word == "--disk";
    words.extend(program.disk.iter().flat_map(SavedDisk::to_words).filter(|word| !is_implied(word)));
    words.extend(program.real_files.then(|| "--real-files".to_owned()));
    words.extend(program.clean_env.then(|| "--clean-env".to_owned()));
    words.extend(program.env.iter().flat_map(|variable| with_value(("--env", to_public_option(variable)))));

    if !program.arguments.is_empty() {
        words.push("--".to_owned());
        words.extend_from_slice(&program.arguments);
    }
    words
}

/// Returns [`to_words`], quoted for a shell: `--bin ./node.py --virtual`.
pub(super) fn format_options(program: &SavedProgram) -> String {
    shell_words(&to_words(program))
}

/// Returns an error if the machine could not carry out a run of programs, for example for lack of processes,
/// files or memory.
pub(super) fn resource_failure() -> Option<Failure> {
    let Shortage { program, error } = cancellation::shortage()?;
    #[cfg(all(unix, feature = "programs"))]
    if error.raw_os_error().is_some() {
        return Some(start_errors::spawn_failure(ProgramSyntax::Positional, program, error));
    }
    #[cfg(not(all(unix, feature = "programs")))]
    let _ = program;
    Some(Failure { exit: Exit::Io, text: error.to_string() })
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_looks_like_an_option_is_joined_to_its_name() {
        let mut program = SavedProgram::new("-node".to_owned());
        program.env = vec!["-X=1".to_owned(), "Y=2".to_owned()];
        assert_eq!(format_options(&program), "--bin=-node --virtual --env=-X=1 --env Y=2");
    }
}

//! What runs where in virtual time: the programs on the nodes, their clients, and the machines that they get.
//!
//! A [`System`] only describes.
//! The command line fills it, and a run asks it what each node runs and when that node is ready.

use std::ffi::OsStr;
use std::path::Path;
use std::sync::Arc;

use rumormill_engine::scenario::Date;
use rumormill_harness::secret_variables::list_secret_values;
use rumormill_linux::DiskOptions;

use super::program::Program;
use super::variables::ChosenVariables;
use super::virtual_time::secrets::Secrets;
use crate::deployment::{Deployment, RoleId};

/// The program that runs all commands.
pub(super) const SHELL: &str = "/bin/sh";

/// The programs under test, and their machines.
#[derive(Clone, Debug)]
pub struct System {
    pub software: Software,
    /// Whether UDP and TCP use the simulated network. Servers need that.
    pub has_sockets: bool,
    /// `None` unless the nodes have simulated disks.
    pub disk: Option<DiskOptions>,
    /// The disk that a traced node without one gets when it first changes a file. No fault affects it.
    /// `None` if such a node changes the machine's files.
    pub private_files: Option<DiskOptions>,
    pub variables: Arc<ChosenVariables>,
    /// The values that are masked in all that a run shows. The built-in client may add others.
    pub secrets: Secrets,
    /// The date that probes see. They start before a scenario is known.
    pub probe_date: Date,
}

/// What the nodes run, and how the requests of the workload reach them.
#[derive(Clone, Debug)]
pub enum Software {
    /// Every node runs this program, which reads requests and messages as lines of JSON (`--bin`).
    Program(Program),
    /// Nodes run shell commands, and client programs carry out the requests (a system file, or `--client`).
    Servers(&'static Deployment),
}

/// How a client program is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum ClientKind {
    /// It answers one line after the other.
    Lines,
    /// It runs once, and its exit status is its answer.
    Command,
}

/// A command that runs on a node beside the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Task {
    /// The `ready` of the node's role.
    Ready,
    /// The `setup` of the node's role.
    Setup,
    /// Makes what the node has written so far durable.
    Sync,
    /// The present check.
    Check,
    /// Asks the server to exit.
    Stop,
    /// The action that is the fault with this index.
    Action(usize),
}

impl Task {
    /// Returns the number with which a script reports the end of this task.
    pub(super) fn code(self) -> usize {
        match self {
            Task::Ready => 0,
            Task::Setup => 1,
            Task::Sync => 2,
            Task::Check => 3,
            Task::Stop => 4,
            Task::Action(index) => 5 + index,
        }
    }

    pub(super) fn from_code(code: usize) -> Task {
        let named = [Task::Ready, Task::Setup, Task::Sync, Task::Check, Task::Stop];
        named.get(code).copied().unwrap_or_else(|| Task::Action(code - named.len()))
    }
}

impl System {
    /// Returns the system in which every node runs `program`, without simulated sockets and disks.
    pub(super) fn of_program(program: Program) -> System {
        System {
            secrets: Secrets::new(&list_secret_values(ChosenVariables::default().inherited_names())),
            software: Software::Program(program),
            has_sockets: false,
            disk: None,
            private_files: std::env::current_dir().ok().map(DiskOptions::for_private_files),
            variables: Arc::default(),
            probe_date: Date::DEFAULT,
        }
    }

    /// Returns the program of each node's first process. For servers that is a shell.
    pub fn node_program(&self) -> Program {
        match &self.software {
            Software::Program(program) => program.clone(),
            Software::Servers(_) => Program::supervised(SHELL.into(), Vec::new()),
        }
    }

    /// Returns the servers, whether a file or options describe them.
    pub(super) fn deployment(&self) -> Option<&'static Deployment> {
        match self.software {
            Software::Servers(deployment) => Some(deployment),
            Software::Program(_) => None,
        }
    }

    /// Returns the servers if a system file describes them.
    pub fn file(&self) -> Option<&'static Deployment> {
        self.deployment().filter(|deployment| deployment.file.is_some())
    }

    pub(super) fn has_client_programs(&self) -> bool {
        matches!(self.software, Software::Servers(_))
    }

    /// Returns whether only tracing can give the nodes their machines, so that lockstep is ruled out.
    pub(super) fn needs_tracing(&self) -> bool {
        self.has_sockets || self.disk.is_some()
    }

    /// Returns the name of what is tested, for reports and file names.
    pub(super) fn name(&self) -> String {
        let name = match &self.software {
            Software::Servers(Deployment { name: Some(name), .. }) => name.as_ref(),
            Software::Program(Program { path, .. }) => path.file_name().unwrap_or(path.as_os_str()),
            Software::Servers(deployment) => {
                let command = deployment.role(RoleId(0)).run.as_ref().or(deployment.clients.run.as_ref());
                command.and_then(|command| find_name(command)).unwrap_or("server".as_ref())
            }
        };
        name.to_string_lossy().into_owned()
    }
}

/// Returns the word that best names what a shell command runs.
fn find_name(command: &str) -> Option<&OsStr> {
    let is_name = |word: &&str| !word.contains('=') && !word.starts_with('-') && *word != "exec";
    let mut paths = command.split_whitespace().filter(is_name).map(Path::new);
    // A script says more than its interpreter, and the folder etcd more than its file server.sh.
    let path = paths.clone().take(2).filter(|path| path.is_file()).last().or_else(|| paths.next())?;
    let is_generic = path.file_stem().is_some_and(|stem| stem == "server" || stem == "client");
    path.parent().filter(|_| is_generic).and_then(Path::file_name).or(path.file_name())
}

impl ClientKind {
    pub(super) fn for_workload(name: &str) -> ClientKind {
        if name == "command" { ClientKind::Command } else { ClientKind::Lines }
    }
}

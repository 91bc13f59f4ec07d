//! What runs where in virtual time: the programs on the nodes, their clients, and the machines that they get.
//!
//! A [`System`] only describes. The command line fills it, and a run asks it what each node runs and when that node is ready.

use std::ffi::OsStr;
use std::path::Path;
use std::sync::Arc;

use rumormill_linux::DiskOptions;

use super::program::Program;
use super::variables::ChosenVariables;
use crate::base::id::Members;
use crate::scenario::Date;

/// The program that runs all commands.
pub(super) const SHELL: &str = "/bin/sh";

/// The programs under test, and their machines.
#[derive(Clone, Debug)]
pub(crate) struct System {
    pub(crate) software: Software,
    /// Whether UDP and TCP use the simulated network. Servers need that.
    pub(crate) has_sockets: bool,
    /// `None` unless the nodes have simulated disks.
    pub(crate) disk: Option<DiskOptions>,
    pub(crate) variables: Arc<ChosenVariables>,
    /// The date that probes see. They start before a scenario is known.
    pub(crate) probe_date: Date,
}

/// What the nodes run, and how the requests of the workload reach them.
#[derive(Clone, Debug)]
pub(crate) enum Software {
    /// Every node runs this program, which reads requests and messages as lines of JSON (`--bin`).
    Program(Program),
    /// Nodes run shell commands, and client programs carry out the requests (`--client`).
    Servers(Deployment),
}

/// The roles of the nodes, and the clients that use them.
#[derive(Clone, Debug)]
pub(crate) struct Deployment {
    /// At least one, indexed by [`RoleId`].
    pub(crate) roles: Vec<Role>,
    pub(crate) clients: ClientProgram,
}

/// The index of a role in its deployment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RoleId(pub(super) usize);

/// The shell commands of a node.
#[derive(Clone, Debug)]
pub(crate) struct Role {
    /// The server. Without one, the node only has a disk for its clients, and is ready at once.
    pub(crate) run: Option<String>,
    /// Is repeated until it succeeds. Without it, a server is ready soon after it listens on a port.
    pub(crate) ready: Option<String>,
    /// Runs when all nodes are ready: on the first node of the role or, without a server, on each.
    pub(crate) setup: Option<String>,
}

/// The shell command of each client.
#[derive(Clone, Debug)]
pub(crate) struct ClientProgram {
    pub(crate) run: String,
    pub(crate) arguments: Vec<String>,
    pub(crate) place: ClientPlace,
}

/// Where a client runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientPlace {
    /// On a host that is no member of the cluster.
    OwnHost,
    /// On the node that it talks to, with that node's disk and faults.
    Node,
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
}

impl System {
    /// Returns the system in which every node runs `program`, without simulated sockets and disks.
    pub(super) fn of_program(program: Program) -> System {
        System {
            software: Software::Program(program),
            has_sockets: false,
            disk: None,
            variables: Arc::default(),
            probe_date: Date::DEFAULT,
        }
    }

    /// Returns the program of each node's first process. For servers that is a shell.
    pub(crate) fn node_program(&self) -> Program {
        match &self.software {
            Software::Program(program) => program.clone(),
            Software::Servers(_) => Program::supervised(SHELL.into(), Vec::new()),
        }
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
            Software::Program(Program { path, .. }) => path.file_name().unwrap_or(path.as_os_str()),
            Software::Servers(Deployment { roles, clients }) => {
                find_name(roles[0].run.as_ref().unwrap_or(&clients.run)).unwrap_or("server".as_ref())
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

impl Deployment {
    /// Returns the role of each node of a run, by index. The options describe a single role.
    pub(super) fn assign_roles(&self, members: &Members) -> Vec<RoleId> {
        vec![RoleId(0); members.id_count() as usize]
    }
}

impl ClientKind {
    pub(super) fn for_workload(name: &str) -> ClientKind {
        if name == "command" { ClientKind::Command } else { ClientKind::Lines }
    }
}

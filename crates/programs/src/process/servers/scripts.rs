//! The scripts that run the commands of servers and clients. This module starts nothing, and knows no run.
//!
//! The first process of a server's node is a shell that reads scripts from its stdin.
//! It starts the server and the tasks as its children, so they share the node's addresses and its disk.

use std::path::Path;

use rumormill_engine::scenario::Scenario;
use rumormill_harness::shell::{script_word, shell_word};
use rumormill_linux::Subnet;
use rumormill_node::id::{Members, NodeId};

use super::tasks::{END_MARK, STDERR_MARK};
use crate::deployment::{Deployment, RoleId};
use crate::process::history_lines::HISTORY_FILE;
use crate::process::scripts::advise_on_script;
use crate::process::system::{ClientKind, SHELL, Task};

/// Words that a shell does not look up in PATH, so `exec` cannot run them.
const SHELL_WORDS: &str =
    ". : ! cd command eval exec exit export kill read set source trap ulimit umask wait";

/// What the command of a check reads on its stdin.
#[derive(Clone, Copy)]
pub(super) enum CheckInput {
    History,
    Empty,
}

/// What the scripts of one run tell their commands.
pub(super) struct Scripts {
    deployment: &'static Deployment,
    members: Members,
    /// The variables of `[vary]`, as words for `export`.
    settings: String,
    subnet: Subnet,
}

impl Scripts {
    pub(super) fn new(deployment: &'static Deployment, scenario: &Scenario) -> Scripts {
        let drawn = scenario.system.as_ref().map_or_default(|system| system.draw_settings(scenario.seed));
        let mut settings = String::new();
        // Names and values are the file's. A scenario only chooses among them.
        for (name, values) in &deployment.vary {
            let value = values.iter().find(|value| Some(&value.0) == drawn.get(name)).unwrap_or(&values[0]);
            settings += &format!(" {name}={}", script_word(&value.to_string()));
        }
        Scripts { deployment, members: scenario.members(), settings, subnet: Subnet::default() }
    }

    /// Lets the scripts name the addresses that nodes have at the time, and not their first ones.
    pub(super) fn with_subnet(self, subnet: Subnet) -> Scripts {
        Scripts { subnet, ..self }
    }

    /// Returns the scripts for commands that must not depend on the seed.
    pub(super) fn for_all_seeds(deployment: &'static Deployment, members: Members) -> Scripts {
        Scripts { deployment, members, settings: String::new(), subnet: Subnet::default() }
    }

    /// Returns the script with which a node's shell begins. The server becomes its first child.
    pub(super) fn for_node(&self, server: Option<&str>, node: NodeId) -> String {
        let start = server.map(|server| format!("{} </dev/null >&2 & server=$!", in_new_shell(server)));
        format!("{}\n{}\n", self.export_variables(node), start.unwrap_or_default())
    }

    /// Returns what must precede a task, because the shell of its node may have started before another node
    /// moved.
    pub(super) fn update_variables(&self, node: NodeId) -> String {
        if self.subnet.has_moves() { self.export_variables(node) + "\n" } else { String::new() }
    }

    /// Returns the script that runs a task in the background.
    /// It prints the task's output, and then a line with its end.
    pub(super) fn for_task(task: Task, command: &str) -> String {
        let command = in_new_shell(command);
        let code = task.code();
        match task {
            // Several may run at once, so each prints its output in one piece.
            Task::Action(_) => with_stderr_apart(&format!("{command} </dev/null 2>&1"), task),
            Task::Ready | Task::Setup | Task::Sync | Task::Check | Task::Stop => {
                format!("{{ {command} </dev/null 2>&1; printf '\\n{END_MARK} {code} %s\\n' $?; }} &\n")
            }
        }
    }

    /// Returns the script of a task whose stdout is its result.
    pub(super) fn for_command(command: &str) -> String {
        with_stderr_apart(&format!("{} </dev/null 2>&1 >&3 3>&-", in_new_shell(command)), Task::Check)
    }

    /// Returns the script of a check.
    /// The quotes around the delimiter keep the history text, and no line of JSON equals it.
    pub(super) fn for_check(command: &str, history: &str, input: CheckInput) -> String {
        let stdin = match input {
            CheckInput::History => "\"$RUMORMILL_HISTORY\"",
            CheckInput::Empty => "/dev/null",
        };
        let run = format!("{} <{stdin} 2>&1 >&3 3>&-", in_new_shell(command));
        format!(
            "export RUMORMILL_HISTORY=/simdisk/{HISTORY_FILE}\ncommand -p cat >\"$RUMORMILL_HISTORY\" <<'END'\n{history}END\n{}",
            with_stderr_apart(&run, Task::Check)
        )
    }

    /// Returns the script of the client with this number, which talks to `node`.
    pub(super) fn for_client(&self, kind: ClientKind, number: u32, node: NodeId) -> String {
        let clients = &self.deployment.clients;
        let arguments: String =
            clients.arguments.iter().map(|word| format!(" {}", script_word(word))).collect();
        let command = format!("{}{arguments}", clients.run.as_deref().unwrap_or(":").trim_end());
        let start = match kind {
            ClientKind::Lines => with_exec(&command),
            // The outer shell keeps stdin and stdout open, because their end would count as the end of the
            // client.
            ClientKind::Command => format!("{} </dev/null >&2; exit $?", in_new_shell(&command)),
        };

        format!("{} RUMORMILL_CLIENT=c{number}; {start}", self.export_variables(node))
    }

    /// Returns the command that tells programs their node, or the node that they talk to.
    pub(super) fn export_variables(&self, node: NodeId) -> String {
        let deployment = self.deployment;
        let role = self.deployment.role_of(node);
        let list = |role: RoleId, to_word: &dyn Fn(NodeId) -> String| {
            deployment.nodes_of(role, &self.members).into_iter().map(to_word).collect::<Vec<_>>().join(" ")
        };

        // Python would keep responses and the last lines of a log in its buffer.
        let mut command = format!(
            "export PYTHONUNBUFFERED=1 RUMORMILL_NODE={node} RUMORMILL_INDEX={} RUMORMILL_ADDRESS={} RUMORMILL_NODES='{}' \
             RUMORMILL_ADDRESSES='{}'",
            node.0 - deployment.first_node(role).0,
            self.subnet.address_of(node),
            list(role, &|node| node.to_string()),
            list(role, &|node| self.subnet.address_of(node).to_string())
        );

        if deployment.file.is_some() {
            command += &format!(" RUMORMILL_ROLE={}", deployment.role_name(role));
            for role in deployment.role_ids() {
                let suffix = deployment.role_name(role).to_ascii_uppercase().replace('-', "_");
                command += &format!(" RUMORMILL_NODES_{suffix}='{}'", list(role, &|node| node.to_string()));
            }
        }
        command + &self.settings
    }
}

/// Returns the script of a task.
/// What `run` prints comes at the end as its stderr, and what it writes to descriptor 3 is its stdout.
fn with_stderr_apart(run: &str, task: Task) -> String {
    let code = task.code();
    // A child in the background may keep stderr open, so sed does not wait for its end.
    let collect =
        format!("{{ {run}; printf '\\n{END_MARK} {code} %s\\n' $?; }} | command -p sed '/^{END_MARK} /q'");
    format!("{{ errors=$({collect}); printf '\\n{STDERR_MARK}\\n%s\\n' \"$errors\"; }} 3>&1 &\n")
}

/// Quotes a command, so that its syntax cannot affect the script around it.
fn in_new_shell(command: &str) -> String {
    format!("{SHELL} -c {}", script_word(&with_exec(command)))
}

/// Lets a simple command replace its shell.
/// A shell that waits costs stops, and prevents forking from a template.
fn with_exec(command: &str) -> String {
    let first = command.split_whitespace().next().unwrap_or(":");
    let is_simple = !command.contains([';', '&', '|', '(', '\n'])
        && !first.contains('=')
        && SHELL_WORDS.split(' ').all(|word| word != first);
    if is_simple { format!("exec {command}") } else { command.to_owned() }
}

/// Returns advice for a command that ended with a status of the shell's own, after a semicolon.
/// Otherwise returns `None`.
pub(super) fn advise_on_shell_status(command: &str, status: i32) -> Option<String> {
    let first = command.split_whitespace().next().unwrap_or_default();
    if let Some(advice) =
        advise_on_script(Path::new(first), |interpreter, script| format!("{interpreter} {script}"))
        && matches!(status, 2 | 126 | 127)
    {
        return Some(advice);
    }

    match status {
        126 => Some("; a program is not executable: use chmod +x".to_owned()),
        127 if !first.contains('/') && Path::new(first).is_file() => {
            Some(format!("; for the file in this folder, write {}", shell_word(&format!("./{first}"))))
        }
        127 => Some("; a program was not found: install it, or correct its path".to_owned()),
        _ => None,
    }
}

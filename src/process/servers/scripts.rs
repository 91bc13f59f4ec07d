//! The scripts that run the commands of servers and clients. This module starts nothing, and knows no run.
//!
//! The first process of a server's node is a shell that reads scripts from its stdin. It starts the server and the tasks as its children,
//! so they share the node's addresses and its disk.

use std::path::Path;

use rumormill_core::internal::script_word;
use rumormill_linux::node_address;

use crate::base::id::{Members, NodeId};
use crate::base::text::shell_word;
use crate::process::scripts::advise_on_script;
use crate::process::system::{ClientKind, ClientProgram, Role, SHELL, Task};

/// Begins the line with which a node's shell reports the end of a task.
const TASK_END_MARK: &str = "rumormill-task-ended";

/// Words that a shell does not look up in PATH, so `exec` cannot run them.
const SHELL_WORDS: &str =
    ". : ! cd command eval exec exit export kill read set source trap ulimit umask wait";

/// Returns the script with which a node's shell begins. The server becomes its first child.
pub(super) fn for_node(role: &Role, node: NodeId, members: &Members) -> String {
    let start = role.run.as_deref().map(|server| format!("{} </dev/null >&2 &", in_new_shell(server)));
    format!("{}\n{}\n", export_variables(node, members), start.unwrap_or_default())
}

/// Returns the script that runs a task in the background. It prints the task's output, and then a line for [`parse_task_end`].
pub(super) fn for_task(role: &Role, task: Task) -> String {
    let command = match task {
        Task::Ready => role.ready.as_deref().unwrap_or(":"),
        Task::Setup => role.setup.as_deref().unwrap_or(":"),
        Task::Sync => "sync",
    };
    let (command, number) = (in_new_shell(command), task as usize);
    format!("{{ {command} </dev/null 2>&1; printf '\\n{TASK_END_MARK} {number} %s\\n' $?; }} &\n")
}

/// Parses the line that ends a task. Returns the task and its exit status.
pub(super) fn parse_task_end(line: &[u8]) -> Option<(Task, i32)> {
    let words = std::str::from_utf8(line).ok()?.strip_prefix(TASK_END_MARK)?;
    let (task, status) = words.trim().split_once(' ')?;
    Some((*[Task::Ready, Task::Setup, Task::Sync].get(task.parse::<usize>().ok()?)?, status.parse().ok()?))
}

/// Returns the script of the client with this number, which talks to `node`.
pub(super) fn for_client(
    client: &ClientProgram,
    kind: ClientKind,
    number: u32,
    node: NodeId,
    members: &Members,
) -> String {
    let arguments: String = client.arguments.iter().map(|word| format!(" {}", script_word(word))).collect();
    let command = format!("{}{arguments}", client.run.trim_end());
    let start = match kind {
        ClientKind::Lines => with_exec(&command),
        // The outer shell keeps stdin and stdout open, because their end would count as the end of the client.
        ClientKind::Command => format!("{} </dev/null >&2; exit $?", in_new_shell(&command)),
    };
    format!("{} RUMORMILL_CLIENT=c{number}; {start}", export_variables(node, members))
}

fn export_variables(node: NodeId, members: &Members) -> String {
    let names: Vec<String> = members.iter().map(|node| node.to_string()).collect();
    let addresses: Vec<String> = members.iter().map(|node| node_address(node).to_string()).collect();
    // Python would keep responses and the last lines of a log in its buffer.
    format!(
        "export PYTHONUNBUFFERED=1 RUMORMILL_NODE={node} RUMORMILL_INDEX={} RUMORMILL_ADDRESS={} RUMORMILL_NODES='{}' \
         RUMORMILL_ADDRESSES='{}'",
        node.0,
        node_address(node),
        names.join(" "),
        addresses.join(" ")
    )
}

/// Quotes a command, so that its syntax cannot affect the script around it.
fn in_new_shell(command: &str) -> String {
    format!("{SHELL} -c {}", script_word(&with_exec(command)))
}

/// Lets a simple command replace its shell. A shell that waits costs stops, and prevents forking from a template.
fn with_exec(command: &str) -> String {
    let first = command.split_whitespace().next().unwrap_or(":");
    let is_simple = !command.contains([';', '&', '|', '(', '\n'])
        && !first.contains('=')
        && SHELL_WORDS.split(' ').all(|word| word != first);
    if is_simple { format!("exec {command}") } else { command.to_owned() }
}

/// Returns advice for a command that ended with a status of the shell's own, after a semicolon. Otherwise returns `None`.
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

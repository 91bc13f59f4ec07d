//! `guard`: a hidden command.
//! `test --bin` runs each node under it, so that no process of a node outlives the test.

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;

use rumormill_programs::process;

use super::{CliResult, Failure};

#[derive(clap::Parser)]
pub(super) struct Args {
    /// Do not supervise: stop this process with SIGSTOP, and replace it by the node after SIGCONT.
    #[arg(long)]
    held: bool,
    /// With --held: copy the command line, environment and folder of this running process.
    /// This skips the search for a script's interpreter.
    #[arg(long, value_name = "PROCESS", requires = "held")]
    like: Option<u32>,
    /// With --held: stop at socket calls, so that the test can simulate them.
    #[arg(long, requires = "held")]
    sockets: bool,
    /// With --held: stop at calls that concern files, so that the test can simulate a disk, and start the
    /// node in this folder of it.
    #[arg(long, value_name = "FOLDER", requires = "held")]
    disk: Option<OsString>,
    /// With --disk: let the kernel refuse writes outside these folders, if it can.
    #[arg(long, value_name = "FOLDER", requires = "disk")]
    writable: Vec<PathBuf>,
    /// Limit on the open files of the node.
    #[arg(long, value_name = "N")]
    files: Option<u64>,
    /// Process ID of the test. The node is killed when that process ends.
    runner: u32,
    /// The node's program and its arguments.
    #[arg(last = true, required = true)]
    node: Vec<OsString>,
}

/// Parses the arguments of this process if they are a valid call of `guard`.
/// Every start of a node makes one, and building the options of all commands would slow it.
pub(super) fn parse_alone(words: &[OsString]) -> Option<Args> {
    words.get(1).filter(|command| *command == "guard")?;
    clap::Parser::try_parse_from(&words[1..]).ok()
}

pub(super) fn guard(args: &Args, out: &mut dyn Write) -> CliResult {
    let (program, arguments) = args.node.split_first().expect("a program is required");
    let mut node = Command::new(program);
    node.args(arguments);
    if let Some(limit) = args.files {
        process::set_open_file_limit(limit);
    }

    #[cfg(target_arch = "x86_64")]
    if args.sockets {
        rumormill_linux::trap_socket_calls()
            .map_err(|error| Failure::io("--sockets needs seccomp filters", &error))?;
    }

    #[cfg(target_arch = "x86_64")]
    if let Some(folder) = &args.disk {
        node.current_dir(folder);
        if !args.writable.is_empty() {
            rumormill_linux::limit_writes_to(&args.writable);
        }
        rumormill_linux::trap_file_calls()
            .map_err(|error| Failure::io("--disk needs seccomp filters", &error))?;
    }

    if args.held {
        let node = args.like.and_then(process::command_of_process).unwrap_or(node);
        let error = process::stop_then_exec(node, out);
        return Err(Failure::io("a node cannot be started in a stopped state", &error));
    }

    process::guard(args.runner, node, out).map_err(|error| Failure::io("a node cannot be supervised", &error))
}

//! The `rumormill` program: the command line with all built-in protocols.

use std::process::ExitCode;

fn main() -> ExitCode {
    rumormill::cli::main(rumormill::protocol::all())
}

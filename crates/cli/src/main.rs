//! The `rumormill` program: the command line with all built-in protocols.

use std::process::ExitCode;

fn main() -> ExitCode {
    rumormill_cli::main(rumormill_cli::all())
}

//! The program of `tests/fixtures/odd_nodes.rs`, whose nodes misbehave.

use crate::{CommandOutput, Workspace, example, fixed_command, with_input};

/// Runs a command of the program with the odd nodes. `arguments` are separated by spaces.
pub fn run_odd_nodes(workspace: &Workspace, arguments: &str, input: &str) -> CommandOutput {
    let mut command = fixed_command(example("odd_nodes"));
    CommandOutput::new(with_input(command.current_dir(workspace.path(".")).args(arguments.split(' ')), input))
}

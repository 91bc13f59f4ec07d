//! The shell commands that reports offer for repeating a run.

use std::sync::OnceLock;

use rumormill_engine::scenario::Scenario;
use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::file_names::from_os;
use rumormill_search::Protocol;

/// The values of `--env` that set a secret, such as "PASSWORD=x".
/// Like the path of the program, they belong to the command line of this process.
static SECRET_OPTIONS: OnceLock<Vec<String>> = OnceLock::new();

pub(crate) fn set_secret_options(options: Vec<String>) {
    _ = SECRET_OPTIONS.set(options);
}

/// Returns a value of `--env` as commands and files show it.
/// One that sets a secret only passes its variable on.
pub(crate) fn to_public_option(option: &str) -> &str {
    let is_secret = SECRET_OPTIONS.get().is_some_and(|secrets| secrets.iter().any(|secret| secret == option));
    option.split_once('=').map_or(option, |(name, _)| if is_secret { name } else { option })
}

/// Returns the path under which this program was started, quoted for a shell.
pub(crate) fn program_path() -> String {
    let path = std::env::args_os().next().unwrap_or_else(|| "rumormill".into());
    shell_word(&from_os(&path))
}

/// Returns the shell command that runs a scenario, with `--bin` if it needs a program.
/// `args` are the scenario and its options, quoted.
pub(crate) fn run_command(protocol: &dyn Protocol, scenario: &Scenario, args: &str) -> String {
    scenario_command("run", protocol, scenario, args)
}

/// Like [`run_command`], for any `command` that takes a scenario.
pub(crate) fn scenario_command(
    command: &str,
    protocol: &dyn Protocol,
    scenario: &Scenario,
    args: &str,
) -> String {
    format_command(command, args, if scenario.program.is_some() { protocol.arguments().trim() } else { "" })
}

pub(crate) fn format_run_command(args: &str, program_args: &str) -> String {
    format_command("run", args, program_args)
}

fn format_command(command: &str, args: &str, program_args: &str) -> String {
    format!("{} {command} {args} {program_args}", program_path()).trim_end().to_owned()
}

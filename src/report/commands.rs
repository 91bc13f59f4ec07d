//! The shell commands that reports offer for repeating a run.

use crate::base::text::file_names::from_os;
use crate::base::text::shell_word;
use crate::run::Protocol;
use crate::scenario::Scenario;

/// Returns the path under which this program was started, quoted for a shell.
pub(crate) fn program_path() -> String {
    let path = std::env::args_os().next().unwrap_or_else(|| "rumormill".into());
    shell_word(&from_os(&path))
}

/// Returns the shell command that runs a scenario, with `--bin` if it needs a program. `args` are the scenario and its options, quoted.
pub(crate) fn run_command(protocol: &dyn Protocol, scenario: &Scenario, args: &str) -> String {
    format_run_command(args, if scenario.program.is_some() { protocol.arguments().trim() } else { "" })
}

pub(crate) fn format_run_command(args: &str, program_args: &str) -> String {
    format!("{} run {args} {program_args}", program_path()).trim_end().to_owned()
}

//! `completions`: prints a shell script that completes commands, options, protocols, workloads and scenarios.

use std::io::Write;

use clap::builder::PossibleValuesParser;
use clap_complete::Shell;
use rumormill_engine::workload::FaultClass;

use super::{CliResult, Failure};
use crate::registry::Protocols;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// The shell that the script is for.
    shell: Shell,
}

const EXAMPLES: &str = "\
Examples:
  source <(rumormill completions bash)
  rumormill completions fish > ~/.config/fish/completions/rumormill.fish";

pub(super) fn completions(
    protocols: &Protocols,
    command: clap::Command,
    args: &Args,
    out: &mut dyn Write,
) -> CliResult {
    let mut script = Vec::new();
    let mut command = with_possible_values(command, protocols);
    clap_complete::generate(args.shell, &mut command, "rumormill", &mut script);
    let script = String::from_utf8(script).expect("a script is text");
    let script = add_scenario_completions(script, args.shell);
    out.write_all(script.as_bytes()).map_err(|error| Failure::stdout(&error))?;
    Ok(0)
}

/// Each command that takes a scenario, with the id of its scenario argument.
const SCENARIO_ARGS: [(&str, &str); 8] = [
    ("run", "scenario"),
    ("replay", "scenario"),
    ("view", "input"),
    ("why", "scenario"),
    ("explore", "scenario"),
    ("sweep", "scenario"),
    ("shrink", "scenario"),
    ("check", "scenario"),
];

/// Makes zsh and fish complete file names as well as the names of built-in scenarios.
/// Bash already offers files if no name matches.
fn add_scenario_completions(script: String, shell: Shell) -> String {
    let names = rumormill_scenarios::names().join(" ");
    match shell {
        Shell::Zsh => script.replace(&format!(":({names})'"), &format!(":{{compadd -- {names}; _files}}'")),
        Shell::Fish => {
            let fish_line = |(command, _)| {
                format!(
                    "complete -c rumormill -n \"__fish_rumormill_using_subcommand {command}\" -a \"{names}\"\n"
                )
            };
            script + &SCENARIO_ARGS.map(fish_line).concat()
        }
        _ => script,
    }
}

/// Adds the possible values of arguments to clap's definition, for the completion scripts.
/// The parser is built without them, because the commands explain an unknown name better than clap does.
fn with_possible_values(mut command: clap::Command, protocols: &Protocols) -> clap::Command {
    let workloads: Vec<&str> = protocols.one_for_each_workload().map(|protocol| protocol.workload).collect();
    let protocols: Vec<&str> = protocols.iter().map(|protocol| protocol.name).collect();
    let scenarios = rumormill_scenarios::names();
    let fault_kinds = [&FaultClass::ALL.map(FaultClass::name)[..], &["churn", "disk", "swarm"]].concat();
    let mut choices = vec![
        ("test", "workload", &workloads),
        ("test", "protocol", &protocols),
        ("test", "nemesis", &fault_kinds),
        ("serve", "protocol", &protocols),
    ];

    choices.extend(SCENARIO_ARGS.map(|(subcommand, arg_id)| (subcommand, arg_id, &scenarios)));
    for (subcommand, arg_id, values) in choices {
        command = command.mut_subcommand(subcommand, |command| {
            let command = command.mut_arg(arg_id, |arg| arg.value_parser(PossibleValuesParser::new(values)));
            // `mut_arg` moves an argument to the end, but the trailing `args` must stay last.
            // A no-op `mut_arg` moves them back.
            let has_trailing = command.get_positionals().any(|arg| arg.get_id() == "args");
            if has_trailing { command.mut_arg("args", |arg| arg) } else { command }
        });
    }
    command
}

//! The page that `rumormill --help` prints: the commands grouped by task, examples, and the exit codes.

use std::fmt::Write as _;

use crate::base::text::wrapped;

/// The groups of commands: a heading and the names of its commands.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Run and see", &["run", "view", "replay", "test"]),
    ("Find out why a run fails", &["shrink", "why", "explore"]),
    ("Many runs", &["sweep", "merge", "compare"]),
    ("Choose a fanout", &["fanout", "spread"]),
    ("Scenarios and nodes", &["list", "new", "check", "serve"]),
    ("Your shell", &["completions", "man"]),
];

const AFTER_HELP: &str = "\
Examples:
  rumormill run quickstart     25 nodes, lost messages, one partition
  rumormill view quickstart    the same run in your browser
  rumormill test -w broadcast --bin ./node.py --virtual    your own program

`rumormill COMMAND --help` explains every option.

Exit codes: 0 as expected; 1 something failed; 2 verdict unknown;
3 not deterministic; 64 wrong usage; 65 bad scenario; 70 internal error;
74 input or output failed; 130 interrupted";

/// Replaces clap's list of commands with the grouped list.
pub(super) fn group_commands(command: clap::Command) -> clap::Command {
    let mut page = String::from("{about}\n\n{usage-heading} {usage}\n");
    for (title, names) in GROUPS {
        _ = writeln!(page, "\n{title}:");
        for name in names {
            let about = command.find_subcommand(name).and_then(clap::Command::get_about);
            let about = about.map(ToString::to_string).unwrap_or_default();
            _ = writeln!(page, "{}", wrapped(&format!("  {name:<12} {about}"), 15));
        }
    }
    // clap's `{all-args}` would list the commands a second time.
    page.push_str("\nOptions:\n{options}{after-help}");
    command.help_template(page).after_help(AFTER_HELP)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_help_lists_every_command_once() {
        let command = super::super::Args::command();
        let all = command.get_subcommands().filter(|command| !command.is_hide_set());
        let all: BTreeSet<&str> = all.map(clap::Command::get_name).collect();
        let listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        assert_eq!(listed.len(), all.len());
        assert_eq!(listed.into_iter().collect::<BTreeSet<_>>(), all);
    }
}

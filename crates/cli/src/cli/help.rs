//! The pages of `--help` and `-h`: the commands grouped by task, and the short form of each command's
//! options.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::{Arg, Command};

use super::program_support::{CAN_RUN_PROGRAMS, append_note};

/// What the program is, in one sentence.
pub(super) const ABOUT: &str = "A deterministic cluster simulator: it runs your nodes or servers with faults, checks the results, and repeats any failure exactly";

/// The groups of commands: a heading and the names of its commands.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Test and inspect", &["hunt", "test", "regress", "run", "view", "replay", "judge"]),
    ("Find out why a run fails", &["shrink", "why", "explore"]),
    ("Many runs", &["sweep", "merge", "compare"]),
    ("Choose a fanout", &["fanout", "spread", "exercise"]),
    ("Scenarios and nodes", &["list", "new", "check", "serve"]),
    ("Your shell", &["completions", "man"]),
];

const AFTER_HELP: &str = "\
`rumormill COMMAND -h` lists the main options, and `--help` explains all.
The manual begins at docs/README.md in the repository of rumormill.

Exit codes: 0 as expected; 1 something failed; 2 verdict unknown;
3 not deterministic; 64 wrong usage; 65 bad scenario; 70 internal error;
74 input or output failed; 130 interrupted";

/// The options that most people need, for each command with many options. `--help` begins with them, and `-h`
/// lists no others.
const MAIN_OPTIONS: [(&str, &str); 12] = [
    ("hunt", "for fail-fast nemesis system workload bin virtual node-count jobs junit json shard out"),
    (
        "test",
        "system nemesis seeds for shrink time-limit log-stderr html workload bin virtual sockets disk verbose",
    ),
    ("regress", "system bin virtual sockets fail-fast jobs log-stderr junit json verbose"),
    ("run", "bin virtual sockets seed set log-stderr exec trace html json verbose"),
    ("replay", "bin virtual sockets seed set from until node against"),
    ("view", "bin virtual sockets seed set out live svg format from until"),
    ("shrink", "bin virtual sockets seed set budget out html log-stderr verbose"),
    ("why", "bin virtual sockets seed set samples html json verbose"),
    ("explore", "bin virtual sockets deviations kinds seeds budget set out html json verbose"),
    ("sweep", "seeds vary set within figures bin virtual sockets out html export-csv json verbose"),
    ("merge", "out within figures html export-csv json verbose"),
    ("compare", "scenario nodes latency loss size seeds within worse-than html verbose"),
];

/// Width of the page of `-h`, in columns.
const SHORT_PAGE_WIDTH: usize = 100;

/// Returns a first command, and the three ways to test a program of one's own, in the order of the README.
/// It leaves out the ways that this build lacks.
pub(super) fn format_first_steps(program: &str) -> String {
    let for_rust = format!(
        "\
Start here:
  {program} run quickstart           simulate 25 nodes with a partition
  {program} new --crate my-node      write and test a node in Rust; for existing
                                     code on tokio::net, add --example hosts"
    );
    if !CAN_RUN_PROGRAMS {
        return for_rust + "\n";
    }

    format!(
        "{for_rust}
  {program} hunt -w broadcast --bin ./node.py --virtual
                                     test a Maelstrom node in any language
  {program} new --system my-service  test a service, with `hunt` in that folder
"
    )
}

/// Replaces clap's list of commands with the grouped list.
pub(super) fn group_commands(command: Command) -> Command {
    let mut page = format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}", format_first_steps("rumormill"));
    for (title, names) in GROUPS {
        _ = writeln!(page, "\n{title}:");
        for name in names {
            if let Some(about) = command.find_subcommand(name).and_then(Command::get_about) {
                _ = writeln!(page, "  {name:<12} {about}");
            }
        }
    }

    // clap's `{all-args}` would list the commands a second time.
    page.push_str("\nOptions:\n{options}{after-help}");
    command.help_template(page).after_help(append_note(AFTER_HELP))
}

/// Moves the main options of each command out of their groups, to the top of its page.
pub(super) fn list_main_options_first(program: Command) -> Command {
    program.mut_subcommands(|command| {
        let Some((_, options)) = MAIN_OPTIONS.iter().find(|(name, _)| *name == command.get_name()) else {
            return command;
        };
        command.mut_args(|arg| match options.split(' ').position(|name| arg.get_long() == Some(name)) {
            Some(position) => arg.help_heading(None).display_order(position),
            None => {
                let position = options.split(' ').count() + arg.get_display_order();
                arg.display_order(position)
            }
        })
    })
}

/// Hides the options for external programs if this build runs none, and says how to get them.
pub(super) fn hide_unsupported(program: Command) -> Command {
    if CAN_RUN_PROGRAMS {
        return program;
    }

    program.mut_subcommands(|command| {
        let examples = command.get_after_help().map_or_default(ToString::to_string);
        let command = command.mut_args(|arg| if is_only_for_programs(&arg) { arg.hide(true) } else { arg });
        end_page_with(command, examples)
    })
}

fn is_only_for_programs(arg: &Arg) -> bool {
    // Nodes in Rust have a date, too, if they set `AMBIENT`.
    arg.get_help_heading() == Some(super::PROGRAM) && arg.get_id() != "start_date"
}

/// Sets the end of a command's page. If the command takes programs, adds what this build lacks.
fn end_page_with(command: Command, text: String) -> Command {
    let takes_programs = command.get_arguments().any(|arg| arg.get_id() == "bin");
    command.after_help(if takes_programs { append_note(&text) } else { text })
}

/// Returns whether the arguments ask for the short form of a help page.
pub(super) fn is_short_form_requested(args: &[OsString]) -> bool {
    args.iter().take_while(|arg| *arg != "--").any(|arg| arg == "-h")
}

/// Shortens the help page of each command: its main options, each on one line, and two examples.
pub(super) fn shorten_pages(mut command: Command) -> Command {
    // This copies the options of all commands into each one.
    command.build();
    command.mut_subcommands(|command| {
        let name = command.get_name().to_owned();
        let main_options = MAIN_OPTIONS.iter().find(|(command, _)| *command == name);
        let examples = command.get_after_help().map_or_default(ToString::to_string);
        let start = format!("  rumormill {name} ");
        let examples = examples.lines().filter(|line| line.starts_with(&start)).take(2);
        let examples: String = examples.map(|line| format!("{line}\n")).collect();
        end_page_with(command, format!("{examples}\n`rumormill {name} --help` explains all options."))
            .mut_args(|arg| shorten_option(arg, main_options.map(|(_, options)| *options)))
            .help_template("{about}\n{usage-heading} {usage}\n{positionals}\n{options}{after-help}")
            .term_width(SHORT_PAGE_WIDTH)
    })
}

fn shorten_option(arg: Arg, main_options: Option<&str>) -> Arg {
    let help = arg.get_help().map_or_default(ToString::to_string);
    let position = match (arg.get_long(), main_options) {
        // What follows `--` belongs to the tested program.
        (None, _) => (!arg.is_last_set()).then_some(0),
        (Some("help" | "color"), _) | (Some("verbose"), None) => None,
        (Some(long), Some(options)) => options.split(' ').position(|option| option == long),
        (Some(_), None) => Some(arg.get_display_order()),
    };

    match position {
        Some(position) => arg.help(first_sentence(&help).to_owned()).display_order(position),
        None => arg.hide(true),
    }
}

fn first_sentence(text: &str) -> &str {
    text.split(". ").next().unwrap_or(text)
}

#[cfg(test)]
// Elsewhere, the commands and options for programs are missing.
#[cfg(all(unix, feature = "programs"))]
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

    #[test]
    fn long_pages_begin_with_the_main_options() {
        let mut program = super::super::command();
        for (name, options) in MAIN_OPTIONS {
            let page = program.find_subcommand_mut(name).unwrap().render_long_help().to_string();
            let (_, rest) = page.split_once("\nOptions:\n").unwrap();
            let first = rest.split_whitespace().find_map(|word| word.strip_prefix("--"));
            assert_eq!(first, options.split(' ').next(), "{page}");
        }
    }

    #[test]
    fn short_pages_name_optional_arguments() {
        let mut program = shorten_pages(super::super::command());
        for (name, argument) in [("hunt", "[SCENARIO]"), ("serve", "[PROTOCOL]"), ("check", "[SCENARIO]")] {
            let page = program.find_subcommand_mut(name).unwrap().render_help().to_string();
            assert!(page.contains(&format!("{name} [OPTIONS] {argument}\n")), "{page}");
        }
    }

    #[test]
    fn short_pages_list_existing_options_and_fit_on_a_screen() {
        let mut program = shorten_pages(super::super::command());
        for (name, options) in MAIN_OPTIONS {
            let page = program.find_subcommand_mut(name).unwrap().render_help().to_string();
            for option in options.split(' ') {
                let is_listed = [' ', '['].iter().any(|next| page.contains(&format!(" --{option}{next}")));
                assert!(is_listed, "{name} has no --{option}:\n{page}");
            }
            assert!(page.lines().count() <= 25, "{page}");
        }
    }
}

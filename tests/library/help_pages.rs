//! The parser accepts the commands that help pages and `new` print.

use support::{Workspace, find_commands, find_usage_error, program};

#[test]
fn every_command_in_help_pages_and_next_steps_parses() {
    let workspace = Workspace::new();
    let mut text = String::new();
    for command in rumormill_cli::cli::command().get_subcommands() {
        text += &command.get_after_help().map_or_default(ToString::to_string);
        text += "\n";
    }

    text += &workspace.run(["new", "--crate", "mine"]).stdout.replace("cargo run --", "rumormill");
    text += &workspace
        .run(["new", "--examples", "demo"])
        .stdout
        .replace(program().to_str().unwrap(), "rumormill");

    let text = text.replace("\\\n", " ");
    let commands = find_commands(&text, "  rumormill ");
    assert!(commands.len() > 40, "{commands:?}");
    for command in commands {
        let command = command.split(['|', '>']).next().filter(|_| !command.contains('\'')).unwrap_or(command);
        let words = workspace.shell(&format!("printf '%s\\n' {command}")).stdout;
        assert_eq!(
            find_usage_error(&rumormill_cli::cli::command(), words.lines().map(str::to_owned).collect()),
            None,
            "{command}"
        );
    }
}

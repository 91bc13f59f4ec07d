//! The options `--clean-env` and `--env`, which choose the environment variables of a program in virtual
//! time.

use std::fs::Metadata;
use std::path::Path;

use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_programs::deployment::Deployment;
#[cfg(all(unix, feature = "programs"))]
use rumormill_programs::process::ChosenVariables;

use crate::cli::{Failure, PROGRAM, shell_word};

/// The variables with which runtimes find libraries. No script mentions them.
const LIBRARY_PATHS: [&str; 6] =
    ["CLASSPATH", "GEM_HOME", "GEM_PATH", "LD_LIBRARY_PATH", "NODE_PATH", "PYTHONPATH"];

/// Size of the largest file that is searched for names of variables, in bytes.
const MAX_SCRIPT_BYTES: u64 = 1 << 20;

// A doc comment here would become the text of a command.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct EnvironmentArgs {
    /// Give the program only PATH, HOME and the variables of --env, so that a failure repeats in every shell.
    /// Without it, unrelated variables change the runs of programs in Go. This needs --virtual.
    #[arg(long, requires = "in_virtual_time", help_heading = PROGRAM)]
    pub(super) clean_env: bool,
    /// Give the program an environment variable: NAME passes yours on, and NAME=VALUE sets one.
    /// A saved failure keeps what you write here. This can be repeated, and needs --virtual.
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = parse_variable, requires = "in_virtual_time", help_heading = PROGRAM)]
    pub(super) env: Vec<String>,
}

fn parse_variable(text: &str) -> Result<String, &'static str> {
    let name = text.split_once('=').map_or(text, |(name, _)| name);
    if name.is_empty() || name.contains([' ', ',', '$']) {
        return Err("write NAME or NAME=VALUE, with one --env for each variable");
    }
    if name.starts_with("RUMORMILL_") {
        return Err("the simulator sets the variables that begin with RUMORMILL_; choose another name");
    }
    Ok(text.to_owned())
}

/// Returns the words of a shell command, and of each text file that it names.
fn mentioned_words(command: &str, folder: &Path) -> Vec<String> {
    let read_script = |path: &str| {
        let path = &folder.join(path);
        let is_small_file = |metadata: &Metadata| metadata.is_file() && metadata.len() <= MAX_SCRIPT_BYTES;
        std::fs::metadata(path).ok().filter(is_small_file).and_then(|_| std::fs::read_to_string(path).ok())
    };

    let paths =
        command.split(|character: char| character.is_whitespace() || "'\";&|()<>=".contains(character));
    let text = paths.filter_map(read_script).fold(command.to_owned(), |text, script| text + " " + &script);
    text.split(|character: char| !character.is_ascii_alphanumeric() && character != '_')
        .map(str::to_owned)
        .collect()
}

/// Returns the variables that the options choose. Fails if a variable to pass on is not set.
///
/// Servers and clients always have a clean environment, with the variables that their commands and scripts
/// mention.
#[cfg(all(unix, feature = "programs"))]
pub(super) fn choose_variables(
    options: &SavedProgram,
    deployment: Option<&Deployment>,
) -> Result<ChosenVariables, Failure> {
    let mut chosen = ChosenVariables { is_clean: options.clean_env, ..ChosenVariables::default() };
    if let Some(deployment) = deployment {
        chosen.assigned.extend(deployment.env.iter().map(|(name, value)| (name.clone(), value.to_string())));
        let commands = deployment.list_commands().into_iter().map(|(_, command)| command);
        let arguments = options.arguments.iter().map(String::as_str);
        chosen.mentioned.extend(
            commands.chain(arguments).flat_map(|command| mentioned_words(command, deployment.folder())),
        );

        if !options.clean_env {
            chosen.mentioned.extend(LIBRARY_PATHS.map(str::to_owned));
        }

        chosen.is_clean = true;
        chosen.has_shell = true;
    }

    for variable in &options.env {
        if let Some((name, value)) = variable.split_once('=') {
            chosen.assigned.push((name.to_owned(), value.to_owned()));
        } else if std::env::var_os(variable).is_some() {
            chosen.inherited.insert(variable.clone());
        } else {
            let name = shell_word(variable);
            let text =
                format!("--env {name}: this variable is not set; export it, or write --env {name}=VALUE");
            return Err(Failure::usage(text));
        }
    }
    Ok(chosen)
}

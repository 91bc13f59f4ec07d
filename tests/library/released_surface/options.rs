//! Commands with their options, arguments and values, from clap's own description of the command line.
//!
//! An entry is the beginning of a command line. It is parsed, not looked up, so hidden aliases count.

use clap::error::ErrorKind;
use clap::{Arg, Command};

/// Values for arguments that the program itself checks, by clap's name of the argument.
const CHECKED: [(&str, &str); 7] = [
    ("scenario", "quickstart"),
    ("set", "seed=1"),
    ("workload", "broadcast"),
    ("protocol", "gossip"),
    ("nemesis", "crash"),
    ("consistency_models", "serializable"),
    ("figures", "msgs_per_value"),
];
/// Values for all other arguments: the first that clap accepts is listed.
const VALUES: [&str; 8] = ["word", "1", "1s", "0..2", "1/2", "n1", "a=1", "0s..1s"];

/// Today's command line.
pub(super) struct Options(Command);

impl Options {
    pub(super) fn current() -> Options {
        let mut command = rumormill::cli::command();
        command.build();
        Options(command)
    }

    /// Lists each name of a command, and each spelling of an option with each value that clap knows.
    pub(super) fn entries(&mut self) -> Vec<String> {
        let mut lines = lines("", self.0.get_arguments());
        for command in self.0.get_subcommands() {
            // All commands share the rest.
            let own = || command.get_arguments().filter(|it| !it.is_global_set() && it.get_id() != "help");
            for name in std::iter::once(command.get_name()).chain(command.get_all_aliases()) {
                lines.push(vec![name.to_owned()]);
                lines.extend(self::lines(name, own()));
            }
        }

        let understood = |ways: Vec<String>| ways.into_iter().find(|line| self.refusal(line).is_none());
        lines.into_iter().filter_map(understood).collect()
    }

    /// Says why clap does not accept the beginning of a command line.
    pub(super) fn refusal(&mut self, line: &str) -> Option<String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match self.0.try_get_matches_from_mut(std::iter::once(&"rumormill").chain(&words)) {
            Ok(_) => self.check_value_count(&words),
            Err(error) => match error.kind() {
                ErrorKind::DisplayHelp
                | ErrorKind::DisplayVersion
                | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
                | ErrorKind::MissingRequiredArgument => self.check_value_count(&words),
                _ => error.to_string().lines().next().map(str::to_owned),
            },
        }
    }

    /// Finds options that have begun to take another value: `run --json storm.json` would have no scenario
    /// then.
    fn check_value_count(&self, words: &[&str]) -> Option<String> {
        let at = words.iter().position(|word| word.starts_with('-') && *word != "--")?;
        let command = words[..at].first().map_or(Some(&self.0), |name| self.0.find_subcommand(name))?;
        let option =
            command.get_arguments().find(|option| spellings(option).iter().any(|it| it == words[at]))?;
        let most = option.get_num_args().map_or(0, |number| number.max_values());
        let is_greedy = most > words.len() - at - 1 && !option.is_require_equals_set();
        let text = format!("{} takes the next argument as its value; require = between them", words[at]);
        (is_greedy && command.get_positionals().next().is_some()).then_some(text)
    }
}

/// Command lines for each argument of a command.
/// Each has several candidates, of which the first that clap accepts is listed.
fn lines<'a>(name: &str, arguments: impl Iterator<Item = &'a Arg>) -> Vec<Vec<String>> {
    let mut lines = Vec::new();
    let mut before = 0;
    for argument in arguments {
        let mut add = |begin: &str, count: usize| {
            let line = |value: &String| format!("{name} {begin} {}", format!("{value} ").repeat(count));
            let line = |value| line(value).split_whitespace().collect::<Vec<_>>().join(" ");
            lines.extend(values(argument).iter().map(|ways| ways.iter().map(line).collect()));
        };
        if !argument.is_positional() {
            for spelling in &spellings(argument) {
                add(spelling, 1);
            }
            continue;
        }

        let several = usize::from(argument.get_num_args().is_some_and(|number| number.max_values() > 1));
        if argument.is_last_set() {
            add("--", 1 + several)
        } else {
            add("", before + 1 + several)
        }

        before += 1;
    }
    lines
}

/// Returns all names of an option, as they are typed.
fn spellings(option: &Arg) -> Vec<String> {
    let long = option.get_long().into_iter().chain(option.get_all_aliases().unwrap_or_default());
    let short = option.get_short().into_iter().chain(option.get_all_short_aliases().unwrap_or_default());
    long.map(|long| format!("--{long}")).chain(short.map(|short| format!("-{short}"))).collect()
}

/// Returns the candidates for each value of an argument: one for each that clap knows, or else several for
/// any value.
fn values(argument: &Arg) -> Vec<Vec<String>> {
    if !argument.get_action().takes_values() {
        return vec![vec![String::new()]];
    }

    let known = argument.get_possible_values();
    if !known.is_empty() {
        return known
            .iter()
            .flat_map(|value| value.get_name_and_aliases())
            .map(|name| vec![name.to_owned()])
            .collect();
    }

    let named =
        CHECKED.iter().filter(|(name, _)| argument.get_id() == *name).map(|(_, value)| (*value).to_owned());
    let default = argument.get_default_values().iter().map(|value| value.to_string_lossy().into_owned());
    vec![named.chain(default).chain(VALUES.map(str::to_owned)).collect()]
}

//! What a command has printed, and ways to find the parts of a report in it.

use std::process::Output;

/// Exit code, standard output and standard error of a command.
#[derive(Debug)]
pub struct CommandOutput {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl CommandOutput {
    /// Returns whether stdout begins with this verdict, and a line below its sentence begins with this
    /// subject.
    pub fn has_header(&self, verdict: &str, subject: &str) -> bool {
        self.stdout.starts_with(&format!("{verdict}  "))
            && self.stdout.contains(&format!("\n      {subject}"))
    }

    pub fn new(output: Output) -> CommandOutput {
        let text = |bytes| String::from_utf8(bytes).expect("the program writes UTF-8");
        CommandOutput {
            code: output.status.code().unwrap_or_else(|| panic!("the program was killed: {output:?}")),
            stdout: text(output.stdout),
            stderr: text(output.stderr),
        }
    }

    /// Parses the output of `run --json`.
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Returns whether the output contains these words, ignoring line breaks.
    pub fn contains(&self, words: &str) -> bool {
        self.stdout.contains(words) || self.in_one_line().contains(words)
    }

    /// Returns the items of a list whose lines begin with `mark`.
    /// Continuation lines are joined to their item.
    pub fn items(&self, mark: &str) -> Vec<String> {
        let mut items: Vec<String> = Vec::new();
        let mut goes_on = false;
        for line in self.stdout.lines() {
            let begins = line.starts_with(mark);
            match items.last_mut().filter(|_| goes_on && line.starts_with("    ")) {
                Some(item) => *item += &format!(" {}", line.trim()),
                None if begins => items.push(line.to_owned()),
                None => {}
            }
            goes_on = begins || (goes_on && line.starts_with("    "));
        }
        items
    }

    /// Returns the output as one line, with single spaces.
    pub fn in_one_line(&self) -> String {
        self.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the digest from a text report.
    pub fn digest(&self) -> &str {
        self.row("digest")
    }

    /// Returns the content of the row with this label from a text report.
    pub fn row(&self, label: &str) -> &str {
        let rest = self
            .stdout
            .lines()
            .find_map(|line| line.trim_prefix("  ").strip_prefix(label)?.strip_prefix("  "));
        rest.unwrap_or_else(|| panic!("there is a row `{label}`: {self:?}")).trim()
    }
}

/// Asserts the exit code, and that stdout or stderr has each of the parts. Line breaks of stdout are ignored.
#[track_caller]
pub fn assert_says(output: &CommandOutput, code: i32, parts: &[&str]) {
    let text = output.in_one_line() + &output.stderr;
    assert!(
        output.code == code && parts.iter().all(|part| text.contains(part)),
        "{}{}",
        output.stdout,
        output.stderr
    );
}

/// Returns the commands of a text that begin with `program`, each to the end of its line or to a backtick.
pub fn find_commands<'a>(text: &'a str, program: &str) -> Vec<&'a str> {
    let starts = text.match_indices(program).map(|(start, _)| &text[start..]);
    starts.map(|rest| rest.split(['\n', '`']).next().unwrap()).collect()
}

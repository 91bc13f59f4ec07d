//! The scenario of a Rust test that has failed: as a test to paste, and as a file in `failures/`.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use super::hosts::to_host_folder;
use crate::base::hash::hash_of;
use crate::base::text::{escape_invisible, shell_word};

/// The folder of saved failures, in the working directory.
pub(crate) const FOLDER: &str = "failures";

/// A command that takes a scenario file.
pub(crate) struct Command {
    label: &'static str,
    name: &'static str,
}

pub(crate) const REGRESS: Command = Command { label: "rerun", name: "regress" };
pub(crate) const REPLAY: Command = Command { label: "see it", name: "replay" };
pub(crate) const RUN: Command = Command { label: "rerun", name: "run" };
pub(crate) const VIEW: Command = Command { label: "see it", name: "view" };

/// The text of a scenario, with a name that is the same whenever the text is.
pub(crate) struct ScenarioText {
    json: String,
    name: String,
}

impl ScenarioText {
    pub(crate) fn new(json: String) -> ScenarioText {
        ScenarioText { name: format!("run_{:08x}", hash_of(&json) as u32), json }
    }

    /// Returns the scenario as a raw string of Rust.
    fn to_literal(&self) -> String {
        // Use enough `#` that no quote in the JSON can end the raw string.
        let mut hashes = "#".to_owned();
        while self.json.contains(&format!("\"{hashes}")) {
            hashes.push('#');
        }
        let json = escape_invisible(self.json.trim_end()).replace('\n', "\n    ");
        format!("r{hashes}\"{json}\"{hashes}")
    }

    /// Returns a test that fails as long as the run does, with a line that introduces it.
    pub(crate) fn regression_test(&self, node_type: &str) -> String {
        let name = &self.name;
        let literal = self.to_literal();
        format!(
            "This test repeats the run, also with other timing:\n\n\
             #[test]\nfn {name}() {{\n    rumormill::run::assert_fixed::<{node_type}>({literal});\n}}\n"
        )
    }

    /// Returns a property test for this run alone.
    /// Its body is missing, so it does not compile: an empty test would pass.
    pub(crate) fn property_test(&self, node_type: &str) -> String {
        let name = &self.name;
        let literal = self.to_literal();
        format!(
            "Only your property can tell whether this run is wrong. To keep the run as a test:\n\n\
             proptest! {{\n    #[test]\n    \
             fn {name}(storm in Just(rumormill::strategy::Storm::from_scenario::<{node_type}>({literal}))) {{\n        \
             compile_error!(\"copy the body of your property here\");\n    }}\n}}\n"
        )
    }

    /// Writes the scenario to `failures/`, and returns lines for the report: the file's path, and how to run
    /// each of `commands` on it. If writing fails, returns a line that says why.
    pub(crate) fn save(&self, commands: &[Command]) -> String {
        self.save_in(FOLDER, commands)
    }

    /// Like [`save`](ScenarioText::save), in another folder.
    pub(crate) fn save_in(&self, folder: &str, commands: &[Command]) -> String {
        let path = self.to_path(folder);
        match write_at_once(&path, self.json.as_bytes()) {
            Ok(()) => format_commands("saved", &path, commands),
            Err(error) => format!("  The scenario cannot be saved in {folder}/: {error}\n"),
        }
    }

    /// Writes the scenario to the folder of a test of hosts, and returns rows that say so.
    pub(crate) fn save_for_hosts(&self, test_name: &str) -> String {
        let rows = self.save_in(&to_host_folder(test_name), &[]);
        rows + "  rerun   run this test again: it begins with its saved failures\n"
    }

    /// Returns the path of the scenario's file in a folder.
    pub(crate) fn to_path(&self, folder: &str) -> PathBuf {
        Path::new(folder).join(format!("{}.json", self.name))
    }
}

/// Creates a file with its folder. Another test may be reading that folder, and never sees half a file.
pub(crate) fn write_at_once(path: &Path, content: &[u8]) -> std::io::Result<()> {
    static DRAFT_COUNT: AtomicU64 = AtomicU64::new(0);
    let number = DRAFT_COUNT.fetch_add(1, Ordering::Relaxed);
    let draft = path.with_file_name(format!(".draft-{}-{number}", std::process::id()));

    std::fs::create_dir_all(path.parent().unwrap_or(path))?;
    let result = std::fs::write(&draft, content).and_then(|()| std::fs::rename(&draft, path));
    if result.is_err() {
        _ = std::fs::remove_file(&draft);
    }
    result
}

/// Returns a path as a word for the shell. It is absolute, because Cargo runs a test in the folder of its
/// package, which may not be the user's working directory.
pub(crate) fn format_path(path: &Path) -> String {
    shell_word(&std::path::absolute(path).as_deref().unwrap_or(path).to_string_lossy())
}

/// Returns a row with the path of a file, and one for each of the commands that take it, if the package has
/// them.
pub(crate) fn format_commands(label: &str, path: &Path, commands: &[Command]) -> String {
    let path = format_path(path);
    let mut rows = format!("  {label:<6}  {path}\n");
    if !commands.is_empty() && has_commands() {
        for Command { label, name } in commands {
            rows += &format!("  {label:<6}  cargo run -- {name} {path}\n");
        }
    }
    rows
}

/// Returns whether the program of the tested package calls `rumormill::cli::main`.
fn has_commands() -> bool {
    std::fs::read_to_string("src/main.rs").is_ok_and(|source| source.contains("cli::main"))
}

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
    #[cfg(any(test, feature = "proptest"))]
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
        match self.write(folder) {
            Ok(path) => format_commands("saved", &path, commands),
            Err(error) => format!("  The scenario cannot be saved in {folder}/: {error}\n"),
        }
    }

    /// Writes the scenario to the folder of a test of hosts, and returns rows that say so.
    pub(crate) fn save_for_hosts(&self, test_name: &str) -> String {
        let rows = self.save_in(&to_host_folder(test_name), &[]);
        rows + "  rerun   run this test again: it begins with its saved failures\n"
    }

    /// Writes the scenario to `FOLDER/NAME.json`, and returns the path of the file.
    fn write(&self, folder: &str) -> std::io::Result<PathBuf> {
        static DRAFT_COUNT: AtomicU64 = AtomicU64::new(0);
        let folder = Path::new(folder);
        std::fs::create_dir_all(folder)?;

        // Another test may be reading the folder, and must not see half a file.
        let number = DRAFT_COUNT.fetch_add(1, Ordering::Relaxed);
        let draft = folder.join(format!(".{}-{}-{number}", self.name, std::process::id()));
        let path = folder.join(format!("{}.json", self.name));
        std::fs::write(&draft, &self.json)?;
        std::fs::rename(&draft, &path)?;
        Ok(path)
    }
}

/// Returns a row with the path of a file, and one for each of the commands that take it.
///
/// The path is absolute, because Cargo runs a test in the folder of its package, which may not be the user's
/// working directory.
pub(crate) fn format_commands(label: &str, path: &Path, commands: &[Command]) -> String {
    let path = shell_word(&std::path::absolute(path).as_deref().unwrap_or(path).to_string_lossy());
    let mut rows = format!("  {label:<6}  {path}\n");
    if commands.is_empty() {
        return rows;
    }

    for Command { label, name } in commands {
        rows += &format!("  {label:<6}  cargo run -- {name} {path}\n");
    }
    rows + "  note    commands need a `main` that calls `rumormill::cli::main` with your node\n"
}

//! The scenario of a Rust test that has failed: as a test to paste, and as a file in `failures/`.

use std::path::{Path, PathBuf};

use crate::base::hash::hash_of;
use crate::base::text::{escape_invisible, shell_word};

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

    /// Returns another text under the same name.
    pub(crate) fn with_json(self, json: String) -> ScenarioText {
        ScenarioText { json, ..self }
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
            "This test repeats the run, and fails until the bug is fixed:\n\n\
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
        self.save_in("failures", commands)
    }

    /// Like [`save`](ScenarioText::save), in another folder.
    pub(crate) fn save_in(&self, folder: &str, commands: &[Command]) -> String {
        let path = match self.write(folder) {
            Ok(path) => shell_word(&path.to_string_lossy()),
            Err(error) => return format!("  The scenario cannot be saved in {folder}/: {error}\n"),
        };
        let mut rows = format!("  saved   {path}\n");
        for Command { label, name } in commands {
            rows += &format!("  {label:<6}  cargo run -- {name} {path}\n");
        }
        rows + "  note    commands need a `main` that calls `rumormill::cli::main` with your node\n"
    }

    /// Writes the scenario to `FOLDER/NAME.json`, and returns the path of the file.
    /// The path is absolute, because Cargo runs a test in the folder of its package, which may not be the
    /// user's working directory.
    fn write(&self, folder: &str) -> std::io::Result<PathBuf> {
        let folder = std::path::absolute(Path::new(folder))?;
        std::fs::create_dir_all(&folder)?;
        let path = folder.join(format!("{}.json", self.name));
        std::fs::write(&path, &self.json)?;
        Ok(path)
    }
}

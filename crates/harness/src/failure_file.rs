//! Saves the run of a failed test as a file, and names its folder. It does not read the file's text.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_node::base::hash::hash_of;

use crate::shell::shell_word;

/// The folder of saved failures, in the working directory.
pub const FOLDER: &str = "failures";

/// Maximum number of characters that the name of a file takes from the title of its failure.
const MAX_TITLE_CHARS: usize = 60;

/// Maximum number of characters that the name of a folder takes from a type or a scenario.
const MAX_FOLDER_CHARS: usize = 80;

/// The crates whose paths are left out of the name of a folder, because they tell no two nodes apart.
const LIBRARY_CRATES: [&str; 7] =
    ["rumormill_node", "rumormill_engine", "rumormill_protocols", "rumormill_tokio", "std", "core", "alloc"];

/// A command that takes a scenario file.
pub struct Command {
    label: &'static str,
    name: &'static str,
}

/// The command that tests whether a saved failure is fixed.
pub const REGRESS: Command = Command { label: "rerun", name: "regress" };
/// The command that prints the events of a run.
pub const REPLAY: Command = Command { label: "see it", name: "replay" };
/// The command that repeats a run.
pub const RUN: Command = Command { label: "rerun", name: "run" };
/// The command that shows a run as a page.
pub const VIEW: Command = Command { label: "see it", name: "view" };

/// The text of a saved run, with a name that is the same whenever the text is.
pub struct FailureFile {
    /// The whole text.
    pub json: String,
    /// The name of its file, such as "value-lost-1a2b3c4d".
    pub name: String,
}

impl FailureFile {
    /// Names a text by its hash.
    pub fn new(json: String) -> FailureFile {
        FailureFile { name: format!("run_{:08x}", hash_of(&json) as u32), json }
    }

    /// Begins its name with words that say what fails.
    pub fn with_title(self, title: &str) -> FailureFile {
        let words = to_file_name(&title.to_lowercase().replace('.', " "), MAX_TITLE_CHARS);
        FailureFile { name: format!("{words}-{:08x}", hash_of(&self.json) as u32), ..self }
    }

    /// Writes the file to a folder, and returns lines for the report: the file's path, and how to run
    /// each of `commands` on it. If writing fails, returns a line that says why.
    pub fn save_in(&self, folder: &str, commands: &[Command]) -> String {
        let path = self.to_path(folder);
        match write_at_once(&path, self.json.as_bytes()) {
            Ok(()) => format_commands("saved", &path, commands),
            Err(error) => format!("  The scenario cannot be saved in {folder}/: {error}\n"),
        }
    }

    /// Returns its path in a folder.
    pub fn to_path(&self, folder: &str) -> PathBuf {
        Path::new(folder).join(format!("{}.json", self.name))
    }
}

/// Returns the folder for all failures of a type of node, such as "failures/my_node.MyNode".
/// `type_name` is the full name of that type.
pub fn to_node_folder(type_name: &str) -> String {
    // The name of a generic type has several paths, as in `a::Async<b::Log>`.
    let paths = type_name.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
    let words: Vec<String> = paths.map(to_folder_word).collect();
    format!("{FOLDER}/{}", to_folder_name(&words.join(" ")))
}

/// Returns the word for the path of a type. A type of the [`LIBRARY_CRATES`] keeps only its own name, and
/// any other keeps its whole path, with dots.
fn to_folder_word(path: &str) -> String {
    let is_of_library = path.split_once("::").is_some_and(|(root, _)| LIBRARY_CRATES.contains(&root));
    match path.rsplit_once("::") {
        Some((_, name)) if is_of_library => name.to_owned(),
        Some(_) | None => path.replace("::", "."),
    }
}

/// Returns the folder for the failures of one test, which is within that of its type of node.
pub fn to_test_folder(type_name: &str, scenario_name: &str) -> String {
    format!("{}/{}", to_node_folder(type_name), to_folder_name(scenario_name))
}

/// Returns a name for a folder. A long text is cut, and gets a hash that keeps it apart from similar ones.
fn to_folder_name(text: &str) -> String {
    let name = to_file_name(text, MAX_FOLDER_CHARS);
    if text.len() > MAX_FOLDER_CHARS { format!("{name}-{:08x}", hash_of(&text) as u32) } else { name }
}

/// Joins the words of a text by hyphens. The result is a valid name everywhere, and is not hidden.
fn to_file_name(text: &str, max_chars: usize) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"_.".contains(c));
    let mut name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    name.truncate(max_chars);

    let name = name.trim_matches(['-', '.']);
    if name.is_empty() { "unnamed".to_owned() } else { name.to_owned() }
}

/// Creates a file with its folder. Another test may be reading that folder, and never sees half a file.
pub fn write_at_once(path: &Path, content: &[u8]) -> std::io::Result<()> {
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
pub fn format_path(path: &Path) -> String {
    shell_word(&std::path::absolute(path).as_deref().unwrap_or(path).to_string_lossy())
}

/// Returns a row with the path of a file, and one for each of the commands that take it, if the package has
/// them.
pub fn format_commands(label: &str, path: &Path, commands: &[Command]) -> String {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_tells_types_and_scenarios_apart_and_stays_within_failures() {
        let folder = to_test_folder("rumormill_tokio::adapter::Async<my_node::log::Log<3>>", "a storm");
        assert_eq!(folder, "failures/Async-my_node.log.Log-3/a-storm");
        assert_eq!(to_test_folder("set::Replica", "../.."), "failures/set.Replica/unnamed");

        let [first, second] = ["A", "B"].map(|name| to_node_folder(&format!("{}::{name}", "x".repeat(300))));
        assert!(first != second && first.len() < 100, "{first}");
    }
}

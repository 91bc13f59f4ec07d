//! Writes the examples that the manual runs, for users who have the program but not its repository. Each file
//! has the same path as in the repository, so the commands of the manual work unchanged. Examples in Rust are
//! left out, because they need the library.

use std::path::Path;

use super::folder::write_new_folder;
use crate::cli::{Failure, shell_word};
use crate::report::commands::program_path;

/// A test to try first. On other platforms a program needs a library to run in virtual time.
const FIRST_TEST: &str = if cfg!(all(target_os = "linux", target_arch = "x86_64")) {
    "test -w broadcast --bin examples/forwards_once.py --virtual --nemesis partition --shrink"
} else {
    "test -w broadcast --bin examples/contrib/nodes/python/broadcast.py --virtual --nemesis partition"
};

/// Writes the examples into a new folder, and returns the next steps for the user.
pub(super) fn write(name: &str) -> Result<String, Failure> {
    if name.is_empty() {
        return Err(Failure::usage("the name is empty; give the name of a new folder, such as demo"));
    }

    let folder = Path::new(name);
    let scenarios = rumormill_scenarios::ALL
        .iter()
        .map(|it| (folder.join(format!("scenarios/{}.json", it.name)), it.text));
    let files =
        rumormill_examples::FILES.iter().map(|&(path, text)| (folder.join("examples").join(path), text));
    write_new_folder(folder, files.chain(scenarios))?;
    Ok(format!(
        "{}/ is written: nodes to test (examples), libraries for nodes (examples/contrib/nodes) and scenarios. Next steps:\n\n  \
         cd {}\n  \
         {} {FIRST_TEST}\n",
        shell_word(name.trim_end_matches('/')),
        shell_word(name),
        program_from_anywhere(),
    ))
}

/// Returns how to call this program after a `cd`.
pub(super) fn program_from_anywhere() -> String {
    let is_relative = |path: &Path| path.is_relative() && path.components().count() > 1;
    match (std::env::args_os().next(), std::env::current_exe()) {
        (Some(called), Ok(absolute)) if is_relative(Path::new(&called)) => {
            shell_word(&absolute.to_string_lossy())
        }
        _ => program_path(),
    }
}

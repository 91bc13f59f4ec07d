//! The text of a backtrace, in which each Rust function has a path, whatever the profile of the build.
//!
//! With `debug = "line-tables-only"`, a frame has only the last part of its name, such as `poll<T>`, and its
//! file. Reports and refusals recognise crates by their paths, so those are restored from the files.

use std::backtrace::Backtrace;
use std::path::Path;

/// The folders of the simulator's packages below `crates/`, with their crates. Elsewhere, the folder of a
/// package is taken to be named after it. Frames in `tokio/` count as tokio's, so reports omit them.
const OWN_PACKAGES: [(&str, &str); 9] = [
    ("diagram", "rumormill_diagram"),
    ("engine", "rumormill_engine"),
    ("harness", "rumormill_harness"),
    ("node", "rumormill_node"),
    ("replicas", "rumormill_replicas"),
    ("search", "rumormill_search"),
    ("steps", "rumormill_steps"),
    ("tokio/ambient", "rumormill_ambient"),
    ("tokio/hosts", "rumormill_hosts"),
];

/// Returns a line "12: function" for each frame, which a line "at file:line" may follow.
pub fn format_stack(stack: &Backtrace) -> String {
    // The standard library prints the files below this folder with relative paths.
    let working_folder = std::env::current_dir().unwrap_or_default();
    restore_paths(&stack.to_string(), &working_folder)
}

fn restore_paths(stack: &str, working_folder: &Path) -> String {
    let mut lines: Vec<String> = stack.lines().map(str::to_owned).collect();
    for index in 1..lines.len() {
        let Some((file, _)) = lines[index].trim().strip_prefix("at ").and_then(|it| it.split_once(".rs:"))
        else {
            continue;
        };
        let module = guess_module(&working_folder.join(file));
        if let Some(frame) = restore_path(&lines[index - 1], &module) {
            lines[index - 1] = frame;
        }
    }
    lines.join("\n")
}

/// Returns the frame with the module before its function, unless the function has a path.
fn restore_path(frame: &str, module: &str) -> Option<String> {
    let (number, function) = frame.split_once(": ")?;
    let name = function.split('<').next()?;
    if name.is_empty() || name.contains("::") {
        return None;
    }
    Some(format!("{number}: {module}::{name}"))
}

/// Returns the module that Cargo's usual layout gives a file. `file` has no extension.
fn guess_module(file: &Path) -> String {
    let is_target_folder =
        |folder: &&Path| ["src", "tests", "examples", "benches"].iter().any(|name| folder.ends_with(name));
    let Some(target_folder) = file.ancestors().skip(1).find(is_target_folder) else {
        return to_name(file);
    };

    let parts = file.iter().skip(target_folder.iter().count());
    let mut path: Vec<String> = parts.map(|part| part.to_string_lossy().into_owned()).collect();

    // A test, an example or a benchmark is a crate that is named after its file or folder.
    if target_folder.ends_with("src")
        && let Some(package) = target_folder.parent()
    {
        path.insert(0, guess_crate(package));
    }
    if path.len() > 1 && ["lib", "main", "mod"].iter().any(|name| file.ends_with(name)) {
        path.pop();
    }
    path.join("::")
}

/// Returns the crate of the package in this folder, such as `once_cell` for `once_cell-1.21.3`.
fn guess_crate(package: &Path) -> String {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap_or(Path::new(""));
    if let Some((_, name)) = OWN_PACKAGES.iter().find(|(folder, _)| crates.join(folder) == package) {
        return (*name).to_owned();
    }

    let name = to_name(package);
    let parent = package.parent().unwrap_or(package);
    if parent.parent().is_some_and(|folder| folder.ends_with("git/checkouts")) {
        // Cargo keeps a repository in NAME-HASH/COMMIT.
        let repository = to_name(parent);
        repository.rsplit_once('_').map_or(name, |(name, _hash)| name.to_owned())
    } else if ["alloc", "core", "std"].contains(&name.as_str()) && !parent.ends_with("library") {
        // A member of a workspace must not pass for the standard library.
        format!("{}_{name}", to_name(parent))
    } else {
        name
    }
}

/// Returns the last part of a path as an identifier, without a version.
fn to_name(path: &Path) -> String {
    let last_part = path.file_name().unwrap_or_default().to_string_lossy();
    let words: Vec<&str> = last_part.split('-').take_while(|word| !word.contains('.')).collect();
    words.join("_")
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn restore(function: &str, file: &str) -> String {
        let stack =
            restore_paths(&format!("7: {function}\n    at {file}:12:5"), Path::new("/home/my-service"));
        stack.lines().find_map(|line| line.strip_prefix("7: ")).expect("the frame stays").to_owned()
    }

    #[test]
    fn a_bare_name_gets_the_path_of_its_file() {
        let own_file = concat!(env!("CARGO_MANIFEST_DIR"), "/src/run.rs");
        for (function, file, expected) in [
            ("poll<app::Task>", "/r/src/i/tokio-1.55.1/src/task/core.rs", "tokio::task::core::poll"),
            ("new", "/r/src/i/futures-timer-3.0.3-rc.1/src/native/mod.rs", "futures_timer::native::new"),
            ("drop_in_place<a::B>", "/rustc/5/library/core/src/ptr/mod.rs", "core::ptr::drop_in_place"),
            ("{async_fn#0}", "./src/lib.rs", "my_service::{async_fn#0}"),
            ("{closure#0}", "./tests/faults.rs", "faults::{closure#0}"),
            ("start", "./node/src/log.rs", "node::log::start"),
            ("check", "./src/store/tests.rs", "my_service::store::tests::check"),
            ("check", "./tests/main.rs", "main::check"),
            ("get", "./core/src/lib.rs", "my_service_core::get"),
            ("now", "/r/git/checkouts/quanta-5d1c/ab12/src/lib.rs", "quanta::now"),
            ("start", own_file, "rumormill_harness::run::start"),
        ] {
            assert_eq!(restore(function, file), expected);
        }
    }

    #[test]
    fn full_names_and_functions_of_c_stay() {
        for (function, file) in [
            ("app::Store::get", "./src/other.rs"),
            ("<app::Store as core::ops::Drop>::drop", "./src/lib.rs"),
            ("start_thread", "./nptl/pthread_create.c"),
        ] {
            assert_eq!(restore(function, file), function);
        }
    }
}

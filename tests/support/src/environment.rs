//! Starts programs with the same environment variables on every machine.

use std::ffi::{OsStr, OsString};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Output, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use assert_cmd::Command;
#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process};

use crate::paths::{ROOT, target_folder};

/// Timeout for a command. It only ends commands that hang, so it is long enough for a busy machine:
/// the longest command computes for a minute, and may get as little as a thirtieth of a core.
pub const TIMEOUT: Duration = Duration::from_secs(1_800);

/// The only variables that commands inherit. They say where tools are, and where files may go.
const INHERITED_VARIABLES: &str = "TMPDIR CARGO_HOME RUSTUP_HOME RUSTUP_TOOLCHAIN GOROOT GOCACHE JAVA_HOME LLVM_PROFILE_FILE \
    DEVELOPER_DIR SDKROOT SYSTEMROOT TEMP TMP";

/// Returns a command that runs in the root of the repository, and does not depend on the user's variables.
/// Tests start all programs this way, except cargo.
///
/// `crates/programs/src/test_mode.rs` keeps the date and the speed of the machine out of its results.
pub fn fixed_command(program: impl AsRef<OsStr>) -> std::process::Command {
    let inherited = INHERITED_VARIABLES.split(' ').filter_map(|name| Some((name, std::env::var_os(name)?)));
    let mut command = std::process::Command::new(program);
    command.current_dir(ROOT);
    command.env_clear().envs(inherited).envs(std::env::home_dir().map(|home| ("HOME", home)));
    command.env("PATH", search_path()).env("LANG", "C.UTF-8").env("PYTHONDONTWRITEBYTECODE", "1");
    command.envs(library_path().map(|path| ("LD_LIBRARY_PATH", path)));
    command.env("RUMORMILL_TEST_MODE", "1");
    command
}

/// Returns the user's LD_LIBRARY_PATH, without the folders that Cargo and rustup add.
/// A traced program searches each folder, so its run would depend on the profile and on the test runner.
fn library_path() -> Option<OsString> {
    let is_of_rust = |folder: &PathBuf| {
        folder.starts_with(target_folder())
            || folder.join("rustlib").exists()
            || folder.iter().any(|name| name == "rustlib")
    };
    let inherited = std::env::var_os("LD_LIBRARY_PATH")?;
    let folders = std::env::split_paths(&inherited).filter(|folder| !is_of_rust(folder));
    std::env::join_paths(folders).ok().filter(|path| !path.is_empty())
}

/// Runs a command with this text on standard input.
pub fn with_input(command: &mut std::process::Command, input: &str) -> Output {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

/// Sends a signal to a child.
#[cfg(unix)]
pub fn send_signal(child: &std::process::Child, signal: Signal) {
    kill_process(Pid::from_child(child), signal).expect("a child can be signalled");
}

/// Returns PATH with the Python interpreter in front.
/// A launcher script such as pyenv's starts slowly, and tests start hundreds of nodes.
pub fn search_path() -> &'static OsString {
    static PATH: LazyLock<OsString> = LazyLock::new(|| {
        let inherited = std::env::var_os("PATH").unwrap_or_default();
        let Some(python) = python_interpreter(&inherited) else { return inherited };

        // Each interpreter has its own folder, because another test run may use another one meanwhile.
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(&python);
        let folder = target_folder().join(format!("tmp/python-{hash:016x}"));
        #[cfg(unix)]
        {
            std::fs::create_dir_all(&folder).expect("there is room for temporary files");
            // The link may exist already.
            _ = std::os::unix::fs::symlink(python, folder.join("python3"));
        }

        std::env::join_paths([folder].into_iter().chain(std::env::split_paths(&inherited)))
            .unwrap_or(inherited)
    });
    &PATH
}

/// Returns the first `python3` in `path` that is not a script, or else the interpreter that the script
/// starts.
fn python_interpreter(path: &OsString) -> Option<PathBuf> {
    let is_binary = |file: &PathBuf| std::fs::read(file).is_ok_and(|bytes| !bytes.starts_with(b"#!"));
    std::env::split_paths(path).map(|folder| folder.join("python3")).find(is_binary).or_else(|| {
        let script = "import sys; print(sys.executable, end='')";
        let output = Command::new("python3").args(["-c", script]).output().ok()?;
        Some(PathBuf::from(String::from_utf8(output.stdout).ok()?)).filter(is_binary)
    })
}

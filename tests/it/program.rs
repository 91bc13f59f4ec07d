//! Runs the compiled program in a temporary folder and captures its output and its exit code.
//!
//! This module knows nothing about scenarios. The program runs as in a script: its output is not a terminal.
//! It gets the same environment variables on every machine.

use std::ffi::{OsStr, OsString};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::{LazyLock, Once};
use std::time::Duration;

use assert_cmd::Command;
use assert_cmd::cargo::cargo_bin;
#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

pub(crate) use crate::needs::*;
use crate::support::root;

/// Timeout for a command. It only ends commands that hang, so it is long enough for a busy machine:
/// the longest command computes for a minute, and may get as little as a thirtieth of a core.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(1_800);

/// The only variables that commands inherit. They say where tools are, and where files may go.
const INHERITED_VARIABLES: &str = "TMPDIR LD_LIBRARY_PATH CARGO_HOME RUSTUP_HOME RUSTUP_TOOLCHAIN GOROOT GOCACHE JAVA_HOME LLVM_PROFILE_FILE \
    DEVELOPER_DIR SDKROOT SYSTEMROOT TEMP TMP";

/// A temporary folder in which the program runs. It is deleted when dropped.
pub(crate) struct Workspace(TempDir);

/// Returns the path of the program.
/// The path has no spaces, so that tests can split the commands that the program prints into words.
pub(crate) fn program() -> &'static Path {
    static PATH: LazyLock<PathBuf> = LazyLock::new(|| {
        let built = cargo_bin!("rumormill").to_owned();
        if cfg!(not(unix)) || !built.to_string_lossy().contains(' ') {
            return built;
        }
        let mut hasher = DefaultHasher::new();
        built.hash(&mut hasher);
        let folder = std::env::temp_dir().join(format!("rumormill-tests-{:016x}", hasher.finish()));
        let link = folder.join("rumormill");
        std::fs::create_dir_all(&folder).expect("there is room for temporary files");
        #[cfg(unix)]
        if !link.exists() {
            // Another test run may have been faster.
            let _ = std::os::unix::fs::symlink(&built, &link);
        }
        link
    });
    &PATH
}

/// Returns a command whose environment does not depend on the user's.
/// Tests start all programs this way, except cargo.
///
/// `src/test_mode.rs` keeps the date and the speed of the machine out of its results.
pub(crate) fn fixed_command(program: impl AsRef<OsStr>) -> std::process::Command {
    let inherited = INHERITED_VARIABLES.split(' ').filter_map(|name| Some((name, std::env::var_os(name)?)));
    let mut command = std::process::Command::new(program);
    command.env_clear().envs(inherited).envs(std::env::home_dir().map(|home| ("HOME", home)));
    command.env("PATH", search_path()).env("LANG", "C.UTF-8").env("PYTHONDONTWRITEBYTECODE", "1");
    command.env("RUMORMILL_TEST_MODE", "1");
    command
}

#[cfg(unix)]
pub(crate) fn send_signal(child: &std::process::Child, signal: Signal) {
    kill_process(Pid::from_child(child), signal).expect("a child can be signalled");
}

/// Returns PATH with the Python interpreter in front.
/// A launcher script such as pyenv's starts slowly, and tests start hundreds of nodes.
pub(crate) fn search_path() -> &'static OsString {
    static PATH: LazyLock<OsString> = LazyLock::new(|| {
        let inherited = std::env::var_os("PATH").unwrap_or_default();
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("python");
        let Some(python) = python_interpreter(&inherited) else { return inherited };
        // The gate has the folder in its PATH already, and the link must not point to itself.
        if python.parent().and_then(|parent| parent.canonicalize().ok()) == folder.canonicalize().ok() {
            return inherited;
        }
        let link = folder.join("python3");
        #[cfg(unix)]
        if std::fs::read_link(&link).ok().as_ref() != Some(&python) {
            std::fs::create_dir_all(&folder).expect("there is room for temporary files");
            _ = std::fs::remove_file(&link);
            // Another test run may have been faster.
            _ = std::os::unix::fs::symlink(python, link);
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

/// Returns the path of an example.
/// Under cargo it is built first, because `cargo test --test it` alone would leave an old version.
pub(crate) fn example(name: &str) -> PathBuf {
    static BUILT: Once = Once::new();
    let folder = cargo_bin!("rumormill").parent().expect("a program lies in a folder");
    BUILT.call_once(|| {
        let Some(cargo) = std::env::var_os("CARGO") else { return };
        let mut cargo = Command::new(cargo);
        cargo.current_dir(root()).args(["build", "--quiet", "--offline", "--examples", "--target-dir"]);
        cargo.arg(folder.parent().expect("the folder of a profile lies in the target folder"));
        cargo
            .args(["--profile", if folder.ends_with("release") { "release" } else { "test" }])
            .assert()
            .success();
    });
    folder.join("examples").join(name)
}

/// Exit code, standard output and standard error of a command.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Workspace {
    pub(crate) fn new() -> Workspace {
        Workspace(tempfile::tempdir().expect("there is room for temporary files"))
    }

    /// Creates a folder that contains one file.
    pub(crate) fn with(name: &str, contents: impl AsRef<[u8]>) -> Workspace {
        let workspace = Workspace::new();
        workspace.write(name, contents);
        workspace
    }

    /// Creates a folder with a Python program that imports `quick_json`.
    pub(crate) fn with_quick_json(name: &str, program: &str) -> Workspace {
        let workspace = Workspace::with("quick_json.py", include_str!("../fixtures/quick_json.py"));
        workspace.write(name, program);
        workspace
    }

    pub(crate) fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), contents).expect("a temporary file can be written");
    }

    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn command(&self) -> Command {
        let mut command = Command::from_std(fixed_command(program()));
        command.current_dir(self.0.path()).timeout(TIMEOUT);
        command
    }

    pub(crate) fn run<A: AsRef<std::ffi::OsStr>>(&self, args: impl IntoIterator<Item = A>) -> CommandOutput {
        CommandOutput::new(self.command().args(args).output().expect("the program can be run"))
    }

    /// Like [`Workspace::run`], with `--verbose`: the report has every figure, and the digest.
    pub(crate) fn run_verbose<A: AsRef<std::ffi::OsStr>>(
        &self,
        args: impl IntoIterator<Item = A>,
    ) -> CommandOutput {
        CommandOutput::new(
            self.command().arg("--verbose").args(args).output().expect("the program can be run"),
        )
    }

    /// Runs a command that the program has printed, with `--verbose`.
    #[cfg(unix)]
    pub(crate) fn shell_verbose(&self, command: &str) -> CommandOutput {
        self.shell(&command.replacen(' ', " --verbose ", 1))
    }

    /// Runs a shell command. `$RUMORMILL` is the path of the program. Its callers need `#[cfg(unix)]`.
    #[cfg(unix)]
    pub(crate) fn shell(&self, line: &str) -> CommandOutput {
        let mut shell = Command::from_std(fixed_command("sh"));
        shell.args(["-c", line]).current_dir(self.0.path()).env("RUMORMILL", program()).timeout(TIMEOUT);
        CommandOutput::new(shell.output().expect("there is a shell"))
    }
}

impl CommandOutput {
    /// Returns whether stdout begins with this verdict, and a line below its sentence begins with this
    /// subject.
    pub(crate) fn has_header(&self, verdict: &str, subject: &str) -> bool {
        self.stdout.starts_with(&format!("{verdict}  "))
            && self.stdout.contains(&format!("\n      {subject}"))
    }

    pub(crate) fn new(output: Output) -> CommandOutput {
        let text = |bytes| String::from_utf8(bytes).expect("the program writes UTF-8");
        CommandOutput {
            code: output.status.code().unwrap_or_else(|| panic!("the program was killed: {output:?}")),
            stdout: text(output.stdout),
            stderr: text(output.stderr),
        }
    }

    /// Parses the output of `run --json`.
    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Returns whether the output contains these words, ignoring line breaks.
    pub(crate) fn contains(&self, words: &str) -> bool {
        self.stdout.contains(words) || self.in_one_line().contains(words)
    }

    /// Returns the items of a list whose lines begin with `mark`.
    /// Continuation lines are joined to their item.
    pub(crate) fn items(&self, mark: &str) -> Vec<String> {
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
    pub(crate) fn in_one_line(&self) -> String {
        self.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the digest from a text report.
    pub(crate) fn digest(&self) -> &str {
        self.row("digest")
    }

    /// Returns the content of the row with this label from a text report.
    pub(crate) fn row(&self, label: &str) -> &str {
        let rest = self
            .stdout
            .lines()
            .find_map(|line| line.strip_prefix("  ").unwrap_or(line).strip_prefix(label)?.strip_prefix("  "));
        rest.unwrap_or_else(|| panic!("there is a row `{label}`: {self:?}")).trim()
    }
}

/// Asserts the exit code, and that stdout or stderr has each of the parts. Line breaks of stdout are ignored.
#[track_caller]
pub(crate) fn assert_says(output: &CommandOutput, code: i32, parts: &[&str]) {
    let text = output.in_one_line() + &output.stderr;
    assert!(
        output.code == code && parts.iter().all(|part| text.contains(part)),
        "{}{}",
        output.stdout,
        output.stderr
    );
}

/// The protocols that only stand for programs of the user.
pub(crate) const PLACEHOLDERS: [&str; 2] = ["command", "requests"];

/// Returns why the program refuses a command line, also in a folder with a system file.
pub(crate) fn find_usage_error(mut words: Vec<String>) -> Option<String> {
    let parse = |words: &[String]| {
        rumormill::cli::command().try_get_matches_from(words).err().filter(|error| error.use_stderr())
    };
    let error = parse(&words)?;
    words.insert(2.min(words.len()), "--system=.".to_owned());
    parse(&words).map(|_| error.to_string())
}

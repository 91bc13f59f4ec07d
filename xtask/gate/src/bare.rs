//! The stage that runs integration tests as on a stranger's machine: as another user than root, with no tools
//! but those of every Debian and a C compiler, and with variables that would change the program's output. A
//! test that needs more must skip itself.

use std::path::{Path, PathBuf};

use super::{Outcome, built, command, is_thorough, output};
use crate::root;

/// The variables of the tests, apart from `PATH` and `TMPDIR`.
const VARIABLES: [(&str, &str); 10] = [
    ("RUMORMILL_TEST_SIZE", "quick"),
    ("CI", "true"),
    ("GITHUB_ACTIONS", "true"),
    ("COLUMNS", "43"),
    ("NO_COLOR", "1"),
    ("CLICOLOR_FORCE", "1"),
    ("TERM", "dumb"),
    ("RUST_BACKTRACE", "full"),
    ("LC_ALL", "tr_TR.ISO-8859-9"),
    ("TZ", "Asia/Kathmandu"),
];

/// Commands that run another as a user other than root.
/// The first is used that works, and that can reach the repository.
const LAUNCHERS: [&str; 3] = [
    "setpriv --reuid=65534 --regid=65534 --clear-groups",
    // This user has no privileges, but owns our files. So it can enter a private folder such as /root.
    "unshare --map-user=65534 --map-group=65534",
    "env",
];

/// The modules that are left out, because they take long even without Python.
const SKIPPED_MODULES: [&str; 2] = ["traced::stalls", "real_time::served_nodes"];

pub(super) fn run_tests() -> Outcome {
    let folder = Path::new("/tmp").join(format!("rumormill-bare-{}", std::process::id()));
    let outcome = run_tests_in(&folder);
    _ = std::fs::remove_dir_all(folder);
    outcome
}

fn run_tests_in(folder: &Path) -> Outcome {
    let tools = folder.join("bin");
    output(command("mkdir").args(["-m", "1777"]).arg(folder).arg(&tools))?;
    output(command("ln").args(["-sf", "-t"]).arg(&tools).args(list_tools()?))?;
    let launch = |launcher: &str| {
        let mut launch = command("env");
        launch
            .env_clear()
            .envs(VARIABLES)
            .env("PATH", &tools)
            .env("TMPDIR", folder)
            .args(launcher.split(' '));
        launch
    };

    let works = |launcher: &&str| {
        let mut probe = launch(launcher);
        output(
            probe
                .args(["test", "-r"])
                .arg(root().join("Cargo.toml"))
                .args(["-a", "-x"])
                .arg(built("../long/rumormill")),
        )
        .is_ok()
    };

    let launcher = LAUNCHERS.into_iter().find(works).ok_or("the built program cannot be reached")?;
    let mut results = String::new();
    let targets: &[&str] =
        if is_thorough() { &["it", "library", "long", "suites"] } else { &["it", "library"] };
    for target in targets {
        let tests = find_test_program(target)?;
        let chosen = list_tests(&tests)?.into_iter().filter(|name| is_chosen(target, name));
        let report = output(
            launch(launcher)
                .arg(&tests)
                .args(["--test-threads=8", "--include-ignored", "--exact"])
                .args(chosen),
        )?;

        results += &format!(
            "{target}, with `{launcher}`: {}\n",
            report.trim_end().lines().last().unwrap_or_default()
        );
    }
    Ok(results)
}

/// Returns the names of the tests in a program. Only a thorough stage gets the ignored ones.
pub(super) fn list_tests(program: &Path) -> Result<Vec<String>, String> {
    let mut names = read_test_names(program, "--include-ignored")?;
    if !is_thorough() {
        let ignored = read_test_names(program, "--ignored")?;
        names.retain(|name| !ignored.contains(name));
    }
    Ok(names)
}

fn read_test_names(program: &Path, selection: &str) -> Result<Vec<String>, String> {
    let list = output(command(program).args(["--list", "--format", "terse", selection]))?;
    Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
}

/// Returns whether the file of a test mentions Python.
/// Those files start most programs, and their tests end at once if they are skipped.
fn is_chosen(target: &str, test: &str) -> bool {
    let is_skipped = SKIPPED_MODULES.iter().any(|module| test.starts_with(module));
    let source = read_source(target, test);
    !is_skipped && (source.contains("python") || source.contains(".py"))
}

/// Returns the text of the file that has a test.
pub(super) fn read_source(target: &str, test: &str) -> String {
    let path = root().join("tests").join(target).join(test.replace("::", "/"));
    // An inline module is in the file of an outer one.
    let mut files = path.ancestors().flat_map(|module| [module.with_extension("rs"), module.join("mod.rs")]);
    files.find_map(|file| std::fs::read_to_string(file).ok()).unwrap_or_default()
}

/// Builds a target of tests with the profile `long`, and returns its program.
pub(super) fn find_test_program(target: &str) -> Result<PathBuf, String> {
    let messages = output(command("cargo").args([
        "test",
        "--profile",
        "long",
        "--test",
        target,
        "--no-run",
        "--message-format",
        "json",
    ]))?;

    let mut messages =
        messages.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let artifact =
        messages.find(|message| message["target"]["name"] == target && message["executable"].is_string());
    artifact
        .and_then(|artifact| artifact["executable"].as_str().map(PathBuf::from))
        .ok_or("cargo has built no tests".to_owned())
}

/// Returns the programs of Debian's essential packages, and those of the C compiler.
fn list_tools() -> Result<Vec<String>, String> {
    let packages =
        output(command("dpkg-query").args(["--show", "--showformat", "${Essential} ${Package}\n"]))?;
    let essential = packages.lines().filter_map(|line| line.strip_prefix("yes "));
    let files = output(command("dpkg-query").arg("--listfiles").args(essential))?;
    let is_program = |file: &&str| Path::new(file).parent().is_some_and(|folder| folder.ends_with("bin"));
    let others = ["awk", "cc", "as", "ld"].map(|name| format!("/usr/bin/{name}"));
    Ok(files.lines().filter(is_program).map(str::to_owned).chain(others).collect())
}

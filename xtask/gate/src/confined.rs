//! The stage that runs the traced tests of `cargo test` with fewer rights: with those of a container, and
//! then without ptrace, as on macOS and ARM. Each test must pass or skip itself.
//!
//! It needs neither root nor Docker, and does not imitate the mounts of a container.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod rights;

use std::path::Path;

use super::bare::{find_test_program, list_tests, read_source};
use super::{Outcome, command};

/// Words in the source of a test that may trace a program. The options find a test that has no probe.
const SIGNS_OF_TRACING: [&str; 5] = ["TRACING", "--virtual", "--client", "--system", "rumormill.toml"];

/// The rights that the tests have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Profile {
    /// Those that Docker gives by default.
    Container,
    /// The same without ptrace.
    WithoutPtrace,
}

/// Whether some test must skip itself, which shows that a profile has an effect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Skips {
    Required,
    Optional,
}

pub(super) fn run_tests() -> Outcome {
    Ok(run_target("it", Skips::Required)? + &run_target("library", Skips::Optional)?)
}

fn run_target(target: &str, skips: Skips) -> Outcome {
    let program = find_test_program(target)?;
    let mut tests = list_tests(&program)?;
    tests.retain(|name| may_trace(target, name));

    let mut results = String::new();
    for profile in [Profile::Container, Profile::WithoutPtrace] {
        // Rights belong to a thread and to the processes that it starts, so the next profile begins with all.
        let outcome =
            std::thread::scope(|scope| scope.spawn(|| run_confined(profile, &program, &tests, skips)).join());
        let summary =
            outcome.expect("a run returns its failure").map_err(|error| format!("{profile:?}: {error}"))?;
        results += &format!("{target}, {profile:?}: {summary}\n");
    }
    Ok(results)
}

/// Confines this thread for good, runs the tests, and says how many have left something out.
fn run_confined(profile: Profile, program: &Path, tests: &[String], skips: Skips) -> Outcome {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    rights::confine_thread(profile).map_err(|error| format!("cannot confine the tests: {error}"))?;

    let mut run = command(program);
    // With CARGO, the tests would wait for cargo to build the examples again.
    run.env_remove("RUMORMILL_NO_SKIP")
        .env_remove("RUMORMILL_THOROUGH")
        .env_remove("CARGO")
        .env("RUMORMILL_TEST_SIZE", "quick")
        .args(["--include-ignored", "--exact"])
        .args(tests);

    let output = run.output().map_err(|error| format!("{}: {error}", program.display()))?;
    let [report, notices] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if !output.status.success() {
        return Err(format!("a test that needs more rights must call `skip_without`\n{report}"));
    }

    let skipped = tests.iter().filter(|test| notices.contains(&format!("{test} "))).count();
    if skipped == 0 && skips == Skips::Required {
        return Err(format!("no test has skipped itself, so the profile {profile:?} has no effect"));
    }

    Ok(format!("{} tests passed, and {skipped} were skipped wholly or in part", tests.len() - skipped))
}

/// Returns whether a test has a sign of tracing, or a function or constant in its file that is not a test.
fn may_trace(target: &str, test: &str) -> bool {
    let name = test.rsplit("::").next().unwrap_or_default();
    let source = read_source(target, test);

    let is_relevant = |item: &&str| !item.contains("#[test]") || item.contains(&format!("fn {name}("));
    let lines = source.split("\n}\n").filter(is_relevant).flat_map(str::lines);
    let mut code = lines.filter(|line| !line.starts_with("use ") && !line.starts_with("//"));
    code.any(|line| SIGNS_OF_TRACING.iter().any(|sign| line.contains(sign)))
}

//! The property test of README.md and of the libraries' front pages, and the failure that they show.
//!
//! UPDATE_EXPECT=1 writes today's failure into those pages.

use expect_test::expect_file;
use support::manual::read;
use support::{CommandOutput, Workspace, fixed_command, root};

/// The pages with the example, each with what precedes its lines.
const PAGES: [(&str, &str); 2] = [("README.md", ""), ("src/lib.rs", "//! ")];

/// The variable that tells a copy of this program to run the example.
const RUNS_EXAMPLE: &str = "RUNS_EXAMPLE";

mod example;
mod fixed;

/// Returns the first block of a page that begins with `fence`, without its fences.
fn find_block<'a>(page: &'a str, fence: &str, prefix: &str) -> &'a str {
    let (_, rest) = page.split_once(fence).unwrap().1.split_once('\n').unwrap();
    rest.split_once(&format!("{prefix}```")).unwrap().0
}

fn add_prefix(text: &str, prefix: &str) -> String {
    text.lines().map(|line| format!("{prefix}{line}").trim_end().to_owned() + "\n").collect()
}

#[test]
fn the_pages_show_the_example() {
    let (_, code) = include_str!("front_pages/example.rs").split_once("\n\n").unwrap();
    let code = code.replace("pub(super) fn", "#[test]\nfn");
    for (path, prefix) in PAGES {
        assert!(read(path).contains(&add_prefix(&code, prefix)), "{path} has another example");
    }

    let (_, test) = code.rsplit_once("\n\n").unwrap();
    assert!(
        read("crates/node/src/lib.rs").contains(&add_prefix(test, "//! ")),
        "the node's page has another test"
    );
}

/// Runs one of these tests again, in a copy of this program that runs the example.
/// The example takes its seed from the environment, and saves its failure in the working directory.
fn run_example(test: &str, variables: &[(&str, &str)]) -> CommandOutput {
    let workspace = Workspace::new();
    let mut command = fixed_command(std::env::current_exe().unwrap());
    command.args(["--exact", &format!("front_pages::{test}"), "--nocapture"]);
    command.current_dir(workspace.path(".")).env(RUNS_EXAMPLE, "1").env("PROPTEST_RNG_SEED", "1");
    CommandOutput::new(command.envs(variables.iter().copied()).output().unwrap())
}

#[test]
fn the_pages_show_its_failure() {
    if std::env::var_os(RUNS_EXAMPLE).is_some() {
        return example::replicas_converge();
    }

    let message = run_example("the_pages_show_its_failure", &[]).stderr;
    let (start, end) = message.find("FAIL  ").zip(message.find("\n  events ")).expect(&message);

    for (path, prefix) in PAGES {
        let page = read(path);
        let failure = add_prefix(message[start..end].trim_end(), prefix);
        let updated = page.replacen(find_block(&page, "```text", prefix), &failure, 1);
        expect_file![root().join(path)].assert_eq(&updated);
    }
}

#[test]
fn the_fix_passes_without_a_warning() {
    if std::env::var_os(RUNS_EXAMPLE).is_some() {
        return fixed::replicas_converge();
    }

    let output = run_example("the_fix_passes_without_a_warning", &[("PROPTEST_CASES", "5")]);
    assert!(output.code == 0 && output.stderr.contains("passed 5 cases"), "{output:?}");
    assert!(!output.stderr.contains("warning"), "{output:?}");
}

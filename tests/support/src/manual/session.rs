//! Runs the commands of a page from top to bottom, as a reader would, and compares their output with the
//! page.
//!
//! UPDATE_EXPECT=1 writes the new output into the page, and the drawings that it makes into docs/images.

use expect_test::expect_file;

use super::blocks::{Comparison, Kind, parse_blocks, read};
use crate::{CommandOutput, Workspace, fixed_command, program, root, search_path};

/// A reader's shell.
/// It begins in a folder with the examples, and keeps its working directory between commands.
pub struct Session {
    workspace: Workspace,
    /// Shell code that runs before each command.
    preamble: String,
}

impl Session {
    pub fn new(preamble: &str) -> Session {
        let workspace = Workspace::new();
        assert_eq!(workspace.run(["new", "--examples", "demo"]).code, 0);
        workspace.write("directory", workspace.path("demo").to_str().unwrap());
        Session { workspace, preamble: preamble.to_owned() }
    }

    pub fn run_page(&self, path: &str) {
        let page = read(path);
        let lines: Vec<&str> = page.split_inclusive('\n').collect();
        let mut updated = String::new();
        let mut copied = 0;
        for block in parse_blocks(&page) {
            match block.kind {
                Kind::File(name) => self.write(&name, &block.text),
                Kind::Script => self.run_script(&block.text),
                Kind::Console(comparison) => {
                    updated += &lines[copied..block.lines.start].concat();
                    updated += &self.run_console(&block.text, comparison);
                    copied = block.lines.end;
                }
                _ => {}
            }
        }

        expect_file![root().join(path)].assert_eq(&(updated + &lines[copied..].concat()));
    }

    pub fn write(&self, name: &str, text: &str) {
        self.workspace.write(&self.resolve(name), text);
    }

    /// Runs commands with few seeds. Each must succeed, or for rumormill, come to a verdict.
    pub fn run_script(&self, script: &str) {
        let output = self.run(&format!("set -e; export MANUAL_IS_BRIEF=1\n{script}"));
        assert!(output.code == 0, "cannot run {script}{}{}", output.stdout, output.stderr);
    }

    /// Runs the commands of a console block, and returns the block as it should be.
    pub fn run_console(&self, block: &str, comparison: Comparison) -> String {
        let is_exact = comparison == Comparison::Exact || std::env::var_os("UPDATE_EXPECT").is_some();
        let mut updated = String::new();
        for (command, shown) in split_console(block) {
            let output = self.run(&command);
            assert!(output.code == 0 || !output.stdout.is_empty(), "cannot run {command}: {}", output.stderr);
            assert!(shown.is_empty() || !output.stdout.is_empty(), "no output of {command}{}", output.stderr);

            // The prose around a block depends on its verdict, so not even an update may change that.
            assert!(
                shown.is_empty() || find_verdict(&shown) == find_verdict(&output.stdout),
                "another verdict for {command}{}{}",
                output.stdout,
                output.stderr
            );

            updated += &format!("$ {command}{}", if is_exact { &output.stdout } else { &shown });
            if is_exact && let Some(name) = command.split_whitespace().find(|word| word.ends_with(".svg")) {
                let drawing = self.workspace.read(&self.resolve(name));
                expect_file![root().join("docs/images").join(name)].assert_eq(&drawing);
            }
        }
        updated
    }

    fn resolve(&self, name: &str) -> String {
        format!("{}/{name}", self.workspace.read("directory").trim_end())
    }

    fn run(&self, commands: &str) -> CommandOutput {
        let folders =
            [root().join("tests/fixtures/manual")].into_iter().chain(std::env::split_paths(search_path()));
        let script = format!("trap 'pwd > \"$MANUAL_STATE/directory\"' EXIT\n{}\n{commands}", self.preamble);
        let mut bash = fixed_command("bash");
        bash.args(["-c", &script]).current_dir(self.resolve("."));
        bash.env("PATH", std::env::join_paths(folders).unwrap());
        bash.env("MANUAL_PROGRAM", program()).env("MANUAL_STATE", self.workspace.path("."));

        let output = CommandOutput::new(bash.output().unwrap());

        // A pipe hides the exit code, so the stand-in for rumormill records its errors in a file.
        let has_error = self.workspace.path("error").exists();
        assert!(!has_error, "cannot run {commands}{}{}", output.stdout, output.stderr);
        output
    }
}

/// Returns each command of a console block, with the output that the block shows for it.
fn split_console(block: &str) -> Vec<(String, String)> {
    let mut commands: Vec<(String, String)> = Vec::new();
    for line in block.split_inclusive('\n') {
        if let Some(command) = line.strip_prefix("$ ") {
            commands.push((command.to_owned(), String::new()));
            continue;
        }

        let (command, shown) = commands.last_mut().expect("a console block begins with a command");
        if command.ends_with("\\\n") {
            *command += line;
        } else {
            *shown += line;
        }
    }
    commands
}

fn find_verdict(output: &str) -> Option<&str> {
    output.split_whitespace().find(|word| ["PASS", "FAIL", "UNKNOWN"].contains(word))
}

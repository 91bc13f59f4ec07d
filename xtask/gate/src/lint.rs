//! The usual linter for each file in another language than Rust, and the usual type checker for those that
//! are not tests.
//!
//! Files that are older than this rule are listed in `.ci/lint-exempt.txt`. `.ci/install` installs the tools.

use std::collections::BTreeMap;
use std::path::Path;

use super::{Outcome, command, files, output};
use crate::root;

const EXEMPT: &str = ".ci/lint-exempt.txt";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Language {
    Go,
    JavaScript,
    Python,
    Shell,
    /// A workflow of GitHub Actions.
    Workflow,
}

impl Language {
    /// Recognises a file by its extension, or else by the interpreter in its first line.
    fn of(file: &str) -> Option<Language> {
        let name = match Path::new(file).extension() {
            Some(extension) => extension.to_str()?.to_owned(),
            None => {
                let text = std::fs::read_to_string(root().join(file)).ok()?;
                text.lines().next()?.strip_prefix("#!")?.rsplit([' ', '/']).next()?.to_owned()
            }
        };
        match name.as_str() {
            "go" => Some(Language::Go),
            "js" | "mjs" | "cjs" | "node" => Some(Language::JavaScript),
            "py" | "python3" => Some(Language::Python),
            "sh" | "bash" | "sbatch" => Some(Language::Shell),
            "yml" | "yaml" if Path::new(file).parent()?.ends_with("workflows") => Some(Language::Workflow),
            _ => None,
        }
    }

    fn linter(self) -> &'static str {
        match self {
            // The libraries of examples come from Debian's packages.
            Language::Go => "env GO111MODULE=off GOPATH=/usr/share/gocode go vet",
            Language::JavaScript => {
                ".ci/node_modules/.bin/eslint --max-warnings 0 --config .ci/eslint.config.mjs"
            }
            Language::Python => "target/linters/bin/ruff check --no-cache",
            Language::Shell => "shellcheck",
            Language::Workflow => "target/actionlint/bin/actionlint",
        }
    }

    fn type_checker(self) -> Option<&'static str> {
        match self {
            Language::Go | Language::Shell | Language::Workflow => None,
            Language::JavaScript => Some(
                ".ci/node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --target es2022 --module nodenext \
                 --typeRoots .ci/node_modules/@types --types node",
            ),
            // Imported files may be exempt, and the client libraries of servers are not installed for the
            // checker.
            Language::Python => Some(
                "target/linters/bin/mypy --cache-dir target/mypy --disallow-untyped-defs --scripts-are-modules --follow-imports silent \
                 --disable-error-code import-not-found --disable-error-code import-untyped",
            ),
        }
    }
}

fn is_test(file: &str) -> bool {
    file.split('/').any(|part| part == "tests" || part.starts_with("test_") || part.contains(".test."))
}

pub(super) fn check_new_files() -> Outcome {
    let list = std::fs::read_to_string(root().join(EXEMPT)).map_err(|error| format!("{EXEMPT}: {error}"))?;
    let exempt: Vec<&str> = list.lines().filter(|line| !line.starts_with('#')).collect();
    let all = files(&[])?;
    if let Some(gone) = exempt.iter().find(|name| !all.iter().any(|file| file == *name)) {
        return Err(format!("{EXEMPT} names {gone}, which does not exist: correct or remove the line"));
    }

    // The tools take the files of one folder as one package.
    let mut packages: BTreeMap<(Language, Option<&Path>), Vec<&str>> = BTreeMap::new();
    for file in all.iter().filter(|file| !exempt.contains(&file.as_str())) {
        if let Some(language) = Language::of(file) {
            packages.entry((language, Path::new(file).parent())).or_default().push(file);
        }
    }

    let mut checked = String::new();
    for ((language, folder), files) in packages {
        // Go cannot check a part of a package.
        let package = format!("./{}", folder.unwrap_or(Path::new("")).display());
        run_tool(
            language.linter(),
            &if language == Language::Go { vec![package.as_str()] } else { files.clone() },
        )?;

        let sources: Vec<&str> = files.iter().copied().filter(|file| !is_test(file)).collect();
        if let Some(checker) = language.type_checker().filter(|_| !sources.is_empty()) {
            run_tool(checker, &sources)?;
        }

        checked += &format!("{language:?}: {}\n", files.join(" "));
    }
    Ok(checked)
}

fn run_tool(tool: &str, files: &[&str]) -> Outcome {
    // `env` finds a relative path from the root of the repository.
    output(command("env").args(tool.split_whitespace()).args(files))
}

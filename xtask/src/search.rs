//! The small benchmark of the search: the CPU time until a hunt finds each bug that is planted in
//! `tests/fixtures/planted`.
//!
//! The builds take turns for each seed, so that the load of the machine affects them alike.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::defects::process_tree::run_with_cpu_limit;
use crate::defects::{Result, succeed};
use crate::root;

/// The seeds at which hunts begin.
/// The last is in the middle of the plan's cycle, so it lacks the short runs at the start.
const FIRST_SEEDS: [u64; 3] = [0, 1_000, 2_037];

/// The value of `$BUG` with which a program is correct.
const NO_BUG: &str = "none";

/// A program in C, with the options of its hunt and the values of `$BUG`.
struct Fixture {
    name: &'static str,
    options: &'static str,
    bugs: &'static [&'static str],
}

/// The programs that have many steps. The plan was tuned on them.
const SERVICES: [Fixture; 3] = [
    Fixture {
        name: "service",
        options: "--system service.toml",
        bugs: &[
            "no-sync",
            "compaction",
            "recovery",
            "claim",
            "check-then-put",
            "blind-retry",
            "sigterm",
            "short-read",
        ],
    },
    Fixture {
        name: "raft",
        options: "--system raft.toml",
        bugs: &["stale-leader", "no-term-check", "follower-no-sync", "vote-by-term", "vote-by-length"],
    },
    Fixture {
        name: "counter",
        options: "-w g-counter --bin ./counter --virtual --node-count 3",
        bugs: &["no-resend"],
    },
];

/// Tiny programs, each with a bug that only one rule of the plan finds early.
const RULES: [Fixture; 8] = [
    Fixture { name: "store", options: "--system store.toml", bugs: &["warm-up"] },
    Fixture { name: "tape", options: "--system tape.toml", bugs: &["early-confirm"] },
    Fixture { name: "index", options: "--system index.toml", bugs: &["removes-first"] },
    Fixture { name: "clock", options: "--system clock.toml", bugs: &["gives-up"] },
    Fixture { name: "meter", options: "--system meter.toml", bugs: &["two-reads"] },
    Fixture { name: "keys", options: "--system keys.toml", bugs: &["no-folder-sync"] },
    Fixture { name: "mirror", options: "--system mirror.toml", bugs: &["small-ring"] },
    Fixture { name: "desk", options: "--system desk.toml", bugs: &["late-check-in"] },
];

fn list_fixtures() -> impl Iterator<Item = &'static Fixture> {
    SERVICES.iter().chain(&RULES)
}

/// The first failure of a hunt.
#[derive(Clone)]
struct Find {
    cpu_seconds: f64,
    /// `None` for a failure of the calibration, and for a build that names no strategy.
    strategy: Option<String>,
}

struct Benchmark {
    folder: PathBuf,
    limit_seconds: f64,
}

/// Prints a table with a column for each program. An empty list of bugs means all, and the correct programs.
///
/// # Errors
/// If a fixture does not compile, a hunt ends without a report, or the last build fails a correct program.
pub fn run(programs: &[PathBuf], bugs: &[String], limit_seconds: f64) -> Result<()> {
    let is_known = |bug: &str| bug == NO_BUG || list_fixtures().any(|fixture| fixture.bugs.contains(&bug));
    if let Some(bug) = bugs.iter().find(|bug| !is_known(bug)) {
        return Err(format!("there is no bug `{bug}`; tests/fixtures/planted/README.md lists them").into());
    }

    let is_chosen = |bug: &str| bugs.is_empty() || bugs.iter().any(|chosen| chosen == bug);
    let benchmark = Benchmark { folder: compile_fixtures()?, limit_seconds };

    let names: Vec<_> = programs.iter().map(|program| program.display().to_string()).collect();
    println!("| program | bug | {} |\n|---|---|{}", names.join(" | "), "---|".repeat(names.len()));
    benchmark.print_group("services", &SERVICES, programs, &is_chosen)?;
    benchmark.print_group("rules", &RULES, programs, &is_chosen)
}

/// Returns a new folder with the programs and their system files.
fn compile_fixtures() -> Result<PathBuf> {
    let folder = root().join("target/search");
    if folder.exists() {
        std::fs::remove_dir_all(&folder)?;
    }

    std::fs::create_dir_all(&folder)?;
    for file in std::fs::read_dir(root().join("tests/fixtures/planted"))? {
        let file = file?;
        std::fs::copy(file.path(), folder.join(file.file_name()))?;
    }

    for Fixture { name, .. } in list_fixtures() {
        succeed(Command::new("cc").args(["-o", name, &format!("{name}.c")]).current_dir(&folder))?;
    }
    Ok(folder)
}

impl Benchmark {
    /// Prints the rows of the chosen bugs of some fixtures, and their sums.
    fn print_group(
        &self,
        group: &str,
        fixtures: &[Fixture],
        programs: &[PathBuf],
        is_chosen: &dyn Fn(&str) -> bool,
    ) -> Result<()> {
        let mut columns = vec![Vec::new(); programs.len()];
        for fixture in fixtures {
            for bug in fixture.bugs.iter().filter(|bug| is_chosen(bug)) {
                for seed in FIRST_SEEDS {
                    for (program, column) in programs.iter().zip(&mut columns) {
                        column.push(self.hunt(program, fixture, bug, seed)?);
                    }
                }
                print_row(fixture.name, bug, &columns, |column| {
                    format_times(&column[column.len() - FIRST_SEEDS.len()..])
                });
            }
            if let Some(program) = programs.last()
                && is_chosen(NO_BUG)
                && self.hunt(program, fixture, NO_BUG, FIRST_SEEDS[0])?.is_some()
            {
                return Err(
                    format!("the correct {} fails; see {}", fixture.name, self.folder.display()).into()
                );
            }
        }

        if columns.iter().any(|column| !column.is_empty()) {
            print_row(group, "found", &columns, |column| {
                format!("{} of {}", column.iter().flatten().count(), column.len())
            });
            print_row(group, "median", &columns, |column| format_times(&[find_median(column)]));
            print_row(group, "found by", &columns, format_strategies);
        }
        Ok(())
    }

    /// Returns the first failure, or `None` if there is none within the limit.
    fn hunt(&self, program: &Path, fixture: &Fixture, bug: &str, seed: u64) -> Result<Option<Find>> {
        let report = self.folder.join("report.json");
        let log = self.folder.join("stderr.txt");
        let mut command = Command::new(std::path::absolute(program)?);
        command
            .args("hunt --fail-fast --budget 0s --jobs 1 --for 1h --start-date 2030-01-01 --json".split(' '))
            .args(fixture.options.split(' '))
            .args(["--seed", &seed.to_string(), "--env", &format!("BUG={bug}")])
            .current_dir(&self.folder)
            .stdout(File::create(&report)?)
            .stderr(File::create(&log)?);

        let cpu_seconds = run_with_cpu_limit(&mut command, self.limit_seconds)
            .map_err(|error| format!("{}: {error}", program.display()))?;

        let result: Value = serde_json::from_slice(&std::fs::read(report)?)
            .map_err(|_| format!("{command:?} has printed no report; see {}", log.display()))?;
        let strategy = result["failures"][0]["strategy"].as_str().map(str::to_owned);
        Ok((result["verdict"] == "fail").then_some(Find { cpu_seconds, strategy }))
    }
}

/// Returns the upper median. A miss counts as longer than any time.
fn find_median(finds: &[Option<Find>]) -> Option<Find> {
    let mut found: Vec<_> = finds.iter().flatten().cloned().collect();
    found.sort_by(|a, b| a.cpu_seconds.total_cmp(&b.cpu_seconds));
    found.into_iter().nth(finds.len() / 2)
}

fn format_times(finds: &[Option<Find>]) -> String {
    let format = |find: &Option<Find>| match find {
        Some(find) => format!("{:.1}", find.cpu_seconds),
        None => "miss".to_owned(),
    };
    finds.iter().map(format).collect::<Vec<_>>().join(", ")
}

/// Returns the number of finds of each strategy, such as "steps 3, swarm 1".
fn format_strategies(finds: &[Option<Find>]) -> String {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for find in finds.iter().flatten() {
        *counts.entry(find.strategy.as_deref().unwrap_or("no strategy")).or_default() += 1;
    }
    counts.iter().map(|(name, count)| format!("{name} {count}")).collect::<Vec<_>>().join(", ")
}

fn print_row(
    program: &str,
    bug: &str,
    columns: &[Vec<Option<Find>>],
    format: impl Fn(&[Option<Find>]) -> String,
) {
    println!(
        "| {program} | {bug} | {} |",
        columns.iter().map(|column| format(column)).collect::<Vec<_>>().join(" | ")
    );
}

//! Measures the CPU time until a hunt, a property test and a hand-written harness find each bug.
//!
//! `bugs measure` prints the table, and `bugs scenarios` prints a line with the scenario of each bug.
//! Any other command is that of rumormill, with these protocols added.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use clap::Parser;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rumormill::run::{QuietPanics, read};
use rumormill::workload::Verdict;
use rustix::process::{Pid, Signal, kill_process};
use rustix::time::{ClockId, clock_gettime};

mod subjects;

use subjects::{NO_BUG, Subject, list_protocols, list_subjects};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The distance between the seeds at which searches begin. It is a multiple of a hunt's cycle.
const SEED_DISTANCE: u64 = 100_000;

/// Print the median CPU seconds until each bug is found. The columns take turns for each seed.
#[derive(Parser)]
struct Args {
    /// Measure only these bugs, or the bugs of these scenarios. `none` stands for the correct protocols.
    bugs: Vec<String>,
    /// The columns: hunt, test, harness, or the path of another build of this program, which then hunts.
    #[arg(long, value_delimiter = ',', default_value = "hunt,test,harness")]
    columns: Vec<String>,
    /// The CPU time after which a search counts as a miss.
    #[arg(long, default_value_t = 20.0)]
    seconds: f64,
    /// The number of searches for each cell.
    #[arg(long, default_value_t = 5)]
    seeds: u64,
    /// The cases after which a property test counts as a miss. The templates have 50 and 100.
    #[arg(long, default_value_t = 100)]
    cases: u32,
}

/// One search for one bug.
struct Search<'a> {
    subject: &'a Subject,
    scenario_text: &'a str,
    seed: u64,
    limit_seconds: f64,
    cases: u32,
}

fn main() -> Result<ExitCode> {
    if std::env::args_os().nth(1).is_some_and(|command| command == "scenarios") {
        for subject in list_subjects() {
            for bug in &subject.bugs {
                println!("{}", subject.to_scenario_text(bug)?);
            }
        }
        return Ok(ExitCode::SUCCESS);
    }

    if std::env::args_os().nth(1).is_none_or(|command| command != "measure") {
        return Ok(rumormill::cli::main(list_protocols()));
    }

    let args = Args::parse_from(std::env::args_os().skip(1));
    let _quiet = QuietPanics::begin();
    println!("| scenario | bug | {} |", args.columns.join(" | "));
    println!("|---|---|{}", "---|".repeat(args.columns.len()));

    for subject in list_subjects() {
        let is_named = |name: &str| args.bugs.iter().any(|named| named == name);
        let has_all = args.bugs.is_empty() || is_named(subject.name);
        let bugs = subject.bugs.iter().copied().filter(|bug| has_all || is_named(bug));
        for bug in bugs.chain(is_named(NO_BUG).then_some(NO_BUG)) {
            println!("| {} | {bug} | {} |", subject.name, measure_row(&args, &subject, bug)?.join(" | "));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns a cell for each column. A column ends when most of its searches have missed.
fn measure_row(args: &Args, subject: &Subject, bug: &str) -> Result<Vec<String>> {
    let scenario_text = &subject.to_scenario_text(bug)?;
    let mut columns = vec![Vec::new(); args.columns.len()];
    for number in 0..args.seeds {
        let seed = number * SEED_DISTANCE;
        let search = Search { subject, scenario_text, seed, limit_seconds: args.seconds, cases: args.cases };
        for (name, times) in args.columns.iter().zip(&mut columns) {
            if 2 * times.iter().filter(|time: &&Option<f64>| time.is_none()).count() as u64 > args.seeds {
                continue;
            }
            times.push(match name.as_str() {
                "hunt" => search.hunt(&std::env::current_exe()?)?,
                "test" => search.test_property()?,
                "harness" => search.run_harness()?,
                path => search.hunt(&std::path::absolute(PathBuf::from(path))?)?,
            });
        }
    }

    Ok(columns.iter().map(|times| format_median(times, args.seeds)).collect())
}

/// Returns the median, and how many searches have found the bug if not all have.
fn format_median(times: &[Option<f64>], seed_count: u64) -> String {
    let mut found: Vec<_> = times.iter().flatten().collect();
    found.sort_by(|a, b| a.total_cmp(b));
    let median = found.get(seed_count as usize / 2).map_or("miss".to_owned(), |time| format!("{time:.3}"));
    if found.is_empty() || found.len() == times.len() {
        return median;
    }
    format!("{median} ({} of {})", found.len(), times.len())
}

impl Search<'_> {
    /// Returns the CPU time of a hunt that fails, with the start of its process.
    fn hunt(&self, program: &Path) -> Result<Option<f64>> {
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("scenario.json"), self.scenario_text)?;
        let mut hunt = Command::new(program)
            .args("hunt scenario.json --fail-fast --budget 0s --jobs 1 --for 1h --json --seed".split(' '))
            .arg(self.seed.to_string())
            .current_dir(&folder)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;

        // The times of a process that has ended can be read until it is waited for.
        let pid = Pid::from_child(&hunt);
        loop {
            std::thread::sleep(Duration::from_millis(20));
            let stat = procfs::process::Process::new(pid.as_raw_pid())?.stat()?;
            let seconds = (stat.utime + stat.stime) as f64 / procfs::ticks_per_second() as f64;
            if stat.state == 'Z' {
                return match hunt.wait()?.code() {
                    Some(1) => Ok(Some(seconds)),
                    code => Err(format!("a hunt of {} has ended with {code:?}", self.subject.name).into()),
                };
            }

            if seconds > self.limit_seconds {
                kill_process(pid, Signal::KILL)?;
                hunt.wait()?;
                return Ok(None);
            }
        }
    }

    /// Returns the CPU time until a case of the template's property test fails.
    fn test_property(&self) -> Result<Option<f64>> {
        let start = read_cpu_seconds();
        let strategy = (self.subject.storms)(self.scenario_text).with_walks();
        let mut runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(self.seed), ..Config::default() });
        for _ in 0..self.cases {
            let storm = strategy.new_tree(&mut runner).map_err(|reason| reason.to_string())?.current();
            if storm.run().verdict == Verdict::Fail {
                return Ok(Some(read_cpu_seconds() - start));
            }
        }
        Ok(None)
    }

    fn run_harness(&self) -> Result<Option<f64>> {
        let scenario = read(self.subject.protocol, "the scenario", self.scenario_text)?;
        let start = read_cpu_seconds();
        let goes_on = || read_cpu_seconds() < start + self.limit_seconds;
        let has_failed = (self.subject.harness)(&scenario, self.seed, &goes_on);
        Ok(has_failed.then(|| read_cpu_seconds() - start))
    }
}

fn read_cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

//! Tests real programs in virtual time, and prints their ptrace stops and CPU time: the table of
//! benches/README.md.
//!
//! `cargo bench --bench stops -- [tiny] [--against=PROGRAM] [ROW...]`. `PROGRAM` is another rumormill, by its
//! absolute path. It runs each test in turns with this one, and must get the same digest. With `tiny`, each
//! test is short and runs once, and servers run only if they are named; that only shows that the benchmark
//! works. A row is skipped if its programs are not installed. It needs Linux on x86-64.
//!
//! A stop is *futile* if a thread wakes only to find that it must go on waiting. Normally that happens only
//! when threads wait for file locks, or for more than 64 files at once. Without `pidfd_getfd`, it happens at
//! every wait for a file. In the manual's table, 3 % of the stops of PostgreSQL were futile, and no others.
#![expect(clippy::print_stdout, reason = "a benchmark runs programs and prints a table")]

use std::error::Error;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

mod cpu_time;

use cpu_time::children_cpu_seconds;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Number of runs of each test. The one with the least CPU time is printed.
const RUNS: u32 = 3;

const BROADCAST: &str = "-w broadcast --node-count 5 --nemesis partition";
const LIN_KV: &str = "-w lin-kv --sockets --node-count 3 --settle 1 --nemesis partition --nemesis-interval 3";
const SERVERS: &str = "--settle 2 --nemesis-interval 5";

struct Row {
    name: &'static str,
    /// Programs, and modules of Python with the prefix `python3-`.
    needs: &'static [&'static str],
    options: [&'static str; 2],
    /// How long clients send requests.
    seconds: u32,
    subject: Subject,
}

enum Subject {
    /// A Python script or a Go program for `--bin`, relative to the project, and its arguments.
    Node(&'static str, &'static [&'static str]),
    /// The folder of examples/servers with the server and its client, and the command for `--ready`.
    Server { folder: &'static str, ready: &'static str },
}

const ROWS: [Row; 6] = [
    Row {
        name: "Python",
        needs: &["python3"],
        options: [BROADCAST, ""],
        seconds: 60,
        subject: Subject::Node("examples/broadcast.py", &[]),
    },
    Row {
        name: "Go",
        needs: &["go"],
        options: [BROADCAST, ""],
        seconds: 60,
        subject: Subject::Node("tests/fixtures/unchanged/node.go", &[]),
    },
    Row {
        name: "Redis",
        needs: &["python3", "redis-server"],
        options: [LIN_KV, "--rate 20 --latency 20"],
        seconds: 10,
        subject: Subject::Node("examples/sockets/redis_adapter.py", &["read-primary"]),
    },
    Row {
        name: "etcd",
        needs: &["python3", "etcd"],
        options: [LIN_KV, "--rate 10 --latency 5"],
        seconds: 12,
        subject: Subject::Node("examples/sockets/etcd_adapter.py", &[]),
    },
    Row {
        name: "etcd-server",
        needs: &["etcd", "etcdctl", "python3-etcd3"],
        options: [SERVERS, "-w lin-kv --node-count 3 --rate 30 --nemesis partition,crash"],
        seconds: 30,
        subject: Subject::Server { folder: "etcd", ready: "etcdctl endpoint health" },
    },
    Row {
        name: "PostgreSQL",
        needs: &["pg_ctlcluster", "python3-psycopg2"],
        options: [
            SERVERS,
            "-w txn-list-append --node-count 1 --concurrency 4 --rate 50 --nemesis crash --setup ./setup.sh",
        ],
        seconds: 30,
        subject: Subject::Server { folder: "postgres", ready: "pg_isready -h 127.0.0.1" },
    },
];

struct Measurement {
    nodes: u64,
    simulated_seconds: f64,
    stops: u64,
    futile_stops: u64,
    cpu_seconds: f64,
    digest: Value,
}

fn main() -> Result<()> {
    let mut is_tiny = false;
    let mut programs = vec![support::built_program().display().to_string()];
    let mut names = Vec::new();
    for argument in std::env::args().skip(1).filter(|argument| argument != "--bench") {
        if argument == "tiny" {
            is_tiny = true;
        } else if let Some(program) = argument.strip_prefix("--against=") {
            programs.push(program.to_owned());
        } else if ROWS.iter().any(|row| row.name == argument) {
            names.push(argument);
        } else {
            let rows = ROWS.map(|row| row.name).join(", ");
            return Err(format!("there is no row `{argument}`; the rows are {rows}").into());
        }
    }

    if cfg!(not(all(target_os = "linux", target_arch = "x86_64"))) {
        println!("skipped: programs can be traced only by Linux on x86-64");
        return Ok(());
    }

    // Processes that outlive their parent become children of this one, so that their CPU time counts, too.
    #[cfg(target_os = "linux")]
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
    let others = programs.len() - 1;
    print!("| program | nodes | real time | stops | futile | CPU time | CPU / real time |");
    println!("{}", " CPU time of the other | this / other |".repeat(others));
    println!("|{}", "---|".repeat(7 + 2 * others));

    let is_chosen = |row: &&Row| match names[..] {
        [] => !is_tiny || matches!(row.subject, Subject::Node(..)),
        _ => names.iter().any(|name| name == row.name),
    };

    for row in ROWS.iter().filter(is_chosen) {
        match row.needs.iter().find(|name| !is_installed(name)) {
            Some(missing) => println!("| {} | skipped: needs {missing} | | | | | |", row.name),
            None if is_tiny => print_row(row, &measure(row, &programs, 1, 1)?),
            None => print_row(row, &measure(row, &programs, row.seconds, RUNS)?),
        }
    }
    Ok(())
}

fn is_installed(name: &str) -> bool {
    if let Some(module) = name.strip_prefix("python3-") {
        // The clients of the examples use the system's Python.
        return read_output(Command::new("/usr/bin/python3").args(["-c", &format!("import {module}")]))
            .is_ok();
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(name).is_file())
}

/// Prints the measurement of this program, which is the first, and the CPU times of the others.
fn print_row(row: &Row, measurements: &[Measurement]) {
    let Measurement { nodes, simulated_seconds, stops, futile_stops, cpu_seconds, .. } = measurements[0];
    print!(
        "| {} | {nodes} | {simulated_seconds:.1} s | {stops} | {:.1} % | {cpu_seconds:.2} s | 1/{:.1} |",
        row.name,
        100.0 * futile_stops as f64 / stops as f64,
        simulated_seconds / cpu_seconds
    );

    for other in &measurements[1..] {
        print!(" {:.2} s | {:.2} |", other.cpu_seconds, cpu_seconds / other.cpu_seconds);
    }

    println!();
}

/// Runs a row's test `runs` times with each rumormill in turns.
/// Returns the run of each with the least CPU time.
fn measure(row: &Row, programs: &[String], seconds: u32, runs: u32) -> Result<Vec<Measurement>> {
    let scratch = tempfile::tempdir()?;
    let [shared, own] = row.options;
    let options =
        format!("test --json --count-stops --start-date 2030-01-01 --time-limit {seconds} {shared} {own}");
    let mut words: Vec<String> = options.split_whitespace().map(str::to_owned).collect();
    let folder = match row.subject {
        Subject::Node(source, arguments) => {
            words.extend(["--virtual", "--bin"].map(str::to_owned));
            words.extend(prepare_node(source, scratch.path())?);
            words.extend(arguments.iter().copied().map(str::to_owned));
            scratch.path().to_owned()
        }
        Subject::Server { folder, ready } => {
            words.extend(
                ["--server", "./server.sh", "--client", "./client.py", "--ready", ready].map(str::to_owned),
            );
            Path::new(ROOT).join("examples/servers").join(folder)
        }
    };

    let mut best: Vec<Measurement> = Vec::new();
    for _ in 0..runs {
        for (index, program) in programs.iter().enumerate() {
            let run = run_once(Command::new(program).args(&words).current_dir(&folder))?;
            if let Some(first) = best.first().filter(|first| first.digest != run.digest) {
                let name = row.name;
                let expected = &first.digest;
                return Err(format!("{name}: {program} got the digest {}, not {expected}", run.digest).into());
            }

            match best.get_mut(index) {
                None => best.push(run),
                Some(least) if run.cpu_seconds < least.cpu_seconds => *least = run,
                Some(_) => {}
            }
        }
    }
    Ok(best)
}

/// Builds a node's program if necessary, and returns the words that follow `--bin`.
fn prepare_node(source: &str, folder: &Path) -> Result<Vec<String>> {
    let source = format!("{ROOT}/{source}");
    if source.ends_with(".go") {
        read_output(
            Command::new("go")
                .args(["build", "-o", "node", &source])
                .env("CGO_ENABLED", "0")
                .current_dir(folder),
        )?;
        return Ok(vec!["./node".to_owned(), "--".to_owned()]);
    }

    // `python3` may be a launcher script, which starts slowly.
    let (python, _) = read_output(Command::new("python3").args(["-c", "import sys; print(sys.executable)"]))?;
    Ok(vec![python.trim().to_owned(), "--".to_owned(), source])
}

fn run_once(command: &mut Command) -> Result<Measurement> {
    let cpu_before = children_cpu_seconds()?;
    let (stdout, stderr) = read_output(command)?;
    #[cfg(target_os = "linux")]
    while rustix::process::wait(rustix::process::WaitOptions::empty()).is_ok() {}

    let cpu_seconds = children_cpu_seconds()? - cpu_before;
    let report: Value = serde_json::from_str(&stdout)?;
    let counts: Value = serde_json::from_str(stderr.lines().last().unwrap_or_default())?;
    let number = |object: &Value, key: &str| object[key].as_u64().ok_or(format!("the output has no `{key}`"));
    Ok(Measurement {
        nodes: number(&report, "nodes")?,
        simulated_seconds: number(&report, "ended_ns")? as f64 / 1e9,
        stops: number(&counts, "stops")?,
        futile_stops: number(&counts, "futile_stops")?,
        cpu_seconds,
        digest: report.get("digest").ok_or("the output has no `digest`")?.clone(),
    })
}

/// Runs a command, and returns its stdout and stderr.
/// Exit code 2 is accepted, because a short test may have too few answers for a verdict.
fn read_output(command: &mut Command) -> Result<(String, String)> {
    let output = command.output()?;
    let stdout = String::from_utf8(output.stdout)?;
    let stderr = String::from_utf8(output.stderr)?;
    if !matches!(output.status.code(), Some(0 | 2)) {
        return Err(format!("{command:?} ended with {}:\n{stdout}{stderr}", output.status).into());
    }
    Ok((stdout, stderr))
}

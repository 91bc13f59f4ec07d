//! Runs the program on inputs of size 1 and size 10, and prints CPU time, peak memory and their ratios: the
//! table from which benches/README.md quotes.
//!
//! `cargo bench --bench growth [tiny] [ROW...]`. With `tiny`, each input is small and runs once, which only
//! shows that the benchmark works. It reads `/proc`, so it needs Linux. For the row `connections`, this
//! program is also the node.
#![expect(
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "a benchmark runs programs and prints a table"
)]

use std::error::Error;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};

mod cpu_time;
#[path = "growth/history.rs"]
mod history;

use cpu_time::children_cpu_seconds;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// A command is repeated until it has used this much CPU time, in seconds, because `/proc` counts in ticks.
const MIN_CPU_SECONDS: f64 = 1.0;
const MEMORY_SAMPLE_INTERVAL: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, PartialEq)]
enum Scale {
    Tiny,
    Full,
}

struct Row {
    name: &'static str,
    unit: &'static str,
    tiny_size: u32,
    size: u32,
    /// The arguments of the program. `SIZE` stands for the size, and `SELF` for this benchmark.
    command: &'static str,
    exit_code: i32,
}

const ROWS: [Row; 8] = [
    Row {
        name: "mesh",
        unit: "nodes",
        tiny_size: 50,
        size: 1_000,
        command: "run mesh --set nodes=SIZE --set workload.broadcast.rate=0.2 --set expect={}",
        exit_code: 0,
    },
    Row {
        name: "broadcast",
        unit: "s",
        tiny_size: 1,
        size: 20,
        command: "test -w broadcast --node-count 25 --rate 100 --loss 0.2 --set protocol.gossip.anti_entropy=null --time-limit SIZE",
        exit_code: 1,
    },
    Row {
        name: "kafka",
        unit: "s",
        tiny_size: 1,
        size: 10,
        command: "test -w kafka --node-count 2 --concurrency 2n --rate 1000 --time-limit SIZE",
        exit_code: 0,
    },
    Row {
        name: "connections",
        unit: "connections",
        tiny_size: 2,
        size: 90,
        command: "test -w echo --virtual --sockets --node-count 2 --time-limit 20 --rate 1 --latency 1 --bin SELF -- node SIZE",
        exit_code: 0,
    },
    Row {
        name: "links",
        unit: "links",
        tiny_size: 10,
        size: 1_500,
        command: "check links.json",
        exit_code: 0,
    },
    Row {
        name: "history",
        unit: "operations",
        tiny_size: 200,
        size: 100_000,
        command: "judge -w lin-kv history.edn",
        exit_code: 0,
    },
    Row {
        name: "history-unique",
        unit: "operations",
        tiny_size: 200,
        size: 100_000,
        command: "judge -w lin-kv history.edn",
        exit_code: 0,
    },
    Row {
        name: "history-keys",
        unit: "operations",
        tiny_size: 200,
        size: 100_000,
        command: "judge -w lin-kv history.edn",
        exit_code: 0,
    },
];

struct Usage {
    cpu_seconds: f64,
    peak_megabytes: f64,
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    if let [mode, count] = &arguments[..]
        && mode == "node"
    {
        return serve_echo(count.parse()?);
    }

    let (tiny, names): (Vec<&String>, _) = arguments.iter().partition(|argument| *argument == "tiny");
    let scale = if tiny.is_empty() { Scale::Full } else { Scale::Tiny };
    if let Some(name) = names.iter().find(|name| ROWS.iter().all(|row| row.name != **name)) {
        return Err(format!(
            "there is no row `{name}`; the rows are {}",
            ROWS.map(|row| row.name).join(", ")
        )
        .into());
    }

    println!("| row | sizes | CPU seconds | ratio | peak MB | ratio |\n|---|---|---|---|---|---|");
    for row in ROWS.iter().filter(|row| names.is_empty() || names.iter().any(|name| *name == row.name)) {
        let sizes = match scale {
            Scale::Tiny => [row.tiny_size, 2 * row.tiny_size],
            Scale::Full => [row.size, 10 * row.size],
        };
        let small = measure(row, sizes[0], scale)?;
        let large = measure(row, sizes[1], scale)?;
        println!(
            "| {} | {} / {} {} | {:.3} / {:.3} | {:.1} | {:.0} / {:.0} | {:.1} |",
            row.name,
            sizes[0],
            sizes[1],
            row.unit,
            small.cpu_seconds,
            large.cpu_seconds,
            large.cpu_seconds / small.cpu_seconds,
            small.peak_megabytes,
            large.peak_megabytes,
            large.peak_megabytes / small.peak_megabytes
        );
    }
    Ok(())
}

/// Returns the mean CPU time of a command with its child processes, and the peak memory of the program alone.
fn measure(row: &Row, size: u32, scale: Scale) -> Result<Usage> {
    let folder = tempfile::tempdir()?;
    if row.command.contains("links.json") {
        write_links(folder.path(), size)?;
    }

    match row.name {
        "history" => history::write(folder.path(), size, history::Values::Few, size)?,
        "history-unique" => history::write(folder.path(), size, history::Values::Unique, size)?,
        "history-keys" => history::write(folder.path(), size, history::Values::Few, 100)?,
        _ => {}
    }

    let mut command = Command::new(support::built_program());
    for word in row.command.replace("SIZE", &size.to_string()).split(' ') {
        command.arg(if word == "SELF" { std::env::current_exe()? } else { word.into() });
    }

    command.current_dir(folder.path()).stdout(Stdio::null());
    let cpu_before = children_cpu_seconds()?;
    let mut runs = 0;
    let mut peak_megabytes = 0.0;
    loop {
        let mut child = command.spawn()?;
        let status = loop {
            if let Some(status) = child.try_wait()? {
                break status;
            }
            peak_megabytes = read_peak_megabytes(child.id()).unwrap_or(0.0).max(peak_megabytes);
            std::thread::sleep(MEMORY_SAMPLE_INTERVAL);
        };

        if status.code() != Some(row.exit_code) {
            return Err(format!("{command:?} ended with {status}, not with {}", row.exit_code).into());
        }

        runs += 1;
        let cpu_seconds = children_cpu_seconds()? - cpu_before;
        if scale == Scale::Tiny || cpu_seconds >= MIN_CPU_SECONDS {
            return Ok(Usage { cpu_seconds: cpu_seconds / f64::from(runs), peak_megabytes });
        }
    }
}

/// Returns the peak resident memory of a process so far, or `None` if it has ended.
fn read_peak_megabytes(pid: u32) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let kibibytes = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"))?;
    Some(kibibytes.trim().parse::<f64>().ok()? * 1024.0 / 1e6)
}

/// Writes a scenario whose nodes form a line, with a table of its links.
fn write_links(folder: &Path, count: u32) -> Result<()> {
    let table: Vec<String> = (0..count).map(|from| format!("{from},{}\n", from + 1)).collect();
    fs::write(folder.join("links.csv"), table.concat())?;
    let scenario = json!({
        "name": "links", "nodes": count + 1, "protocol": { "flood": {} }, "workload": { "broadcast": {} }, "edges": "links.csv"
    });
    Ok(fs::write(folder.join("links.json"), scenario.to_string())?)
}

/// Serves the workload `echo`.
/// At its first request, n0 opens `count` connections to n1, and both keep them open.
fn serve_echo(count: usize) -> Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7000")?;
    std::thread::spawn(move || listener.incoming().collect::<Vec<_>>());
    let mut connections = Vec::new();
    for line in std::io::stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let me = &request["dest"];
        let body = &request["body"];

        let mut response = json!({ "type": "init_ok", "in_reply_to": body["msg_id"] });
        if body["type"] == "echo" {
            while me == "n0" && connections.len() < count {
                connections.push(TcpStream::connect("10.0.1.1:7000")?);
            }
            response["type"] = "echo_ok".into();
            response["echo"] = body["echo"].clone();
        }

        println!("{}", json!({ "src": me, "dest": request["src"], "body": response }));
    }
    Ok(())
}

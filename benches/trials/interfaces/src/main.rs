//! The CPU time of two interfaces for Rust nodes: `Test` compared with `storms`, and `Cluster` compared with
//! a bare loop. `docs/measurements/speed.md` has the results.
//!
//! `cargo run --profile user -p interfaces -- cluster`, or `-- test FIRST_SEED SEED_COUNT`. Each search runs
//! in a process and a folder of its own, as `-- search SYSTEM STYLE`. It needs Unix.

use std::error::Error;
use std::process::{Command, Stdio};

use rumormill::test::Budget;
use rustix::time::{ClockId, clock_gettime};

mod cluster;
mod set;
mod store;

const BUDGET: Budget = Budget::Cases(100);

/// The number of turns of the small test, and its repetitions in each.
const TURN_COUNT: usize = 15;
const TESTS_PER_TURN: u32 = 100;

/// The way in which a search is written.
#[derive(Clone, Copy, PartialEq)]
enum Style {
    Storms,
    Workload,
    Steps,
}

const STYLES: [(&str, Style); 3] =
    [("storms", Style::Storms), ("workload", Style::Workload), ("steps", Style::Steps)];
const SYSTEMS: [(&str, Search); 2] = [("set", set::search), ("store", store::search)];

type Search = fn(Style);
type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

fn main() -> Result {
    let words: Vec<String> = std::env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["cluster"] => compare_cluster(),
        ["test", first_seed, count] => compare_searches(first_seed.parse()?, count.parse()?)?,
        ["search", system, style] => search(find(&SYSTEMS, system)?, find(&STYLES, style)?)?,
        _ => return Err("write `cluster`, or `test FIRST_SEED SEED_COUNT`".into()),
    }
    Ok(())
}

fn find<T: Copy>(table: &[(&str, T)], name: &str) -> Result<T> {
    Ok(table.iter().find(|(other, _)| *other == name).ok_or(format!("{name} is unknown"))?.1)
}

/// Returns the CPU time of this process so far.
fn read_cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// Prints the median times of the small test.
fn compare_cluster() {
    let tests: [fn(); 2] = [cluster::test_with_bare_loop, cluster::test_with_cluster];
    let mut turns = [Vec::new(), Vec::new()];
    for _ in 0..TURN_COUNT {
        for (test, micros) in tests.iter().zip(&mut turns) {
            let began = read_cpu_seconds();
            for _ in 0..TESTS_PER_TURN {
                test();
            }
            micros.push((read_cpu_seconds() - began) * 1e6 / f64::from(TESTS_PER_TURN));
        }
    }

    let [bare, ours] = turns.map(|mut micros| {
        micros.sort_by(f64::total_cmp);
        micros[TURN_COUNT / 2]
    });
    println!("bare loop {bare:.0} µs, Cluster {ours:.0} µs, ratio {:.1}", ours / bare);
}

/// Prints the CPU seconds of a whole test that fails.
fn search(search: Search, style: Style) -> Result {
    let panic = std::panic::catch_unwind(|| search(style)).err().ok_or("the bug was not found")?;
    if !panic.downcast_ref::<String>().is_some_and(|report| report.contains("FAIL")) {
        return Err("the test has ended without a failing run".into());
    }
    println!("{}", read_cpu_seconds());
    Ok(())
}

/// Prints the geometric means of the searches, which take turns for each seed.
fn compare_searches(first_seed: u64, seed_count: u32) -> Result {
    for (system, _) in SYSTEMS {
        let mut log_means = [0.0; STYLES.len()];
        for seed in first_seed..first_seed + u64::from(seed_count) {
            for ((style, _), log_mean) in STYLES.iter().zip(&mut log_means) {
                *log_mean += time_search(system, style, seed)?.ln() / f64::from(seed_count);
            }
        }

        let means = log_means.map(f64::exp);
        for ((style, _), mean) in STYLES.iter().zip(means) {
            println!("{system:<6} {style:<9} {:>6.0} ms {:>5.2}", mean * 1e3, mean / means[0]);
        }
    }
    Ok(())
}

/// Returns the CPU seconds of one search, which begins without saved failures.
fn time_search(system: &str, style: &str, seed: u64) -> Result<f64> {
    let folder = tempfile::tempdir()?;
    let output = Command::new(std::env::current_exe()?)
        .args(["search", system, style])
        .current_dir(&folder)
        .env("CARGO_MANIFEST_DIR", folder.path())
        .env("PROPTEST_RNG_SEED", seed.to_string())
        .env("RUST_BACKTRACE", "0")
        .stdin(Stdio::null())
        .output()?;
    if !output.status.success() {
        return Err(format!("{system} as {style}: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(String::from_utf8(output.stdout)?.trim().parse()?)
}

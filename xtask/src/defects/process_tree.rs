//! Runs a command with a limit on the CPU time of all its processes.
//! Real time would depend on the machine's other work.

use std::process::Command;

use super::Result;

/// Runs a command, and sends it SIGINT when it has used `limit_seconds`.
/// Returns the seconds that it has used.
#[cfg(target_os = "linux")]
pub(crate) fn run_with_cpu_limit(command: &mut Command, limit_seconds: f64) -> Result<f64> {
    use rustix::process::{Pid, Signal, WaitOptions, getpid, kill_process, set_child_subreaper, wait};

    // Processes that outlive their parent become children of this one, so that their time counts, too.
    set_child_subreaper(Some(getpid()))?;
    let before = count_cpu_seconds()?;
    let mut child = command.spawn()?;
    let mut is_interrupted = false;
    while child.try_wait()?.is_none() {
        std::thread::sleep(std::time::Duration::from_secs(1));
        if !is_interrupted && count_cpu_seconds()? - before >= limit_seconds {
            kill_process(Pid::from_child(&child), Signal::INT)?;
            is_interrupted = true;
        }
    }

    while wait(WaitOptions::empty()).is_ok() {}
    Ok(count_cpu_seconds()? - before)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn run_with_cpu_limit(_: &mut Command, _: f64) -> Result<f64> {
    Err("servers run only on Linux".into())
}

/// Returns the user and system time of all descendants of this process, including those that have ended.
#[cfg(target_os = "linux")]
fn count_cpu_seconds() -> Result<f64> {
    // Parents are read first, so a child that ends meanwhile is not counted twice.
    let all: Vec<_> = procfs::process::all_processes()?.flat_map(|process| process?.stat()).collect();
    let own = procfs::process::Process::myself()?.stat()?;
    let mut ticks = (own.cutime + own.cstime) as f64;
    let mut parents = vec![own.pid];
    while let Some(parent) = parents.pop() {
        for child in all.iter().filter(|process| process.ppid == parent) {
            ticks += (child.utime + child.stime) as f64 + (child.cutime + child.cstime) as f64;
            parents.push(child.pid);
        }
    }

    Ok(ticks / procfs::ticks_per_second() as f64)
}

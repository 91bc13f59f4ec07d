//! Seccomp filters (seccomp(2)) that stop a program for its tracer at certain system calls. A process installs such a filter before it
//! executes the program. The filter stays in force across exec, and child processes inherit it.

use std::collections::BTreeMap;
use std::io;

use nix::sys::personality::{self, Persona};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch, apply_filter,
};

use super::calls::{PID_CALLS, SCHEDULER_CALLS, trapped_calls};
use super::environment::FIRST_VIRTUAL_PID;

/// Makes this process stop for its tracer at system calls that ask for the time, random numbers or its process id. Also turns off the
/// randomization of memory addresses for the program that it executes, because some programs sort by address.
///
/// # Errors
/// If the system refuses the filter or the fixed memory addresses. [`sandbox_warning`] later returns a warning with the consequences.
pub(in crate::process) fn trap_environment_calls() -> io::Result<()> {
    let aslr_result =
        personality::get().and_then(|persona| personality::set(persona | Persona::ADDR_NO_RANDOMIZE));
    install_filter()?;
    aslr_result?;
    Ok(())
}

fn install_filter() -> io::Result<()> {
    // Process ids that the simulator has invented must be translated before the kernel sees them.
    let is_virtual_pid =
        SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Ge, FIRST_VIRTUAL_PID);
    let is_virtual_pid =
        SeccompRule::new(vec![is_virtual_pid.map_err(io::Error::other)?]).map_err(io::Error::other)?;
    let pid_rules = PID_CALLS.iter().map(|number| (*number, vec![is_virtual_pid.clone()]));
    let filter = build_filter(trapped_calls().map(|number| (number, Vec::new())).chain(pid_rules))?;
    apply_filter(&filter).map_err(io::Error::other)
}

/// Returns a warning if the system refused the seccomp filter or the fixed memory addresses. The text continues a sentence that begins with the
/// program's name.
pub(super) fn sandbox_warning(pid: i32) -> Option<&'static str> {
    let read_proc = |process: &str, name: &str| std::fs::read_to_string(format!("/proc/{process}/{name}"));
    let pid = pid.to_string();
    // The number of filters includes those of a container. Older kernels do not report this number.
    let filter_count = |process: &str| {
        let status = read_proc(process, "status").ok()?;
        let count = status.lines().find_map(|line| line.strip_prefix("Seccomp_filters:"))?;
        count.trim().parse::<u32>().ok()
    };
    if filter_count(&pid).is_some_and(|count| Some(count) == filter_count("self")) {
        return Some(NO_SECCOMP_WARNING);
    }
    let persona = read_proc(&pid, "personality").ok()?;
    let persona = u32::from_str_radix(persona.trim(), 16).ok()?;
    (persona & Persona::ADDR_NO_RANDOMIZE.bits().cast_unsigned() == 0).then_some(ASLR_WARNING)
}

/// Warning if the system refuses seccomp(2).
const NO_SECCOMP_WARNING: &str = "uses real random numbers, because this system or its container forbids seccomp filters; everything that depends \
                           on them differs from run to run";

/// Warning if the system refuses personality(2).
const ASLR_WARNING: &str = "has its memory at random addresses, because this system or its container forbids the system call \
                                `personality`; everything that depends on addresses differs from run to run, such as the order of a set \
                                of objects; allow the call (in Docker: --security-opt seccomp=unconfined), or sort what the node sends";

/// Returns the filter for a program whose threads are [scheduled](super::scheduler), as the bytes to write to `address`: a header with the
/// position and length, then the instructions (`struct sock_fprog`, `struct sock_filter`).
///
/// # Errors
/// If the filter cannot be compiled, which does not happen for this fixed list.
pub(super) fn scheduler_filter(address: u64) -> io::Result<Vec<u8>> {
    const HEADER: u64 = 16;
    let filter = build_filter(SCHEDULER_CALLS.map(|number| (number, Vec::new())))?;
    let header = [filter.len() as u64, address + HEADER].map(u64::to_le_bytes).concat();
    let instructions = filter.iter().flat_map(|op| {
        let [low, high] = op.code.to_le_bytes();
        let [first, second, third, fourth] = op.k.to_le_bytes();
        [low, high, op.jt, op.jf, first, second, third, fourth]
    });
    Ok(header.into_iter().chain(instructions).collect())
}

/// Builds a filter that stops a process at these system calls. If a system call has rules, it stops the process only if its arguments match
/// one of the rules.
fn build_filter(calls: impl IntoIterator<Item = (i64, Vec<SeccompRule>)>) -> io::Result<BpfProgram> {
    let calls = calls.into_iter().collect::<BTreeMap<_, _>>();
    let filter = SeccompFilter::new(calls, SeccompAction::Allow, SeccompAction::Trace(0), TargetArch::x86_64);
    BpfProgram::try_from(filter.map_err(io::Error::other)?).map_err(io::Error::other)
}

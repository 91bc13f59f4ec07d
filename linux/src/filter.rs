//! Seccomp filters (seccomp(2)) that stop a program for its tracer at certain system calls. A process installs such a filter before it
//! executes the program. The filter stays in force across exec, and child processes inherit it.

use std::collections::BTreeMap;
use std::io;

use nix::libc::{SYS_close, SYS_ioctl, SYS_mmap, SYS_write};
use nix::sys::personality::{self, Persona};
use rustix::process::{TimeStampCounterReadability, set_time_stamp_counter_readability};
use seccompiler::SeccompCmpArgLen::{self, Dword, Qword};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule, TargetArch,
    apply_filter,
};

use crate::Caveat;
use crate::calls::{
    ALWAYS_TRAPPED, ATOMIC_WRITE_BYTES, CODE_PROTECTION, Condition, FILE_SIGNAL_REQUESTS, GAP_CALLS,
    ID_TRAPS, MAX_WATCHED_FD, list_file_traps,
};
use crate::network::{INTERFACE_IOCTLS, QUEUE_IOCTLS, SOCKET_CALLS};
use crate::system::proc::{find_field, read_proc};

/// Makes this process stop for its tracer whenever it waits, reads the time (including by RDTSC) or requests random numbers.
/// Also turns off address randomization for the program that it will execute, because some programs sort by address.
///
/// # Errors
/// If the system refuses the filter. [`sandbox_caveat`] later finds out what the system has refused.
pub fn trap_environment_calls() -> io::Result<()> {
    _ = personality::get().and_then(|persona| personality::set(persona | Persona::ADDR_NO_RANDOMIZE));
    _ = set_time_stamp_counter_readability(TimeStampCounterReadability::RaiseSIGSEGV);
    install_environment_filter().map_err(io::Error::other)
}

/// Installs the filter for the calls of [`Syscall::is_trapped`](crate::calls::Syscall::is_trapped).
fn install_environment_filter() -> Result<(), seccompiler::Error> {
    let mut rules = to_rules(ID_TRAPS)?;
    rules.insert(SYS_write, trap_if(2, Qword, SeccompCmpOp::Gt, ATOMIC_WRITE_BYTES)?);
    rules.insert(SYS_mmap, trap_if(2, Qword, SeccompCmpOp::Eq, CODE_PROTECTION)?);
    rules.insert(SYS_close, trap_if(0, Dword, SeccompCmpOp::Le, MAX_WATCHED_FD.into())?);
    for (number, request) in FILE_SIGNAL_REQUESTS {
        rules.entry(*number).or_default().extend(trap_if(1, Dword, SeccompCmpOp::Eq, *request)?);
    }
    rules.extend(GAP_CALLS.iter().map(|(number, _)| (*number, Vec::new())));
    rules.extend(ALWAYS_TRAPPED.concat().into_iter().map(|number| (number, Vec::new())));
    install_trap_filter(rules)
}

/// Returns the rules that trap a call if one of its arguments passes a comparison.
fn trap_if(
    argument_index: u8,
    width: SeccompCmpArgLen,
    comparison: SeccompCmpOp,
    value: u64,
) -> Result<Vec<SeccompRule>, seccompiler::Error> {
    let condition = SeccompCondition::new(argument_index, width, comparison, value)?;
    Ok(vec![SeccompRule::new(vec![condition])?])
}

fn to_rules(traps: &[(i64, Condition)]) -> Result<BTreeMap<i64, Vec<SeccompRule>>, seccompiler::Error> {
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = BTreeMap::new();
    for (number, condition) in traps {
        let word = |value: i32| u64::from(value.cast_unsigned());
        rules.entry(*number).or_default().extend(match *condition {
            Condition::Always => Vec::new(),
            Condition::Equals(index, value) => trap_if(index, Dword, SeccompCmpOp::Eq, word(value))?,
            Condition::Differs(index, value) => trap_if(index, Dword, SeccompCmpOp::Ne, word(value))?,
            Condition::HasBits(index, mask, value) => {
                trap_if(index, Dword, SeccompCmpOp::MaskedEq(word(mask)), word(value))?
            }
        });
    }
    Ok(rules)
}

/// Makes this process stop for its tracer at calls that may concern its simulated disk. In a process without a tracer these calls fail.
///
/// # Errors
/// If the system refuses the filter. The program must not run then, because its files would be real.
pub fn trap_file_calls() -> io::Result<()> {
    to_rules(&list_file_traps()).and_then(install_trap_filter).map_err(io::Error::other)
}

/// Makes this process stop for its tracer at socket calls. In a process without a tracer these calls fail.
///
/// # Errors
/// If the system refuses the filter. The program must not run then, because its sockets would be real.
pub fn trap_socket_calls() -> io::Result<()> {
    install_socket_filter().map_err(io::Error::other)
}

fn install_socket_filter() -> Result<(), seccompiler::Error> {
    let mut rules: BTreeMap<_, _> = SOCKET_CALLS.iter().map(|number| (*number, Vec::new())).collect();
    for requests in [INTERFACE_IOCTLS].into_iter().chain(QUEUE_IOCTLS.map(|request| request..=request)) {
        let from = SeccompCondition::new(1, Dword, SeccompCmpOp::Ge, *requests.start())?;
        let to = SeccompCondition::new(1, Dword, SeccompCmpOp::Le, *requests.end())?;
        rules.entry(SYS_ioctl).or_default().push(SeccompRule::new(vec![from, to])?);
    }
    install_trap_filter(rules)
}

/// Returns the instructions of a filter that traps write(2) to any file but stdout and stderr, each as one word.
pub(crate) fn encode_write_filter() -> Result<Vec<u64>, seccompiler::Error> {
    let rule = SeccompRule::new(vec![SeccompCondition::new(0, Dword, SeccompCmpOp::Gt, 2)?])?;
    let instructions = compile_trap_filter(BTreeMap::from([(SYS_write, vec![rule])]))?.into_iter();
    Ok(instructions
        .map(|each| {
            u64::from(each.code)
                | u64::from(each.jt) << 16
                | u64::from(each.jf) << 24
                | u64::from(each.k) << 32
        })
        .collect())
}

/// Installs a filter that traps the system calls in `rules`: always if a call has no rules, otherwise if its arguments match one.
fn install_trap_filter(rules: BTreeMap<i64, Vec<SeccompRule>>) -> Result<(), seccompiler::Error> {
    apply_filter(&compile_trap_filter(rules)?)
}

fn compile_trap_filter(rules: BTreeMap<i64, Vec<SeccompRule>>) -> Result<BpfProgram, seccompiler::Error> {
    let filter =
        SeccompFilter::new(rules, SeccompAction::Allow, SeccompAction::Trace(0), TargetArch::x86_64)?;
    Ok(BpfProgram::try_from(filter)?)
}

/// Returns a caveat if the process runs without the seccomp filter, or with address space randomization (ASLR).
pub(crate) fn sandbox_caveat(pid: i32) -> Option<Caveat> {
    // A container may add filters, so compare with this process: an equal count means that ours is missing. Older kernels report no count.
    let filter_count = |status: &str| find_field(&read_proc(status), "Seccomp_filters:")?.parse::<u32>().ok();
    let node_filter_count = filter_count(&format!("{pid}/status"));
    if node_filter_count.is_some() && node_filter_count == filter_count("self/status") {
        return Some(Caveat::NoSeccomp);
    }
    let persona = u32::from_str_radix(read_proc(&format!("{pid}/personality")).trim(), 16).ok()?;
    (persona & Persona::ADDR_NO_RANDOMIZE.bits().cast_unsigned() == 0).then_some(Caveat::RandomAddresses)
}

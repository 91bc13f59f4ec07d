//! Compiles the table into seccomp filters (seccomp(2)), which stop a program for its tracer.
//!
//! A process installs them before it executes the program. They stay in force across exec, and child
//! processes inherit them. Those for a disk and for sockets only add to the first. The kernel runs each
//! filter twice for each stop, so a filter finds a call by a binary search; the plain version would compare
//! it with every row.

use std::io;

use nix::libc::{
    self, BPF_ABS, BPF_ALU, BPF_AND, BPF_JA, BPF_JEQ, BPF_JGE, BPF_JGT, BPF_JMP, BPF_LD, BPF_RET, BPF_W,
};
use nix::sys::personality::{self, Persona};
use rustix::process::{TimeStampCounterReadability, set_time_stamp_counter_readability};
use seccompiler::{apply_filter, sock_filter};

use super::ROWS;
use super::row::{Condition, Row};

type Code = Vec<sock_filter>;

// Offsets in `struct seccomp_data`.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const ARGUMENTS: u32 = 16;

/// AUDIT_ARCH_X86_64. The calls of other architectures have other numbers, and end the process.
const X86_64: u32 = 0xc000_003e;

const TRAP: sock_filter = instruction(BPF_RET, libc::SECCOMP_RET_TRACE);
const ALLOW: sock_filter = instruction(BPF_RET, libc::SECCOMP_RET_ALLOW);

/// Makes this process stop for its tracer at the calls that are trapped in every run, and when it reads the
/// time by RDTSC. Also turns off address randomization for the program that it will execute, because some
/// programs sort by address.
///
/// # Errors
/// If the system refuses the filter. The tracer later finds out what the system has refused.
pub fn trap_environment_calls() -> io::Result<()> {
    _ = personality::get().and_then(|persona| personality::set(persona | Persona::ADDR_NO_RANDOMIZE));
    _ = set_time_stamp_counter_readability(TimeStampCounterReadability::RaiseSIGSEGV);
    apply_filter(&compile(ROWS, |row| &row.trap_in_any_run, TRAP)).map_err(io::Error::other)
}

/// Makes this process stop for its tracer at calls that may concern its simulated disk.
/// In a process without a tracer these calls fail.
///
/// # Errors
/// If the system refuses the filter. The program must not run then, because its files would be real.
pub fn trap_file_calls() -> io::Result<()> {
    apply_filter(&compile(ROWS, |row| &row.trap_with_disk, TRAP)).map_err(io::Error::other)
}

/// Makes this process stop for its tracer at socket calls. In a process without a tracer these calls fail.
///
/// # Errors
/// If the system refuses the filter. The program must not run then, because its sockets would be real.
pub fn trap_socket_calls() -> io::Result<()> {
    apply_filter(&compile(ROWS, |row| &row.trap_with_sockets, TRAP)).map_err(io::Error::other)
}

/// Returns the instructions of a filter that traps write(2) to any file but stdin, stdout and stderr, each as
/// one word.
pub(crate) fn encode_write_filter() -> Vec<u64> {
    let write = super::call(libc::SYS_write, "write").or_in_any_run(Condition::Between(0, 3..=u32::MAX));
    encode(&compile(&[write], |row| &row.trap_in_any_run, ALLOW))
}

/// Returns the instructions of the filter of [`trap_file_calls`], each as one word.
pub(crate) fn encode_disk_filter() -> Vec<u64> {
    encode(&compile(ROWS, |row| &row.trap_with_disk, TRAP))
}

fn encode(code: &Code) -> Vec<u64> {
    let to_word = |each: &sock_filter| {
        u64::from(each.code) | u64::from(each.jt) << 16 | u64::from(each.jf) << 24 | u64::from(each.k) << 32
    };
    code.iter().map(to_word).collect()
}

/// Returns a filter that traps a call if the condition in this column of its row holds.
/// `undecided` is the verdict on calls without a row.
fn compile(rows: &[Row], column: fn(&Row) -> &Condition, undecided: sock_filter) -> Code {
    // The first number of each range, and the code for its calls.
    let mut ranges = vec![(0, vec![undecided.clone()])];
    for cases in rows.chunk_by(|row, next| row.number == next.number) {
        let number = cases[0].number as u32;
        let mut code = vec![undecided.clone()];
        for row in cases.iter().rev() {
            code = choose(&row.case, choose(column(row), vec![TRAP], vec![ALLOW]), code);
        }
        ranges.pop_if(|(first, _)| *first == number);
        ranges.extend([(number, code), (number + 1, vec![undecided.clone()])]);
    }

    // The tracer skips a call by giving it a negative number.
    ranges.push((1 << 31, vec![ALLOW]));
    ranges.dedup_by(|(_, code), (_, previous)| code == previous);
    let kill = vec![instruction(BPF_RET, libc::SECCOMP_RET_KILL_PROCESS)];
    load(ARCHITECTURE, branch(BPF_JEQ, X86_64, load(NUMBER, search(&ranges)), kill))
}

fn search(ranges: &[(u32, Code)]) -> Code {
    match ranges.split_at(ranges.len() / 2) {
        ([], [(_, code)]) => code.clone(),
        (lower, upper) => branch(BPF_JGE, upper[0].0, search(upper), search(lower)),
    }
}

/// Returns code that continues with `yes` if the condition holds, and otherwise with `no`.
fn choose(condition: &Condition, yes: Code, no: Code) -> Code {
    let low_half = |index: usize| ARGUMENTS + 8 * index as u32;
    match *condition {
        Condition::Never => no,
        Condition::Always => yes,
        _ if yes == no => yes,
        Condition::Equals(index, value) => {
            load(low_half(index), branch(BPF_JEQ, value.cast_unsigned(), yes, no))
        }
        Condition::Differs(index, value) => choose(&Condition::Equals(index, value), no, yes),
        Condition::OneOf(index, values) => {
            values.iter().fold(no, |rest, value| choose(&Condition::Equals(index, *value), yes.clone(), rest))
        }
        Condition::HasBits(index, mask, value) => {
            let masking = vec![instruction(BPF_ALU | BPF_AND, mask.cast_unsigned())];
            load(low_half(index), [masking, branch(BPF_JEQ, value.cast_unsigned(), yes, no)].concat())
        }
        Condition::AtMost(index, limit) => load(low_half(index), branch(BPF_JGT, limit, no, yes)),
        Condition::Between(index, ref range) => {
            let offset = vec![instruction(BPF_ALU | libc::BPF_SUB, *range.start())];
            load(low_half(index), [offset, branch(BPF_JGT, range.end() - range.start(), no, yes)].concat())
        }
        Condition::Exceeds(index, other) => {
            let copy = vec![instruction(libc::BPF_MISC | libc::BPF_TAX, 0)];
            load(
                low_half(other),
                [copy, load(low_half(index), branch(BPF_JGT | libc::BPF_X, 0, yes, no))].concat(),
            )
        }
        Condition::Above(index, limit) => {
            let limit = u32::try_from(limit).expect("the limits in the table have 32 bits");
            load(
                low_half(index) + 4,
                branch(BPF_JEQ, 0, choose(&Condition::AtMost(index, limit), no, yes.clone()), yes),
            )
        }
    }
}

/// Compares the loaded word with `value`. Both branches must end with a verdict.
/// Only an unconditional jump can pass 255 instructions.
fn branch(comparison: u32, value: u32, yes: Code, no: Code) -> Code {
    let test = instruction(BPF_JMP | comparison, value);
    let head = match u8::try_from(no.len()) {
        Ok(jt) => vec![sock_filter { jt, ..test }],
        Err(_) => vec![sock_filter { jf: 1, ..test }, instruction(BPF_JMP | BPF_JA, no.len() as u32)],
    };
    [head, no, yes].concat()
}

fn load(offset: u32, rest: Code) -> Code {
    [vec![instruction(BPF_LD | BPF_W | BPF_ABS, offset)], rest].concat()
}

const fn instruction(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::{Owner, Syscall};

    /// Runs a filter as the kernel does.
    fn is_trapped_by(filter: &[sock_filter], call: &Syscall) -> bool {
        let halves = call.arguments.iter().flat_map(|argument| [*argument as u32, (argument >> 32) as u32]);
        let data: Vec<u32> = [call.number as u32, X86_64, 0, 0].into_iter().chain(halves).collect();
        let mut next = 0;
        let mut word = 0;
        let mut copy = 0;
        loop {
            let sock_filter { code, jt, jf, k } = filter[next];
            let jump = |is_true| usize::from(if is_true { jt } else { jf });
            next += 1;
            match code {
                0x20 => word = data[k as usize / 4],
                0x54 => word &= k,
                0x14 => word = word.wrapping_sub(k),
                0x05 => next += k as usize,
                0x15 => next += jump(word == k),
                0x25 => next += jump(word > k),
                0x07 => copy = word,
                0x2d => next += jump(word > copy),
                0x35 => next += jump(word >= k),
                0x06 => return k == libc::SECCOMP_RET_TRACE,
                _ => panic!("unknown instruction {code:#x}"),
            }
        }
    }

    #[test]
    fn no_call_that_changes_the_machine_reaches_the_kernel() {
        let filter = compile(ROWS, |row| &row.trap_in_any_run, TRAP);
        let names = "sethostname setdomainname reboot kexec_load kexec_file_load init_module finit_module delete_module settimeofday \
                     clock_settime syslog vhangup iopl ioperm add_key request_key keyctl bpf acct swapon swapoff quotactl quotactl_fd";
        let to_call = |name| Syscall::new(ROWS.iter().find(|row| row.name == name).unwrap().number, &[]);
        let for_all_of_user =
            [Syscall::new(libc::SYS_setpriority, &[2]), Syscall::new(libc::SYS_ioprio_set, &[3])];

        for call in names.split(' ').map(to_call).chain(for_all_of_user) {
            assert!(is_trapped_by(&filter, &call), "{call:?}");
            assert!(matches!(call.row().owner, Owner::Refused(_) | Owner::Names(_)), "{call:?}");
        }
    }

    #[test]
    fn io_uring_is_trapped_unless_a_call_waits_for_all_that_it_submits() {
        let filter = compile(ROWS, |row| &row.trap_in_any_run, TRAP);
        for (submitted, awaited, is_trapped) in [(0, 1, true), (1, 0, true), (2, 1, true), (2, 2, false)] {
            let call = Syscall::new(libc::SYS_io_uring_enter, &[3, submitted, awaited]);
            assert_eq!(
                [is_trapped_by(&filter, &call), call.row().gap.is_some()],
                [is_trapped; 2],
                "{call:?}"
            );
        }
    }

    #[test]
    fn each_filter_traps_what_its_column_says_and_all_calls_without_a_row() {
        let columns: [fn(&Row) -> &Condition; 3] =
            [|row| &row.trap_in_any_run, |row| &row.trap_with_disk, |row| &row.trap_with_sockets];
        let small =
            (0..=40).chain([1_024, 1_026, 4_095, 4_096, 4_097, 0x540f, 0x5410, 0x5411, 0x541b, 0x5429]);
        let values: Vec<u64> = small
            .chain(0x8900..=0x8907)
            .chain([0x89ff, 0x8a00, 0x4008_6602, 0x9409, 0x5961_6d61, 1 << 32, u64::MAX])
            .collect();

        for column in columns {
            let filter = compile(ROWS, column, TRAP);
            for number in (0..=1_024).chain([0x4000_0001]) {
                for value in &values {
                    let call = Syscall::new(number, &[*value; 6]);
                    let expected = call.find_row().is_none_or(|row| column(row).holds_for(&call.arguments));
                    assert_eq!(is_trapped_by(&filter, &call), expected, "{call:?}");
                }
            }

            assert!(!is_trapped_by(&filter, &Syscall::new(-1, &[])));
        }
    }
}

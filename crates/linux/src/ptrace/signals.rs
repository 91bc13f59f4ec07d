//! Signals of a traced process: which thread receives one, whether one is pending for a stopped thread, and
//! the kernel's records of them.

use std::io;

use nix::libc::{self, SIGCHLD, SIGCONT, SIGSTOP, SIGURG, SIGWINCH};

use crate::ptrace::memory::Memory;
use crate::system::proc::read_proc;
use crate::table::Syscall;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recipient {
    /// Any thread that does not block the signal, preferably the main thread.
    Process,
    Thread(i32),
}

/// Signals that have no effect unless the program handles them.
const IGNORED_BY_DEFAULT: u64 =
    signal_bit(SIGCHLD) | signal_bit(SIGCONT) | signal_bit(SIGURG) | signal_bit(SIGWINCH);

/// Returns the bit of a signal in a signal set.
pub(crate) const fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// Signal sets of a thread, with one bit for each signal.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Signals {
    pending: u64,
    blocked: u64,
    ignored: u64,
    caught: u64,
}

impl Signals {
    /// Reads the signal sets of a thread from /proc.
    pub(crate) fn read(thread: i32) -> Signals {
        Signals::parse(&read_proc(&format!("{thread}/status")))
    }

    /// Parses the content of /proc/PID/task/TID/status (proc_pid_status(5)).
    fn parse(status: &str) -> Signals {
        let mask = |name: &str| {
            let start = memchr::memmem::find(status.as_bytes(), name.as_bytes());
            let mask = start.and_then(|start| status[start + name.len()..].lines().next());
            mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or_default()
        };
        let pending = mask("SigPnd:") | mask("ShdPnd:");
        Signals { pending, blocked: mask("SigBlk:"), ignored: mask("SigIgn:"), caught: mask("SigCgt:") }
    }

    /// Returns whether a signal other than the watchdog's SIGSTOP is pending.
    pub(crate) fn has_pending(self) -> bool {
        self.pending & !signal_bit(SIGSTOP) != 0
    }

    pub(crate) fn is_blocked(self, signal: i32) -> bool {
        self.blocked & signal_bit(signal) != 0
    }

    pub(crate) fn blocked(self) -> u64 {
        self.blocked
    }

    /// Returns the signals whose action is SIG_IGN.
    pub(crate) fn list_explicitly_ignored(self) -> Vec<i32> {
        (1..=64).filter(|signal| self.ignored & signal_bit(*signal) != 0).collect()
    }

    /// Returns whether a signal has no effect, on request or by default.
    pub(crate) fn is_ignored(self, signal: i32) -> bool {
        self.without_effect() & signal_bit(signal) != 0
    }

    fn without_effect(self) -> u64 {
        self.ignored | (IGNORED_BY_DEFAULT & !self.caught)
    }

    pub(crate) fn is_caught(self, signal: i32) -> bool {
        self.caught & signal_bit(signal) != 0
    }

    /// Returns whether a pending signal would interrupt a system call.
    pub(crate) fn would_interrupt(self) -> bool {
        // SIGSTOP does not count: the watchdog sends it, and the program never sees it.
        self.pending & !self.blocked & !self.without_effect() & !signal_bit(SIGSTOP) != 0
    }
}

/// A `siginfo_t` (sigaction(2)) as 32-bit words: the signal, an errno, the code, padding, and then fields
/// that depend on the code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SignalInfo([i32; 32]);

impl SignalInfo {
    const CODE: usize = 2;
    const SENDER: usize = 4;
    const CHILD_STATUS: usize = 6;

    fn from_words(words: &[i32]) -> SignalInfo {
        SignalInfo(std::array::from_fn(|index| words.get(index).copied().unwrap_or(0)))
    }

    /// Describes the signal of the timer with this id. `value` is its `sigev_value`.
    pub(crate) fn of_timer(signal: i32, code: i32, timer: i32, value: u64) -> SignalInfo {
        SignalInfo::from_words(&[signal, 0, code, 0, timer, 0, value as i32, (value >> 32) as i32])
    }

    /// Describes a change of a child process.
    pub(crate) fn of_child(child: i32, code: i32, status: i32) -> SignalInfo {
        let user = rustix::process::getuid().as_raw().cast_signed();
        SignalInfo::from_words(&[SIGCHLD, 0, code, 0, child, user, status])
    }

    pub(crate) fn read(memory: &Memory, address: u64) -> Option<SignalInfo> {
        let bytes = memory.read(address, size_of::<SignalInfo>()).ok()?;
        Some(SignalInfo(std::array::from_fn(|index| i32::from_le_bytes(bytes.as_chunks().0[index]))))
    }

    /// Copies a record of this process.
    /// The crate `libc` offers most fields only to `unsafe` code, so they are read through /proc.
    pub(crate) fn from_own(info: &libc::siginfo_t) -> Option<SignalInfo> {
        let address = std::ptr::from_ref(std::hint::black_box(info)).expose_provenance();
        SignalInfo::read(&Memory::of_simulator().ok()?, address as u64)
    }

    pub(crate) fn to_bytes(self) -> Vec<u8> {
        self.0.map(i32::to_le_bytes).as_flattened().to_vec()
    }

    pub(crate) fn write(self, memory: &Memory, address: u64) -> io::Result<()> {
        memory.write(address, &self.to_bytes())
    }

    pub(crate) fn signal(self) -> i32 {
        self.0[0]
    }

    pub(crate) fn code(self) -> i32 {
        self.0[SignalInfo::CODE]
    }

    pub(crate) fn set_code(&mut self, code: i32) {
        self.0[SignalInfo::CODE] = code;
    }

    /// Returns the process that has sent or caused the signal, if the record names one.
    pub(crate) fn sender(self) -> Option<i32> {
        let is_sent = matches!(self.code(), libc::SI_USER | libc::SI_QUEUE | libc::SI_MESGQ | libc::SI_TKILL);
        (is_sent || self.is_about_child()).then_some(self.0[SignalInfo::SENDER])
    }

    pub(crate) fn set_sender(&mut self, sender: i32) {
        self.0[SignalInfo::SENDER] = sender;
    }

    fn is_about_child(self) -> bool {
        self.signal() == SIGCHLD && (libc::CLD_EXITED..=libc::CLD_CONTINUED).contains(&self.code())
    }

    /// In a record about a child, clears its real CPU times, and sets the signal that has ended it, if that
    /// is given.
    pub(crate) fn hide_child_details(&mut self, exit_signal: Option<i32>) {
        if self.is_about_child() {
            self.0[SignalInfo::CHILD_STATUS + 1..].fill(0);
            self.0[SignalInfo::CHILD_STATUS] = exit_signal.unwrap_or(self.0[SignalInfo::CHILD_STATUS]);
        }
    }
}

/// The kernel's `struct sigaction`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SignalAction {
    pub(crate) handler: u64,
    pub(crate) flags: u64,
    pub(crate) restorer: u64,
    pub(crate) mask: u64,
}

impl SignalAction {
    pub(crate) const BYTES: usize = 32;

    pub(crate) fn read(memory: &Memory, address: u64) -> io::Result<SignalAction> {
        let words = memory.read_words(address, 4)?;
        Ok(SignalAction { handler: words[0], flags: words[1], restorer: words[2], mask: words[3] })
    }

    pub(crate) fn to_bytes(self) -> Vec<u8> {
        [self.handler, self.flags, self.restorer, self.mask].map(u64::to_le_bytes).as_flattened().to_vec()
    }

    pub(crate) fn has_flag(self, flag: i32) -> bool {
        self.flags & u64::from(flag.cast_unsigned()) != 0
    }
}

/// Builds a call that queues a signal for the process or one of its threads.
/// `info_address` is the address of its `siginfo_t`.
pub(crate) fn queue_signal(pid: i32, recipient: Recipient, signal: i32, info_address: u64) -> Syscall {
    let [pid, signal] = [pid, signal].map(|number| u64::from(number.cast_unsigned()));
    match recipient {
        Recipient::Process => Syscall::new(libc::SYS_rt_sigqueueinfo, &[pid, signal, info_address]),
        Recipient::Thread(thread) => {
            let thread = u64::from(thread.cast_unsigned());
            Syscall::new(libc::SYS_rt_tgsigqueueinfo, &[pid, thread, signal, info_address])
        }
    }
}

/// Builds a call that sets and gets the action of a signal. Either address may be null.
pub(crate) fn signal_action(signal: i32, new_address: u64, old_address: u64) -> Syscall {
    Syscall::new(libc::SYS_rt_sigaction, &[signal as u64, new_address, old_address, 8])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_interrupts_unless_it_is_blocked_or_ignored() {
        let interrupts = |sets: [u64; 5]| {
            let names = ["SigPnd", "ShdPnd", "SigBlk", "SigIgn", "SigCgt"];
            let lines = names.iter().zip(sets).map(|(name, set)| format!("{name}:\t{set:016x}\n"));
            Signals::parse(&lines.collect::<String>()).would_interrupt()
        };

        let alarm = signal_bit(nix::libc::SIGALRM);
        let child = signal_bit(SIGCHLD);
        assert!(interrupts([alarm, 0, 0, 0, alarm]) && interrupts([0, alarm, 0, 0, 0]));
        assert!(!interrupts([0, alarm, alarm, 0, alarm]) && !interrupts([alarm, 0, 0, alarm, 0]));
        assert!(!interrupts([child, 0, 0, 0, 0]) && interrupts([child, 0, 0, 0, child]));
        assert!(!interrupts([0; 5]));
    }
}

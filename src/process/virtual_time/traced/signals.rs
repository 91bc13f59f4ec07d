//! Signals of a traced process: which thread receives one, and whether one is pending for a stopped thread.

use nix::libc::{SIGCHLD, SIGCONT, SIGSTOP, SIGURG, SIGWINCH};

use crate::process::process_tree::read_proc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recipient {
    /// Any thread that does not block the signal, preferably the main thread.
    Process,
    Thread(i32),
}

/// Signals that have no effect unless the program handles them.
const IGNORED_BY_DEFAULT: u64 =
    signal_bit(SIGCHLD) | signal_bit(SIGCONT) | signal_bit(SIGURG) | signal_bit(SIGWINCH);

/// Returns the bit of a signal in a signal set.
const fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// Signal sets of a thread, with one bit for each signal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Signals {
    pending: u64,
    blocked: u64,
    ignored: u64,
    caught: u64,
}

impl Signals {
    /// Reads the signal sets of a thread from /proc.
    pub(super) fn read(thread: i32) -> Signals {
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
    pub(super) fn has_pending(self) -> bool {
        self.pending & !signal_bit(SIGSTOP) != 0
    }

    pub(super) fn is_blocked(self, signal: i32) -> bool {
        self.blocked & signal_bit(signal) != 0
    }

    pub(super) fn is_caught(self, signal: i32) -> bool {
        self.caught & signal_bit(signal) != 0
    }

    /// Returns whether a pending signal would interrupt a system call.
    pub(super) fn would_interrupt(self) -> bool {
        // SIGSTOP does not count: the watchdog sends it, and the program never sees it.
        let ignored = signal_bit(SIGSTOP) | self.ignored | (IGNORED_BY_DEFAULT & !self.caught);
        self.pending & !self.blocked & !ignored != 0
    }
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
        let (alarm, child) = (signal_bit(nix::libc::SIGALRM), signal_bit(SIGCHLD));
        assert!(interrupts([alarm, 0, 0, 0, alarm]) && interrupts([0, alarm, 0, 0, 0]));
        assert!(!interrupts([0, alarm, alarm, 0, alarm]) && !interrupts([alarm, 0, 0, alarm, 0]));
        assert!(!interrupts([child, 0, 0, 0, 0]) && interrupts([child, 0, 0, 0, child]));
        assert!(!interrupts([0; 5]));
    }
}

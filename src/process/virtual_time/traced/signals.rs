//! Signals of a traced process: which thread receives one, and whether one is pending for a stopped thread.

/// The recipient of a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recipient {
    /// Any thread that does not block the signal, preferably the main thread.
    Process,
    Thread(i32),
}

/// Signals without effect unless the program handles them. In this order: SIGCHLD, SIGCONT, SIGURG, SIGWINCH.
const IGNORED_BY_DEFAULT: u64 = bit(17) | bit(18) | bit(23) | bit(28);

const fn bit(signal: u32) -> u64 {
    1 << (signal - 1)
}

/// Whether a pending signal would interrupt the system call that a thread is stopped at.
pub(super) fn is_interrupted(pid: i32, thread: i32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/task/{thread}/status"));
    status.is_ok_and(|status| Signals::parse(&status).would_interrupt())
}

/// Whether the main thread of a process blocks this signal.
pub(super) fn is_blocked(pid: i32, signal: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/status"));
    status.is_ok_and(|status| Signals::parse(&status).blocked & bit(signal) != 0)
}

/// Signal sets of a thread, with one bit for each signal.
#[derive(Clone, Copy, Debug, Default)]
struct Signals {
    pending: u64,
    blocked: u64,
    ignored: u64,
    caught: u64,
}

impl Signals {
    /// Parses the content of /proc/PID/task/TID/status (proc_pid_status(5)).
    fn parse(status: &str) -> Signals {
        let set = |name: &str| {
            let set = status.lines().find_map(|line| line.strip_prefix(name));
            set.and_then(|set| u64::from_str_radix(set.trim(), 16).ok()).unwrap_or_default()
        };
        Signals {
            pending: set("SigPnd:") | set("ShdPnd:"),
            blocked: set("SigBlk:"),
            ignored: set("SigIgn:"),
            caught: set("SigCgt:"),
        }
    }

    fn would_interrupt(self) -> bool {
        let ignored = self.ignored | (IGNORED_BY_DEFAULT & !self.caught);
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
        let (alarm, child) = (bit(14), bit(17));
        assert!(interrupts([alarm, 0, 0, 0, alarm]) && interrupts([0, alarm, 0, 0, 0]));
        assert!(!interrupts([0, alarm, alarm, 0, alarm]) && !interrupts([alarm, 0, 0, alarm, 0]));
        assert!(!interrupts([child, 0, 0, 0, 0]) && interrupts([child, 0, 0, 0, child]));
        assert!(!interrupts([0; 5]));
    }
}

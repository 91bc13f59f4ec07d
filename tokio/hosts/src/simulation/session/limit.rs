//! The limits of the simulator. Correct code may reach one, so each ends the test without a verdict.

use rumormill_engine::text::format_thousands;
use rumormill_node::ByteSize;

/// Maximum size of the files of a host. They are kept in memory, several times for each run.
pub(crate) const MAX_FILE_SIZE: ByteSize = ByteSize::MAX;

/// Maximum number of packets that a host sends to itself at one instant.
pub(crate) const MAX_INSTANT_PACKETS: u64 = 50_000;

/// Maximum number of threads in a test program that have outlived their processes.
pub(crate) const MAX_LEFT_OVER_THREADS: usize = 3_000;

#[derive(Clone)]
pub(crate) enum Limit {
    /// Tasks have been ready for so many polls without a break, and this one was polled last.
    Polls {
        count: u64,
        task: String,
    },
    InstantPackets,
    FileSize,
    /// The test program cannot open a real file that a host wants to read.
    OpenFiles,
    /// The test program cannot start a thread for a host.
    Threads,
    /// Too many threads have outlived their processes. These words follow "a thread" for the last one.
    LeftOverThreads {
        thread: String,
    },
}

impl Limit {
    fn describe_deed(&self) -> String {
        match self {
            Limit::Polls { count, task } => {
                format!("has not been idle for {} polls, and {task} keeps running", format_thousands(*count))
            }
            Limit::InstantPackets => {
                format!("has sent itself {} packets at one instant", format_thousands(MAX_INSTANT_PACKETS))
            }
            Limit::FileSize => format!("has more than {MAX_FILE_SIZE} of files"),
            Limit::OpenFiles => "reads a real file, but the test program has too many open files".to_owned(),
            Limit::Threads => "needs another thread, but the test program cannot start a thread".to_owned(),
            Limit::LeftOverThreads { thread } => format!(
                "has ended, but a thread {thread} waits forever, and {} such threads are left from earlier runs",
                format_thousands(MAX_LEFT_OVER_THREADS as u64)
            ),
        }
    }

    fn describe_remedy(&self) -> &'static str {
        match self {
            Limit::Polls { .. } => {
                "look for a loop whose `await` is always ready, such as `recv` on a closed channel. If the \
                 work does end, give the test less of it, or let it sleep for a millisecond now and then"
            }
            Limit::InstantPackets => {
                "look for a loop without a pause that connects or writes to the host's own address. If the \
                 work does end, give the test less of it, or let it sleep for a millisecond now and then"
            }
            Limit::FileSize => {
                "look for a file that is never cut or removed, or configure smaller files. The holes that \
                 `set_len` leaves do not count"
            }
            Limit::OpenFiles => {
                "close real files after reading them, raise `ulimit -n`, or run fewer tests at once with \
                 `--test-threads`"
            }
            Limit::LeftOverThreads { .. } => {
                "a thread cannot be killed, so let it return when its channel closes or its owner is dropped. \
                 Otherwise lower the budget, and run each test in a process of its own"
            }
            Limit::Threads => {
                "raise `ulimit -u` or the container's limit on processes, or run fewer tests at once with \
                 `--test-threads`"
            }
        }
    }

    pub(super) fn to_message(&self, host: &str) -> String {
        let deed = self.describe_deed();
        let remedy = self.describe_remedy();
        format!("UNKNOWN  A run has reached a limit of the simulator: {host} {deed}.\n\n  cure    {remedy}\n")
    }
}

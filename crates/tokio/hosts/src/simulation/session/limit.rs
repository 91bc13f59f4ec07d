//! The limits of the simulator. Correct code may reach one, so each ends the test without a verdict.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use rumormill_node::ByteSize;
use rumormill_node::base::text::format_thousands;

/// Maximum size of the files of a host. They are kept in memory, several times for each run.
pub(crate) const MAX_FILE_SIZE: ByteSize = ByteSize::MAX;

/// Maximum number of packets that a host sends to itself at one instant.
pub(crate) const MAX_INSTANT_PACKETS: u64 = 50_000;

/// Maximum number of threads in a test program that have outlived their processes. Each has four mappings, of
/// which Linux allows 65,530.
const MAX_LEFT_OVER_THREADS: usize = 12_000;

static LEFT_OVER_COUNT: AtomicUsize = AtomicUsize::new(0);

/// The threads of one test that have outlived their processes.
///
/// The test ends its search when they are a third as many as the program still has room for. So the first
/// such test may leave 3,000, and each later one still has a share.
pub(crate) struct LeftOverThreads {
    count: AtomicUsize,
    /// It is leaked, because the budget of a search is `Copy`.
    pub(crate) has_used_share: &'static AtomicBool,
    /// The words that follow "a thread" for the one that has used up the share.
    last_thread: OnceLock<String>,
}

impl LeftOverThreads {
    pub(crate) fn new() -> LeftOverThreads {
        LeftOverThreads {
            count: 0.into(),
            has_used_share: Box::leak(Box::default()),
            last_thread: OnceLock::new(),
        }
    }

    pub(crate) fn is_program_full() -> bool {
        LEFT_OVER_COUNT.load(Ordering::Relaxed) >= MAX_LEFT_OVER_THREADS
    }

    pub(crate) fn add(&self, describe_thread: impl FnOnce() -> String) {
        let count = self.count.fetch_add(1, Ordering::Relaxed) + 1;
        let total = LEFT_OVER_COUNT.fetch_add(1, Ordering::Relaxed) + 1;
        let room = MAX_LEFT_OVER_THREADS.saturating_sub(total);
        if 3 * count >= room {
            self.last_thread.get_or_init(describe_thread);
            self.has_used_share.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) fn remove(&self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
        LEFT_OVER_COUNT.fetch_sub(1, Ordering::Relaxed);
    }

    /// Returns whether a failure may be shrunk further. Shrinking gets a larger share than the search: it
    /// goes on until the threads of the test are half as many as the program still has room for.
    pub(crate) fn has_room_for_shrinking(&self) -> bool {
        let room = MAX_LEFT_OVER_THREADS.saturating_sub(LEFT_OVER_COUNT.load(Ordering::Relaxed));
        2 * self.count.load(Ordering::Relaxed) < room
    }

    /// Returns the line that a pass adds if they have ended its search. It begins with a line break.
    pub(crate) fn describe_for_pass(&self) -> String {
        let Some(thread) = self.last_thread.get() else { return String::new() };
        let count = format_thousands(self.count.load(Ordering::Relaxed) as u64);
        format!(
            "\nnote: the search has ended early, because {count} threads have outlived their processes, such as \
             one {thread}. For a longer search, let it return when its owner is dropped"
        )
    }
}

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
    /// Too many threads have outlived their processes.
    LeftOverThreads,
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
            Limit::LeftOverThreads => format!(
                "needs another thread, but {} threads of ended processes wait forever",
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
            Limit::LeftOverThreads => {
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

//! The words for what cannot be simulated, and for mistakes in a test that look like failures of its code.

use std::backtrace::Backtrace;
use std::net::SocketAddr;
use std::panic::Location;
use std::path::PathBuf;

use rumormill_harness::callers::list_callers_in;
use rumormill_harness::stack_text::format_stack;
use rumormill_node::base::text::{format_thousands, printable};
use rumormill_steps::session::remedy::Remedy;

use super::sharing::Finding;

/// Number of readings of the clocks in one handler from which a task is taken to wait for them.
pub(crate) const MAX_CLOCK_READINGS: u64 = 2_000_000;

/// The crates with a thread in a static for timers or sockets, and the remedy for each.
const OTHER_RUNTIMES: [(&str, &str); 3] = [
    ("async_io::", "a library uses async-io in place of tokio. Turn on its feature for tokio"),
    ("async_std::", "a library uses async-std in place of tokio. Turn on its feature for tokio"),
    (
        "futures_timer::",
        "a library uses futures-timer. Replace that crate in your tests: see \
         docs/reference/hosts.md#futures-timer",
    ),
];

const TRACER: &str = "test the whole program under rumormill's tracer: see docs/guides/servers.md";
/// The advice for a call that bypasses us. It is empty if the build has the flag, and else begins a sentence.
const RUSTIX: &str = if cfg!(rustix_use_libc) {
    ""
} else {
    ". If a dependency uses rustix, which bypasses the C library, add `--cfg rustix_use_libc` to the \
     rustflags"
};

/// Something that ends a test without a verdict.
#[derive(Clone)]
pub(crate) enum Refusal {
    /// A host has woken a thread of another process.
    ForeignThread,
    /// A thread outside the hosts has woken a task or a thread of one.
    OutsideWake,
    /// Such a thread is about to change this real path for a host.
    OutsideChange(PathBuf),
    /// A run fails unless a thread outside the hosts gets real time.
    OutsideWait,
    WaitOnStatic,
    /// A task waits for something that no thread of its host brings about.
    BlockedTasks,
    WaitInC,
    Spin,
    Runtime,
    BlockInPlace,
    Process,
    /// The status that the host has given.
    Exit(i32),
    Signal,
    ClockLoop,
    Quanta,
    /// The function that would change it, and its path.
    RealFile(&'static str, PathBuf),
    /// What the simulated disk lacks.
    RareFileCall(&'static str),
    WaitForLock,
    ForeignFile,
    /// A function would have to wait.
    Blocking(&'static str),
    RealDescriptor,
    ForeignSocket,
    ForeignTask,
    Missing(&'static str),
}

impl Refusal {
    fn describe_deed(&self) -> String {
        match self {
            Refusal::ForeignThread => {
                "shares a thread with another host, or with an earlier start or run, as a static does"
                    .to_owned()
            }
            Refusal::OutsideChange(path) => {
                format!("lets a thread that was started outside it change the real path {path:?}")
            }
            Refusal::OutsideWake => "is woken by a thread that was started outside it".to_owned(),
            Refusal::OutsideWait => "waits for a thread that was started outside it".to_owned(),
            Refusal::WaitOnStatic => "waits for long on a lock or a condition in a static".to_owned(),
            Refusal::BlockedTasks => {
                "blocks its runtime with a wait that none of its threads ends".to_owned()
            }
            Refusal::WaitInC => {
                "waits inside the C library, as on a mutex or a condition of pthreads".to_owned()
            }
            Refusal::Spin => "has a thread that keeps running without a wait".to_owned(),
            Refusal::Runtime => "builds a second runtime or event loop".to_owned(),
            Refusal::BlockInPlace => "calls `block_in_place`".to_owned(),
            Refusal::Process => "starts a process".to_owned(),
            Refusal::Exit(status) => format!("ends the whole test program with `exit({status})`"),
            Refusal::Signal => "sends itself a signal".to_owned(),
            Refusal::ClockLoop => {
                format!("reads the clock {} times while no time passes", format_thousands(MAX_CLOCK_READINGS))
            }
            Refusal::Quanta => "starts the clock of the crate quanta".to_owned(),
            Refusal::RealFile(call, path) => format!("changes the real file {path:?} (`{call}`)"),
            Refusal::WaitForLock => "waits for a lock on a file".to_owned(),
            Refusal::ForeignFile => "uses a file of another host, or of an earlier start or run".to_owned(),
            Refusal::Blocking(call) => format!("waits in `{call}` on a blocking socket"),
            Refusal::RealDescriptor => "uses a real socket, pipe or device".to_owned(),
            Refusal::ForeignSocket => {
                "uses a socket of another host, or of an earlier start or run".to_owned()
            }
            Refusal::ForeignTask => "wakes a task of another host".to_owned(),
            Refusal::Missing(what) | Refusal::RareFileCall(what) => format!("uses {what}"),
        }
    }

    fn describe_remedy(&self) -> String {
        let remedy = match self {
            Refusal::ForeignThread
            | Refusal::OutsideWait
            | Refusal::OutsideChange(_)
            | Refusal::OutsideWake
            | Refusal::WaitOnStatic => {
                "start threads and pools inside the host that uses them, as with rayon's \
                 `ThreadPoolBuilder::build`, and keep neither them nor their queues and locks in a static"
            }
            Refusal::BlockedTasks => {
                "a task or a destructor must not block until another task has run. Use `await`, or move the wait \
                 to `spawn_blocking`"
            }
            Refusal::WaitInC => {
                "configure the library to start no threads, and use it from one thread at a time"
            }
            Refusal::Spin => {
                "nothing preempts a thread, so let its loop sleep, or call `thread::yield_now`. If it only \
                 computes for long, raise the limit, as with RUMORMILL_HANDLER_LIMIT=10m"
            }
            Refusal::BlockInPlace => "use `spawn_blocking`",
            Refusal::Runtime => {
                "call the async function that this runtime would run, because a host has its own"
            }
            Refusal::Process => "make that program a host",
            Refusal::Exit(_) => "return from the `main` of the host, with an error if it has failed",
            Refusal::Signal => "tell its tasks through a channel, or return from the `main` of the host",
            Refusal::ClockLoop => {
                "wait with `tokio::time::sleep`, because clocks stand still between two `await`s. If the work \
                 does end, let it sleep for a millisecond now and then"
            }
            Refusal::Quanta => {
                "if only metrics need it, call `quanta::Instant::now()` before the test, and it shows real \
                 time. Otherwise use the clock of `std` or tokio, as governor does without its feature `quanta`"
            }
            Refusal::RealFile(..) => {
                "a path is on the host's own disk only if it does not exist on the real one. If this one is \
                 left from a real run, move it away. Otherwise give the host a path that does not exist"
            }
            Refusal::RareFileCall(_) => "configure the code to use only plain files, with reads and writes",
            Refusal::WaitForLock => "open the file only once on each host, or use `try_lock`",
            Refusal::ForeignFile => "open files inside their host, and keep none in a static. Log to stderr",
            Refusal::Blocking(_) => "use `tokio::net`, or call `set_nonblocking(true)` first",
            Refusal::RealDescriptor => {
                return format!("open sockets inside the host that uses them{RUSTIX}");
            }
            Refusal::ForeignSocket => "create clients and pools inside their host, and keep none in a static",
            Refusal::ForeignTask => {
                "let hosts share only plain data, such as an `Rc<Cell<_>>`, and no channel, async lock or \
                 client, not even in a static"
            }
            Refusal::Missing(_) => {
                "configure the code to use only plain TCP and UDP between single addresses"
            }
        };
        remedy.to_owned()
    }

    /// Returns the message of the test, with the functions that have led to the call.
    pub(super) fn to_message(&self, host: &str, callers: &[String]) -> String {
        let mut text = format!("REFUSED  {host} {}, which cannot be simulated.\n\n", self.describe_deed());
        for caller in callers {
            text += &format!("  in      {caller}\n");
        }

        let is_caller = |path: &str| callers.iter().any(|caller| caller.contains(path));
        let remedy = match OTHER_RUNTIMES.into_iter().find(|(path, _)| is_caller(path)) {
            Some((_, remedy)) => remedy.to_owned(),
            None => self.describe_remedy(),
        };
        text + &format!("  cure    {remedy}\n  or      {TRACER}\n")
    }
}

/// Returns the innermost functions on the stack of this thread that belong to the user or to a library.
pub(crate) fn list_callers() -> Vec<String> {
    list_callers_in(&format_stack(&Backtrace::force_capture()))
}

/// Something that correct code may do, but that often explains a failure.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Hint {
    /// A host, and the words for its threads that wait for locks forever.
    Deadlock(&'static str, String),
    /// A host has failed with a panic that it may have handled.
    UnlistedPanic(&'static str),
    /// The run passes if destructors run at a kill.
    Destructors,
    UnknownName(String),
    UnknownAddress(SocketAddr),
    /// A host, and its address that others cannot reach.
    LocalListener(&'static str, SocketAddr),
    /// A host, and a port of its own `localhost` on which nothing listens.
    ClosedLocalPort(&'static str, u16),
    Sharing(Finding),
    /// A run has failed without any fault.
    SharedState,
    LeakedSocket(&'static str),
    BadDescriptor,
    /// A step that reads registers in a run which is not linearizable.
    Reader(&'static str, &'static Location<'static>),
    /// The run passes with this call.
    Remedy(Remedy),
}

impl Hint {
    pub(crate) fn describe(&self) -> String {
        match self {
            Hint::Deadlock(host, threads) => format!(
                "{host} has had a deadlock, in which threads wait for locks that are never released: {}",
                printable(threads)
            ),
            Hint::UnlistedPanic(host) => format!(
                "a panic fails a run even if it is caught. If {host} is meant to survive this one, give it \
                 `.allow_panics(&[\"beginning of the message\"])`"
            ),
            Hint::Destructors => "this run passes if the destructors and threads of a killed process go on, \
                which a real kill prevents. If only the test needs them, give that host `.drop_at_kill()`"
                .to_owned(),
            Hint::UnknownName(name) => {
                format!("a host has looked up `{}`, but no host has that name", printable(name))
            }
            Hint::UnknownAddress(address) => {
                format!("a host has used {address}, but no host has that address")
            }
            Hint::LocalListener(host, address) => {
                format!(
                    "{host} listens on {address}, which other hosts cannot reach; bind to 0.0.0.0, or give it \
                     that port with `local_port`"
                )
            }
            Hint::ClosedLocalPort(host, port) => format!(
                "{host} has used the port {port} of its own localhost, where nothing listens. If it means \
                 another host, give that one the port with `local_port`"
            ),
            Hint::Sharing(finding) => finding.describe(),
            Hint::SharedState => "this needs no fault. If the code works as separate processes, look for a \
                static or a thread-local, because all hosts share those"
                .to_owned(),
            Hint::LeakedSocket(host) => format!(
                "a socket has outlived {host}. A client or a pool in a static cannot be simulated, because \
                 all hosts and runs would share it"
            ),
            Hint::Remedy(remedy) => remedy.describe().to_owned(),
            Hint::Reader(step, place) => format!("the step `{step}` is at {place}"),
            Hint::BadDescriptor => {
                format!(
                    "a call on a socket or a file was not simulated{RUSTIX}. If nothing else helps, {TRACER}"
                )
            }
        }
    }
}

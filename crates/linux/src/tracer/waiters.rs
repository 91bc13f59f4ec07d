//! Finds out what the threads of a node wait for. It only reads, so the node cannot notice.

use nix::libc;
use rustix::event::PollFlags;

use super::Tracer;
use crate::machine::goroutines::list_goroutines;
use crate::machine::process::Process;
use crate::machine::symbols::Symbols;
use crate::scheduler::queues::{Thread, WaitKind};
use crate::system::proc::read_proc;
use crate::table::{Awaited, Syscall};
use crate::{Blocker, Place, Runtime, Waiter, WaiterKind};

/// The beginnings of the names of the JVM's own threads.
const JVM_THREADS: [&str; 12] = [
    "VM ",
    "C1 ",
    "C2 ",
    "G1 ",
    "GC ",
    "Service Thread",
    "Monitor Defl",
    "Sweeper",
    "Finalizer",
    "Reference Handl",
    "Common-Cleaner",
    "Notification Th",
];

impl Runtime {
    fn of(process: &Process) -> Runtime {
        let path = std::fs::read_link(format!("/proc/{}/exe", process.pid)).unwrap_or_default();
        match &*path.file_name().unwrap_or_default().to_string_lossy() {
            _ if process.is_go => Runtime::Go,
            "java" => Runtime::Java,
            "node" => Runtime::Node,
            "sh" | "dash" | "bash" | "busybox" => Runtime::Shell,
            name if name.starts_with("python") => Runtime::Python,
            _ => Runtime::Other,
        }
    }
}

impl Tracer {
    /// Returns the threads and goroutines that wait, and the connections on which a reply is missing.
    pub fn list_waiters(&self) -> Vec<Waiter> {
        let mut waiters: Vec<Waiter> =
            self.node.processes.values().flat_map(|process| self.list_waiters_of(process)).collect();
        for (peer, since) in self.sockets.iter().flat_map(|sockets| sockets.list_awaited_replies()) {
            let blocker = Blocker::Reply(peer);
            if waiters.iter().all(|waiter| waiter.blocker != blocker) {
                waiters.push(Waiter {
                    kind: WaiterKind::Connection,
                    place: None,
                    blocker,
                    since: Some(since),
                    futex: None,
                });
            }
        }
        waiters
    }

    /// Returns the virtual id and the runtime of each process, the oldest first.
    pub fn list_runtimes(&self) -> Vec<(i32, Runtime)> {
        let describe = |process: &Process| (self.node.ids.to_virtual(process.pid), Runtime::of(process));
        self.node.processes.values().map(describe).collect()
    }

    fn list_waiters_of(&self, process: &Process) -> Vec<Waiter> {
        let runtime = Runtime::of(process);
        let symbols = match runtime {
            Runtime::Shell => return Vec::new(),
            Runtime::Go | Runtime::Other => Symbols::read(process.pid).unwrap_or_default(),
            Runtime::Java | Runtime::Python | Runtime::Node => Symbols::default(),
        };

        let mut waiters = list_goroutines(&symbols, &process.memory).unwrap_or_default();
        for id in self.node.scheduler.find_threads(|thread| thread.pid == process.pid) {
            let thread = &self.node.scheduler.threads[&id];
            let Some(blocker) = self.find_blocker(thread, process, &symbols) else { continue };
            let name = read_proc(&format!("{}/comm", thread.tracee.0));
            let is_of_runtime = match runtime {
                Runtime::Go | Runtime::Node => matches!(blocker, Blocker::Futex | Blocker::Sleep),
                Runtime::Java => JVM_THREADS.iter().any(|prefix| name.starts_with(prefix)),
                Runtime::Python | Runtime::Shell | Runtime::Other => false,
            };
            if is_of_runtime {
                continue;
            }

            let registers = thread.tracee.registers().filter(|_| runtime == Runtime::Other);
            let function =
                registers.and_then(|registers| symbols.find_caller(&process.memory, registers.rsp));
            let place = function.map(|function| Place::Function(function.to_owned())).or_else(|| {
                let stem = name.trim_end_matches(|c: char| !c.is_alphabetic());
                (name.trim_end() != process.name && !stem.is_empty()).then(|| Place::Name(stem.to_owned()))
            });

            let call =
                thread.pending.filter(|_| blocker == Blocker::Futex).map(|pending| pending.moved_call());
            waiters.push(Waiter {
                futex: call.map(|call| (process.pid, call.arguments[0])),
                kind: WaiterKind::Thread(id),
                place,
                blocker,
                since: Some(thread.wait_start.time),
            });
        }
        waiters
    }

    fn find_blocker(&self, thread: &Thread, process: &Process, symbols: &Symbols) -> Option<Blocker> {
        let (call, deadline) = match thread.wait? {
            (WaitKind::Sync, _) => return Some(Blocker::Sync),
            (WaitKind::Process(_), _) => return Some(Blocker::Child),
            (WaitKind::Throttled | WaitKind::Stalled | WaitKind::Spinning, _) => return None,
            (WaitKind::Parked | WaitKind::Blocked, deadline) => (thread.pending?.moved_call(), deadline),
        };

        // One wait with a timeout is a pause between two rounds of work.
        let is_pause = deadline.is_some() && !thread.wait_start.has_timed_out;
        let file_name = |fd: u64| process.file_names.get(process.pid, fd as u32);
        Some(match call.awaited() {
            Awaited::Futex | Awaited::Time if is_pause => Blocker::Input,
            Awaited::Futex => self.find_mutex(&call, process, symbols).unwrap_or(Blocker::Futex),
            Awaited::Time => Blocker::Sleep,
            Awaited::Object => Blocker::Futex,
            Awaited::Lock => Blocker::FileLock(file_name(call.arguments[0])?.rsplit('/').next()?.to_owned()),
            Awaited::Signal if matches!(call.number, libc::SYS_wait4 | libc::SYS_waitid) => Blocker::Child,
            Awaited::Peer => self.sockets.as_ref()?.find_write_blocker(&file_name(call.arguments[0])?)?,
            _ => match call.interests(&process.memory).as_deref() {
                Some([only]) if only.fd > 0 => self.to_file_blocker(&file_name(only.fd as u64)?, only.events),
                _ => Blocker::Input,
            },
        })
    }

    fn to_file_blocker(&self, name: &str, events: PollFlags) -> Blocker {
        let sockets = self.sockets.as_ref();
        let blocker = match (name.starts_with("pipe:"), events.contains(PollFlags::OUT)) {
            (true, true) => Some(Blocker::PipeRoom),
            (true, false) => Some(Blocker::PipeData),
            (false, true) => sockets.and_then(|sockets| sockets.find_write_blocker(name)),
            (false, false) => sockets.and_then(|sockets| sockets.find_read_blocker(name)),
        };
        blocker.unwrap_or(Blocker::Input)
    }

    /// Recognises a `pthread_mutex_t` of glibc.
    /// A waiter expects the value 2, and the next words are a count, the holder and the number of users.
    fn find_mutex(&self, call: &Syscall, process: &Process, symbols: &Symbols) -> Option<Blocker> {
        let [address, operation, value, ..] = call.arguments;
        let holder = process.memory.read_u32(address + 8)?.cast_signed();
        let users = process.memory.read_u32(address + 12)?;
        if operation as i32 & libc::FUTEX_CMD_MASK != libc::FUTEX_WAIT
            || value as u32 != 2
            || holder <= 0
            || users == 0
        {
            return None;
        }

        let is_holder =
            |thread: &Thread| [thread.tracee.0, self.node.ids.to_virtual(thread.tracee.0)].contains(&holder);
        let holder = self.node.scheduler.find_threads(is_holder).pop();
        Some(Blocker::Mutex { name: symbols.find_name(address).map(str::to_owned), holder })
    }
}

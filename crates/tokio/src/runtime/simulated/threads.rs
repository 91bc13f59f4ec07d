//! Connects a runtime to the threads that work for it, and notices any other thread.
//!
//! An async node has one thread, which runs the closures of `spawn_blocking` while all tasks wait. A host
//! schedules its threads itself, because it sees their waits.

use std::cell::OnceCell;
use std::panic::{Location, resume_unwind};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, mpsc};
use std::thread;

use rumormill_node::node::adapters::{AbortContext, BlockingThread, PanicSite};
use rumormill_node::node::exits::{find_exit_handler, set_exit_handler};
use tokio::runtime::{Builder, Handle};

use super::SocketHooks;
use super::cleanup::is_cleaner;
use super::panics::{explain_panic, ignore_panic};
use crate::lock;
use crate::runtime::share_files;

const ALLOWING_REMEDY: &str = ". If the node handles this panic, list it in `ALLOWED_PANICS`";
const LOOKUPS: &str = "`tokio::net` cannot be simulated, and has looked up a real name. Use `Host::connect`";
const FILES: &str = "`tokio::fs` cannot be simulated, and has used a real file. Keep the node's state in \
    `Host::disk` or `rumormill_node::fs`, and read fixed files with `std::fs`";
const THREADS: &str = "another thread has woken a task, which cannot be simulated. Look for `thread::spawn`, \
    rayon, a timer that is not tokio's, or a channel or lock in a static. `spawn_blocking` works";

thread_local! {
    /// Set on each thread that works for a runtime, apart from that of its tasks.
    static OWNER: OnceCell<Arc<Shared>> = const { OnceCell::new() };
}

/// What has spawned a closure.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ClosureOwner {
    /// `tokio::fs`.
    Files,
    /// `tokio::net`, for a name.
    Lookups,
    /// The node, or one of its other libraries.
    Program,
}

/// What a task or another thread has done, for which the run must fail.
pub(super) enum Failure {
    /// A panic, with the words for its thread unless that runs the tasks.
    Panic {
        site: PanicSite,
        text: String,
        thread: Option<&'static str>,
    },
    File,
    Lookup,
    Wake,
}

impl Failure {
    pub(super) fn is_panic_of_task(&self, wanted: &str) -> bool {
        matches!(self, Failure::Panic { text, thread: None, .. } if text == wanted)
    }
}

/// What a runtime shares with other threads.
pub(super) struct Shared {
    is_clock_held: AtomicBool,
    /// Whether the blocking thread works through its queue. It cannot end meanwhile, except with the process.
    pub(super) is_working: AtomicBool,
    /// The blocking thread waits for a permit before it works through its queue.
    permits: Mutex<mpsc::Receiver<()>>,
    /// The beginnings of the messages of panics that the node handles.
    pub(super) allowed_panics: &'static [&'static str],
    pub(super) sockets: Option<SocketHooks>,
    pub(super) thread: BlockingThread,
    pub(super) abort_context: AbortContext,
    /// Whether its run has failed with a panic that an entry of `allowed_panics` could have allowed.
    pub(super) has_unlisted_panic: AtomicBool,
    pub(super) failure: OnceLock<Failure>,
}

impl Shared {
    pub(super) fn new(
        permits: mpsc::Receiver<()>,
        allowed_panics: &'static [&'static str],
        sockets: Option<SocketHooks>,
    ) -> Shared {
        Shared {
            is_clock_held: AtomicBool::new(cfg!(not(panic = "unwind"))),
            is_working: AtomicBool::new(false),
            permits: Mutex::new(permits),
            allowed_panics,
            sockets,
            thread: BlockingThread::default(),
            abort_context: AbortContext::of_this_thread(),
            has_unlisted_panic: AtomicBool::new(false),
            failure: OnceLock::new(),
        }
    }

    /// Panics if the run must fail. Each failure has a place of its own, because hunts tell panics apart by
    /// their places.
    pub(super) fn raise_failure(&self) {
        match self.failure.get() {
            Some(Failure::Panic { site, text, thread }) => {
                self.has_unlisted_panic.store(true, Ordering::Relaxed);
                let mut text = explain_panic(text).to_owned();
                if let Some(thread) = thread {
                    text += &format!(" (in {thread})");
                }
                // The report of a host has a note instead.
                if self.sockets.is_none() {
                    text += ALLOWING_REMEDY;
                }
                site.forward(&text)
            }
            Some(Failure::File) => panic!("{FILES}"),
            Some(Failure::Lookup) => panic!("{LOOKUPS}"),
            Some(Failure::Wake) => panic!("{THREADS}"),
            None => {}
        }
    }

    pub(super) fn note_outside_wake(&self) {
        match &self.sockets {
            Some(sockets) => (sockets.refuse_wake)(),
            None => _ = self.failure.set(Failure::Wake),
        }
    }

    /// Returns when the node is dropped.
    pub(super) fn wait_for_end(&self) {
        while lock(&self.permits).recv().is_ok() {}
    }

    pub(super) fn wait_for_permit(&self) {
        _ = lock(&self.permits).recv();
    }
}

/// Spawns a blocking task that never finishes, and needs no thread.
///
/// This unwinds when tokio asks for the name of the thread, by when it has counted the task. tokio holds the
/// lock of its pool then, which an idle thread must not find poisoned. So the task is spawned during another
/// unwinding: a lock is poisoned only by one that begins while it is held.
pub(super) fn leak_blocking_task(runtime: &Handle) {
    struct SpawnOnDrop<'a>(&'a Handle);

    impl Drop for SpawnOnDrop<'_> {
        fn drop(&mut self) {
            ignore_panic(|| drop(self.0.spawn_blocking(|| {})));
        }
    }

    ignore_panic(|| {
        let _spawn = SpawnOnDrop(runtime);
        resume_unwind(Box::new(()));
    });
}

/// Prepares the threads of `spawn_blocking`, and notices any thread that does not belong to the runtime.
pub(super) fn control_threads(builder: &mut Builder, shared: &Arc<Shared>) {
    let owner = Arc::clone(shared);
    builder.thread_name_fn(move || {
        if !owner.is_clock_held.swap(true, Ordering::Relaxed) {
            // `leak_blocking_task` catches this.
            resume_unwind(Box::new(()));
        }
        if let Some(sockets) = &owner.sockets {
            (sockets.announce_thread)();
        }
        "blocking".to_owned()
    });

    match &shared.sockets {
        Some(sockets) => _ = builder.thread_keep_alive(sockets.thread_keep_alive),
        None => use_one_thread(builder, shared),
    }

    let owner = Arc::clone(shared);
    let simulator = thread::current().id();
    builder.on_work_available(move || {
        if find_owner().is_none() && thread::current().id() != simulator && !is_cleaner() {
            owner.note_outside_wake();
        }
    });
}

/// Gives the runtime of an async node one blocking thread, which works only with a permit.
fn use_one_thread(builder: &mut Builder, shared: &Arc<Shared>) {
    let owner = Arc::clone(shared);
    let enter_files = share_files();
    let exit_handler = find_exit_handler();
    builder.max_blocking_threads(1).on_thread_start(move || {
        enter_files();
        if let Some(report_exit) = exit_handler.clone() {
            let owner = Arc::clone(&owner);
            set_exit_handler(Some(Arc::new(move || {
                if owner.is_working.load(Ordering::Relaxed) {
                    report_exit();
                }
            })));
        }

        adopt_thread(&owner);
        if let Ok(folder) = Path::new("/proc/thread-self").canonicalize() {
            _ = owner.thread.0.set(folder);
        }
        owner.wait_for_permit();
    });
}

/// Makes the panics of the calling thread those of a runtime.
pub(super) fn adopt_thread(owner: &Arc<Shared>) {
    OWNER.with(|cell| _ = cell.set(Arc::clone(owner)));
}

/// Returns the runtime for which this thread works.
pub(super) fn find_owner() -> Option<Arc<Shared>> {
    OWNER.try_with(|cell| cell.get().cloned()).ok()?
}

/// Fails the run if tokio itself has spawned a blocking task, for a file or a name.
/// With simulated sockets, the functions of the C library deal with those, and the host hears of closures.
pub(super) fn check_blocking_task(spawned_at: &Location<'_>) {
    let Some(runtime) = find_owner() else { return };
    match (&runtime.sockets, to_closure_owner(spawned_at)) {
        (Some(sockets), ClosureOwner::Files | ClosureOwner::Program) => (sockets.note_closure)(),
        (None, ClosureOwner::Files) => _ = runtime.failure.set(Failure::File),
        (None, ClosureOwner::Lookups) => _ = runtime.failure.set(Failure::Lookup),
        (Some(_), ClosureOwner::Lookups) | (None, ClosureOwner::Program) => {}
    }
}

fn to_closure_owner(spawned_at: &Location<'_>) -> ClosureOwner {
    let mut folders = Path::new(spawned_at.file()).iter().rev().skip(1).filter_map(|part| part.to_str());
    let module = folders.next();
    let is_of_tokio =
        folders.nth(1).is_some_and(|package| package == "tokio" || package.starts_with("tokio-1."));
    match module {
        Some("fs") if is_of_tokio => ClosureOwner::Files,
        Some("net") if is_of_tokio => ClosureOwner::Lookups,
        Some(_) | None => ClosureOwner::Program,
    }
}

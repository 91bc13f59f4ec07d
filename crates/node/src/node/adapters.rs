//! What a node needs from its host to run tasks, which outlive a handler and so cannot borrow its context.
//! The package `rumormill-tokio` uses this. This module knows no runtime.

use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::fmt;
use std::panic::{PanicHookInfo, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::file_operation::FileOperation;
use super::kernel::ThreadStall;
pub use super::library::wrappers::has_opaque_parts;
use super::log::{LogQueue, NoteSink};
use super::rare_paths::{RarePathSwitch, SwitchSlot};
pub use super::stdio::sleeper::offer_sleep;
use super::{Context, Invariants, Node, QueuedEffect};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};

/// The note of a handler that discards a reply, because nothing waits for it any more.
pub const DROPPED_CALL_NOTE: &str = "ignores the reply: its call was dropped";

/// The note of a handler that discards data, because no task can read from its connection any more.
pub const DEAD_STREAM_NOTE: &str = "discards the data: its connection is dead";

/// The rare path on which tasks that are ready wait for further inputs.
pub const SLOW_TASKS: &str = "slow tasks";
/// The rare path on which a write may be cut short, and the next one waits for an acknowledgement.
pub(crate) const SMALL_BUFFERS: &str = "small buffers";
/// The rare path on which a write is sent as two segments.
pub(crate) const SPLIT_SEGMENTS: &str = "split segments";

/// The rare path on which the client of a test stalls between two calls of a step.
pub const SLOW_CLIENTS: &str = "slow clients";

/// The rare path on which a node that wakes takes the inputs of different senders in another order.
pub const SHUFFLED_SENDERS: &str = "shuffled senders";

/// The rare path on which a node keeps its power when the fault ends that has failed its sync.
pub const LATE_POWER_LOSS: &str = "late power loss";

/// The rare path on which a restart is neither an upgrade nor a rollback.
pub const SAME_VERSION: &str = "restart with the same version";

/// The rare paths on which a power loss also damages a synced file.
pub const FLIPPED_BIT: &str = "flipped bit";
pub const ZEROED_BLOCK: &str = "zeroed block";
pub const LOST_WRITE: &str = "lost write";
pub const DAMAGE_PATHS: [&str; 3] = [FLIPPED_BIT, LOST_WRITE, ZEROED_BLOCK];

/// The paths that half of all questions take, because neither answer is rarer than the other.
pub const EVEN_PATHS: [&str; 2] = [SAME_VERSION, SHUFFLED_SENDERS];

/// The rare paths that the simulator asks for, and not a node.
pub const OWN_PATHS: [&str; 9] = [
    FLIPPED_BIT,
    LOST_WRITE,
    ZEROED_BLOCK,
    SAME_VERSION,
    SHUFFLED_SENDERS,
    SLOW_CLIENTS,
    SLOW_TASKS,
    SMALL_BUFFERS,
    SPLIT_SEGMENTS,
];

/// Returns whether a node that wakes now takes the path [`SHUFFLED_SENDERS`]. `word` is a random one.
pub fn shuffles_senders(paths: &RarePathSwitch, now: Time, word: u64) -> bool {
    paths.decide(SHUFFLED_SENDERS, now, &mut || word)
}

/// Returns whether a log line is the note about a rare path of the simulator, and not about one of a node.
pub fn is_note_of_own_path(line: &str) -> bool {
    // The search for a name is only a fast filter.
    let is_note_of = |name| line.contains(name) && line == TakenPath(name).to_string();
    OWN_PATHS.into_iter().any(is_note_of)
}

/// The note about a rare path that a handler takes.
pub(crate) struct TakenPath<'a>(pub(crate) &'a str);

impl fmt::Display for TakenPath<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "takes the rare path `{}`", self.0)
    }
}

/// The delay of a timer that fires when the sleep of a served node ends. No parsed span is as long.
pub const UNTIL_WOKEN: Span = Span::from_nanos(1 << 62);

/// The kind of host that calls a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostKind {
    /// The simulator or `Solo`, whose time is virtual.
    Simulated,
    /// A `Driver`, as in a served node.
    Real,
}

impl HostKind {
    /// Returns the kind of a handler's host.
    pub fn of<N: Node>(ctx: &Context<'_, N>) -> HostKind {
        ctx.outbox.host_kind
    }
}

/// The notes and the rare paths of one handler, as an owned value.
#[derive(Clone, Debug)]
pub struct DetachedContext {
    me: NodeId,
    host_time: Time,
    /// A random word that identifies the handler.
    handler: u64,
    notes: NoteSink,
    rare_paths: SwitchSlot,
}

impl DetachedContext {
    /// Copies these parts of a context, and draws one of its random numbers.
    pub fn new<N: Node>(ctx: &mut Context<'_, N>) -> DetachedContext {
        DetachedContext {
            me: ctx.me(),
            host_time: ctx.host_time(),
            handler: ctx.rng().next_word(),
            notes: ctx.outbox.notes.clone(),
            rare_paths: ctx.outbox.rare_paths.clone(),
        }
    }

    pub(crate) fn has_notes(&self) -> bool {
        self.notes.0.is_some()
    }

    /// Does what [`Context::note`] does.
    pub fn note(&self, text: &dyn fmt::Display) {
        if let Some(log) = &self.notes.0 {
            log.push(self.host_time, self.me, text);
        }
    }

    /// Tells reports where the data of a stream is cut.
    pub(crate) fn note_split(&self, text: &dyn fmt::Display) {
        if let Some(log) = &self.notes.0 {
            log.push_split(self.host_time, self.me, text.to_string());
        }
    }

    /// Does what [`Context::rare_path`] does.
    pub fn rare_path(&self, name: &'static str) -> bool {
        let is_taken = self.decide_rare_path(name);
        if is_taken {
            self.note(&TakenPath(name));
        }
        is_taken
    }

    /// Does the same without a note, for a path that often has no effect.
    pub fn decide_rare_path(&self, name: &'static str) -> bool {
        let Some(switch) = &self.rare_paths.0 else { return false };
        switch.decide(name, self.host_time, &mut || self.handler)
    }
}

/// The disk of a node whose start takes several handlers.
/// While `Node::as_any_role` returns this, invariants find the node among those that are down.
pub struct Starting<N: Node>(pub N::Durable);

/// Returns invariants for which a node is not up while it is [`Starting`].
pub fn without_starting_nodes<N: Node>(invariants: Invariants<N>) -> Invariants<N> {
    Invariants::<N>::new().with_part(invariants, |node| node.as_any_role().downcast_ref())
}

/// Where a panic has begun.
#[derive(Clone, Debug, Default)]
pub struct PanicSite {
    /// The file, the line and the column.
    pub place: String,
    /// The stack, if the place is outside the user's workspace, and so does not show what has led there.
    /// Capturing it is cheap, because its names are looked up only when it is printed.
    pub stack: Option<Arc<Backtrace>>,
}

impl PanicSite {
    /// Returns the site of the panic that a hook is seeing, also if it was forwarded.
    pub fn of(info: &PanicHookInfo<'_>) -> PanicSite {
        FORWARDED_SITE.with_borrow(Clone::clone).unwrap_or_else(|| {
            let place = info.location().map_or_default(ToString::to_string);
            // Cargo gives relative paths only to the members of the workspace.
            let is_foreign = Path::new(&place).is_absolute()
                || ["/rustc/", "library/"].iter().any(|prefix| place.starts_with(prefix));
            PanicSite { stack: is_foreign.then(|| Arc::new(Backtrace::force_capture())), place }
        })
    }

    /// Panics with this site and this text, which belong to another thread that has worked for the node.
    pub fn forward(&self, text: &str) -> ! {
        FORWARDED_SITE.set(Some(self.clone()));
        // The default hook prints this line as the place, so its message must name the real one.
        let place = &self.place;
        _ = catch_unwind(|| panic!("at {place}: {text}"));
        FORWARDED_SITE.set(None);
        resume_unwind(Box::new(text.to_owned()))
    }
}

thread_local! {
    /// The site of the panic that [`PanicSite::forward`] is showing to the hooks.
    static FORWARDED_SITE: RefCell<Option<PanicSite>> = const { RefCell::new(None) };
}

/// A thread that runs the closures of `spawn_blocking`, with its folder in `/proc` once that is known.
#[derive(Clone, Debug, Default)]
pub struct BlockingThread(pub Arc<OnceLock<PathBuf>>);

/// The blocking thread for which a handler waits, in a form that the simulator's watchdog can read.
#[derive(Clone, Debug, Default)]
pub struct BlockingWait(Arc<Mutex<Option<BlockingThread>>>);

impl BlockingWait {
    /// Returns the wait of the handlers that this thread runs.
    pub fn of_this_thread() -> BlockingWait {
        thread_local! {
            static CURRENT: BlockingWait = BlockingWait::default();
        }
        CURRENT.with(Clone::clone)
    }

    /// Begins a wait, or ends it with `None`.
    pub fn set(&self, thread: Option<BlockingThread>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = thread;
    }

    /// Returns the thread for which a handler waits now.
    pub fn get(&self) -> Option<BlockingThread> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// What the report of an abort needs to know about the handlers of one thread, in a form that the simulator's
/// watchdog can read.
#[derive(Clone, Debug, Default)]
pub struct AbortContext(Arc<Mutex<AbortFacts>>);

/// The content of an [`AbortContext`].
#[derive(Clone, Debug, Default)]
pub struct AbortFacts {
    /// The other thread that is running the node's code now.
    pub thread: Option<BlockingThread>,
    /// The end of what the present handler has written to stderr, if the user does not see that.
    pub output: Vec<u8>,
    /// The words that follow "and", if the adapter itself aborts a handler that can never return.
    pub cause: Option<String>,
}

impl AbortContext {
    /// Returns the context of the handlers that this thread runs.
    pub fn of_this_thread() -> AbortContext {
        thread_local! {
            static CURRENT: AbortContext = AbortContext::default();
        }
        CURRENT.with(Clone::clone)
    }

    /// Locks the facts.
    pub fn lock(&self) -> MutexGuard<'_, AbortFacts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a copy of the facts, or none if a thread has overflowed its stack while it was changing them.
    pub fn read(&self) -> AbortFacts {
        self.0.try_lock().map_or_default(|facts| facts.clone())
    }

    /// Appends to the output, and forgets its beginning if it is long.
    pub fn add_output(&self, bytes: &[u8]) {
        const KEPT_BYTES: usize = 32 << 10;
        let output = &mut self.lock().output;
        output.extend_from_slice(bytes);
        if output.len() > 2 * KEPT_BYTES {
            output.drain(..output.len() - KEPT_BYTES);
        }
    }
}

/// The functions of an adapter that puts off the destructors of its nodes until their simulation is dropped.
#[derive(Debug)]
pub struct DeferredCleanup {
    /// Returns the number of nodes that have ended on the calling thread so far.
    pub count_ended: fn() -> u64,
    /// Runs the destructors of all but the first so many of them.
    pub clean_up_after: fn(u64),
}

/// Is set before the first such node starts.
pub static DEFERRED_CLEANUP: OnceLock<DeferredCleanup> = OnceLock::new();

/// Returns the queue to which a handler's notes go, if they are read.
pub fn log_queue<N: Node>(ctx: &Context<'_, N>) -> Option<LogQueue> {
    ctx.outbox.notes.0.clone()
}

/// Tells the simulator that a thread of the handler's node begins to stall.
pub fn report_stall<N: Node>(ctx: &mut Context<'_, N>, stall: ThreadStall) {
    ctx.outbox.effects.push(QueuedEffect::Stall(Box::new(stall)));
}

/// Tells the observers and the nemesis what the handler's node has done to a file.
pub fn report_file_operation<N: Node>(ctx: &mut Context<'_, N>, operation: FileOperation) {
    ctx.outbox.effects.push(QueuedEffect::File(Box::new(operation)));
}

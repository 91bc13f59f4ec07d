//! Runs the destructors of ended nodes once their run is over, because a real crash runs none.
//!
//! They run on a further thread, the *cleaner*, while the simulator's thread waits. If one would abort the
//! process, or one of a host would wait forever, the cleaner is left behind with what it was dropping, and a
//! new one goes on.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::VecDeque;
use std::mem::ManuallyDrop;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rumormill_node::node::adapters::{DEFERRED_CLEANUP, DeferredCleanup};

use super::panics::{PHASE, Phase, ignore_panic};
use crate::lock;

/// Maximum number of ended nodes that a thread keeps. Beyond that, the oldest is dropped during its run.
const MAX_KEPT_NODES: usize = 100;

/// The size of a cleaner's stack. Dropping a long list is a deep recursion, and unused pages cost no memory.
const STACK_BYTES: usize = 256 << 20;

/// A step of cleaning up. The later ones are taken even if it panics or never returns.
pub type CleanupStep = Box<dyn FnOnce()>;

thread_local! {
    /// The steps of the ended nodes, each with its number. A thread that ends leaks them, because they need
    /// its other thread-locals.
    static ENDED_NODES: ManuallyDrop<RefCell<VecDeque<EndedNode>>> =
        const { ManuallyDrop::new(RefCell::new(VecDeque::new())) };
    static ENDED_COUNT: Cell<u64> = const { Cell::new(0) };
    static CLEANER: RefCell<Option<Cleaner>> = const { RefCell::new(None) };
    /// Only a cleaner has this.
    static OUTCOMES: OnceCell<Sender<Outcome>> = const { OnceCell::new() };
}

struct EndedNode {
    number: u64,
    steps: Vec<CleanupStep>,
}

/// The steps that a cleaner has yet to take.
struct Steps(VecDeque<CleanupStep>);

// SAFETY: the steps own values that are not `Send`, such as an `Rc` that the simulator's thread shares. That
// thread waits in `clean_up` until the cleaner has finished or has stopped for good, and the channels order
// their accesses. So no value is used by two threads at once, and the thread-locals to which one may point
// are alive. That also holds for the cleaner's own thread-locals, because dropping a `Cleaner` joins it.
// A destructor does see other thread-locals than its constructor, which the manual states.
#[expect(unsafe_code, reason = "only another thread can survive a destructor that panics during a panic")]
unsafe impl Send for Steps {}

#[derive(PartialEq)]
enum Outcome {
    Finished,
    LeftBehind,
}

/// The thread that cleans up for this one. It ends when this is dropped.
struct Cleaner {
    /// This is dropped before the thread is joined, and ends it.
    requests: Sender<Arc<Mutex<Steps>>>,
    outcomes: Receiver<Outcome>,
    thread: JoinOnDrop,
}

/// `None` if the thread never ends.
struct JoinOnDrop(Option<JoinHandle<()>>);

impl Drop for JoinOnDrop {
    fn drop(&mut self) {
        self.0.take().map(JoinHandle::join);
    }
}

impl Cleaner {
    fn spawn() -> Option<Cleaner> {
        let (requests, queue) = mpsc::channel::<Arc<Mutex<Steps>>>();
        let (sender, outcomes) = mpsc::channel();
        let work = move || {
            PHASE.set(Phase::Ignoring);
            OUTCOMES.with(|cell| _ = cell.set(sender));
            for steps in queue {
                while let Some(step) = take_step(&steps) {
                    ignore_panic(step);
                }
                report(Outcome::Finished);
            }
        };
        let thread =
            thread::Builder::new().name("cleaner".to_owned()).stack_size(STACK_BYTES).spawn(work).ok()?;
        Some(Cleaner { requests, outcomes, thread: JoinOnDrop(Some(thread)) })
    }
}

fn take_step(steps: &Mutex<Steps>) -> Option<CleanupStep> {
    lock(steps).0.pop_front()
}

fn report(outcome: Outcome) {
    OUTCOMES.with(|cell| _ = cell.get().expect("a cleaner is calling").send(outcome));
}

/// Makes each simulation clean up when it is dropped.
pub(super) fn register_cleanup() {
    DEFERRED_CLEANUP.get_or_init(|| DeferredCleanup { count_ended: || ENDED_COUNT.get(), clean_up_after });
}

/// Keeps the steps of a node that has ended until its simulation is dropped.
pub fn defer_cleanup(steps: Vec<CleanupStep>) {
    ENDED_COUNT.set(ENDED_COUNT.get() + 1);
    let oldest = ENDED_NODES.with(|nodes| {
        let mut nodes = nodes.borrow_mut();
        nodes.push_back(EndedNode { number: ENDED_COUNT.get(), steps });
        if nodes.len() > MAX_KEPT_NODES { nodes.pop_front() } else { None }
    });
    if let Some(node) = oldest {
        clean_up(node.steps);
    }
}

fn clean_up_after(earlier_count: u64) {
    let nodes = ENDED_NODES.with(|nodes| {
        let position = nodes.borrow().partition_point(|node| node.number <= earlier_count);
        nodes.borrow_mut().split_off(position)
    });
    clean_up(nodes.into_iter().flat_map(|node| node.steps).collect());
}

/// Lets cleaners take some steps, and waits for that. If no thread can be started, the steps are leaked.
pub fn clean_up(steps: Vec<CleanupStep>) {
    let steps = Arc::new(Mutex::new(Steps(steps.into())));
    while !lock(&steps).0.is_empty() {
        let Some(mut cleaner) = CLEANER.try_with(RefCell::take).ok().flatten().or_else(Cleaner::spawn) else {
            return std::mem::forget(steps);
        };
        _ = cleaner.requests.send(Arc::clone(&steps));
        if cleaner.outcomes.recv() == Ok(Outcome::Finished) {
            _ = CLEANER.try_with(|slot| slot.replace(Some(cleaner)));
        } else {
            cleaner.thread.0 = None;
        }
    }
}

/// Returns whether the calling thread is a cleaner.
pub fn is_cleaner() -> bool {
    OUTCOMES.try_with(|cell| cell.get().is_some()) == Ok(true)
}

/// Stops the calling cleaner for good, which leaks what it was dropping.
pub fn leave_cleaner_behind() -> ! {
    report(Outcome::LeftBehind);
    // A destructor may have been stopped inside `thread::park`. A second call would then return at once.
    loop {
        thread::sleep(Duration::MAX);
    }
}

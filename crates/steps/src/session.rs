//! What all runs of a test share. A scenario can hold no closure, so its runs find the session by name.
//! This module does not know which runs a test makes.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::panic::Location;
use std::sync::{Arc, Condvar, Mutex, PoisonError};

use rumormill_harness::thread_pool::lock;

use crate::Promise;
use crate::judge::workload::Failure;
use crate::outline::Outline;

pub mod lack;
pub mod remedy;
pub mod step_counts;

use step_counts::StepCounts;

static SESSIONS: Mutex<BTreeMap<String, Arc<dyn Session>>> = Mutex::new(BTreeMap::new());
static HAS_CLOSED: Condvar = Condvar::new();

/// A test that is running, as the judge sees it.
pub trait Session: Any + Send + Sync {
    /// Returns its hosts and their steps.
    fn outline(&self) -> &Outline;

    /// Returns what its runs have observed so far.
    fn findings(&self) -> &Findings;

    /// Notes a step that has read a register, in a run whose registers are not linearizable.
    fn note_reader(&self, _step: &'static str, _place: &'static Location<'static>) {}
}

/// What the runs of a test have observed. None of it changes a run.
#[derive(Default)]
pub struct Findings {
    pub counts: Mutex<StepCounts>,
    /// The first failure of any run that more time cannot cure. The search drops one that does not repeat.
    pub first_failure: Mutex<Option<String>>,
    /// The error of a closure for which the judge has last failed a run.
    pub last_failure: Mutex<Option<Failure>>,
    pub deliveries: Mutex<Deliveries>,
}

/// A promise with the name of its channel.
pub type ChannelPromise = (&'static str, Promise);

/// What the judge of delivery has learned from the runs of a test.
#[derive(Default)]
pub struct Deliveries {
    /// The promise that the latest run has broken. After a failure, that is the run of the report.
    pub last_broken: Option<ChannelPromise>,
    /// The channels on which some run has had something to check.
    pub checked: BTreeSet<&'static str>,
}

/// Returns the session of the running test with this name.
pub(crate) fn find_session(name: &str) -> Arc<dyn Session> {
    lock(&SESSIONS).get(name).cloned().expect("only its own test runs a scenario")
}

/// Does the same for a caller that knows the type of the session.
pub fn find_typed_session<S: Session>(name: &str) -> Arc<S> {
    let session: Arc<dyn Any + Send + Sync> = find_session(name);
    session.downcast().expect("only its own test runs a scenario")
}

/// A guard during which runs can find a session.
pub struct OpenSession<S> {
    name: String,
    session: Arc<S>,
}

impl<S: Session> OpenSession<S> {
    /// Begins a session. If a test with the same name is running, this waits for its end.
    pub fn new(name: &str, session: S) -> OpenSession<S> {
        let session = Arc::new(session);
        let sessions = HAS_CLOSED.wait_while(lock(&SESSIONS), |sessions| sessions.contains_key(name));
        sessions.unwrap_or_else(PoisonError::into_inner).insert(name.to_owned(), session.clone());
        OpenSession { name: name.to_owned(), session }
    }
}

impl<S> Deref for OpenSession<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.session
    }
}

impl<S> Drop for OpenSession<S> {
    fn drop(&mut self) {
        lock(&SESSIONS).remove(&self.name);
        HAS_CLOSED.notify_all();
    }
}

//! Keeps a thread outside the hosts from changing real files for one.
//!
//! Such a thread works for a host from the wake-up that hands it work until something else wakes it. It may
//! still read, and write to what the test program has opened, such as a log.

use std::cell::Cell;
use std::path::Path;
use std::sync::{Arc, Weak};

use super::kernel::Kernel;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::stop::Stop;

thread_local! {
    /// Unlike `ORIGIN`, this has no destructor, so any thread can read it at any time.
    static HAS_ORIGIN: Cell<bool> = const { Cell::new(false) };
    static ORIGIN: Cell<Option<Origin>> = const { Cell::new(None) };
}

/// The host that has handed work to a thread.
#[derive(Clone)]
pub(super) struct Origin {
    host: &'static str,
    session: Weak<Session>,
}

impl Origin {
    pub(super) fn of(kernel: &Kernel) -> Origin {
        Origin { host: kernel.host().name, session: Arc::downgrade(&kernel.session) }
    }
}

/// Sets the host for which the calling thread works from now on, if any.
pub(super) fn set_origin(origin: Option<Origin>) {
    // A thread that never works for a host does not touch `ORIGIN`, which would register its destructor.
    let had_origin = HAS_ORIGIN.replace(origin.is_some());
    if had_origin || origin.is_some() {
        _ = ORIGIN.try_with(|slot| slot.set(origin));
    }
}

pub(super) fn has_origin() -> bool {
    HAS_ORIGIN.get()
}

/// Refuses the test whose host has made the calling thread change a path. Returns false if there is none.
pub(super) fn refuse_change(path: &Path) -> bool {
    let Ok(Some(origin)) = ORIGIN.try_with(Cell::take) else { return false };
    ORIGIN.set(Some(origin.clone()));

    let Some(session) = origin.session.upgrade() else { return false };
    session.stop.get_or_init(|| Stop::refuse_call(origin.host, Refusal::OutsideChange(path.to_owned())));
    true
}

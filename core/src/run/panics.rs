//! Runs that do not end normally. If a handler panics, only its run fails, and the report names the node and the time.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::RunOutcome;
use crate::workload::Problem;

/// Prefix of the problem kinds that stand for a node's panic.
pub(super) const PANIC: &str = "panic: ";

/// How a run ended, and the details that are needed to report an abnormal end.
pub(super) struct RunEnd {
    pub(super) outcome: Result<RunOutcome, Box<dyn Any + Send>>,
    pub(super) running_handler: Option<(NodeId, &'static str)>,
    pub(super) now: Time,
    pub(super) max_events: u64,
}

impl RunEnd {
    /// Returns the problem that ended the run early, if any.
    pub(super) fn into_problem(self) -> Option<Problem> {
        match self.outcome {
            Ok(RunOutcome::Done) => None,
            Ok(RunOutcome::Livelock(time)) => {
                let cause = "events cause each other without end, so the virtual time does not advance";
                let advice = "Look for messages or timers without delay that are repeated forever";
                Some(Problem::new("livelock", format!("livelock: at {time}, {cause}. {advice}")))
            }
            Ok(RunOutcome::MaxEvents(time)) => {
                let limit = self.max_events;
                let text = format!(
                    "the run was stopped at {time}, after max_events = {limit} events. If the run needs more, increase max_events"
                );
                Some(Problem::new("max_events", text))
            }
            Ok(RunOutcome::Stranded(error)) => Some(Problem::new("wire", error.to_string())),
            Err(panic) => {
                let handler = self.running_handler.map(|(node, input)| format!("{node} handling {input}, "));
                let handling = handler.unwrap_or_default();
                let message = panic_message(&*panic);
                let kind = format!("{PANIC}{}", without_numbers(&message));
                Some(Problem::new(kind, format!("panic: {message} ({handling}at {})", self.now)))
            }
        }
    }
}

/// Masks the numbers in a panic message ("index 7 is out" becomes "index # is out"), so that similar failures get one fingerprint.
fn without_numbers(message: &str) -> String {
    message.split(|c: char| c.is_ascii_digit()).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("#")
}

/// Returns the text of a caught panic, with its source location if [`QuietPanics`] has stored one.
fn panic_message(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    let text = text.or_else(|| panic.downcast_ref::<String>().cloned());
    let text = text.unwrap_or_else(|| "without a message".to_owned());
    match PANICKED_AT.with_borrow_mut(Option::take) {
        Some(location) => format!("{text}, at {location}"),
        None => text,
    }
}

thread_local! {
    /// Whether this thread is running a node, so that panics are caught.
    static RUNS_A_NODE: Cell<bool> = const { Cell::new(false) };
    /// Location of the last caught panic of this thread.
    static PANICKED_AT: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Runs code that calls nodes, and catches their panics.
pub fn catch_node_panic<T>(work: impl FnOnce() -> T) -> std::thread::Result<T> {
    RUNS_A_NODE.set(true);
    let result = catch_unwind(AssertUnwindSafe(work));
    RUNS_A_NODE.set(false);
    result
}

/// A guard that keeps panics of nodes off stderr, and saves their source locations for the report. Other panics print as usual.
#[derive(Debug)]
pub struct QuietPanics(());

impl QuietPanics {
    /// Installs the panic hook.
    pub fn begin() -> QuietPanics {
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if !RUNS_A_NODE.get() {
                return previous_hook(info);
            }
            let location = info.location().map(ToString::to_string);
            PANICKED_AT.with_borrow_mut(|slot| *slot = location);
        }));
        QuietPanics(())
    }
}

impl Drop for QuietPanics {
    fn drop(&mut self) {
        // The panic hook cannot be changed by a thread that is panicking.
        if !std::thread::panicking() {
            _ = std::panic::take_hook();
        }
    }
}

//! The ways in which a call fails to return, and the words for them.

use std::time::Duration;

use rumormill_node::base::text::{printable, truncate_chars};
use rumormill_node::node::adapters::AbortFacts;

use super::thread_usage::NodeThread;
use super::watchdog::LIMIT_VARIABLE;

const BLOCKING_CLOSURE: &str = "a closure of `spawn_blocking`. A simulation runs no task and no other closure \
    until that one returns, so it must not wait for them, as `blocking_recv` does. Make a worker's loop a \
    task, and call `spawn_blocking` for each job";

/// What is wrong with a call of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// It has used more than this CPU time.
    CpuTime(Duration),
    /// It has waited for longer than this.
    RealTime(Duration),
    /// It is filling the memory.
    Memory,
    /// It has overflowed its stack.
    StackOverflow,
    /// It has aborted the process.
    Abort,
    /// The name of a signal such as SIGSEGV.
    Crash(&'static str),
    /// It has called `process::exit`.
    Exit,
    /// An invariant, a judge or a destructor has called `process::exit`.
    ExitAfterHandler,
    /// This is no failure: the handler may print to a pager.
    Waits,
}

impl Symptom {
    /// Returns whether the call has only taken too long.
    pub(super) fn is_slowness(self) -> bool {
        matches!(self, Symptom::CpuTime(_) | Symptom::RealTime(_) | Symptom::Waits)
    }

    /// Returns a few words for the name of a file, such as "stack overflow".
    pub fn to_title(self) -> &'static str {
        match self {
            Symptom::CpuTime(_) | Symptom::RealTime(_) | Symptom::Memory | Symptom::Waits => {
                "handler does not return"
            }
            Symptom::StackOverflow => "stack overflow",
            Symptom::Abort => "abort",
            Symptom::Crash(_) => "crash",
            Symptom::Exit | Symptom::ExitAfterHandler => "exit",
        }
    }

    /// Returns what the call did and what to do, in words that follow its subject. `noun` names the call.
    pub(super) fn describe(self, thread: &NodeThread, noun: &str) -> String {
        let advice = format!("If the {noun} is only slow, raise the limit, as with {LIMIT_VARIABLE}=10m");
        let awaits_closure = thread.blocking_wait.get().is_some();
        match self {
            Symptom::RealTime(limit) if awaits_closure => {
                format!("waited {limit:?} for {BLOCKING_CLOSURE}. {advice}")
            }
            Symptom::Waits if awaits_closure => format!("is still waiting for {BLOCKING_CLOSURE}"),
            Symptom::CpuTime(limit) => {
                format!("did not return within {limit:?} of CPU time. Look for an endless loop. {advice}")
            }
            Symptom::RealTime(limit) => {
                format!(
                    "did not return within {limit:?}. Look for a deadlock, a sleep or an endless loop. {advice}"
                )
            }
            Symptom::Memory => format!(
                "did not return, while the process grew by gigabytes. Look for an endless loop. {advice}"
            ),
            Symptom::StackOverflow => "overflowed its stack. Look for an endless recursion".to_owned(),
            Symptom::Abort => describe_abort(thread.abort_context.read()),
            Symptom::Crash(signal) => format!("crashed with {signal}. Look at `unsafe` code and C libraries"),
            Symptom::Exit => {
                "called `process::exit`, which ends all nodes. Let the node refuse requests instead"
                    .to_owned()
            }
            Symptom::ExitAfterHandler => {
                "then an invariant, a judge or a destructor called `process::exit`".to_owned()
            }
            Symptom::Waits => {
                "is still waiting. Look for a lock, a sleep, or output that nothing reads".to_owned()
            }
        }
    }
}

/// Returns the words for an abort, with the last lines that the node has written if the user has not seen
/// them. Rust may print a backtrace and notes after its message, which are left out.
fn describe_abort(facts: AbortFacts) -> String {
    const MAX_LINES: usize = 4;
    const MAX_LINE_CHARS: usize = 300;
    const SKIPPED_BEGINNINGS: [&str; 3] = [" ", "note: ", "stack backtrace:"];

    if let Some(cause) = facts.cause {
        return cause;
    }

    let output = String::from_utf8_lossy(&facts.output);
    let mut lines = Vec::new();
    for line in output.lines() {
        if !line.is_empty() && !SKIPPED_BEGINNINGS.iter().any(|beginning| line.starts_with(beginning)) {
            lines.push(format!("`{}`", truncate_chars(&printable(line), MAX_LINE_CHARS)));
        }
    }

    if lines.is_empty() {
        return "aborted the process. It may have run out of stack or memory".to_owned();
    }
    let last_lines = &lines[lines.len().saturating_sub(MAX_LINES)..];
    format!("aborted the process, after it had printed {}", last_lines.join(", "))
}

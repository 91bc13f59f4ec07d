//! The report of a handler that does not return. Commands print it in their own way; the default suits tests.

use std::io::{self, Write};
use std::sync::Mutex;
use std::time::Duration;

use rumormill_node::internal::{AbortFacts, NodeLabels};

use super::input::{Prelude, Repeater};
use super::unreported::list_unreported;
use super::watchdog::LIMIT_VARIABLE;
use super::{Recipe, StepReporter, SupervisedRun};
use crate::base::rounded::format_time;
use crate::base::text::{printable, shell_word, truncate_chars};
use crate::base::thread_pool::lock;
use crate::run::execution::panics::join_lines;
use crate::scenario::Scenario;
use crate::scenario::failure_text::{RUN, ScenarioText, to_test_folder};
use crate::sim::handler_status::{HandlerCall, SeenPanic};
use crate::watch::selection::Focus;
use crate::workload::Evidence;

/// The exit code of a test program with a failed test.
const TEST_FAILED: u8 = 101;

/// Maximum wait for the input of a handler, and the same while the memory is filling up.
const INPUT_TIMEOUT: Duration = Duration::from_secs(5);
const URGENT_INPUT_TIMEOUT: Duration = Duration::from_millis(300);

const BLOCKING_CLOSURE: &str = "a closure of `spawn_blocking`. A simulation runs no task and no other closure \
    until that one returns, so it must not wait for them, as `blocking_recv` does. Make a worker's loop a \
    task, and call `spawn_blocking` for each job";

/// Returns the exit code of the process.
type Reporter = fn(&StuckHandler) -> u8;

/// `None` in a test.
static REPORTER: Mutex<Option<Reporter>> = Mutex::new(None);

/// What is wrong with a call of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symptom {
    CpuTime(Duration),
    RealTime(Duration),
    Memory,
    StackOverflow,
    Abort,
    /// The name of a signal such as SIGSEGV.
    Crash(&'static str),
    Exit,
    /// An invariant, a judge or a destructor has called `process::exit`.
    ExitAfterHandler,
    /// This is no failure: the handler may print to a pager.
    Waits,
}

impl Symptom {
    fn to_title(self) -> &'static str {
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

    fn describe(self, run: &SupervisedRun, call: HandlerCall, input: &str) -> String {
        let outcome = self.describe_outcome(run);
        match &run.steps {
            Some(steps) => format!("{} {outcome}.", (steps.name_call)()),
            None => format!("{} was handling {input} at {}, and {outcome}.", call.node, format_time(call.at)),
        }
    }

    /// Returns what the call did and what to do, in words that follow its subject.
    fn describe_outcome(self, run: &SupervisedRun) -> String {
        let noun = if run.steps.is_some() { "call" } else { "handler" };
        let advice = format!("If the {noun} is only slow, raise the limit, as with {LIMIT_VARIABLE}=10m");
        let awaits_closure = run.thread.blocking_wait.get().is_some();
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
            Symptom::Abort => describe_abort(run.thread.abort_context.read()),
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

    /// Describes a call that has panicked before it showed this symptom. Returns `None` without a panic.
    fn describe_after(self, panics: &[SeenPanic], call: HandlerCall, input: &str) -> Option<String> {
        let (first, later) = panics.split_first()?;
        let time = format_time(call.at);
        let message = join_lines(&first.message);
        let mut text =
            format!("{} panicked at {}, handling {input} at {time}: {message}. ", call.node, first.location);
        for panic in later {
            text += &format!("A later panic was at {}: {}. ", panic.location, join_lines(&panic.message));
        }

        text += match self {
            Symptom::Abort => "Then the process aborted, as it does if a destructor panics during a panic.",
            Symptom::Crash(_) => "Then the process crashed.",
            Symptom::Exit | Symptom::ExitAfterHandler => "Then `process::exit` was called.",
            Symptom::StackOverflow => "Then the handler or a destructor overflowed the stack.",
            Symptom::CpuTime(_) | Symptom::RealTime(_) | Symptom::Memory | Symptom::Waits => {
                "Then the handler or a destructor did not return."
            }
        };
        Some(text)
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

/// A handler that loops, aborts, crashes, exits or has overflowed its stack.
#[derive(Debug)]
#[non_exhaustive]
pub struct StuckHandler {
    /// A few words, such as "stack overflow".
    pub title: &'static str,
    /// The node, its input and what to look for, in sentences.
    pub message: String,
    /// The seed of the run.
    pub seed: u64,
    /// The scenario that repeats the run, if one does.
    pub scenario: Option<Scenario>,
    node_type: &'static str,
    diagram: Option<String>,
    thread_name: Option<String>,
}

/// Sets the function that reports a stuck handler. That function returns the exit code of the process.
pub fn report_stuck_handlers_with(reporter: Reporter) {
    *lock(&REPORTER) = Some(reporter);
}

/// Reports a stuck call of a handler, and ends the process with the reporter's exit code.
/// If the run can be repeated, `repeater` first repeats it to find what has led to that call.
pub(super) fn end_process(
    run: &SupervisedRun,
    call: HandlerCall,
    symptom: Symptom,
    repeater: &Repeater,
) -> ! {
    if symptom == Symptom::StackOverflow {
        // The overflow of another thread may end the process before the report is complete.
        write_to_stderr(&format!("note: the stack has overflowed in the run of seed {}\n", run.seed));
    }

    let code = match &run.steps {
        Some(steps) => report_step(run, steps, symptom.describe(run, call, "")),
        None => report_handler(run, call, symptom, repeater),
    };

    // The usual exit cleans up, for which it needs a lock that a stack overflow leaves taken.
    #[cfg(unix)]
    signal_hook::low_level::exit(code.into());
    #[cfg(not(unix))]
    std::process::exit(code.into());
}

/// Prints the stuck step of a test of replicas, and returns the exit code.
fn report_step(run: &SupervisedRun, steps: &StepReporter, message: String) -> u8 {
    let mut text = format!("\nFAIL  {message}\n");
    for panic in run.status.list_panics() {
        text += &format!("      It had panicked at {}: {}.\n", panic.location, join_lines(&panic.message));
    }
    text +=
        "      A call cannot be stopped, so this run is not shrunk, and all tests of the process end.\n\n";
    text += &(steps.draw_and_save)();
    text += "  rerun   run this test again: it begins with its saved failures\n";

    write_to_stderr(&(text + &save_unreported()));
    TEST_FAILED
}

/// Reports a stuck handler of a node, and returns the exit code.
fn report_handler(run: &SupervisedRun, call: HandlerCall, symptom: Symptom, repeater: &Repeater) -> u8 {
    let _labels = NodeLabels::show(run.labels.clone());
    let recipe = lock(&run.recipe).clone().map(Recipe::into_amended);
    let timeout = if symptom == Symptom::Memory { URGENT_INPUT_TIMEOUT } else { INPUT_TIMEOUT };
    let panics = run.status.list_panics();
    let title = if panics.is_empty() { symptom.to_title() } else { "panic" };

    // Only tests print a diagram. There is no time for it if the process may be killed at any moment.
    let reporter = *lock(&REPORTER);
    let is_urgent = matches!(symptom, Symptom::Memory | Symptom::StackOverflow | Symptom::Crash(_));
    let needs_diagram = reporter.is_none() && !is_urgent;
    let focus = Focus::new(Some(&Evidence::at(call.at, vec![call.node])), &[]).with_kind(title);
    let Prelude { input, diagram } = match recipe.clone() {
        Some(recipe) => repeater.repeat_until(recipe, call, needs_diagram.then_some(focus), timeout),
        None => Prelude::default(),
    };

    let input = input.as_deref().unwrap_or(call.input.describe());
    let message = symptom.describe_after(&panics, call, input);
    let stuck = StuckHandler {
        title,
        message: message.unwrap_or_else(|| symptom.describe(run, call, input)),
        diagram,
        seed: run.seed,
        node_type: recipe.as_ref().map_or("", |recipe| recipe.node_type),
        // The scenario alone does not repeat a run that was reseeded.
        scenario: recipe.filter(|recipe| recipe.reseed.is_none()).map(|recipe| recipe.scenario),
        thread_name: run.thread.name.clone(),
    };

    reporter.unwrap_or(report_in_test)(&stuck)
}

pub(super) fn warn(run: &SupervisedRun, call: HandlerCall, symptom: Symptom) {
    let _labels = NodeLabels::show(run.labels.clone());
    write_to_stderr(&format!(
        "warning: seed {}: {}\n",
        run.seed,
        symptom.describe(run, call, call.input.describe())
    ));
}

/// Prints a stuck handler with the command that repeats its test, and saves its scenario if it has one.
/// Returns the exit code of a failed test program.
fn report_in_test(stuck: &StuckHandler) -> u8 {
    let mut text = format!("\nFAIL  seed {}: {}\n", stuck.seed, stuck.message);
    text += "      A handler cannot be stopped, so this ends all tests of the process.\n\n";
    if let Some(diagram) = &stuck.diagram {
        text += &format!("{diagram}\n");
    }
    if let Some(test) = stuck.thread_name.as_ref().filter(|name| *name != "main") {
        text += &format!("  test    cargo test -- --exact {}\n", shell_word(test));
    }
    if let Some(scenario) = &stuck.scenario {
        text += &save(scenario, stuck);
    }

    write_to_stderr(&(text + &save_unreported()));
    TEST_FAILED
}

/// Saves the failures that other tests of hosts are still shrinking, and returns their reports.
fn save_unreported() -> String {
    let mut text = String::new();
    for run in list_unreported() {
        text += &format!(
            "\nFAIL  `{}`: {}.\n",
            printable(&run.scenario.name),
            printable(run.problem.trim_end_matches('.'))
        );
        text += "      This other failure was still being shrunk, so it is saved as it was found.\n\n";
        text += &ScenarioText::new(run.scenario.to_concise_json()).save_for_hosts(&run.scenario.name);
    }
    text
}

/// Saves a scenario where its test keeps failures, and returns the rows that say so.
fn save(scenario: &Scenario, stuck: &StuckHandler) -> String {
    let file = ScenarioText::new(scenario.to_concise_json());
    if scenario.is_of_hosts() {
        return file.save_for_hosts(&scenario.name);
    }
    file.with_title(stuck.title).save_in(&to_test_folder(stuck.node_type, &scenario.name), &[RUN])
}

pub(super) fn write_to_stderr(text: &str) {
    write_without_lock(io::stderr(), text);
}

/// Writes to stdout or stderr, even if a stuck handler holds its lock. Errors are ignored.
#[cfg(unix)]
pub fn write_without_lock(stream: impl std::os::fd::AsFd, text: &str) {
    if let Ok(copy) = stream.as_fd().try_clone_to_owned() {
        _ = std::fs::File::from(copy).write_all(text.as_bytes());
    }
}

/// Writes to stdout or stderr. Errors are ignored.
#[cfg(not(unix))]
pub fn write_without_lock(mut stream: impl Write, text: &str) {
    _ = stream.write_all(text.as_bytes());
}

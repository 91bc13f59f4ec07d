//! The report of a handler that does not return. Commands print it in their own way; the default suits tests.

use std::sync::Mutex;
use std::time::Duration;

use rumormill_diagram::selection::Focus;
use rumormill_engine::base::rounded::format_time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::traits::{save_for_test, to_failure_folder};
use rumormill_engine::workload::Evidence;
use rumormill_harness::failure_file::{FailureFile, RUN};
use rumormill_harness::handler_status::{HandlerCall, SeenPanic};
use rumormill_harness::panics::join_lines;
use rumormill_harness::replay_request::format_replay_row;
use rumormill_harness::shell::shell_word;
use rumormill_harness::supervision::{SpareThread, StuckCall, StuckCallReporter, Symptom, print_last_report};
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::id::labels::NodeLabels;

use super::Recipe;
use super::input::{Prelude, repeat_until};

/// Maximum wait for the input of a handler, and the same while the memory is filling up.
const INPUT_TIMEOUT: Duration = Duration::from_secs(5);
const URGENT_INPUT_TIMEOUT: Duration = Duration::from_millis(300);

/// Returns the exit code of the process.
type Reporter = fn(&StuckHandler) -> u8;

/// `None` in a test.
static REPORTER: Mutex<Option<Reporter>> = Mutex::new(None);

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

/// What the report of a stuck handler needs to know about its run.
pub(super) struct NodeRun {
    pub(super) labels: Vec<String>,
    /// `None` if a test controls the cluster.
    pub(super) recipe: Mutex<Option<Recipe>>,
}

impl StuckCallReporter for NodeRun {
    fn describe(&self, stuck: &StuckCall) -> String {
        let _labels = NodeLabels::show(self.labels.clone());
        describe_handler(stuck, stuck.call.input.describe())
    }

    /// If the run can be repeated, this first repeats it to find what has led to the call.
    fn report(&self, stuck: &StuckCall, spare_thread: &SpareThread) -> u8 {
        let StuckCall { call, symptom, .. } = *stuck;
        let _labels = NodeLabels::show(self.labels.clone());
        let recipe = lock(&self.recipe).clone().map(Recipe::into_amended);
        let timeout = if symptom == Symptom::Memory { URGENT_INPUT_TIMEOUT } else { INPUT_TIMEOUT };
        let panics = stuck.list_panics();
        let title = if panics.is_empty() { symptom.to_title() } else { "panic" };

        // Only tests print a diagram. There is no time for it if the process may be killed at any moment.
        let reporter = *lock(&REPORTER);
        let is_urgent = matches!(symptom, Symptom::Memory | Symptom::StackOverflow | Symptom::Crash(_));
        let needs_diagram = reporter.is_none() && !is_urgent;
        let mut focus = Focus::new(Some(&Evidence::at(call.at, vec![call.node])), &[]).with_kind(title);
        focus.has_client_nodes = recipe.as_ref().is_some_and(|recipe| recipe.scenario.traits.has_steps);

        let Prelude { input, diagram } = match recipe.clone() {
            Some(recipe) => repeat_until(spare_thread, recipe, call, needs_diagram.then_some(focus), timeout),
            None => Prelude::default(),
        };

        let input = input.as_deref().unwrap_or(call.input.describe());
        let input = &match stuck.find_step() {
            Some(step) => format!("the step `{step}`, after {input}"),
            None => input.to_owned(),
        };
        let message = describe_after_panic(symptom, &panics, call, input);
        let handler = StuckHandler {
            title,
            message: message.unwrap_or_else(|| describe_handler(stuck, input)),
            diagram,
            seed: stuck.seed(),
            node_type: recipe.as_ref().map_or("", |recipe| recipe.node_type),
            // The scenario alone does not repeat a run that was reseeded.
            scenario: recipe.filter(|recipe| recipe.reseed.is_none()).map(|recipe| recipe.scenario),
            thread_name: stuck.thread_name().map(str::to_owned),
        };

        reporter.unwrap_or(report_in_test)(&handler)
    }

    /// A cluster under manual control has no recipe, and may outlive its use.
    fn covers_exits_between_calls(&self) -> bool {
        lock(&self.recipe).is_some()
    }
}

fn describe_handler(stuck: &StuckCall, input: &str) -> String {
    let HandlerCall { node, at, .. } = stuck.call;
    format!("{node} was handling {input} at {}, and {}.", format_time(at), stuck.describe_symptom("handler"))
}

/// Describes a call that has panicked before it showed a symptom. Returns `None` without a panic.
fn describe_after_panic(
    symptom: Symptom,
    panics: &[SeenPanic],
    call: HandlerCall,
    input: &str,
) -> Option<String> {
    let (first, later) = panics.split_first()?;
    let time = format_time(call.at);
    let message = join_lines(&first.message);
    let mut text =
        format!("{} panicked at {}, handling {input} at {time}: {message}. ", call.node, first.location);
    for panic in later {
        text += &format!("A later panic was at {}: {}. ", panic.location, join_lines(&panic.message));
    }

    text += match symptom {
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

    print_last_report(&text)
}

/// Saves a scenario where its test keeps failures, and returns the rows that say so.
fn save(scenario: &Scenario, stuck: &StuckHandler) -> String {
    let file = FailureFile::new(scenario.to_concise_json());
    let folder = to_failure_folder(scenario, stuck.node_type);
    if scenario.traits.own_folder.is_some() {
        return save_for_test(&file, &folder);
    }

    let file = file.with_title(stuck.title);
    file.save_in(&folder, &[RUN]) + &format_replay_row(&file.to_path(&folder))
}

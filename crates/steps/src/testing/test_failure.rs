//! The message of a Rust test that fails: the verdict with its sentence, the diagram, the next commands, and
//! a test that repeats the run.
//!
//! It needs nothing of the feature `cli`.
//! A failing scenario is also saved, in the folder of its test within `failures/`.

use std::collections::BTreeMap;
use std::fmt;

use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_engine::scenario::test_source::to_regression_test;
use rumormill_engine::scenario::traits::Wording;
use rumormill_engine::workload::convergence::VIEW_LABEL;
use rumormill_engine::workload::problem_kind::{Fingerprint, ProblemKind};
use rumormill_engine::workload::problem_titles::to_file_title;
use rumormill_engine::workload::{Evidence, Metric, Verdict};
use rumormill_harness::failure_file::{FailureFile, REGRESS, REPLAY, VIEW, to_node_folder, to_test_folder};
use rumormill_harness::panics::{QuietThread, list_callers_of_described_panic};
use rumormill_harness::replay_request::format_replay_row;
use rumormill_search::advice::list_advice;
use rumormill_search::cures::list_cures;
use rumormill_search::finding::Finding;
use rumormill_search::judging::Summary;
use rumormill_search::judging::silence::list_waiting_rows;
use rumormill_search::passing_runs::{add_neighbours, run_with_timeline};
use rumormill_search::protocol::Protocol;
use rumormill_search::protocol::role_names::show_role_names;
use rumormill_search::quotes::RunQuotes;
use rumormill_search::reduction::Reduction;
use rumormill_search::shrink::End;
use rumormill_search::unknown_runs::UNKNOWN_FOLDER;

use super::replay::save_for_replay;
use super::whole_run::write_whole_run;
use crate::plan::END_OF_RUN;

/// Maximum length of the text of a problem, in characters.
const MAX_PROBLEM_CHARS: usize = 600;

/// The figure that `max_messages_per_step` bounds.
pub(crate) const MESSAGES_PER_STEP: &str = "msgs_per_op";

/// Returns a row of a report.
pub fn format_row(label: &str, text: &str) -> String {
    format!("  {label:<6}  {text}\n")
}

/// The parts of a message, in their order.
pub(crate) struct FailureMessage {
    /// What went wrong.
    pub(super) explanation: String,
    /// The rows with the files and their commands.
    pub(super) commands: String,
    /// The source of a test that repeats the run.
    pub(super) test: Option<String>,
}

impl FailureMessage {
    pub(super) fn with_row(mut self, label: &str, text: &str) -> FailureMessage {
        self.explanation += &format_row(label, text);
        self
    }
}

impl fmt::Display for FailureMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.explanation, self.commands)?;
        self.test.as_ref().map_or(Ok(()), |test| write!(f, "\n{test}"))
    }
}

/// Returns the message for the `smallest` version of a failing scenario, and saves that version.
/// `node_type` is the type of the node as a test must write it.
pub(crate) fn describe_failure(
    protocol: &dyn Protocol,
    node_type: &str,
    original: &Scenario,
    smallest: &Scenario,
    summary: &Summary,
) -> FailureMessage {
    describe_failure_while(protocol, node_type, original, smallest, summary, &|| true)
}

/// Like [`describe_failure`], but looks for the settings that the failure needs only while `keep_going`.
pub(super) fn describe_failure_while(
    protocol: &dyn Protocol,
    node_type: &str,
    original: &Scenario,
    smallest: &Scenario,
    summary: &Summary,
    keep_going: &dyn Fn() -> bool,
) -> FailureMessage {
    let _quiet = QuietThread::begin();
    let finding = Finding::new(protocol, original, smallest, summary, &FoundRun::default());
    let text = to_text(&finding.file).with_title(&to_title(smallest, summary));
    let folder = to_node_folder(protocol.node_type_name());
    let retest =
        format!("  retest  rumormill::run::assert_all_fixed::<{node_type}>({folder:?}), in a test\n");
    let message = FailureMessage {
        commands: write_whole_run(protocol, smallest) + &save_file(protocol, smallest, &text) + &retest,
        explanation: explain_without_files(protocol, smallest, summary),
        test: Some(to_regression_test(&text, node_type)),
    };

    let needs = finding.list_needs(End::FixedPoint, keep_going).words;
    if needs.is_empty() { message } else { message.with_row("needs", &needs.join(", ")) }
}

/// Saves the text of a failure in the folder of its test, and returns the rows with its path and its
/// commands.
pub(super) fn save_file(protocol: &dyn Protocol, scenario: &Scenario, text: &FailureFile) -> String {
    let folder = to_test_folder(protocol.node_type_name(), &scenario.name);
    text.save_in(&folder, &[REGRESS, VIEW]) + &format_replay_row(&text.to_path(&folder))
}

/// Returns a few words that say what fails in a run, for the name of its file.
pub(super) fn to_title(scenario: &Scenario, summary: &Summary) -> String {
    to_file_title(&summary.fingerprint(scenario).unwrap_or_default())
}

/// Like [`to_title`], without the words of a panic or an error. Those of a `Test` may contain a secret.
pub(super) fn to_safe_title(scenario: &Scenario, summary: &Summary) -> String {
    let Some(problem) = summary.problems.first() else {
        return to_title(scenario, summary).replace(MESSAGES_PER_STEP, "messages");
    };
    match ProblemKind::of(problem) {
        Some(ProblemKind::Invariant) => problem.kind.to_string(),
        Some(_) => problem.title().to_owned(),
        None => crate::judge::to_title(&problem.kind).unwrap_or_else(|| problem.title().to_owned()),
    }
}

pub(super) fn to_text(file: &ScenarioFile) -> FailureFile {
    FailureFile::new(file.to_concise_document().root().pretty())
}

/// Returns the message for a run without a verdict, and saves its scenario.
/// The message has the reason, what the nodes say in the run, and the files that show it.
pub(crate) fn describe_unknown(protocol: &dyn Protocol, scenario: &Scenario) -> String {
    let _quiet = QuietThread::begin();
    let mut text = describe_verdict(scenario, &protocol.run_without_digest(scenario)) + "\n\n";
    for (label, row) in RunQuotes::collect(protocol, scenario).to_rows() {
        text += &format!("  {label:<9}  {row}\n");
    }
    text += &write_whole_run(protocol, scenario);
    text += &FailureFile::new(scenario.to_concise_json()).save_in(UNKNOWN_FOLDER, &[REPLAY]);
    text + &save_for_replay(protocol, scenario)
}

/// Returns the verdict of a run with a sentence, its diagram, rows of advice, and the files of the whole run.
pub fn explain(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> String {
    explain_without_files(protocol, scenario, summary) + &write_whole_run(protocol, scenario)
}

/// Returns the verdict, the diagram, and the rows below it that need no file.
fn explain_without_files(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> String {
    let _names = show_role_names(protocol, scenario);
    let focus = to_focus(scenario, summary);
    let cures = list_cures(protocol, scenario, summary).into_iter().map(|it| ("note", it)).collect();
    let (diagram, timeline) = draw(protocol, scenario, &focus);
    let mut text = format!("{}\n\n{diagram}\n", describe_verdict(scenario, summary));

    let views = summary.rows.iter().filter(|(label, _)| *label == VIEW_LABEL).cloned().collect();
    let callers = list_callers(protocol, scenario, summary).into_iter().map(|it| ("in", it)).collect();
    let rows = [callers, views, list_advice(&timeline, summary), list_waiting_rows(summary), cures].concat();
    for (label, row) in rows {
        text += &format_row(label, &row);
    }
    text
}

/// Returns the part of a run that its diagram shows.
pub(super) fn to_focus(scenario: &Scenario, summary: &Summary) -> Focus {
    let mut focus = Focus::new(summary.evidence(), &summary.problems);
    focus.has_client_nodes = scenario.traits.has_steps;
    focus.routine_request = (focus.has_client_nodes && !scenario.traits.sends_packets).then_some(END_OF_RUN);
    focus
}

/// Returns the functions that have led to the panic of a run, unless its place is in the user's own code.
fn list_callers(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> Vec<String> {
    let _quiet = QuietThread::begin();
    let is_panic = |summary: &Summary| summary.worst_kind() == Some(ProblemKind::Panic);
    // Other runs may have panicked on this thread since.
    if is_panic(summary) && is_panic(&protocol.run_without_digest(scenario)) {
        list_callers_of_described_panic()
    } else {
        Vec::new()
    }
}

/// Returns the problem and the diagram of a reduced run, without saving anything.
pub fn illustrate(reduction: &Reduction<'_>) -> Option<String> {
    let Reduction { protocol, smallest, summary, .. } = reduction;
    let _names = show_role_names(*protocol, smallest);
    let (diagram, _) = draw(*protocol, smallest, &Focus::new(summary.evidence(), &summary.problems));
    Some(format!("{}.\n\n{diagram}", printable(&summary.problems.first()?.text)))
}

/// Returns the diagram of a run up to an instant.
/// `senders` has the names of the clients of a script, by the indices of their requests.
pub(crate) fn draw_until(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    until: Time,
    senders: BTreeMap<usize, String>,
) -> String {
    let mut focus = Focus::new(Some(&Evidence::at(until, Vec::new())), &[]);
    focus.senders = senders;
    let (diagram, _) = draw(protocol, scenario, &focus);
    diagram
}

/// Runs the scenario again, and returns the diagram of the part in `focus`, with its events.
fn draw(protocol: &dyn Protocol, scenario: &Scenario, focus: &Focus) -> (String, Timeline) {
    let _quiet = QuietThread::begin();
    let _names = show_role_names(protocol, scenario);
    let mut timeline = Timeline::focused(focus);
    let summary = run_with_timeline(protocol, scenario, &mut timeline);
    add_neighbours(protocol, scenario, &summary, &mut timeline);
    (draw_diagram(&timeline, focus, DiagramStyle::default()), timeline)
}

/// Returns a line such as "FAIL  n4 acknowledged 158, but n3 never got it."
pub(crate) fn describe_verdict(scenario: &Scenario, summary: &Summary) -> String {
    let problem = summary.problems.first().map(|problem| problem.text.trim_end_matches('.'));
    let problem = problem.map(|text| printable(&truncate_chars(text, MAX_PROBLEM_CHARS)));
    match (summary.verdict, summary.fingerprint(scenario).as_deref().and_then(Fingerprint::parse)) {
        (Verdict::Fail, _) => {
            format!("FAIL  {}.", problem.as_deref().unwrap_or("The judge names no problem"))
        }
        (Verdict::Unknown, _) => {
            let reason = problem.as_deref().unwrap_or("no request was acknowledged");
            format!("UNKNOWN  This run proves nothing: {reason}.")
        }
        (Verdict::Pass, Some(Fingerprint::Bound { figure })) => {
            let value = summary.metric(figure).unwrap_or(Metric::None);
            if figure == MESSAGES_PER_STEP
                && scenario.traits.wording == Wording::NodeCalls
                && let Some(Ok(bound)) = scenario.expect.bounds.get(figure)
            {
                return format!(
                    "FAIL  The run has {value} messages for each step, which misses its bound, {bound}."
                );
            }
            format!("FAIL  `{figure}` is {value}, which misses its bound in `expect`.")
        }
        (Verdict::Pass, _) => "The judge of the workload passes this run.".to_owned(),
    }
}

/// Returns the type of a node as a test can write it.
///
/// A test has imported a plain node, so its type is written without paths: `Log<Entry, true>`. For a node
/// with roles, a test usually knows only an alias, so the types of the roles keep their paths.
pub(crate) fn type_in_code<N: Node>() -> String {
    let test_crate = find_test_crate();
    let mut code = String::new();
    // Each part is a path with the character that follows it, such as `my_crate::Log<`.
    let parts =
        std::any::type_name::<N>().split_inclusive(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
    for part in parts {
        let name = part.rsplit("::").next().unwrap_or(part);
        let root_and_path = if N::LIST_ROLES.is_some() { part.split_once("::") } else { None };
        code += &match root_and_path {
            Some(("rumormill_node", _)) if name == "Roles<" => format!("rumormill::node::{name}"),
            Some(("rumormill_tokio", _)) => format!("rumormill_tokio::{name}"),
            // `None` is a part of a plain node, or a part without a path. The listed crates define their
            // types in private modules, whose paths a test cannot write.
            None
            | Some((
                "rumormill_node" | "rumormill_engine" | "rumormill_protocols" | "std" | "core" | "alloc",
                _,
            )) => name.to_owned(),
            Some((root, path)) if Some(root) == test_crate.as_deref() => format!("crate::{path}"),
            Some(_) => part.to_owned(),
        };
    }
    code
}

/// Returns the name of the crate that is running. Cargo names the program after it, and appends a hash.
fn find_test_crate() -> Option<String> {
    let program = std::env::current_exe().ok()?;
    Some(program.file_stem()?.to_str()?.split('-').next()?.to_owned())
}

//! The message of a Rust test that fails: a test that repeats the run, its diagram, the verdict with its
//! sentence, and the next commands.
//!
//! It needs nothing of the feature `cli`.
//! A failing scenario is also saved in `failures/`, as the commands do.

use crate::base::text::{printable, truncate_chars};
use crate::base::time::Time;
use crate::node::Node;
use crate::run::execution::panics::QuietThread;
use crate::run::judging::Summary;
use crate::run::judging::fault_effects::{FaultCoverage, fault_coverage};
use crate::run::search::advice::list_advice;
use crate::run::search::anchors::find_anchors;
use crate::run::search::neighbours::{add_neighbours, run_with_timeline};
use crate::run::search::protocol::Protocol;
use crate::run::search::protocol::role_names::show_role_names;
use crate::run::search::quotes::RunQuotes;
use crate::run::search::unknown_runs::UNKNOWN_FOLDER;
use crate::run::search::variation::list_needed_variation;
use crate::scenario::Scenario;
use crate::scenario::expect::Expect;
use crate::scenario::failure_text::{REGRESS, REPLAY, ScenarioText, VIEW};
use crate::scenario::file::{FoundRun, ScenarioFile};
use crate::watch::selection::{Focus, Timeline};
use crate::watch::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use crate::workload::problem_kind::Fingerprint;
use crate::workload::{Evidence, Metric, Verdict};

/// Maximum length of the text of a problem, in characters.
const MAX_PROBLEM_CHARS: usize = 600;

/// Returns whether a run fails or misses a bound. A run without a verdict does neither.
pub(crate) fn is_failure(scenario: &Scenario, summary: &Summary) -> bool {
    summary.verdict != Verdict::Unknown && summary.fingerprint(scenario).is_some()
}

/// Returns the message for a scenario whose run [is a failure](is_failure), and saves the scenario.
/// The message has a test that repeats the run, the diagram, the verdict and the next commands. `node_type`
/// is the type of the node as that test must write it.
pub(crate) fn describe_failure(
    protocol: &dyn Protocol,
    node_type: &str,
    scenario: &Scenario,
    summary: &Summary,
) -> String {
    // Keep the bounds only if the judge passes the run, which means that a missed bound is the failure. They
    // were written for the original run, so a smaller one may miss them even after the fix.
    let mut expect = Expect::default();
    if summary.verdict == Verdict::Pass {
        expect.bounds.clone_from(&scenario.expect.bounds);
    }
    let failing = Scenario { expect, ..scenario.clone() };

    let file = ScenarioText::new(failing.to_concise_json());
    let test = file.regression_test(node_type);
    let explanation = explain(protocol, scenario, summary);
    let needs = list_needed_variation(protocol, scenario, summary);
    let needs = if needs.is_empty() { String::new() } else { format!("  needs   {}\n", needs.join(", ")) };

    // The saved file also gets anchors. The printed test has none, because it cannot aim faults.
    let anchors = Some(find_anchors(protocol, scenario, None));
    let without_effect = fault_coverage(summary, scenario) == FaultCoverage::NoneTookEffect;
    let found = FoundRun { without_effect, ..FoundRun::default() };
    let anchored = ScenarioFile { scenario: failing, anchors, found };
    let file = file.with_json(anchored.to_concise_document().root().pretty());
    format!("{test}\n{explanation}\n{needs}{}", file.save(&[REGRESS, VIEW]))
}

/// Returns the message for a run without a verdict, and saves its scenario.
/// The message has the reason, what the nodes say in the run, and the command that shows it.
pub(crate) fn describe_unknown(protocol: &dyn Protocol, scenario: &Scenario) -> String {
    let _quiet = QuietThread::begin();
    let mut text = describe_verdict(scenario, &protocol.run_without_digest(scenario)) + "\n\n";
    for (label, row) in RunQuotes::collect(protocol, scenario).to_rows() {
        text += &format!("  {label:<9}  {row}\n");
    }
    text + &ScenarioText::new(scenario.to_concise_json()).save_in(UNKNOWN_FOLDER, &[REPLAY])
}

/// Returns the diagram of a run, and its verdict with a sentence.
pub(crate) fn explain(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> String {
    let _names = show_role_names(protocol, scenario);
    let (diagram, timeline) = draw(protocol, scenario, &Focus::new(summary.evidence(), &summary.problems));
    let mut text = format!("{diagram}\n{}\n", describe_verdict(scenario, summary));
    for (label, row) in list_advice(&timeline, summary) {
        text += &format!("  {label:<6}  {row}\n");
    }
    text
}

/// Returns the diagram of a run up to an instant.
pub(crate) fn draw_until(protocol: &dyn Protocol, scenario: &Scenario, until: Time) -> String {
    let (diagram, _) = draw(protocol, scenario, &Focus::new(Some(&Evidence::at(until, Vec::new())), &[]));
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
            None | Some(("rumormill_node" | "rumormill_core" | "std" | "core" | "alloc", _)) => {
                name.to_owned()
            }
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

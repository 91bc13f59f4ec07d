//! Compares the entries of `[[known]]` with problems by their names and texts, and writes new entries.
//! This module makes no run, so it does not decide `needs`.

use std::collections::BTreeSet;

use rumormill_engine::scenario::document::{ScenarioError, nearest};
use rumormill_engine::workload::problem_kind::{Fingerprint, ProblemKind};
use rumormill_engine::workload::problem_titles::list_problem_kinds;
use rumormill_engine::workload::{Problem, problem_title};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_programs::deployment::{Demand, Deployment, KnownFailure, Pattern};
use rumormill_programs::report::error_lines::exit_cause;
use rumormill_programs::report::failures::{
    FIRST_ANSWER_HEADING, SERVER_EXITED, find_logged_error, is_of_check, list_failed_servers,
};
use rumormill_search::Summary;
use rumormill_search::judging::summary::programs::WrongWrites;
use serde_json::json;

use crate::results::reach::FaultGroup;
use crate::results::tally::Cause;
use crate::subject::Subject;

/// Returns an error for the first entry whose `failure` is neither a check nor a kind of problem, or cannot
/// have its `requests` or its `role`.
pub(crate) fn check_names(deployment: &Deployment) -> Result<(), ScenarioError> {
    let mut kinds = list_problem_kinds();
    #[cfg(all(unix, feature = "programs"))]
    kinds.extend(rumormill_programs::process::ViolationKind::IDS.iter().map(|id| (*id).to_owned()));
    kinds.retain(|kind| kind != ProblemKind::Check.id());

    let checks: Vec<_> = deployment.checks.keys().map(String::as_str).collect();
    let titles = kinds.iter().map(|kind| problem_title(kind));
    let names: Vec<_> = checks.iter().copied().chain(titles).collect();

    for (index, entry) in deployment.known.iter().enumerate() {
        let KnownFailure { failure, requests, role, .. } = entry;
        let is_check = deployment.checks.contains_key(to_check_name(failure));
        if is_check && role.is_some() {
            let text = "the failure of a check has no role; remove this key";
            return Err(ScenarioError::at(format!("known.{index}.role"), text));
        }

        if is_check || names.contains(&failure.as_str()) || kinds.contains(failure) {
            if requests.is_some() && list_undone_symptoms(deployment, failure).is_empty() {
                let text =
                    "only a check with `once_in` or `latest_in` knows its requests; use `text` instead";
                return Err(ScenarioError::at(format!("known.{index}.requests"), text));
            }
            continue;
        }

        let advice = match nearest(to_check_name(failure), &names) {
            Some(name) => format!("did you mean `{name}`?"),
            None => "write the name that the report of a hunt has, such as `server exited`".to_owned(),
        };
        let text = format!("`{failure}` is neither a check of this file nor a kind of problem; {advice}");
        return Err(ScenarioError::at(format!("known.{index}.failure"), text));
    }
    Ok(())
}

/// Returns the warnings about types in `requests` that can accept nothing.
pub(crate) fn list_warnings(deployment: &Deployment) -> Vec<ScenarioError> {
    let mut warnings = Vec::new();
    for (index, entry) in deployment.known.iter().enumerate() {
        let Some(check) = deployment.checks.get(to_check_name(&entry.failure)) else { continue };
        for warning in entry.list_request_warnings(&deployment.clients, check) {
            warnings.push(warning.under_key(&format!("known.{index}")));
        }
    }
    warnings
}

/// Returns a name without the word that reports put before that of a check.
fn to_check_name(name: &str) -> &str {
    name.strip_prefix(&ProblemKind::Check.with_detail("")).unwrap_or(name)
}

/// Returns the symptoms that a check shows if a change is undone: a write, or the delete that follows it.
fn list_undone_symptoms(deployment: &Deployment, name: &str) -> &'static [&'static str] {
    match deployment.checks.get(to_check_name(name)).map(|check| &check.demand) {
        Some(Demand::OnceIn { .. }) => &["write is lost", "deleted write is back"],
        Some(Demand::LatestIn { .. }) => &["update is lost", "deleted write is back"],
        Some(Demand::Nothing | Demand::Prints(_)) | None => &[],
    }
}

/// Returns the role of these nodes, if they all have the same.
fn find_role<'a>(deployment: &'a Deployment, nodes: &[NodeId]) -> Option<&'a str> {
    let role = deployment.role_of(*nodes.first()?);
    nodes.iter().all(|node| deployment.role_of(*node) == role).then(|| deployment.role_name(role))
}

/// Returns whether all keys of an entry but `needs` fit a part of a problem, or else the whole problem.
/// An entry with `requests` describes only parts, and any other only whole problems.
pub(super) fn is_described(
    deployment: &Deployment,
    entry: &KnownFailure,
    summary: &Summary,
    problem: &Problem,
    part: Option<&WrongWrites>,
) -> bool {
    let check = to_check_name(&entry.failure);
    let has_name = if deployment.checks.contains_key(check) {
        problem.kind == ProblemKind::Check.with_detail(&printable(check))
    } else {
        entry.failure == problem.kind || entry.failure == problem.title()
    };

    let has_request = match (&entry.requests, part) {
        (Some(requests), Some(part)) => requests.contains(&part.request),
        (None, None) => true,
        (Some(_), None) | (None, Some(_)) => false,
    };

    let role = find_role(deployment, list_failed_servers(summary, problem));
    let identity = part.map(|part| part.symptom).or(summary.programs.identity_of(&problem.kind));
    has_name
        && has_request
        && (entry.role.is_none() || entry.role.as_deref() == role)
        && entry.text.as_ref().is_none_or(|pattern| has_text(deployment, pattern, summary, problem, identity))
}

fn has_text(
    deployment: &Deployment,
    Pattern(pattern): &Pattern,
    summary: &Summary,
    problem: &Problem,
    identity: Option<&str>,
) -> bool {
    // The identity of a forbidden line is a pattern, of which a part may stand for another line.
    let is_whole = |words: &str| pattern.find(words).is_some_and(|found| found.as_str() == words);
    if identity.is_some_and(is_whole) {
        return true;
    }

    // The sentence and the logs are about the first wrong write, and say nothing about other symptoms.
    if identity != summary.programs.identity_of(&problem.kind) {
        return false;
    }
    if pattern.is_match(&problem.text) {
        return true;
    }

    // What a check has said at first, and what a server has logged and survived, is not the failure.
    let mut quotes = summary.programs.quotes_of(problem);
    quotes.retain(|quote| !quote.heading.starts_with(FIRST_ANSWER_HEADING));
    let mut lines = quotes.iter().flat_map(|quote| &quote.lines);
    if is_of_check(problem) {
        lines.any(|line| pattern.is_match(line))
    } else if is_forbidden_line(&problem.kind) {
        find_forbidden_line(deployment, lines).is_some_and(|line| pattern.is_match(line))
    } else {
        find_logged_error(summary, problem).is_some_and(|error| pattern.is_match(&error))
    }
}

fn is_forbidden_line(kind: &str) -> bool {
    #[cfg(all(unix, feature = "programs"))]
    return kind == rumormill_programs::process::ViolationKind::ForbiddenLine.id();
    #[cfg(not(all(unix, feature = "programs")))]
    return kind.is_empty();
}

fn find_forbidden_line<'a>(
    deployment: &Deployment,
    mut lines: impl Iterator<Item = &'a String>,
) -> Option<&'a String> {
    lines.find(|line| deployment.logs.never.iter().any(|never| never.0.is_match(line)))
}

/// Returns the entry that accepts a failure with these faults, as TOML.
/// There is none without a system file, or for a missed bound.
pub(crate) fn format_entry(subject: Subject, cause: &Cause, faults: &BTreeSet<FaultGroup>) -> Option<String> {
    let deployment = subject.system_file()?;
    if matches!(Fingerprint::parse(&cause.identity), Some(Fingerprint::Bound { .. })) {
        return None;
    }

    let mut entry = format!("[[known]]\nfailure = {}\n", json!(to_check_name(&cause.title)));
    if deployment.roles.len() > 1
        && let Some(role) = find_role(deployment, &cause.servers)
    {
        entry += &format!("role = {}\n", json!(role));
    }

    let requests: BTreeSet<_> = cause.wrong_writes.iter().map(|writes| writes.request.as_str()).collect();
    if requests.iter().any(|request| !request.is_empty()) {
        entry += &format!("requests = {}\n", format_list(requests));
    }

    entry += &format!("needs = {}\n", format_list(faults.iter().map(|group| group.key())));
    if let Some(pattern) = choose_text(deployment, cause, faults) {
        entry += &format!("text = {}\n", json!(pattern));
    }

    Some(entry + "because = \"Say why you accept it.\"\n")
}

fn format_list<'a>(items: impl IntoIterator<Item = &'a str>) -> String {
    format!("[{}]", items.into_iter().map(|item| json!(item).to_string()).collect::<Vec<_>>().join(", "))
}

/// Returns the `text` of a new entry: the symptoms of its writes, the line of its log, or its identity.
fn choose_text(deployment: &Deployment, cause: &Cause, faults: &BTreeSet<FaultGroup>) -> Option<String> {
    let mut symptoms: IndexSet<_> = cause.wrong_writes.iter().map(|writes| writes.symptom).collect();
    // Chance decides which change a fault undoes. Without a fault, each symptom has a cause of its own.
    let undone = list_undone_symptoms(deployment, &cause.title);
    if !faults.is_empty() && undone.iter().any(|symptom| symptoms.contains(symptom)) {
        symptoms = undone.iter().copied().chain(symptoms).collect();
    }
    if !symptoms.is_empty() {
        return Some(symptoms.into_iter().collect::<Vec<_>>().join("|"));
    }

    let line = if is_forbidden_line(&cause.kind) {
        find_forbidden_line(deployment, cause.log.iter()).cloned()
    } else if cause.kind == SERVER_EXITED {
        exit_cause(&cause.log)
    } else {
        None
    };

    line.as_deref().and_then(to_pattern).or_else(|| cause.words.as_deref().map(regex_lite::escape))
}

/// Returns a pattern for a line of a log, in which words with digits or masks may differ, as ids do.
fn to_pattern(line: &str) -> Option<String> {
    let may_differ = |word: &str| word.contains(|c: char| c.is_ascii_digit() || c == '*');
    let is_constant = |word: &&str| !may_differ(word) && word.contains(char::is_alphabetic);
    let words: Vec<_> = line.split(' ').collect();
    let span = words.iter().position(is_constant)?..=words.iter().rposition(is_constant)?;
    let to_part = |word: &&str| if may_differ(word) { r"\S+".to_owned() } else { regex_lite::escape(word) };
    Some(words[span].iter().map(to_part).collect::<Vec<_>>().join(" "))
}

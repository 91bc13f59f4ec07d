//! Compares the entries of `[[known]]` with problems by their names and texts, and writes new entries.
//! This module makes no run, so it does not decide `needs`.

use std::collections::BTreeSet;

use rumormill_core::internal::{Fingerprint, ProblemKind, list_problem_kinds};
use serde_json::json;

use crate::base::text::printable;
use crate::deployment::{Deployment, KnownFailure, Pattern};
use crate::report::failures::{FIRST_ANSWER_HEADING, find_logged_error, is_of_check};
use crate::results::reach::FaultGroup;
use crate::results::tally::Cause;
use crate::run::Summary;
use crate::scenario::document::{ScenarioError, nearest};
use crate::workload::{Problem, problem_title};

/// Returns an error for the first entry whose `failure` is neither a check nor a kind of problem.
pub(crate) fn check_names(deployment: &Deployment) -> Result<(), ScenarioError> {
    let mut kinds = list_problem_kinds();
    #[cfg(unix)]
    kinds.extend(crate::process::ViolationKind::IDS.iter().map(|id| (*id).to_owned()));
    kinds.retain(|kind| kind != ProblemKind::Check.id());
    let checks = Vec::from_iter(deployment.checks.keys().map(String::as_str));
    let titles = kinds.iter().map(|kind| problem_title(kind));
    let names = Vec::from_iter(checks.iter().copied().chain(titles));

    for (index, KnownFailure { failure, .. }) in deployment.known.iter().enumerate() {
        let is_check = checks.contains(&to_check_name(failure));
        if is_check || names.contains(&failure.as_str()) || kinds.contains(failure) {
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

/// Returns a name without the word that reports put before that of a check.
fn to_check_name(name: &str) -> &str {
    name.strip_prefix(&ProblemKind::Check.with_detail("")).unwrap_or(name)
}

/// Returns whether a problem has the name and the text of an entry.
pub(super) fn is_described(
    deployment: &Deployment,
    entry: &KnownFailure,
    summary: &Summary,
    problem: &Problem,
) -> bool {
    let check = to_check_name(&entry.failure);
    let has_name = if deployment.checks.contains_key(check) {
        problem.kind == ProblemKind::Check.with_detail(&printable(check))
    } else {
        entry.failure == problem.kind || entry.failure == problem.title()
    };
    has_name && entry.text.as_ref().is_none_or(|pattern| has_text(deployment, pattern, summary, problem))
}

fn has_text(
    deployment: &Deployment,
    Pattern(pattern): &Pattern,
    summary: &Summary,
    problem: &Problem,
) -> bool {
    // The identity of a forbidden line is a pattern, of which a part may stand for another line.
    let is_whole = |words: &str| pattern.find(words).is_some_and(|found| found.as_str() == words);
    if pattern.is_match(&problem.text) || summary.programs.identity_of(&problem.kind).is_some_and(is_whole) {
        return true;
    }

    // What a check has said at first, and what a server has logged and survived, is not the failure.
    let mut quotes = summary.programs.quotes_of(problem);
    quotes.retain(|quote| !quote.heading.starts_with(FIRST_ANSWER_HEADING));
    let mut lines = quotes.iter().flat_map(|quote| &quote.lines);
    if is_of_check(problem) {
        lines.any(|line| pattern.is_match(line))
    } else if is_forbidden_line(problem) {
        let forbidden = lines.find(|line| deployment.logs.never.iter().any(|never| never.0.is_match(line)));
        forbidden.is_some_and(|line| pattern.is_match(line))
    } else {
        find_logged_error(summary, problem).is_some_and(|error| pattern.is_match(&error))
    }
}

fn is_forbidden_line(problem: &Problem) -> bool {
    #[cfg(unix)]
    return problem.kind == crate::process::ViolationKind::ForbiddenLine.id();
    #[cfg(not(unix))]
    return problem.kind.is_empty();
}

/// Returns the entry that accepts a failure with these faults, as TOML. No entry accepts a missed bound.
pub(crate) fn format_entry(cause: &Cause, faults: &BTreeSet<FaultGroup>) -> Option<String> {
    if matches!(Fingerprint::parse(&cause.identity), Some(Fingerprint::Bound { .. })) {
        return None;
    }

    let mut entry = format!("[[known]]\nfailure = {}\n", json!(to_check_name(&cause.title)));
    let keys = Vec::from_iter(faults.iter().map(|group| json!(group.key()).to_string()));
    entry += &format!("needs = [{}]\n", keys.join(", "));
    let of_words = cause.words.as_deref().map(regex_lite::escape);
    if let Some(pattern) = of_words.or_else(|| to_pattern(cause.exit_error.as_deref()?)) {
        entry += &format!("text = {}\n", json!(pattern));
    }
    Some(entry + "because = \"Say why you accept it.\"\n")
}

/// Returns a pattern for a line of a log, in which words with digits may differ, as times and ids do.
fn to_pattern(line: &str) -> Option<String> {
    let has_digit = |word: &str| word.contains(|c: char| c.is_ascii_digit());
    let is_constant = |word: &&str| !has_digit(word) && word.contains(char::is_alphabetic);
    let words = Vec::from_iter(line.split(' '));
    let span = words.iter().position(is_constant)?..=words.iter().rposition(is_constant)?;
    let to_part = |word: &&str| if has_digit(word) { r"\S+".to_owned() } else { regex_lite::escape(word) };
    Some(Vec::from_iter(words[span].iter().map(to_part)).join(" "))
}

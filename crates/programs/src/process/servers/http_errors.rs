//! Explains the errors of the built-in HTTP client, and finds those that show a mistake in the system file
//! and not in the server.

use rumormill_engine::workload::{Entry, Outcome, Reason};
use rumormill_node::base::text::printable;
use rumormill_node::node::Rejection;
use rumormill_node::time::Time;

use super::site::Site;
use crate::deployment::Deployment;
use crate::deployment::http::{HttpError, HttpRequest, Objection, Stage, to_quote};
use crate::process::Body;
use crate::process::line::{shorten, type_tag};
use crate::process::violations::ViolationKind;

/// Quotes an error in words that follow the name of its request, and says which line of the file may be
/// wrong.
pub(super) fn describe_http_error(deployment: &Deployment, request: &Body, rejection: &Rejection) -> String {
    let parsed = HttpRequest::from_json(&request.text).zip(HttpError::of(&request.text, rejection));
    quote(rejection, parsed.and_then(|(request, error)| deployment.advise_on_error(&request, &error)))
}

fn quote(rejection: &Rejection, advice: Option<String>) -> String {
    let words = format!("got {}", shorten(&to_quote(rejection.words())));
    match advice {
        Some(advice) if words.ends_with('.') => format!("{words} {advice}"),
        Some(advice) => format!("{words}. {advice}"),
        None => words,
    }
}

fn find_error(entry: &Entry<Body, Body>) -> Option<(&Rejection, HttpError)> {
    match &entry.outcome {
        Outcome::Fail(Reason::Rejected(rejection)) | Outcome::Info(Reason::Rejected(rejection)) => {
            Some((rejection, HttpError::of(&entry.request.text, rejection)?))
        }
        Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => None,
    }
}

/// Returns the number of requests of a flow that have certainly succeeded.
fn count_successes(entry: &Entry<Body, Body>) -> usize {
    match find_error(entry).map(|(_, error)| error.stage) {
        _ if matches!(entry.outcome, Outcome::Ok(_)) => usize::MAX,
        Some(
            Stage::Failed(number)
            | Stage::InDoubt(number)
            | Stage::AfterRetry(number)
            | Stage::Login { before: number, .. },
        ) => number.saturating_sub(1),
        Some(Stage::First | Stage::Page(_)) | None => 0,
    }
}

/// Returns whether the error of an operation shows a wrong template: a `keep` that has never found its value,
/// an `unless` that could never read its body, or a request of a check that is always refused without any
/// fault.
fn is_wrong_template(
    site: &Site,
    entry: &Entry<Body, Body>,
    error: &HttpError,
    history: &[Entry<Body, Body>],
) -> bool {
    let lacks_value = matches!(error.cause.objection(), Some(Objection::NoValue(_) | Objection::Unreadable));
    let is_refused_read = !site.has_faults()
        && error.is_refusal()
        && HttpRequest::from_json(&entry.request.text).is_some_and(|request| request.listing.is_some())
        && history.iter().any(|other| matches!(other.outcome, Outcome::Ok(_)));

    let got_further = |other: &Entry<Body, Body>| {
        count_successes(other) > count_successes(entry)
            && type_tag(&other.request.text) == type_tag(&entry.request.text)
    };

    (lacks_value || is_refused_read)
        && !matches!(error.stage, Stage::Login { .. })
        && !history.iter().any(got_further)
}

/// Ends a run without a verdict if a template is wrong, or if the server has hung up on every request.
pub(super) fn report_wrong_template(site: &mut Site, history: &[Entry<Body, Body>], now: Time) {
    if site.deployment.clients.http.is_none() || site.run.first_violation().is_some() {
        return;
    }

    let is_early =
        |entry: &&Entry<Body, Body>| site.faults.list.iter().all(|fault| entry.completed.at < fault.at);
    let has_answer = history.iter().any(|entry| {
        matches!(entry.outcome, Outcome::Ok(_))
            || find_error(entry).is_some_and(|(_, error)| error.status().is_some())
    });

    let describe = |entry: &Entry<Body, Body>| {
        let (rejection, error) = find_error(entry)?;
        let words = if !has_answer {
            quote(rejection, Some(site.deployment.advise_on_silence(&error)?))
        } else if is_wrong_template(site, entry, &error, history) {
            describe_http_error(site.deployment, &entry.request, rejection)
        } else {
            return None;
        };

        let kind = shorten(&type_tag(&entry.request.text));
        Some((entry.node, printable(&format!("no `{kind}` succeeded. The first {words}"))))
    };

    if let Some((node, text)) = history.iter().filter(is_early).find_map(describe) {
        site.report_with_logs(node, now, ViolationKind::NoSuccess, text, Vec::new());
    }
}

//! Judges the output of a check with `once_in` or `prints`: what its command has printed, or the responses to its final requests.
//!
//! This module starts nothing. It also decides when such a check has had nothing to judge.

use rumormill_core::internal::ProblemKind;

use super::Servers;
use super::host_shell::SPARE_HOST;
use super::once_in::Writes;
use super::tasks::TaskEnd;
use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::base::text::printable;
use crate::deployment::http::{HttpError, HttpRequest, HttpResponse, to_one_line};
use crate::deployment::templates::RequestTemplate;
use crate::deployment::{Check, Demand, Deployment};
use crate::node::Rejection;
use crate::process::Body;
use crate::process::erased_workload::Grace;
use crate::process::line::{shorten, type_tag};
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::{CheckFailure, Outlook};
use crate::workload::{Entry, Outcome, Phase, Problem, Reason};

/// Number of writes that must fail before the first fault to show that the test is set up wrongly.
const MIN_EARLY_FAILURES: usize = 3;

/// Maximum number of writes that may all fail in a shrunk run.
const MAX_FAILED_WRITES: usize = 20;

/// What a check has read.
pub(super) struct Listing {
    /// Its name in a sentence.
    name: String,
    /// The output of a command, or the body of each response.
    outputs: Vec<String>,
    /// The positions of those responses in the history.
    reads: Vec<usize>,
    /// The node on which the command has run.
    node: Option<NodeId>,
    is_truncated: bool,
    /// Why another node has answered than the one that was asked.
    doubt: Option<String>,
}

/// An output that is not what its check demands.
pub(super) struct Mismatch {
    pub(super) text: String,
    /// Words that are the same for the same mismatch in another run.
    pub(super) identity: &'static str,
    /// The positions in the history of the operations that show it.
    pub(super) cited: Vec<usize>,
    pub(super) outlook: Outlook,
}

impl Listing {
    pub(super) fn of_command(host: NodeId, end: &TaskEnd) -> Listing {
        let node = (host != SPARE_HOST).then_some(host);
        Listing {
            name: node
                .map_or("the check's output".to_owned(), |node| format!("the check's output on {node}")),
            outputs: vec![String::from_utf8_lossy(&end.stdout.join(&b'\n')).into_owned()],
            reads: Vec::new(),
            node,
            is_truncated: false,
            doubt: None,
        }
    }

    /// Returns the positions in the history of the responses that it consists of.
    pub(super) fn list_reads(&self) -> Vec<usize> {
        self.reads.clone()
    }

    pub(super) fn outputs(&self) -> &[String] {
        &self.outputs
    }

    /// Describes the first line that differs from the expected one. White space around lines, and empty lines, do not count.
    fn compare_with(&self, expected: &str) -> Option<Mismatch> {
        let expected = list_lines(expected);
        let (number, lines) = self
            .outputs
            .iter()
            .map(|output| list_lines(output))
            .enumerate()
            .find(|(_, lines)| *lines != expected)?;
        let index = (0..).find(|index| lines.get(*index) != expected.get(*index))?;
        let quote = |lines: &[&str]| {
            lines.get(index).map_or("nothing".to_owned(), |line| format!("`{}`", shorten(line)))
        };
        let place = if lines.len().max(expected.len()) > 1 {
            format!(" in line {}", index + 1)
        } else {
            String::new()
        };
        Some(Mismatch {
            text: format!("{} has {}{place}, but should have {}", self.name, quote(&lines), quote(&expected)),
            // A smaller run may print nothing only because it has no data.
            identity: if lines.is_empty() { "no output" } else { "wrong output" },
            cited: Vec::from_iter(self.reads.get(number).copied()),
            outlook: Outlook::Open,
        })
    }
}

fn list_lines(text: &str) -> Vec<&str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).collect()
}

/// Turns the error of a final request into an empty listing, if `once_in` has asked for a key that the server does not know.
pub(super) fn accept_unknown_key(
    deployment: &Deployment,
    request: &Body,
    error: Rejection,
) -> Result<Body, Rejection> {
    if let Some(status @ (404 | 410)) = HttpError::of(&request.text, &error).and_then(|error| error.status())
        && let Some(check) = deployment.find_reader(&request.text)
        && matches!(check.demand, Demand::OnceIn { .. })
        && HttpRequest::from_json(&request.text).is_some_and(|request| request.key.is_some())
    {
        let response = HttpResponse { status, body: String::new(), is_truncated: false };
        return Ok(Body::new(serde_json::to_string(&response).expect("a response is JSON")));
    }
    Err(error)
}

impl Servers {
    /// Returns what each node has answered to the final requests of a template, or `None` if one of those has not succeeded.
    pub(super) fn list_responses(
        &self,
        template: &RequestTemplate,
        history: &[Entry<Body, Body>],
    ) -> Option<Vec<Listing>> {
        let asked = IndexSet::from_iter(
            history.iter().filter(|entry| entry.phase == Phase::Final).map(|entry| entry.node),
        );
        let served = self.outcomes.with_serving_nodes(history);
        let mut listings = Vec::new();
        for node in &asked {
            let mut listing = self.find_responses(*node, template, history)?;
            if asked.len() > 1 {
                listing.name += &format!(" on {}", served[listing.reads[0]].node);
            }
            if listing.reads.iter().any(|read| served[*read].node != *node)
                && let Some((_, failure)) = self.outcomes.last_failures.get(node)
            {
                listing.doubt = Some(printable(&format!(
                    "does not cover {node}, which did not serve `{}`: {failure}",
                    shorten(&template.kind())
                )));
            }
            listings.push(listing);
        }
        (!listings.is_empty()).then_some(listings)
    }

    fn find_responses(
        &self,
        asked: NodeId,
        template: &RequestTemplate,
        history: &[Entry<Body, Body>],
    ) -> Option<Listing> {
        let name = format!("`{}`", shorten(&template.kind()));
        let mut listing = Listing {
            name,
            outputs: Vec::new(),
            reads: Vec::new(),
            node: None,
            is_truncated: false,
            doubt: None,
        };
        for read in self.deployment.clients.expand_final(template, 0) {
            let position = history.iter().rposition(|entry| {
                entry.phase == Phase::Final
                    && entry.node == asked
                    && HttpRequest::from_json(&entry.request.text)
                        .is_some_and(|request| request.is_same_as(&read))
            })?;
            let Outcome::Ok(response) = &history[position].outcome else { return None };
            let response: HttpResponse = serde_json::from_str(&response.text).ok()?;
            listing.is_truncated |= response.is_truncated;
            // If the key is only in a header, the server may give each key the same list.
            if template.has_key() || !listing.outputs.contains(&response.body) {
                listing.outputs.push(response.body);
                listing.reads.push(position);
            }
        }
        Some(listing)
    }

    /// Fails unless each listing is what the check with this name demands. Otherwise says why the pass proves little, if it
    /// does, in words that follow the name.
    pub(super) fn judge_listings(
        &self,
        name: &str,
        check: &Check,
        listings: &[Listing],
        history: &[Entry<Body, Body>],
        grace: &Grace,
    ) -> Result<Option<String>, Box<CheckFailure>> {
        listings.iter().try_fold(None, |doubt, listing| {
            Ok(doubt.or(self.judge_listing(name, check, listing, history, grace)?).or(listing.doubt.clone()))
        })
    }

    fn judge_listing(
        &self,
        name: &str,
        check: &Check,
        listing: &Listing,
        history: &[Entry<Body, Body>],
        grace: &Grace,
    ) -> Result<Option<String>, Box<CheckFailure>> {
        let to_failure = |Mismatch { mut text, identity, cited, outlook }| {
            if let Some(command) = check.command() {
                text += &format!(". The check runs `{}`", shorten(&to_one_line(command)));
            }
            let problem = Problem::new(ProblemKind::Check.with_detail(&printable(name)), printable(&text));
            Box::new(CheckFailure {
                problem,
                identity: identity.to_owned(),
                cited,
                nodes: Vec::from_iter(listing.node),
                outlook,
            })
        };
        let to_unknown = |words: String| {
            let text = printable(&format!("the check {name} has not passed: {words}"));
            let problem = Problem::new(ViolationKind::UndecidedCheck, text);
            Box::new(CheckFailure {
                problem,
                identity: printable(name),
                cited: Vec::new(),
                nodes: Vec::new(),
                outlook: Outlook::Final,
            })
        };
        if listing.is_truncated {
            return Err(to_unknown(format!(
                "the response to {} has more than 1 MiB; send fewer requests, or let the check run a command",
                listing.name
            )));
        }
        let of = match &check.demand {
            Demand::Nothing => return Ok(None),
            Demand::Prints(expected) => {
                return listing.compare_with(expected).map(to_failure).map_or(Ok(None), Err);
            }
            Demand::OnceIn { of } => of.as_deref(),
        };

        let first_read = listing.reads.iter().min().map(|position| &history[*position]);
        let is_due = |write: &Entry<Body, Body>| {
            let Some(read) = first_read else { return true };
            // These writes have not had their time to settle: one that has waited for its client, and a final one to another node.
            let is_late = if write.phase == Phase::Final {
                write.node != read.node
            } else {
                write.invoked.at > self.storm_end
            };
            let due = if is_late { write.completed.at + self.settle } else { write.completed.at };
            due <= read.invoked.at
        };
        let writes = Writes::new(history, of, &|write| is_due(write) && !grace.forgives_loss_of(write));
        if let Some(mut mismatch) = writes.find_mismatch(&listing.outputs, &listing.name) {
            let key_at = |position: usize| HttpRequest::from_json(&history[position].request.text)?.key;
            let same_key = listing.reads.iter().find(|read| key_at(**read) == key_at(mismatch.cited[0]));
            mismatch.cited.extend(same_key.or(listing.reads.first()));
            return Err(to_failure(mismatch));
        }

        let entries = Vec::from_iter(writes.positions().map(|position| &history[position]));
        if entries.iter().any(|entry| matches!(entry.outcome, Outcome::Ok(_)) && is_due(entry)) {
            return Ok(None);
        }
        let words = describe_missing_writes(&entries);
        if self.may_lack_writes(&entries) {
            Ok(Some(format!("may prove nothing: {}", printable(&words))))
        } else {
            Err(to_unknown(words))
        }
    }

    /// Returns whether a test that is set up correctly may have only these writes, of which none was acknowledged in time.
    ///
    /// Shrinking leaves few requests, which a fixed server may be right to fail. Such a saved failure must be able to pass.
    fn may_lack_writes(&self, writes: &[&Entry<Body, Body>]) -> bool {
        let is_early =
            |write: &&&Entry<Body, Body>| self.faults.iter().all(|fault| write.completed.at < fault.at);
        let has_no_route = |write: &&Entry<Body, Body>| match &write.outcome {
            Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                HttpError::of(&write.request.text, error)
                    .is_some_and(|error| matches!(error.status(), Some(401 | 403..=405)))
            }
            Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => false,
        };
        self.checks.is_load_shrunk
            && writes.len() <= MAX_FAILED_WRITES
            && writes.iter().filter(is_early).count() < MIN_EARLY_FAILURES
            && !writes.iter().any(has_no_route)
    }
}

fn describe_missing_writes(writes: &[&Entry<Body, Body>]) -> String {
    let Some(first) = writes.first() else {
        return "the run has no write with an `id`, so `once_in` had nothing to look for".to_owned();
    };
    let outcome = match &first.outcome {
        Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
            format!("got {}", shorten(&to_one_line(&error.text)))
        }
        Outcome::Ok(_) => "succeeded too late".to_owned(),
        Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => "timed out".to_owned(),
    };
    format!(
        "there is no acknowledged write to look for. The first `{}` {outcome}",
        shorten(&type_tag(&first.request.text))
    )
}

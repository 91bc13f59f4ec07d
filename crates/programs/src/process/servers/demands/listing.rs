//! What a check has read: the output of its command, or the responses of one node to its final requests.
//!
//! This module compares texts, and knows nothing of the outcomes of writes.

use rumormill_engine::workload::{Entry, Outcome, Phase};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::node::Rejection;
use serde_json::Value;

use super::{Mismatch, Objection};
use crate::deployment::http::selector::{find_json_error, is_meant_as_json, to_text};
use crate::deployment::http::{
    Gap, HttpError, HttpRequest, HttpResponse, MAX_PAGES, Stage, to_one_line, to_quote,
};
use crate::deployment::templates::RequestTemplate;
use crate::deployment::{Check, Demand, Deployment};
use crate::process::Body;
use crate::process::line::shorten;
use crate::process::servers::clients::Clients;
use crate::process::servers::host_shell::SPARE_HOST;
use crate::process::servers::once_in::records::IdFinder;
use crate::process::servers::site::Site;
use crate::process::servers::tasks::TaskEnd;
use crate::process::servers::writes::list_writes;
use crate::process::virtual_time::checks::Outlook;

/// Number of equal characters that a quote has before the first difference of two responses.
const CONTEXT_CHARS: usize = 30;

/// All that a check has read from one node.
pub(in crate::process::servers) struct Listing {
    /// Its name in a sentence.
    pub(super) name: String,
    pub(super) parts: Vec<Part>,
    /// The node on which the command has run.
    pub(super) node: Option<NodeId>,
    /// The node that has answered the requests.
    server: Option<NodeId>,
    /// Whether the server may answer each key with the same list, because only a header has the key.
    may_repeat_parts: bool,
    /// Why another node has answered than the one that was asked.
    pub(super) doubt: Option<String>,
}

/// The output of a command, or the response for one key.
pub(in crate::process::servers) struct Part {
    /// At least one text.
    pub(in crate::process::servers) pages: Vec<String>,
    /// The pages of a reading just before, unless they are known to have had the same records.
    earlier_pages: Vec<String>,
    /// `None` if it is for all keys.
    key: Option<Value>,
    /// The position of the response in the history.
    pub(in crate::process::servers) read: Option<usize>,
    defect: Option<Defect>,
}

/// Why a response cannot be judged.
enum Defect {
    Truncated,
    Gap(Gap),
    /// A client of the user's own has printed this response, which has no body or no successful status.
    NoBody(String),
}

impl Part {
    fn of_response(json: &str, key: Option<Value>, position: usize) -> Part {
        let mut earlier_pages = Vec::new();
        let (pages, defect) = if let Ok(response) = serde_json::from_str::<HttpResponse>(json)
            && json.contains("\"http_ok\"")
        {
            let defect =
                if response.is_truncated { Some(Defect::Truncated) } else { response.gap.map(Defect::Gap) };
            earlier_pages = response.earlier_pages;
            ([vec![response.body], response.pages].concat(), defect)
        } else {
            let fields: Value = serde_json::from_str(json).unwrap_or_default();
            let body = fields.get("body");
            match fields["status"].as_u64() {
                Some(404 | 410) if key.is_some() => (vec![String::new()], None),
                None | Some(200..300) if body.is_some() => {
                    (body.map(to_text).into_iter().collect::<Vec<_>>(), None)
                }
                Some(_) | None => (vec![String::new()], Some(Defect::NoBody(json.to_owned()))),
            }
        };

        Part { pages, earlier_pages, key, read: Some(position), defect }
    }

    /// Returns whether it would show the writes to a key.
    pub(in crate::process::servers) fn has_key(&self, key: &Option<Value>) -> bool {
        self.key.is_none() || self.key.as_ref().map(to_text) == key.as_ref().map(to_text)
    }

    /// Returns the text that replicas must agree on.
    fn to_compared(&self, check: &Check) -> String {
        to_compared(&self.pages, check)
    }
}

fn to_compared(pages: &[String], check: &Check) -> String {
    let Some(ids) = &check.layout.ids else { return pages.join("\n") };
    let records = pages.iter().flat_map(|page| ids.select_records(page));
    records.map(|record| to_text(&record)).collect::<Vec<_>>().join("\n")
}

impl Listing {
    pub(in crate::process::servers) fn of_command(host: NodeId, end: &TaskEnd) -> Listing {
        let node = (host != SPARE_HOST).then_some(host);
        let output = String::from_utf8_lossy(&end.stdout.join(&b'\n')).into_owned();
        Listing {
            name: node
                .map_or("the check's output".to_owned(), |node| format!("the check's output on {node}")),
            parts: vec![Part {
                pages: vec![output],
                earlier_pages: Vec::new(),
                key: None,
                read: None,
                defect: None,
            }],
            node,
            server: None,
            may_repeat_parts: false,
            doubt: None,
        }
    }

    /// Returns the positions in the history of the responses that it consists of.
    pub(in crate::process::servers) fn list_reads(&self) -> Vec<usize> {
        self.parts.iter().filter_map(|part| part.read).collect()
    }

    /// Returns all texts that have been read.
    pub(in crate::process::servers) fn pages(&self) -> Vec<&str> {
        let is_new = |(index, part): &(usize, &Part)| {
            !self.may_repeat_parts || self.parts[..*index].iter().all(|earlier| earlier.pages != part.pages)
        };
        self.parts
            .iter()
            .enumerate()
            .filter(is_new)
            .flat_map(|(_, part)| &part.pages)
            .map(String::as_str)
            .collect()
    }

    pub(super) fn is_empty(&self, check: &Check) -> bool {
        self.parts.iter().all(|part| part.to_compared(check).trim().is_empty())
    }

    /// Says why the check cannot judge it.
    pub(super) fn describe_gap(&self, check: &Check) -> Option<Objection> {
        let reads_one_page = matches!(check.demand, Demand::Prints(_)) && !check.equal;
        let matters = |defect: &&Defect| {
            !reads_one_page
                || matches!(defect, Defect::Truncated | Defect::NoBody(_) | Defect::Gap(Gap::Encoded(_)))
        };

        let shorter = "send fewer requests, or let the check run a command";
        let (words, advice) = match self.parts.iter().flat_map(|part| &part.defect).find(matters)? {
            Defect::Truncated => ("has more than 1 MiB".to_owned(), shorter),
            Defect::Gap(Gap::TooLong) => {
                ("has a page of more than 1 MiB, or more than 3 MiB in all".to_owned(), shorter)
            }
            Defect::Gap(Gap::TooManyPages) => (
                format!("does not end within {MAX_PAGES} pages"),
                "ask for larger pages, or let `next` select a value that the last page lacks",
            ),
            Defect::Gap(Gap::Cycle) => (
                "never ends, because its next page is one that has been read".to_owned(),
                "let `next` select a value that the last page lacks",
            ),
            Defect::Gap(Gap::NoLink(value)) => (
                format!("has `{}` for its next page, which is no link", shorten(&to_one_line(value))),
                "write $NEXT where the request takes that value, as in \"GET /notes?cursor=$NEXT\"",
            ),
            Defect::Gap(Gap::Encoded(coding)) => (
                format!("has the Content-Encoding `{}`, and cannot be decoded", shorten(coding)),
                "turn the server's compression off, or let the check run a command",
            ),
            Defect::NoBody(json) => (
                format!("is {}", shorten(json)),
                "let the client print {\"status\": 200, \"body\": TEXT}, and an error for any other status",
            ),
        };

        Some(Objection::Unclear {
            text: format!("the response to {} {words}", self.name),
            advice: advice.to_owned(),
            outlook: Outlook::Final,
        })
    }

    /// Describes the first page that a JSONPath of the check cannot read to its end.
    pub(super) fn describe_unreadable_page(&self, check: &Check) -> Option<Objection> {
        let selector =
            check.layout.ids.iter().chain(&check.layout.next).find(|selector| selector.is_json())?;
        Some(Objection::Unclear {
            text: format!("`{selector}` cannot read {}", self.find_json_error(&|_| true)?),
            advice: "correct that output, or select with regex:PATTERN".to_owned(),
            outlook: Outlook::Final,
        })
    }

    /// Describes the first response that is broken JSON. Without `ids`, its records cannot be told apart.
    pub(super) fn describe_broken_json(&self, check: &Check, outlook: Outlook) -> Option<Objection> {
        if check.layout.ids.is_some() || check.request().is_none() {
            return None;
        }
        Some(Objection::Unclear {
            text: format!("it cannot read {}", self.find_json_error(&is_meant_as_json)?),
            advice: "correct that response, or select the ids with ids = 'regex:PATTERN'".to_owned(),
            outlook,
        })
    }

    /// Names the first of the chosen pages that is no JSON, with the error of the parser and its start.
    fn find_json_error(&self, is_chosen: &dyn Fn(&str) -> bool) -> Option<String> {
        for part in &self.parts {
            for (number, page) in (1..).zip(&part.pages) {
                if is_chosen(page)
                    && let Some(error) = find_json_error(page)
                {
                    let place = if number > 1 { format!("page {number} of ") } else { String::new() };
                    let quote = shorten(&to_quote(page));
                    return Some(format!("{place}{}, which is not JSON ({error}): {quote}", self.name));
                }
            }
        }
        None
    }

    /// Objects if two readings in a row differ in what the check looks at. One of them may then have missed a
    /// record that has changed its page, or have seen it twice.
    pub(super) fn describe_change(&self, check: &Check, history: &[Entry<Body, Body>]) -> Option<Objection> {
        let has_changed = |part: &Part| {
            if check.equal && to_compared(&part.earlier_pages, check) != part.to_compared(check) {
                return true;
            }

            let writes = list_writes(history, check.of(), &|_| true);
            let finder = IdFinder::new(writes.iter().map(|write| write.id.as_str()).collect());
            let count = |pages: &[String]| {
                finder.count_listed(
                    &pages.iter().map(String::as_str).collect::<Vec<_>>(),
                    check.layout.ids.as_ref(),
                )
            };

            check.demand.is_about_writes() && count(&part.earlier_pages) != count(&part.pages)
        };

        if !self.parts.iter().filter(|part| !part.earlier_pages.is_empty()).any(has_changed) {
            return None;
        }

        Some(Objection::Unclear {
            text: format!("{} changed while its pages were read", self.name),
            advice: String::new(),
            outlook: Outlook::Open,
        })
    }

    /// Describes the first line that differs from the expected one.
    /// White space around lines, and empty lines, do not count.
    pub(super) fn compare_with(&self, expected: &str) -> Option<Mismatch> {
        let expected = list_lines(expected);
        let mut outputs = self.parts.iter().map(|part| (part, list_lines(&part.pages[0])));
        let (part, lines) = outputs.find(|(_, lines)| *lines != expected)?;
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
            // A smaller run must not get from too much to too little, which it may print only because it has
            // less data.
            identity: if is_excess(&lines, &expected) { "too much in the output" } else { "wrong output" },
            wrong_writes: Default::default(),
            cited: part.read.into_iter().collect(),
            outlook: Outlook::Open,
        })
    }

    /// Describes the first place at which the responses of two nodes differ. Also returns the nodes.
    pub(super) fn find_difference(&self, other: &Listing, check: &Check) -> Option<(Mismatch, Vec<NodeId>)> {
        let mut pairs = self.parts.iter().zip(&other.parts);
        let (ours, theirs) =
            pairs.find(|(ours, theirs)| ours.to_compared(check) != theirs.to_compared(check))?;
        let our_text = ours.to_compared(check);
        let their_text = theirs.to_compared(check);
        let equal_count = our_text.chars().zip(their_text.chars()).take_while(|(a, b)| a == b).count();
        let skipped = equal_count.saturating_sub(CONTEXT_CHARS);
        let quote = |text: &str| match to_one_line(&text.chars().skip(skipped).collect::<String>()) {
            rest if rest.is_empty() => "nothing".to_owned(),
            rest if skipped > 0 => format!("`... {}`", shorten(&rest)),
            rest => format!("`{}`", shorten(&rest)),
        };

        let first = self.server?;
        let second = other.server?;
        let key = ours.key.as_ref().map_or_default(|key| format!(" for the key {key}"));
        let text = format!(
            "the replicas differ: `{}`{key} has {} on {first}, but {} on {second}",
            shorten(&check.request()?.kind()),
            quote(&our_text),
            quote(&their_text)
        );

        let cited = ours.read.into_iter().chain(theirs.read).collect();
        Some((
            Mismatch {
                text,
                identity: "the replicas differ",
                wrong_writes: Default::default(),
                cited,
                outlook: Outlook::Open,
            },
            vec![first, second],
        ))
    }
}

/// Returns whether an output has more lines than expected, or else whether the first word that differs is a
/// higher number. Digits within a word, as in a checksum, are not a number.
fn is_excess(lines: &[&str], expected: &[&str]) -> bool {
    if lines.len() != expected.len() {
        return lines.len() > expected.len();
    }

    let is_separator = |c: char| !c.is_alphanumeric() && !"-.".contains(c);
    let words = lines.iter().flat_map(|line| line.split(is_separator));
    let expected_words = expected.iter().flat_map(|line| line.split(is_separator));
    let Some((word, expected_word)) = words.zip(expected_words).find(|(a, b)| a != b) else { return false };
    matches!((word.parse::<f64>(), expected_word.parse::<f64>()), (Ok(a), Ok(b)) if a > b)
}

fn list_lines(text: &str) -> Vec<&str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).collect()
}

/// Turns the error of a final request into an empty response, if a check has asked for a key that the server
/// does not know.
pub(in crate::process::servers) fn accept_unknown_key(
    deployment: &Deployment,
    request: &Body,
    error: Rejection,
) -> Result<Body, Rejection> {
    if let Some(cause) = HttpError::of(&request.text, &error)
        && cause.stage == Stage::First
        && let Some(status @ (404 | 410)) = cause.status()
        && let Some(check) = deployment.find_reader(&request.text)
        && let Some(request) = HttpRequest::from_json(&request.text)
    {
        let may_be_absent = match check.demand {
            Demand::LatestIn { .. } => true,
            Demand::OnceIn { .. } | Demand::Nothing => request.key.is_some(),
            Demand::Prints(_) => false,
        };
        if may_be_absent {
            let response = HttpResponse { status, ..HttpResponse::default() };
            return Ok(Body::new(serde_json::to_string(&response).expect("a response is JSON")));
        }
    }
    Err(error)
}

/// Returns what each node has answered to the final requests of a template, or `None` if one of those has not
/// succeeded.
pub(in crate::process::servers) fn list_responses(
    site: &Site,
    clients: &Clients,
    template: &RequestTemplate,
    history: &[Entry<Body, Body>],
) -> Option<Vec<Listing>> {
    let asked: IndexSet<_> =
        history.iter().filter(|entry| entry.phase == Phase::Final).map(|entry| entry.node).collect();
    let served = clients.outcomes.with_serving_nodes(history);
    let kind = shorten(&template.kind());

    let mut listings = Vec::new();
    for node in &asked {
        let parts = find_responses(site, *node, template, history)?;
        let servers: Vec<_> = parts.iter().filter_map(|part| Some(served[part.read?].node)).collect();
        let failure = clients.outcomes.last_failures.get(node);

        let mut listing = Listing {
            name: format!("`{kind}`"),
            parts,
            node: None,
            server: Some(servers[0]),
            may_repeat_parts: !template.has_key(),
            doubt: None,
        };

        if asked.len() > 1 {
            listing.name += &format!(" on {}", servers[0]);
        }

        if servers.iter().any(|server| server != node)
            && let Some((_, failure)) = failure
        {
            let text = format!("does not cover {node}, which did not serve `{kind}`: {failure}");
            listing.doubt = Some(printable(&text));
        }

        listings.push(listing);
    }

    (!listings.is_empty()).then_some(listings)
}

fn find_responses(
    site: &Site,
    asked: NodeId,
    template: &RequestTemplate,
    history: &[Entry<Body, Body>],
) -> Option<Vec<Part>> {
    let find_part = |read: HttpRequest| {
        let position = history.iter().rposition(|entry| {
            entry.phase == Phase::Final
                && entry.node == asked
                && HttpRequest::from_json(&entry.request.text)
                    .is_some_and(|request| request.is_same_as(&read))
        })?;

        let Outcome::Ok(response) = &history[position].outcome else { return None };
        Some(Part::of_response(&response.text, read.key, position))
    };
    site.deployment.clients.expand_read(template, 0).into_iter().map(find_part).collect()
}

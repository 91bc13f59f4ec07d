//! Judges what a check has read, if it has `once_in`, `latest_in` or `prints`, or compares the responses of
//! replicas.
//!
//! This module starts nothing. It also decides when such a check has had nothing to judge.

use std::collections::BTreeSet;

use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, Outcome, Phase, Problem, Reason};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_search::judging::summary::programs::WrongWrites;

use super::checks::Checks;
use super::http_errors::describe_http_error;
use super::latest_in::Registers;
use super::once_in::Comparison;
use super::once_in::places::Places;
use super::once_in::records::IdFinder;
use super::site::Site;
use super::writes::{Fate, IsDue, Write, list_writes};
use crate::deployment::http::{HttpError, to_one_line};
use crate::deployment::{Check, Demand};
use crate::process::erased_workload::Grace;
use crate::process::line::{shorten, type_tag};
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::{CheckFailure, Outlook};
use crate::process::virtual_time::listed_writes::{Baseline, ListedKinds, ListedWrites};
use crate::process::{Body, lock};

mod listing;

pub(super) use listing::{Listing, Part, accept_unknown_key, list_responses};

/// Number of writes that must fail before the first fault to show that the test is set up wrongly.
const MIN_EARLY_FAILURES: usize = 3;

/// Maximum number of writes that may all fail in a shrunk run.
const MAX_FAILED_WRITES: usize = 20;

/// Number of ids that `ids` must all miss to be suspected in a run with faults.
const MIN_MISSED_IDS: usize = 5;

/// An output that is not what its check demands.
pub(super) struct Mismatch {
    pub(super) text: String,
    /// Words that are the same for the same mismatch in another run.
    pub(super) identity: &'static str,
    /// All wrong writes, of which the text names only the first.
    pub(super) wrong_writes: BTreeSet<WrongWrites>,
    /// The positions in the history of the operations that show it.
    pub(super) cited: Vec<usize>,
    pub(super) outlook: Outlook,
}

/// Why a check does not pass.
pub(super) enum Objection {
    Mismatch(Mismatch),
    /// The check may have misread a right answer. `advice` says what to write in its line of the file.
    Unclear {
        text: String,
        advice: String,
        outlook: Outlook,
    },
}

impl Checks {
    /// Fails unless each listing is what the check with this name demands.
    /// Otherwise says why the pass proves little, if it does, in words that follow the name.
    pub(super) fn judge_listings(
        &self,
        site: &Site,
        name: &str,
        check: &Check,
        listings: &[Listing],
        history: &[Entry<Body, Body>],
        grace: &Grace,
    ) -> Result<Option<String>, Box<CheckFailure>> {
        let mut doubt = None;
        let mut failure: Option<Box<CheckFailure>> = None;
        for listing in listings {
            match self.judge_listing(site, name, check, listing, history, grace) {
                Ok(own_doubt) => doubt = doubt.or(own_doubt).or(listing.doubt.clone()),
                Err(objection) => {
                    let own = to_failure(
                        site,
                        name,
                        check,
                        objection,
                        listing.node.into_iter().collect::<Vec<_>>(),
                    );
                    match &mut failure {
                        // A known failure of one node must not hide what is wrong at another.
                        Some(first) if !first.wrong_writes.is_empty() => {
                            first.wrong_writes.extend(own.wrong_writes)
                        }
                        Some(_) => {}
                        None => failure = Some(own),
                    }
                }
            }
        }

        if let Some(failure) = failure {
            return Err(failure);
        }
        if !check.equal || check.request().is_none() {
            return Ok(doubt);
        }

        let Some((first, others)) = listings.split_first() else { return Ok(doubt) };
        if let Some((mismatch, nodes)) = others.iter().find_map(|other| first.find_difference(other, check)) {
            return Err(to_failure(site, name, check, Objection::Mismatch(mismatch), nodes));
        }

        let words = if others.is_empty() {
            Some("only one node was left, so there was nothing to compare")
        } else {
            first.is_empty(check).then_some("all nodes answered with nothing")
        };
        Ok(doubt.or(words.map(|words| format!("may prove nothing: {words}"))))
    }

    fn judge_listing(
        &self,
        site: &Site,
        name: &str,
        check: &Check,
        listing: &Listing,
        history: &[Entry<Body, Body>],
        grace: &Grace,
    ) -> Result<Option<String>, Objection> {
        if let Baseline::Recording(listed) = &site.run.baseline {
            return record_listing(&mut lock(listed), name, check, listing, history).map(|()| None);
        }

        if let Some(objection) = listing
            .describe_gap(check)
            .or_else(|| listing.describe_unreadable_page(check))
            .or_else(|| listing.describe_change(check, history))
        {
            return Err(objection);
        }

        match &check.demand {
            Demand::Nothing => Ok(None),
            Demand::Prints(expected) => {
                listing.compare_with(expected).map(Objection::Mismatch).map_or(Ok(None), Err)
            }
            Demand::OnceIn { .. } | Demand::LatestIn { .. } => {
                self.judge_writes(site, name, check, listing, history, grace)
            }
        }
    }

    fn judge_writes(
        &self,
        site: &Site,
        name: &str,
        check: &Check,
        listing: &Listing,
        history: &[Entry<Body, Body>],
        grace: &Grace,
    ) -> Result<Option<String>, Objection> {
        let first_read =
            listing.parts.iter().filter_map(|part| part.read).min().map(|position| &history[position]);
        let is_due = |write: &Entry<Body, Body>| {
            if grace.forgives_loss_of(write) {
                return false;
            }
            let Some(read) = first_read else { return true };

            // These writes have not had their time to settle: one that has waited for its client, and a final
            // one to another node.
            let is_late = if write.phase == Phase::Final {
                write.node != read.node
            } else {
                write.invoked.at > site.timeline.storm_end
            };
            let due = if is_late { write.completed.at + site.timeline.settle } else { write.completed.at };
            due <= read.invoked.at
        };

        let writes = list_own_writes(site, name, check, listing, history, &is_due);

        let writes = &writes[..];
        let outputs = &listing.pages()[..];
        let has_faults = site.has_faults();
        let objection = if matches!(check.demand, Demand::OnceIn { .. }) {
            let may_have_more_pages =
                listing.parts.iter().all(|part| part.read.is_some() && part.pages.len() == 1);
            Comparison {
                check,
                history,
                writes,
                outputs,
                listing: &listing.name,
                has_faults,
                may_have_more_pages,
            }
            .find_objection()
        } else {
            Registers {
                check,
                history,
                writes,
                is_due: &is_due,
                parts: &listing.parts,
                listing: &listing.name,
            }
            .find_objection()
        };

        if let Some(Objection::Mismatch(Mismatch { outlook, .. }) | Objection::Unclear { outlook, .. }) =
            &objection
            && let Some(unclear) = listing.describe_broken_json(check, *outlook)
        {
            return Err(unclear);
        }

        match objection {
            Some(Objection::Mismatch(mut mismatch)) => {
                if let Some(objection) = find_wrong_ids(site, check, listing, writes) {
                    return Err(objection);
                }
                let write = writes.iter().find(|write| mismatch.cited.contains(&write.position));
                let part = write.and_then(|write| listing.parts.iter().find(|part| part.has_key(&write.key)));
                mismatch.cited.extend(part.or(listing.parts.first()).and_then(|part| part.read));
                return Err(Objection::Mismatch(mismatch));
            }
            Some(unclear @ Objection::Unclear { .. }) => return Err(unclear),
            None => {}
        }

        if let Baseline::Known(listed) = &site.run.baseline {
            if !listed.is_complete(site.deployment) && check.of().is_none() {
                return Err(Objection::Unclear {
                    text: format!(
                        "the run without faults that tells which writes it must list has failed: {}",
                        listed.error.trim_end_matches('.')
                    ),
                    advice: "correct that, or name the writes with `of`".to_owned(),
                    outlook: Outlook::Final,
                });
            }
            if let Some(write) = writes.iter().find(|write| listed.keeps_deleted(name, &write.kind)) {
                let kind = printable(&shorten(&write.kind));
                return Ok(Some(format!(
                    "does not cover deletes of `{kind}`: it keeps their ids even without faults"
                )));
            }
        }

        if writes.iter().any(|write| write.fate == Fate::Stored) {
            return Ok(None);
        }

        if writes.iter().any(|write| write.fate == Fate::Deleted) {
            let words =
                "all its writes were deleted again, so an empty listing would pass; also send one that stays";
            return Ok(Some(format!("may prove nothing: {words}")));
        }

        let entries: Vec<_> = writes.iter().map(|write| &history[write.position]).collect();
        let text = describe_missing_writes(site, &entries);
        if self.may_lack_writes(site, &entries) {
            Ok(Some(format!("may prove nothing: {}", printable(&text))))
        } else {
            Err(Objection::Unclear { text, advice: String::new(), outlook: Outlook::Final })
        }
    }

    /// Returns whether a test that is set up correctly may have only these writes, of which none was
    /// acknowledged in time.
    ///
    /// Shrinking leaves few requests, which a fixed server may be right to fail.
    /// Such a saved failure must be able to pass.
    fn may_lack_writes(&self, site: &Site, writes: &[&Entry<Body, Body>]) -> bool {
        let is_early =
            |write: &&&Entry<Body, Body>| site.faults.list.iter().all(|fault| write.completed.at < fault.at);
        let has_no_route = |write: &&Entry<Body, Body>| match &write.outcome {
            Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                HttpError::of(&write.request.text, error)
                    .is_some_and(|error| matches!(error.status(), Some(401 | 403..=405)))
            }
            Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => false,
        };

        self.is_load_shrunk
            && writes.len() <= MAX_FAILED_WRITES
            && writes.iter().filter(is_early).count() < MIN_EARLY_FAILURES
            && !writes.iter().any(has_no_route)
    }
}

fn to_failure(
    site: &Site,
    name: &str,
    check: &Check,
    objection: Objection,
    nodes: Vec<NodeId>,
) -> Box<CheckFailure> {
    match objection {
        Objection::Mismatch(Mismatch { mut text, identity, wrong_writes, cited, outlook }) => {
            if let Some(command) = check.command() {
                text += &format!(". The check runs `{}`", shorten(&to_one_line(command)));
            }

            let problem = Problem::new(ProblemKind::Check.with_detail(&printable(name)), printable(&text));
            Box::new(CheckFailure {
                problem,
                identity: identity.to_owned(),
                wrong_writes,
                cited,
                nodes,
                outlook,
            })
        }
        Objection::Unclear { mut text, advice, outlook } => {
            if !advice.is_empty() {
                text += &format!(". {}", site.deployment.advise(&format!("checks.{name}"), &advice));
            }

            let text = printable(&format!("the check {name} has not passed: {text}"));
            let problem = Problem::new(ViolationKind::UndecidedCheck, text);
            Box::new(CheckFailure {
                problem,
                identity: printable(name),
                wrong_writes: BTreeSet::new(),
                cited: Vec::new(),
                nodes: Vec::new(),
                outlook,
            })
        }
    }
}

/// Returns the writes that a check looks for: those of the types that it lists, in this run or without
/// faults.
fn list_own_writes(
    site: &Site,
    name: &str,
    check: &Check,
    listing: &Listing,
    history: &[Entry<Body, Body>],
    is_due: IsDue<'_>,
) -> Vec<Write> {
    let all = list_writes(history, check.of(), is_due);
    let Baseline::Known(listed) = &site.run.baseline else { return all };
    let finder = IdFinder::new(all.iter().map(|write| write.id.as_str()).collect());
    let counts = finder.count_listed(&listing.pages(), check.layout.ids.as_ref());
    let shown = all.iter().filter(|write| counts.contains_key(&*write.id));
    let shown_kinds: IndexSet<_> = shown.map(|write| &write.kind).collect();

    let mut writes = all.clone();
    writes.retain(|write| {
        check.of().is_some()
            || shown_kinds.contains(&write.kind)
            || listed.belongs_to(name, &write.kind, write.key.as_ref(), site.deployment)
    });

    for write in &mut writes {
        if write.fate == Fate::Deleted && listed.keeps_deleted(name, &write.kind) {
            write.fate = Fate::Unknown;
        }
    }
    writes
}

/// Describes an `ids` that selects no id, although the listing has some.
fn find_wrong_ids(site: &Site, check: &Check, listing: &Listing, writes: &[Write]) -> Option<Objection> {
    let ids = check.layout.ids.as_ref()?;
    let finder = IdFinder::new(writes.iter().map(|write| write.id.as_str()).collect());
    let pages = listing.pages();
    let missed = finder.count_listed(&pages, None);
    let has_enough = !site.has_faults() || missed.len() >= MIN_MISSED_IDS;
    if !has_enough || !finder.count_listed(&pages, Some(ids)).is_empty() {
        return None;
    }

    let id = missed.keys().next()?;
    let page = pages.iter().find(|page| page.contains(id))?;
    Some(Objection::Unclear {
        text: format!("`{ids}` selects no id in {}: {}", listing.name, shorten(&to_one_line(page))),
        advice: format!("correct `ids`, as in ids = '{}'", Places::find(id, &pages).suggest()),
        outlook: Outlook::Final,
    })
}

fn describe_missing_writes(site: &Site, writes: &[&Entry<Body, Body>]) -> String {
    let Some(first) = writes.first() else {
        return "the run has no write with an `id` for it, so it had nothing to look for".to_owned();
    };

    let outcome = match &first.outcome {
        Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
            describe_http_error(site.deployment, &first.request, error)
        }
        Outcome::Ok(_) => "succeeded too late".to_owned(),
        Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => "timed out".to_owned(),
    };

    format!(
        "there is no acknowledged write to look for. The first `{}` {outcome}",
        shorten(&type_tag(&first.request.text))
    )
}

/// Records the types of the writes that a check lists.
/// It fails while there is none, so that a slow system gets more time.
fn record_listing(
    listed: &mut ListedWrites,
    name: &str,
    check: &Check,
    listing: &Listing,
    history: &[Entry<Body, Body>],
) -> Result<(), Objection> {
    if !check.demand.is_about_writes() {
        return Ok(());
    }

    let writes = list_writes(history, check.of(), &|_| true);
    let finder = IdFinder::new(writes.iter().map(|write| write.id.as_str()).collect());
    let mut counts = finder.count_listed(&listing.pages(), check.layout.ids.as_ref());
    if counts.is_empty() {
        // A wrong `ids` is an error of this check, and must not hand its writes to another.
        counts = finder.count_listed(&listing.pages(), None);
    }

    let mut kinds = ListedKinds::default();
    for write in &writes {
        if write.fate == Fate::Stored {
            listed.acknowledged.insert(write.kind.clone());
        }
        if counts.contains_key(&*write.id) {
            kinds.all.insert(write.kind.clone());
            if write.fate == Fate::Deleted {
                kinds.deleted.insert(write.kind.clone());
            }
        }
    }

    listed.checks.insert(name.to_owned(), kinds);
    if counts.is_empty() {
        let text = format!("{} has no id", listing.name);
        return Err(Objection::Unclear { text, advice: String::new(), outlook: Outlook::Lagging });
    }
    Ok(())
}

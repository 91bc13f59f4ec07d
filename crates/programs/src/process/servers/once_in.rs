//! The check `once_in`: a listing has each acknowledged write once, each write with an unknown outcome at
//! most once, and no failed or deleted one.
//!
//! This module sees a history and a text. It does not know where that text comes from.

use rumormill_engine::workload::Entry;
use rumormill_node::base::hash::IndexMap;

use super::demands::{Mismatch, Objection};
use super::writes::{Effect, Fate, Write, list_effects};
use crate::deployment::Check;
use crate::deployment::http::{HttpRequest, KIND_SEPARATOR};
use crate::deployment::templates::PAGE;
use crate::process::Body;
use crate::process::line::shorten;
use crate::process::virtual_time::checks::Outlook;

pub(super) mod places;
pub(super) mod records;

use places::Places;
use records::{Counts, IdFinder};

/// Number of ids that must all be wrong in the same way before the listing is suspected, and not the system.
const MIN_IDS_FOR_ADVICE: usize = 5;

const PAGE_ZERO_ADVICE: &str = "$PAGE counts from 1; if the first page has the number 0, write $PAGE0";

/// A listing, and the writes that it is compared with.
pub(super) struct Comparison<'a> {
    pub(super) check: &'a Check,
    pub(super) history: &'a [Entry<Body, Body>],
    pub(super) writes: &'a [Write],
    /// The pages of the listing.
    pub(super) outputs: &'a [&'a str],
    /// Its name in a sentence.
    pub(super) listing: &'a str,
    pub(super) has_faults: bool,
    /// Whether it is a response of which no second page has been read.
    pub(super) may_have_more_pages: bool,
}

/// What is wrong with the records of an id.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    Lost,
    Repeated,
    Unexpected,
    Returned,
}

impl Flaw {
    fn to_identity(self) -> &'static str {
        match self {
            Flaw::Lost => "write is lost",
            Flaw::Repeated => "write is repeated",
            Flaw::Unexpected => "failed write is stored",
            Flaw::Returned => "deleted write is back",
        }
    }
}

impl Comparison<'_> {
    /// Describes the first write that has a wrong number of records.
    pub(super) fn find_objection(&self) -> Option<Objection> {
        let writes = self.merge_writes();
        let finder = IdFinder::new(writes.keys().copied().collect());
        let counts = finder.count_listed(self.outputs, self.check.layout.ids.as_ref());
        let (write, flaw) = writes.values().find_map(|write| Some((write, find_flaw(write, &counts)?)))?;

        let name = shorten(&write.id);
        let listing = self.listing;
        let mut text = match flaw {
            Flaw::Lost => format!("{name} was acknowledged, but is not in {listing}"),
            Flaw::Repeated => format!("{name} is {} times in {listing}", counts[&*write.id]),
            Flaw::Unexpected => format!("{name} was refused, but is in {listing}"),
            Flaw::Returned => format!("{name} was deleted, but is in {listing}"),
        };

        let outlook = match flaw {
            Flaw::Lost | Flaw::Returned => Outlook::Lagging,
            Flaw::Repeated | Flaw::Unexpected => Outlook::Final,
        };

        let has_flaw = |other: &&Write| find_flaw(other, &counts) == Some(flaw);
        let flawed: Vec<_> = writes.values().filter(has_flaw).collect();
        let peer_fate = if flaw == Flaw::Returned { Fate::Deleted } else { Fate::Stored };
        let peers: Vec<_> = writes
            .values()
            .filter(|other| other.kind == write.kind && other.fate == peer_fate && !other.is_final)
            .collect();
        let is_universal = peers.len() >= MIN_IDS_FOR_ADVICE && peers.iter().all(has_flaw);

        if is_universal {
            let word = if flaw == Flaw::Returned { "deleted" } else { "acknowledged" };
            text += &format!(". The same holds for every {word} `{}`", shorten(&write.kind));
        } else if flawed.len() > 1 {
            text += &format!(". The same holds for {} more", flawed.len() - 1);
        }

        if flaw == Flaw::Repeated && self.check.layout.ids.is_none() && (is_universal || !self.has_faults) {
            let places = Places::find(&write.id, self.outputs);
            let advice = format!("name the place of each record's id, as in ids = '{}'", places.suggest());
            if !places.has_twins() {
                return Some(Objection::Unclear {
                    text,
                    advice: format!("if one record repeats its id, {advice}"),
                    outlook: Outlook::Final,
                });
            }

            text += &format!(". If these are one record, {advice}");
        }

        if flaw == Flaw::Repeated
            && is_universal
            && let Some(ids) = &self.check.layout.ids
        {
            text += &format!(". Make sure that `{ids}` selects one value in each record");
        }

        if flaw == Flaw::Lost {
            let listed: Vec<_> = writes.values().filter(|other| counts.contains_key(&*other.id)).collect();
            if !self.has_faults && self.is_first_page(&listed, &flawed) {
                text += &format!(". It has only {} records from one end of the run", listed.len());
                return Some(Objection::Unclear { text, advice: self.advise_on_pages(), outlook });
            }
            if !self.has_faults && self.may_lack_page_zero(&listed, &flawed) {
                return Some(Objection::Unclear { text, advice: PAGE_ZERO_ADVICE.to_owned(), outlook });
            }

            text += &self.explain_loss(write, &listed, &peers);
        }

        let to_wrong = |write: &Write| Some(write.to_wrong(find_flaw(write, &counts)?.to_identity()));
        let wrong_writes = writes.values().filter_map(to_wrong).collect();
        let identity = flaw.to_identity();
        Some(Objection::Mismatch(Mismatch {
            text,
            identity,
            wrong_writes,
            cited: vec![write.position],
            outlook,
        }))
    }

    /// Returns one write for each id.
    /// A command's load may send an id several times, and delete it with another request.
    fn merge_writes(&self) -> IndexMap<&str, Write> {
        let mut merged: IndexMap<&str, Write> = IndexMap::default();
        for write in self.writes {
            if merged.get(&*write.id).is_none_or(|earlier| earlier.fate < write.fate) {
                merged.insert(&write.id, write.clone());
            }
        }

        for entry in self.history {
            if let Some(request) = HttpRequest::from_json(&entry.request.text)
                && request.method == "DELETE"
                && request.then.is_empty()
                && list_effects(entry, 1) != [Effect::Impossible]
                && let Some(write) = request.id.and_then(|id| merged.get_mut(&*id))
            {
                write.fate = write.fate.min(Fate::Unknown);
            }
        }
        merged
    }

    /// Returns whether the listed writes may be the first of several pages.
    fn is_first_page(&self, listed: &[&Write], lost: &[&Write]) -> bool {
        let is_of_listed_type = |write: &&Write| listed.iter().any(|other| other.kind == write.kind);
        self.may_have_more_pages
            && listed.len() >= MIN_IDS_FOR_ADVICE
            && lost.iter().all(is_of_listed_type)
            && lost.iter().any(|write| !write.is_final)
            && self.are_at_one_end(listed, lost)
    }

    /// Returns whether all lost writes came after the listed ones, or all before them.
    fn are_at_one_end(&self, listed: &[&Write], lost: &[&Write]) -> bool {
        let has_one_before = |some: &[&Write], others: &[&Write]| {
            let first_end = some.iter().map(|write| self.history[write.position].completed).min();
            first_end < others.iter().map(|write| self.history[write.position].invoked).max()
        };
        !(has_one_before(listed, lost) && has_one_before(lost, listed))
    }

    fn begins_with_page_one(&self) -> bool {
        self.check.request().is_some_and(|request| request.names().any(|name| name == PAGE))
    }

    /// Returns whether the lost writes would make up a page before the first one that was read.
    fn may_lack_page_zero(&self, listed: &[&Write], lost: &[&Write]) -> bool {
        let Some(ids) = &self.check.layout.ids else { return false };
        let mut sizes = self.outputs.iter().map(|page| ids.select_records(page).len());
        let first_size = sizes.next().unwrap_or_default();

        // Only a page that another one follows shows the size of a full one.
        let is_full = sizes.next().is_some_and(|size| size > 0);
        let is_one_page = if is_full {
            lost.len() == first_size
        } else {
            lost.len() >= first_size && self.are_at_one_end(listed, lost)
        };
        is_one_page && self.begins_with_page_one()
    }

    fn advise_on_pages(&self) -> String {
        match &self.check.layout.next {
            Some(next) => format!("if the listing has more pages, correct `next`: `{next}` selects nothing in the first one"),
            None => "if the listing has more pages, say where the link to the next one is, as in next = \"$.next\", or write $PAGE in the request".to_owned(),
        }
    }

    /// Returns a sentence on how a right server could have lost this write, after a full stop, or "".
    fn explain_loss(&self, write: &Write, listed: &[&Write], peers: &[&Write]) -> String {
        let is_kind_listed = listed.iter().any(|other| other.kind == write.kind);
        let is_overwritten = |other: &&Write| other.kind == write.kind && other.key == write.key;
        let is_update =
            write.key.is_some() && ["PUT ", "PATCH "].iter().any(|start| write.kind.starts_with(start));

        if !is_kind_listed && !self.has_faults && write.kind.contains(KIND_SEPARATOR) {
            ". A flow must leave its id, unless it ends with a DELETE or a POST to a path such as /delete"
                .to_owned()
        } else if !is_kind_listed && !listed.is_empty() && peers.len() >= MIN_IDS_FOR_ADVICE {
            "; if that is intended, name the writes of this listing with `of`".to_owned()
        } else if self.has_faults {
            String::new()
        } else if is_update && listed.iter().any(is_overwritten) {
            ". If a write replaces the value of its key, use `latest_in`".to_owned()
        } else if self.begins_with_page_one() {
            format!(". {PAGE_ZERO_ADVICE}")
        } else if self.may_have_more_pages && listed.len() >= MIN_IDS_FOR_ADVICE {
            format!(". It has {} records; {}", listed.len(), self.advise_on_pages())
        } else {
            String::new()
        }
    }
}

fn find_flaw(write: &Write, counts: &Counts<'_>) -> Option<Flaw> {
    match (counts.get(&*write.id).copied().unwrap_or_default(), write.fate) {
        (0, Fate::Stored) => Some(Flaw::Lost),
        (1.., Fate::Refused) => Some(Flaw::Unexpected),
        (1.., Fate::Deleted) => Some(Flaw::Returned),
        (2.., _) if !write.is_final => Some(Flaw::Repeated),
        _ => None,
    }
}

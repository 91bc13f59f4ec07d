//! The check `once_in`: a listing has each acknowledged write once, each write with an unknown outcome at most once, and no failed one.
//!
//! This module sees a history and a text. It does not know where that text comes from.

use super::demands::Mismatch;
use crate::base::hash::IndexMap;
use crate::deployment::find_written_id;
use crate::deployment::http::HttpRequest;
use crate::process::Body;
use crate::process::line::{shorten, type_tag};
use crate::process::virtual_time::checks::Outlook;
use crate::workload::{Entry, Outcome, Phase};

mod records;

use records::IdFinder;

/// Number of ids that must all be wrong in the same way before the listing is suspected, and not the system.
const MIN_IDS_FOR_ADVICE: usize = 5;

/// The writes of a history, by id. A load may send one id several times.
pub(super) struct Writes(IndexMap<String, Write>);

struct Write {
    kind: String,
    /// The position in the history of the request that has got furthest.
    position: usize,
    effect: Effect,
    /// Whether the simulator may have repeated it, which a server need not recognise.
    is_final: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Impossible,
    Possible,
    Certain,
}

/// What is wrong with the records of an id.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    Lost,
    Repeated,
    Unexpected,
}

impl Writes {
    /// Lists the writes of the type `of`, or of all types. `is_due` says whether an acknowledged one came early enough for the listing.
    pub(super) fn new(
        history: &[Entry<Body, Body>],
        of: Option<&str>,
        is_due: &dyn Fn(&Entry<Body, Body>) -> bool,
    ) -> Writes {
        let mut writes: IndexMap<String, Write> = IndexMap::default();
        let mut deleted = Vec::new();
        for (position, entry) in history.iter().enumerate() {
            let json = &entry.request.text;
            let effect = match entry.outcome {
                Outcome::Ok(_) if is_due(entry) => Effect::Certain,
                Outcome::Fail(_) if entry.phase == Phase::Storm => Effect::Impossible,
                Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => Effect::Possible,
            };
            if effect != Effect::Impossible
                && let Some(request) = HttpRequest::from_json(json)
                && request.method == "DELETE"
            {
                deleted.extend(request.id);
            }
            if let Some(id) = find_written_id(json, of)
                && writes.get(&id).is_none_or(|earlier| earlier.effect < effect)
            {
                let kind = type_tag(json);
                writes.insert(id, Write { kind, position, effect, is_final: entry.phase == Phase::Final });
            }
        }
        for id in deleted {
            writes.entry(id).and_modify(|write| write.effect = write.effect.min(Effect::Possible));
        }
        Writes(writes)
    }

    /// Returns the position of each write in the history.
    pub(super) fn positions(&self) -> impl Iterator<Item = usize> {
        self.0.values().map(|write| write.position)
    }

    /// Describes the first write that has a wrong number of records in `outputs`. `listing` is their name in a sentence.
    pub(super) fn find_mismatch(&self, outputs: &[String], listing: &str) -> Option<Mismatch> {
        let counts = IdFinder::new(self.0.keys().map(String::as_str).collect()).count_records(outputs);
        let count_of = |id: &str| counts.get(id).copied().unwrap_or_default();
        let find_flaw = |id: &str, write: &Write| match (count_of(id), write.effect) {
            (0, Effect::Certain) => Some(Flaw::Lost),
            (1.., Effect::Impossible) => Some(Flaw::Unexpected),
            (2.., _) if !write.is_final => Some(Flaw::Repeated),
            _ => None,
        };
        let (id, flaw) = self.0.iter().find_map(|(id, write)| Some((id, find_flaw(id, write)?)))?;
        let write = &self.0[id];

        let name = shorten(id);
        let (identity, mut text) = match flaw {
            Flaw::Lost => ("write is lost", format!("{name} was acknowledged, but is not in {listing}")),
            Flaw::Repeated => ("write is repeated", format!("{name} is {} times in {listing}", count_of(id))),
            Flaw::Unexpected => {
                ("failed write is stored", format!("{name} was refused, but is in {listing}"))
            }
        };
        let has_flaw = |(id, other): &(&String, &Write)| find_flaw(id, other) == Some(flaw);
        let other_count = self.0.iter().filter(has_flaw).count() - 1;
        let peers = Vec::from_iter(self.0.iter().filter(|(_, other)| {
            other.kind == write.kind && other.effect == Effect::Certain && !other.is_final
        }));
        if peers.len() >= MIN_IDS_FOR_ADVICE && peers.iter().all(has_flaw) {
            text += &format!(". The same holds for every acknowledged `{}`", shorten(&write.kind));
            if flaw == Flaw::Repeated {
                text += "; if that is intended, use a listing with one line for each record";
            } else if !counts.is_empty() {
                text += "; if that is intended, name the writes of this listing with `of`";
            }
        } else if other_count > 0 {
            text += &format!(". The same holds for {other_count} more");
        }
        let outlook = if flaw == Flaw::Lost { Outlook::Lagging } else { Outlook::Final };
        Some(Mismatch { text, identity, cited: vec![write.position], outlook })
    }
}

//! The check `latest_in`: each key is a register, whose final value is the id of a write that can have been
//! the last.
//!
//! This module sees a history and the texts for the keys. It does not know where they come from.

use rumormill_engine::workload::last_write::{RegisterWrite, can_be_last_value};
use rumormill_engine::workload::{Entry, Phase};
use rumormill_node::base::hash::IndexSet;
use serde_json::Value;

use super::demands::{Mismatch, Objection, Part};
use super::once_in::records::IdFinder;
use super::writes::{Effect, Fate, IsDue, Write, is_repeated, list_effects};
use crate::deployment::Check;
use crate::deployment::http::selector::to_text;
use crate::deployment::http::{HttpRequest, is_write};
use crate::process::Body;
use crate::process::line::shorten;
use crate::process::virtual_time::checks::Outlook;

/// The final values, and the writes that they are compared with.
pub(super) struct Registers<'a> {
    pub(super) check: &'a Check,
    pub(super) history: &'a [Entry<Body, Body>],
    pub(super) writes: &'a [Write],
    pub(super) is_due: IsDue<'a>,
    /// One response for each key, or one output for all.
    pub(super) parts: &'a [Part],
    /// Their name in a sentence.
    pub(super) listing: &'a str,
}

impl Registers<'_> {
    /// Describes the first key that has a wrong value.
    pub(super) fn find_objection(&self) -> Option<Objection> {
        let mut keys = Vec::new();
        for write in self.writes {
            if !keys.contains(&&write.key) {
                keys.push(&write.key);
            }
        }

        let mut objections = keys.into_iter().filter_map(|key| self.judge_key(key));
        let mut first = objections.next()?;
        for other in objections {
            if let (Objection::Mismatch(first), Objection::Mismatch(other)) = (&mut first, other) {
                first.wrong_writes.extend(other.wrong_writes);
            }
        }
        Some(first)
    }

    fn judge_key(&self, key: &Option<Value>) -> Option<Objection> {
        let writes: Vec<_> = self.writes.iter().filter(|write| write.key == *key).collect();
        let Some(part) = self.parts.iter().find(|part| part.has_key(key)) else {
            return Some(Objection::Unclear {
                text: format!("`{}` has no key that {} asks for", shorten(&writes[0].kind), self.listing),
                advice: "add a check that lists those writes, or name the writes of this one with `of`"
                    .to_owned(),
                outlook: Outlook::Final,
            });
        };

        let ids: IndexSet<_> = writes.iter().map(|write| write.id.as_str()).collect();
        let pages: Vec<_> = part.pages.iter().map(String::as_str).collect();
        let counts = IdFinder::new(ids.clone()).count_listed(&pages, self.check.layout.ids.as_ref());
        let found: Vec<_> = counts.keys().copied().collect();
        let for_key = key.as_ref().map(|key| format!(" for the key {}", shorten(&to_text(key))));
        let place = format!("{}{}", self.listing, for_key.unwrap_or_default());
        let find_write =
            |id: &str| writes.iter().rfind(|write| write.id == id).expect("the id is that of a write");

        if let [first, second, ..] = found[..] {
            let text = format!("{place} has both {} and {}", shorten(first), shorten(second));
            if self.check.layout.ids.is_none() {
                let advice = "name the place of the present value, as in ids = \"$.value\", or use `once_in` for a list";
                return Some(Objection::Unclear {
                    text,
                    advice: advice.to_owned(),
                    outlook: Outlook::Lagging,
                });
            }

            let cited = vec![find_write(first).position, find_write(second).position];
            let identity = "key has two values";
            return Some(Objection::Mismatch(Mismatch {
                text,
                identity,
                wrong_writes: [first, second].map(|id| find_write(id).to_wrong(identity)).into(),
                cited,
                outlook: Outlook::Lagging,
            }));
        }

        let intern = |id: &str| ids.get_index_of(id).map(|index| index as u32);
        let mut updates: Vec<_> =
            writes.iter().flat_map(|write| self.to_updates(write, intern(&write.id))).collect();
        updates.extend(self.list_removals(key, part, &writes));

        let register: Vec<_> = updates.iter().map(|(_, update)| *update).collect();
        if can_be_last_value(&register, found.first().and_then(|id| intern(id))) {
            return None;
        }

        let shown = found.first().map(|id| find_write(id));
        let acknowledged = updates.iter().filter(|(_, update)| update.acknowledged.is_some());
        let last = acknowledged.max_by_key(|(_, update)| update.invoked);
        let last_id =
            last.and_then(|(_, update)| ids.get_index(update.value? as usize)).map(|id| shorten(id));
        let name = shown.map_or_default(|write| shorten(&write.id));
        let (identity, text) = match (shown.map(|write| write.fate), last_id) {
            (Some(Fate::Refused), _) => {
                ("failed write is stored", format!("{name} was refused, but is in {place}"))
            }
            (Some(Fate::Deleted), _) | (Some(_), None) => {
                ("deleted write is back", format!("{name} was deleted, but is in {place}"))
            }
            (Some(_), Some(last)) => {
                ("update is lost", format!("{last} was acknowledged, but {place} has the older {name}"))
            }
            (None, last) => (
                "update is lost",
                format!("{} was acknowledged, but {place} has no id", last.unwrap_or_default()),
            ),
        };

        let mut cited: Vec<_> = last.map(|(position, _)| *position).into_iter().collect();
        cited.extend(shown.map(|write| write.position).filter(|position| !cited.contains(position)));
        let lost = writes.iter().find(|write| cited.first() == Some(&write.position));
        let wrong_writes = lost.or(shown).map(|write| write.to_wrong(identity)).into_iter().collect();
        Some(Objection::Mismatch(Mismatch { text, identity, wrong_writes, cited, outlook: Outlook::Lagging }))
    }

    /// Returns what a write does to its register, each time with its position in the history.
    fn to_updates(&self, write: &Write, value: Option<u32>) -> Vec<(usize, RegisterWrite)> {
        let entry = &self.history[write.position];
        let possible = RegisterWrite { value, invoked: entry.invoked, acknowledged: None };
        let certain = RegisterWrite { acknowledged: Some(entry.completed), ..possible };
        let mut updates = match write.fate {
            Fate::Refused => vec![],
            Fate::Deleted => vec![RegisterWrite { value: None, ..certain }],
            Fate::Unknown => vec![possible],
            Fate::Stored if write.is_repeated => vec![certain, possible],
            Fate::Stored => vec![certain],
        };

        let is_settled = matches!(write.fate, Fate::Stored | Fate::Deleted) && !write.is_repeated;
        if write.may_be_deleted && !is_settled {
            updates.push(RegisterWrite { value: None, ..possible });
        }

        updates.into_iter().map(|update| (write.position, update)).collect()
    }

    /// Returns the other requests that may leave a key without an id: a DELETE, and a write of another value.
    ///
    /// Only a DELETE of a path at which the key is read or written certainly does.
    fn list_removals(
        &self,
        key: &Option<Value>,
        part: &Part,
        writes: &[&Write],
    ) -> Vec<(usize, RegisterWrite)> {
        let to_request = |position: usize| HttpRequest::from_json(&self.history[position].request.text);
        let own: Vec<_> =
            writes.iter().map(|write| write.position).chain(part.read).filter_map(to_request).collect();
        let steps = own.iter().flat_map(HttpRequest::steps);
        let paths: IndexSet<_> = steps.map(|step| without_query(&step.path)).collect();

        let mut removals = Vec::new();
        for (position, entry) in self.history.iter().enumerate() {
            let Some(request) = to_request(position) else { continue };
            if request.listing.is_some() || writes.iter().any(|write| write.position == position) {
                continue;
            }

            let has_key = request.key == *key;
            let possible = RegisterWrite { value: None, invoked: entry.invoked, acknowledged: None };
            for (step, effect) in request.steps().zip(list_effects(entry, request.steps().count())) {
                let path = without_query(&step.path);
                let is_delete = step.method == "DELETE";
                let is_own_path = has_key && paths.contains(path);
                let is_related = paths.iter().any(|own| is_within(own, path) || is_within(path, own));
                let may_remove = if is_delete {
                    has_key || (request.key.is_none() && is_related)
                } else {
                    is_write(&step.method) && is_own_path
                };
                if !may_remove || effect == Effect::Impossible {
                    continue;
                }

                let is_certain =
                    is_delete && is_own_path && effect == Effect::Certain && (self.is_due)(entry);
                if is_certain {
                    removals
                        .push((position, RegisterWrite { acknowledged: Some(entry.completed), ..possible }));
                }

                if !is_certain || entry.phase == Phase::Final || is_repeated(entry) {
                    removals.push((position, possible));
                }
            }
        }
        removals
    }
}

pub(super) fn without_query(path: &str) -> &str {
    path.split('?').next().unwrap_or_default().trim_end_matches('/')
}

pub(super) fn is_within(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

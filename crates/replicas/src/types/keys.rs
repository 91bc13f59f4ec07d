//! Maps and sets. An edit overwrites the edits of its key that it has seen, so only the *latest* edits of a
//! key count: those that no other edit of that key has seen. The types differ in what these must show.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_node::base::hash::IndexSet;
use serde::{Deserialize, Serialize};

use super::supply::{Band, Supply};
use super::{DataType, SeenEdit, Update, join_names};

/// A map in which the last write of a key wins. A key must show the result of an edit that no other edit of
/// that key has seen. Among concurrent puts and removals, any may win, if it does so at all replicas.
/// Some puts repeat the value that their key has, and a replica may ignore those.
///
/// Each key is the last-writer-wins register of Burckhardt, Gotsman, Yang and Zawirski, *Replicated Data
/// Types: Specification, Verification, Optimality* (2014), with an arbitration that respects causality.
#[derive(Clone, Copy, Debug)]
pub struct LastWriterMap;

/// A map that keeps concurrent values. A key must show exactly the values of the puts that no other edit of
/// that key has seen. A key without values may be absent or empty.
///
/// Each key is the multi-value register of Burckhardt, Gotsman, Yang and Zawirski, *Replicated Data Types:
/// Specification, Verification, Optimality* (2014).
#[derive(Clone, Copy, Debug)]
pub struct MultiValueMap;

/// A set in which an addition wins over a concurrent removal. It must have exactly the elements with an
/// addition that no removal has seen.
///
/// This is the observed-remove set of Burckhardt, Gotsman, Yang and Zawirski, *Replicated Data Types:
/// Specification, Verification, Optimality* (2014).
#[derive(Clone, Copy, Debug)]
pub struct AddWinsSet;

/// An edit of a [`LastWriterMap`] or a [`MultiValueMap`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MapEdit {
    /// Sets a key, such as `"a"`, to a positive value. It is new in the run, or the key's present one.
    Put(String, i64),
    /// Removes a key that the view has.
    Remove(String),
}

/// An edit of an [`AddWinsSet`]. Elements are not negative.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetEdit {
    /// Adds an element, which the view may already have.
    Add(i64),
    /// Removes an element that the view has.
    Remove(i64),
}

impl MapEdit {
    /// Returns the key that it changes.
    pub fn key(&self) -> &str {
        match self {
            MapEdit::Put(key, _) | MapEdit::Remove(key) => key,
        }
    }

    /// Returns the value of a put, or `None` for a removal.
    pub fn value(&self) -> Option<i64> {
        match self {
            MapEdit::Put(_, value) => Some(*value),
            MapEdit::Remove(_) => None,
        }
    }
}

impl SetEdit {
    fn element(&self) -> i64 {
        match *self {
            SetEdit::Add(element) | SetEdit::Remove(element) => element,
        }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MapPlan {
    Put(String, ValuePlan),
    Remove(String),
}

impl Update for MapPlan {}

/// A new value of a [`Band`], or the present one if the key has one and the type allows that.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ValuePlan {
    Low,
    High,
    Same,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SetPlan {
    Add(u16),
    Remove(u16),
}

impl Update for SetPlan {}

/// Returns the wanted key if it is among these sorted ones, and otherwise the next or the first.
pub(super) fn pick_key<'a, K: Ord>(
    mut keys: impl Iterator<Item = &'a K> + Clone,
    wanted: &K,
) -> Option<&'a K> {
    keys.clone().find(|key| *key >= wanted).or_else(|| keys.next())
}

fn fit_map_edit<'a>(
    plan: &MapPlan,
    keys: impl Iterator<Item = &'a String> + Clone,
    supply: &mut Supply,
) -> Option<MapEdit> {
    Some(match plan {
        MapPlan::Put(key, ValuePlan::High) => MapEdit::Put(key.clone(), supply.take_value(Band::High)?),
        MapPlan::Put(key, ValuePlan::Low | ValuePlan::Same) => {
            MapEdit::Put(key.clone(), supply.take_value(Band::Low)?)
        }
        MapPlan::Remove(key) => MapEdit::Remove(pick_key(keys, key)?.clone()),
    })
}

/// Returns the latest edits of each key. An edit that a replica may ignore is listed, too, but does not
/// overwrite the edits that it has seen.
fn list_latest<'a, E, K: Ord>(
    edits: &[SeenEdit<'a, E>],
    to_key: impl Fn(&'a E) -> K,
    mut may_be_ignored: impl FnMut(&E) -> bool,
) -> BTreeMap<K, Vec<SeenEdit<'a, E>>> {
    let mut latest: BTreeMap<K, Vec<SeenEdit<'a, E>>> = BTreeMap::new();
    for seen in edits {
        let of_key = latest.entry(to_key(seen.edit)).or_default();
        if !may_be_ignored(seen.edit) {
            of_key.retain(|earlier| !seen.has_seen(earlier));
        }
        of_key.push(*seen);
    }
    latest
}

/// Explains why a key must not show a value that none of its latest edits has put.
fn reject_value(edits: &[SeenEdit<'_, MapEdit>], key: &str, value: i64) -> String {
    let of_key = edits.iter().filter(|seen| seen.edit.key() == key);
    let Some(put) = of_key.clone().rfind(|seen| seen.edit.value() == Some(value)) else {
        return format!(
            "the key {key:?} has the value {value}, which no edit that the replica has seen puts there"
        );
    };

    let later = of_key.rev().find(|seen| seen.has_seen(put)).expect("an edit has overwritten the put");
    let verb = if later.edit.value().is_some() { "overwrites" } else { "removes" };
    format!(
        "{later} is lost: it has seen {put} and {verb} the key {key:?}, so the value {value} must be gone"
    )
}

impl DataType for LastWriterMap {
    type Edit = MapEdit;
    type View = BTreeMap<String, i64>;
    type Plan = MapPlan;

    fn needs_view(plan: &MapPlan) -> bool {
        matches!(plan, MapPlan::Remove(_) | MapPlan::Put(_, ValuePlan::Same))
    }

    fn fit(plan: &MapPlan, view: &Self::View, supply: &mut Supply) -> Option<MapEdit> {
        if let MapPlan::Put(key, ValuePlan::Same) = plan
            && !supply.forbids_repeats
            && let Some(value) = view.get(key)
        {
            return Some(MapEdit::Put(key.clone(), *value));
        }
        fit_map_edit(plan, view.keys(), supply)
    }

    fn judge(edits: &[SeenEdit<'_, MapEdit>], view: &Self::View) -> Result<(), String> {
        // Each new value is unique in its run, so a put of a known value repeats the one that its key has.
        let mut values = IndexSet::default();
        let is_repeat = |edit: &MapEdit| edit.value().is_some_and(|value| !values.insert(value));
        let latest = list_latest(edits, MapEdit::key, is_repeat);

        for (key, &value) in view {
            let candidates = latest.get(key.as_str()).map_or(&[][..], Vec::as_slice);
            if !candidates.iter().any(|seen| seen.edit.value() == Some(value)) {
                return Err(reject_value(edits, key, value));
            }
        }

        for (key, candidates) in latest {
            let may_be_removed = candidates.iter().any(|seen| seen.edit.value().is_none());
            if !view.contains_key(key) && !may_be_removed {
                return Err(format!(
                    "{} is lost: it puts the key {key:?}, and no later or concurrent edit removes it",
                    join_names(&candidates, "or")
                ));
            }
        }
        Ok(())
    }
}

impl DataType for MultiValueMap {
    type Edit = MapEdit;
    type View = BTreeMap<String, BTreeSet<i64>>;
    type Plan = MapPlan;

    fn needs_view(plan: &MapPlan) -> bool {
        matches!(plan, MapPlan::Remove(_))
    }

    fn fit(plan: &MapPlan, view: &Self::View, supply: &mut Supply) -> Option<MapEdit> {
        fit_map_edit(plan, view.iter().filter(|(_, values)| !values.is_empty()).map(|(key, _)| key), supply)
    }

    fn judge(edits: &[SeenEdit<'_, MapEdit>], view: &Self::View) -> Result<(), String> {
        let latest = list_latest(edits, MapEdit::key, |_| false);
        for seen in latest.values().flatten() {
            if let MapEdit::Put(key, value) = seen.edit
                && !view.get(key).is_some_and(|values| values.contains(value))
            {
                return Err(format!(
                    "{seen} is lost: no other edit of the key {key:?} has seen it, so the value {value} must stay"
                ));
            }
        }

        for (key, values) in view {
            let candidates = latest.get(key.as_str()).map_or(&[][..], Vec::as_slice);
            for &value in values {
                if !candidates.iter().any(|seen| seen.edit.value() == Some(value)) {
                    return Err(reject_value(edits, key, value));
                }
            }
        }
        Ok(())
    }
}

impl DataType for AddWinsSet {
    type Edit = SetEdit;
    type View = BTreeSet<i64>;
    type Plan = SetPlan;

    fn needs_view(plan: &SetPlan) -> bool {
        matches!(plan, SetPlan::Remove(_))
    }

    fn fit(plan: &SetPlan, view: &BTreeSet<i64>, _: &mut Supply) -> Option<SetEdit> {
        Some(match *plan {
            SetPlan::Add(element) => SetEdit::Add(element.into()),
            SetPlan::Remove(element) => SetEdit::Remove(*pick_key(view.iter(), &element.into())?),
        })
    }

    fn judge(edits: &[SeenEdit<'_, SetEdit>], view: &BTreeSet<i64>) -> Result<(), String> {
        let latest = list_latest(edits, SetEdit::element, |_| false);
        if let Some(element) = view.iter().find(|element| !latest.contains_key(element)) {
            return Err(format!("the set has {element}, which no edit that the replica has seen adds"));
        }

        for (element, candidates) in latest {
            let addition = candidates.iter().find(|seen| matches!(seen.edit, SetEdit::Add(_)));
            if let Some(addition) = addition
                && !view.contains(&element)
            {
                return Err(format!("{addition} is lost: it adds {element}, and no removal has seen it"));
            }
            if addition.is_none() && view.contains(&element) {
                return Err(format!(
                    "{} is lost: a removal has seen each addition of {element}, so that element must be gone",
                    join_names(&candidates, "or")
                ));
            }
        }
        Ok(())
    }
}

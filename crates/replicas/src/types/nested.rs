//! Maps whose values have another ready-made type. The rule of that type judges each key by itself.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::keys::pick_key;
use super::supply::Supply;
use super::{DataType, SeenEdit, Update};

/// A map of another type, such as `MapOf(Counter)`, whose keys are never removed.
///
/// The first edit of a key creates its value. Each value must follow the rule of its type for all edits of
/// its key, also if two replicas have created it concurrently. An absent key counts as an empty value.
#[derive(Clone, Copy, Debug)]
pub struct MapOf<T>(pub T);

/// A [`MapOf`] with removals. A removal undoes the edits of its key that it has seen, and no others.
///
/// This is the observed-remove map of Almeida, Shoker and Baquero, *Delta State Replicated Data Types*
/// (2016). It does not fit a library in which a removal also discards concurrent edits of the value.
///
/// `ResetMapOf(Counter)` does not fit the counters in Riak's maps either. They keep one sum for each replica,
/// so an increment that is concurrent with a removal brings that replica's earlier increments back. Test
/// such a map with `MapOf(Counter)`, which removes no keys.
#[derive(Clone, Copy, Debug)]
pub struct ResetMapOf<T>(pub T);

/// An edit of a [`MapOf`]: a key, which may be new, and an edit of its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NestedEdit<E>(pub String, pub E);

/// An edit of a [`ResetMapOf`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResetMapEdit<E> {
    /// Edits the value of a key, which may be new.
    Edit(String, E),
    /// Removes a key that the view has.
    Remove(String),
}

/// An enum with one variant, whose name is that of the kind of edit in a pass.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NestedPlan<P> {
    Edit(String, P),
}

impl<P: Update> Update for NestedPlan<P> {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetMapPlan<P> {
    Edit(String, P),
    Remove(String),
}

impl<P: Update> Update for ResetMapPlan<P> {}

type Values<T> = BTreeMap<String, <T as DataType>::View>;

fn fit_value_edit<T: DataType>(
    key: &str,
    plan: &T::Plan,
    view: &Values<T>,
    supply: &mut Supply,
) -> Option<T::Edit> {
    T::fit(plan, view.get(key).unwrap_or(&T::View::default()), supply)
}

/// Judges the value of each key by the edits that count for it. `explain_key` continues "at the key".
fn judge_values<'a, T: DataType>(
    mut edits: BTreeMap<&'a str, Vec<SeenEdit<'a, T::Edit>>>,
    view: &'a Values<T>,
    explain_key: impl Fn(&str) -> String,
) -> Result<(), String> {
    for key in view.keys() {
        edits.entry(key).or_default();
    }

    let empty = T::View::default();
    for (key, of_key) in edits {
        T::judge(&of_key, view.get(key).unwrap_or(&empty))
            .map_err(|objection| format!("at the key {key:?}{}, {objection}", explain_key(key)))?;
    }
    Ok(())
}

impl<T: DataType> DataType for MapOf<T> {
    type Edit = NestedEdit<T::Edit>;
    type View = BTreeMap<String, T::View>;
    type Plan = NestedPlan<T::Plan>;

    fn needs_view(NestedPlan::Edit(_, plan): &Self::Plan) -> bool {
        T::needs_view(plan)
    }

    fn fit(
        NestedPlan::Edit(key, plan): &Self::Plan,
        view: &Self::View,
        supply: &mut Supply,
    ) -> Option<Self::Edit> {
        Some(NestedEdit(key.clone(), fit_value_edit::<T>(key, plan, view, supply)?))
    }

    fn judge(edits: &[SeenEdit<'_, Self::Edit>], view: &Self::View) -> Result<(), String> {
        let mut by_key: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for seen in edits {
            let NestedEdit(key, edit) = seen.edit;
            by_key.entry(key).or_default().push(seen.with_edit(edit));
        }
        judge_values::<T>(by_key, view, |_| String::new())
    }
}

impl<T: DataType> DataType for ResetMapOf<T> {
    type Edit = ResetMapEdit<T::Edit>;
    type View = BTreeMap<String, T::View>;
    type Plan = ResetMapPlan<T::Plan>;

    fn needs_view(plan: &Self::Plan) -> bool {
        match plan {
            ResetMapPlan::Edit(_, plan) => T::needs_view(plan),
            ResetMapPlan::Remove(_) => true,
        }
    }

    fn fit(plan: &Self::Plan, view: &Self::View, supply: &mut Supply) -> Option<Self::Edit> {
        supply.forbids_repeats = true;
        Some(match plan {
            ResetMapPlan::Edit(key, plan) => {
                ResetMapEdit::Edit(key.clone(), fit_value_edit::<T>(key, plan, view, supply)?)
            }
            ResetMapPlan::Remove(key) => ResetMapEdit::Remove(pick_key(view.keys(), key)?.clone()),
        })
    }

    fn judge(edits: &[SeenEdit<'_, Self::Edit>], view: &Self::View) -> Result<(), String> {
        let mut by_key: BTreeMap<&str, Vec<SeenEdit<'_, T::Edit>>> = BTreeMap::new();
        let mut undone = Vec::new();
        for seen in edits {
            match seen.edit {
                ResetMapEdit::Edit(key, edit) => by_key.entry(key).or_default().push(seen.with_edit(edit)),
                ResetMapEdit::Remove(key) => {
                    let of_key = by_key.entry(key).or_default();
                    let removed =
                        of_key.extract_if(.., |earlier| seen.has_seen(&earlier.with_edit(seen.edit)));
                    undone.extend(removed.map(|earlier| (key, seen, earlier)));
                }
            }
        }

        judge_values::<T>(by_key, view, |key| {
            let of_key = undone.iter().filter(|(removed_key, ..)| *removed_key == key);
            let pairs: Vec<_> = of_key.map(|(_, removal, edit)| format!("{removal} undoes {edit}")).collect();
            if pairs.is_empty() { String::new() } else { format!(", where {}", pairs.join(" and ")) }
        })
    }
}

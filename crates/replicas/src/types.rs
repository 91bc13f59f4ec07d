//! Ready-made types for [`Replicas::of`](super::Replicas::of). Each brings its edits and its rule.
//!
//! | type | edit | view |
//! |---|---|---|
//! | [`Text`] | [`TextEdit`] | `String` |
//! | [`List`] | [`ListEdit`] | `Vec<i64>` |
//! | [`LastWriterMap`] | [`MapEdit`] | `BTreeMap<String, i64>` |
//! | [`MultiValueMap`] | [`MapEdit`] | `BTreeMap<String, BTreeSet<i64>>` |
//! | [`AddWinsSet`] | [`SetEdit`] | `BTreeSet<i64>` |
//! | [`Counter`] | [`CounterEdit`] | `i64` |
//! | [`MapOf`] another type | [`NestedEdit`] | `BTreeMap<String, _>` |
//! | [`ResetMapOf`] another type | [`ResetMapEdit`] | `BTreeMap<String, _>` |
//!
//! Every edit is valid at its replica: a position exists, and only what the view has is removed. No character
//! or value is inserted twice in a run, so a report can name the edit that is lost.
//!
//! # Limits
//!
//! - These types miss a bug that needs equal characters, values or amounts, as in a library that computes the
//!   difference of two texts. Only a `LastWriterMap` outside a `ResetMapOf` also puts a key's present value.
//! - Keys are `"a"`, `"b"` and so on, and the elements of a set begin with 0. Most runs have only a few.
//! - Values are between 1 and 20,000, and a later one may be smaller.
//! - Each character is a whole grapheme. A run has at most 62 ASCII characters.
//! - An edit of a text or list inserts and deletes up to three elements, and rarely 40.
//! - The view is read before each edit of a text or list, and before each removal. That hides a bug which any
//!   read repairs.
//! - For speed, a text or list is compared with the whole result of only the last edit of each replica. Of
//!   the earlier edits, the neighbours of the inserted elements count.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use super::subject::cast;
use super::{SeenEdit, Update};

mod counter;
mod keys;
mod list_order;
mod nested;
mod sequences;
mod supply;

pub use counter::{Counter, CounterEdit};
pub use keys::{AddWinsSet, LastWriterMap, MapEdit, MultiValueMap, SetEdit};
pub use nested::{MapOf, NestedEdit, ResetMapEdit, ResetMapOf};
pub use sequences::{List, ListEdit, Text, TextEdit};
pub(super) use supply::Supply;

/// One of the ready-made types of this module. It cannot be implemented elsewhere.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not one of the ready-made types in `rumormill::replicas::types`",
    label = "write a type such as `types::Text` or `types::MapOf(types::Counter)`",
    note = "for edits of your own, begin with `Replicas::new`, and add a `.rule`"
)]
pub trait DataType: 'static {
    /// What the test asks a replica to do.
    type Edit: Clone + Debug + Send + Sync + 'static;
    /// What a replica shows.
    type View: Debug + Default + PartialEq + 'static;

    /// An edit as it is drawn, shrunk and saved, which fits any view. Saved failures depend on its JSON.
    #[doc(hidden)]
    type Plan: Update;

    /// Returns whether `fit` looks at the view. If not, the replica is not read.
    #[doc(hidden)]
    fn needs_view(plan: &Self::Plan) -> bool;

    /// Returns the edit that a plan means at a view, unless there is nothing to remove or no new value left.
    #[doc(hidden)]
    fn fit(plan: &Self::Plan, view: &Self::View, supply: &mut Supply) -> Option<Self::Edit>;

    /// The [rule](super::Replicas::rule) of the type.
    #[doc(hidden)]
    fn judge(edits: &[SeenEdit<'_, Self::Edit>], view: &Self::View) -> Result<(), String>;
}

/// The functions of a [`DataType`] that turn plans into edits, without their types.
pub(super) struct Fitting {
    pub(super) needs_view: fn(&dyn Any) -> bool,
    pub(super) fit: fn(&dyn Any, Option<&dyn Any>, &mut Supply) -> Option<FittedEdit>,
}

pub(super) struct FittedEdit {
    pub(super) edit: Box<dyn Any>,
    /// A copy for the row of the step, which the watchdog may print.
    pub(super) copy: Arc<dyn Debug + Send + Sync>,
}

impl Fitting {
    pub(super) fn of<T: DataType>() -> Fitting {
        Fitting {
            needs_view: |plan| T::needs_view(cast(plan)),
            fit: |plan, view, supply| {
                let edit = T::fit(cast(plan), view.map_or(&T::View::default(), cast), supply)?;
                Some(FittedEdit { copy: Arc::new(edit.clone()), edit: Box::new(edit) })
            },
        }
    }
}

/// Returns the names of edits, such as "e1 and e4".
fn join_names<E>(edits: &[SeenEdit<'_, E>], conjunction: &str) -> String {
    let names: Vec<String> = edits.iter().map(SeenEdit::to_string).collect();
    match names.split_last() {
        Some((last, earlier @ [_, ..])) => format!("{} {conjunction} {last}", earlier.join(", ")),
        Some(_) | None => names.concat(),
    }
}

//! The type of a test's edits: how they are drawn, and which kinds there are.
//!
//! Steps keep edits as JSON, because they are saved, and because the user's type need not be `Send`.

use std::any::Any;
use std::mem::discriminant;

use rumormill_node::base::hash::{IndexMap, hash_of};
use rumormill_node::rng::{Key, Stream};
use rumormill_node::workload::random_data::with_key_count;
use serde_json::Value as Json;

use super::Update;
use super::subject::cast;

/// Number of edits from which the kinds and the simple values are learned.
const SAMPLE_SIZE: u64 = 128;

/// A variant of the enum of edits, by the order in which the sample has them. Other types have one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EditKind(usize);

pub(super) struct EditType {
    draw: fn(&mut Stream) -> Box<dyn Any>,
    serialize: fn(&dyn Any) -> serde_json::Result<Json>,
    pub(super) parse: fn(&Json) -> serde_json::Result<Box<dyn Any>>,
    format: fn(&dyn Any) -> String,
    hash: fn(&dyn Any) -> u64,
    hash_variant: fn(&dyn Any) -> u64,
    /// The name of each kind, by the hash of its variant.
    kind_names: IndexMap<u64, String>,
}

impl EditType {
    pub(super) fn of<E: Update>() -> EditType {
        let mut edits = EditType {
            draw: |rng| Box::new(E::draw(rng)),
            serialize: |edit| serde_json::to_value(cast::<E>(edit)),
            parse: |json| Ok(Box::new(E::deserialize(json)?)),
            format: |edit| format!("{:?}", cast::<E>(edit)),
            hash: |edit| hash_of(cast::<E>(edit)),
            hash_variant: |edit| hash_of(&discriminant(cast::<E>(edit))),
            kind_names: IndexMap::default(),
        };
        for edit in edits.draw_sample(8) {
            edits.assert_survives_json(&*edit);
            edits.learn_kind(&*edit);
        }
        edits
    }

    /// Asserts that an edit has the same hash after it is written as JSON and parsed again.
    fn assert_survives_json(&self, edit: &dyn Any) {
        let json = self.to_json(edit);
        assert!(
            (self.parse)(&json).is_ok_and(|parsed| (self.hash)(&*parsed) == (self.hash)(edit)),
            "the edit {} is written as {json}, which is not parsed as the same edit. Avoid fields that serde \
             skips, and an `Option` of an `Option` or of `()`",
            (self.format)(edit)
        );
    }

    /// Adds the variant of an edit to the kinds, under the first word of its `Debug` text.
    fn learn_kind(&mut self, edit: &dyn Any) {
        let to_name =
            || (self.format)(edit).chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
        self.kind_names.entry((self.hash_variant)(edit)).or_insert_with(to_name);
    }

    /// Returns whether the parts of edits are drawn from their types, and so independently of each other.
    /// That shows in the effect of the number of keys, which the user's own `Update::draw` ignores.
    pub(super) fn has_independent_parts(&self) -> bool {
        let to_hashes =
            |key_count| self.draw_sample(key_count).iter().map(|edit| (self.hash)(&**edit)).collect();
        let [few, many]: [Vec<u64>; 2] = [2, 8].map(to_hashes);
        few != many
    }

    /// Returns edits that are the same in each test.
    pub(super) fn draw_sample(&self, key_count: u32) -> Vec<Box<dyn Any>> {
        let mut rng = Key::new(8, "edits").stream();
        (0..SAMPLE_SIZE).map(|_| self.draw(key_count, &mut rng)).collect()
    }

    pub(super) fn draw(&self, key_count: u32, rng: &mut Stream) -> Box<dyn Any> {
        with_key_count(key_count, || (self.draw)(rng))
    }

    pub(super) fn to_json(&self, edit: &dyn Any) -> Json {
        (self.serialize)(edit).unwrap_or_else(|error| {
            panic!(
                "the edit {} cannot be written as JSON ({error}); use other types in it",
                (self.format)(edit)
            )
        })
    }

    /// Returns an edit as `{:?}` prints it.
    pub(super) fn describe(&self, json: &Json) -> String {
        (self.parse)(json).map_or_else(|_| json.to_string(), |edit| (self.format)(&*edit))
    }

    /// Returns the kind of an edit. Variants that are too rare for the sample share one, which is not listed.
    pub(super) fn find_kind(&self, edit: &dyn Any) -> EditKind {
        EditKind(self.kind_names.get_index_of(&(self.hash_variant)(edit)).unwrap_or(usize::MAX))
    }

    /// Returns the kinds with their names.
    pub(super) fn list_kinds(&self) -> impl Iterator<Item = (EditKind, &str)> {
        self.kind_names.values().enumerate().map(|(index, name)| (EditKind(index), name.as_str()))
    }
}

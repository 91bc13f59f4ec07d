//! A list that usually holds one item, which is stored inline without an allocation.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Items in order. It compares, hashes, prints and serializes like a plain list.
#[derive(Clone)]
pub struct InlineList<T>(ListStorage<T>);

#[derive(Clone)]
enum ListStorage<T> {
    One(T),
    Many(Vec<T>),
}

impl<T> InlineList<T> {
    /// Returns a list of one item.
    pub const fn one(item: T) -> InlineList<T> {
        InlineList(ListStorage::One(item))
    }
}

impl<T> Deref for InlineList<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        match &self.0 {
            ListStorage::One(item) => std::slice::from_ref(item),
            ListStorage::Many(items) => items,
        }
    }
}

impl<T> From<Vec<T>> for InlineList<T> {
    fn from(items: Vec<T>) -> InlineList<T> {
        InlineList(ListStorage::Many(items))
    }
}

impl<T> FromIterator<T> for InlineList<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> InlineList<T> {
        let mut items = items.into_iter();
        match (items.next(), items.next()) {
            (Some(first), None) => InlineList::one(first),
            (first, second) => {
                InlineList(ListStorage::Many(first.into_iter().chain(second).chain(items).collect()))
            }
        }
    }
}

impl<T> IntoIterator for InlineList<T> {
    type Item = T;
    type IntoIter = std::iter::Chain<std::option::IntoIter<T>, std::vec::IntoIter<T>>;

    fn into_iter(self) -> Self::IntoIter {
        let (one, many) = match self.0 {
            ListStorage::One(item) => (Some(item), Vec::new()),
            ListStorage::Many(items) => (None, items),
        };
        one.into_iter().chain(many)
    }
}

impl<T: fmt::Debug> fmt::Debug for InlineList<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl<T: PartialEq> PartialEq for InlineList<T> {
    fn eq(&self, other: &InlineList<T>) -> bool {
        **self == **other
    }
}

impl<T: Eq> Eq for InlineList<T> {}

impl<T: Hash> Hash for InlineList<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

impl<T: Serialize> Serialize for InlineList<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (**self).serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for InlineList<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<InlineList<T>, D::Error> {
        Vec::deserialize(deserializer).map(InlineList::from)
    }
}

#[cfg(test)]
mod tests {
    use rumormill_node::base::hash::hash_of;

    use super::*;

    #[test]
    fn compares_hashes_prints_and_serializes_like_a_vec() {
        for length in 0..4_u64 {
            let plain: Vec<u64> = (0..length).collect();
            let list: InlineList<u64> = plain.iter().copied().collect();
            assert_eq!(list, InlineList::from(plain.clone()));
            assert_eq!(hash_of(&list), hash_of(&plain));
            assert_eq!(format!("{list:?}"), format!("{plain:?}"));

            let json = serde_json::to_string(&list).unwrap();
            assert_eq!(json, serde_json::to_string(&plain).unwrap());
            assert_eq!(serde_json::from_str::<InlineList<u64>>(&json).unwrap(), list);
            assert!(list.into_iter().eq(plain));
        }
    }
}

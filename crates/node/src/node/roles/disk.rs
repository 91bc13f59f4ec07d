//! The durable state of a node with a role.
//!
//! As JSON it is one flat object with a key for each role. A role with [`Durability::FilesOnSync`] has a key
//! such as "replica/log" for each of its files instead, so that a crash tears them as it would without roles.

use std::fmt;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::value::{RawValue, to_raw_value};

use super::list::RoleList;
use crate::base::hash::IndexMap;
use crate::node::{Durability, Node};

pub(super) type Files = IndexMap<String, Box<RawValue>>;

/// The durable state of each role. All but that of the node's own role keep their defaults.
///
/// Its traits are not derived, because the derives would require them of the nodes.
pub struct RoleDisks<A: Node, B: Node> {
    pub(super) first: A::Durable,
    pub(super) rest: B::Durable,
}

impl<A: RoleList, B: RoleList> RoleDisks<A, B> {
    pub(super) fn of_first(first: A::Durable) -> Self {
        RoleDisks { first, rest: B::Durable::default() }
    }

    pub(super) fn of_rest(rest: B::Durable) -> Self {
        RoleDisks { first: A::Durable::default(), rest }
    }

    pub(super) fn write(&self, files: &mut Files) -> serde_json::Result<()> {
        A::write_files(&self.first, files)?;
        B::write_files(&self.rest, files)
    }

    pub(super) fn take(files: &mut Files) -> serde_json::Result<Self> {
        Ok(RoleDisks { first: A::take_files(files)?, rest: B::take_files(files)? })
    }
}

/// Adds the durable state of a role to `files`.
///
/// With `FilesOnSync`, each field of an object becomes a file such as "replica/log", and a state that is not
/// an object becomes "replica.file". Otherwise the whole state is the file "replica".
pub(super) fn write_role(
    role: &str,
    durability: Durability,
    state: Box<RawValue>,
    files: &mut Files,
) -> serde_json::Result<()> {
    if durability != Durability::FilesOnSync {
        // If a file is a list, a crash may keep only some of its new elements. A nested list is kept whole,
        // so the state is wrapped in a list of one element.
        files.insert(role.to_owned(), to_raw_value(&[state])?);
    } else if let Ok(fields) = serde_json::from_str::<Files>(state.get()) {
        files.extend(fields.into_iter().map(|(name, file)| (format!("{role}/{name}"), file)));
    } else {
        files.insert(format!("{role}.file"), state);
    }
    Ok(())
}

/// Removes what [`write_role`] has added, and returns the state.
/// Tries its three forms in turn: the file "replica", the file "replica.file", and files such as
/// "replica/log". If the role has no file, the state is an empty object.
pub(super) fn take_role(role: &str, files: &mut Files) -> serde_json::Result<Box<RawValue>> {
    if let Some(list) = files.shift_remove(role) {
        let [state]: [Box<RawValue>; 1] = serde_json::from_str(list.get())?;
        return Ok(state);
    }
    if let Some(state) = files.shift_remove(&format!("{role}.file")) {
        return Ok(state);
    }

    let prefix = format!("{role}/");
    let mut fields = Files::default();
    for (name, file) in files.extract_if(.., |name, _| name.starts_with(&prefix)) {
        fields.insert(name[prefix.len()..].to_owned(), file);
    }
    to_raw_value(&fields)
}

impl<A: RoleList, B: RoleList> Serialize for RoleDisks<A, B> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut files = Files::default();
        self.write(&mut files).map_err(ser::Error::custom)?;
        files.serialize(serializer)
    }
}

impl<'de, A: RoleList, B: RoleList> Deserialize<'de> for RoleDisks<A, B> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut files = Files::deserialize(deserializer)?;
        let disks = Self::take(&mut files).map_err(de::Error::custom)?;
        match files.first() {
            Some((name, _)) => {
                Err(de::Error::custom(format!("{name:?} belongs to no role of this protocol")))
            }
            None => Ok(disks),
        }
    }
}

impl<A: Node, B: Node> Default for RoleDisks<A, B> {
    fn default() -> Self {
        RoleDisks { first: A::Durable::default(), rest: B::Durable::default() }
    }
}

impl<A: Node, B: Node> Clone for RoleDisks<A, B> {
    fn clone(&self) -> Self {
        RoleDisks { first: self.first.clone(), rest: self.rest.clone() }
    }
}

impl<A: Node, B: Node> Hash for RoleDisks<A, B> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.first, &self.rest).hash(state);
    }
}

impl<A: Node, B: Node> fmt::Debug for RoleDisks<A, B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (&self.first, &self.rest).fmt(f)
    }
}

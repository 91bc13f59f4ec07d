//! What a test hands to its runs within their settings. Settings must be data, so these types count as empty:
//! no hash and no file has their contents.

use std::cell::OnceCell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::rc::Rc;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A value that all runs share. The subject sets it after it has read the settings.
pub struct Link<T: ?Sized>(pub Option<Arc<T>>);

impl<T: ?Sized> Link<T> {
    pub fn to_arc(&self) -> Arc<T> {
        Arc::clone(self.0.as_ref().expect(SET_BY_SUBJECT))
    }
}

const SET_BY_SUBJECT: &str = "only the subject of a test runs its scenarios";

impl<T: ?Sized> Deref for Link<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.as_ref().expect(SET_BY_SUBJECT)
    }
}

impl<T: ?Sized> Default for Link<T> {
    fn default() -> Link<T> {
        Link(None)
    }
}

impl<T: ?Sized> Clone for Link<T> {
    fn clone(&self) -> Link<T> {
        Link(self.0.clone())
    }
}

/// The place at which the nodes of one run keep what they share.
/// A clone of a slot is empty, so each run, which clones the settings, begins with an empty one.
pub struct RunSlot<T: ?Sized>(pub OnceCell<Rc<T>>);

impl<T: ?Sized> Default for RunSlot<T> {
    fn default() -> RunSlot<T> {
        RunSlot(OnceCell::new())
    }
}

impl<T: ?Sized> Clone for RunSlot<T> {
    fn clone(&self) -> RunSlot<T> {
        RunSlot::default()
    }
}

/// Implements the rest of `Data` as for `()`.
macro_rules! count_as_empty {
    ($name:ident) => {
        impl<T: ?Sized> Hash for $name<T> {
            fn hash<H: Hasher>(&self, _: &mut H) {}
        }

        impl<T: ?Sized> fmt::Debug for $name<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(stringify!($name))
            }
        }

        impl<T: ?Sized> Serialize for $name<T> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_unit()
            }
        }

        impl<'de, T: ?Sized> Deserialize<'de> for $name<T> {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                <()>::deserialize(deserializer).map(|()| Self::default())
            }
        }
    };
}

count_as_empty!(Link);
count_as_empty!(RunSlot);

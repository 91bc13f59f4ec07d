//! Convergence: clients update replicas, such as those of a CRDT, and in the end all must have the same
//! state.

use std::fmt;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::random_data;
use crate::base::rng::Stream;
use crate::node::{Data, Interface};

/// The workload `convergence`, with updates of type `U` and states of type `S`.
///
/// States are compared with `==`. So `S` is what a client sees, such as a `String` or a `BTreeSet`, without
/// what may differ between correct replicas, such as their ids or the order in which updates arrived.
#[non_exhaustive]
pub struct Convergence<U, S>(PhantomData<fn() -> (U, S)>);

impl<U, S> fmt::Debug for Convergence<U, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Convergence")
    }
}

/// A change that a client asks a replica to make. `impl Update for Edit {}` is enough for most types.
pub trait Update: Data {
    /// Draws a random update.
    /// It does not know the state, so a replica must accept any update, such as a position beyond the end.
    ///
    /// By default all variants are equally likely, and values are small, so that updates often conflict:
    /// numbers from 0 to 7, or from -4 to 3 if they have a sign; one letter from `a` to `h` for a `char` or a
    /// `String`; up to 3 elements in a collection.
    ///
    /// A property test has runs with these small values, and runs with up to 4,096 different numbers and
    /// strings. `"load_ranges": { "key_count": [8, 8] }` keeps it to the small ones, and `[8, 4096]` gives a
    /// hunt the large ones, too. An implementation of this method is not affected.
    ///
    /// # Panics
    /// By default, if the type accepts no such values, or has `#[serde(tag)]`, `#[serde(untagged)]` or
    /// `#[serde(flatten)]`.
    fn draw(rng: &mut Stream) -> Self {
        random_data::draw(rng).unwrap_or_else(|error| {
            let name = std::any::type_name::<Self>();
            panic!("cannot draw a random `{name}` from its type ({error}); implement `Update::draw` for it")
        })
    }
}

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request<U> {
    /// Applies an update.
    Update {
        /// The update.
        update: U,
    },
    /// Asks for the state of the replica.
    Read,
}

/// The response of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response<S> {
    /// The replica has applied the update.
    UpdateOk,
    /// The answer to a read.
    ReadOk {
        /// The state of the replica.
        state: S,
    },
}

impl<U: Update, S: Data + Eq> Interface for Convergence<U, S> {
    type Request = Request<U>;
    type Response = Response<S>;
    type Event = ();
}

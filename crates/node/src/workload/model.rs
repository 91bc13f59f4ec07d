//! A model of your own: a sequential specification, which the cluster must follow as if it were a single
//! machine.

use std::fmt;
use std::hash::Hash;
use std::marker::PhantomData;

use crate::base::rng::Stream;
use crate::base::value::Value;
use crate::node::{Data, Interface};

/// The state of a service on a single machine without faults. `Default` is the state before the first
/// request.
pub trait Model: Clone + fmt::Debug + Default + Eq + Hash + 'static {
    /// Name of the workload in scenario files and on the command line.
    const NAME: &'static str = "model";

    /// A request of a client: an enum whose variants have named fields or none.
    type Request: Data;
    /// A response, as such an enum. A refusal that depends on the state, such as "insufficient funds", is a
    /// response, too.
    type Response: Data + PartialEq;

    /// Executes a request. It must be deterministic, and accept any request in any state, because the judge
    /// tries many orders.
    fn apply(&mut self, request: &Self::Request) -> Self::Response;

    /// Draws a random request. Only the workload [`Linearizable`] needs this, and the steps of a test do not.
    ///
    /// # Panics
    /// By default.
    fn draw(_rng: &mut Stream) -> Self::Request {
        panic!("the workload `Linearizable` draws the requests of its model; implement `Model::draw`")
    }

    /// Returns whether a request never changes the state. That makes the search smaller, and lets clients
    /// read again after the faults.
    fn is_read(_request: &Self::Request) -> bool {
        false
    }

    /// Returns the part of the state that a request uses, if requests with different keys never affect each
    /// other.
    ///
    /// If all requests of a run have a key, each key is judged alone, which is much faster.
    fn key(_request: &Self::Request) -> Option<Value> {
        None
    }
}

/// The workload that sends the requests of the model `M`, and checks that the responses are linearizable.
#[non_exhaustive]
pub struct Linearizable<M>(PhantomData<fn() -> M>);

impl<M> fmt::Debug for Linearizable<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Linearizable")
    }
}

impl<M: Model> Interface for Linearizable<M> {
    type Request = M::Request;
    type Response = M::Response;
    type Event = ();
}

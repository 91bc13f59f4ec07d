//! The planted bugs, and the load: reads and writes of one register, in equal shares, with unique values.

use rumormill::{rng::Stream, workload::model::Model};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Bugs {
    pub no_write_back: bool,
    pub early_ack: bool,
    pub unsynced_tag: bool,
    /// A query shows a version that its writer is still syncing. Handlers with blocking syncs cannot do that.
    pub unsynced_query: bool,
}

#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Version {
    pub tag: (u64, u32),
    pub value: u64,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Request {
    /// A write, or a read if there is no value.
    Access { written: Option<u64> },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Response {
    Done { value: u64 },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Register(u64);

impl Model for Register {
    const NAME: &'static str = "register";
    type Request = Request;
    type Response = Response;

    fn apply(&mut self, Request::Access { written }: &Request) -> Response {
        self.0 = written.unwrap_or(self.0);
        Response::Done { value: self.0 }
    }

    fn draw(rng: &mut Stream) -> Request {
        Request::Access { written: (rng.below(2) == 0).then(|| rng.below(1 << 40)) }
    }

    fn is_read(Request::Access { written }: &Request) -> bool {
        written.is_none()
    }
}

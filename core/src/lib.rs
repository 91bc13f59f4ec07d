//! The simulator of rumormill with its nodes, workloads and judges. It runs a whole cluster in one process,
//! on a virtual clock, and the same seed gives the same run.
//!
//! This is the package `rumormill` without its commands, so it is built sooner. The tests of a crate from
//! `rumormill new --crate` depend on it under the name `rumormill`, and so do the examples on these pages:
//!
//! ```toml
//! [dev-dependencies]
//! rumormill = { package = "rumormill-core", path = "../rumormill/core", features = ["proptest"] }
//! ```
//!
//! Only the paths that `rumormill` also has are stable. Other items are public whenever `rumormill` needs
//! them.
//!
//! # Example
//!
//! Each of these nodes sends its whole set to its peers, ten times a second. The test first controls a
//! cluster by hand, and then lets a scenario draw the requests and the faults:
//!
//! ```
//! # use rumormill_core as rumormill;
//! use rumormill::cluster::{Cluster, ms, secs};
//! use rumormill::prelude::*;
//! use rumormill::run::assert_seeds_pass;
//! use rumormill::workload::g_set::{GSet, Request, Response};
//!
//! #[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
//! enum Message {
//!     Merge { elements: Vec<Value> },
//! }
//!
//! struct Replica {
//!     set: ValueSet,
//! }
//!
//! impl Node for Replica {
//!     type Workload = GSet;
//!     type Config = ();
//!     type Message = Message;
//!     type Timer = ();
//!     type Durable = ValueSet;
//!
//!     fn start(_: &(), set: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
//!         ctx.set_timer((), ms(100));
//!         Replica { set }
//!     }
//!
//!     fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
//!         match request {
//!             Request::Add { element } => {
//!                 self.set.insert(element);
//!                 ctx.reply(call, Response::AddOk);
//!             }
//!             Request::Read => ctx.reply(call, Response::ReadOk { value: self.set.list() }),
//!         }
//!     }
//!
//!     fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Self>) {
//!         let Message::Merge { elements } = message;
//!         for element in elements {
//!             self.set.insert(element);
//!         }
//!     }
//!
//!     fn on_timer(&mut self, _: (), ctx: &mut Context<'_, Self>) {
//!         for peer in ctx.peers() {
//!             ctx.send(peer, Message::Merge { elements: self.set.iter().cloned().collect() });
//!         }
//!         ctx.set_timer((), ms(100));
//!     }
//!
//!     fn durable(&self) -> &ValueSet {
//!         &self.set
//!     }
//! }
//!
//! let mut cluster = Cluster::<Replica>::new(3).seed(7).latency(ms(20)).start();
//! cluster.partition([&[0][..], &[1, 2]]);
//! cluster.call(0, Request::Add { element: 42.into() }).unwrap();
//! cluster.run_for(secs(1));
//! assert!(cluster.node(2).set.is_empty());
//! cluster.heal();
//! cluster.run_until(secs(1), |cluster| cluster.nodes().all(|node| node.set.len() == 1)).unwrap();
//!
//! let scenario = r#"{
//!   "name": "storm", "nodes": 3, "protocol": { "replica": {} },
//!   "workload": { "g-set": { "rate": 10.0, "time_limit": "2s" } },
//!   "nemesis": { "kinds": ["partition", "crash"], "interval": "500ms" }
//! }"#;
//! assert_seeds_pass::<Replica>(scenario, 0..3);
//! ```
//!
//! # Where to look
//!
//! | you want to | look at |
//! |---|---|
//! | write a node | [`node`] has the trait and its rules, and the [`prelude`] has the usual imports |
//! | see the requests of clients and the judges of their results | [`workload`] |
//! | test a single node | [`solo`] |
//! | control a cluster in a test, step by step | [`cluster`] |
//! | run scenarios in your tests | [`run::assert_seeds_pass`], [`scenario`] |
//! | test random storms, and shrink one that fails | `strategy` (feature `proptest`) |
//! | check that a node tolerates every combination of two faults | [`explore`] |
//! | test a library that you use | [`library`] |

#[doc(hidden)]
pub mod base;
#[cfg(feature = "epidemic")]
#[doc(hidden)]
pub mod epidemic;
#[doc(hidden)]
pub mod internal;
pub mod node;
pub mod protocol;
pub mod run;
pub mod scenario;
#[doc(hidden)]
pub mod sim;
#[doc(hidden)]
pub mod watch;
pub mod workload;

#[doc(inline)]
pub use base::byte_size::ByteSize;
#[doc(inline)]
pub use base::figure;
#[doc(inline)]
pub use base::id::{Members, NodeId};
pub use base::time;
pub use base::value::{Value, ValueSet};
#[doc(hidden)]
pub use base::{hash, id, ratio, rng, text, topology, value};
pub use node::library;
pub use node::solo;
#[doc(hidden)]
pub use node::{service, stdio, wire};
pub use rand;
pub use rumormill_node::{data_folder, driver, fs};
#[doc(hidden)]
pub use rumormill_node::{former_name, identifiers};
#[cfg(any(test, feature = "proptest"))]
pub use run::strategy;
pub use run::{cluster, explore};
#[doc(hidden)]
pub use run::{shrink, why};

/// The names that most nodes, workloads and judges need: `use rumormill::prelude::*`.
///
/// Each workload has its own `Request`, `Response` and `Event`, so import those from its module in
/// [`workload`]. Later versions may add names. Your own items and explicit imports take precedence over them.
pub mod prelude {
    #[doc(no_inline)]
    pub use crate::{
        Members, NodeId, Value, ValueSet,
        library::{Opaque, Portable},
        node::{
            Ambient, Call, Context, Durability, ErrorCode, Files, Interface, Invariants, Node, Role, Roles,
            View,
        },
        ratio::Chance,
        rng::{Key, Stream},
        time::{Span, Time},
        workload::load::Load,
        workload::{
            Citation, EntryOf, Figure, Judged, Metric, Operation, Outcome, Phase, Problem, ReadOrWrite,
            RunContext, Workload,
        },
    };
}

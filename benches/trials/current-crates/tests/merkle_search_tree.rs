//! merkle-search-tree 0.8.0 promises that a tree does not depend on the order of its insertions, and that
//! replicas can compare their root hashes to learn whether they are consistent. So replicas with the same
//! keys must have the same root hash.
//!
//! The program `merkle_search_tree_stale_hash` repeats the defect that this test finds.

use std::collections::BTreeSet;

use merkle_search_tree::MerkleSearchTree;
use rumormill::prelude::*;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};

/// Many short runs with many keys, because only a few keys reach the upper levels of a tree, and a later
/// insertion can repair a wrong hash.
const SCENARIO: &str = r#"{
    "name": "merkle-search-tree", "nodes": 3, "protocol": { "replica": {} },
    "network": { "latency": { "exponential": { "mean": "20ms" } } },
    "workload": { "convergence": { "time_limit": "1s" } }, "settle": "2s",
    "load_ranges": { "key_count": [4096, 4096] },
    "nemesis": { "kinds": ["partition", "crash", "pause", "flaky", "slow"] }
}"#;

const GOSSIP_INTERVAL: Span = Span::from_millis(500);

#[test]
fn defect_equal_sets_have_equal_root_hashes() {
    storms::<Replica>(SCENARIO).assert_pass_within(Budget::Cases(2000));
}

type Keys = BTreeSet<String>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { key: String },
}

impl Update for Edit {}

#[derive(Clone, Debug, Hash, PartialEq, Eq, Serialize, Deserialize)]
struct State {
    keys: Keys,
    root_hash: String,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Compare { root_hash: String },
    Merge { keys: Keys },
}

/// A replica of a set that only grows. It sends its keys to each peer that has another root hash.
struct Replica {
    keys: Keys,
    tree: MerkleSearchTree<String, ()>,
}

impl Replica {
    fn insert(&mut self, keys: impl IntoIterator<Item = String>) {
        for key in keys {
            if self.keys.insert(key.clone()) {
                self.tree.upsert(key, &());
            }
        }
    }

    fn compute_root_hash(&mut self) -> String {
        format!("{:032x}", u128::from_be_bytes(*self.tree.root_hash().as_bytes()))
    }
}

impl Node for Replica {
    type Workload = Convergence<Edit, State>;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = Keys;

    fn start(_: &(), keys: Keys, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), GOSSIP_INTERVAL);
        let mut replica = Replica { keys: Keys::new(), tree: MerkleSearchTree::default() };
        replica.insert(keys);
        replica
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Update { update: Edit::Insert { key } } => {
                self.insert([key]);
                ctx.reply(call, Response::UpdateOk);
            }
            Request::Read => {
                let state = State { keys: self.keys.clone(), root_hash: self.compute_root_hash() };
                ctx.reply(call, Response::ReadOk { state });
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Compare { root_hash } => {
                if root_hash != self.compute_root_hash() {
                    ctx.send(from, Message::Merge { keys: self.keys.clone() });
                }
            }
            Message::Merge { keys } => self.insert(keys),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let root_hash = self.compute_root_hash();
        for peer in ctx.peers() {
            ctx.send(peer, Message::Compare { root_hash: root_hash.clone() });
        }
        ctx.set_timer((), GOSSIP_INTERVAL);
    }

    fn durable(&self) -> &Keys {
        &self.keys
    }
}

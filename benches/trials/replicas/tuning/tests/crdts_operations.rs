//! crdts 7.3.2: replicas of a `Map` of `Orswot`s differ, although each actor's operations arrive in order.

use std::collections::{BTreeMap, BTreeSet};

use crdts::{CmRDT, Map, Orswot};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Add { key: u8, member: u8 },
    RemoveMember { key: u8, member: u8 },
    RemoveKey { key: u8 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("crdts-operations", create, edit, view)
        .updates(Order::PerSender, |replica, op| replica.sets.apply(op.clone()))
        .assert_pass_within(Budget::Seconds(5));
}

// The library's calls.

type Sets = Map<u8, Orswot<u8, u32>, u32>;

struct Replica {
    actor: u32,
    sets: Sets,
}

fn create(id: NodeId) -> Replica {
    Replica { actor: id.0, sets: Sets::new() }
}

fn edit(Replica { actor, sets }: &mut Replica, edit: &Edit) -> <Sets as CmRDT>::Op {
    let op = match *edit {
        Edit::Add { key, member } => {
            sets.update(key, sets.get(&key).derive_add_ctx(*actor), |set, ctx| set.add(member, ctx))
        }
        Edit::RemoveMember { key, member } => {
            sets.update(key, sets.get(&key).derive_add_ctx(*actor), |set, _| {
                set.rm(member, set.contains(&member).derive_rm_ctx())
            })
        }
        Edit::RemoveKey { key } => sets.rm(key, sets.get(&key).derive_rm_ctx()),
    };
    sets.apply(op.clone());
    op
}

fn view(replica: &mut Replica) -> BTreeMap<u8, BTreeSet<u8>> {
    replica.sets.iter().map(|entry| (*entry.val.0, entry.val.1.read().val.into_iter().collect())).collect()
}

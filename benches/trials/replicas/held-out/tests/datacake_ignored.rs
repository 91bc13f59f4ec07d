//! datacake-crdt 0.1.1: "Tweak handling of inserts to prevent ignored updates".
//!
//! The tests leave out `merge`, which has another bug.

use datacake_crdt::{HLCTimestamp, OrSWotSet};
use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { key: u64 },
    Delete { key: u64 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("datacake-ignored", create, edit, view)
        .updates(Order::Any, receive)
        .duplicates()
        .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let edits = prop_oneof![
        (0..8u64).prop_map(|key| Edit::Insert { key }),
        (0..8u64).prop_map(|key| Edit::Delete { key }),
    ];
    let test = PlainTest { create, edit, view, receive, pull: None, reload: None, intention: None };
    test.assert_pass(edits, Order::Any);
}

// The library's calls.

/// The set cannot list its keys, so a view asks for each of these.
const KEYS: u64 = 8;

struct Replica {
    node: u32,
    /// A logical clock, because `HLCTimestamp::send` reads the real one.
    millis: u64,
    set: OrSWotSet,
}

fn create(id: NodeId) -> Replica {
    Replica { node: id.0, millis: 0, set: OrSWotSet::default() }
}

fn edit(replica: &mut Replica, edit: &Edit) -> (Edit, HLCTimestamp) {
    // No two replicas use the same millisecond, because the library has another bug with such ties.
    let millis = (replica.millis / 8 + 1) * 8 + u64::from(replica.node);
    let update = (edit.clone(), HLCTimestamp::new(millis, 0, replica.node));
    receive(replica, &update);
    update
}

fn view(replica: &mut Replica) -> Vec<u64> {
    (0..KEYS).filter(|key| replica.set.get(key).is_some()).collect()
}

fn receive(replica: &mut Replica, (edit, time): &(Edit, HLCTimestamp)) {
    replica.millis = replica.millis.max(time.millis());
    match edit {
        Edit::Insert { key } => replica.set.insert(key % KEYS, *time),
        Edit::Delete { key } => replica.set.delete(key % KEYS, *time),
    };
}

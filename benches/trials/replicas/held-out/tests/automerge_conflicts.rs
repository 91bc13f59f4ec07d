//! automerge 0.4.0: "conflict ordering bug in `doc.get*()`". Fixed in 0.4.1.

use std::collections::BTreeMap;

use automerge::transaction::Transactable;
use automerge::{ActorId, AutoCommit, Change, ROOT, ReadDoc};
use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Put { key: char, value: i64 },
    Delete { key: char },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("automerge-conflicts", create, edit, view)
        .updates(Order::Causal, |replica, update| receive(replica, update))
        .duplicates()
        .pull(pull)
        .reload(reload)
        .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let edits = prop_oneof![
        (proptest::char::range('a', 'h'), -4..4i64).prop_map(|(key, value)| Edit::Put { key, value }),
        proptest::char::range('a', 'h').prop_map(|key| Edit::Delete { key }),
    ];
    let test = PlainTest {
        create,
        edit,
        view,
        receive: |replica, update| receive(replica, update),
        pull: Some(pull),
        reload: Some(reload),
        intention: None,
    };
    test.assert_pass(edits, Order::Causal);
}

// The library's calls.

fn to_actor(id: NodeId) -> ActorId {
    ActorId::from(&id.0.to_be_bytes()[..])
}

fn create(id: NodeId) -> AutoCommit {
    AutoCommit::new().with_actor(to_actor(id))
}

fn edit(doc: &mut AutoCommit, edit: &Edit) -> Vec<Change> {
    let heads = doc.get_heads();
    match *edit {
        Edit::Put { key, value } => doc.put(ROOT, key.to_string(), value).unwrap(),
        Edit::Delete { key } => doc.delete(ROOT, key.to_string()).unwrap(),
    }
    doc.get_changes(&heads).unwrap().into_iter().cloned().collect()
}

/// Returns for each key the winning value, and all conflicting values.
fn view(doc: &mut AutoCommit) -> BTreeMap<String, (i64, Vec<i64>)> {
    let mut view = BTreeMap::new();
    for key in doc.keys(ROOT) {
        let (winner, _) = doc.get(ROOT, &key).unwrap().unwrap();
        let all = doc.get_all(ROOT, &key).unwrap().iter().map(|(value, _)| value.to_i64().unwrap()).collect();
        view.insert(key, (winner.to_i64().unwrap(), all));
    }
    view
}

fn receive(doc: &mut AutoCommit, changes: &[Change]) {
    doc.apply_changes(changes.to_vec()).unwrap();
}

fn pull(to: &mut AutoCommit, from: &mut AutoCommit) {
    to.merge(from).unwrap();
}

fn reload(doc: &mut AutoCommit, id: NodeId) {
    *doc = AutoCommit::load(&doc.save()).unwrap().with_actor(to_actor(id));
}

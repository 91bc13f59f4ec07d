//! automerge 0.9.0: "AutoCommit merge panic after putting value equal to initial value".

use std::collections::BTreeMap;

use automerge::transaction::Transactable;
use automerge::{ActorId, AutoCommit, Change, ROOT, ReadDoc};
use by_title::{PlainTest, Write, is_written, writes};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, types};

#[test]
fn replicas() {
    Replicas::of(
        types::LastWriterMap,
        "automerge_equal_value",
        create,
        |replica, edit| write(replica, edit.key(), edit.value()),
        view,
    )
    .updates(Order::Causal, |replica, update| receive(replica, update))
    .duplicates()
    .pull(pull)
    .reload(reload)
    .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let test = PlainTest {
        create,
        edit: |replica, (key, value): &Write| write(replica, key, *value),
        view,
        receive: |replica, update| receive(replica, update),
        pull: Some(pull),
        reload: Some(reload),
        intention: Some(is_written),
    };
    test.assert_pass(writes(), Order::Causal);
}

// The library's calls.

fn to_actor(id: NodeId) -> ActorId {
    ActorId::from(&id.0.to_be_bytes()[..])
}

fn create(id: NodeId) -> AutoCommit {
    AutoCommit::new().with_actor(to_actor(id))
}

fn write(doc: &mut AutoCommit, key: &str, value: Option<i64>) -> Vec<Change> {
    let heads = doc.get_heads();
    match value {
        Some(value) => doc.put(ROOT, key, value).unwrap(),
        None => doc.delete(ROOT, key).unwrap(),
    }
    doc.get_changes(&heads)
}

fn view(doc: &mut AutoCommit) -> BTreeMap<String, i64> {
    doc.keys(ROOT)
        .map(|key| (key.clone(), doc.get(ROOT, key).unwrap().unwrap().0.to_i64().unwrap()))
        .collect()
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

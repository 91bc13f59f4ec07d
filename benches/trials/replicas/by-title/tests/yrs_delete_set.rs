//! yrs 0.25.0: "delete-set merge bug".

use std::collections::BTreeMap;

use by_title::{PlainTest, Write, is_written, writes};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, types};
use yrs_0_25::updates::decoder::Decode;
use yrs_0_25::{Doc, Map, ReadTxn, Transact, Update};

#[test]
fn replicas() {
    Replicas::of(
        types::LastWriterMap,
        "yrs_delete_set",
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

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

fn write(doc: &mut Doc, key: &str, value: Option<i64>) -> Vec<u8> {
    let map = doc.get_or_insert_map("map");
    let mut txn = doc.transact_mut();
    match value {
        Some(value) => _ = map.insert(&mut txn, key, value.to_string()),
        None => _ = map.remove(&mut txn, key),
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> BTreeMap<String, i64> {
    let map = doc.get_or_insert_map("map");
    let txn = doc.transact();
    map.iter(&txn).map(|(key, value)| (key.to_owned(), value.to_string(&txn).parse().unwrap())).collect()
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact_mut().apply_update(Update::decode_v1(update).unwrap()).unwrap();
}

fn pull(to: &mut Doc, from: &mut Doc) {
    let update = from.transact().encode_state_as_update_v1(&to.transact().state_vector());
    receive(to, &update);
}

fn reload(doc: &mut Doc, id: NodeId) {
    let mut loaded = create(id);
    pull(&mut loaded, doc);
    *doc = loaded;
}

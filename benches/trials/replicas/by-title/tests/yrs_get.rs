//! yrs 0.4.0: "infinite loop in YArray get".

use std::ops::Range;

use by_title::{PlainTest, Splice, list_splices};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, types};
use yrs_0_4::updates::decoder::Decode;
use yrs_0_4::{Doc, Update};

#[test]
fn replicas() {
    Replicas::of(
        types::List,
        "yrs_get",
        create,
        |replica, edit| splice(replica, edit.range(), edit.inserted()),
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
        edit: |replica, edit: &Splice<i64>| {
            let range = edit.range(view(replica).len());
            splice(replica, range, &edit.inserted)
        },
        view,
        receive: |replica, update| receive(replica, update),
        pull: Some(pull),
        reload: Some(reload),
        intention: Some(|before, edit, after| edit.turns(before, after)),
    };
    test.assert_pass(list_splices(), Order::Causal);
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

fn splice(doc: &mut Doc, range: Range<usize>, values: &[i64]) -> Vec<u8> {
    let mut txn = doc.transact();
    let list = txn.get_array("list");
    if !range.is_empty() {
        list.remove_range(&mut txn, range.start as u32, range.len() as u32);
    }
    if !values.is_empty() {
        list.insert_range(&mut txn, range.start as u32, values.iter().map(i64::to_string));
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> Vec<i64> {
    let mut txn = doc.transact();
    let list = txn.get_array("list");
    (0..list.len()).map(|index| list.get(&txn, index).unwrap().to_string(&txn).parse().unwrap()).collect()
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact().apply_update(Update::decode_v1(update));
}

fn pull(to: &mut Doc, from: &mut Doc) {
    let update = from.encode_delta_as_update_v1(&from.transact(), &to.transact().state_vector());
    receive(to, &update);
}

fn reload(doc: &mut Doc, id: NodeId) {
    let mut loaded = create(id);
    pull(&mut loaded, doc);
    *doc = loaded;
}

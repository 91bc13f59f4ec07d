//! yrs 0.26.0: a deletion is lost if it arrives before the insertion. Fixed in 0.27.2.

use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs::updates::decoder::Decode;
use yrs::{Doc, GetString, Text, Transact};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: u32, letter: char },
    Remove { position: u32 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs-early-deletion", create, edit, view)
        .updates(Order::Any, |doc, update| receive(doc, update))
        .assert_pass_within(Budget::Seconds(5));
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

fn edit(doc: &mut Doc, edit: &Edit) -> Vec<u8> {
    let text = doc.get_or_insert_text("text");
    let mut txn = doc.transact_mut();
    let length = text.len(&txn);
    match *edit {
        Edit::Insert { position, letter } => {
            text.insert(&mut txn, position % (length + 1), &letter.to_string())
        }
        Edit::Remove { position } if length > 0 => text.remove_range(&mut txn, position % length, 1),
        Edit::Remove { .. } => {}
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> String {
    doc.get_or_insert_text("text").get_string(&doc.transact())
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact_mut().apply_update(yrs::Update::decode_v1(update).unwrap()).unwrap();
}

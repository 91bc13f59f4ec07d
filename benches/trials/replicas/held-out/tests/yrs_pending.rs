//! yrs 0.18.2: "fix disappearing pending update application". Fixed in 0.18.3.

use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs_0_18::updates::decoder::Decode;
use yrs_0_18::{Doc, GetString, Text, Transact};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: u32, letter: char },
    Remove { position: u32 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs-pending", create, edit, view)
        .updates(Order::Any, |replica, update| receive(replica, update))
        .duplicates()
        .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let edits = prop_oneof![
        (0..8u32, proptest::char::range('a', 'h'))
            .prop_map(|(position, letter)| Edit::Insert { position, letter }),
        (0..8u32).prop_map(|position| Edit::Remove { position }),
    ];
    let test = PlainTest {
        create,
        edit,
        view,
        receive: |replica, update| receive(replica, update),
        pull: None,
        reload: None,
        intention: None,
    };
    test.assert_pass(edits, Order::Any);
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
    doc.transact_mut().apply_update(yrs_0_18::Update::decode_v1(update).unwrap());
}

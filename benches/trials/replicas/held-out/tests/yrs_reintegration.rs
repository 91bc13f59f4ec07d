//! yrs 0.7.1: "partially integrated block being reintegrated with a wrong content". Fixed in 0.8.0.

use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs_0_7::updates::decoder::Decode;
use yrs_0_7::{Doc, StateVector};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: u32, letter: char },
    Remove { position: u32 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs-reintegration", create, edit, view)
        .updates(Order::Causal, |replica, update| receive(replica, update))
        .duplicates()
        .pull(pull)
        .reload(reload)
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
        pull: Some(pull),
        reload: Some(reload),
        intention: None,
    };
    test.assert_pass(edits, Order::Causal);
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

fn edit(doc: &mut Doc, edit: &Edit) -> Vec<u8> {
    let mut txn = doc.transact();
    let text = txn.get_text("text");
    match *edit {
        Edit::Insert { position, letter } => {
            text.insert(&mut txn, position % (text.len() + 1), &letter.to_string())
        }
        Edit::Remove { position } if text.len() > 0 => text.remove_range(&mut txn, position % text.len(), 1),
        Edit::Remove { .. } => {}
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> String {
    doc.transact().get_text("text").to_string()
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact().apply_update(yrs_0_7::Update::decode_v1(update));
}

/// Sends the whole state, so that the receiver already has a part of the update.
fn pull(to: &mut Doc, from: &mut Doc) {
    receive(to, &from.encode_state_as_update_v1(&StateVector::default()));
}

fn reload(doc: &mut Doc, id: NodeId) {
    let mut loaded = create(id);
    pull(&mut loaded, doc);
    *doc = loaded;
}

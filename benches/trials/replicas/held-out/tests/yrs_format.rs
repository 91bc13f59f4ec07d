//! yrs 0.16.0: "fixed lib0 v2 encoding for ContentFormat". Fixed in 0.16.1.

use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs_0_16::types::Attrs;
use yrs_0_16::types::text::YChange;
use yrs_0_16::updates::decoder::Decode;
use yrs_0_16::{Doc, ReadTxn, Text, Transact};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: u32, letter: char },
    Remove { position: u32 },
    Format { position: u32, bold: bool },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs-format", create, edit, view)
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
        (0..8u32, proptest::bool::ANY).prop_map(|(position, bold)| Edit::Format { position, bold }),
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
    let text = doc.get_or_insert_text("text");
    let mut txn = doc.transact_mut();
    let length = text.len(&txn);
    match *edit {
        Edit::Insert { position, letter } => {
            text.insert(&mut txn, position % (length + 1), &letter.to_string())
        }
        Edit::Remove { .. } | Edit::Format { .. } if length == 0 => {}
        Edit::Remove { position } => text.remove_range(&mut txn, position % length, 1),
        Edit::Format { position, bold } => {
            text.format(&mut txn, position % length, 1, Attrs::from([("bold".into(), bold.into())]))
        }
    }
    txn.commit();
    txn.encode_update_v2()
}

/// Returns each letter with its attributes.
fn view(doc: &mut Doc) -> Vec<(char, String)> {
    let text = doc.get_or_insert_text("text");
    let txn = doc.transact();
    let mut letters = Vec::new();
    for chunk in text.diff(&txn, YChange::identity) {
        let attributes = format!("{:?}", chunk.attributes.unwrap_or_default());
        letters.extend(chunk.insert.to_string(&txn).chars().map(|letter| (letter, attributes.clone())));
    }
    letters
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact_mut().apply_update(yrs_0_16::Update::decode_v2(update).unwrap());
}

fn pull(to: &mut Doc, from: &mut Doc) {
    let update = from.transact().encode_state_as_update_v2(&to.transact().state_vector());
    receive(to, &update);
}

fn reload(doc: &mut Doc, id: NodeId) {
    let mut loaded = create(id);
    pull(&mut loaded, doc);
    *doc = loaded;
}

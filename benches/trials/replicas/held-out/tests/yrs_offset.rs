//! yrs 0.12.0: "fixed Update::integrate offset calculation". Fixed in 0.12.1.

use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs_0_12::updates::decoder::Decode;
use yrs_0_12::{Doc, StateVector};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: u32, letter: char },
    Remove { position: u32 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs-offset", create, edit, view)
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
    let letters: Vec<char> = text.to_string().chars().collect();
    let to_offset = |index: usize| letters[..index].iter().map(|letter| letter.len_utf8() as u32).sum();
    match *edit {
        Edit::Insert { position, letter } => {
            // Drawn letters are ASCII, but the bug needs one of several bytes.
            let letter = if letter == 'a' { 'ä' } else { letter };
            text.insert(&mut txn, to_offset(position as usize % (letters.len() + 1)), &letter.to_string());
        }
        Edit::Remove { position } => {
            if let Some(index) = (position as usize).checked_rem(letters.len()) {
                text.remove_range(&mut txn, to_offset(index), letters[index].len_utf8() as u32);
            }
        }
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> String {
    doc.transact().get_text("text").to_string()
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact().apply_update(yrs_0_12::Update::decode_v1(update).unwrap());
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

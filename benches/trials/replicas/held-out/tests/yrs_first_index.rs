//! yrs 0.27.2: "missing right neighbor when inserting at index 0". Fixed in 0.27.3.

use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs_0_27::updates::decoder::Decode;
use yrs_0_27::{Array, Doc, GetString, ReadTxn, Text, Transact, XmlFragment, XmlTextPrelim};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { sequence: u8, position: u32, letter: char },
    Remove { sequence: u8, position: u32 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs-first-index", create, edit, view)
        .updates(Order::Causal, |replica, update| receive(replica, update))
        .duplicates()
        .pull(pull)
        .reload(reload)
        .intention(is_inserted)
        .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let edits = prop_oneof![
        (0..3u8, 0..8u32, proptest::char::range('a', 'h'))
            .prop_map(|(sequence, position, letter)| Edit::Insert { sequence, position, letter }),
        (0..3u8, 0..8u32).prop_map(|(sequence, position)| Edit::Remove { sequence, position }),
    ];
    let test = PlainTest {
        create,
        edit,
        view,
        receive: |replica, update| receive(replica, update),
        pull: Some(pull),
        reload: Some(reload),
        intention: Some(is_inserted),
    };
    test.assert_pass(edits, Order::Causal);
}

fn is_inserted(before: &[String; 3], edit: &Edit, after: &[String; 3]) -> bool {
    let &Edit::Insert { sequence, position, letter } = edit else { return true };
    let [before, after] = [before, after].map(|view| &view[usize::from(sequence % 3)]);
    after.chars().nth(position as usize % (before.len() + 1)) == Some(letter)
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

/// Edits one of three sequences: a text, an array, or the children of an XML fragment.
fn edit(doc: &mut Doc, edit: &Edit) -> Vec<u8> {
    let text = doc.get_or_insert_text("text");
    let array = doc.get_or_insert_array("array");
    let xml = doc.get_or_insert_xml_fragment("xml");
    let mut txn = doc.transact_mut();
    let lengths = [text.len(&txn), array.len(&txn), xml.len(&txn)];

    match *edit {
        Edit::Insert { sequence, position, letter } => {
            let index = position % (lengths[usize::from(sequence % 3)] + 1);
            match sequence % 3 {
                0 => text.insert(&mut txn, index, &letter.to_string()),
                1 => _ = array.insert(&mut txn, index, letter.to_string()),
                _ => _ = xml.insert(&mut txn, index, XmlTextPrelim::new(letter)),
            }
        }
        Edit::Remove { sequence, position } => {
            if let Some(index) = position.checked_rem(lengths[usize::from(sequence % 3)]) {
                match sequence % 3 {
                    0 => text.remove_range(&mut txn, index, 1),
                    1 => array.remove(&mut txn, index),
                    _ => xml.remove_range(&mut txn, index, 1),
                }
            }
        }
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> [String; 3] {
    let text = doc.get_or_insert_text("text");
    let array = doc.get_or_insert_array("array");
    let xml = doc.get_or_insert_xml_fragment("xml");
    let txn = doc.transact();
    let letters = array.iter(&txn).map(|letter| letter.to_string(&txn)).collect();
    [text.get_string(&txn), letters, xml.get_string(&txn)]
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact_mut().apply_update(yrs_0_27::Update::decode_v1(update).unwrap()).unwrap();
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

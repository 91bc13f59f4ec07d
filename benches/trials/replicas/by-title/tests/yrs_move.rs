//! yrs 0.11.1: "YArray's iterator hides elements after calling move_to". No ready-made type has moves.

use by_title::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use yrs_0_11::Doc;
use yrs_0_11::updates::decoder::Decode;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: u32, value: u8 },
    Move { from: u32, to: u32 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("yrs_move", create, edit, view)
        .updates(Order::Causal, |replica, update| receive(replica, update))
        .duplicates()
        .pull(pull)
        .reload(reload)
        .rule(|edits, view| {
            let count = edits.iter().filter(|seen| matches!(seen.edit, Edit::Insert { .. })).count();
            if view.len() == count { Ok(()) } else { Err(format!("the list must have {count} elements")) }
        })
        .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let edits = prop_oneof![
        (0..64u32, 0..100u8).prop_map(|(position, value)| Edit::Insert { position, value }),
        (0..64u32, 0..64u32).prop_map(|(from, to)| Edit::Move { from, to }),
    ];
    let test = PlainTest {
        create,
        edit,
        view,
        receive: |replica, update| receive(replica, update),
        pull: Some(pull),
        reload: Some(reload),
        intention: Some(|before, edit, after| {
            after.len() == before.len() + usize::from(matches!(edit, Edit::Insert { .. }))
        }),
    };
    test.assert_pass(edits, Order::Causal);
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

fn edit(doc: &mut Doc, edit: &Edit) -> Vec<u8> {
    let mut txn = doc.transact();
    let list = txn.get_array("list");
    let length = list.len();
    match *edit {
        Edit::Insert { position, value } => list.insert(&mut txn, position % (length + 1), value.to_string()),
        Edit::Move { .. } if length == 0 => {}
        Edit::Move { from, to } => list.move_to(&mut txn, from % length, to % (length + 1)),
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> Vec<String> {
    doc.transact().get_array("list").iter().map(|value| value.to_string()).collect()
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact().apply_update(yrs_0_11::Update::decode_v1(update).unwrap());
}

fn pull(to: &mut Doc, from: &mut Doc) {
    let update = from.encode_state_as_update_v1(&to.transact().state_vector());
    receive(to, &update);
}

fn reload(doc: &mut Doc, id: NodeId) {
    let mut loaded = create(id);
    pull(&mut loaded, doc);
    *doc = loaded;
}

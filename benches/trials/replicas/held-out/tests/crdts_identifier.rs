//! crdts 6.3.2: "fix: Ord impl for Identifier". Fixed in 6.3.3.

use crdts::list::Op;
use crdts::{CmRDT, List};
use held_out::PlainTest;
use proptest::prelude::{Strategy, prop_oneof};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { position: usize, letter: char },
    Remove { position: usize },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("crdts-identifier", create, edit, view)
        .updates(Order::Causal, receive)
        .duplicates()
        .intention(is_inserted)
        .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let edits = prop_oneof![
        (0..8usize, proptest::char::range('a', 'h'))
            .prop_map(|(position, letter)| Edit::Insert { position, letter }),
        (0..8usize).prop_map(|position| Edit::Remove { position }),
    ];
    let test =
        PlainTest { create, edit, view, receive, pull: None, reload: None, intention: Some(is_inserted) };
    test.assert_pass(edits, Order::Causal);
}

#[expect(clippy::ptr_arg, reason = "the view is a `String`")]
fn is_inserted(before: &String, edit: &Edit, after: &String) -> bool {
    let &Edit::Insert { position, letter } = edit else { return true };
    after.chars().nth(position % (before.len() + 1)) == Some(letter)
}

// The library's calls.

struct Replica {
    actor: u32,
    list: List<char, u32>,
}

fn create(id: NodeId) -> Replica {
    Replica { actor: id.0, list: List::new() }
}

fn edit(replica: &mut Replica, edit: &Edit) -> Option<Op<char, u32>> {
    let length = replica.list.len();
    let op = match *edit {
        Edit::Insert { position, letter } => {
            Some(replica.list.insert_index(position % (length + 1), letter, replica.actor))
        }
        Edit::Remove { position } => replica.list.delete_index(position % length.max(1), replica.actor),
    };
    receive(replica, &op);
    op
}

fn view(replica: &mut Replica) -> String {
    replica.list.read()
}

fn receive(replica: &mut Replica, op: &Option<Op<char, u32>>) {
    if let Some(op) = op {
        replica.list.apply(op.clone());
    }
}

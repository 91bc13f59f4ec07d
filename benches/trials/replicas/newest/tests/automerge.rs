//! automerge promises that changes may arrive in any order, and more than once, and that its protocol of
//! synchronisation ends with equal documents.

use automerge::sync::{State, SyncDoc};
use automerge::transaction::{CommitOptions, Transactable};
use automerge::{ActorId, AutoCommit, AutoSerde, Change, ObjId, ObjType, ROOT, ReadDoc};
use newest::{Action, Edit, Kind, View};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas};

#[test]
fn replicas() {
    Replicas::new("automerge", create, edit, |doc| View::new(AutoSerde::from(&*doc)))
        .updates(Order::Any, |doc, changes| doc.apply_changes(changes.clone()).unwrap())
        .duplicates()
        .exchange_in_rounds(exchange)
        .reload(|doc, id| *doc = AutoCommit::load(&doc.save()).unwrap().with_actor(to_actor(id)))
        .keep_going()
        .assert_pass_within(Budget::Seconds(300));
}

fn to_actor(id: NodeId) -> ActorId {
    ActorId::from(&id.0.to_be_bytes()[..])
}

fn to_type(kind: Kind) -> ObjType {
    match kind {
        Kind::Map => ObjType::Map,
        Kind::List => ObjType::List,
        Kind::Text => ObjType::Text,
    }
}

/// Every replica begins with the same change, so that they share the objects at the root.
fn create(id: NodeId) -> AutoCommit {
    let mut doc = AutoCommit::new().with_actor(to_actor(NodeId(0)));
    for kind in [Kind::Map, Kind::List, Kind::Text] {
        doc.put_object(ROOT, format!("{kind:?}"), to_type(kind)).unwrap();
    }
    doc.commit_with(CommitOptions::default().with_time(0));
    doc.with_actor(to_actor(id))
}

fn edit(doc: &mut AutoCommit, edit: &Edit) -> Vec<Change> {
    let heads = doc.get_heads();
    let (_, root) = doc.get(ROOT, format!("{:?}", edit.root)).unwrap().unwrap();
    let list_children = |object: &ObjId| {
        doc.values(object).filter(|(value, _)| value.is_object()).map(|(_, id)| id).collect()
    };
    let object = edit.find_object(root, list_children);
    let length = doc.length(&object);
    let index = edit.index(length);

    match (doc.object_type(&object).unwrap(), &edit.action) {
        (ObjType::Map, Action::Insert(letters)) => doc.put(&object, edit.key(), letters).unwrap(),
        (ObjType::Map, &Action::InsertObject(kind)) => {
            _ = doc.put_object(&object, edit.key(), to_type(kind)).unwrap()
        }
        (ObjType::Map, Action::Remove(_)) => doc.delete(&object, edit.key()).unwrap(),
        (ObjType::List, Action::Insert(letters)) => doc.insert(&object, index, letters).unwrap(),
        (ObjType::List, &Action::InsertObject(kind)) => {
            _ = doc.insert_object(&object, index, to_type(kind)).unwrap()
        }
        (ObjType::Text, Action::Insert(letters)) => doc.splice_text(&object, index, 0, letters).unwrap(),
        (_, &Action::Remove(count)) => {
            if let Some((index, length)) = edit.range(count, length) {
                for _ in 0..length {
                    doc.delete(&object, index).unwrap();
                }
            }
        }
        _ => {}
    }
    doc.commit_with(CommitOptions::default().with_time(0));
    doc.get_changes(&heads)
}

/// Sends one message in each direction. The protocol has ended when neither side has a message.
fn exchange([mut at_a, mut at_b]: [State; 2], a: &mut AutoCommit, b: &mut AutoCommit) -> Option<[State; 2]> {
    let a_has_sent = send(a, &mut at_a, b, &mut at_b);
    let b_has_sent = send(b, &mut at_b, a, &mut at_a);
    (a_has_sent || b_has_sent).then_some([at_a, at_b])
}

fn send(from: &mut AutoCommit, at_from: &mut State, to: &mut AutoCommit, at_to: &mut State) -> bool {
    let Some(message) = from.sync().generate_sync_message(at_from) else {
        return false;
    };
    to.sync().receive_sync_message(at_to, message).unwrap();
    true
}

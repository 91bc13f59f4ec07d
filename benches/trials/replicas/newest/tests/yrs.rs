//! yrs promises that updates may arrive in any order, and more than once.

use std::collections::BTreeMap;

use newest::{Action, Edit, Kind, View};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas};
use yrs::types::ToJson;
use yrs::updates::decoder::Decode;
use yrs::{Array, ArrayPrelim, Doc, In, Map, MapPrelim, Out, ReadTxn, Text, TextPrelim, Transact, Update};

#[test]
fn replicas() {
    Replicas::new("yrs", create, edit, view)
        .updates(Order::Any, |doc, update| receive(doc, update))
        .duplicates()
        .pull(pull)
        .reload(reload)
        .keep_going()
        .assert_pass_within(Budget::Seconds(300));
}

fn create(id: NodeId) -> Doc {
    let doc = Doc::with_client_id(id.0.into());
    for kind in [Kind::Map, Kind::List, Kind::Text] {
        open_root(&doc, kind);
    }
    doc
}

fn open_root(doc: &Doc, kind: Kind) -> Out {
    match kind {
        Kind::Map => Out::YMap(doc.get_or_insert_map("map")),
        Kind::List => Out::YArray(doc.get_or_insert_array("list")),
        Kind::Text => Out::YText(doc.get_or_insert_text("text")),
    }
}

fn list_children(txn: &impl ReadTxn, object: &Out) -> Vec<Out> {
    let values = match object {
        Out::YMap(map) => map.iter(txn).collect::<BTreeMap<_, _>>().into_values().collect(),
        Out::YArray(list) => list.iter(txn).collect(),
        _ => Vec::new(),
    };
    values.into_iter().filter(|value| !matches!(value, Out::Any(_))).collect()
}

fn edit(doc: &mut Doc, edit: &Edit) -> Vec<u8> {
    let root = open_root(doc, edit.root);
    let mut txn = doc.transact_mut();
    let object = edit.find_object(root, |object| list_children(&txn, object));
    let value = match &edit.action {
        Action::Insert(letters) => In::Any(letters.as_str().into()),
        Action::InsertObject(Kind::Map) => MapPrelim::default().into(),
        Action::InsertObject(Kind::List) => ArrayPrelim::default().into(),
        Action::InsertObject(Kind::Text) | Action::Remove(_) => TextPrelim::new("").into(),
    };

    match (object, &edit.action) {
        (Out::YMap(map), Action::Remove(_)) => _ = map.remove(&mut txn, &edit.key()),
        (Out::YMap(map), _) => _ = map.insert(&mut txn, edit.key(), value),
        (Out::YArray(list), &Action::Remove(count)) => {
            if let Some((index, length)) = edit.range(count, list.len(&txn) as usize) {
                list.remove_range(&mut txn, index as u32, length as u32);
            }
        }
        (Out::YArray(list), _) => {
            let index = edit.index(list.len(&txn) as usize);
            list.insert(&mut txn, index as u32, value);
        }
        (Out::YText(text), &Action::Remove(count)) => {
            if let Some((index, length)) = edit.range(count, text.len(&txn) as usize) {
                text.remove_range(&mut txn, index as u32, length as u32);
            }
        }
        (Out::YText(text), Action::Insert(letters)) => {
            let index = edit.index(text.len(&txn) as usize);
            text.insert(&mut txn, index as u32, letters);
        }
        _ => {}
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> View {
    View::new(doc.to_json(&doc.transact()))
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact_mut().apply_update(Update::decode_v1(update).unwrap()).unwrap();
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

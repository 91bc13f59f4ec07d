//! The ready-made types in yrs, with the events of its observers and with its snapshots.

use std::sync::{Arc, Mutex};

use newest::{Part, apply_parts, to_view};
use rumormill::replicas::types::{self, DataType};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Resume};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use yrs::types::{Change, Delta, EntryChange, ToJson};
use yrs::updates::decoder::Decode;
use yrs::updates::encoder::{Encoder, EncoderV1};
use yrs::{
    Array, ClientID, Doc, GetString, Map, Observable, Options, Out, ReadTxn, Snapshot, Text, Transact,
    TransactionMut, Update,
};

#[test]
fn text() {
    test(types::Text, "text", |txn, edit| splice(txn, "text", edit), |doc| doc["text"].clone());
}

#[test]
fn list() {
    let edit = |txn: &mut TransactionMut, edit: &types::ListEdit| {
        let list = txn.get_array("list").unwrap();
        let start = edit.range().start as u32;
        list.remove_range(txn, start, edit.range().len() as u32);
        if !edit.inserted().is_empty() {
            list.insert_range(txn, start, edit.inserted().to_vec());
        }
    };
    test(types::List, "list", edit, |doc| doc["list"].clone());
}

#[test]
fn map() {
    let edit = |txn: &mut TransactionMut, edit: &types::MapEdit| {
        let map = txn.get_map("map").unwrap();
        match edit.value() {
            Some(value) => _ = map.insert(txn, edit.key(), value),
            None => _ = map.remove(txn, edit.key()),
        }
    };
    test(types::LastWriterMap, "map", edit, |doc| doc["map"].clone());
}

/// Only types at the root are merged if two replicas create them.
#[test]
fn map_of_texts() {
    let edit = |txn: &mut TransactionMut, types::NestedEdit(key, edit): &types::NestedEdit<_>| {
        splice(txn, key, edit)
    };
    build(types::MapOf(types::Text), "texts", edit, |doc| json!({ "a": doc["a"], "b": doc["b"] }))
        .filter(|edit| TEXTS.contains(&edit.0.as_str()))
        .max_key_count(8)
        .assert_pass_within(Budget::Seconds(75));
}

const TEXTS: [&str; 3] = ["text", "a", "b"];

fn test<T: DataType<View: DeserializeOwned>>(
    data_type: T,
    name: &str,
    edit: fn(&mut TransactionMut, &T::Edit),
    select: fn(&Value) -> Value,
) {
    build(data_type, name, edit, select).assert_pass_within(Budget::Seconds(75));
}

/// `select` takes the view from the JSON of the whole document.
fn build<T: DataType<View: DeserializeOwned>>(
    data_type: T,
    name: &str,
    edit: fn(&mut TransactionMut, &T::Edit),
    select: fn(&Value) -> Value,
) -> Replicas<Doc, T::Edit, Vec<u8>, T::View> {
    let edit = move |doc: &mut Doc, value: &T::Edit| {
        let mut txn = doc.transact_mut();
        edit(&mut txn, value);
        txn.encode_update_v1()
    };
    Replicas::of(data_type, &format!("yrs-{name}"), create, edit, move |doc| to_view(select(&read(doc))))
        .updates(Order::Any, |doc, update| receive(doc, update))
        .duplicates()
        .pull(|to, from| pull(to, from))
        .reload(|doc, id| {
            let loaded = create(id);
            pull(&loaded, doc);
            *doc = loaded;
        })
        .restart(Resume::AtOnce, |doc, id| *doc = create(id))
        .mirror(|doc| subscribe(doc), move |_, mirror| to_view(select(&mirror.lock().unwrap())))
        .old_versions(
            |doc| doc.transact().snapshot(),
            move |doc, snapshot| to_view(select(&read_at(doc, snapshot))),
        )
        .keep_going()
}

fn create(id: NodeId) -> Doc {
    let doc =
        Doc::with_options(Options { skip_gc: true, ..Options::with_client_id(ClientID::new(id.0.into())) });
    for name in TEXTS {
        doc.get_or_insert_text(name);
    }
    doc.get_or_insert_array("list");
    doc.get_or_insert_map("map");
    doc
}

fn splice(txn: &mut TransactionMut, name: &str, edit: &types::TextEdit) {
    let text = txn.get_text(name).unwrap();
    let start = edit.bytes().start as u32;
    text.remove_range(txn, start, edit.bytes().len() as u32);
    text.insert(txn, start, edit.inserted());
}

fn read(doc: &Doc) -> Value {
    let txn = doc.transact();
    let mut json = json!({ "list": txn.get_array("list").unwrap().to_json(&txn), "map": txn.get_map("map").unwrap().to_json(&txn) });
    for name in TEXTS {
        json[name] = txn.get_text(name).unwrap().get_string(&txn).into();
    }
    json
}

fn read_at(doc: &Doc, snapshot: &Snapshot) -> Value {
    let mut encoder = EncoderV1::new();
    doc.transact().encode_state_from_snapshot(snapshot, &mut encoder).unwrap();
    let old = create(NodeId(0));
    receive(&old, &encoder.to_vec());
    read(&old)
}

fn receive(doc: &Doc, update: &[u8]) {
    doc.transact_mut().apply_update(Update::decode_v1(update).unwrap()).unwrap();
}

fn pull(to: &Doc, from: &Doc) {
    let update = from.transact().encode_state_as_update_v1(&to.transact().state_vector());
    receive(to, &update);
}

fn to_json(value: &Out, txn: &TransactionMut) -> Value {
    json!(value.to_json(txn))
}

fn subscribe(doc: &Doc) -> Arc<Mutex<Value>> {
    let mirror = Arc::new(Mutex::new(read(doc)));
    for name in TEXTS {
        let json = Arc::clone(&mirror);
        doc.get_or_insert_text(name).observe("mirror", move |txn, event| {
            let parts = event.delta(txn).iter().map(|delta| match delta {
                Delta::Retain(count, _) => Part::Retain(*count as usize),
                Delta::Inserted(value, _) => Part::Insert(value.clone().to_string(txn).into_bytes()),
                Delta::Deleted(count) => Part::Delete(*count as usize),
            });
            let text = &mut json.lock().unwrap()[name];
            *text = String::from_utf8_lossy(&apply_parts(text.as_str().unwrap().bytes(), parts)).into();
        });
    }

    let json = Arc::clone(&mirror);
    doc.get_or_insert_array("list").observe("mirror", move |txn, event| {
        let parts = event.delta(txn).iter().map(|change| match change {
            Change::Retain(count) => Part::Retain(*count as usize),
            Change::Added(values) => Part::Insert(values.iter().map(|value| to_json(value, txn)).collect()),
            Change::Removed(count) => Part::Delete(*count as usize),
        });
        let list = &mut json.lock().unwrap()["list"];
        *list = apply_parts(list.as_array().unwrap().clone(), parts).into();
    });

    let json = Arc::clone(&mirror);
    doc.get_or_insert_map("map").observe("mirror", move |txn, event| {
        let map = &mut json.lock().unwrap()["map"];
        for (key, change) in event.keys(txn) {
            match change {
                EntryChange::Inserted(value) | EntryChange::Updated(_, value) => {
                    map[&**key] = to_json(value, txn)
                }
                EntryChange::Removed(_) => _ = map.as_object_mut().unwrap().remove(&**key),
            }
        }
    });
    mirror
}

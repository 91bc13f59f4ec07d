//! The ready-made types in loro, with its events, checkouts and forks.

use std::sync::{Arc, Mutex};

use loro::event::{ContainerDiff, Diff, ListDiffItem};
use loro::{
    ExportMode, Frontiers, Index, LoroDoc, LoroMap, LoroText, Subscription, TextDelta, ValueOrContainer,
};
use newest::{Part, apply_parts, to_view};
use rumormill::replicas::types::{self, DataType, NestedEdit};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Resume};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

#[test]
fn text() {
    test(types::Text, "text", |doc, edit| splice(&doc.get_text("text"), edit));
}

#[test]
fn list() {
    test(types::List, "list", |doc, edit| {
        let list = doc.get_list("list");
        list.delete(edit.range().start, edit.range().len()).unwrap();
        for (index, value) in (edit.range().start..).zip(edit.inserted()) {
            list.insert(index, *value).unwrap();
        }
    });
}

#[test]
fn movable_list() {
    test(types::List, "movable", |doc, edit| {
        let list = doc.get_movable_list("movable");
        list.delete(edit.range().start, edit.range().len()).unwrap();
        for (index, value) in (edit.range().start..).zip(edit.inserted()) {
            list.insert(index, *value).unwrap();
        }
    });
}

#[test]
fn map() {
    test(types::LastWriterMap, "map", |doc, edit| write(&doc.get_map("map"), edit));
}

#[test]
fn counter() {
    test(types::Counter, "counter", |doc, edit| {
        doc.get_counter("counter").increment(edit.delta() as f64).unwrap()
    });
}

#[test]
fn map_of_texts() {
    test(types::MapOf(types::Text), "texts", |doc, NestedEdit(key, edit)| {
        splice(&doc.get_map("texts").ensure_mergeable_text(key).unwrap(), edit);
    });
}

#[test]
fn map_of_maps() {
    test(types::MapOf(types::LastWriterMap), "maps", |doc, NestedEdit(key, edit)| {
        write(&doc.get_map("maps").ensure_mergeable_map(key).unwrap(), edit);
    });
}

/// The view is the container at the root with this name.
fn test<T: DataType<View: DeserializeOwned>>(data_type: T, name: &'static str, edit: fn(&LoroDoc, &T::Edit)) {
    let edit = move |doc: &mut LoroDoc, value: &T::Edit| {
        let version = doc.oplog_vv();
        edit(doc, value);
        doc.commit();
        doc.export(ExportMode::updates(&version)).unwrap()
    };
    let read = move |doc: &mut LoroDoc| to_view(&json!(doc.get_deep_value())[name]);
    let check_out = move |doc: &mut LoroDoc, version: &Frontiers| {
        doc.checkout(version).unwrap();
        let view = read(doc);
        doc.checkout_to_latest();
        view
    };

    Replicas::of(data_type, &format!("loro-{name}"), |id| open(LoroDoc::new(), id), edit, read)
        .updates(Order::Any, |doc, update| _ = doc.import(update).unwrap())
        .duplicates()
        .pull(|to, from| _ = to.import(&from.export(ExportMode::updates(&to.oplog_vv())).unwrap()).unwrap())
        .reload(|doc, id| {
            *doc = open(LoroDoc::from_snapshot(&doc.export(ExportMode::Snapshot).unwrap()).unwrap(), id)
        })
        .restart(Resume::AtOnce, |doc, id| *doc = open(LoroDoc::new(), id))
        .mirror(subscribe, move |_, (mirror, _)| to_view(&mirror.lock().unwrap()[name]))
        .old_versions(|doc| doc.oplog_frontiers(), check_out)
        .old_versions(
            |doc| doc.oplog_frontiers(),
            move |doc, version| read(&mut doc.fork_at(version).unwrap()),
        )
        .keep_going()
        .assert_pass_within(Budget::Seconds(43));
}

fn open(doc: LoroDoc, id: NodeId) -> LoroDoc {
    doc.set_peer_id(id.0.into()).unwrap();
    doc
}

fn splice(text: &LoroText, edit: &types::TextEdit) {
    text.splice(edit.chars().start, edit.chars().len(), edit.inserted()).unwrap();
}

fn write(map: &LoroMap, edit: &types::MapEdit) {
    match edit.value() {
        Some(value) => map.insert(edit.key(), value).unwrap(),
        None => map.delete(edit.key()).unwrap(),
    }
}

fn subscribe(doc: &mut LoroDoc) -> (Arc<Mutex<Value>>, Subscription) {
    let mirror = Arc::new(Mutex::new(json!(doc.get_deep_value())));
    let json = Arc::clone(&mirror);
    let subscription = doc.subscribe_root(Arc::new(move |event| {
        for change in &event.events {
            apply(&mut json.lock().unwrap(), change);
        }
    }));
    (mirror, subscription)
}

/// Returns a value, or an empty container, which a later event fills.
fn to_json(value: &ValueOrContainer) -> Value {
    match value {
        ValueOrContainer::Value(value) => json!(value),
        ValueOrContainer::Container(container) => json!(container.get_type().default_value()),
    }
}

fn apply(mut json: &mut Value, change: &ContainerDiff) {
    for (_, index) in change.path {
        let Index::Key(key) = index else { panic!("only maps have containers") };
        json = &mut json[key.as_str()];
    }

    match &change.diff {
        Diff::Text(deltas) => {
            let parts = deltas.iter().map(|delta| match delta {
                TextDelta::Retain { retain, .. } => Part::Retain(*retain),
                TextDelta::Insert { insert, .. } => Part::Insert(insert.chars().collect()),
                TextDelta::Delete { delete } => Part::Delete(*delete),
            });
            *json = apply_parts(json.as_str().unwrap_or_default().chars(), parts)
                .iter()
                .collect::<String>()
                .into();
        }
        Diff::List(items) => {
            let parts = items.iter().map(|item| match item {
                ListDiffItem::Retain { retain } => Part::Retain(*retain),
                ListDiffItem::Insert { insert, .. } => Part::Insert(insert.iter().map(to_json).collect()),
                ListDiffItem::Delete { delete } => Part::Delete(*delete),
            });
            *json = apply_parts(json.as_array().cloned().unwrap_or_default(), parts).into();
        }
        Diff::Map(delta) => {
            for (key, value) in &delta.updated {
                match value {
                    Some(value) => json[&**key] = to_json(value),
                    None => _ = json.as_object_mut().map(|map| map.remove(&**key)),
                }
            }
        }
        Diff::Counter(delta) => *json = (json.as_f64().unwrap_or_default() + delta).into(),
        Diff::Tree(_) | Diff::Unknown => panic!("no test has such a container"),
    }
}

//! The ready-made types in automerge, with its incremental patches and its old heads.

use std::collections::{BTreeMap, BTreeSet};

use automerge::hydrate::Value as Hydrated;
use automerge::transaction::{CommitOptions, Transactable};
use automerge::{
    ActorId, AutoCommit, AutoSerde, Change, ChangeHash, ObjId, ObjType, ROOT, ReadDoc, ScalarValue,
};
use newest::to_view;
use rumormill::replicas::types::{self, DataType};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Resume};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

const BUDGET: Budget = Budget::Seconds(50);

#[test]
fn text() {
    let edit = |doc: &mut AutoCommit, edit: &types::TextEdit| {
        doc.splice_text(open(doc, "text"), edit.chars().start, edit.chars().len() as isize, edit.inserted())
            .unwrap();
    };
    build_with_views(types::Text, "text", edit).assert_pass_within(BUDGET);
}

#[test]
fn list() {
    let edit = |doc: &mut AutoCommit, edit: &types::ListEdit| {
        doc.splice(
            open(doc, "list"),
            edit.range().start,
            edit.range().len() as isize,
            edit.inserted().to_vec(),
        )
        .unwrap();
    };
    build_with_views(types::List, "list", edit).assert_pass_within(BUDGET);
}

#[test]
fn map() {
    build_with_views(types::LastWriterMap, "map", write).assert_pass_within(BUDGET);
}

#[test]
fn counter() {
    build_with_views(types::Counter, "counter", |doc, edit| {
        doc.increment(ROOT, "counter", edit.delta()).unwrap()
    })
    .assert_pass_within(BUDGET);
}

/// All replicas begin with the same two counters, because two that are created concurrently conflict.
#[test]
fn map_of_counters() {
    let edit = |doc: &mut AutoCommit,
                types::NestedEdit(key, edit): &types::NestedEdit<types::CounterEdit>| {
        doc.increment(open(doc, "counters"), key, edit.delta()).unwrap();
    };
    build_with_views(types::MapOf(types::Counter), "counters", edit)
        .max_key_count(2)
        .assert_pass_within(BUDGET);
}

/// Patches do not have the values that lose a conflict, so this test has no mirror.
#[test]
fn conflicts() {
    let view = |doc: &mut AutoCommit| {
        let heads = doc.get_heads();
        read_conflicts(doc, &heads)
    };
    build(types::MultiValueMap, "conflicts", write, view)
        .old_versions(AutoCommit::get_heads, |doc, heads| read_conflicts(doc, heads))
        .assert_pass_within(BUDGET);
}

type Test<T> = Replicas<AutoCommit, <T as DataType>::Edit, Vec<Change>, <T as DataType>::View>;

fn build<T: DataType>(
    data_type: T,
    name: &str,
    edit: fn(&mut AutoCommit, &T::Edit),
    view: impl Fn(&mut AutoCommit) -> T::View + Send + Sync + 'static,
) -> Test<T> {
    let edit = move |doc: &mut AutoCommit, value: &T::Edit| {
        let heads = doc.get_heads();
        edit(doc, value);
        doc.commit_with(CommitOptions::default().with_time(0));
        doc.get_changes(&heads)
    };
    Replicas::of(data_type, &format!("automerge-{name}"), create, edit, view)
        .updates(Order::Any, |doc, changes| doc.apply_changes(changes.clone()).unwrap())
        .duplicates()
        .pull(|to, from| _ = to.merge(from).unwrap())
        .reload(|doc, id| *doc = AutoCommit::load(&doc.save()).unwrap().with_actor(to_actor(id)))
        .restart(Resume::AtOnce, |doc, id| *doc = create(id))
        .keep_going()
}

/// The view is the value of the key `name` at the root.
fn build_with_views<T: DataType<View: DeserializeOwned>>(
    data_type: T,
    name: &'static str,
    edit: fn(&mut AutoCommit, &T::Edit),
) -> Test<T> {
    let read = move |doc: &mut AutoCommit| to_view(&json!(AutoSerde::from(&*doc))[name]);
    let show = move |root: &Hydrated| to_view(&to_json(root)[name]);
    let open_mirror = |doc: &mut AutoCommit| {
        doc.update_diff_cursor();
        doc.hydrate(ROOT, None).unwrap()
    };
    build(data_type, name, edit, read)
        .mirror(open_mirror, move |doc, mirror| {
            mirror.apply_patches(doc.text_encoding(), doc.diff_incremental()).unwrap();
            show(mirror)
        })
        .old_versions(AutoCommit::get_heads, move |doc, heads| show(&doc.hydrate(ROOT, Some(heads)).unwrap()))
        .old_versions(AutoCommit::get_heads, move |doc, heads| read(&mut doc.fork_at(heads).unwrap()))
}

fn to_actor(id: NodeId) -> ActorId {
    ActorId::from(&id.0.to_be_bytes()[..])
}

/// Every replica begins with the same change, so that they share the objects at the root.
fn create(id: NodeId) -> AutoCommit {
    let mut doc = AutoCommit::new().with_actor(to_actor(NodeId(0)));
    for (name, kind) in [("text", ObjType::Text), ("list", ObjType::List), ("map", ObjType::Map)] {
        doc.put_object(ROOT, name, kind).unwrap();
    }
    let counters = doc.put_object(ROOT, "counters", ObjType::Map).unwrap();
    for (object, key) in [(&ROOT, "counter"), (&counters, "a"), (&counters, "b")] {
        doc.put(object, key, ScalarValue::counter(0)).unwrap();
    }
    doc.commit_with(CommitOptions::default().with_time(0));
    doc.with_actor(to_actor(id))
}

fn open(doc: &AutoCommit, name: &str) -> ObjId {
    doc.get(ROOT, name).unwrap().unwrap().1
}

fn write(doc: &mut AutoCommit, edit: &types::MapEdit) {
    match edit.value() {
        Some(value) => doc.put(open(doc, "map"), edit.key(), value).unwrap(),
        None => doc.delete(open(doc, "map"), edit.key()).unwrap(),
    }
}

fn read_conflicts(doc: &AutoCommit, heads: &[ChangeHash]) -> BTreeMap<String, BTreeSet<i64>> {
    let map = open(doc, "map");
    let read = |key: &str| {
        doc.get_all_at(&map, key, heads).unwrap().iter().map(|(value, _)| value.as_i64().unwrap()).collect()
    };
    doc.keys_at(&map, heads).map(|key| (key.clone(), read(&key))).collect()
}

fn to_json(value: &Hydrated) -> Value {
    match value {
        Hydrated::Scalar(scalar) => scalar.as_i64().into(),
        Hydrated::Map(map) => map.keys().map(|key| (key.clone(), to_json(map.get(key).unwrap()))).collect(),
        Hydrated::List(list) => {
            // Its `get` needs a mutable list.
            let mut list = list.clone();
            (0..list.len()).map(|index| to_json(list.get(index).unwrap())).collect()
        }
        Hydrated::Text(text) => text.to_string().into(),
    }
}

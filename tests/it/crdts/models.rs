//! Small CRDTs with one bug of each kind that agreement alone does not show, and their repaired versions.
//! Each test uses a ready-made type, and every kind of step that its CRDT allows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rumormill::replicas::types::{
    AddWinsSet, Counter, CounterEdit, LastWriterMap, List, MapEdit, MapOf, MultiValueMap, NestedEdit,
    ResetMapEdit, ResetMapOf, SetEdit, Text, TextEdit,
};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Resume};

pub(crate) mod last_writer;
pub(crate) mod orswot;
pub(crate) mod rga;
mod tagged;

use last_writer::Writes;
use orswot::Orswot;
use rga::Rga;
use tagged::Tagged;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Code {
    Broken,
    Repaired,
}

pub(crate) struct Model {
    pub(crate) name: &'static str,
    pub(crate) test: fn(Code, Budget),
    /// A part of the report of its bug.
    pub(crate) verdict: &'static str,
}

pub(crate) const MODELS: [Model; 16] = [
    Model { name: "riak", test: test_riak_set, verdict: "a removal has seen each addition of" },
    Model { name: "record", test: test_record, verdict: "no later or concurrent edit removes it" },
    Model { name: "total", test: test_total, verdict: "seems to be lost: the counter must be" },
    Model { name: "nested", test: test_nested_creation, verdict: "`nested`: at the key" },
    Model { name: "largest", test: test_largest_value, verdict: "is lost: it has seen e1 and overwrites" },
    Model { name: "repeat", test: test_repeated_value, verdict: "makes e2: Put(\"a\", 1)" },
    Model { name: "conflicts", test: test_conflicts, verdict: "no other edit of the key \"a\" has seen it" },
    Model { name: "reset", test: test_reset, verdict: "where e2 undoes e1" },
    Model { name: "emoji", test: test_emoji, verdict: "😀" },
    Model { name: "front", test: test_front, verdict: "e2 is misplaced: e2 has left 2 before 1" },
    Model { name: "patches", test: test_patches, verdict: "the mirror of a replica differs from its view" },
    Model { name: "history", test: test_history, verdict: "the view of the old version v1 differs" },
    Model { name: "clock", test: test_wall_clock, verdict: "has its clock" },
    Model { name: "purge", test: test_purge, verdict: "starts as a member" },
    Model { name: "restart", test: test_restart, verdict: "restarts without state" },
    Model { name: "repair", test: test_repair, verdict: "makes the update u1 by itself" },
];

/// A merge keeps an element that both sides have, although each has removed the addition of the other.
fn test_riak_set(code: Code, budget: Budget) {
    Replicas::of(AddWinsSet, "riak", Orswot::new, Orswot::edit, |set| set.read())
        .pull(move |to, from| to.merge(from, code))
        .assert_pass_within(budget);
}

/// The newer record replaces all fields.
fn test_record(code: Code, budget: Budget) {
    Replicas::of(LastWriterMap, "record", Writes::new, Writes::edit, |map| map.read())
        .pull(
            move |to, from| if code == Code::Broken { to.take_newer(from) } else { to.merge(&from.entries) },
        )
        .assert_pass_within(budget);
}

/// All replicas write the total to one key, instead of each its own share.
fn test_total(code: Code, budget: Budget) {
    let edit = move |map: &mut Writes, edit: &CounterEdit| {
        let key = if code == Code::Broken { "total".to_owned() } else { map.id.to_string() };
        map.write(&key, Some(map.read().get(&key).unwrap_or(&0) + edit.delta()))
    };
    Replicas::of(Counter, "total", Writes::new, edit, |map| map.read().values().sum())
        .updates(Order::Any, Writes::merge)
        .duplicates()
        .assert_pass_within(budget);
}

/// A key points to an inner map. If two replicas create one concurrently, only one of them stays.
fn test_nested_creation(code: Code, budget: Budget) {
    let edit = move |map: &mut Writes, NestedEdit(key, edit): &NestedEdit<MapEdit>| {
        let new_object = if code == Code::Broken { map.id.0.into() } else { 0 };
        let object = map.read().get(key).copied().unwrap_or(new_object);
        map.write(key, Some(object));
        map.write(&format!("{key}/{object}/{}", edit.key()), edit.value());
    };
    Replicas::of(MapOf(LastWriterMap), "nested", Writes::new, edit, |map| map.read_nested())
        .pull(|to, from| to.merge(&from.entries))
        .assert_pass_within(budget);
}

/// The largest value wins, which passes if later values are always larger.
fn test_largest_value(code: Code, budget: Budget) {
    let edit = move |map: &mut Writes, edit: &MapEdit| {
        let old = if code == Code::Broken { map.read().get(edit.key()).copied() } else { None };
        map.write(edit.key(), edit.value().max(old))
    };
    Replicas::of(LastWriterMap, "largest", Writes::new, edit, |map| map.read())
        .filter(|edit| matches!(edit, MapEdit::Put(..)))
        .updates(Order::Any, Writes::merge)
        .assert_pass_within(budget);
}

/// A put of the value that a key has removes the key. The repair ignores such a put.
fn test_repeated_value(code: Code, budget: Budget) {
    let edit = move |map: &mut Writes, edit: &MapEdit| match code {
        _ if map.read().get(edit.key()).copied() != edit.value() => map.edit(edit),
        Code::Broken => map.write(edit.key(), None),
        Code::Repaired => last_writer::Entries::new(),
    };
    Replicas::of(LastWriterMap, "repeat", Writes::new, edit, |map| map.read())
        .updates(Order::Any, Writes::merge)
        .pull(|to, from| to.merge(&from.entries))
        .assert_pass_within(budget);
}

/// Adds all that a [`Tagged`] allows.
fn add_tagged_steps<T: Clone + 'static, E: 'static, V: PartialEq + std::fmt::Debug + 'static>(
    test: Replicas<Tagged<T>, E, Tagged<T>, V>,
) -> Replicas<Tagged<T>, E, Tagged<T>, V> {
    test.updates(Order::Any, Tagged::merge)
        .duplicates()
        .pull_in_rounds(|(): (), to, from| to.take_one(from))
        .exchange(|first, second| {
            first.merge(second);
            second.merge(first);
        })
        .reload(|store, id| store.id = id)
        .restart(Resume::AtOnce, |store, id| *store = Tagged::new(id))
}

/// Only one of several concurrent values is shown.
fn test_conflicts(code: Code, budget: Budget) {
    let edit = |map: &mut Tagged<(String, i64)>, edit: &MapEdit| {
        map.replace(|(key, _)| key == edit.key(), edit.value().map(|value| (edit.key().to_owned(), value)))
    };
    let view = move |map: &mut Tagged<(String, i64)>| {
        let mut view: BTreeMap<String, BTreeSet<i64>> = BTreeMap::new();
        for (key, value) in map.values() {
            let values = view.entry(key.clone()).or_default();
            values.retain(|_| code == Code::Repaired);
            values.insert(*value);
        }
        view
    };
    add_tagged_steps(Replicas::of(MultiValueMap, "conflicts", Tagged::new, edit, view))
        .assert_pass_within(budget);
}

/// The removal of a key leaves the element 0 in its set.
fn test_reset(code: Code, budget: Budget) {
    let edit = move |map: &mut Tagged<(String, i64)>, edit: &ResetMapEdit<SetEdit>| match edit.clone() {
        ResetMapEdit::Edit(key, SetEdit::Add(element)) => map.replace(|_| false, Some((key, element))),
        ResetMapEdit::Edit(key, SetEdit::Remove(element)) => {
            map.replace(|old| *old == (key.clone(), element), None)
        }
        ResetMapEdit::Remove(key) => {
            map.replace(|old| old.0 == key && (old.1 > 0 || code == Code::Repaired), None)
        }
    };
    let view = |map: &mut Tagged<(String, i64)>| {
        let mut view: BTreeMap<String, BTreeSet<i64>> = BTreeMap::new();
        for (key, element) in map.values() {
            view.entry(key.clone()).or_default().insert(*element);
        }
        view
    };
    add_tagged_steps(Replicas::of(ResetMapOf(AddWinsSet), "reset", Tagged::new, edit, view))
        .assert_pass_within(budget);
}

/// After a restart, a replica numbers its edits from 1 again. The repair continues after its old edits.
fn test_restart(code: Code, budget: Budget) {
    let edit = move |set: &mut Tagged<i64>, edit: &SetEdit| {
        if code == Code::Repaired {
            set.recover_count();
        }
        match *edit {
            SetEdit::Add(element) => set.replace(|_| false, Some(element)),
            SetEdit::Remove(element) => set.replace(|old| *old == element, None),
        }
    };
    Replicas::of(AddWinsSet, "restart", Tagged::new, edit, |set| set.values().copied().collect())
        .updates(Order::PerSender, Tagged::merge)
        .pull(|to, from| to.merge(from))
        .restart(Resume::AfterOwnEdits, |set, _| *set = Tagged::new(set.id))
        .assert_pass_within(budget);
}

/// Adds all that an [`Rga`] allows.
fn add_rga_steps<T: Copy + 'static, E: 'static, V: PartialEq + std::fmt::Debug + 'static>(
    test: Replicas<Rga<T>, E, rga::Operations<T>, V>,
) -> Replicas<Rga<T>, E, rga::Operations<T>, V> {
    test.updates(Order::Any, Rga::receive)
        .duplicates()
        .pull(|to, from| to.receive(&from.applied))
        .reload(Rga::reload)
        .restart(Resume::AtOnce, |list, id| *list = Rga::new(id))
}

fn splice_text(text: &mut Rga<char>, edit: &TextEdit) -> rga::Operations<char> {
    text.splice(edit.chars(), edit.inserted().chars())
}

/// The text consists of code units of UTF-16, but positions count characters.
fn test_emoji(code: Code, budget: Budget) {
    let edit = move |text: &mut Rga<u16>, edit: &TextEdit| {
        text.splice(
            if code == Code::Broken { edit.chars() } else { edit.utf16() },
            edit.inserted().encode_utf16(),
        )
    };
    add_rga_steps(Replicas::of(Text, "emoji", Rga::new, edit, |text| String::from_utf16_lossy(&text.read())))
        .assert_pass_within(budget);
}

/// An insertion at the front goes to the end.
fn test_front(code: Code, budget: Budget) {
    let test = Replicas::of(
        List,
        "front",
        Rga::new,
        move |list, edit| {
            let end = list.read().len();
            let range = if code == Code::Broken && edit.range() == (0..0) { end..end } else { edit.range() };
            list.splice(range, edit.inserted().iter().copied())
        },
        |list| list.read(),
    );
    add_rga_steps(test).assert_pass_within(budget);
}

/// The second of two concurrent deletions of a character makes a patch, too.
fn test_patches(code: Code, budget: Budget) {
    let open = |text: &mut Rga<char>| {
        text.patches.clear();
        text.read()
    };
    add_rga_steps(Replicas::of(Text, "patches", Rga::new, splice_text, |text| {
        text.read().into_iter().collect()
    }))
    .mirror(open, move |text, mirror| text.apply_patches(mirror, code).iter().collect())
    .assert_pass_within(budget);
}

/// A version is only a Lamport time, so it later includes concurrent edits.
fn test_history(code: Code, budget: Budget) {
    add_rga_steps(Replicas::of(Text, "history", Rga::new, splice_text, |text| {
        text.read().into_iter().collect()
    }))
    .old_versions(|text| text.version(), move |text, version| text.read_at(version, code).iter().collect())
    .assert_pass_within(budget);
}

/// The stamp of a write is the time of the wall clock. The repair makes it a hybrid logical clock.
fn test_wall_clock(code: Code, budget: Budget) {
    let set_clock = move |map: &mut Writes, now: Duration| {
        map.time = (now.as_millis() as u64).max(if code == Code::Broken { 0 } else { map.time });
    };
    Replicas::of(LastWriterMap, "clock", Writes::new, Writes::edit, |map| map.read())
        .updates(Order::Any, Writes::merge)
        .clock(Duration::from_secs(60), set_clock)
        .assert_pass_within(budget);
}

/// A tombstone is purged when another member has it, instead of all.
fn test_purge(code: Code, budget: Budget) {
    Replicas::of(LastWriterMap, "purge", Writes::new, Writes::edit, |map| map.read())
        .members(|map, ids| map.members = ids.to_vec())
        .pull(Writes::merge_and_acknowledge)
        .reload(move |map, _| map.purge(if code == Code::Broken { 2 } else { map.members.len() }))
        .assert_pass_within(budget);
}

/// A replica answers an outdated write with its own entry. The bug gives that a new stamp.
fn test_repair(code: Code, budget: Budget) {
    Replicas::of(LastWriterMap, "repair", Writes::new, Writes::edit, |map| map.read())
        .updates(Order::Any, move |map, update| map.merge_and_repair(update, code))
        .duplicates()
        .pull(|to, from| to.merge(&from.entries))
        .outbox(|map| map.outbox.take())
        .assert_pass_within(budget);
}

/// A Lamport time or a count, and the replica that has used it.
type Stamp = (u64, NodeId);

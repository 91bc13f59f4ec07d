//! yrs 0.16.0: "Fixed snapshot encoding when full struct is included".

use std::ops::Range;

use by_title::{PlainTest, Splice, text_splices};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, types};
use yrs_0_16::updates::decoder::Decode;
use yrs_0_16::updates::encoder::{Encoder, EncoderV1};
use yrs_0_16::{Doc, GetString, Options, ReadTxn, Snapshot, Text, Transact, Update};

#[test]
fn replicas() {
    Replicas::of(
        types::Text,
        "yrs_snapshot",
        create,
        |replica, edit| splice(replica, edit.bytes(), edit.inserted()),
        view,
    )
    .updates(Order::Causal, |replica, update| receive(replica, update))
    .duplicates()
    .pull(pull)
    .reload(reload)
    .old_versions(|doc| doc.transact().snapshot(), view_at)
    .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let test = PlainTest {
        create: |id| (create(id), Vec::new()),
        edit: |(doc, versions), edit: &Splice<char>| {
            let text = view(doc);
            versions.push((doc.transact().snapshot(), text));
            let range = edit.bytes(&view(doc));
            splice(doc, range, &edit.inserted.iter().collect::<String>())
        },
        view: |(doc, versions)| {
            for (snapshot, text) in versions {
                assert_eq!(view_at(doc, snapshot), *text);
            }
            view(doc)
        },
        receive: |(doc, _), update| receive(doc, update),
        pull: Some(|to, from| pull(&mut to.0, &mut from.0)),
        reload: Some(|(doc, _), id| reload(doc, id)),
        intention: Some(|before, edit, after| edit.turns_text(before, after)),
    };
    test.assert_pass(text_splices(), Order::Causal);
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_options(Options { skip_gc: true, ..Options::with_client_id(id.0.into()) })
}

fn splice(doc: &mut Doc, range: Range<usize>, letters: &str) -> Vec<u8> {
    let text = doc.get_or_insert_text("text");
    let mut txn = doc.transact_mut();
    if !range.is_empty() {
        text.remove_range(&mut txn, range.start as u32, range.len() as u32);
    }
    if !letters.is_empty() {
        text.insert(&mut txn, range.start as u32, letters);
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> String {
    doc.get_or_insert_text("text").get_string(&doc.transact())
}

fn view_at(doc: &mut Doc, snapshot: &Snapshot) -> String {
    let mut encoder = EncoderV1::new();
    doc.transact().encode_state_from_snapshot(snapshot, &mut encoder).unwrap();
    let mut old = create(NodeId(0));
    receive(&mut old, &encoder.to_vec());
    view(&mut old)
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact_mut().apply_update(Update::decode_v1(update).unwrap());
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

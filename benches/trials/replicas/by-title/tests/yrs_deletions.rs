//! yrs 0.6.1: "TextEvent.delta is not reporting correct deletions".

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

use by_title::{PlainTest, Splice, text_splices};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, types};
use yrs_0_6::types::Delta;
use yrs_0_6::types::text::TextEvent;
use yrs_0_6::updates::decoder::Decode;
use yrs_0_6::{Doc, Subscription, Update};

#[test]
fn replicas() {
    Replicas::of(
        types::Text,
        "yrs_deletions",
        create,
        |replica, edit| splice(replica, edit.bytes(), edit.inserted()),
        view,
    )
    .updates(Order::Causal, |replica, update| receive(replica, update))
    .duplicates()
    .pull(pull)
    .reload(reload)
    .mirror(subscribe, |_, mirror| show(mirror))
    .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let test = PlainTest {
        create: |id| {
            let mut doc = create(id);
            let mirror = subscribe(&mut doc);
            (mirror, doc)
        },
        edit: |(_, doc), edit: &Splice<char>| {
            let range = edit.bytes(&view(doc));
            splice(doc, range, &edit.inserted.iter().collect::<String>())
        },
        view: |(mirror, doc)| {
            assert_eq!(show(mirror), view(doc));
            view(doc)
        },
        receive: |(_, doc), update| receive(doc, update),
        pull: Some(|to, from| pull(&mut to.1, &mut from.1)),
        reload: Some(|(mirror, doc), id| {
            let mut loaded = create(id);
            pull(&mut loaded, doc);
            *mirror = subscribe(&mut loaded);
            *doc = loaded;
        }),
        intention: Some(|before, edit, after| edit.turns_text(before, after)),
    };
    test.assert_pass(text_splices(), Order::Causal);
}

// The library's calls.

fn create(id: NodeId) -> Doc {
    Doc::with_client_id(id.0.into())
}

fn splice(doc: &mut Doc, range: Range<usize>, letters: &str) -> Vec<u8> {
    let mut txn = doc.transact();
    let text = txn.get_text("text");
    if !range.is_empty() {
        text.remove_range(&mut txn, range.start as u32, range.len() as u32);
    }
    if !letters.is_empty() {
        text.insert(&mut txn, range.start as u32, letters);
    }
    txn.encode_update_v1()
}

fn view(doc: &mut Doc) -> String {
    doc.transact().get_text("text").to_string()
}

type Mirror = (Rc<RefCell<Vec<u8>>>, Subscription<TextEvent>);

fn subscribe(doc: &mut Doc) -> Mirror {
    let mirror = Rc::new(RefCell::new(view(doc).into_bytes()));
    let bytes = Rc::clone(&mirror);
    let subscription = doc.transact().get_text("text").observe(move |txn, event| {
        let mut bytes = bytes.borrow_mut();
        let mut offset = 0;
        for delta in event.delta(txn) {
            match delta {
                Delta::Retain(count, _) => offset += *count as usize,
                Delta::Deleted(count) => {
                    let end = bytes.len().min(offset + *count as usize);
                    bytes.drain(offset..end);
                }
                Delta::Inserted(value, _) => {
                    let letters = value.clone().to_string();
                    bytes.splice(offset..offset, letters.bytes());
                    offset += letters.len();
                }
            }
        }
    });
    (mirror, subscription)
}

fn show(mirror: &Mirror) -> String {
    String::from_utf8_lossy(&mirror.0.borrow()).into_owned()
}

fn receive(doc: &mut Doc, update: &[u8]) {
    doc.transact().apply_update(Update::decode_v1(update));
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

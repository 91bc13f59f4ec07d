//! After a merge, `diff_incremental` reports only a conflict, although the value of the key has changed. So a
//! copy that follows the patches keeps a stale counter, or a value that was deleted.

use std::process::ExitCode;

use automerge::transaction::Transactable;
use automerge::{ActorId, AutoCommit, ROOT, ReadDoc, ScalarValue};

fn create(actor: u8) -> AutoCommit {
    AutoCommit::new().with_actor(ActorId::from(&[actor][..]))
}

/// Merges a document into another, and returns whether the patches lead to the result.
fn check_merge(name: &str, doc: &mut AutoCommit, other: &mut AutoCommit) -> bool {
    doc.update_diff_cursor();
    let mut mirror = doc.hydrate(ROOT, None).unwrap();
    doc.merge(other).unwrap();
    let patches = doc.diff_incremental();
    println!("{name}: the patches are {:?}", patches.iter().map(|patch| &patch.action).collect::<Vec<_>>());

    mirror.apply_patches(doc.text_encoding(), patches).unwrap();
    let [mirrored, real] =
        [mirror, doc.hydrate(ROOT, None).unwrap()].map(|mut root| root.as_map().unwrap().get("key").cloned());
    println!("{name}: the mirror has {mirrored:?}, and the document has {real:?}");
    mirrored == real
}

fn main() -> ExitCode {
    let [mut a, mut b] = [1, 2].map(create);
    a.put(ROOT, "key", ScalarValue::counter(0)).unwrap();
    b.put(ROOT, "key", ScalarValue::counter(0)).unwrap();
    a.merge(&mut b).unwrap();
    a.increment(ROOT, "key", 1).unwrap();
    let has_counter = check_merge("counter", &mut b, &mut a);

    let [mut a, mut b, mut c] = [1, 2, 3].map(create);
    c.put(ROOT, "key", 0).unwrap();
    b.put(ROOT, "key", 7).unwrap();
    a.merge(&mut c).unwrap();
    a.delete(ROOT, "key").unwrap();
    a.merge(&mut b).unwrap();
    let has_deletion = check_merge("deletion", &mut c, &mut a);

    if has_counter && has_deletion { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

//! A document is edited after a snapshot, next to the last insertion before it. The update that should
//! restore the snapshot then cannot be decoded, or gives another content.

use std::process::ExitCode;

use yrs::updates::decoder::Decode;
use yrs::updates::encoder::{Encoder, EncoderV1};
use yrs::{Array, Doc, Options, ReadTxn, Snapshot, Transact, Update};

fn read(doc: &Doc) -> Vec<String> {
    let list = doc.get_or_insert_array("list");
    let txn = doc.transact();
    list.iter(&txn).map(|value| value.to_string(&txn)).collect()
}

fn restore(doc: &Doc, snapshot: &Snapshot) -> Result<Vec<String>, yrs::encoding::read::Error> {
    let mut encoder = EncoderV1::new();
    doc.transact().encode_state_from_snapshot(snapshot, &mut encoder).unwrap();
    let old = Doc::new();
    old.transact_mut().apply_update(Update::decode_v1(&encoder.to_vec())?).unwrap();
    Ok(read(&old))
}

/// Inserts values at the front and one more after the snapshot. Returns whether the snapshot is intact.
fn check_snapshot(values: &[i64]) -> bool {
    let doc = Doc::with_options(Options { skip_gc: true, ..Options::with_client_id(yrs::ClientID::new(1)) });
    let list = doc.get_or_insert_array("list");
    list.insert(&mut doc.transact_mut(), 0, 1);
    list.insert_range(&mut doc.transact_mut(), 0, values.to_vec());
    let expected = read(&doc);
    let snapshot = doc.transact().snapshot();
    list.insert(&mut doc.transact_mut(), values.len() as u32, 5);

    let restored = restore(&doc, &snapshot);
    println!("the list was {expected:?}, and the snapshot gives {restored:?}");
    restored.is_ok_and(|restored| restored == expected)
}

fn main() -> ExitCode {
    let results = [check_snapshot(&[2]), check_snapshot(&[2, 3, 4])];
    if results == [true, true] { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

//! Two writers set one key of a map four times, and nobody removes it. A reader that gets each update
//! once, but the last two first, does not have the key. yrs promises that the order does not matter.

use std::process::ExitCode;

use yrs::updates::decoder::Decode;
use yrs::{Doc, Map, ReadTxn, Transact, Update};

fn set(doc: &Doc, value: &str) -> Vec<u8> {
    let map = doc.get_or_insert_map("map");
    let mut txn = doc.transact_mut();
    map.insert(&mut txn, "key", value);
    txn.encode_update_v1()
}

fn get(doc: &Doc) -> Option<String> {
    let map = doc.get_or_insert_map("map");
    let txn = doc.transact();
    map.get(&txn, "key").map(|value| value.to_string(&txn))
}

fn receive(doc: &Doc, update: &[u8]) {
    doc.transact_mut().apply_update(Update::decode_v1(update).unwrap()).unwrap();
}

fn main() -> ExitCode {
    let [a, b, reader] = [1, 2, 3].map(Doc::with_client_id);
    let first = set(&a, "first");
    let second = set(&a, "second");
    receive(&b, &first);
    receive(&b, &second);
    let third = set(&b, "third");
    receive(&a, &third);
    let fourth = set(&a, "fourth");

    for update in [third, fourth, first, second] {
        receive(&reader, &update);
    }

    println!("a has {:?}, and the reader has {:?}", get(&a), get(&reader));
    println!("the reader still waits for updates: {}", reader.transact().has_missing_updates());
    if get(&a) == get(&reader) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

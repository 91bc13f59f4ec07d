//! A power loss can destroy a record of persy whose commit has returned. `commit` changes the page with the
//! record's address, and then logs that it is done, without a sync between the two. If only the log reaches
//! the disk, the recovery frees the page to which the old address points, and a read never returns.

use std::error::Error;
use std::path::Path;
use std::process::{self, ExitCode};
use std::sync::mpsc;
use std::time::Duration;
use std::{env, fs, thread};

use persy::{Config, Persy};

const BLOCK_BYTES: usize = 4096;

fn read_records(path: &Path) -> Result<Vec<String>, Box<dyn Error>> {
    let store = Persy::open(path, Config::new())?;
    let scan = store.scan("records")?;

    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let records = scan.map(|(_, record)| String::from_utf8_lossy(&record).into_owned()).collect();
        sender.send(records)
    });
    Ok(receiver.recv_timeout(Duration::from_secs(10)).map_err(|_| "the scan does not end")?)
}

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let path = env::temp_dir().join(format!("persy-power-loss-{}", process::id()));
    Persy::create(&path)?;
    let store = Persy::open(&path, Config::new())?;

    // The segment `first` keeps the addresses of `records` out of the block that has the log.
    let mut transaction = store.begin()?;
    transaction.create_segment("first")?;
    transaction.create_segment("records")?;
    let id = transaction.insert("records", b"old")?;
    transaction.prepare()?.commit()?;

    // The last sync is that of `prepare`.
    let mut transaction = store.begin()?;
    transaction.update("records", &id, b"new")?;
    let prepared = transaction.prepare()?;
    let before = fs::read(&path)?;
    prepared.commit()?;
    let after = fs::read(&path)?;
    drop(store);

    // Each state lacks what `commit` has written to one block.
    let mut is_durable = true;
    for (index, block) in before.chunks(BLOCK_BYTES).enumerate() {
        let mut state = after.clone();
        state[index * BLOCK_BYTES..][..block.len()].copy_from_slice(block);
        fs::write(&path, state)?;

        let records = read_records(&path);
        println!("without the last write to block {index}: {records:?}");
        is_durable = records.is_ok_and(|records| records == ["new"]);
        if !is_durable {
            break;
        }
    }

    fs::remove_file(&path)?;
    Ok(if is_durable { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

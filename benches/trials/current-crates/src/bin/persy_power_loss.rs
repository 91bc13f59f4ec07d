//! A power loss can destroy a record of persy whose commit has returned. `commit` changes the page with the
//! record's address, and then logs that it is done, without a sync between the two. If only the log reaches
//! the disk, the recovery frees the page to which the old address points, and a read never returns.
//!
//! The program replaces `fsync` and `fdatasync` of the C library, to lose only what no sync has followed.

use std::error::Error;
use std::ffi::c_int;
use std::path::{Path, PathBuf};
use std::process::{self, ExitCode};
use std::sync::{Mutex, mpsc};
use std::time::Duration;
use std::{env, fs, thread};

use persy::{Config, Persy};

const BLOCK_BYTES: usize = 4096;

/// The content of the store's file at its last sync.
static SYNCED: Mutex<Vec<u8>> = Mutex::new(Vec::new());

// SAFETY: the signature is that of the C library.
#[unsafe(no_mangle)]
extern "C" fn fsync(_: c_int) -> c_int {
    *SYNCED.lock().expect("no thread has panicked") = fs::read(find_path()).expect("the file exists");
    0
}

// SAFETY: the signature is that of the C library.
#[unsafe(no_mangle)]
extern "C" fn fdatasync(fd: c_int) -> c_int {
    fsync(fd)
}

fn find_path() -> PathBuf {
    env::temp_dir().join(format!("persy-power-loss-{}", process::id()))
}

fn read_records(path: &Path) -> Result<Vec<String>, Box<dyn Error>> {
    let store = Persy::open(path, Config::new())?;
    let scan = store.scan("records")?;

    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let records = scan.map(|(_, record)| String::from_utf8_lossy(&record).into_owned()).collect();
        sender.send(records)
    });
    Ok(receiver.recv_timeout(Duration::from_secs(10)).map_err(|_| "the scan hangs or panics")?)
}

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let path = find_path();
    Persy::create(&path)?;
    let store = Persy::open(&path, Config::new())?;

    // The segment `first` keeps the addresses of `records` out of the block that has the log.
    let mut transaction = store.begin()?;
    transaction.create_segment("first")?;
    transaction.create_segment("records")?;
    let id = transaction.insert("records", b"old")?;
    transaction.prepare()?.commit()?;

    let mut transaction = store.begin()?;
    transaction.update("records", &id, b"new")?;
    transaction.prepare()?.commit()?;
    let synced = SYNCED.lock()?.clone();
    let written = fs::read(&path)?;
    assert!(!synced.is_empty(), "the linker has not used the sync functions of this program");
    drop(store);

    // Each state lacks what was written to one block after the last sync.
    let mut is_durable = true;
    for (index, block) in synced[..synced.len().min(written.len())].chunks(BLOCK_BYTES).enumerate() {
        let mut state = written.clone();
        state[index * BLOCK_BYTES..][..block.len()].copy_from_slice(block);
        fs::write(&path, state)?;

        let records = read_records(&path);
        println!("without the unsynced writes to block {index}: {records:?}");
        is_durable = records.is_ok_and(|records| records == ["new"]);
        if !is_durable {
            break;
        }
    }

    fs::remove_file(&path)?;
    Ok(if is_durable { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

//! A power loss can destroy an entry of okaywal whose commit has returned. The log renames an old segment to
//! reuse it, and commits to it without a sync of the folder. If the old name comes back, recovery skips the
//! segment, and hands out the ids of its entries again.
//!
//! The program replaces `fsync` of the C library, which okaywal calls only for its folder, to learn which
//! names are durable.

use std::error::Error;
use std::ffi::c_int;
use std::path::PathBuf;
use std::process::{self, ExitCode};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{env, fs, io, thread};

use okaywal::{Entry, EntryId, LogManager, SegmentReader, WriteAheadLog};

/// Whether the reused segment had its new name at the last sync of the folder.
static IS_RENAME_DURABLE: AtomicBool = AtomicBool::new(false);

static RECOVERED: Mutex<Vec<EntryId>> = Mutex::new(Vec::new());

// SAFETY: the signature is that of the C library.
#[unsafe(no_mangle)]
extern "C" fn fsync(_: c_int) -> c_int {
    IS_RENAME_DURABLE.store(find_folder().join("wal-3").exists(), Ordering::SeqCst);
    0
}

fn find_folder() -> PathBuf {
    env::temp_dir().join(format!("okaywal-unsynced-rename-{}", process::id()))
}

#[derive(Debug)]
struct Manager;

impl LogManager for Manager {
    fn recover(&mut self, entry: &mut Entry<'_>) -> io::Result<()> {
        RECOVERED.lock().expect("no thread has panicked").push(entry.id());
        Ok(())
    }

    /// Only the first checkpoint ends before the power loss.
    fn checkpoint_to(&mut self, last: EntryId, _: &mut SegmentReader, _: &WriteAheadLog) -> io::Result<()> {
        if last != EntryId(1) {
            thread::sleep(Duration::from_secs(60));
        }
        Ok(())
    }
}

fn commit(log: &WriteAheadLog) -> io::Result<EntryId> {
    let mut writer = log.begin_entry()?;
    writer.write_chunk(b"data")?;
    writer.commit()
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let folder = find_folder();
    let log = WriteAheadLog::recover(&folder, Manager)?;
    for _ in 0..2 {
        commit(&log)?;
        log.checkpoint_active()?;
        thread::sleep(Duration::from_secs(1));
    }
    let committed = commit(&log)?;

    if !IS_RENAME_DURABLE.load(Ordering::SeqCst) {
        fs::rename(folder.join("wal-3"), folder.join("wal-1-cp"))?;
    }
    WriteAheadLog::recover(&folder, Manager)?;
    fs::remove_dir_all(&folder)?;

    let recovered = RECOVERED.lock().expect("no thread has panicked");
    println!("the last commit was {committed:?}, and the log has recovered {recovered:?}");
    Ok(if recovered.contains(&committed) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

//! After a power loss, a new queue of queue-file may never open again. `open` gives the file its length and
//! its header, and renames it without a sync. If the header does not reach the disk, the file has only zeros.
//!
//! The program replaces `fsync` and `fdatasync` of the C library, to lose the header only if it is unsynced.

use std::error::Error;
use std::ffi::c_int;
use std::process::{self, ExitCode};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{env, fs};

use queue_file::QueueFile;

static HAS_SYNCED: AtomicBool = AtomicBool::new(false);

// SAFETY: the signature is that of the C library.
#[unsafe(no_mangle)]
extern "C" fn fsync(_: c_int) -> c_int {
    HAS_SYNCED.store(true, Ordering::Relaxed);
    0
}

// SAFETY: the signature is that of the C library.
#[unsafe(no_mangle)]
extern "C" fn fdatasync(fd: c_int) -> c_int {
    fsync(fd)
}

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let path = env::temp_dir().join(format!("queue-file-creation-{}", process::id()));
    let queue = QueueFile::open(&path)?;
    let mut on_disk = fs::read(&path)?;
    if !HAS_SYNCED.load(Ordering::Relaxed) {
        on_disk.fill(0);
    }
    drop(queue);

    fs::write(&path, on_disk)?;
    let size = QueueFile::open(&path).map(|queue| queue.size());
    fs::remove_file(&path)?;

    println!("the size of the reopened queue: {size:?}");
    Ok(if matches!(size, Ok(0)) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

//! A queue of queue-file that has become empty cannot be opened again. This needs no fault.

use std::error::Error;
use std::process::{self, ExitCode};
use std::{env, fs};

use queue_file::QueueFile;

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let path = env::temp_dir().join(format!("queue-file-emptied-{}", process::id()));
    let mut queue = QueueFile::open(&path)?;
    queue.add(b"job")?;
    queue.remove()?;
    drop(queue);

    let size = QueueFile::open(&path).map(|queue| queue.size());
    fs::remove_file(&path)?;

    println!("the size of the reopened queue: {size:?}");
    Ok(if matches!(size, Ok(0)) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

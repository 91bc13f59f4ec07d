//! After a write that a full disk has cut short, queue-file writes the next element to a wrong offset, and
//! reports success. A limit on the size of files stands in for the disk, so this needs the program `prlimit`.

use std::error::Error;
use std::process::{self, Command, ExitCode};
use std::{env, fs};

use queue_file::QueueFile;
use tokio::signal::unix::{SignalKind, signal};

const SIGXFSZ: i32 = 25;

fn limit_file_size(bytes: &str) -> Result<(), Box<dyn Error>> {
    let mut command = Command::new("prlimit");
    command.arg(format!("--pid={}", process::id())).arg(format!("--fsize={bytes}:"));
    if command.status()?.success() { Ok(()) } else { Err("prlimit has failed".into()) }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    // Without a handler, a write beyond the limit ends the process.
    let _handler = signal(SignalKind::from_raw(SIGXFSZ))?;

    let path = env::temp_dir().join(format!("queue-file-short-write-{}", process::id()));
    let mut queue = QueueFile::open(&path)?;
    queue.add(b"first")?;

    // The elements begin at offset 8,192.
    limit_file_size("8300")?;
    let refused = queue.add(&[0; 1000]);
    limit_file_size("unlimited")?;
    println!("the addition to the full disk: {refused:?}");
    assert!(refused.is_err(), "the limit has not stopped the addition");

    queue.add(b"second")?;
    drop(queue);

    let elements = QueueFile::open(&path).map(|queue| queue.iter().collect::<Vec<_>>());
    fs::remove_file(&path)?;

    println!("the elements of the reopened queue: {elements:?}");
    let is_intact = elements.is_ok_and(|elements| elements == [b"first".to_vec(), b"second".to_vec()]);
    Ok(if is_intact { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

//! queue-file damages its last element if the process ends while the file grows, and that element wraps
//! around the end of the file. The crate's own failpoint stops the addition at that moment.

use std::error::Error;
use std::path::Path;
use std::process::{self, Command, ExitCode};
use std::{env, fs};

use queue_file::QueueFile;

const FAILPOINT: &str = "v2_after_relocation_cleanup_before_add";

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    if let Some(path) = env::args_os().nth(1) {
        let mut queue = QueueFile::open(Path::new(&path))?;
        let error = queue.add(&[4; 4000]).expect_err("the failpoint stops the addition");
        assert!(error.to_string().contains(FAILPOINT), "the addition has failed elsewhere: {error}");
        process::exit(0);
    }

    // The ring has 8,192 bytes, so the third element wraps.
    let path = env::temp_dir().join(format!("queue-file-growth-{}", process::id()));
    let mut queue = QueueFile::open(&path)?;
    queue.add(&[1; 3000])?;
    queue.add(&[2; 3000])?;
    queue.remove()?;
    queue.add(&[3; 3000])?;
    drop(queue);

    let status =
        Command::new(env::current_exe()?).arg(&path).env("QUEUE_FILE_FAILPOINT", FAILPOINT).status()?;
    assert!(status.success(), "the failpoint has not fired");

    let queue = QueueFile::open(&path)?;
    let elements: Vec<_> = queue.iter().collect();
    fs::remove_file(&path)?;

    println!("the queue has {} elements, of which {} can be read", queue.size(), elements.len());
    let is_intact = elements.starts_with(&[vec![2; 3000], vec![3; 3000]]);
    Ok(if is_intact { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

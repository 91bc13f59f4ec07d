//! A log of okaywal never opens again if its process has died between the creation of a segment and the write
//! of its header. A power loss before the first commit to that segment has the same effect.
//!
//! The program lets Linux kill a child at that point, with a limit on the size of its files.

use std::error::Error;
use std::process::{self, Command, ExitCode};
use std::{env, fs};

use okaywal::{LogVoid, WriteAheadLog};

fn main() -> Result<ExitCode, Box<dyn Error>> {
    if let Some(folder) = env::args_os().nth(1) {
        WriteAheadLog::recover(folder, LogVoid)?;
        return Ok(ExitCode::SUCCESS);
    }

    let folder = env::temp_dir().join(format!("okaywal-empty-segment-{}", process::id()));
    let mut child = Command::new("sh");
    child.args(["-c", r#"ulimit -c 0; ulimit -f 0; exec "$0" "$1""#]).arg(env::current_exe()?).arg(&folder);
    println!("the first process has ended with {}", child.status()?);

    let result = WriteAheadLog::recover(&folder, LogVoid).and_then(WriteAheadLog::shutdown);
    fs::remove_dir_all(&folder)?;
    if let Err(error) = result {
        println!("the log does not open: {error}");
        return Ok(ExitCode::FAILURE);
    }
    Ok(ExitCode::SUCCESS)
}

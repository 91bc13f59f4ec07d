//! Reads a scenario or a file that it names, with a limit on the size.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use crate::cli::{Exit, Failure};

/// Maximum size of a scenario file, in bytes. It is enough for about two million operations.
pub(super) const MAX_SCENARIO_BYTES: u64 = 256 << 20;

/// Reads a file of at most [`MAX_SCENARIO_BYTES`].
pub(in crate::cli) fn read_bytes(name: &str, path: &Path) -> Result<Vec<u8>, Failure> {
    // Refuse a named pipe, because opening it blocks until it has a writer.
    // The pipe of `<(...)` passes: on Linux it has no canonical path, and on macOS one in /dev/fd.
    if path.canonicalize().is_ok_and(|path| is_pipe(&path) && !path.starts_with("/dev/fd")) {
        let text = format!("{name}: this is a named pipe; give a file, or use <(COMMAND)");
        return Err(Failure { exit: Exit::Io, text });
    }

    let to_failure = |error| Failure::io(name, &error);
    let file = File::open(path).map_err(to_failure)?;
    let length = file.metadata().map_err(to_failure)?.len();

    let mut bytes = Vec::new();
    if length <= MAX_SCENARIO_BYTES {
        file.take(MAX_SCENARIO_BYTES + 1).read_to_end(&mut bytes).map_err(to_failure)?;
    }

    if length.max(bytes.len() as u64) > MAX_SCENARIO_BYTES {
        let limit = format!("a scenario has at most {} MiB", MAX_SCENARIO_BYTES >> 20);
        return Err(Failure::bad_scenario(format!("{name}: this file is too large; {limit}")));
    }
    Ok(bytes)
}

#[cfg(unix)]
pub(super) fn is_pipe(path: &Path) -> bool {
    use std::os::unix::fs::FileTypeExt as _;
    path.metadata().is_ok_and(|metadata| metadata.file_type().is_fifo())
}

#[cfg(not(unix))]
pub(super) fn is_pipe(_: &Path) -> bool {
    false
}

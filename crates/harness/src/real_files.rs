//! Notices code that keeps data in real files, which no simulated crash can lose.
//!
//! Only Linux counts the bytes of a thread, and it leaves out files in memory, such as those of a tmpfs.
//! Code that only reads fixed files, or only writes a log, is not noticed.

use std::fs;

/// The counters of the calling thread at one moment.
pub struct FileUse {
    read_bytes: u64,
    /// Those that will reach a disk, unlike those for a pipe or a terminal.
    written_bytes: u64,
    /// The lengths of stdout and stderr, which may be files, too.
    output_lengths: [Option<u64>; 2],
    /// The bytes that this measurement has read, which only the next one counts.
    own_bytes: u64,
}

impl FileUse {
    /// Reads the counters. Returns `None` if the system has none.
    pub fn measure() -> Option<FileUse> {
        let text = fs::read_to_string("/proc/thread-self/io").ok()?;
        let find_count = |key| text.lines().find_map(|line| line.strip_prefix(key)?.parse().ok());
        let find_length = |fd| fs::metadata(format!("/proc/self/fd/{fd}")).ok().map(|file| file.len());
        Some(FileUse {
            read_bytes: find_count("rchar: ")?,
            written_bytes: find_count("write_bytes: ")?,
            output_lengths: [1, 2].map(find_length),
            own_bytes: text.len() as u64,
        })
    }

    /// Returns whether the calling thread has both read and written real files since this measurement.
    pub fn has_stored_data(&self) -> bool {
        FileUse::measure().is_some_and(|now| {
            now.read_bytes > self.read_bytes + self.own_bytes
                && now.written_bytes > self.written_bytes
                && now.output_lengths == self.output_lengths
        })
    }
}

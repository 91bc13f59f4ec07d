//! A log with checksums, and a snapshot that keeps it short. With `std::fs`, this code would be the same.
//!
//! A record is its checksum, its length and its bytes. The snapshot has such records, too.

use std::io::{self, ErrorKind, Write};

use rumormill_node::fs::{self, File};

const LOG: &str = "log";
const SNAPSHOT: &str = "snapshot";
const DRAFT: &str = "snapshot.new";

/// A log that is open for appending. After any error its node must stop, because the end is unknown.
pub struct Log {
    file: File,
    /// Number of records since the last snapshot.
    pub record_count: usize,
}

impl Log {
    /// Opens the log, and returns the records of the snapshot and then its own.
    /// After a crash during `compact`, some records are in both.
    pub fn open() -> io::Result<(Log, Vec<Vec<u8>>)> {
        let snapshot = if fs::exists(SNAPSHOT)? { fs::read(SNAPSHOT)? } else { Vec::new() };
        let (mut records, end) = decode(&snapshot);
        if end < snapshot.len() {
            return Err(io::Error::new(ErrorKind::InvalidData, "the snapshot is damaged"));
        }

        // A power loss may have torn the last record. New ones must not follow it.
        let file = File::options().append(true).create(true).open(LOG)?;
        let bytes = fs::read(LOG)?;
        let (logged, end) = decode(&bytes);
        file.set_len(end as u64)?;

        // What we have just read may be only in the page cache. If a sync has failed, no later one writes
        // those pages, so we write the same bytes again. That cannot damage what is on the disk already.
        File::options().write(true).open(LOG)?.write_all(&bytes[..end])?;
        file.sync_all()?;
        sync_names()?;

        let log = Log { file, record_count: logged.len() };
        records.extend(logged);
        Ok((log, records))
    }

    /// Adds a record, and returns when it is on the disk.
    pub fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.record_count += 1;
        self.file.write_all(&encode(record))?;
        self.file.sync_data()
    }

    /// Replaces the snapshot by these records, and empties the log. Each step is synced before the next.
    pub fn compact(&mut self, records: impl Iterator<Item = Vec<u8>>) -> io::Result<()> {
        let bytes: Vec<u8> = records.flat_map(|record| encode(&record)).collect();
        let mut draft = File::create(DRAFT)?;
        draft.write_all(&bytes)?;
        draft.sync_all()?;

        fs::rename(DRAFT, SNAPSHOT)?;
        sync_names()?;

        self.record_count = 0;
        self.file.set_len(0)?;
        self.file.sync_all()
    }
}

/// Makes creations and renamings durable. The sync of a file does not cover its name.
fn sync_names() -> io::Result<()> {
    File::open(".")?.sync_all()
}

fn encode(record: &[u8]) -> Vec<u8> {
    // The checksum covers the length, so that zeros do not look like an empty record.
    let body = [&(record.len() as u32).to_le_bytes(), record].concat();
    [&crc32fast::hash(&body).to_le_bytes(), &body[..]].concat()
}

/// Returns the intact records at the beginning, and the offset at which they end.
fn decode(bytes: &[u8]) -> (Vec<Vec<u8>>, usize) {
    let read_word = |at: usize| Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
    let mut records = Vec::new();
    let mut end = 0;
    while let Some(length) = read_word(end + 4)
        && let Some(body) = bytes.get(end + 4..end + 8 + length as usize)
        && read_word(end) == Some(crc32fast::hash(body))
    {
        records.push(body[4..].to_vec());
        end += 4 + body.len();
    }
    (records, end)
}

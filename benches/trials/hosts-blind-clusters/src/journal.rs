//! A server's file of records, each a line with a checksum and JSON.
//! It does not know what the records mean, and is never compacted.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

const FOLDER: &str = "/var/lib";
const FILE_NAME: &str = "planted-clusters.journal";

pub struct Journal {
    file: File,
}

impl Journal {
    /// Opens the journal, cuts it off at the first torn record, and returns the records before that one.
    pub fn open<R: DeserializeOwned>() -> io::Result<(Journal, Vec<R>)> {
        let path = Path::new(FOLDER).join(FILE_NAME);
        let mut file = File::options().read(true).append(true).create(true).open(path)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;

        let mut records = Vec::new();
        let mut intact_bytes = 0;
        for line in bytes.split_inclusive(|&byte| byte == b'\n') {
            let Some(record) = parse_record(line) else { break };
            records.push(record);
            intact_bytes += line.len() as u64;
        }

        file.set_len(intact_bytes)?;
        file.sync_all()?;
        File::open(FOLDER)?.sync_all()?;
        Ok((Journal { file }, records))
    }

    /// Appends a record, which a crash may lose until the next [`sync`](Journal::sync).
    pub fn append(&mut self, record: &impl Serialize) -> io::Result<()> {
        let json = serde_json::to_string(record)?;
        self.file.write_all(format!("{} {json}\n", compute_checksum(&json)).as_bytes())
    }

    pub fn sync(&mut self) -> io::Result<()> {
        self.file.sync_data()
    }
}

fn parse_record<R: DeserializeOwned>(line: &[u8]) -> Option<R> {
    let (checksum, json) = str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    if checksum.parse() != Ok(compute_checksum(json)) {
        return None;
    }
    serde_json::from_str(json).ok()
}

/// Returns the 32-bit FNV-1a hash.
fn compute_checksum(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

//! The file in which several stores of these tests keep a register. Each write appends a record.
//! A crash can tear the last record, so each has its value and the complement of that.

use std::fs::{self, File};
use std::io;

const RECORD_BYTES: usize = 16;

pub(crate) fn to_record(value: u64) -> [u8; RECORD_BYTES] {
    (u128::from(value) << 64 | u128::from(!value)).to_be_bytes()
}

/// Opens the log without its torn end, and returns it with its last value.
pub(crate) fn open_log() -> io::Result<(File, u64)> {
    let log = File::options().create(true).append(true).open("log")?;

    let mut last = 0;
    let mut length = 0;
    for record in fs::read("log")?.as_chunks().0 {
        let value = (u128::from_be_bytes(*record) >> 64) as u64;
        if *record != to_record(value) {
            break;
        }
        last = value;
        length += RECORD_BYTES as u64;
    }

    log.set_len(length)?;
    log.sync_all()?;
    Ok((log, last))
}

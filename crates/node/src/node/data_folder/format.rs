//! The bytes of a state file, as `docs/reference/formats.md` describes them. This module does no I/O.

use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::DataError;

const FORMAT: u64 = 1;

/// The key that every format has.
#[derive(Deserialize)]
struct Version {
    format: u64,
}

/// A record as it is written, with the checksum of these bytes.
#[derive(Deserialize)]
struct Checked {
    crc32: u32,
    data: Box<RawValue>,
}

/// A state with its owner.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) protocol: String,
    pub(super) node: String,
    pub(super) nodes: Vec<String>,
    /// The Unix time of the first start.
    pub(super) created_ns: u64,
    /// How often the node has started.
    /// While this is 0, there is no file, and the record has no node and no state.
    pub(super) starts: u64,
    pub(super) state: Box<RawValue>,
}

impl Record {
    /// Parses and checks the content of `file`.
    pub(super) fn parse(bytes: &[u8], file: &Path) -> Result<Record, DataError> {
        let damaged = |reason: String| DataError::Damaged { file: file.to_owned(), reason };
        let invalid = |error: serde_json::Error| damaged(error.to_string());

        let Version { format } = serde_json::from_slice(bytes).map_err(invalid)?;
        if format != FORMAT {
            return Err(DataError::UnknownFormat { file: file.to_owned(), format });
        }

        let Checked { crc32, data } = serde_json::from_slice(bytes).map_err(invalid)?;
        if crc32 != crc32fast::hash(data.get().as_bytes()) {
            return Err(damaged("its checksum does not match".to_owned()));
        }

        let record: Record = serde_json::from_str(data.get()).map_err(invalid)?;
        if record.starts == 0 {
            return Err(damaged("`starts` is 0".to_owned()));
        }
        Ok(record)
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let data = serde_json::to_string(self).expect("a record has only texts, numbers and JSON");
        let crc32 = crc32fast::hash(data.as_bytes());
        format!("{{\"format\":{FORMAT},\"crc32\":{crc32},\"data\":{data}}}\n").into_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::data_folder::encode_state;

    #[test]
    fn every_flipped_bit_and_every_truncation_is_noticed() {
        let bytes =
            Record { starts: 1, state: encode_state(&[17, 4]).unwrap(), ..Record::default() }.to_bytes();
        let parse = |bytes: &[u8]| Record::parse(bytes, Path::new("state.json"));
        assert_eq!(parse(&bytes).unwrap().state.get(), "[17,4]");

        for index in 0..bytes.trim_ascii_end().len() {
            assert!(parse(&bytes[..index]).is_err(), "{index} bytes");
            for bit in 0..8 {
                let mut damaged = bytes.clone();
                damaged[index] ^= 1 << bit;
                assert!(parse(&damaged).is_err(), "bit {bit} of byte {index}");
            }
        }
    }
}

//! The bytes of a state file, as `docs/reference/formats.md` describes them. This module does no I/O.

use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use super::DataError;
use crate::base::hash::hash_of;
use crate::node::Data;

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

/// Serializes a state, and checks that it can be read back.
/// Otherwise a node would acknowledge writes that it loses at its next start.
pub(crate) fn encode_state<D: Data>(state: &D) -> Result<Box<RawValue>, DataError> {
    encode_checked(state)
        .map_err(|reason| DataError::NotSerializable { type_name: std::any::type_name::<D>(), reason })
}

/// Does the work of [`encode_state`]. An error is the reason why the state cannot be stored.
fn encode_checked<D: Data>(state: &D) -> Result<Box<RawValue>, String> {
    let json = to_raw_value(state).map_err(|error| {
        format!("{error}; if a map has other keys than strings or numbers, use a list of pairs")
    })?;

    let parsed: D = decode_state(&json).map_err(|error| format!("it cannot be read back: {error}"))?;
    if hash_of(&parsed) != hash_of(state) {
        let advice = "look for #[serde(skip)], and for an `Option` whose content is written as null";
        return Err(format!("it is different when it is read back; {advice}"));
    }
    Ok(json)
}

/// Parses a state.
/// A field that `D` lacks is an error: it may have been renamed, and the next store would lose it.
pub(super) fn decode_state<D: Data>(json: &RawValue) -> Result<D, String> {
    let mut unknown = None;
    let parser = &mut serde_json::Deserializer::from_str(json.get());
    let state = serde_ignored::deserialize(parser, |path| unknown = Some(path.to_string()));
    match unknown {
        Some(path) => Err(format!("unknown field `{path}`")),
        None => state.map_err(|error| error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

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

    #[test]
    fn a_renamed_field_is_not_dropped() {
        #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
        struct Disk {
            #[serde(alias = "choice")]
            vote: Option<crate::Value>,
        }
        let decode = |json: &str| decode_state::<Disk>(serde_json::from_str(json).unwrap());
        assert_eq!(decode(r#"{"voted_for":1}"#).unwrap_err(), "unknown field `voted_for`");
        assert!(decode(r#"{"choice":{"any":["json"]}}"#).unwrap().vote.is_some());
    }

    #[test]
    fn a_state_that_would_not_come_back_is_refused() {
        let error = encode_state(&BTreeMap::from([((1, 2), 3)])).unwrap_err();
        assert!(error.to_string().contains("use a list of pairs"), "{error}");
        let error = encode_state(&Some(None::<u8>)).unwrap_err();
        assert!(error.to_string().contains("different when it is read back"), "{error}");
    }
}

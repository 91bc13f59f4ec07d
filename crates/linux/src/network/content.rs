//! Decodes packet payloads heuristically, so that reports can show which values they carry.
//! Programs never see the result.

use std::io::Read;

use flate2::read::{GzDecoder, ZlibDecoder};
use serde_json::{Map, Value as Json};

/// Maximum length of a payload that is decoded, in bytes.
const MAX_DECODED_BYTES: usize = 16 << 10;

/// Maximum nesting depth of MessagePack and Protocol Buffers.
const MAX_DEPTH: u32 = 8;
/// The search for embedded JSON stops after this many opening brackets that do not start valid JSON.
const MAX_FALSE_STARTS: u32 = 32;

/// Returns the data as a string if it is UTF-8 of 1 to [`MAX_DECODED_BYTES`] bytes, with no control bytes
/// except white space.
pub(super) fn as_text(data: &[u8]) -> Option<&str> {
    let is_readable = (1..=MAX_DECODED_BYTES).contains(&data.len())
        && data.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace());
    str::from_utf8(data).ok().filter(|_| is_readable)
}

/// Tries to decode the data as embedded JSON, words of a text, MessagePack or Protocol Buffers.
/// Decompresses gzip and zlib first.
pub(super) fn decode(data: &[u8]) -> Option<Json> {
    let mut inflated = Vec::new();
    let limit = MAX_DECODED_BYTES as u64 + 1;
    let mut try_inflate = |decoder: &mut dyn Read| decoder.take(limit).read_to_end(&mut inflated).is_ok();
    let is_compressed = match data {
        [0x1f, 0x8b, ..] => try_inflate(&mut GzDecoder::new(data)),
        [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..] => try_inflate(&mut ZlibDecoder::new(data)),
        _ => false,
    };
    let data = if is_compressed { &inflated } else { data };
    if data.is_empty() || data.len() > MAX_DECODED_BYTES {
        return None;
    }

    let parse_binary = || {
        let mut rest = data;
        let document = parse_message_pack(&mut rest, 0);
        let is_complete = |json: &Json| rest.is_empty() && (json.is_array() || json.is_object());
        document.filter(is_complete).or_else(|| parse_protobuf(data, 0))
    };

    find_embedded_json(data).or_else(|| as_text(data).map_or_else(parse_binary, split_words))
}

/// Finds the JSON objects and arrays in the data, ignoring other bytes.
/// Returns a single one as it is, and several as an array.
fn find_embedded_json(mut data: &[u8]) -> Option<Json> {
    let mut documents = Vec::new();
    let mut false_starts = 0;
    while false_starts < MAX_FALSE_STARTS
        && let Some(start) = memchr::memchr2(b'{', b'[', data)
    {
        let mut stream = serde_json::Deserializer::from_slice(&data[start..]).into_iter::<Json>();
        match stream.next() {
            Some(Ok(document)) => documents.push(document),
            Some(Err(_)) | None => false_starts += 1,
        }
        data = &data[start + stream.byte_offset().max(1)..];
    }

    if documents.len() > 1 { Some(documents.into()) } else { documents.pop() }
}

/// Splits a text into words and numbers, skipping HTTP headers and the length prefixes of Redis' protocol
/// (RESP).
fn split_words(text: &str) -> Option<Json> {
    let is_http = text.lines().next().is_some_and(|line| line.contains("HTTP/1."));
    let text = if is_http { text.split_once("\r\n\r\n")?.1 } else { text };

    // Numbers are kept apart from words.
    // They may be workload values, and reports ignore a field that also holds other data.
    let mut numbers = Vec::<Json>::new();
    let mut words = Vec::<Json>::new();
    for word in text.split(|c: char| c.is_whitespace() || ",;:=|".contains(c)) {
        match word.parse::<i64>() {
            Ok(number) => numbers.push(number.into()),
            Err(_) if word.is_empty() || word.starts_with(['*', '$']) => {}
            Err(_) => words.push(word.into()),
        }
    }

    (!numbers.is_empty() || !words.is_empty())
        .then(|| serde_json::json!({ "numbers": numbers, "words": words }))
}

/// Reads one value of MessagePack from the start of `data`. Floats become null, and extensions are not read.
fn parse_message_pack(data: &mut &[u8], depth: u32) -> Option<Json> {
    let marker = *data.split_off_first().filter(|_| depth < MAX_DEPTH)?;
    // Size in bytes of the number that follows the marker.
    let width = match marker {
        0xc4 | 0xcc | 0xd0 | 0xd9 => 1,
        0xc5 | 0xcd | 0xd1 | 0xda | 0xdc | 0xde => 2,
        0xc6 | 0xca | 0xce | 0xd2 | 0xdb | 0xdd | 0xdf => 4,
        0xcb | 0xcf | 0xd3 => 8,
        _ => 0,
    };

    // The value of an integer, or a length.
    let number = match marker {
        0x80..=0x9f => u64::from(marker & 0x0f),
        0xa0..=0xbf => u64::from(marker & 0x1f),
        _ => data.split_off(..width)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)),
    };

    // In order: small, unsigned and signed integers; nil and floats; booleans; strings and bytes; arrays;
    // maps.
    match marker {
        ..=0x7f | 0xe0.. => Some(marker.cast_signed().into()),
        0xcc..=0xcf => Some(number.into()),
        0xd0..=0xd3 => Some(((number << (64 - 8 * width)).cast_signed() >> (64 - 8 * width)).into()),
        0xc0 | 0xca | 0xcb => Some(Json::Null),
        0xc2 | 0xc3 => Some((marker == 0xc3).into()),
        0xa0..=0xbf | 0xc4..=0xc6 | 0xd9..=0xdb => {
            Some(String::from_utf8_lossy(data.split_off(..number as usize)?).into())
        }
        0x90..=0x9f | 0xdc | 0xdd => (0..number).map(|_| parse_message_pack(data, depth + 1)).collect(),
        0x80..=0x8f | 0xde | 0xdf => {
            let mut fields = Map::new();
            for _ in 0..number {
                let key = parse_message_pack(data, depth + 1)?;
                let key = key.as_str().map_or_else(|| key.to_string(), str::to_owned);
                fields.insert(key, parse_message_pack(data, depth + 1)?);
            }
            Some(fields.into())
        }
        _ => None,
    }
}

/// Parses a Protocol Buffers message without a schema.
/// Returns an object from field numbers to their values, such as `{"1": [7]}`.
fn parse_protobuf(mut data: &[u8], depth: u32) -> Option<Json> {
    const MAX_FIELD: u64 = 64;
    let mut fields = Map::new();
    while !data.is_empty() {
        let tag =
            read_varint(&mut data).filter(|tag| depth < MAX_DEPTH && (1..MAX_FIELD).contains(&(tag >> 3)))?;

        // Wire types: 0 is a varint, 1 and 5 are fixed-size numbers, and 2 is a string, a nested message or
        // packed varints.
        let value = match tag & 7 {
            0 => read_varint(&mut data)?.into(),
            1 => u64::from_le_bytes(data.split_off(..8)?.try_into().ok()?).into(),
            5 => u32::from_le_bytes(data.split_off(..4)?.try_into().ok()?).into(),
            2 => {
                let length = read_varint(&mut data)? as usize;
                let mut bytes = data.split_off(..length)?;
                let nested = as_text(bytes).map(Json::from).or_else(|| parse_protobuf(bytes, depth + 1));
                nested.unwrap_or_else(|| std::iter::from_fn(|| read_varint(&mut bytes)).collect())
            }
            _ => return None,
        };

        fields.entry((tag >> 3).to_string()).or_insert(Json::Array(Vec::new())).as_array_mut()?.push(value);
    }
    Some(fields.into())
}

/// Reads a base-128 varint from the start of `data`.
fn read_varint(data: &mut &[u8]) -> Option<u64> {
    let length = data.iter().take(10).position(|byte| *byte < 0x80)? + 1;
    Some(data.split_off(..length)?.iter().rev().fold(0, |number, byte| number << 7 | u64::from(byte & 0x7f)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_found_in_common_encodings() {
        let mut zipped = Vec::new();
        flate2::read::GzEncoder::new(&b"[300]"[..], flate2::Compression::fast())
            .read_to_end(&mut zipped)
            .unwrap();

        for (data, content) in [
            (&b"\x07\x02{\0[300]\x08[4]"[..], "[[300],[4]]"),
            (b"POST / HTTP/1.1\r\nContent-Length: 3\r\n\r\n300", r#"{"numbers":[300],"words":[]}"#),
            (b"*2\r\n$4\r\nSADD\r\n$3\r\n300\r\n", r#"{"numbers":[300],"words":["SADD"]}"#),
            (b"\x81\xa1v\x92\xcd\x01\x2c\xd0\x9c", r#"{"v":[300,-100]}"#),
            (b"\x08\xac\x02\x12\x02\x08\x01", r#"{"1":[300],"2":[{"1":[1]}]}"#),
            (&zipped, "[300]"),
            (b"\x17\x03\x03\0\x01\xff", "null"),
        ] {
            assert_eq!(decode(data).unwrap_or_default().to_string(), content);
        }
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]
        #[test]
        fn no_data_make_the_decoder_panic(data in proptest::collection::vec(0..=255_u8, 0..24)) {
            decode(&data);
        }
    }
}

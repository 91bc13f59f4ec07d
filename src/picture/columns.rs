//! Compact encoding of many numbers for HTML pages: columns of bytes, compressed with Deflate and written as Base64.

use std::io::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde::Serialize;

/// Description of a column. For numbers: its name, how many numbers it has, and the bytes per number. For text: its name, its length in
/// bytes, and 0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct ColumnHeader(&'static str, usize, u8);

/// Columns under construction.
#[derive(Debug, Default)]
pub(super) struct Columns {
    headers: Vec<ColumnHeader>,
    bytes: Vec<u8>,
}

impl Columns {
    /// Adds a column of numbers as byte planes (byte 0 of every number, then byte 1, and so on), which compress better.
    pub(super) fn numbers(&mut self, name: &'static str, numbers: impl Iterator<Item = u64>) {
        let numbers: Vec<u64> = numbers.collect();
        let max = numbers.iter().copied().max().unwrap_or(0);
        let width = (64 - max.leading_zeros()).div_ceil(8).max(1);
        for plane in 0..width {
            self.bytes.extend(numbers.iter().map(|number| (number >> (8 * plane)) as u8));
        }
        self.headers.push(ColumnHeader(name, numbers.len(), width as u8));
    }

    /// Adds a column of text, in which each line ends with `\n`.
    pub(super) fn lines(&mut self, name: &'static str, lines: &str) {
        self.bytes.extend_from_slice(lines.as_bytes());
        self.headers.push(ColumnHeader(name, lines.len(), 0));
    }

    /// Returns the descriptions of the columns, and their content as text.
    pub(super) fn pack(self) -> (Vec<ColumnHeader>, String) {
        // The highest level takes five times as long and saves only 2 %.
        let mut deflated = DeflateEncoder::new(Vec::new(), Compression::new(6));
        deflated.write_all(&self.bytes).expect("writing to a vector never fails");
        (self.headers, STANDARD.encode(deflated.finish().expect("writing to a vector never fails")))
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn packed_columns_round_trip() {
        let mut columns = Columns::default();
        columns.numbers("small", [1, 2, 255].into_iter());
        columns.numbers("large", [1, 258].into_iter());
        columns.numbers("none", std::iter::empty());
        columns.lines("words", "a\nü\n");
        let (headers, text) = columns.pack();
        assert_eq!(
            serde_json::to_string(&headers).unwrap(),
            r#"[["small",3,1],["large",2,2],["none",0,1],["words",5,0]]"#
        );
        let mut bytes = Vec::new();
        let deflated = STANDARD.decode(text).unwrap();
        flate2::read::DeflateDecoder::new(&deflated[..]).read_to_end(&mut bytes).unwrap();
        assert_eq!(bytes, [&[1, 2, 255, 1, 2, 0, 1][..], "a\nü\n".as_bytes()].concat());
    }
}

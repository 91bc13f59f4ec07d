//! Compact encoding of tables for HTML pages: columns of bytes, compressed with Deflate and written as
//! Base64.

use std::io::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde::Serialize;

/// Description of a column: (table, name, start offset, end offset, bytes per number, encodings).
///
/// A text column has 0 bytes per number. The encodings are in the order of decoding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct ColumnHeader(&'static str, &'static str, usize, usize, u32, &'static [Encoding]);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Encoding {
    /// 0 for an empty cell, or else the number plus 1.
    Optional,
    /// The difference from the previous number.
    Delta,
}

/// Columns under construction. Each is named `table.column`.
#[derive(Debug, Default)]
pub(super) struct Columns {
    headers: Vec<ColumnHeader>,
    bytes: Vec<u8>,
}

impl Columns {
    pub(super) fn numbers(&mut self, name: &'static str, numbers: impl Iterator<Item = impl Into<u64>>) {
        self.add_planes(name, &to_vec(numbers.map(Into::into)), &[]);
    }

    /// Adds a column of numbers that never decrease.
    pub(super) fn ascending(&mut self, name: &'static str, numbers: impl Iterator<Item = u64>) {
        self.add_planes(name, &to_vec(numbers.map(delta_encoder())), &[Encoding::Delta]);
    }

    /// Adds a column of numbers in which cells may be empty.
    pub(super) fn optional(&mut self, name: &'static str, cells: impl Iterator<Item = Option<u64>>) {
        self.add_planes(name, &to_vec(cells.map(encode_optional)), &[Encoding::Optional]);
    }

    /// Adds a column of numbers that never decrease, in which cells may be empty.
    pub(super) fn optional_ascending(
        &mut self,
        name: &'static str,
        cells: impl Iterator<Item = Option<u64>>,
    ) {
        let mut delta = delta_encoder();
        let numbers = to_vec(cells.map(|cell| encode_optional(cell.map(&mut delta))));
        self.add_planes(name, &numbers, &[Encoding::Optional, Encoding::Delta]);
    }

    /// Adds a column of text, in which each line ends with `\n`.
    pub(super) fn lines(&mut self, name: &'static str, lines: &str) {
        self.bytes.extend_from_slice(lines.as_bytes());
        self.end_column(name, 0, &[]);
    }

    /// Returns the headers of the columns, and their compressed content in Base64.
    pub(super) fn pack(self) -> (Vec<ColumnHeader>, String) {
        // The highest level takes five times as long and saves only 2 %.
        let mut deflated = DeflateEncoder::new(Vec::new(), Compression::new(6));
        deflated.write_all(&self.bytes).expect("writing to a vector never fails");
        (self.headers, STANDARD.encode(deflated.finish().expect("writing to a vector never fails")))
    }

    /// Adds numbers as byte planes (byte 0 of every number, then byte 1, and so on), which compress better.
    fn add_planes(&mut self, name: &'static str, numbers: &[u64], encodings: &'static [Encoding]) {
        let max = numbers.iter().copied().max().unwrap_or(0);
        let bytes_per_number = (64 - max.leading_zeros()).div_ceil(8).max(1);
        for plane in 0..bytes_per_number {
            self.bytes.extend(numbers.iter().map(|number| (number >> (8 * plane)) as u8));
        }
        self.end_column(name, bytes_per_number, encodings);
    }

    fn end_column(&mut self, name: &'static str, bytes_per_number: u32, encodings: &'static [Encoding]) {
        let (table, column) = name.split_once('.').expect("a column's name begins with its table");
        let start = self.headers.last().map_or(0, |ColumnHeader(_, _, _, end, ..)| *end);
        self.headers.push(ColumnHeader(table, column, start, self.bytes.len(), bytes_per_number, encodings));
    }
}

/// Like `collect`, but generates less code. That matters because each column has its own iterator type.
fn to_vec(numbers: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut vector = Vec::with_capacity(numbers.size_hint().0);
    for number in numbers {
        vector.push(number);
    }
    vector
}

fn delta_encoder() -> impl FnMut(u64) -> u64 {
    let mut previous = 0;
    move |number| number - std::mem::replace(&mut previous, number)
}

fn encode_optional(cell: Option<u64>) -> u64 {
    cell.map_or(0, |number| number + 1)
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn packed_columns_round_trip() {
        let mut columns = Columns::default();
        columns.numbers("a.large", [1_u32, 258].into_iter());
        columns.ascending("a.none", std::iter::empty());
        columns.optional_ascending("b.sparse", [Some(3), None, Some(7)].into_iter());
        columns.lines("b.words", "a\nü\n");

        let (headers, text) = columns.pack();
        assert_eq!(
            serde_json::to_string(&headers).unwrap(),
            r#"[["a","large",0,4,2,[]],["a","none",4,4,1,["delta"]],["b","sparse",4,7,1,["optional","delta"]],["b","words",7,12,0,[]]]"#
        );

        let mut bytes = Vec::new();
        let deflated = STANDARD.decode(text).unwrap();
        flate2::read::DeflateDecoder::new(&deflated[..]).read_to_end(&mut bytes).unwrap();
        assert_eq!(bytes, [&[1, 2, 0, 1, 4, 0, 5][..], "a\nü\n".as_bytes()].concat());
    }
}

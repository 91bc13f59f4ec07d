//! Numbers, columns, rows and parameters in the protocol of MySQL.

use std::collections::BTreeSet;

use crate::packets::connections::bytes::{Bytes, to_signed};
use crate::packets::connections::sql::{Column, NULL, format_clock, to_literal};

// The types that are not sent as strings.
const TINY: u8 = 1;
const SHORT: u8 = 2;
const LONG: u8 = 3;
const FLOAT: u8 = 4;
const DOUBLE: u8 = 5;
const TIMESTAMP: u8 = 7;
const LONG_LONG: u8 = 8;
const INT24: u8 = 9;
const DATE: u8 = 10;
const TIME: u8 = 11;
const DATETIME: u8 = 12;
const YEAR: u8 = 13;

/// The flag of an unsigned number in the type of a parameter, and in the flags of a column.
const UNSIGNED_TYPE: u64 = 0x8000;
const UNSIGNED_COLUMN: u8 = 0x20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RowFormat {
    Text,
    Binary,
}

/// What is known about the parameters of a prepared statement.
#[derive(Clone, Debug, Default)]
pub(super) struct Parameters {
    pub(super) count: u64,
    /// Whether the connection has query attributes, which are parameters with names.
    pub(super) have_names: bool,
    /// A client need not repeat the types of the previous execution.
    pub(super) types: Vec<u64>,
    /// The parameters of the next execution that were sent in frames of their own.
    pub(super) sent_apart: BTreeSet<usize>,
}

impl Parameters {
    /// Returns the values of an execution. `body` begins after the id of the statement, with its flags and
    /// its number of iterations.
    pub(super) fn take_execution(&mut self, mut body: Bytes<'_>) -> Option<Vec<String>> {
        body.take(5)?;
        if self.have_names && self.count > 0 {
            self.count = take_number(&mut body)?;
        }
        self.take_values(&mut body)
    }

    pub(super) fn take_values(&mut self, body: &mut Bytes<'_>) -> Option<Vec<String>> {
        let mut values = Vec::new();
        if self.count == 0 {
            return Some(values);
        }

        let nulls = body.take(self.count.div_ceil(8))?;
        if body.take_byte()? == 1 {
            self.types.clear();
            for _ in 0..self.count {
                self.types.push(body.take_little_endian(2)?);
                if self.have_names {
                    take_string(body)?;
                }
            }
        }

        for (index, type_id) in self.types.iter().enumerate() {
            values.push(if self.sent_apart.remove(&index) {
                "<long data>".to_owned()
            } else if has_bit(nulls, index) {
                NULL.to_owned()
            } else {
                take_binary(body, *type_id)?
            });
        }
        Some(values)
    }
}

fn has_bit(bitmap: &[u8], index: usize) -> bool {
    bitmap.get(index / 8).is_some_and(|byte| byte >> (index % 8) & 1 == 1)
}

/// Takes a length-encoded integer.
pub(super) fn take_number(body: &mut Bytes<'_>) -> Option<u64> {
    match body.take_byte()? {
        0xfb | 0xff => None,
        0xfc => body.take_little_endian(2),
        0xfd => body.take_little_endian(3),
        0xfe => body.take_little_endian(8),
        number => Some(number.into()),
    }
}

fn take_string<'a>(body: &mut Bytes<'a>) -> Option<&'a [u8]> {
    let length = take_number(body)?;
    body.take(length)
}

pub(super) fn take_column(mut body: Bytes<'_>) -> Option<Column> {
    // The catalogue, the schema and two names of the table come first.
    for _ in 0..4 {
        take_string(&mut body)?;
    }
    let name = Bytes(take_string(&mut body)?).to_text();
    // MariaDB may add fields in the middle, so the type is found from the end.
    let [type_id, flags, ..] = *body.0.last_chunk::<6>()?;
    let sign = if flags & UNSIGNED_COLUMN == 0 { 0 } else { UNSIGNED_TYPE };
    Some(Column { name, type_id: u64::from(type_id) | sign })
}

pub(super) fn take_row(mut body: Bytes<'_>, columns: &[Column], format: RowFormat) -> Option<Vec<String>> {
    /// Number of bits in a binary row before that which says whether its first value is NULL.
    const FIRST_NULL_BIT: usize = 10;
    let nulls = match format {
        RowFormat::Binary => body.take((FIRST_NULL_BIT + columns.len()).div_ceil(8) as u64)?,
        RowFormat::Text => &[],
    };

    let take_value = |(index, column): (usize, &Column)| match format {
        RowFormat::Binary if has_bit(nulls, FIRST_NULL_BIT + index) => Some(NULL.to_owned()),
        RowFormat::Binary => take_binary(&mut body, column.type_id),
        RowFormat::Text if body.0.starts_with(&[0xfb]) => body.take(1).map(|_| NULL.to_owned()),
        RowFormat::Text => take_string(&mut body).map(to_literal),
    };

    columns.iter().enumerate().map(take_value).collect()
}

fn take_binary(body: &mut Bytes<'_>, type_id: u64) -> Option<String> {
    let width = match type_id as u8 {
        TINY => 1,
        SHORT | YEAR => 2,
        LONG | INT24 => 4,
        LONG_LONG => 8,
        FLOAT => return Some(format!("{:?}", f32::from_bits(body.take_little_endian(4)? as u32))),
        DOUBLE => return Some(f64::from_bits(body.take_little_endian(8)?).to_string()),
        kind @ (TIMESTAMP | DATE | TIME | DATETIME) => {
            return Some(describe_time(kind, Bytes(take_string(body)?)));
        }
        _ => return take_string(body).map(to_literal),
    };

    let bits = body.take_little_endian(width)?;
    Some(if type_id & UNSIGNED_TYPE == 0 { to_signed(bits, width).to_string() } else { bits.to_string() })
}

/// Describes a date or a time. The fields at its end are left out if they are zero.
fn describe_time(kind: u8, mut data: Bytes<'_>) -> String {
    let mut take = |width| data.take_little_endian(width).unwrap_or(0);
    let day = match kind {
        TIME => format!("{}{}", if take(1) == 0 { "" } else { "-" }, take(4)),
        _ => format!("{:04}-{:02}-{:02}", take(2), take(1), take(1)),
    };
    let micros = (take(1) * 3_600 + take(1) * 60 + take(1)) * 1_000_000 + take(4);
    if kind == DATE { format!("'{day}'") } else { format!("'{day} {}'", format_clock(micros)) }
}

//! The values that PostgreSQL and its drivers send in binary format.

use crate::packets::connections::bytes::{Bytes, to_signed};
use crate::packets::connections::message::as_text;
use crate::packets::connections::sql::{NULL, format_clock, to_literal};

// The ids of types in the catalogue `pg_type`.
const UNSPECIFIED: u64 = 0;
const BOOL: u64 = 16;
const INT8: u64 = 20;
const INT2: u64 = 21;
const INT4: u64 = 23;
const FLOAT4: u64 = 700;
const FLOAT8: u64 = 701;
const DATE: u64 = 1_082;
const TIMESTAMP: u64 = 1_114;
const TIMESTAMPTZ: u64 = 1_184;
const NUMERIC: u64 = 1_700;
const UUID: u64 = 2_950;
const JSONB: u64 = 3_802;
/// The arrays of integers, texts and UUIDs.
const ARRAYS: [u64; 6] = [1_005, 1_007, 1_009, 1_015, 1_016, 2_951];

const MICROS_PER_DAY: i64 = 86_400_000_000;
/// Maximum number of groups of four digits on each side of a decimal point.
const MAX_DIGIT_GROUPS: i64 = 16;

/// Returns a value as it would stand in a statement. Without a type, what has the size of an integer and is
/// no text counts as one.
pub(super) fn describe_binary(data: &[u8], type_id: Option<u64>) -> String {
    let width = data.len() as u64;
    let bits = Bytes(data).take_big_endian(width.min(8)).unwrap_or_default();
    let text = match (type_id.unwrap_or(UNSPECIFIED), width) {
        (BOOL, 1) => Some((bits != 0).to_string()),
        (INT2 | INT4 | INT8, 2 | 4 | 8) => Some(to_signed(bits, width).to_string()),
        (UNSPECIFIED, 2 | 4 | 8) if as_text(data).is_none() => Some(to_signed(bits, width).to_string()),
        (FLOAT4, 4) => Some(format!("{:?}", f32::from_bits(bits as u32))),
        (FLOAT8, 8) => Some(format!("{:?}", f64::from_bits(bits))),
        (DATE, 4) => Some(format!("'{}'", format_date(to_signed(bits, width)))),
        (TIMESTAMP | TIMESTAMPTZ, 8) => {
            let micros = bits.cast_signed();
            let clock = format_clock(micros.rem_euclid(MICROS_PER_DAY).cast_unsigned());
            Some(format!("'{} {clock}'", format_date(micros.div_euclid(MICROS_PER_DAY))))
        }
        (NUMERIC, _) => describe_numeric(Bytes(data)),
        (UUID, 16) => {
            let hex: String = data.iter().map(|byte| format!("{byte:02x}")).collect();
            Some(format!("'{}'", [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]).join("-")))
        }
        (JSONB, 1..) => Some(to_literal(&data[1..])),
        (type_id, _) if ARRAYS.contains(&type_id) => describe_array(Bytes(data)),
        _ => None,
    };

    text.unwrap_or_else(|| to_literal(data))
}

/// Formats a number of days since 2000-01-01.
fn format_date(days: i64) -> String {
    const DAYS_IN_400_YEARS: i64 = 146_097;
    let mut year = 2_000 + 400 * days.div_euclid(DAYS_IN_400_YEARS);
    let mut day = days.rem_euclid(DAYS_IN_400_YEARS);
    loop {
        let february = 28 + i64::from(year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
        for (month, length) in (1..).zip([31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]) {
            if day < length {
                return format!("{year}-{month:02}-{:02}", day + 1);
            }
            day -= length;
        }

        year += 1;
    }
}

/// Describes a decimal number. Its digits have base 10,000, and `weight` is the exponent of the first.
fn describe_numeric(mut data: Bytes<'_>) -> Option<String> {
    let count = data.take_big_endian(2)?;
    let weight = to_signed(data.take_big_endian(2)?, 2);
    let sign = match data.take_big_endian(2)? {
        _ if weight > MAX_DIGIT_GROUPS => return None,
        0 => "",
        0x4000 => "-",
        _ => return None,
    };

    let decimals = data.take_big_endian(2)? as usize;
    let digits: Vec<u64> = (0..count).map(|_| data.take_big_endian(2)).collect::<Option<_>>()?;

    let group = |exponent: i64| {
        let digit = usize::try_from(weight - exponent).ok().and_then(|index| digits.get(index));
        format!("{:04}", digit.unwrap_or(&0))
    };
    let whole: String = (0..=weight).rev().map(group).collect();
    let fraction: String = (-MAX_DIGIT_GROUPS..0).rev().map(group).collect();
    let text = format!("{sign}{:0>1}.{}", whole.trim_start_matches('0'), fraction.get(..decimals)?);
    Some(text.trim_end_matches('.').to_owned())
}

/// Describes an array with at most one dimension.
fn describe_array(mut data: Bytes<'_>) -> Option<String> {
    let dimensions = data.take_big_endian(4)?;
    data.take(4)?;
    let item_type = data.take_big_endian(4)?;
    if dimensions > 1 || ARRAYS.contains(&item_type) {
        return None;
    }

    data.take(8 * dimensions)?;

    let mut items = Vec::new();
    while let Some(length) = data.take_big_endian(4) {
        items.push(if length == 0xffff_ffff {
            NULL.to_owned()
        } else {
            describe_binary(data.take(length)?, Some(item_type))
        });
    }

    Some(format!("ARRAY[{}]", items.join(", ")))
}

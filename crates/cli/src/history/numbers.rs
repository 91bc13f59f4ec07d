//! The times and the numbers in an entry, as different languages print them.

use std::borrow::Cow;
use std::fmt::NumBuffer;

use rumormill_engine::scenario::Date;

/// A time of the file, in units of 10^-18 s, so that fractions of any unit keep their order.
pub(super) type Attos = i128;

pub(super) const ATTOS_PER_NANO: Attos = 1_000_000_000;
pub(super) const ATTOS_PER_SECOND: Attos = ATTOS_PER_NANO * 1_000_000_000;

/// The greatest number up to which a float holds each integer.
const MAX_EXACT_FLOAT: f64 = (1_u64 << 53) as f64;

/// Parses a number of `unit`s, which is a nanosecond or more, or a date with its time.
/// Integers are exact, even nanoseconds since 1970.
pub(super) fn parse_time(text: &str, unit: Attos) -> Option<Attos> {
    if let Ok(whole) = text.parse::<i128>() {
        return Some(whole.saturating_mul(unit));
    }
    let Ok(float) = text.parse::<f64>() else { return parse_timestamp(text) };
    let fraction = (float.fract() * 1e9).round() as i128 * (unit / 1_000_000_000);
    float.is_finite().then(|| (float as i128).saturating_mul(unit).saturating_add(fraction))
}

/// Parses a time of ISO 8601, such as `2026-01-01 10:00:01.25+01:00`. Without a zone, it is in UTC.
fn parse_timestamp(text: &str) -> Option<Attos> {
    let (day, rest) = text.split_once(['T', ' '])?;
    let (clock, zone) = rest.split_at(rest.find(['Z', '+', '-', ' ']).unwrap_or(rest.len()));
    let (clock, fraction) = clock.split_once(['.', ',']).unwrap_or((clock, "0"));
    let seconds = format!("{day}T{clock}").parse::<Date>().ok()?.as_unix_seconds();
    let offset_minutes: i128 = match zone.trim() {
        "" | "Z" | "UTC" => 0,
        zone => {
            // The hours and the minutes as one number, such as -330.
            let digits = format!("{:0<5}", zone.replace(':', ""));
            let number: i16 = digits.parse().ok().filter(|_| zone.starts_with(['+', '-']))?;
            (number / 100 * 60 + number % 100).into()
        }
    };

    let attos: u64 = format!("{fraction:0<18}").get(..18)?.parse().ok()?;
    Some((i128::from(seconds) - 60 * offset_minutes) * ATTOS_PER_SECOND + i128::from(attos))
}

/// Writes each whole number in a JSON text as an integer.
/// Many programs print 1 as `1.0`, or only some of their numbers.
pub(crate) fn normalize_numbers(json: &str) -> Cow<'_, str> {
    let bytes = json.as_bytes();
    let mut normalized = String::new();
    let mut offset = 0;
    let mut copied = 0;
    let mut is_in_string = false;
    while let Some(&byte) = bytes.get(offset) {
        let start = offset;
        offset += 1;
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => offset += 1,
            b'-' | b'0'..=b'9' if !is_in_string => {
                let mut is_float = false;
                while let Some(next @ (b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-')) = bytes.get(offset) {
                    is_float |= !next.is_ascii_digit();
                    offset += 1;
                }

                if is_float
                    && let Ok(float) = json[start..offset].parse::<f64>()
                    && float.fract() == 0.0
                    && float.abs() < MAX_EXACT_FLOAT
                {
                    normalized
                        .extend([&json[copied..start], (float as i64).format_into(&mut NumBuffer::new())]);
                    copied = offset;
                }
            }
            _ => {}
        }
    }

    if copied == 0 { json.into() } else { (normalized + &json[copied..]).into() }
}

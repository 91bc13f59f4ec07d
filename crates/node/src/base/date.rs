//! The date and time of day at which the clocks of a run begin.
//! Dates are in UTC, without leap seconds, as in POSIX.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

#[cfg(feature = "schema")]
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

const SECONDS_PER_DAY: u64 = 86_400;

/// The years of a date. Programs keep nanoseconds since 1970 in 63 bits, which last until 2262.
const YEARS: Range<u64> = 1970..2200;

/// An instant in whole seconds, written as "2030-05-17" or "2030-05-17T08:30:00Z".
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct Date(u64);

impl Date {
    /// The date of programs in a scenario without one: 2037-01-01.
    pub const DEFAULT: Date = Date(2_114_380_800);

    /// Returns the first midnight after this many seconds since 1970.
    pub fn midnight_after(unix_seconds: u64) -> Date {
        Date((unix_seconds + 1).next_multiple_of(SECONDS_PER_DAY))
    }

    /// Returns the seconds since 1970.
    pub fn as_unix_seconds(self) -> u64 {
        self.0
    }
}

/// A month of the calendar.
struct Month {
    year: u64,
    /// From 1 to 12.
    number: u64,
    /// Its days, counted from 1970-01-01.
    days: Range<u64>,
}

/// Returns all months of [`YEARS`] in order.
fn months() -> impl Iterator<Item = Month> {
    let names = YEARS.flat_map(|year| (1..=12).map(move |number| (year, number)));
    let mut end = 0;
    names.map(move |(year, number)| {
        let start = end;
        end += days_in_month(year, number);
        Month { year, number, days: start..end }
    })
}

fn days_in_month(year: u64, month: u64) -> u64 {
    let is_leap_year = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    match month {
        2 if is_leap_year => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Parses exactly three numbers with a separator between them, such as "08:30:00".
fn parse_three(text: &str, separator: char) -> Option<[u64; 3]> {
    let numbers: Option<Vec<u64>> = text.split(separator).map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

/// Parses "2030-05-17" or "2030-05-17T08:30:00Z"; the "Z" is optional.
/// Returns `None` also for a day or time that does not exist, and for a year outside `YEARS`.
fn parse(text: &str) -> Option<Date> {
    let (date, time) = text.split_once('T').unwrap_or((text, "0:0:0"));
    let [year, month_number, day_of_month] = parse_three(date, '-')?;
    let [hour, minute, second] = parse_three(time.trim_suffix('Z'), ':')?;
    if hour >= 24 || minute >= 60 || second >= 60 {
        return None;
    }

    let month = months().find(|month| month.year == year && month.number == month_number)?;
    let day = month.days.start.checked_add(day_of_month.checked_sub(1)?)?;
    if !month.days.contains(&day) {
        return None;
    }

    Some(Date(day * SECONDS_PER_DAY + hour * 3_600 + minute * 60 + second))
}

impl FromStr for Date {
    type Err = String;

    fn from_str(text: &str) -> Result<Date, String> {
        let first = YEARS.start;
        let last = YEARS.end - 1;
        parse(text).ok_or_else(|| {
            format!("write a date in UTC from {first} to {last}, such as 2030-05-17 or 2030-05-17T08:30:00Z")
        })
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let day = self.0 / SECONDS_PER_DAY;
        let seconds = self.0 % SECONDS_PER_DAY;
        let month = months().take_while(|month| month.days.start <= day).last().ok_or(fmt::Error)?;
        let day_of_month = day - month.days.start + 1;

        write!(f, "{}-{:02}-{day_of_month:02}", month.year, month.number)?;
        if seconds > 0 {
            write!(f, "T{:02}:{:02}:{:02}Z", seconds / 3_600, seconds / 60 % 60, seconds % 60)?;
        }
        Ok(())
    }
}

impl Serialize for Date {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

impl<'de> Deserialize<'de> for Date {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Date, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(feature = "schema")]
impl JsonSchema for Date {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Date".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string" })
    }
}

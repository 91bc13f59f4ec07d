//! Finds the column of a graph that has the latencies, and parses its numbers with their units and decimal
//! signs.

use rumormill_node::time::Span;
use serde::Deserialize;

use super::Message;
use super::graph::Graph;
use super::headings::{self, Content, UnitWord};

/// Maximum latency in a file. Larger numbers are something else, such as timestamps or bit rates.
const MAX_LATENCY: Span = Span::from_secs(3_600);

/// What programs write in place of a missing value, in lower case.
const MISSING: [&str; 10] = ["", "-", "--", "–", "—", "na", "n/a", "nan", "null", "none"];

/// Why a cell is not read as a latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    NoNumber,
    AmbiguousComma,
    Negative,
    TooLong,
}

/// The first cell of a column that is not read as a latency.
pub(super) struct BadCell<'a> {
    pub(super) flaw: Flaw,
    pub(super) line: Option<usize>,
    text: &'a str,
}

impl BadCell<'_> {
    pub(super) fn to_message(&self) -> Message {
        let template = match self.flaw {
            Flaw::NoNumber => "`§` is no latency, such as 80 or 80ms",
            Flaw::AmbiguousComma => {
                "the comma in `§` may mark decimals or thousands; write a decimal point, and no sign for thousands"
            }
            Flaw::Negative => "`§` is negative, so it is no latency",
            Flaw::TooLong => "`§` would be a latency of more than an hour",
        };
        Message::new(self.line, template).quoting(self.text)
    }
}

/// A unit of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Unit {
    Ns,
    Us,
    Ms,
    S,
}

impl Unit {
    pub(super) fn from_word(word: &str) -> Option<Unit> {
        match word.to_lowercase().as_str() {
            "ns" | "nsec" | "nanos" | "nanoseconds" => Some(Unit::Ns),
            "us" | "µs" | "μs" | "usec" | "micros" | "microseconds" => Some(Unit::Us),
            "ms" | "msec" | "msecs" | "millis" | "milliseconds" => Some(Unit::Ms),
            "s" | "sec" | "secs" | "seconds" => Some(Unit::S),
            _ => None,
        }
    }

    pub(super) fn symbol(self) -> &'static str {
        match self {
            Unit::Ns => "ns",
            Unit::Us => "µs",
            Unit::Ms => "ms",
            Unit::S => "s",
        }
    }

    fn nanos(self) -> f64 {
        match self {
            Unit::Ns => 1.0,
            Unit::Us => 1e3,
            Unit::Ms => 1e6,
            Unit::S => 1e9,
        }
    }
}

/// What the user says about the latencies in a file.
#[derive(Clone, Debug, Default)]
pub(crate) struct LatencyChoice {
    pub(crate) column: LatencyColumn,
    /// The unit of numbers that have none. It replaces that of the heading.
    pub(crate) unit: Option<Unit>,
}

#[derive(Clone, Debug, Default)]
pub(crate) enum LatencyColumn {
    #[default]
    Detect,
    Named(String),
    None,
}

/// Returns the column that has the latencies, if there is one.
pub(super) fn find_column(graph: &Graph, choice: &LatencyColumn) -> Result<Option<usize>, Message> {
    let list = |columns: &[usize]| {
        columns.iter().map(|column| graph.columns[*column].as_str()).collect::<Vec<_>>().join(", ")
    };

    let mut columns: Vec<usize> = (0..graph.columns.len()).collect();
    match choice {
        LatencyColumn::None => return Ok(None),
        LatencyColumn::Named(name) => {
            let error = || {
                Message::new(None, "the links have no `§`; they have: §")
                    .quoting(name)
                    .quoting(&list(&columns))
            };
            return graph
                .columns
                .iter()
                .position(|column| column.eq_ignore_ascii_case(name))
                .map(Some)
                .ok_or_else(error);
        }
        LatencyColumn::Detect => {}
    }

    let rank = |column: usize| {
        let heading = &graph.columns[column];
        (headings::content(heading), headings::is_average(heading))
    };
    let Some(best) = columns.iter().map(|column| rank(*column)).max() else { return Ok(None) };
    columns.retain(|column| rank(*column) == best);

    let cells = |column: usize| graph.edges.iter().filter_map(move |edge| edge.cell(column));
    match (best.0, &columns[..]) {
        (Content::Other, _) => Ok(None),
        (Content::Unknown, _) => Ok(graph
            .third_column
            .filter(|column| columns.contains(column) && cells(*column).any(is_quantity))),
        // Gephi and others give every link the weight 1.
        (Content::Weight, &[column]) if cells(column).all(|cell| cell.parse() == Ok(1.0)) => Ok(None),
        (_, &[column]) => Ok(Some(column)),
        _ => {
            Err(Message::new(None, "each of § may be the latency; keep or choose one")
                .quoting(&list(&columns)))
        }
    }
}

/// Parses the cell of each edge in a column. `unit` applies to numbers without one.
pub(super) fn parse_column(
    graph: &Graph,
    column: usize,
    unit: Unit,
) -> Result<Vec<Option<Span>>, BadCell<'_>> {
    let cells =
        || graph.edges.iter().map(|edge| (edge.line, edge.cell(column).filter(|cell| !is_missing(cell))));
    let numbers = || cells().filter_map(|(_, cell)| split_quantity(cell?)).map(|(number, _)| number);
    let has_sign = |sign| numbers().any(|number| certain_decimal_sign(number) == Some(sign));
    let decimal_sign = [',', '.'].into_iter().find(|sign| has_sign(*sign));

    let mut latencies = Vec::new();
    for (line, cell) in cells() {
        let parse =
            |text| parse_latency(text, unit, decimal_sign).map_err(|flaw| BadCell { flaw, line, text });
        latencies.push(cell.map(parse).transpose()?);
    }
    Ok(latencies)
}

/// Parses a cell. `column_sign` is the decimal sign of the other cells.
fn parse_latency(cell: &str, unit: Unit, column_sign: Option<char>) -> Result<Span, Flaw> {
    let (number, own_unit) = split_quantity(cell).ok_or(Flaw::NoNumber)?;
    let sign = match certain_decimal_sign(number).or(column_sign) {
        Some(sign) => sign,
        None if number.contains(',') => return Err(Flaw::AmbiguousComma),
        None => '.',
    };
    let mut plain: String = number.chars().filter(|c| *c == sign || !is_separator(*c)).collect();
    plain = plain.replace(sign, ".");

    let nanos = plain.parse::<f64>().map_err(|_| Flaw::NoNumber)? * own_unit.unwrap_or(unit).nanos();
    if nanos < 0.0 {
        return Err(Flaw::Negative);
    }
    if nanos > MAX_LATENCY.as_nanos() as f64 {
        return Err(Flaw::TooLong);
    }

    Ok(Span::from_nanos(nanos.round() as u64))
}

fn is_separator(c: char) -> bool {
    ".,'’ \u{a0}\u{202f}".contains(c)
}

/// Returns the decimal sign of a number, unless it has none, or the sign may also mark thousands, as in
/// `1,234`.
fn certain_decimal_sign(number: &str) -> Option<char> {
    let offset = number.rfind([',', '.'])?;
    let whole = &number[..offset];
    let sign = char::from(number.as_bytes()[offset]);
    let decimals = &number[offset + 1..];
    let may_mark_thousands = decimals.len() == 3
        && decimals.bytes().all(|byte| byte.is_ascii_digit())
        && !whole.starts_with('0')
        && whole.split(sign).all(|group| (1..=3).contains(&group.len()));
    (!may_mark_thousands).then_some(sign)
}

/// Splits a cell such as `1,5 ms` into its number and its unit.
fn split_quantity(cell: &str) -> Option<(&str, Option<Unit>)> {
    let number = cell.trim_end_matches(char::is_alphabetic);
    let unit = match &cell[number.len()..] {
        "" => None,
        word => Some(Unit::from_word(word)?),
    };

    let number = number.trim();
    // Spaces and apostrophes only group thousands: `80 120` could be one number, but `8 12` is two.
    let mut groups = number.split(|c| is_separator(c) && !".,".contains(c)).skip(1);
    let is_grouped = groups.all(|group| group.chars().take_while(char::is_ascii_digit).count() == 3);
    let is_address = number.matches('.').count() > 2;
    let plain: String = number.chars().filter(|c| !is_separator(*c)).collect();
    (is_grouped
        && !is_address
        && plain.contains(|c: char| c.is_ascii_digit())
        && plain.parse::<f64>().is_ok())
    .then_some((number, unit))
}

/// Returns whether a cell is a number, with or without a unit of time.
pub(super) fn is_quantity(cell: &str) -> bool {
    split_quantity(cell).is_some()
}

/// Returns whether a cell has a time, or the mark for a missing one.
pub(super) fn is_time(cell: &str) -> bool {
    is_quantity(cell) || is_missing(cell)
}

/// Returns the unit of time that a heading or a title states, or an error if it may state one, or states
/// several.
pub(super) fn read_unit(heading: &str) -> Result<Option<Unit>, Message> {
    let text = match headings::find_units(heading)[..] {
        [] => return Ok(None),
        [UnitWord::Certain(unit)] => return Ok(Some(unit)),
        [UnitWord::Doubtful] => {
            "`§` may end with a place or with a unit; write the unit in lower case, such as (ms)"
        }
        _ => "`§` has several units of time; keep one",
    };
    Err(Message::new(None, text).quoting(heading))
}

pub(super) fn has_unit(cell: &str) -> bool {
    split_quantity(cell).is_some_and(|(_, unit)| unit.is_some())
}

pub(super) fn is_missing(cell: &str) -> bool {
    MISSING.iter().any(|word| cell.eq_ignore_ascii_case(word))
}

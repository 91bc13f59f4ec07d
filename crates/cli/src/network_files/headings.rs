//! What the heading of a column, or the name of an attribute, says about its values.

use super::Unit;

const FROM_WORDS: [&str; 7] = ["from", "source", "src", "start", "origin", "von", "quelle"];
const TO_WORDS: [&str; 8] = ["to", "target", "destination", "dest", "dst", "end", "nach", "ziel"];
const ROUND_TRIP_WORDS: [&str; 5] = ["rtt", "ping", "roundtrip", "trip", "rtd"];
const LATENCY_WORDS: [&str; 7] = ["latency", "latencies", "delay", "latenz", "latence", "latencia", "owd"];
const AVERAGE_WORDS: [&str; 5] = ["avg", "average", "mean", "median", "p50"];
const SUMMARY_WORDS: [&str; 10] =
    ["total", "totals", "grand", "sum", "all", "min", "max", "minimum", "maximum", "count"];
/// Words that show that a column has no latencies, even if it also has a word such as "latency".
const OTHER_WORDS: [&str; 39] = [
    "bandwidth",
    "bw",
    "capacity",
    "speed",
    "throughput",
    "rate",
    "kbps",
    "mbps",
    "gbps",
    "mbit",
    "gbit",
    "km",
    "miles",
    "dist",
    "distance",
    "length",
    "cost",
    "metric",
    "hops",
    "loss",
    "jitter",
    "std",
    "stddev",
    "mdev",
    "timestamp",
    "date",
    "year",
    "id",
    "key",
    "label",
    "name",
    "type",
    "note",
    "comment",
    "count",
    "sign",
    "rating",
    "color",
    "port",
];

/// Maximum number of words in the heading of a column of nodes. A longer text is a title.
const MAX_NODE_HEADING_WORDS: usize = 4;

/// What a column has, from the least to the most likely to be the latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Content {
    Other,
    Unknown,
    Weight,
    /// The heading has only a unit of time, or a word such as "average".
    Duration,
    RoundTrip,
    Latency,
}

/// Splits a heading such as `FromNodeId` or `rtt_ms` into words in lower case.
fn words(heading: &str) -> Vec<String> {
    let mut text = String::new();
    let mut follows_lower_case = false;
    for c in heading.chars() {
        if c.is_uppercase() && follows_lower_case {
            text.push(' ');
        }
        follows_lower_case = c.is_lowercase();
        text.extend(c.to_lowercase());
    }

    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

fn has_word(heading: &str, wanted: &[&str]) -> bool {
    words(heading).iter().any(|word| wanted.contains(&word.as_str()))
}

/// Returns the columns of the two nodes, if these are headings such as `from` and `to`.
pub(super) fn node_columns(headings: &[String]) -> Option<[usize; 2]> {
    let find = |wanted: &[&str], opposite: &[&str]| {
        headings.iter().position(|heading| {
            has_word(heading, wanted)
                && !has_word(heading, opposite)
                && words(heading).len() <= MAX_NODE_HEADING_WORDS
        })
    };
    Some([find(&FROM_WORDS, &TO_WORDS)?, find(&TO_WORDS, &FROM_WORDS)?])
}

/// Returns whether a heading is just a word such as `from` or `to`.
pub(super) fn is_node_word(heading: &str) -> bool {
    [&FROM_WORDS[..], &TO_WORDS].concat().contains(&heading.to_lowercase().as_str())
}

pub(super) fn content(heading: &str) -> Content {
    if has_word(heading, &OTHER_WORDS) {
        Content::Other
    } else if has_word(heading, &ROUND_TRIP_WORDS) {
        Content::RoundTrip
    } else if has_word(heading, &LATENCY_WORDS) {
        Content::Latency
    } else if has_unit(heading) || is_average(heading) {
        Content::Duration
    } else if has_word(heading, &["weight", "value"]) {
        Content::Weight
    } else {
        Content::Unknown
    }
}

pub(super) fn is_average(heading: &str) -> bool {
    has_word(heading, &AVERAGE_WORDS)
}

pub(super) fn is_one_way(heading: &str) -> bool {
    has_word(heading, &["oneway", "owd"]) || words(heading).windows(2).any(|pair| pair == ["one", "way"])
}

/// A word of a heading that may be a unit of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UnitWord {
    Certain(Unit),
    /// `US` or `NS`, in a heading whose case does not tell the unit from the place.
    Doubtful,
}

/// Returns the distinct units of time in a heading such as `latency_us` or `RTT (ms)`.
/// A doubtful one is returned only if it is alone.
pub(super) fn find_units(heading: &str) -> Vec<UnitWord> {
    let words = words(heading);
    let mut units = Vec::new();
    let mut has_doubt = false;
    for (index, word) in words.iter().enumerate() {
        let Some(unit) = Unit::from_word(word) else { continue };
        let previous = index.checked_sub(1).map(|previous| words[previous].as_str());
        let is_in_brackets = [format!("({word})"), format!("[{word}]")]
            .iter()
            .any(|text| heading.to_lowercase().contains(text));

        let ends_phrase = index + 1 == words.len()
            && previous.is_none_or(|previous| {
                [&ROUND_TRIP_WORDS[..], &LATENCY_WORDS, &AVERAGE_WORDS, &["in", "time", "way"]]
                    .concat()
                    .contains(&previous)
            });

        // "Every 5 seconds" is a duration, and the short units are also parts of `us-east`, `Mbit/s` and
        // `node's`.
        let is_duration = previous.is_some_and(|number| {
            number.bytes().all(|byte| byte.is_ascii_digit())
                && heading.to_lowercase().contains(&format!("{number} {word}"))
        });

        let is_short = ["s", "us", "ns"].contains(&word.as_str());
        if is_duration || (is_short && !is_in_brackets && !ends_phrase) {
            continue;
        }

        let mut spellings = heading.split(|c: char| !c.is_alphanumeric() && c != '_');
        match spellings.rfind(|spelling| spelling.eq_ignore_ascii_case(word)).filter(|_| is_short) {
            Some("US" | "NS") if heading.contains(char::is_lowercase) => {}
            Some("US" | "NS" | "Us" | "Ns") => has_doubt = true,
            _ if units.contains(&UnitWord::Certain(unit)) => {}
            _ => units.push(UnitWord::Certain(unit)),
        }
    }

    if units.is_empty() && has_doubt { vec![UnitWord::Doubtful] } else { units }
}

pub(super) fn has_unit(heading: &str) -> bool {
    matches!(find_units(heading).first(), Some(UnitWord::Certain(_)))
}

/// Returns whether a row or a column of a matrix is named as one that a spreadsheet computes from the others.
pub(super) fn is_summary(name: &str) -> bool {
    let is_summary_word =
        |word: &String| [&SUMMARY_WORDS[..], &AVERAGE_WORDS].concat().contains(&word.as_str());
    let words = words(name);
    !words.is_empty() && words.iter().all(is_summary_word)
}

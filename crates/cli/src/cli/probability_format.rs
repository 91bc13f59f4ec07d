//! Parses and formats the numbers of `fanout` and `spread`, which compute probabilities.

use rumormill_engine::base::percentage::format_percentage;
use rumormill_epidemic::{Answer, Method};
use rumormill_node::ratio::Chance;
use serde::Serialize;

use super::load::parse_fraction;

/// Maximum number of nodes that `fanout` and `spread` accept.
const MAX_CALCULATED_NODES: u64 = 1_000_000_000_000;

pub(super) fn parse_nodes(text: &str) -> Result<u64, String> {
    let nodes = text.parse().ok().filter(|nodes| *nodes <= MAX_CALCULATED_NODES);
    nodes.ok_or_else(|| format!("write a whole number from 0 to {MAX_CALCULATED_NODES}"))
}

pub(super) fn parse_u32(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| format!("write a whole number from 0 to {}", u32::MAX))
}

pub(super) fn parse_chance(text: &str) -> Result<Chance, String> {
    let chance = parse_fraction(text).ok().and_then(Chance::new);
    chance.ok_or_else(|| "write a number from 0 to 1, or a percentage such as 5%".to_owned())
}

/// Parses a target probability of at most 1. Negative targets are accepted; every fanout meets them.
pub(super) fn parse_target(text: &str) -> Result<f64, String> {
    let target = parse_fraction(text).ok().filter(|target| *target <= 1.0);
    target.ok_or_else(|| "write a number up to 1, such as 0.99, or a percentage such as 99%".to_owned())
}

/// Converts a target to a probability. A negative target becomes 0.
pub(super) fn target_chance(target: f64) -> Chance {
    Chance::new(target.max(0.0)).unwrap_or(Chance::ALWAYS)
}

/// Returns a clause such as "5 % of the messages are lost".
pub(super) fn describe_loss(loss: Chance) -> String {
    if loss == Chance::NEVER {
        return "no message is lost".to_owned();
    }
    format!("{} of the messages are lost", format_percentage(loss.as_f64()))
}

/// Returns the name of the method that computed an answer, and its error bound.
pub(super) fn method_and_bound(answer: &Answer) -> (&'static str, f64) {
    match answer.method {
        Method::Exact { error_bound } => ("exact", error_bound),
        Method::Approximate { error_bound } => ("approximate", error_bound),
    }
}

/// Smallest probability that is distinguished from 0. The calculation discards smaller ones.
const MIN_PROBABILITY: f64 = 1e-22;

pub(super) fn format_method(method: &str, bound: f64) -> String {
    match bound {
        0.0 => method.to_owned(),
        bound => {
            // The bound has one digit, which is rounded up.
            let unit = libm::pow(10.0, libm::floor(libm::log10(bound)));
            format!("{method}; the error of a probability is below {:.0e}", (bound / unit).ceil() * unit)
        }
    }
}

/// Formats a probability from `answer`.
/// Zero is printed as "0" only if the answer has no rounding error, and otherwise as "<1e-22".
pub(super) fn format_probability(probability: f64, answer: &Answer) -> String {
    match (probability, answer.method) {
        (0.0, Method::Exact { error_bound: 0.0 }) => "0".to_owned(),
        (0.0, _) => format!("<{MIN_PROBABILITY:.0e}"),
        (probability, _) => format_rounded(Some(probability)),
    }
}

/// Formats a probability with up to five significant digits.
pub(super) fn format_rounded(probability: Option<f64>) -> String {
    match probability {
        None => "-".to_owned(),
        Some(tiny) if tiny > 0.0 && tiny < MIN_PROBABILITY => format!("<{MIN_PROBABILITY:.0e}"),
        Some(0.0) => "0".to_owned(),
        Some(small) if small < 1e-4 => format!("{small:.2e}"),
        Some(number) => {
            // The position of the first nonzero decimal digit, plus 4, gives five significant digits.
            let places = (1..9).find(|places| number * 10_f64.powi(*places) >= 1.0).unwrap_or(0) + 4;
            let text = format!("{number:.*}", places.min(8) as usize);
            text.trim_end_matches('0').trim_end_matches('.').to_owned()
        }
    }
}

pub(super) fn count_or_dash(number: Option<u64>) -> String {
    number.map_or_else(|| "-".to_owned(), |number| number.to_string())
}

/// Formats a share in percent. A share below 1 is never rounded to 100 %.
pub(super) fn format_percent(share: f64) -> String {
    match format!("{:.3} %", 100.0 * share) {
        text if text.starts_with("100") && share < 1.0 => ">99.999 %".to_owned(),
        text => text,
    }
}

/// Formats an answer as JSON, with its keys in the order of the fields.
pub(super) fn format_json(answer: &impl Serialize) -> String {
    let json = serde_json::to_string_pretty(answer);
    json.expect("all numbers in an answer are finite, so JSON can hold them") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probabilities_have_five_significant_digits() {
        let texts = [0.0, 1.0, 0.5, 0.0074158333, 0.266010, 0.000220, 2.2e-5, 0.99999]
            .map(|p| format_rounded(Some(p)));
        assert_eq!(texts, ["0", "1", "0.5", "0.0074158", "0.26601", "0.00022", "2.20e-5", "0.99999"]);
        assert_eq!(format_rounded(None), "-");
    }

    #[test]
    fn valid_numbers_parse_and_invalid_ones_fail() {
        assert_eq!((parse_nodes("25"), parse_nodes("0")), (Ok(25), Ok(0)));
        assert!(["1000000000001", "-1", "2.5"].iter().all(|text| parse_nodes(text).is_err()));
        assert_eq!((parse_target("-3"), parse_target("1")), (Ok(-3.0), Ok(1.0)));
        assert!(["1.01", "nan", "-inf"].iter().all(|text| parse_target(text).is_err()));
        assert_eq!(target_chance(-3.0), Chance::NEVER);
        assert!(["nan", "-0.1", "1.1"].iter().all(|text| parse_chance(text).is_err()));
        assert!(parse_u32("4294967296").is_err() && crate::cli::load::parse_u64("1e3").is_err());
    }
}

//! Numbers that are written as percentages.
//!
//! The decimal point is moved in the text, because arithmetic would round: 99.9 / 100 is not 0.999.

/// Parses a percentage such as "5%" or "99.9 %", and returns it as a fraction of 1.
pub fn parse_percentage(text: &str) -> Option<f64> {
    let percent: f64 = text.strip_suffix('%')?.trim_end().parse().ok()?;
    format!("{percent}e-2").parse().ok()
}

/// Formats a fraction of 1 as a percentage with all its digits, such as "99.9 %".
pub fn format_percentage(fraction: f64) -> String {
    let percent = format!("{fraction}e2").parse().unwrap_or(fraction);
    format!("{percent} %")
}

//! Numbers as reports, tables and charts print them.

/// Formats a number with three significant digits, or with all digits before the decimal point: "0.0123",
/// "71.7", "1830".
pub(crate) fn format_number(number: f64) -> String {
    if number == 0.0 || !number.is_finite() {
        return number.abs().to_string();
    }
    let decimals = (2.0 - libm::floor(libm::log10(number.abs()))).max(0.0) as usize;
    trim_decimal_zeros(&format!("{number:.decimals$}")).to_owned()
}

/// Formats a share from 0 to 1 as a percentage: "3.7 %". A share below 1 gets enough digits to differ from
/// "100 %".
pub(crate) fn format_percent(share: f64) -> String {
    let percent = 100.0 * share;
    if percent > 99.9 && percent < 100.0 {
        let decimals = -libm::floor(libm::log10(100.0 - percent)) as usize;
        return format!("{} %", trim_decimal_zeros(&format!("{percent:.decimals$}")));
    }
    format!("{} %", format_number(percent))
}

/// Removes trailing zeros after the decimal point: "1.50" becomes "1.5", and "2.00" becomes "2".
pub(crate) fn trim_decimal_zeros(number: &str) -> &str {
    if number.contains('.') { number.trim_end_matches('0').trim_end_matches('.') } else { number }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_three_significant_digits() {
        let numbers = [0.0, 0.012345, 71.66, 99.96, 1830.4, -2.5].map(format_number);
        assert_eq!(numbers, ["0", "0.0123", "71.7", "100", "1830", "-2.5"]);
        let shares = [0.0, 0.03699, 0.2, 0.999, 0.99996, 1.0].map(format_percent);
        assert_eq!(shares, ["0 %", "3.7 %", "20 %", "99.9 %", "99.996 %", "100 %"]);
    }
}

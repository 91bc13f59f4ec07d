//! Conversion of runs stored in format 1 to the current format.
//!
//! Format 1 had no checksums, and its keys of durations had no unit (`spread_to_95` instead of
//! `spread_to_95_ns`). Figures that it did not store, such as `msgs_per_value`, stay missing.

use serde_json::value::to_raw_value;

use super::checksum::with_checksum;
use crate::report::RawFields;

/// Prefixes of the figures that are durations.
const DURATION_PREFIXES: [&str; 2] = ["stable_latency_", "spread_to_"];

/// Converts one JSON line of a sweep's results from format 1 to the current format.
/// `None` if the line is damaged or incomplete.
pub(super) fn upgrade_line(line: &str) -> Option<String> {
    let mut fields: RawFields<'_> = serde_json::from_str(line.strip_suffix('\n')?).ok()?;
    let figures: RawFields<'_> = serde_json::from_str(fields.get("figures")?.get()).ok()?;
    let mut renamed = RawFields::default();
    for (name, value) in figures {
        let is_duration = DURATION_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        renamed.insert(if is_duration { name + "_ns" } else { name }, value);
    }

    let figures = to_raw_value(&renamed).ok()?;
    fields.insert("figures".into(), &figures);
    serde_json::to_string(&fields).ok().map(|object| with_checksum(&object))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::checksum::verify_checksum;

    #[test]
    fn a_run_gets_units_and_a_checksum() {
        let old = r#"{"seed":0,"set":{"a.b":1.50},"verdict":"pass","digest":"00","figures":{"lost":5,"spread_to_95":null,"rmr":0.0}}"#;
        let new = upgrade_line(&format!("{old}\n")).unwrap();
        let expected = r#"{"seed":0,"set":{"a.b":1.50},"verdict":"pass","digest":"00","figures":{"lost":5,"spread_to_95_ns":null,"rmr":0.0},"sum":"#;
        assert!(verify_checksum(&new).unwrap().starts_with(expected), "{new}");
        assert_eq!(upgrade_line(old), None, "the end of the line is missing");
        assert_eq!(upgrade_line(&format!("{}\n", &old[..90])), None);
    }
}

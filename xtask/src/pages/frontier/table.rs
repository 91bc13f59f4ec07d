//! The table of the page: a few settings of each protocol, for the cluster of the challenges.

use std::fmt::Write as _;

use super::cells::Family;
use super::challenge::met;
use super::records::Record;
use crate::pages::section;

/// Returns the settings that the table shows.
fn shown_settings(family: Family) -> &'static [u32] {
    match family {
        Family::Gossip => &[2, 4, 8],
        Family::Star => &[0, 380, 1_500],
        Family::Tree => &[0, 200],
        Family::Relay => &[200, 300, 1_000, 2_000],
    }
}

/// Returns the page with the table of these records.
pub fn fill(page: &str, records: &[Record]) -> String {
    let mut table =
        "| protocol, setting | msgs-per-op | median ms | slowest ms | meets |\n|---|---|---|---|---|\n"
            .to_owned();

    for record in records.iter().filter(|record| record.is_shown_for(25)) {
        let Record { experiment, msgs_per_op, median_ms, slowest_ms, .. } = record;
        let row = experiment.row;
        if shown_settings(row.family).contains(&row.knob) {
            let met = met(msgs_per_op.max, median_ms.max, slowest_ms.max);
            _ = writeln!(table, "| {} | {msgs_per_op} | {median_ms} | {slowest_ms} | {met} |", row.name());
        }
    }

    section::replace(page, "frontier", &table)
}

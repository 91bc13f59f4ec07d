//! The words and the budget with which every kind of test goes on after its first failure.

/// After each failure, the search for a different one gets the budget divided by this number.
pub const FURTHER_SEARCH_DIVISOR: u32 = 10;

/// Returns the note with a finished report, which a test prints before it makes further runs.
pub fn describe_finished(test_name: &str, report: &str) -> String {
    format!("`{test_name}` has this failure, and looks for others:\n{report}")
}

/// Returns the reports of all failures of a test as one text.
pub fn join_reports(reports: &[String]) -> String {
    let text = reports.join("\n");
    match reports.len() {
        0 | 1 => text,
        count => format!("{text}\n  note    these {count} failures may share a cause\n"),
    }
}

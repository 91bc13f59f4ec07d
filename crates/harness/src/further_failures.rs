//! The text of a test that has found several failures.

/// Returns the reports of all failures of a test as one text.
pub fn join_reports(reports: &[String]) -> String {
    let text = reports.join("\n");
    match reports.len() {
        0 | 1 => text,
        count => format!("{text}\n  note    these {count} failures may share a cause\n"),
    }
}

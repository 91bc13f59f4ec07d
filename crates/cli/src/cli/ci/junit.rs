//! JUnit XML, which most CI systems display.
//! A failed run is a `failure`; one without a verdict, or that could not be made, is an `error`.

use std::fmt::Write as _;
use std::time::Duration;

use super::{Case, Outcome, Suite};
use crate::picture::svg::escaped;

pub(super) fn format_suite(suite: &Suite, elapsed: Duration) -> String {
    let count = |element| suite.cases.iter().filter(|case| element_of(case.outcome) == Some(element)).count();
    let [failures, errors, skipped] = ["failure", "error", "skipped"].map(count);
    let name = escaped(&suite.name);
    let tests = suite.cases.len();
    let seconds = elapsed.as_secs_f64();
    let totals = format!(r#"tests="{tests}" failures="{failures}" errors="{errors}" time="{seconds:.3}""#);
    let mut xml = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".to_owned();
    _ = writeln!(xml, r#"<testsuites name="rumormill" {totals}>"#);
    _ = writeln!(xml, r#"  <testsuite name="{name}" {totals} skipped="{skipped}">"#);

    // Jenkins takes what precedes the last dot for a Java package, so `echo-node.py` would be a class `py`.
    let class_name = name.replace('.', "_");
    for case in &suite.cases {
        write_case(&mut xml, &class_name, case);
    }

    xml + "  </testsuite>\n</testsuites>\n"
}

fn element_of(outcome: Outcome) -> Option<&'static str> {
    match outcome {
        Outcome::Pass => None,
        Outcome::Fail => Some("failure"),
        Outcome::Unknown | Outcome::Error => Some("error"),
        Outcome::Skipped => Some("skipped"),
    }
}

/// Writes a `testcase`. `class_name` is already escaped.
fn write_case(xml: &mut String, class_name: &str, case: &Case) {
    let name = escaped(&case.name);
    let seconds = case.elapsed.as_secs_f64();
    _ = write!(xml, r#"    <testcase classname="{class_name}" name="{name}" time="{seconds:.3}""#);
    if let Some(file) = &case.file {
        _ = write!(xml, r#" file="{}""#, escaped(file));
    }

    let details: String = case.details.lines().map(|line| escaped(line) + "\n").collect();
    let message = escaped(&case.message);
    let kind = escaped(&case.kind);
    let content = match element_of(case.outcome) {
        None if details.is_empty() => return xml.push_str("/>\n"),
        None => format!("<system-out>{details}</system-out>"),
        Some(element) if kind.is_empty() => {
            format!(r#"<{element} message="{message}">{details}</{element}>"#)
        }
        Some(element) => format!(r#"<{element} message="{message}" type="{kind}">{details}</{element}>"#),
    };

    _ = writeln!(xml, ">\n      {content}\n    </testcase>");
}

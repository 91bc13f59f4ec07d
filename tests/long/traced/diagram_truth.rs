//! The calls, file operations and faults in the diagrams of a service are compared with the traces of its
//! runs. `tests/suites/diagrams/truth.rs` does that for the other rows, with nodes in Rust.

use std::collections::BTreeMap;

use serde_json::Value;
use support::{assert_says, few_or_many};

use crate::planted::planted;

/// The lanes of the service, each with the beginning of its hosts' names in a trace.
const HOSTS: [(&str, &str); 4] = [("client", "c"), ("db", "n0"), ("app0", "n1"), ("app1", "n2")];

/// The first word of each row about a file, with its call in a trace.
const FILE_CALLS: [(&str, &str); 8] = [
    ("creates", "create"),
    ("writes", "write"),
    ("truncates", "truncate"),
    ("renames", "rename"),
    ("removes", "remove"),
    ("syncs", "sync"),
    ("tries", "read"),
    ("reads", "read"),
];

#[derive(Debug)]
struct PrintedRow {
    seconds: f64,
    /// The host of each lane, with its sign between those to its left and its right.
    signs: Vec<(&'static str, [char; 3])>,
    text: String,
}

fn parse_rows(report: &str) -> Vec<PrintedRow> {
    let mut lines = report.split("\n\n").nth(1).unwrap().lines();
    let heading = lines.next().unwrap();
    let lanes: Vec<_> = HOSTS.iter().filter_map(|(lane, host)| Some((*host, heading.find(lane)?))).collect();
    let first_column = lanes.iter().map(|(_, column)| *column).min().unwrap();
    let text_column = lanes.iter().map(|(_, column)| *column).max().unwrap() + 1;

    let mut rows: Vec<PrintedRow> = Vec::new();
    let mut usual_indent = None;
    for line in lines.filter(|line| !line.contains('┆') && !line.contains("not shown:")) {
        let chars: Vec<_> = line.chars().collect();
        let text: String = chars[text_column..].iter().collect();
        let indent = text.len() - text.trim_start().len();
        if indent > *usual_indent.get_or_insert(indent) {
            rows.last_mut().unwrap().text += &format!(" {}", text.trim());
            continue;
        }

        let time: String = chars[..first_column].iter().collect();
        let seconds = time.trim().trim_end_matches(" s").parse().ok().or(rows.last().map(|row| row.seconds));
        let signs = lanes
            .iter()
            .map(|(host, column)| (*host, [*column - 1, *column, *column + 1].map(|column| chars[column])));

        rows.push(PrintedRow {
            seconds: seconds.unwrap(),
            signs: signs.collect(),
            text: text.trim().to_owned(),
        });
    }
    rows
}

fn is_at(nanos: &Value, seconds: f64) -> bool {
    nanos.as_f64().is_some_and(|nanos| (nanos / 1e9 - seconds).abs() <= 0.000_501)
}

fn starts_with(name: &Value, beginning: &str) -> bool {
    name.as_str().is_some_and(|name| name.starts_with(beginning))
}

impl PrintedRow {
    fn find_host(&self, sign: char) -> Option<&'static str> {
        self.signs.iter().find(|(_, [_, own, _])| *own == sign).map(|(host, _)| *host)
    }

    fn find_number_after(&self, words: &str) -> Option<f64> {
        let (_, rest) = self.text.split_once(words)?;
        rest.split([' ', ',', ')']).next()?.parse().ok()
    }

    /// Returns whether a packet of the trace has the hosts and the times of this arrow. Between two nodes it
    /// must also have its fate, which the trace does not give for the packets of clients.
    fn has_packet(&self, src: &str, trace: &[Value]) -> bool {
        let is_dropped = self.signs.iter().any(|(_, signs)| signs.contains(&'╳'));
        let is_target = |event: &Value| {
            let mut lanes = self.signs.iter().filter(|(host, _)| starts_with(&event["dst"], host));
            lanes.any(|(_, [left, _, right])| "▶╳".contains(*left) || "◀╳".contains(*right))
        };
        let packets = trace.iter().filter(|event| starts_with(&event["src"], src) && is_target(event));
        let arrival = self.find_number_after("arrives at ");
        let has_copy = packets.clone().any(|event| {
            (event["kind"] == "packet" || (event["kind"] == "drop") == is_dropped)
                && (is_at(&event["at_ns"], self.seconds) || is_at(&event["sent_ns"], self.seconds))
                && arrival.is_none_or(|seconds| is_at(&event["at_ns"], seconds))
        });

        // The copy that arrives may be a retransmission.
        let was_sent = |seconds| packets.clone().any(|event| is_at(&event["sent_ns"], seconds));
        has_copy && self.find_number_after("sent at ").is_none_or(was_sent)
    }

    /// Returns whether the trace has this call, at this time and as often as the row says.
    fn has_file_operation(&self, node: &str, call: &str, trace: &[Value]) -> bool {
        let is_alike = |event: &&Value| {
            event["node"] == node
                && starts_with(&event["call"], call)
                && self.text.contains(event["path"].as_str().unwrap())
        };

        let later: Vec<_> =
            trace.iter().filter(is_alike).skip_while(|event| !is_at(&event["at_ns"], self.seconds)).collect();
        let size = self.find_number_after("writes ");
        later.len() as f64 >= self.find_number_after("(x").unwrap_or(1.0)
            && size.is_none_or(|size| later.iter().any(|event| event["bytes"] == size as u64))
    }

    /// Returns whether a fault begins or ends at this time, and lasts as long as the row says.
    fn has_fault(&self, trace: &[Value]) -> bool {
        let until = self.find_number_after("until ");
        let ends_in_time = |begin: &Value| {
            let mut ends = trace.iter().filter(|end| end["kind"] == "fault_ends");
            until.is_none_or(|until| {
                ends.any(|end| end["fault"] == begin["fault"] && is_at(&end["at_ns"], until))
            })
        };

        trace.iter().any(|event| {
            starts_with(&event["kind"], "fault_")
                && is_at(&event["at_ns"], self.seconds)
                && ends_in_time(event)
        })
    }

    /// Returns what the row is about and whether it is true, unless it is left to the other test.
    fn check(&self, trace: &[Value]) -> Option<(&'static str, bool)> {
        if let Some(src) = self.find_host('├').or(self.find_host('┤')) {
            return Some(("calls", self.has_packet(src, trace)));
        }
        if let Some(node) = self.find_host('◦') {
            let (_, call) = FILE_CALLS.iter().find(|(word, _)| self.text.starts_with(word))?;
            return Some(("files", self.has_file_operation(node, call, trace)));
        }
        let has_no_mark = self.signs.iter().all(|(_, [_, sign, _])| "│┊ ".contains(*sign));
        has_no_mark.then(|| ("faults", self.has_fault(trace)))
    }
}

#[test]
fn calls_file_operations_and_faults_are_in_the_trace() {
    let Some(workspace) = planted("service") else { return };
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for number in 0..few_or_many(3, 30) {
        let bug = ["compaction", "claim", "recovery"][number as usize % 3];
        let options = format!("--system service.toml --env BUG={bug}");
        let hunt = format!("hunt {options} --seed {} --fail-fast --budget 0s --for 1h", number / 3 * 100);
        assert_says(&workspace.shell(&format!("rm -rf failures; \"$RUMORMILL\" {hunt}")), 1, &[]);

        let run = format!("\"$RUMORMILL\" run \"$(ls failures/*.json | head -1)\" {options} --trace t.jsonl");
        let report = workspace.shell(&run).stdout;
        let trace = workspace.read("t.jsonl");
        let trace: Vec<_> = trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect();

        for row in parse_rows(&report) {
            if let Some((subject, is_true)) = row.check(&trace) {
                assert!(is_true, "{row:?}\n{report}");
                *counts.entry(subject).or_default() += 1;
            }
        }
    }

    assert!(counts.len() == 3 && counts.values().all(|count| *count >= 3), "{counts:?}");
}

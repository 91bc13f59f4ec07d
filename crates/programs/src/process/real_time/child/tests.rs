//! Tests of how stdout and stderr are split into lines. Byte slices replace the pipes of a process.

use std::cell::RefCell;

use super::*;
use crate::process::real_time::rate_limit::MAX_LINES_PER_SECOND;

/// Returns the outputs that are reported for a process that writes these chunks.
fn read_events(chunks: &[&[u8]]) -> Vec<String> {
    let events = RefCell::new(Vec::new());
    let chunks = chunks
        .iter()
        .fold(Box::new(io::empty()) as Box<dyn Read>, |reader, chunk| Box::new(reader.chain(*chunk)));

    read_stdout(chunks, |event| {
        events.borrow_mut().push(match event {
            StdoutEvent::Line(line) => format!("line {}", String::from_utf8_lossy(&line)),
            StdoutEvent::PartialLine(text) => format!("begins {}", String::from_utf8_lossy(&text)),
            StdoutEvent::NotStarted(error) => format!("not started: {:?}", error.kind()),
            StdoutEvent::TooLong => "too long".to_owned(),
            StdoutEvent::Flood => "too many".to_owned(),
            StdoutEvent::Eof => "end".to_owned(),
        });
        true
    });
    events.into_inner()
}

#[test]
fn stdout_is_split_into_lines() {
    let expected = ["line a", "line ", "begins b", "line bc", "begins {}", "begins {}", "end"];
    assert_eq!(read_events(&[b"a\n\nb", b"c\n{}"]), expected);
    assert_eq!(read_events(&[b"half"]), ["begins half", "begins half", "end"]);
    assert_eq!(read_events(&[b"\0cannot be started: 2\n"]), ["not started: NotFound", "end"]);
}

/// Stdout is read in chunks, and the last line of a chunk is usually incomplete.
#[test]
fn a_flood_causes_no_reports_of_incomplete_lines() {
    let flood = "nobody\n".repeat(5 * MAX_LINES_PER_SECOND as usize) + "x";
    let events = read_events(&[b"odd\n", b"y", flood.as_bytes()]);
    assert!(events.iter().any(|event| event == "too many"), "the flood is reported");
    let last = events.iter().rev().find(|event| event.starts_with("begins"));
    assert_eq!(last.map(String::as_str), Some("begins x"), "only the last line is reported as incomplete");
}

#[test]
fn a_line_that_is_too_long_is_skipped_once_and_to_its_end() {
    let chunk = [b'x'; 1 << 16];
    let mut chunks = vec![&chunk[..]; 2 * LONGEST_LINE / chunk.len() + 3];
    chunks.extend([&b"rest\nnext\n"[..], &chunk]);
    let events = read_events(&chunks);
    let complete: Vec<&String> = events.iter().filter(|event| !event.starts_with("begins ")).collect();
    assert_eq!(complete, ["too long", "line next", "end"]);
}

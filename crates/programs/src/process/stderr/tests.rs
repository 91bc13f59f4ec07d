//! Tests of how stderr is logged, kept and quoted.

use rumormill_search::judging::summary::programs::{ProgramError, ProgramIncidents};

use super::*;
use crate::report::error_lines::exit_cause;

fn nowhere() -> Destination {
    Destination { node: NodeId(0), now: Time::ZERO, queue: None, sink: None }
}

fn tail(text: &str) -> Vec<String> {
    copy_stderr(text.as_bytes(), nowhere(), || Time::ZERO)
}

#[test]
fn the_last_non_empty_lines_of_stderr_are_kept() {
    assert_eq!(tail(""), [""; 0]);
    assert_eq!(tail("  first\nsecond\n \n\n"), ["  first", "second"]);
    let long = format!("first\n{}the end", "x".repeat(3 * MAX_CHUNK_BYTES));
    let end = format!("{}the end", "x".repeat(MAX_STDERR_CHARS - 7));
    assert_eq!(tail(&long), ["first", &end]);
    // The newline counts towards the maximum length of a quoted line, too.
    assert_eq!(tail(&format!("{long}\nshort\n")), ["first", &end[1..], "short"]);
    assert_eq!(tail(&"x\n".repeat(100)).len(), TAIL_LINES);
}

#[test]
fn the_report_quotes_the_line_that_names_the_error() {
    let cause = |text: &str| exit_cause(&tail(text)).unwrap_or_default();
    for (language, text, expected) in [
        (
            "Python",
            "Traceback (most recent call last):\n  File \"n.py\", line 3\nKeyError: 'x'\n",
            "KeyError: 'x'",
        ),
        ("Go", "panic: boom\n\ngoroutine 1 [running]:\nmain.main()\n\t/n.go:9 +0x3d2\n", "panic: boom"),
        (
            "Node.js",
            "/n.js:3\n  throw x\n  ^\n\nError: boom\n    at x (/n.js:3)\n\nNode.js v18.13.0\n",
            "Error: boom",
        ),
        (
            "Ruby",
            "n.rb:5:in `x': boom (RuntimeError)\n\tfrom n.rb:9:in `<main>'\n",
            "n.rb:5:in `x': boom (RuntimeError)",
        ),
        (
            "Java",
            "Exception in thread \"main\" java.lang.Error: x\n\tat Node.main(Node.java:5)\n",
            "Exception in thread \"main\" java.lang.Error: x",
        ),
        (
            "Rust",
            "\nthread 'main' panicked at src/main.rs:2:5:\nboom\nnote: run with `RUST_BACKTRACE=1`\n",
            "thread 'main' panicked at src/main.rs:2:5: boom",
        ),
        (
            "Go",
            "panic: bad magic 0x1f\npanic({0x4a, 0x5b})\n\t/p.go:8\nmain.(*E).Error(...)\n\t/n.go:9\n",
            "panic: bad magic 0x1f",
        ),
        (
            "Java",
            "java.lang.Error: x\n\tat A.b\nCaused by: java.io.EOFException\n\t... 3 more\n",
            "Caused by: java.io.EOFException",
        ),
        (
            "C",
            "db: db.c:7: main: Assertion `n > 0' failed.\nAborted\n",
            "db: db.c:7: main: Assertion `n > 0' failed.",
        ),
        (
            "C++",
            "terminate called after throwing an instance of 'E'\n  what():  boom\nAborted\n",
            "  what():  boom",
        ),
        (
            "C++",
            "IO Error: torn\nStack:\n/lib/db.so(db::Exception::Raise+0x1c) [0x7f]\n#1 0x7f in db::Error\n",
            "IO Error: torn",
        ),
        ("none", "up\nbad checksum 0x1f\n0x7f10 in main\n", "bad checksum 0x1f"),
        ("Python", "RuntimeError('lost')\nstopping\n", "RuntimeError('lost')"),
        ("C", "fsync(3): fatal error (EIO)\nstopping\n", "fsync(3): fatal error (EIO)"),
        ("none", "first\nlast\n", "last"),
        ("none", "", ""),
    ] {
        assert_eq!(cause(text), expected, "{language}");
    }
}

#[test]
fn an_error_is_kept_above_a_stack_trace_of_any_length_but_not_above_other_lines() {
    let goroutines = "goroutine 7 [select]:\nmain.serve()\n\t/n.go:9 +0x3d2\n".repeat(100);
    let crash = format!("starts\npanic: boom\n{goroutines}exit status 2\n");
    assert_eq!(exit_cause(&tail(&crash)).unwrap(), "panic: boom");
    assert_eq!(exit_cause(&tail(&(crash + &"goes on\n".repeat(TAIL_LINES)))).unwrap(), "goes on");
}

#[test]
fn lines_reach_the_queue_whole_and_bounded() {
    let queue = LogQueue::default();
    let mut log = StderrLog::default();
    let startup: String = (0..200_000).map(|number| format!("line {number}\n")).collect();
    for chunk in startup.as_bytes().chunks(MAX_CHUNK_BYTES) {
        log.add(chunk);
    }

    assert!(log.unassigned_text().len() <= MAX_UNASSIGNED_BYTES);
    log.assign_to(Destination { queue: Some(queue.clone()), ..nowhere() });
    assert_eq!(queue.take().last().unwrap().text, "line 199999");
    for chunk in [&b"in \xc3"[..], b"\xa9 parts\n\n", &[b'x'; 3 * MAX_LINE_BYTES], b"\nno newline"] {
        log.add(chunk);
    }

    log.end_step(None);
    let cut = "x".repeat(MAX_LINE_BYTES - CUT_MARK.len()) + CUT_MARK;
    let texts: Vec<String> = queue.take().into_iter().map(|line| line.text).collect();
    assert_eq!(texts, ["in é parts", &cut, "no newline"]);
}

#[test]
fn an_error_is_found_among_the_lines_of_one_step() {
    let mut log = StderrLog::default();
    log.add(b"starts\n");
    assert_eq!(log.take_error(), None);
    log.add(b"Traceback (most recent call last):\n  File \"n.py\", line 3\nNameError: x\n");
    assert_eq!(log.take_error().unwrap()[2], "NameError: x");
    assert_eq!(log.take_error(), None, "each error is returned once");

    let mut incidents = ProgramIncidents::default();
    let lines = ["Traceback", "NameError: x"].map(str::to_owned);
    let error = |node, stderr| ProgramError { node: NodeId(node), at: None, stderr };
    incidents.add_error(error(0, [lines.clone(), lines.clone()].concat()));
    incidents.add_error(error(1, lines.to_vec()));
    assert_eq!(incidents.errors, [error(0, lines.to_vec())]);
}

#[test]
fn the_error_of_a_client_outlasts_a_stall_but_not_its_step() {
    let aborted = ProcessEnd::Signaled(signal_hook::consts::SIGABRT);
    let stall_end = Time::from_nanos(1_000);
    let mut log = StderrLog::default();
    log.add(b"panicked at c.rs");
    log.set_stalls(std::iter::once(stall_end));
    log.take_unassigned_text();

    log.end_stalls(stall_end);
    log.add(b":3:1\n");
    assert_eq!(log.locate_crash(aborted).unwrap(), "c.rs:3");

    log.set_stalls(std::iter::empty());
    log.take_unassigned_text();
    assert_eq!(log.locate_crash(aborted), None);
}

#[test]
fn an_error_is_dropped_if_too_much_text_follows_it() {
    for step_count in [1, 4] {
        let mut log = StderrLog::default();
        log.add(b"db.c:7: fatal: torn\n");
        assert!(log.locate_crash(ProcessEnd::Exited(1)).is_some());

        for _ in 0..step_count {
            log.add(&vec![b' '; 2 * logged_text::MAX_BYTES / step_count]);
            log.end_step(None);
            log.begin_step(Time::ZERO);
        }
        assert_eq!(log.locate_crash(ProcessEnd::Exited(1)), None, "{step_count} steps");
    }
}

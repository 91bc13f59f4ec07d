//! Tests of how stderr is logged, kept and quoted.

use super::*;

#[test]
fn the_last_non_empty_lines_of_stderr_are_kept() {
    let tail = |text: &str| copy_stderr(text.as_bytes(), NodeId(0), LogSink::Nowhere);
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
    let cause = |text: &str| {
        exit_cause(&copy_stderr(text.as_bytes(), NodeId(0), LogSink::Nowhere)).unwrap_or_default()
    };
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
        ("none", "first\nlast\n", "last"),
        ("none", "", ""),
    ] {
        assert_eq!(cause(text), expected, "{language}");
    }
}

#[test]
fn a_log_is_kept_in_full_across_restarts() {
    let folder = tempfile::tempdir().unwrap();
    let logs = Logs::Folder(folder.path().to_owned());
    let long = "x".repeat(3 * MAX_CHUNK_BYTES);
    for (incarnation, text) in [(0, "an earlier run"), (0, &long), (1, "again")] {
        copy_stderr(text.as_bytes(), NodeId(3), open_log(&logs, NodeId(3), incarnation).unwrap());
    }
    assert_eq!(std::fs::read_to_string(folder.path().join("n3.log")).unwrap(), long + "again");
}

#[test]
fn an_error_is_found_among_the_lines_of_one_step() {
    let mut log = StderrLog::default();
    log.add(b"starts\n");
    assert_eq!(log.take_error(), None);
    log.add(b"Traceback (most recent call last):\n  File \"n.py\", line 3\nNameError: x\n");
    assert_eq!(log.take_error().unwrap()[2], "NameError: x");
    assert_eq!(log.take_error(), None, "each error is returned once");
    let (mut errors, lines) = (NodeErrors::default(), ["Traceback", "NameError: x"].map(str::to_owned));
    errors.add("n0 wrote", [lines.clone(), lines.clone()].concat());
    errors.add("n1 wrote", lines.to_vec());
    assert_eq!(errors.texts(), ["n0 wrote:\n  Traceback\n  NameError: x"]);
}

//! Keeps the notes of the library out of the output of a passing test.
//!
//! The library writes them past the capture of the test harness, so that users see what a pass has left out.
//! Only another process can capture them.

use std::process::Command;

/// The argument that tells a test that another process captures its output. No test has this name.
const CAPTURED: &str = "captured-by-its-parent";

/// Runs the body of the calling test in a process of its own, and shows its output only if it fails.
///
/// If the harness runs a test on its main thread, the test does not know its name, and its body runs here.
pub fn capture_notes(body: impl FnOnce()) {
    let thread = std::thread::current();
    let name = thread.name().unwrap();
    if name == "main" || std::env::args().any(|argument| argument == CAPTURED) {
        return body();
    }

    // The process inherits all variables, because some of them choose the size of the test.
    let mut command = Command::new(std::env::current_exe().unwrap());
    let output = command.args(["--exact", name, CAPTURED, "--include-ignored"]).output().unwrap();

    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && stdout.contains(" 1 passed;"), "{stdout}\n{stderr}");
}

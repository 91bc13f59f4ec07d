//! What tests need to run under qemu-user, as they do in `just arm`.
#![allow(dead_code, reason = "each test program uses a part")]

use std::ffi::OsString;
use std::io::Write as _;
use std::process::Command;

/// Returns the emulator with which Cargo has started this program, if any.
fn find_emulator() -> Option<OsString> {
    if cfg!(target_arch = "aarch64") {
        std::env::var_os("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUNNER")
    } else {
        None
    }
}

/// Returns a command that starts this program again. It does not need Linux to know the emulator.
pub(crate) fn new_own_command() -> Command {
    let program = std::env::current_exe().expect("the program has a path");
    let Some(emulator) = find_emulator() else { return Command::new(program) };

    let mut command = Command::new(emulator);
    command.arg(program);
    command
}

/// Returns whether the calling test must be skipped, and then says so with the reason.
pub(crate) fn skip_under_emulator(reason: &str) -> bool {
    if find_emulator().is_none() {
        return false;
    }

    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    // The harness would capture `eprintln!`.
    _ = writeln!(std::io::stderr(), "skipped: {test} needs a real processor, because {reason}.");
    true
}

//! cola panics if it receives an edit again while that edit waits in its backlog.

use std::panic;
use std::process::ExitCode;

use cola::Replica;

fn main() -> ExitCode {
    let mut writer = Replica::new(1, 0);
    let mut reader = writer.fork(2);
    let _delayed = writer.inserted(0, 1);
    let second = writer.inserted(1, 1);
    assert_eq!(reader.integrate_insertion(&second), None, "the edit does not wait in the backlog");

    let outcome = panic::catch_unwind(panic::AssertUnwindSafe(|| reader.integrate_insertion(&second)));
    if outcome.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

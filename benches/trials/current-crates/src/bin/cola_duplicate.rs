//! cola panics if it receives an edit again while that edit waits in its backlog.

use std::panic;
use std::process::ExitCode;

use cola::Replica;

fn main() -> ExitCode {
    let mut writer = Replica::new(1, 0);
    let mut reader = writer.fork(2);
    let _delayed = writer.inserted(0, 1);
    let second = writer.inserted(1, 1);

    let outcome = panic::catch_unwind(panic::AssertUnwindSafe(|| {
        assert_eq!(reader.integrate_insertion(&second), None);
        assert_eq!(reader.integrate_insertion(&second), None);
    }));
    if outcome.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

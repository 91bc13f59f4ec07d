//! The error that ends a command early, with its exit code. A run that fails is no such error, but a result.

use std::io;
use std::path::Path;

/// Exit codes of a command that stops early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    /// The reader closed the pipe on stdout, as `head` does. This is not an error.
    ClosedPipe = 0,
    /// The program under test exited before the run began.
    NodeFails = 1,
    /// A node in Rust lacks a method that the runs need, so there is no verdict.
    IncompleteNode = 2,
    Usage = 64,
    BadScenario = 65,
    Internal = 70,
    Io = 74,
    Interrupted = 130,
}

/// An error that ends a command: the exit code and the message for the user.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    pub(crate) text: String,
}

impl Failure {
    pub(crate) fn usage(text: impl ToString) -> Failure {
        Failure { exit: Exit::Usage, text: text.to_string() }
    }

    pub(crate) fn bad_scenario(text: impl ToString) -> Failure {
        Failure { exit: Exit::BadScenario, text: text.to_string() }
    }

    pub(crate) fn incomplete_node(text: String) -> Failure {
        Failure { exit: Exit::IncompleteNode, text }
    }

    pub(crate) fn interrupted(text: impl Into<String>) -> Failure {
        Failure { exit: Exit::Interrupted, text: text.into() }
    }

    pub(crate) fn internal(text: impl ToString) -> Failure {
        Failure { exit: Exit::Internal, text: text.to_string() }
    }

    /// Converts an error of a write to stdout. A closed pipe becomes exit code 0 without a message.
    pub(crate) fn stdout(error: &io::Error) -> Failure {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Failure { exit: Exit::ClosedPipe, text: String::new() },
            _ => Failure::io("stdout", error),
        }
    }

    pub(crate) fn io(context: &str, error: &io::Error) -> Failure {
        Failure { exit: Exit::Io, text: format!("{context}: {error}") }
    }

    pub(crate) fn file(path: &Path, error: &io::Error) -> Failure {
        Failure::io(&path.display().to_string(), error)
    }
}

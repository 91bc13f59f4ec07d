//! The parts of a [`ProgramFailure`](rumormill_search::judging::summary::programs::ProgramFailure) that
//! both engines derive from a process.

use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;

use rumormill_node::base::text::log_line::{clean as clean_log_line, decode as decode_log_line};
use rumormill_search::judging::summary::programs::ProcessEnd;

/// Maximum number of bytes of the last input that are kept.
const MAX_INPUT_BYTES: usize = 1_000;

/// Returns how a process ended whose pipes are closed. `status` is `None` if it still runs.
pub(super) fn to_process_end(status: Option<ExitStatus>) -> ProcessEnd {
    let exited = status.and_then(|status| status.code()).map(ProcessEnd::Exited);
    let signaled = status.and_then(|status| status.signal()).map(ProcessEnd::Signaled);
    exited.or(signaled).unwrap_or(ProcessEnd::ClosedPipes)
}

/// The beginning of the last line or packet that a process was given.
#[derive(Debug, Default)]
pub(super) struct LastInput(Vec<u8>);

impl LastInput {
    pub(super) fn set(&mut self, input: &[u8]) {
        self.0.clear();
        self.0.extend_from_slice(&input[..input.len().min(MAX_INPUT_BYTES)]);
        if input.len() > MAX_INPUT_BYTES {
            self.0.extend_from_slice(b" ..");
        }
    }

    pub(super) fn to_text(&self) -> Option<String> {
        (!self.0.is_empty()).then(|| clean_log_line(&decode_log_line(&self.0)))
    }
}

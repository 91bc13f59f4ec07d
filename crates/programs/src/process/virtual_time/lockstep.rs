//! A process that speaks the lockstep protocol: after each input it reports that it is done, and which timers
//! it sets and cancels.

use std::io;
use std::sync::LazyLock;
use std::time::Duration;

use rumormill_node::id::{Members, NodeId};
use rumormill_node::time::Span;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use super::StartError;
use super::stepped_process::{
    INIT_TIMEOUT, MAX_STEP_BYTES, MAX_STEP_LINES, Process, ProcessFailure, STARTUP_TIMEOUT, STEP_TIMEOUT,
    StepOutput, TimerUpdates,
};
use crate::process::external_node::Timer;
use crate::process::line::shorten_line;
use crate::process::process_handle::EXIT_TIMEOUT;
use crate::process::process_tree::ProcessTimeout;
use crate::process::system::System;
use crate::process::{guard, java, startup};

mod pool;

pub(super) use pool::LockstepPool;

/// Returns environment variables that make the runtimes of many languages deterministic and quick to start.
/// All nodes get the same values.
pub(super) fn deterministic_env() -> Vec<(&'static str, &'static str)> {
    vec![
        ("PYTHONHASHSEED", "0"),
        ("PERL_HASH_SEED", "0"),
        ("PERL_PERTURB_KEYS", "0"),
        ("TZ", "UTC"),
        ("LANG", "C.UTF-8"),
        // Loading certificates triples the startup time of Node.js, and nodes have no real network.
        ("NODE_EXTRA_CA_CERTS", ""),
        (java::OPTIONS_VARIABLE, &JAVA_OPTIONS),
    ]
}

/// JVM options that cut the startup time by a third: only the C1 compiler is used, with ten times the usual
/// compile thresholds. Background compilation is off, because only one thread runs at a time.
static JAVA_OPTIONS: LazyLock<String> = LazyLock::new(|| {
    java::options("-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=10 -XX:-BackgroundCompilation")
});

/// Maximum time to wait for output before the time and memory limits of the process are checked again.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A process that speaks the lockstep protocol.
#[derive(Debug)]
struct Lockstep {
    process: Process,
    /// Maximum real time that the process may take to handle the next input.
    timeout: Duration,
}

/// Classification of a program's reply to its first `init`.
enum InitReply {
    /// The supervisor could not start the program.
    SpawnFailed(io::Error),
    /// The program speaks the lockstep protocol. If `can_reset`, a later `init` drops all state.
    Lockstep { can_reset: bool },
    /// The program has sent `done`, but has not answered `init` yet.
    Done,
    /// The program answers `init` without the field `lockstep`.
    NoLockstep,
}

impl Lockstep {
    fn start(system: &System) -> io::Result<Lockstep> {
        let process =
            Process::start(&system.node_program(), system.variables.environment(&deterministic_env()))?;
        Ok(Lockstep { process, timeout: STARTUP_TIMEOUT })
    }

    /// Sends the program an `init` that offers the lockstep protocol.
    ///
    /// Returns `None` if the program declines, and otherwise `Some(can_reset)`: whether a later `init` resets
    /// the program's state.
    ///
    /// # Errors
    /// If the program cannot be started.
    fn offer_lockstep(&mut self, members: &Members) -> Result<Option<bool>, StartError> {
        let first_node = members.iter().next().unwrap_or(NodeId(0));
        let init_fields = startup::init_fields(first_node, members);
        let line = format!(
            "{{\"id\":0,\"src\":\"c0\",\"dest\":\"{first_node}\",\"at\":0,\"seed\":0,\"body\":{{{init_fields},\"lockstep\":1,\"msg_id\":1}}}}\n"
        );

        self.timeout = INIT_TIMEOUT;
        let result = self.exchange(line.as_bytes(), parse_init_reply);
        self.timeout = STARTUP_TIMEOUT;
        match result {
            Ok((_, InitReply::SpawnFailed(error))) => Err(StartError::NotStarted(error)),
            Ok((_, InitReply::Lockstep { can_reset })) => {
                Ok(self.exchange(b"", parse_done).is_ok().then_some(can_reset))
            }
            Ok((_, InitReply::Done)) => Ok(Some(false)),
            Ok((_, InitReply::NoLockstep)) | Err(_) => Ok(None),
        }
    }

    /// Returns what a process that has just accepted lockstep wrote to stderr before it read `init`: all but
    /// the lines that a second `init` causes. The program must be able to reset. Returns `None` if it fails
    /// at that second `init`.
    fn find_startup_stderr(&mut self, members: &Members) -> Option<Vec<u8>> {
        let text = self.process.stderr_log.unassigned_text().to_vec();
        if text.is_empty() {
            return Some(text);
        }

        self.process.stderr_log.reset();
        self.offer_lockstep(members).ok()??;
        let is_newline = |byte: &u8| *byte == b'\n';
        let init_count = self.process.stderr_log.unassigned_text().split_inclusive(is_newline).count();
        let lines: Vec<&[u8]> = text.split_inclusive(is_newline).collect();
        Some(lines[..lines.len().saturating_sub(init_count)].concat())
    }

    /// Returns what the program has printed since its last step, which it must not do.
    fn take_stray_output(&mut self) -> Result<Option<Vec<u8>>, ProcessFailure> {
        self.process.check_memory()?;
        self.process.log_burst = Default::default();
        self.process.read_output()?;
        let has_stray_output = !self.process.output.is_empty() && self.process.spawn_error().is_none();
        Ok(has_stray_output.then(|| std::mem::take(&mut self.process.output)))
    }

    /// Sends a line, and collects the output up to the message `done`.
    fn step(&mut self, line: &[u8]) -> Result<StepOutput, ProcessFailure> {
        let (lines, timer_updates) = self.exchange(line, parse_done)?;
        self.process.stderr_log.end_step(None);
        self.timeout = STEP_TIMEOUT;
        Ok(StepOutput { lines, packets: Vec::new(), timer_updates })
    }

    /// Writes `input` to the program, and reads lines until `parse_terminator` accepts one.
    /// Returns the earlier lines and its result.
    fn exchange<T>(
        &mut self,
        mut input: &[u8],
        parse_terminator: impl Fn(&[u8]) -> Option<T>,
    ) -> Result<(Vec<Vec<u8>>, T), ProcessFailure> {
        let mut timeout = ProcessTimeout::start(self.timeout);
        let mut lines = Vec::new();
        let mut scanned_bytes = 0;
        let mut collected_bytes = 0;

        // The loop goes on reading after stdin is closed, because the output may show why the program closed
        // stdin.
        let mut is_stdin_closed = false;
        loop {
            match self.process.write_input(input) {
                Some(written_bytes) => input = &input[written_bytes..],
                None => {
                    if !is_stdin_closed {
                        timeout = ProcessTimeout::start(EXIT_TIMEOUT);
                    }
                    is_stdin_closed = true;
                    input = &[];
                }
            }

            let buffer = &mut self.process.output;
            let mut line_start = 0;
            while let Some(newline_offset) = buffer[scanned_bytes..].iter().position(|byte| *byte == b'\n') {
                let line_end = scanned_bytes + newline_offset;
                let line = &buffer[line_start..line_end];
                if let Some(terminator) = parse_terminator(line) {
                    buffer.drain(..=line_end);
                    return Ok((lines, terminator));
                }

                collected_bytes += line.len();
                lines.push(line.to_vec());
                line_start = line_end + 1;
                scanned_bytes = line_end + 1;
            }

            buffer.drain(..line_start);
            scanned_bytes = buffer.len();
            let ending = if is_stdin_closed { ProcessFailure::Ended } else { ProcessFailure::Hangs };
            let failure = timeout.is_expired(&self.process.handle).then_some(ending);
            let result = failure.map_or(Ok(()), Err).and_then(|()| {
                self.wait_for_pipes(!input.is_empty());
                self.process.check_memory()?;
                self.process.read_output()
            });
            if let Err(failure) = result {
                // Keep the output for the report: it may explain the failure, or contain the supervisor's
                // spawn error.
                lines.push(std::mem::take(&mut self.process.output));
                self.process.output = lines.join(&b'\n');
                return Err(failure);
            }

            if self.process.output.len() + collected_bytes > MAX_STEP_BYTES || lines.len() > MAX_STEP_LINES {
                return Err(ProcessFailure::Floods);
            }
        }
    }

    /// Waits at most [`POLL_INTERVAL`] until stdout or stderr is readable.
    /// If `has_input`, a writable stdin also ends the wait.
    fn wait_for_pipes(&self, has_input: bool) {
        let timeout = Timespec { tv_sec: 0, tv_nsec: POLL_INTERVAL.as_nanos() as i64 };
        let Process { stdin, stdout, stderr, .. } = &self.process;
        let readable = PollFlags::IN;
        let writable = PollFlags::OUT;
        let mut fds =
            [PollFd::new(stdout, readable), PollFd::new(stderr, readable), PollFd::new(stdin, writable)];
        // The result of `poll` does not matter: the caller tries to read and to write in any case.
        _ = poll(&mut fds[..if has_input { 3 } else { 2 }], Some(&timeout));
    }
}

/// Interprets a line as the answer to the first `init`. Returns `None` for any other message.
fn parse_init_reply(line: &[u8]) -> Option<InitReply> {
    #[derive(Deserialize)]
    struct InitLine {
        body: InitBody,
    }

    #[derive(Deserialize)]
    struct InitBody {
        r#type: String,
        #[serde(default)]
        lockstep: u64,
        #[serde(default)]
        reset: bool,
    }

    if let Some(error) = guard::parse_spawn_error(line) {
        return Some(InitReply::SpawnFailed(error));
    }
    if parse_done(line).is_some() {
        return Some(InitReply::Done);
    }

    let InitLine { body } = serde_json::from_slice(line).ok()?;
    (body.r#type == "init_ok").then_some(match body.lockstep {
        1 => InitReply::Lockstep { can_reset: body.reset },
        _ => InitReply::NoLockstep,
    })
}

/// Parses a `done` message. Returns `None` for any other message.
fn parse_done(line: &[u8]) -> Option<TimerUpdates> {
    #[derive(Deserialize)]
    struct DoneLine<'a> {
        dest: &'a str,
        #[serde(borrow)]
        body: &'a RawValue,
    }

    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Body {
        #[serde(rename = "type")]
        _type: IgnoredAny,
        /// The message id is accepted and ignored, because some programs number all their messages.
        #[serde(rename = "msg_id", default)]
        _msg_id: IgnoredAny,
        #[serde(default)]
        timers: Vec<(u64, f64)>,
        #[serde(default)]
        cancel: Vec<u64>,
    }

    // Skip the parsing for most lines: a `done` message always contains this word.
    if !line.windows(8).any(|word| word == b"lockstep") {
        return None;
    }

    let DoneLine { dest, body } = serde_json::from_slice(line).ok()?;
    (dest == "lockstep").then(|| {
        let invalid_updates = |reason: String| {
            let excerpt = shorten_line(body.get().as_bytes());
            let advice =
                "\"timers\": [[7, 500]] sets timer 7 for 500 ms from now, \"cancel\": [7] cancels it";
            let error = Some(format!("sent an invalid \"done\" message {excerpt}: {reason}; {advice}"));
            TimerUpdates { error, ..TimerUpdates::default() }
        };

        let to_span = |millis: f64| Span::from_nanos((millis * 1e6).round() as u64);
        match serde_json::from_str(body.get()) {
            Ok(Body { timers, cancel, .. }) => match timers.iter().find(|(_, millis)| *millis < 0.0) {
                Some((id, millis)) => invalid_updates(format!("timer {id} is set for {millis} ms")),
                None => TimerUpdates {
                    timers: timers
                        .into_iter()
                        .map(|(id, millis)| (Timer::Own(id), to_span(millis)))
                        .collect(),
                    cancel: cancel.into_iter().map(Timer::Own).collect(),
                    error: None,
                },
            },
            Err(error) => {
                // Omit serde's position, which is relative to the body.
                let error = error.to_string();
                invalid_updates(error.split(" at line ").next().unwrap_or(&error).to_owned())
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_timers_are_reported_with_a_reason() {
        let parse = |body: &str| {
            let line = format!("{{\"src\": \"n0\", \"dest\": \"lockstep\", \"body\": {body}}}");
            parse_done(line.as_bytes()).unwrap()
        };
        let valid = parse(r#"{"type": "done", "timers": [[7, 0.5]], "cancel": [3]}"#);
        assert_eq!(valid.timers, [(Timer::Own(7), Span::from_nanos(500_000))]);
        assert_eq!((valid.cancel, valid.error), (vec![Timer::Own(3)], None));

        for (body, reason) in [
            (r#"{"type": "done", "timers": [7]}"#, "invalid type: integer `7`"),
            (r#"{"type": "done", "timer": [[7, 500]]}"#, "unknown field `timer`"),
            (r#"{"type": "done", "timers": [[7, -1]]}"#, "timer 7 is set for -1 ms"),
        ] {
            let error = parse(body).error.unwrap();
            assert!(error.contains(reason), "{error}");
        }

        assert!(parse_done(br#"{"dest": "n1", "body": {"type": "lockstep"}}"#).is_none());
    }
}

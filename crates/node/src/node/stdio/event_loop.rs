//! The event loop of a node on stdin and stdout: a real clock, and output that is flushed after each event.
//!
//! This module does not parse the lines.

use std::io::{self, Read, Write};
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Instant;

use super::input::{Input, InputEvent};
use super::sleeper::{InputWaker, SleepOffers};
use super::{Output, Stdio, Storage};
use crate::base::text::format_count;
use crate::base::time::{Span, Time};
use crate::node::data_folder::{DataError, DataFolder};
use crate::node::wall_clock::WallClock;
use crate::node::wire::NotSerializable;

/// Maximum time for which a node with tasks may finish its open requests after the end of the input.
const MAX_DRAIN_TIME: Span = Span::from_secs(5);

/// An error that ends [`serve`].
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// Reading the input or writing the output failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The system could not create the thread that reads the input.
    #[error(
        "cannot create a thread to read stdin; raise the limit on processes (ulimit -u), or end other processes: {0}"
    )]
    NoThread(io::Error),
    /// The type of the node's messages cannot be sent as JSON.
    #[error(transparent)]
    Stranded(#[from] NotSerializable),
    /// The durable state cannot be loaded or stored.
    #[error(transparent)]
    Data(DataError),
}

/// Like [`serve`], but the node keeps its state in a folder of its own inside `parent`, and starts from it.
/// So all nodes of a cluster can be given the same path. [`DataFolder::open_in`] explains the arguments.
///
/// As in the simulator, no effect leaves before the state that precedes it is on disk.
///
/// # Errors
/// Those of [`serve`], and if the state cannot be loaded or stored.
pub fn serve_in_folder(
    host: Stdio,
    parent: impl AsRef<Path>,
    protocol: &str,
    input: Box<dyn Read + Send>,
    output: &mut dyn Write,
    log: &mut dyn Write,
) -> Result<(), Failure> {
    let storage = Storage::Unopened { parent: parent.as_ref().to_owned(), protocol: protocol.to_owned() };
    serve(with_storage(host, storage), input, output, log)
}

/// Like [`serve_in_folder`], for a folder that is open already, and so belongs to one node.
///
/// # Errors
/// Those of [`serve`], and if the state cannot be loaded or stored.
pub fn serve_with_data(
    host: Stdio,
    folder: DataFolder,
    input: Box<dyn Read + Send>,
    output: &mut dyn Write,
    log: &mut dyn Write,
) -> Result<(), Failure> {
    serve(with_storage(host, Storage::of_folder(folder)), input, output, log)
}

fn with_storage(host: Stdio, storage: Storage) -> Stdio {
    assert!(host.node.node().is_none(), "a node gets its folder before `init`");
    Stdio { storage, ..host }
}

/// Serves a node until `input` ends or `output` is closed. Both are normal ends, not errors.
///
/// At the end of the input, an async node gets up to 5 s for its open requests. If any stay without a
/// response, a line in `log` says so.
///
/// # Errors
/// If reading or writing fails for another reason, if the reader thread cannot be created, or if the type of
/// the messages cannot be sent as JSON. Also if the node has a durable state or files, unless the host is
/// [in memory](Stdio::in_memory).
pub fn serve(
    mut host: Stdio,
    input: Box<dyn Read + Send>,
    output: &mut dyn Write,
    log: &mut dyn Write,
) -> Result<(), Failure> {
    if let Some(error) = host.serialization_error() {
        return Err(error.clone().into());
    }
    if host.node.needs_disk() && matches!(host.storage, Storage::Unchosen) {
        return Err(Failure::Data(DataError::NoFolder));
    }

    host.wall_clock = WallClock::System;
    let waker = InputWaker::default();
    let offers = SleepOffers::open(waker.clone());
    // All handlers run on the current thread.
    let mut input = Input::spawn(input, waker).map_err(Failure::NoThread)?;

    let clock = Clock::start();
    let mut stop_at = None;
    loop {
        let deadline = host.next_timer().into_iter().chain(stop_at).min();
        let event = wait_for_event(&mut host, &mut input, &offers, &clock, deadline);
        let now = clock.read(&host);
        match event {
            Some(InputEvent::Line(line)) => host.line(&line, now),
            Some(InputEvent::TooLong) => host.skip_long_line(),
            Some(InputEvent::Failed(error)) => return Err(error.into()),
            Some(InputEvent::Ended) if offers.accepted().is_some() => stop_at = Some(now + MAX_DRAIN_TIME),
            Some(InputEvent::Ended) => stop_at = Some(now),
            None => {}
        }

        // The driver takes a store for finished once the host has it, so no timer may fire before this.
        if flush(&mut host, output, log)?.is_break() {
            return Ok(());
        }

        host.fire(clock.read(&host));
        if flush(&mut host, output, log)?.is_break() {
            return Ok(());
        }

        if stop_at.is_some_and(|time| host.count_open_calls() == 0 || clock.read(&host) >= time) {
            break;
        }
    }

    if let count @ 1.. = host.count_open_calls() {
        let requests = format_count(count as u64, "request");
        _ = writeln!(log, "rumormill: the input has ended, and {requests} got no response");
    }
    Ok(())
}

/// Returns the next event of the input, or `None` if timers may be due first.
fn wait_for_event(
    host: &mut Stdio,
    input: &mut Input,
    offers: &SleepOffers,
    clock: &Clock,
    deadline: Option<Time>,
) -> Option<InputEvent> {
    if let Some(sleep) = offers.accepted() {
        let now = clock.read(host);
        let limit = deadline.unwrap_or(Time::MAX).since(now);
        let event = input.poll();
        let was_idle = host.node.sleep_if_idle(now, &mut || {
            if event.is_none() && !limit.is_zero() {
                sleep(limit);
            }
        });
        if was_idle || event.is_some() {
            return event.or_else(|| input.poll());
        }
    }

    input.wait(deadline.map(|due| due.since(clock.read(host)).into()))
}

/// Performs the pending stores, and writes all output. Returns `Break` if `output` is closed.
fn flush(host: &mut Stdio, output: &mut dyn Write, log: &mut dyn Write) -> Result<ControlFlow<()>, Failure> {
    let out = host.take_output();
    write_log(&out, log);
    match store_and_write(host, &out.lines, output) {
        Err(Failure::Io(error)) if error.kind() == io::ErrorKind::BrokenPipe => Ok(ControlFlow::Break(())),
        result => result.map(ControlFlow::Continue),
    }
}

/// The monotonic clock of a served node.
struct Clock(Instant);

impl Clock {
    #[expect(clippy::disallowed_methods, reason = "this host runs in real time")]
    fn start() -> Clock {
        Clock(Instant::now())
    }

    /// Returns the time since the start. With a data folder, it counts from the node's first start.
    fn read(&self, host: &Stdio) -> Time {
        let elapsed_nanos = u64::try_from(self.0.elapsed().as_nanos()).unwrap_or(u64::MAX);
        Time::from_nanos(elapsed_nanos) + host.storage.age()
    }
}

/// Writes the host's log and the node's notes.
/// Errors are ignored: stderr may be closed, and there is no other place to report an error.
fn write_log(out: &Output, log: &mut dyn Write) {
    for line in &out.log {
        _ = writeln!(log, "rumormill: {line}");
    }
    for note in &out.notes {
        _ = log.write_all(format!("{note}\n").as_bytes());
    }
}

/// Performs the pending stores, each after the lines that precede it, and then writes the last lines.
fn store_and_write(host: &mut Stdio, last_lines: &[u8], output: &mut dyn Write) -> Result<(), Failure> {
    for store in host.writer.stores.drain(..) {
        output.write_all(&store.lines_before)?;
        output.flush()?;
        let state = store.state.map_err(Failure::Data)?;
        let folder = host.storage.folder_mut().expect("only a node with a folder stores");
        folder.store_encoded(state).map_err(Failure::Data)?;
    }
    output.write_all(last_lines)?;
    Ok(output.flush()?)
}

//! Reads the lines of the input on a thread of its own, so that the event loop can wait for a line and for a
//! timer at once. This module does not parse the lines.

use std::io::{self, BufRead, BufReader, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use super::LONGEST_LINE;
use super::sleeper::InputWaker;

const BUFFER_BYTES: usize = 1 << 16;

/// Maximum number of batches that the thread has read and the node has not begun to handle.
const MAX_UNREAD_BATCHES: usize = 32;

/// An event from the reader thread.
pub(super) enum InputEvent {
    Line(Vec<u8>),
    TooLong,
    Failed(io::Error),
    Ended,
}

/// The events that were read without waiting. With single events, the threads would switch for most lines.
type Batch = Vec<InputEvent>;

/// The end of the input that the event loop holds.
pub(super) struct Input {
    batches: Receiver<Batch>,
    /// This keeps the channel open, so that the loop can still wait for timers after the end of the input.
    _sender: SyncSender<Batch>,
    batch: std::vec::IntoIter<InputEvent>,
}

impl Input {
    /// Starts the thread, which calls `waker` whenever it has new events.
    pub(super) fn spawn(reader: Box<dyn Read + Send>, waker: InputWaker) -> io::Result<Input> {
        let (sender, batches) = sync_channel(MAX_UNREAD_BATCHES);
        let of_thread = sender.clone();
        std::thread::Builder::new().spawn(move || {
            // A reader that panics has ended, too.
            _ = catch_unwind(AssertUnwindSafe(|| send_batches(reader, &of_thread, &waker)));
            _ = of_thread.send(vec![InputEvent::Ended]);
            waker.wake();
        })?;
        Ok(Input { batches, _sender: sender, batch: Batch::new().into_iter() })
    }

    /// Returns the next event if it has been read already.
    pub(super) fn poll(&mut self) -> Option<InputEvent> {
        self.take_event(|batches| batches.try_recv().ok())
    }

    /// Returns the next event, or `None` if the timeout ends first.
    pub(super) fn wait(&mut self, timeout: Option<Duration>) -> Option<InputEvent> {
        self.take_event(|batches| match timeout {
            Some(timeout) => batches.recv_timeout(timeout).ok(),
            None => batches.recv().ok(),
        })
    }

    fn take_event(&mut self, receive: impl FnOnce(&Receiver<Batch>) -> Option<Batch>) -> Option<InputEvent> {
        if self.batch.as_slice().is_empty() {
            self.batch = receive(&self.batches)?.into_iter();
        }
        self.batch.next()
    }
}

/// Sends batches until the input ends or fails, or the event loop has ended.
fn send_batches(reader: Box<dyn Read + Send>, sender: &SyncSender<Batch>, waker: &InputWaker) {
    let mut reader = BufReader::with_capacity(BUFFER_BYTES, reader);
    let mut batch = Batch::new();
    while let Some(event) = read_event(&mut reader) {
        let has_failed = matches!(event, InputEvent::Failed(_));
        batch.push(event);

        // Only a whole line in the buffer can be read without waiting.
        let has_further_line = !has_failed && reader.buffer().contains(&b'\n');
        if has_further_line {
            continue;
        }

        let has_loop_ended = sender.send(std::mem::take(&mut batch)).is_err();
        if has_loop_ended || has_failed {
            return;
        }
        waker.wake();
    }
}

/// Reads a line. Returns `None` at the end of the input.
fn read_event(reader: &mut impl BufRead) -> Option<InputEvent> {
    // Read one byte more than a line may have. If no newline comes by then, discard the rest of the line.
    let mut line = Vec::new();
    let result = match reader.take(LONGEST_LINE as u64 + 1).read_until(b'\n', &mut line) {
        Ok(0) => return None,
        Ok(_) if line.len() > LONGEST_LINE && !line.ends_with(b"\n") => {
            reader.skip_until(b'\n').map(|_| InputEvent::TooLong)
        }
        result => result.map(|_| InputEvent::Line(line)),
    };
    Some(result.unwrap_or_else(InputEvent::Failed))
}

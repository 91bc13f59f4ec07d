//! A long-lived thread that answers requests one at a time.
//!
//! Some work is bound to a thread: a process is killed when the thread that started it ends, and ptrace
//! accepts only the thread that attached. The threads that run simulations are short-lived, so they pass such
//! work to a worker.

use std::io;
use std::sync::mpsc::{Sender, channel};

use crate::process::process_handle::spawn_io_thread;

/// A handle to a thread that turns each request `Q` into a response `A`.
/// The thread ends when the handle is dropped.
#[derive(Debug)]
pub(super) struct Worker<Q, A>(Sender<(Q, Sender<A>)>);

impl<Q: Send + 'static, A: Send + 'static> Worker<Q, A> {
    pub(super) fn start(mut respond: impl FnMut(Q) -> A + Send + 'static) -> io::Result<Self> {
        let (sender, requests) = channel::<(Q, Sender<A>)>();
        spawn_io_thread(move || {
            for (request, reply_to) in requests {
                // The requesting thread may have ended.
                _ = reply_to.send(respond(request));
            }
        })?;
        Ok(Worker(sender))
    }

    /// Sends a request and waits for the response. Returns `None` if the worker's thread has panicked.
    pub(super) fn call(&self, request: Q) -> Option<A> {
        let (reply_to, responses) = channel();
        self.0.send((request, reply_to)).ok()?;
        responses.recv().ok()
    }
}

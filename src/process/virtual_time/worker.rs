//! A long-lived thread that answers requests one at a time.
//!
//! Some work is bound to a thread: a process is killed when the thread that started it ends, and ptrace accepts only the thread that
//! attached. The threads that run simulations are short-lived, so they pass such work to a worker.

use std::any::Any;
use std::io;
use std::marker::PhantomData;
use std::sync::mpsc::{Sender, channel};

use crate::process::child::spawn_io_thread;

/// A request or a response. Its type is erased so that the large code of a channel is compiled only once.
type Message = Box<dyn Any + Send>;

/// A handle to a thread that turns each request `Q` into a response `A`. The thread ends when the handle is dropped.
#[derive(Debug)]
pub(super) struct Worker<Q, A>(Sender<Message>, PhantomData<fn(Q) -> A>);

impl<Q: Send + 'static, A: Send + 'static> Worker<Q, A> {
    pub(super) fn start(mut respond: impl FnMut(Q) -> A + Send + 'static) -> io::Result<Self> {
        let (sender, messages) = channel::<Message>();
        spawn_io_thread(move || {
            for message in messages {
                let (request, reply_to): (Q, Sender<Message>) =
                    *message.downcast().expect("`call` sends this type");
                // The requesting thread may have ended.
                _ = reply_to.send(Box::new(respond(request)));
            }
        })?;
        Ok(Worker(sender, PhantomData))
    }

    /// Sends a request and waits for the response. Returns `None` if the worker's thread has panicked.
    pub(super) fn call(&self, request: Q) -> Option<A> {
        let (reply_to, responses) = channel::<Message>();
        self.0.send(Box::new((request, reply_to))).ok()?;
        Some(*responses.recv().ok()?.downcast().expect("the worker responds with this type"))
    }
}

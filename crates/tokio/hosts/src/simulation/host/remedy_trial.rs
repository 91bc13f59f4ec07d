//! Runs a closure as if its test had `.or_unknown()` or `.timeout(time)`, before a report advises that call.
//!
//! Both would also excuse a lost wake-up or a deadlock. So a wait counts as one for the network only if the
//! closure has used a socket itself, and has not just waited for a lock, a pool or another task.

use std::future::poll_fn;
use std::panic::Location;
use std::pin::pin;
use std::time::Duration;

use rumormill_node::time::Span;
use rumormill_steps::error::{is_unknown, to_error, to_unknown};
use rumormill_tokio::host_runtime::MAX_LAG;

use crate::simulation::os::current::with_kernel;
use crate::{Error, Result};

/// The time after which a trial of `.timeout(time)` cancels a closure.
const TRIED_TIMEOUT: Duration = Duration::from_secs(20);

/// The result of a closure in a trial.
pub(super) enum Tried<T> {
    Unchanged(Result<T>),
    /// The call has given it an unknown outcome, which would otherwise have failed the run.
    Excused(Error),
}

impl<T> Tried<T> {
    fn excuse_if(is_excused: bool, error: Error) -> Tried<T> {
        if is_excused { Tried::Excused(to_unknown(error)) } else { Tried::Unchanged(Err(error)) }
    }
}

/// Runs a closure, and excuses its error if the network has caused that.
/// `find_silence` returns for how long the closure has waited without any data for its host.
pub(super) async fn try_or_unknown<T>(
    work: impl Future<Output = Result<T>>,
    find_silence: impl FnOnce() -> Span,
) -> Tried<T> {
    let (error, has_used_socket) = match watch_sockets(work).await {
        (Err(error), has_used_socket) if !is_unknown(&error) => (error, has_used_socket),
        (result, _) => return Tried::Unchanged(result),
    };

    let since_end = with_kernel(|kernel| kernel.find_time_since_connection_end()).flatten();
    // An error that follows a reply may be about a wrong answer, unless a connection has ended.
    let is_of_network = if find_silence() <= MAX_LAG {
        since_end.is_some()
    } else {
        has_used_socket || since_end.is_some_and(|time| time <= MAX_LAG)
    };
    Tried::excuse_if(is_of_network, error)
}

/// Runs a closure with a timeout, and excuses that if the closure has waited for the network.
pub(super) async fn try_timeout<T>(
    work: impl Future<Output = Result<T>>,
    place: &'static Location<'static>,
) -> Tried<T> {
    match watch_sockets(tokio::time::timeout(TRIED_TIMEOUT, work)).await {
        (Ok(result), _) => Tried::Unchanged(result),
        (Err(_), has_used_socket) => {
            Tried::excuse_if(has_used_socket, to_error("cancelled".to_owned(), place))
        }
    }
}

/// Runs a future, and also returns whether it has made a call on a socket.
async fn watch_sockets<F: Future>(work: F) -> (F::Output, bool) {
    let count_calls = || with_kernel(|kernel| kernel.socket_call_count);
    let mut work = pin!(work);
    let mut has_used_socket = false;
    let poll = poll_fn(|cx| {
        let earlier_count = count_calls();
        let result = work.as_mut().poll(cx);
        has_used_socket |= count_calls() != earlier_count;
        result
    });
    (poll.await, has_used_socket)
}

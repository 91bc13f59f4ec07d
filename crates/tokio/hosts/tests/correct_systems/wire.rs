//! Requests and replies as lines of text over TCP, with the usual loops of a server.
//!
//! This module does not know what a line means, except for the reply [`REFUSED`].

use std::io::{self, ErrorKind};
use std::time::Duration;

use rumormill_hosts::Result;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

/// The reply of a server that cannot answer at the moment, which [`Connection::call`] turns into an error.
pub(crate) const REFUSED: &str = "REFUSED";

/// The longest wait for a new connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// A plain connection, which has no deadline for requests and does not recover from errors.
pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
    partial_line: Vec<u8>,
}

impl Connection {
    pub(crate) fn new(stream: TcpStream) -> Self {
        Self { stream: BufReader::new(stream), partial_line: Vec::new() }
    }

    pub(crate) async fn open(address: &str) -> io::Result<Self> {
        within(CONNECT_TIMEOUT, TcpStream::connect(address)).await.map(Self::new)
    }

    /// Takes the connection out of `slot`, or opens one if the slot is empty.
    pub(crate) async fn take_or_open(slot: &mut Option<Self>, address: &str) -> io::Result<Self> {
        match slot.take() {
            Some(connection) => Ok(connection),
            None => Self::open(address).await,
        }
    }

    pub(crate) async fn send(&mut self, line: &str) -> io::Result<()> {
        self.stream.write_all(format!("{line}\n").as_bytes()).await
    }

    /// Returns the next whole line. A cancelled call loses no bytes.
    pub(crate) async fn receive(&mut self) -> io::Result<String> {
        self.stream.read_until(b'\n', &mut self.partial_line).await?;

        let mut line = std::mem::take(&mut self.partial_line);
        if line.pop() != Some(b'\n') {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        String::from_utf8(line).map_err(io::Error::other)
    }

    pub(crate) async fn call(&mut self, request: &str) -> io::Result<String> {
        self.send(request).await?;

        let reply = self.receive().await?;
        if reply == REFUSED {
            return Err(io::Error::other("the server refused the request"));
        }
        Ok(reply)
    }
}

/// A client that gives each request a deadline, and connects again after an error. It never retries.
pub(crate) struct Client {
    address: &'static str,
    deadline: Duration,
    connection: Option<Connection>,
}

impl Client {
    pub(crate) fn new(address: &'static str, deadline: Duration) -> Self {
        Self { address, deadline, connection: None }
    }

    pub(crate) async fn call(&mut self, request: &str) -> io::Result<String> {
        within(self.deadline, async {
            let mut connection = Connection::take_or_open(&mut self.connection, self.address).await?;
            let reply = connection.call(request).await?;
            self.connection = Some(connection);
            Ok(reply)
        })
        .await
    }

    pub(crate) fn disconnect(&mut self) {
        self.connection = None;
    }
}

/// Runs `operation`, and fails with `TimedOut` if it takes longer than `limit`.
pub(crate) async fn within<T>(
    limit: Duration,
    operation: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    timeout(limit, operation).await?
}

/// Parses a number of the protocol, and panics at any other text, which no fault can explain.
pub(crate) fn parse_number(text: &str) -> u64 {
    text.parse().unwrap_or_else(|_| panic!("{text:?} is not a number"))
}

/// Listens on port 6000, and spawns a task for each connection. An error of a task ends only its connection.
pub(crate) async fn accept_each<F>(handle: impl Fn(Connection) -> F) -> Result<()>
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(handle(Connection::new(stream)));
    }
}

/// Answers the requests of different connections concurrently.
pub(crate) async fn serve<F>(answer: impl Fn(String) -> F + Clone + Send + 'static) -> Result<()>
where
    F: Future<Output = io::Result<String>> + Send,
{
    accept_each(|mut connection| {
        let answer = answer.clone();
        async move {
            loop {
                let request = connection.receive().await?;
                let reply = answer(request).await?;
                connection.send(&reply).await?;
            }
        }
    })
    .await
}

/// Answers each request with its own text.
pub(crate) async fn serve_echo() -> Result<()> {
    serve(async |request| Ok(request)).await
}

/// Answers the requests of all connections one at a time, and stops at the first error of `answer`.
pub(crate) async fn serve_in_turn(mut answer: impl AsyncFnMut(&str) -> io::Result<String>) -> Result<()> {
    let (queue, mut requests) = mpsc::unbounded_channel();
    let accepting = serve(move |request| {
        let (caller, reply) = oneshot::channel();
        // If the queue is closed, `caller` is dropped, and so `reply` fails.
        let _ = queue.send((request, caller));
        async { reply.await.map_err(io::Error::other) }
    });
    let answering = async {
        while let Some((request, caller)) = requests.recv().await {
            let _ = caller.send(answer(&request).await?);
        }
        Ok(())
    };

    tokio::select! {
        result = accepting => result,
        result = answering => result,
    }
}

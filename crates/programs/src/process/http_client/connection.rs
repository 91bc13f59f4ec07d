//! A TCP connection of the HTTP client, on which a request and its whole response share one deadline.

use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::response::{Response, read_response};
use crate::process::read_clock;

/// Size of the buffer for a response, in bytes. Each read is a stop of the tracer.
const BUFFER_BYTES: usize = 64 << 10;

pub(super) struct Connection {
    stream: TcpStream,
    deadline: Option<Instant>,
}

impl Connection {
    pub(super) fn open(address: SocketAddr, deadline: Option<Instant>) -> io::Result<Connection> {
        let stream = match deadline {
            Some(deadline) => TcpStream::connect_timeout(&address, time_until(deadline)?)?,
            None => TcpStream::connect(address)?,
        };
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        Ok(Connection { stream, deadline })
    }

    /// Returns whether nothing has arrived since the last response: no end, no reset, and no data.
    pub(super) fn is_idle(&self) -> bool {
        self.stream.peek(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }

    pub(super) fn exchange(
        &mut self,
        method: &str,
        request: &[u8],
        deadline: Option<Instant>,
    ) -> io::Result<Response> {
        self.deadline = deadline;
        // A server may answer and close before it has read a long body, so a response counts even if this
        // fails.
        let is_sent = self.write_all(request).is_ok();
        let mut reader = BufReader::with_capacity(BUFFER_BYTES, self);
        let mut response = read_response(&mut reader, method)?;
        response.keeps_connection &= is_sent && reader.buffer().is_empty();
        Ok(response)
    }

    /// Waits until the socket is ready or the deadline is reached. Fails if that has passed.
    fn wait_for(&self, event: PollFlags) -> io::Result<()> {
        let timeout =
            self.deadline.map(time_until).transpose()?.and_then(|time| Timespec::try_from(time).ok());
        poll(&mut [PollFd::new(&self.stream, event)], timeout.as_ref())?;
        Ok(())
    }
}

fn time_until(deadline: Instant) -> io::Result<Duration> {
    let left = deadline.saturating_duration_since(read_clock());
    if left.is_zero() { Err(ErrorKind::TimedOut.into()) } else { Ok(left) }
}

impl Read for Connection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            self.wait_for(PollFlags::IN)?;
            match self.stream.read(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result,
            }
        }
    }
}

impl Write for Connection {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        loop {
            match self.stream.write(bytes) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.wait_for(PollFlags::OUT)?,
                result => return result,
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

//! A small HTTP server for one user on the same machine. It knows nothing about scenarios.
//!
//! Each connection has one request, whose body needs a `Content-Length`. The `Host` header must name this
//! machine, to prevent DNS rebinding. A random token in the URL keeps out other users of the machine and
//! other pages in the browser.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Read, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rumormill_node::base::id::labels::with_shown_labels;
use rumormill_programs::clock::now;

/// Maximum size of the request line and the headers, in bytes.
/// It is generous, because browsers send the cookies of all local servers.
const MAX_HEAD_BYTES: u64 = 32 << 10;
/// Maximum size of a request's body, in bytes.
const MAX_BODY_BYTES: usize = 1 << 20;
/// Maximum number of open connections. Further ones are closed at once.
const MAX_CONNECTIONS: usize = 32;
/// Timeout for reading a whole request, and for each write.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A listening socket on 127.0.0.1.
pub(super) struct Server {
    listener: TcpListener,
    host: String,
    token: String,
}

/// A request with the right host and token.
pub(super) struct Request {
    pub(super) method: String,
    /// The path after `/TOKEN/`.
    pub(super) path: String,
    pub(super) body: Vec<u8>,
}

pub(super) struct Response {
    status: Status,
    content_type: &'static str,
    body: String,
}

#[derive(Clone, Copy)]
pub(super) enum Status {
    Ok = 200,
    BadRequest = 400,
    Forbidden = 403,
    NotFound = 404,
    Conflict = 409,
    TooLarge = 413,
}

type Handler<'a> = dyn Fn(&Request) -> Result<Response, Response> + Sync + 'a;

impl Server {
    pub(super) fn bind(port: u16) -> io::Result<Server> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        // Browsers omit the default port.
        let host = listener.local_addr()?.to_string().trim_end_matches(":80").to_owned();
        Ok(Server { listener, host, token: random_token()? })
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}/{}/", self.host, self.token)
    }

    /// Answers requests until the process ends.
    /// Each connection has a thread, so that idle ones cannot block the others.
    pub(super) fn serve(&self, handler: &Handler<'_>) {
        // The reference count serves as a semaphore: each open connection holds a clone.
        let connections = Arc::new(());
        std::thread::scope(|scope| {
            for stream in self.listener.incoming().flatten() {
                if Arc::strong_count(&connections) <= MAX_CONNECTIONS {
                    let permit = Arc::clone(&connections);
                    // Any error closes the connection, which the page reports.
                    _ = std::thread::Builder::new().spawn_scoped(
                        scope,
                        with_shown_labels(move || {
                            _ = self.handle_connection(&stream, handler);
                            drop(permit);
                        }),
                    );
                }
            }
        });
    }

    fn handle_connection(&self, mut stream: &TcpStream, handler: &Handler<'_>) -> io::Result<()> {
        stream.set_write_timeout(Some(TIMEOUT))?;
        stream.set_nodelay(true)?;
        let mut reader = BufReader::new(DeadlineReader { stream, deadline: now() + TIMEOUT });

        // Do not answer an idle (preconnected) socket: the browser would take the answer for the response to
        // its next request.
        if reader.fill_buf()?.is_empty() {
            return Ok(());
        }

        let (Ok(response) | Err(response)) =
            self.read_request(&mut reader).and_then(|request| handler(&request));
        stream.write_all(response.serialize().as_bytes())?;
        stream.shutdown(Shutdown::Write)?;

        // Closing a socket with unread input resets the connection, and can discard the response.
        io::copy(&mut reader, &mut io::sink()).map(drop)
    }

    /// Reads a request. The body is only read if the host and the token are right.
    fn read_request(&self, reader: &mut impl BufRead) -> Result<Request, Response> {
        let malformed = || Response::error(Status::BadRequest, "the request is malformed or incomplete");
        let bytes = read_head(reader.take(MAX_HEAD_BYTES)).map_err(|_| malformed())?;
        let mut headers = vec![httparse::EMPTY_HEADER; bytes.split(|byte| *byte == b'\n').count()];
        let mut head = httparse::Request::new(&mut headers);
        if !head.parse(&bytes).is_ok_and(|status| status.is_complete()) || head.version != Some(1) {
            return Err(malformed());
        }

        let Some(path) = self.authorize(&head) else {
            return Err(Response::error(Status::Forbidden, "open the address that the terminal shows"));
        };

        let length =
            match (&list_values(&head, "content-length")[..], &list_values(&head, "transfer-encoding")[..]) {
                ([], []) => 0,
                ([length], []) => length.parse().map_err(|_| malformed())?,
                _ => return Err(malformed()),
            };
        if length > MAX_BODY_BYTES {
            return Err(Response::error(Status::TooLarge, "a request has at most 1 MiB"));
        }

        let mut body = vec![0; length];
        reader.read_exact(&mut body).map_err(|_| malformed())?;
        Ok(Request { method: head.method.unwrap_or_default().to_owned(), path: path.to_owned(), body })
    }

    /// Returns the path after the token, if the request is allowed.
    fn authorize<'a>(&self, head: &httparse::Request<'_, 'a>) -> Option<&'a str> {
        let (token, path) = head.path?.strip_prefix('/')?.split_once('/')?;

        // Requests other than GET need the header `X-Token`.
        // Pages of other origins cannot send it, since no response has CORS headers.
        let has_token_header = matches!(&list_values(head, "x-token")[..], [token] if self.is_token(token));
        let may_use_method = head.method == Some("GET") || has_token_header;

        let has_right_host = matches!(&list_values(head, "host")[..], [host] if is_loopback(host));
        (has_right_host && self.is_token(token) && may_use_method).then_some(path)
    }

    /// Compares a text with the token in constant time.
    fn is_token(&self, text: &str) -> bool {
        let pairs = text.bytes().zip(self.token.bytes());
        text.len() == self.token.len()
            && pairs.fold(0, |bits, (a, b)| std::hint::black_box(bits | (a ^ b))) == 0
    }
}

/// Returns whether a `Host` header has a name of this machine that no DNS server can give to another site.
///
/// Any port is allowed, because the server may be reached through a forwarded one.
fn is_loopback(host: &str) -> bool {
    let name =
        host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    name.eq_ignore_ascii_case("localhost")
        || name == "[::1]"
        || name.parse::<Ipv4Addr>().is_ok_and(|address| address.is_loopback())
}

impl Response {
    pub(super) fn html(body: String) -> Response {
        Response { status: Status::Ok, content_type: "text/html", body }
    }

    pub(super) fn json(body: String) -> Response {
        Response { status: Status::Ok, content_type: "application/json", body }
    }

    pub(super) fn error(status: Status, text: &str) -> Response {
        Response { status, content_type: "text/plain", body: text.to_owned() }
    }

    fn serialize(&self) -> String {
        let Response { status, content_type, body } = self;
        format!(
            "HTTP/1.1 {} \r\nContent-Type: {content_type}; charset=utf-8\r\nContent-Length: {}\r\nConnection: close\r\n\
             Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n\
             Cross-Origin-Resource-Policy: same-origin\r\nX-Frame-Options: DENY\r\n\r\n{body}",
            *status as u16,
            body.len()
        )
    }
}

/// Reads the request line and the headers, up to their empty line or the end of the input.
fn read_head(mut reader: impl BufRead) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    loop {
        let has_input_ended = reader.read_until(b'\n', &mut head)? == 0;
        let has_empty_line = head.ends_with(b"\n\r\n") || head.ends_with(b"\n\n");
        if has_input_ended || has_empty_line {
            return Ok(head);
        }
    }
}

/// Returns the values of the headers with this name. They need not be UTF-8.
fn list_values<'a>(head: &httparse::Request<'_, 'a>, name: &str) -> Vec<Cow<'a, str>> {
    let headers = head.headers.iter().filter(|header| header.name.eq_ignore_ascii_case(name));
    headers.map(|header| String::from_utf8_lossy(header.value)).collect()
}

/// A reader with one deadline for all reads, so that a slow client cannot keep its connection.
struct DeadlineReader<'a> {
    stream: &'a TcpStream,
    deadline: Instant,
}

impl Read for DeadlineReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // After the deadline this fails, because a timeout of zero is invalid.
        self.stream.set_read_timeout(Some(self.deadline.saturating_duration_since(now())))?;
        self.stream.read(buffer)
    }
}

/// Returns 128 bits from the system's secure random source, in hexadecimal.
fn random_token() -> io::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(format!("{:032x}", u128::from_le_bytes(bytes)))
}

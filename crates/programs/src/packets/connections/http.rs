//! Reads HTTP/1 (RFC 9112). A message is its first line, the headers that an application has chosen, and the
//! start of its body.

use std::collections::VecDeque;

use rumormill_node::base::text::format_count;

use super::bytes::{Bytes, Stop};
use super::message::{Effect, MAX_TEXT_CHARS, Message, MessageKind, Side, as_text};

const READING_METHODS: [&str; 3] = ["GET", "HEAD", "OPTIONS"];
const WRITING_METHODS: [&str; 4] = ["POST", "PUT", "PATCH", "DELETE"];
/// How the names of the headers begin that libraries and proxies add to any request.
const USUAL_REQUEST_HEADERS: &str = "accept connection content- expect host keep-alive sec- trace transfer- user-agent via x-forwarded- x-real-ip";
/// Parts of the names of headers with credentials.
const SECRET_HEADERS: [&str; 7] =
    ["access-token", "api-key", "api-token", "auth", "cookie", "csrf", "secret"];
/// Frameworks add many headers to a response, so only those are shown whose names begin like this.
const SHOWN_RESPONSE_HEADERS: &str = "age idempoten location retry-after x-cache";
/// Maximum length of the headers of a message, in bytes.
const MAX_HEAD_BYTES: usize = 1 << 16;

#[derive(Clone, Debug, Default)]
pub(super) struct Http {
    /// The message of each [`Side`] whose body has not ended.
    open: [Option<OpenMessage>; 2],
    /// The methods of the requests that have no response yet.
    methods: VecDeque<String>,
}

#[derive(Clone, Debug)]
struct OpenMessage {
    kind: MessageKind,
    head: String,
    body_start: Vec<u8>,
    body_bytes: u64,
    awaited: Awaited,
}

/// What comes next in a body. The numbers count bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Awaited {
    Rest(u64),
    ChunkSize,
    Chunk(u64),
    Trailer,
    EndOfStream,
}

impl Http {
    pub(super) fn is_request(start: &[u8]) -> bool {
        Http::may_begin_request(start) && Bytes(start).take_until(b" HTTP/1.").is_some()
    }

    /// Returns whether data begins with a method and a path. Other protocols have such commands, too.
    pub(super) fn may_begin_request(start: &[u8]) -> bool {
        let mut targets = READING_METHODS
            .iter()
            .chain(&WRITING_METHODS)
            .filter_map(|method| start.strip_prefix(method.as_bytes()));
        targets.any(|target| target.starts_with(b" /") || target.starts_with(b" http://"))
    }

    pub(super) fn read_frame(
        &mut self,
        sender: Side,
        stream: &mut Bytes<'_>,
        messages: &mut Vec<Message>,
    ) -> Result<(), Stop> {
        match &mut self.open[sender as usize] {
            Some(message) => message.read_body(stream)?,
            None => self.open[sender as usize] = self.read_head(sender, stream)?,
        }
        let complete = self.open[sender as usize].take_if(|message| message.awaited == Awaited::Rest(0));
        messages.extend(complete.map(OpenMessage::into_message));
        Ok(())
    }

    /// Returns the response that ends with its connection, if there is one.
    pub(super) fn end_stream(&mut self, sender: Side) -> Option<Message> {
        let complete = self.open[sender as usize].take_if(|message| message.awaited == Awaited::EndOfStream);
        complete.map(OpenMessage::into_message)
    }

    /// Returns `None` for an interim response.
    fn read_head(&mut self, sender: Side, stream: &mut Bytes<'_>) -> Result<Option<OpenMessage>, Stop> {
        let stop = if stream.0.len() > MAX_HEAD_BYTES { Stop::Unreadable } else { Stop::Incomplete };
        let first_line = { *stream }.take_until(b"\n").ok_or(stop)?;
        if !first_line.contains("HTTP/1.") {
            return Err(Stop::Unreadable);
        }

        let text =
            stream.take_until(if first_line.ends_with('\r') { b"\r\n\r\n" } else { b"\n\n" }).ok_or(stop)?;
        let words: Vec<&str> =
            first_line.split_whitespace().filter(|word| !word.starts_with("HTTP/1.")).collect();
        let first_word = *words.first().ok_or(Stop::Unreadable)?;

        let mut head = words.join(" ");
        let mut awaited = if sender == Side::Client { Awaited::Rest(0) } else { Awaited::EndOfStream };
        for (name, value) in text.lines().skip(1).filter_map(|line| line.split_once(':')) {
            let key = name.to_ascii_lowercase();
            if key == "transfer-encoding" {
                awaited = Awaited::ChunkSize;
            } else if key == "content-length" && awaited != Awaited::ChunkSize {
                awaited = Awaited::Rest(value.trim().parse().map_err(|_| Stop::Unreadable)?);
            } else if is_shown(&key, sender) {
                head += &format!(" [{name}: {}]", value.trim());
            }
        }

        let kind = match sender {
            Side::Client => {
                self.methods.push_back(first_word.to_owned());
                MessageKind::Request(if READING_METHODS.contains(&first_word) {
                    Effect::Reads
                } else {
                    Effect::Writes
                })
            }
            Side::Server if first_word == "101" => return Err(Stop::Unreadable),
            Side::Server if first_word.starts_with('1') => return Ok(None),
            Side::Server => {
                if self.methods.pop_front().is_some_and(|method| method == "HEAD")
                    || ["204", "304"].contains(&first_word)
                {
                    awaited = Awaited::Rest(0);
                }
                if first_word.starts_with('5') { MessageKind::Error } else { MessageKind::Response }
            }
        };

        Ok(Some(OpenMessage { kind, head, body_start: Vec::new(), body_bytes: 0, awaited }))
    }
}

fn is_shown(header: &str, sender: Side) -> bool {
    let is_among = |starts: &str| starts.split(' ').any(|start| header.starts_with(start));
    match sender {
        Side::Client => {
            !is_among(USUAL_REQUEST_HEADERS) && !SECRET_HEADERS.iter().any(|part| header.contains(part))
        }
        Side::Server => is_among(SHOWN_RESPONSE_HEADERS),
    }
}

impl OpenMessage {
    fn read_body(&mut self, stream: &mut Bytes<'_>) -> Result<(), Stop> {
        self.awaited = match self.awaited {
            Awaited::Rest(count) => Awaited::Rest(count - self.take_data(stream, count)),
            Awaited::EndOfStream => {
                self.take_data(stream, u64::MAX);
                Awaited::EndOfStream
            }
            Awaited::ChunkSize => {
                let line = stream.take_line().ok_or(Stop::Incomplete)?;
                match u64::from_str_radix(line.split(';').next().unwrap_or_default().trim(), 16) {
                    Ok(0) => Awaited::Trailer,
                    Ok(count) => Awaited::Chunk(count),
                    Err(_) => return Err(Stop::Unreadable),
                }
            }
            Awaited::Chunk(0) => stream.take_line().map(|_| Awaited::ChunkSize).ok_or(Stop::Incomplete)?,
            Awaited::Chunk(count) => Awaited::Chunk(count - self.take_data(stream, count)),
            Awaited::Trailer => {
                let line = stream.take_line().ok_or(Stop::Incomplete)?;
                if line.is_empty() { Awaited::Rest(0) } else { Awaited::Trailer }
            }
        };
        Ok(())
    }

    /// Takes up to `max_bytes` of the body, and returns their number.
    fn take_data(&mut self, stream: &mut Bytes<'_>, max_bytes: u64) -> u64 {
        let count = max_bytes.min(stream.0.len() as u64);
        let room = MAX_TEXT_CHARS - self.body_start.len();
        self.body_start.extend(stream.take(count).unwrap_or_default().iter().take(room));
        self.body_bytes += count;
        count
    }

    fn into_message(self) -> Message {
        // The start may end within a character.
        let body = String::from_utf8_lossy(&self.body_start);
        let text = match as_text(body.as_bytes()).map(str::trim) {
            // An error page only repeats the status.
            Some(body)
                if self.head.ends_with(body)
                    || (body.starts_with('<') && self.kind == MessageKind::Error) =>
            {
                self.head
            }
            Some(body) => format!("{} {body}", self.head),
            None => format!("{} <{}>", self.head, format_count(self.body_bytes, "byte")),
        };
        Message::new(self.kind, &text)
    }
}

//! Reads one response of HTTP/1.0 or 1.1.
//! `httparse` parses it, and this module finds the end of its body (RFC 9112, section 6.3).

use std::ffi::OsStr;
use std::io::{self, BufRead, ErrorKind, Read};
use std::os::unix::ffi::OsStrExt as _;

use cookie::Cookie;
use flate2::read::{MultiGzDecoder, ZlibDecoder};
use percent_encoding::percent_decode_str;
use rumormill_node::base::text::file_names::from_os;
use serde_json::Value;

use super::cookies::parse_cookie;
use crate::deployment::http::selector::{SelectorKind, find_json_error, is_meant_as_json};
use crate::deployment::http::{Gap, HttpResponse, MAX_BODY_BYTES, MAX_LISTING_BYTES, Selector};
use crate::deployment::templates::Syntax;
use crate::process::line::shorten_line;

/// Maximum size of the status line and the headers together, in bytes.
const MAX_HEAD_BYTES: usize = 256 << 10;

/// The first bytes of an alert and of a handshake of TLS.
const TLS_RECORD_TYPES: [u8; 2] = [21, 22];

/// The picture of the control character 0 in Unicode. Those of the others follow it.
const FIRST_PICTURE: u32 = 0x2400;

/// The kind of the error for an answer that is a record of TLS.
pub(super) const TLS_ERROR: ErrorKind = ErrorKind::InvalidData;

#[derive(Debug, Default)]
pub(super) struct Response {
    pub(super) status: u16,
    /// The words after the status.
    pub(super) reason: String,
    pub(super) headers: Vec<(String, String)>,
    pub(super) body: String,
    pub(super) is_truncated: bool,
    /// Whether only the end of the connection has ended the body, as it does if the server is killed.
    pub(super) may_be_cut: bool,
    /// The content coding of a body that could not be decoded.
    pub(super) coding: Option<String>,
    /// Whether the connection can carry another request.
    pub(super) keeps_connection: bool,
    /// The path of its request, to which links are relative.
    pub(super) path: String,
    /// Whether an earlier attempt at its request may have had an effect.
    pub(super) is_repeated: bool,
}

impl Response {
    pub(super) fn list_headers(&self, name: &str) -> impl Iterator<Item = &str> {
        self.headers
            .iter()
            .filter(move |(other, _)| other.eq_ignore_ascii_case(name))
            .map(|(_, value)| &**value)
    }

    pub(super) fn find_header(&self, name: &str) -> Option<&str> {
        self.list_headers(name).last()
    }

    pub(super) fn list_cookies(&self) -> impl Iterator<Item = Cookie<'_>> {
        let lines = self.list_headers("set-cookie").filter(|line| !line.contains(char::is_control));
        lines.filter_map(parse_cookie)
    }

    /// Returns whether the body may have a value for a selector that cannot be read.
    /// A whole body that is not meant as JSON, such as "OK", has no value for a JSONPath.
    pub(super) fn may_hide_value(&self, selector: &Selector) -> bool {
        let is_missing = self.may_be_cut && self.body.trim().is_empty();
        let is_broken =
            selector.is_json() && is_meant_as_json(&self.body) && find_json_error(&self.body).is_some();
        selector.is_for_body() && (is_missing || is_broken || self.is_truncated || self.coding.is_some())
    }

    /// Returns the values that are neither null nor empty.
    pub(super) fn select_all(&self, selector: &Selector) -> Vec<Value> {
        let mut values = match &selector.kind {
            SelectorKind::Header(name) => self.list_headers(name).map(Value::from).collect(),
            SelectorKind::Cookie(name) => {
                let last = self.list_cookies().filter(|cookie| cookie.name() == name).last();
                last.map(|cookie| decode_cookie(cookie.value())).into_iter().collect::<Vec<_>>()
            }
            SelectorKind::Regex(_)
                if self.find_header("content-type").map(Syntax::of_content_type) == Some(Syntax::Xml) =>
            {
                selector.select(&self.body).into_iter().map(decode_entities).collect()
            }
            SelectorKind::Json(_) | SelectorKind::Regex(_) => selector.select(&self.body),
        };

        values.retain(|value| value != "");
        values
    }
}

impl From<Response> for HttpResponse {
    fn from(response: Response) -> HttpResponse {
        let Response { status, body, is_truncated, coding, is_repeated, .. } = response;
        HttpResponse {
            status,
            body,
            is_truncated,
            pages: Vec::new(),
            earlier_pages: Vec::new(),
            gap: coding.map(Gap::Encoded),
            is_repeated,
        }
    }
}

pub(super) fn decode_cookie(value: &str) -> Value {
    percent_decode_str(value.trim_matches('"')).decode_utf8_lossy().into()
}

fn decode_entities(value: Value) -> Value {
    let decoded = value.as_str().and_then(|text| quick_xml::escape::unescape(text).ok()).map(Value::from);
    decoded.unwrap_or(value)
}

/// Reads the response to a request with this method. One that ends before its announced end is an error.
pub(super) fn read_response(input: &mut dyn BufRead, method: &str) -> io::Result<Response> {
    if input.fill_buf()?.first().is_some_and(|byte| TLS_RECORD_TYPES.contains(byte)) {
        return Err(TLS_ERROR.into());
    }
    loop {
        let mut bytes = Vec::new();
        while bytes.trim_ascii().is_empty() {
            bytes.clear();
            read_line(input, &mut bytes)?;
        }

        if !bytes.starts_with(b"HTTP/") {
            return Err(malformed("status line", &bytes));
        }

        read_until_empty_line(input, &mut bytes)?;

        let mut headers = vec![httparse::EMPTY_HEADER; bytes.split(|byte| *byte == b'\n').count()];
        let mut head = httparse::Response::new(&mut headers);
        httparse::ParserConfig::default()
            .allow_spaces_after_header_name_in_responses(true)
            .allow_obsolete_multiline_headers_in_responses(true)
            .parse_response(&mut head, &bytes)
            .map_err(|_| malformed("head", &bytes))?;

        // A status below 200, such as 103 Early Hints, is followed by another response.
        if let Some(status @ 200..) = head.code {
            return read_body(input, method, status, &head);
        }
    }
}

fn read_body(
    input: &mut dyn BufRead,
    method: &str,
    status: u16,
    head: &httparse::Response<'_, '_>,
) -> io::Result<Response> {
    let find = |name: &str| {
        let header = head.headers.iter().rfind(|header| header.name.eq_ignore_ascii_case(name))?;
        Some(String::from_utf8_lossy(header.value))
    };

    let has = |name, word| {
        find(name).is_some_and(|list| list.split(',').any(|item| item.trim().eq_ignore_ascii_case(word)))
    };

    let mut keeps_connection =
        !has("connection", "close") && (head.version == Some(1) || has("connection", "keep-alive"));

    let mut body = Vec::new();
    let mut may_be_cut = false;
    match find("content-length") {
        _ if method == "HEAD" || matches!(status, 204 | 304) => {}
        _ if has("transfer-encoding", "chunked") => read_chunks(input, &mut body)?,
        Some(length) => {
            let length =
                parse_length(&length).ok_or_else(|| malformed("Content-Length", length.as_bytes()))?;
            read_data(input, length, &mut body)?;
        }
        None => {
            input.take(MAX_BODY_BYTES as u64 + 1).read_to_end(&mut body)?;
            keeps_connection = false;
            may_be_cut = true;
        }
    }

    let is_incomplete = body.len() > MAX_BODY_BYTES;
    let mut coding = find("content-encoding").map(|coding| coding.to_ascii_lowercase());
    if let Some(decoded) = coding.as_ref().and_then(|coding| decode(coding, &body)) {
        body = decoded;
        coding = None;
    }

    let is_too_long = is_incomplete || body.len() > MAX_BODY_BYTES;
    body.truncate(MAX_BODY_BYTES);
    let mut body = to_lossless_text(&body);

    // A byte that is no text has grown to several, and a line of a client has a limit.
    let is_truncated = is_too_long || body.len() > MAX_LISTING_BYTES;
    body.truncate(body.floor_char_boundary(MAX_LISTING_BYTES));

    let to_pair = |header: &httparse::Header<'_>| {
        (header.name.to_owned(), String::from_utf8_lossy(header.value).into_owned())
    };

    Ok(Response {
        status,
        reason: head.reason.unwrap_or_default().to_owned(),
        headers: head.headers.iter().map(to_pair).collect(),
        body,
        may_be_cut,
        is_truncated,
        coding,
        keeps_connection: keeps_connection && !is_incomplete,
        ..Response::default()
    })
}

/// Returns bytes as a text in which different bytes stay different, so that checks can compare it.
///
/// A byte that is not UTF-8 becomes a character that reports show as `\xff`. A control character becomes its
/// picture, such as ␛, because JSON would need six bytes for it.
fn to_lossless_text(bytes: &[u8]) -> String {
    let to_visible = |character: char| {
        if character >= ' ' || character.is_ascii_whitespace() {
            return character;
        }
        char::from_u32(FIRST_PICTURE + u32::from(character)).expect("a picture is no surrogate")
    };
    let text = from_os(OsStr::from_bytes(bytes));
    text.chars().map(to_visible).collect()
}

/// A proxy may repeat the length in a list (RFC 9110, section 8.6).
fn parse_length(list: &str) -> Option<u64> {
    let mut lengths = list.split(',').map(str::trim);
    let first = lengths.next()?;
    if lengths.all(|other| other == first) { first.parse().ok() } else { None }
}

/// Decodes a body that a server has compressed without being asked.
/// Stops one byte beyond the limit of a body.
fn decode(coding: &str, body: &[u8]) -> Option<Vec<u8>> {
    let decoder: Box<dyn Read> = match coding {
        _ if body.is_empty() => Box::new(body),
        "identity" | "" => Box::new(body),
        "gzip" | "x-gzip" => Box::new(MultiGzDecoder::new(body)),
        "deflate" => Box::new(ZlibDecoder::new(body)),
        _ => return None,
    };

    let mut decoded = Vec::new();
    decoder.take(MAX_BODY_BYTES as u64 + 1).read_to_end(&mut decoded).ok()?;
    Some(decoded)
}

fn read_chunks(input: &mut dyn BufRead, body: &mut Vec<u8>) -> io::Result<()> {
    loop {
        let mut line = Vec::new();
        read_line(input, &mut line)?;
        match httparse::parse_chunk_size(&line) {
            _ if line.trim_ascii().is_empty() => return Err(malformed("chunk size", &line)),
            Ok(httparse::Status::Complete((_, 0))) => return read_until_empty_line(input, &mut line),
            Ok(httparse::Status::Complete((_, length))) => read_data(input, length, body)?,
            Ok(httparse::Status::Partial) | Err(_) => return Err(malformed("chunk size", &line)),
        }

        if body.len() > MAX_BODY_BYTES {
            return Ok(());
        }

        line.clear();
        read_line(input, &mut line)?;
        if line != b"\r\n" {
            return Err(malformed("end of a chunk", &line));
        }
    }
}

/// Appends `length` bytes to a body, but stops one byte beyond its limit.
fn read_data(input: &mut dyn BufRead, length: u64, body: &mut Vec<u8>) -> io::Result<()> {
    let start = body.len();
    body.resize(start + length.min((MAX_BODY_BYTES + 1 - start) as u64) as usize, 0);
    input.read_exact(&mut body[start..])
}

fn read_until_empty_line(input: &mut dyn BufRead, lines: &mut Vec<u8>) -> io::Result<()> {
    while !lines.ends_with(b"\n\r\n") && !lines.ends_with(b"\n\n") {
        read_line(input, lines)?;
    }
    Ok(())
}

/// Appends a line with its end.
fn read_line(input: &mut dyn BufRead, lines: &mut Vec<u8>) -> io::Result<()> {
    let length = input.take((MAX_HEAD_BYTES - lines.len()) as u64).read_until(b'\n', lines)?;
    if length > 0 && lines.ends_with(b"\n") {
        Ok(())
    } else if lines.len() == MAX_HEAD_BYTES {
        Err(io::Error::other("the server sent more than 256 KiB of headers"))
    } else {
        Err(ErrorKind::UnexpectedEof.into())
    }
}

fn malformed(part: &str, bytes: &[u8]) -> io::Error {
    io::Error::other(format!("the server sent a malformed {part}: {}", shorten_line(bytes.trim_ascii())))
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    const CHUNKED: &str = "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n";

    fn read(text: &str) -> io::Result<Response> {
        read_response(&mut text.as_bytes(), "GET")
    }

    #[test]
    fn a_response_is_read_to_its_end_in_any_pieces_and_each_shorter_one_is_an_error() {
        for (method, text, body) in [
            ("GET", "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nabé", "abé"),
            (
                "GET",
                &format!("{CHUNKED}2;x=y\r\nab\r\nA\r\n0\r\n\r\n56789\r\n0\r\nSum: 1\r\n\r\n"),
                "ab0\r\n\r\n56789",
            ),
            ("PUT", "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204\r\n\r\n", ""),
            ("HEAD", "HTTP/1.0 200 OK\nConnection: keep-alive\nContent-Length: 9\n\n", ""),
        ] {
            for length in 1..text.len() {
                let twice = text.repeat(2);
                let mut input = BufReader::with_capacity(length, twice.as_bytes());
                let response = read_response(&mut input, method).unwrap();
                assert_eq!((response.body.as_str(), response.keeps_connection), (body, true));
                assert_eq!(io::read_to_string(input).unwrap(), text);
                assert!(read_response(&mut &text.as_bytes()[..length], method).is_err(), "{length}: {text}");
            }
        }
    }

    #[test]
    fn a_connection_is_not_kept_if_the_server_will_close_it() {
        for head in [
            "1.1 200 OK",
            "1.0 200 OK\r\nContent-Length: 1",
            "1.1 200 OK\r\nContent-Length: 1\r\nConnection: close",
        ] {
            let response = read(&format!("HTTP/{head}\r\n\r\nx")).unwrap();
            assert_eq!((response.body.as_str(), response.keeps_connection), ("x", false));
        }
    }

    #[test]
    fn a_long_body_is_cut_whatever_length_it_announces() {
        let with_length = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", u64::MAX);
        for head in ["HTTP/1.1 200 OK\r\n\r\n", &with_length, &format!("{CHUNKED}ffffffffffffffff\r\n")] {
            let response = read(&(head.to_owned() + &"x".repeat(MAX_BODY_BYTES + 1))).unwrap();
            assert!(
                response.is_truncated && !response.keeps_connection && response.body.len() == MAX_BODY_BYTES
            );
        }
    }

    #[test]
    fn different_bytes_give_different_texts() {
        let texts: std::collections::BTreeSet<_> = (0..=255).map(|byte| to_lossless_text(&[byte])).collect();
        assert_eq!(texts.len(), 256);
    }

    #[test]
    fn a_body_that_is_cut_or_broken_may_hide_a_value() {
        let selector = Selector::try_from("$.errors".to_owned()).unwrap();
        for (rest, may_hide) in [
            ("\r\n", true),
            ("\r\n{\"err", true),
            ("Content-Length: 10\r\n\r\n[\"\\ud83d\"]", true),
            ("Content-Encoding: br\r\n\r\nx", true),
            ("\r\n{}", false),
            ("\r\nOK", false),
            ("Content-Length: 0\r\n\r\n", false),
        ] {
            let response = read(&format!("HTTP/1.0 200 OK\r\n{rest}")).unwrap();
            assert_eq!(response.may_hide_value(&selector), may_hide, "{rest}");
        }
    }

    #[test]
    fn what_is_not_http_is_quoted() {
        for (text, words) in [
            ("-ERR unknown command\r\n", "status line: -ERR unknown command"),
            ("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", "Content-Length: -1"),
            (&format!("{CHUNKED}1\r\nab\r\n0\r\n\r\n"), "end of a chunk: b"),
            (&"x".repeat(2 * MAX_HEAD_BYTES), "KiB of headers"),
        ] {
            assert!(read(text).unwrap_err().to_string().ends_with(words), "{words}");
        }
    }
}

//! Turns a request into its bytes: fills in its names, and adds the headers and the cookies of the client.

use super::HttpClient;
use super::links::resolve_link;
use super::session::Session;
use crate::deployment::http::selector::to_text;
use crate::deployment::http::{HttpRequest, choose_content_type, is_write, validate_header};
use crate::deployment::templates::{NamedValue, Syntax, TextTemplate};

/// Returns the value of a name.
type FindValue<'a> = &'a dyn Fn(&str) -> Option<NamedValue>;

/// A request as it is sent.
pub(super) struct Message {
    pub(super) bytes: Vec<u8>,
    /// The path with its query.
    pub(super) path: String,
    pub(super) asks_to_close: bool,
}

/// Headers in their order. One replaces an earlier one with its name.
#[derive(Default)]
struct Headers(Vec<(String, String)>);

impl Headers {
    fn set(&mut self, name: &str, value: String) {
        self.0.retain(|(other, _)| !other.eq_ignore_ascii_case(name));
        self.0.push((name.to_owned(), value));
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(other, _)| other.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }
}

impl Message {
    /// Fails with words for why the request cannot be sent.
    pub(super) fn new(
        settings: &HttpClient,
        request: &HttpRequest,
        find_value: FindValue<'_>,
        session: &Session<'_>,
    ) -> Result<Message, String> {
        let mut chosen = Headers::default();
        for (name, value) in &settings.headers {
            // The requests of `login` lack the token that they are about to get.
            if let Ok(value) = value.render(request, find_value, Syntax::Header) {
                chosen.set(name, value);
            }
        }

        for (name, value) in &request.headers {
            chosen.set(name, render(value, request, find_value, Syntax::Header)?);
        }

        chosen.0.iter().try_for_each(|(name, value)| validate_header(name, value))?;

        let content_type = chosen.get("content-type").unwrap_or(choose_content_type(&request.body));
        let body = render(&request.body, request, find_value, Syntax::of_content_type(content_type))?;
        let path = escape_path(&render_path(request, find_value)?);

        let HttpClient { host, port, .. } = settings;
        let mut headers = Headers::default();
        headers.set("Host", if *port == 80 { host.clone() } else { format!("{host}:{port}") });
        headers.set("Accept", "*/*".to_owned());
        headers.set("Accept-Encoding", "identity".to_owned());
        if is_write(&request.method) || !body.is_empty() {
            headers.set("Content-Length", body.len().to_string());
        }
        if !body.is_empty() {
            headers.set("Content-Type", content_type.to_owned());
        }

        for (name, value) in &chosen.0 {
            headers.set(name, value.clone());
        }

        if let Some(cookies) = session.cookies.to_header(&path, chosen.get("cookie")) {
            headers.set("Cookie", cookies);
        }

        let lines: String = headers.0.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        Ok(Message {
            bytes: format!("{} {path} HTTP/1.1\r\n{lines}\r\n{body}", request.method).into_bytes(),
            path,
            asks_to_close: headers.get("connection").is_some_and(|value| value.eq_ignore_ascii_case("close")),
        })
    }
}

fn render(
    text: &str,
    request: &HttpRequest,
    find_value: FindValue<'_>,
    syntax: Syntax,
) -> Result<String, String> {
    if !request.is_template {
        return Ok(text.to_owned());
    }
    TextTemplate::try_from(text.to_owned())?.render(request, find_value, syntax).map_err(describe_missing)
}

/// A name at the start of a path stands for a link, such as the Location of a new record.
fn render_path(request: &HttpRequest, find_value: FindValue<'_>) -> Result<String, String> {
    if request.is_template
        && let Some((name, rest)) = TextTemplate::try_from(request.path.clone())?.split_first_name()
    {
        let link = find_value(name).ok_or_else(|| describe_missing(name.to_owned()))?;
        let start = resolve_link(&link.base, &to_text(&link.value))
            .ok_or_else(|| format!("nothing was sent, because ${name} is no link"))?;
        return Ok(start + &rest.render(request, find_value, Syntax::Url).map_err(describe_missing)?);
    }
    render(&request.path, request, find_value, Syntax::Url)
}

fn describe_missing(name: String) -> String {
    format!("nothing was sent, because ${name} has no value")
}

/// Escapes the bytes that a request line must not have. Escapes that the path has already stay as they are.
fn escape_path(path: &str) -> String {
    let escape = |byte: u8| {
        if byte.is_ascii_graphic() && !br##""#<>\^`{|}"##.contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    path.bytes().map(escape).collect()
}

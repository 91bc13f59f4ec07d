//! Reads GML, as networkx, igraph, Gephi, yEd and the Internet Topology Zoo write it: keys with numbers,
//! strings or lists as values.

use quick_xml::escape::unescape;

use super::graph::{Attributes, Graph};
use super::{LineCounter, Message};

/// Maximum number of keys, such as `Creator`, before the key `graph`.
const MAX_KEYS_BEFORE_GRAPH: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token<'a> {
    Open,
    Close,
    Word(&'a str),
    Text(&'a str),
    UnclosedText,
}

/// Returns the tokens with their byte offsets.
fn tokens(text: &str) -> impl Iterator<Item = (usize, Token<'_>)> {
    let mut rest = text;
    std::iter::from_fn(move || {
        rest = rest.trim_start();
        while rest.starts_with('#') {
            rest = rest.split_once('\n').map_or("", |(_, rest)| rest).trim_start();
        }

        let offset = text.len() - rest.len();
        let token;
        (token, rest) = match rest.chars().next()? {
            '[' => (Token::Open, &rest[1..]),
            ']' => (Token::Close, &rest[1..]),
            '"' => rest[1..]
                .split_once('"')
                .map_or((Token::UnclosedText, ""), |(text, rest)| (Token::Text(text), rest)),
            _ => {
                let end = rest.find(|c: char| c.is_whitespace() || "[]\"".contains(c)).unwrap_or(rest.len());
                (Token::Word(&rest[..end]), &rest[end..])
            }
        };
        Some((offset, token))
    })
}

pub(super) fn is_gml(text: &str) -> bool {
    let start: Vec<Token<'_>> =
        tokens(text).map(|(_, token)| token).take(2 * MAX_KEYS_BEFORE_GRAPH + 2).collect();
    start.windows(2).any(|pair| pair == [Token::Word("graph"), Token::Open])
}

pub(super) fn read(text: &str) -> Result<Graph, Message> {
    let mut graph = Graph::default();
    let mut lines = LineCounter::new(text);
    let mut tokens = tokens(text);

    // The keys of the open lists, each with its line.
    let mut open: Vec<(&str, usize)> = Vec::new();
    let mut attributes = Attributes::new();
    let mut has_graph = false;
    while let Some((offset, token)) = tokens.next() {
        let line = lines.line_at(offset);
        let key = match token {
            Token::Word(key) => key,
            Token::Close => {
                match open[..] {
                    [] => return Err(Message::new(line, "this `]` closes no list")),
                    [("graph", _), ("node", line)] => {
                        graph.add_listed_node(std::mem::take(&mut attributes), Some(line))?
                    }
                    [("graph", _), ("edge", line)] => {
                        graph.add_listed_edge(std::mem::take(&mut attributes), Some(line))?
                    }
                    _ => {}
                }

                open.pop();
                continue;
            }
            Token::Open | Token::Text(_) | Token::UnclosedText => {
                return Err(Message::new(line, "a key is missing here, or a quote before this line"));
            }
        };

        match (tokens.next().map(|(_, value)| value), &open[..]) {
            (Some(Token::Open), []) if key == "graph" && std::mem::replace(&mut has_graph, true) => {
                return Err(Message::new(
                    line,
                    "a second graph begins here; save each graph in its own file",
                ));
            }
            (Some(Token::Open), _) => open.push((key, line)),
            (Some(Token::Word(value)), [("graph", _)]) if key == "directed" => {
                graph.is_directed = value == "1"
            }
            (Some(Token::Word(value) | Token::Text(value)), [("graph", _), ("node" | "edge", _)]) => {
                // GML has the entities of HTML, such as `&#227;`. A lone `&` stays as it is.
                let value = unescape(value).unwrap_or(value.into());
                attributes.push((key.to_owned(), value.trim().to_owned()));
            }
            (Some(Token::Word(_) | Token::Text(_)), _) => {}
            (Some(Token::UnclosedText), _) => return Err(Message::new(line, "the quotes are not closed")),
            (Some(Token::Close) | None, _) => return Err(Message::new(line, "`§` has no value").quoting(key)),
        }
    }

    match open.last() {
        Some((key, line)) => {
            Err(Message::new(*line, "the file ends before the `]` of this `§`").quoting(key))
        }
        None => graph.finish(),
    }
}

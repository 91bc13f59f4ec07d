//! Reads version 3 of PostgreSQL's protocol: simple queries, and prepared statements with their parameters,
//! also in a pipeline.
//!
//! Each Query and each Execute is a request, and gets exactly one response. The login and the preparation of
//! statements give a message only if they fail.

use std::collections::VecDeque;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::format_count;

use super::bytes::{Bytes, Stop};
use super::message::{Message, MessageKind, OK, Side};
use super::sql::{Column, NULL, Rows, UNKNOWN_STATEMENT, to_literal, to_request, with_parameters};

mod values;

#[derive(Clone, Debug, Default)]
pub(super) struct Postgres {
    pub(super) is_in_transaction: bool,
    /// Whether the client has asked for encryption. The server answers that with a single byte.
    is_negotiating: bool,
    statements: IndexMap<String, Statement>,
    portals: IndexMap<String, Portal>,
    /// What the server has yet to answer, the oldest first.
    awaited: VecDeque<Awaited>,
    /// The columns of the simple query that is being answered, and the results of its statements so far.
    columns: Vec<Column>,
    results: Vec<String>,
    rows: Rows,
}

#[derive(Clone, Debug, Default)]
struct Statement {
    text: String,
    parameter_types: Vec<u64>,
    columns: Vec<Column>,
}

/// A statement with its parameters.
#[derive(Clone, Debug)]
struct Portal {
    statement: String,
    text: String,
    result_formats: Vec<u64>,
}

#[derive(Clone, Debug)]
enum Awaited {
    Query,
    /// The description of the statement with this name.
    Description(String),
    Execution(Portal),
    Sync,
}

impl Postgres {
    /// Returns whether a client begins with a StartupMessage, or asks for encryption.
    pub(super) fn is_startup(start: &[u8]) -> bool {
        matches!(start, [0, 0, _, _, 0, 3, 0, _, b'_'..=b'z', ..]) || asks_for_encryption(start)
    }

    /// Returns whether data begins with a whole Query, Parse or Bind.
    pub(super) fn is_query(start: &[u8]) -> bool {
        matches!(start, [b'Q' | b'P' | b'B', 0, ..]) && take_body(&mut Bytes(&start[1..])).is_ok()
    }

    pub(super) fn read_frame(
        &mut self,
        sender: Side,
        stream: &mut Bytes<'_>,
        messages: &mut Vec<Message>,
    ) -> Result<(), Stop> {
        // The first frames of a client have no tag, and begin with their length.
        if sender == Side::Client && stream.0.starts_with(&[0]) {
            self.is_negotiating = asks_for_encryption(stream.0);
            return take_body(stream).map(drop);
        }

        let tag = stream.take_byte().ok_or(Stop::Incomplete)?;
        if sender == Side::Server && std::mem::take(&mut self.is_negotiating) {
            return if tag == b'N' { Ok(()) } else { Err(Stop::Encrypted) };
        }

        let body = take_body(stream)?;
        let result = match sender {
            Side::Client => self.read_from_client(tag, body, messages),
            Side::Server => self.read_from_server(tag, body, messages),
        };
        result.ok_or(Stop::Unreadable)
    }

    fn read_from_client(&mut self, tag: u8, mut body: Bytes<'_>, messages: &mut Vec<Message>) -> Option<()> {
        match tag {
            b'Q' => {
                messages.push(to_request(&body.take_c_string()?));
                self.awaited.push_back(Awaited::Query);
            }
            b'P' => {
                let statement = self.statements.entry(body.take_c_string()?).or_default();
                statement.text = body.take_c_string()?;
                statement.parameter_types = take_numbers(&mut body, 4)?;
                statement.columns.clear();
            }
            b'B' => self.bind(body)?,
            b'D' => {
                let is_portal = body.take_byte()? == b'P';
                let name = body.take_c_string()?;
                let statement = if is_portal { self.find_portal(&name).statement } else { name };
                self.awaited.push_back(Awaited::Description(statement));
            }
            b'E' => {
                let portal = self.find_portal(&body.take_c_string()?);
                messages.push(to_request(&portal.text));
                self.awaited.push_back(Awaited::Execution(portal));
            }
            b'S' => self.awaited.push_back(Awaited::Sync),
            _ => {}
        }
        Some(())
    }

    fn find_portal(&self, name: &str) -> Portal {
        let unknown = || Portal {
            statement: name.to_owned(),
            text: UNKNOWN_STATEMENT.to_owned(),
            result_formats: Vec::new(),
        };
        self.portals.get(name).cloned().unwrap_or_else(unknown)
    }

    fn bind(&mut self, mut body: Bytes<'_>) -> Option<()> {
        let name = body.take_c_string()?;
        let statement = body.take_c_string()?;
        let known = self.statements.get(&statement);
        let formats = take_numbers(&mut body, 2)?;
        let parameters =
            take_values(&mut body, &formats, &|index| known?.parameter_types.get(index).copied())?;

        let text = with_parameters(known.map_or(UNKNOWN_STATEMENT, |known| &known.text), b'$', &parameters);
        self.portals.insert(name, Portal { statement, text, result_formats: take_numbers(&mut body, 2)? });
        Some(())
    }

    fn read_from_server(&mut self, tag: u8, mut body: Bytes<'_>, messages: &mut Vec<Message>) -> Option<()> {
        match (tag, self.awaited.front()) {
            // ParameterDescription, and then RowDescription or NoData.
            (b't', Some(Awaited::Description(name))) => {
                if let Some(statement) = self.statements.get_mut(name) {
                    statement.parameter_types = take_numbers(&mut body, 4)?;
                }
            }
            (b'T' | b'n', Some(Awaited::Description(name))) => {
                if let Some(statement) = self.statements.get_mut(name) {
                    statement.columns = take_columns(body).unwrap_or_default();
                }
                self.awaited.pop_front();
            }
            (b'T', _) => self.columns = take_columns(body)?,
            (b'D', _) => self.read_row(body)?,
            // CommandComplete, EmptyQueryResponse and PortalSuspended.
            (b'C' | b'I' | b's', awaited) => {
                let result = describe_result(
                    &body.take_c_string().unwrap_or_default(),
                    std::mem::take(&mut self.rows),
                );
                if matches!(awaited, Some(Awaited::Execution(_))) {
                    messages.push(Message::new(MessageKind::Response, &result));
                    self.awaited.pop_front();
                } else {
                    self.results.push(result);
                }
            }
            (b'E', _) => {
                self.results.push(describe_error(body));
                messages
                    .push(Message::new(MessageKind::Error, &std::mem::take(&mut self.results).join("; ")));
                self.end_failed_request();
            }
            (b'Z', _) => {
                self.is_in_transaction = body.take_byte()? != b'I';
                self.end_batch(messages);
            }
            (b'A', _) => {
                body.take(4)?;
                let text = format!("NOTIFY {}, '{}'", body.take_c_string()?, body.take_c_string()?);
                messages.push(Message::new(MessageKind::Push, &text));
            }
            // After CopyBothResponse, the connection carries replication.
            (b'W', _) => return None,
            _ => {}
        }
        Some(())
    }

    fn read_row(&mut self, mut body: Bytes<'_>) -> Option<()> {
        let (columns, formats): (&[Column], &[u64]) = match self.awaited.front() {
            Some(Awaited::Execution(Portal { statement, result_formats, .. })) => {
                (self.statements.get(statement).map_or(&[], |known| &known.columns), result_formats)
            }
            Some(_) | None => (&self.columns, &[]),
        };
        let values = take_values(&mut body, formats, &|index| Some(columns.get(index)?.type_id))?;
        self.rows.push(columns, values);
        Some(())
    }

    fn end_failed_request(&mut self) {
        self.rows = Rows::default();
        while let Some(awaited) = self.awaited.pop_front() {
            match awaited {
                Awaited::Description(_) => {}
                Awaited::Execution(_) => return,
                Awaited::Query | Awaited::Sync => return self.awaited.push_front(Awaited::Sync),
            }
        }
    }

    /// Handles ReadyForQuery. After an error, the server has skipped the rest of a pipeline.
    fn end_batch(&mut self, messages: &mut Vec<Message>) {
        let results = std::mem::take(&mut self.results);
        while let Some(awaited) = self.awaited.pop_front() {
            match awaited {
                Awaited::Description(_) => {}
                Awaited::Execution(_) => messages.push(Message::new(MessageKind::Error, "skipped")),
                Awaited::Query => {
                    return messages.push(Message::new(MessageKind::Response, &results.join("; ")));
                }
                Awaited::Sync => return,
            }
        }
    }
}

fn asks_for_encryption(start: &[u8]) -> bool {
    matches!(start, [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f | 0x30, ..])
}

/// Takes a length that counts itself, and returns the bytes after it.
fn take_body<'a>(stream: &mut Bytes<'a>) -> Result<Bytes<'a>, Stop> {
    let length = stream.take_big_endian(4).ok_or(Stop::Incomplete)?.checked_sub(4).ok_or(Stop::Unreadable)?;
    stream.take(length).map(Bytes).ok_or(Stop::Incomplete)
}

/// Takes a count, and as many numbers of `width` bytes.
fn take_numbers(body: &mut Bytes<'_>, width: u64) -> Option<Vec<u64>> {
    (0..body.take_big_endian(2)?).map(|_| body.take_big_endian(width)).collect()
}

/// Takes the parameters of a Bind, or the values of a row. A single format applies to all.
fn take_values(
    body: &mut Bytes<'_>,
    formats: &[u64],
    find_type: &dyn Fn(usize) -> Option<u64>,
) -> Option<Vec<String>> {
    let mut texts = Vec::new();
    for index in 0..body.take_big_endian(2)? as usize {
        let is_binary = formats.get(index).or(formats.first()) == Some(&1);
        texts.push(match body.take_big_endian(4)? {
            0xffff_ffff => NULL.to_owned(),
            length if is_binary => values::describe_binary(body.take(length)?, find_type(index)),
            length => to_literal(body.take(length)?),
        });
    }
    Some(texts)
}

fn take_columns(mut body: Bytes<'_>) -> Option<Vec<Column>> {
    let mut columns = Vec::new();
    for _ in 0..body.take_big_endian(2)? {
        let name = body.take_c_string()?;
        // The type stands between the place in a table and the details of its storage.
        let type_id = Bytes(&body.take(18)?[6..]).take_big_endian(4)?;
        columns.push(Column { name, type_id });
    }
    Some(columns)
}

/// Describes a result whose tag is such as "INSERT 0 1".
fn describe_result(tag: &str, rows: Rows) -> String {
    match tag.rsplit(' ').next().and_then(|count| count.parse().ok()) {
        _ if rows.count > 0 || tag == "SELECT 0" => rows.into_text(),
        Some(count) => format_count(count, "row"),
        // This is also the answer to the COMMIT of a transaction that has failed.
        None if tag == "ROLLBACK" => "rolled back".to_owned(),
        None => OK.to_owned(),
    }
}

fn describe_error(body: Bytes<'_>) -> String {
    let fields = body.to_text();
    let field = |key: char| fields.split('\0').find_map(|field| field.strip_prefix(key)).unwrap_or_default();
    format!("{} {}: {}", field('S'), field('C'), field('M'))
}

//! Reads the protocol of MySQL and MariaDB: queries as text, and prepared statements with their parameters
//! and binary rows.
//!
//! Most variants of the protocol show in the length of a frame, so a connection can also be read without its
//! handshake.

use std::collections::VecDeque;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::format_count;

use super::bytes::{Bytes, Stop};
use super::message::{Effect, Message, MessageKind, OK, Side};
use super::sql::{Column, Rows, UNKNOWN_STATEMENT, find_placeholders, to_request, with_parameters};

mod values;

use values::{Parameters, RowFormat, take_column, take_number, take_row};

// Commands.
const QUIT: u8 = 0x01;
const QUERY: u8 = 0x03;
const PING: u8 = 0x0e;
const BINLOG_DUMP: u8 = 0x12;
const PREPARE: u8 = 0x16;
const EXECUTE: u8 = 0x17;
const SEND_LONG_DATA: u8 = 0x18;
const CLOSE_STATEMENT: u8 = 0x19;
const FETCH: u8 = 0x1c;
const BINLOG_DUMP_GTID: u8 = 0x1e;
const RESET_CONNECTION: u8 = 0x1f;
const BULK_EXECUTE: u8 = 0xfa;

// Capabilities.
const COMPRESSION: u64 = 1 << 5 | 1 << 26;
const TLS: u64 = 1 << 11;
const QUERY_ATTRIBUTES: u64 = 1 << 27;

// Flags of the server's status.
const IN_TRANSACTION: u64 = 1;
const MORE_RESULTS: u64 = 8;

/// The error after which the server has rolled the whole transaction back.
const DEADLOCK: u64 = 1_213;

/// The id by which a client of MariaDB executes a statement before the server has answered its preparation.
const LATEST_STATEMENT: u64 = 0xffff_ffff;

#[derive(Clone, Debug, Default)]
pub(super) struct MySql {
    pub(super) is_in_transaction: bool,
    /// The capabilities of the server, until the client has answered its greeting.
    offered: Option<u64>,
    capabilities: u64,
    statements: IndexMap<u64, Statement>,
    /// What the server has yet to answer, the oldest first.
    awaited: VecDeque<Awaited>,
    stage: Stage,
    columns: Vec<Column>,
    rows: Rows,
    /// The results so far of a request that has several.
    results: Vec<String>,
}

#[derive(Clone, Debug, Default)]
struct Statement {
    text: String,
    parameters: Parameters,
    /// MariaDB sends the columns again only if they have changed.
    columns: Vec<Column>,
}

#[derive(Clone, Debug)]
enum Awaited {
    Preparation(String),
    /// The result of a request, with the id of its statement if that is prepared.
    Result(MessageKind, Option<u64>),
}

/// What the server sends next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Start,
    /// The remaining definitions for a statement that has been prepared.
    Definitions {
        statement: u64,
        parameters: u64,
        columns: u64,
    },
    /// The definitions of this many columns of a result.
    Columns(u64),
    /// The first row, or the EOF before it that older clients ask for.
    FirstRow,
    Rows,
}

impl MySql {
    /// Returns whether a server begins with a handshake of version 10.
    pub(super) fn is_greeting(start: &[u8]) -> bool {
        matches!(start, [_, 0, 0, 0, 10, b'1'..=b'9', b'.' | b'0'..=b'9', ..])
    }

    /// Returns whether data is exactly one command with a statement.
    pub(super) fn is_query(start: &[u8]) -> bool {
        matches!(start, [_, _, 0, 0, QUERY | PREPARE, b'A'..=b'z', ..])
            && Bytes(start).take_little_endian(3) == Some(start.len() as u64 - 4)
    }

    pub(super) fn read_frame(
        &mut self,
        sender: Side,
        stream: &mut Bytes<'_>,
        messages: &mut Vec<Message>,
    ) -> Result<(), Stop> {
        let length = stream.take_little_endian(3).ok_or(Stop::Incomplete)?;
        let sequence = stream.take_byte().ok_or(Stop::Incomplete)?;
        let body = Bytes(stream.take(length).ok_or(Stop::Incomplete)?);
        let result = match sender {
            Side::Client if sequence > 0 => return self.read_login(body),
            Side::Client => self.read_command(body, messages),
            Side::Server if self.awaited.is_empty() && body.0.starts_with(&[10]) => self.read_greeting(body),
            Side::Server => self.read_from_server(body, messages),
        };
        result.ok_or(Stop::Unreadable)
    }

    fn read_greeting(&mut self, mut body: Bytes<'_>) -> Option<()> {
        // The version, the id of the connection and a salt precede the capabilities. The character set and
        // the status divide them.
        body.take_c_string()?;
        body.take(13)?;
        let low_bits = body.take_little_endian(2)?;
        body.take(3)?;
        self.offered = Some(low_bits | body.take_little_endian(2)? << 16);
        Some(())
    }

    fn read_login(&mut self, mut body: Bytes<'_>) -> Result<(), Stop> {
        if let Some(offered) = self.offered.take() {
            self.capabilities = offered & body.take_little_endian(4).ok_or(Stop::Unreadable)?;
        }
        if self.capabilities & TLS != 0 {
            return Err(Stop::Encrypted);
        }
        if self.capabilities & COMPRESSION != 0 { Err(Stop::Unreadable) } else { Ok(()) }
    }

    fn read_command(&mut self, mut body: Bytes<'_>, messages: &mut Vec<Message>) -> Option<()> {
        let mut statement_id = None;
        let request = match body.take_byte()? {
            QUERY => {
                if self.capabilities & QUERY_ATTRIBUTES != 0 {
                    let count = take_number(&mut body)?;
                    take_number(&mut body)?;
                    self.new_parameters(count).take_values(&mut body)?;
                }
                to_request(&body.to_text())
            }
            PREPARE => {
                let text = body.to_text();
                let parameters = self.new_parameters(find_placeholders(&text, b'?').len() as u64);
                self.awaited.push_back(Awaited::Preparation(text.clone()));
                let request =
                    Message::new(MessageKind::Request(Effect::Prepares), &format!("PREPARE {text}"));
                self.statements.insert(LATEST_STATEMENT, Statement { text, parameters, columns: Vec::new() });
                messages.push(request);
                return Some(());
            }
            command @ (EXECUTE | BULK_EXECUTE) => {
                let id = *statement_id.insert(body.take_little_endian(4)?);
                match self.statements.get_mut(&id) {
                    Some(statement) if command == EXECUTE => {
                        let values = statement.parameters.take_execution(body).unwrap_or_default();
                        to_request(&with_parameters(&statement.text, b'?', &values))
                    }
                    Some(statement) => to_request(&statement.text),
                    None => to_request(UNKNOWN_STATEMENT),
                }
            }
            SEND_LONG_DATA => {
                if let Some(statement) = self.statements.get_mut(&body.take_little_endian(4)?) {
                    statement.parameters.sent_apart.insert(body.take_little_endian(2)? as usize);
                }
                return Some(());
            }
            QUIT | CLOSE_STATEMENT => return Some(()),
            BINLOG_DUMP | BINLOG_DUMP_GTID | FETCH => return None,
            RESET_CONNECTION => Message::new(MessageKind::Request(Effect::Controls), "<reset the session>"),
            PING => Message::new(MessageKind::Request(Effect::Prepares), "<ping>"),
            command => Message::new(MessageKind::Request(Effect::Prepares), &format!("<command {command}>")),
        };

        self.awaited.push_back(Awaited::Result(request.kind, statement_id));
        messages.push(request);
        Some(())
    }

    fn new_parameters(&self, count: u64) -> Parameters {
        Parameters { count, have_names: self.capabilities & QUERY_ATTRIBUTES != 0, ..Parameters::default() }
    }

    fn read_from_server(&mut self, body: Bytes<'_>, messages: &mut Vec<Message>) -> Option<()> {
        match (body.0, self.stage) {
            // MariaDB reports progress as an error with the highest code.
            ([0xff, 0xff, 0xff, ..], _) => {}
            ([0xff, error @ ..], _) => {
                self.is_in_transaction &= Bytes(error).take_little_endian(2)? != DEADLOCK;
                self.results.push(describe_error(Bytes(error))?);
                self.respond(MessageKind::Error, messages);
            }
            // An EOF has 5 bytes. The OK that replaces it at the end of a result has more.
            ([0xfe, _, _, status, _], Stage::Rows) => self.end_rows(u64::from(*status), messages),
            ([0xfe, _, _, _, _], Stage::FirstRow) => self.stage = Stage::Rows,
            ([0xfe, rest @ ..], Stage::FirstRow | Stage::Rows) => {
                self.end_rows(Success::parse(Bytes(rest))?.status, messages)
            }
            ([0xfe, ..], _) => {}
            (_, Stage::Start) => self.begin_response(body, messages)?,
            (_, Stage::Definitions { statement, parameters: 0, columns }) => {
                self.statements.get_mut(&statement)?.columns.push(take_column(body)?);
                self.await_definitions(statement, 0, columns - 1, messages);
            }
            (_, Stage::Definitions { statement, parameters, columns }) => {
                self.await_definitions(statement, parameters - 1, columns, messages);
            }
            (_, Stage::Columns(count)) => {
                self.columns.push(take_column(body)?);
                self.stage = if count > 1 { Stage::Columns(count - 1) } else { Stage::FirstRow };
            }
            (_, Stage::FirstRow | Stage::Rows) => {
                let format =
                    if self.executed_statement().is_some() { RowFormat::Binary } else { RowFormat::Text };
                self.rows.push(&self.columns, take_row(body, &self.columns, format)?);
                self.stage = Stage::Rows;
            }
        }
        Some(())
    }

    fn executed_statement(&self) -> Option<u64> {
        match self.awaited.front()? {
            Awaited::Result(_, statement) => *statement,
            Awaited::Preparation(_) => None,
        }
    }

    fn begin_response(&mut self, mut body: Bytes<'_>, messages: &mut Vec<Message>) -> Option<()> {
        // The frames of the login answer no command.
        let Some(awaited) = self.awaited.front().cloned() else { return Some(()) };
        match (awaited, take_number(&mut body)?) {
            (Awaited::Preparation(text), _) => {
                let id = body.take_little_endian(4)?;
                let columns = body.take_little_endian(2)?;
                let count = body.take_little_endian(2)?;

                let mut parameters = self.new_parameters(count);
                if let Some(Awaited::Result(_, Some(next @ LATEST_STATEMENT))) = self.awaited.get_mut(1) {
                    *next = id;
                    parameters.types.clone_from(&self.statements.get(&LATEST_STATEMENT)?.parameters.types);
                }

                self.statements.insert(id, Statement { text, parameters, columns: Vec::new() });
                self.await_definitions(id, count, columns, messages);
            }
            (Awaited::Result(request, _), 0) => {
                let Success { row_count, insert_id, status } = Success::parse(body)?;
                let text = match insert_id {
                    _ if request != MessageKind::Request(Effect::Writes) => OK.to_owned(),
                    0 => format_count(row_count, "row"),
                    id => format!("{}, id {id}", format_count(row_count, "row")),
                };
                self.end_result(text, status, messages);
            }
            (Awaited::Result(_, Some(id)), _) if body.0 == [0] => {
                self.columns = self.statements.get(&id).map_or_default(|known| known.columns.clone());
                self.stage = Stage::FirstRow;
            }
            (Awaited::Result(..), count) => {
                self.columns.clear();
                self.stage = Stage::Columns(count);
            }
        }
        Some(())
    }

    fn await_definitions(
        &mut self,
        statement: u64,
        parameters: u64,
        columns: u64,
        messages: &mut Vec<Message>,
    ) {
        self.stage = Stage::Definitions { statement, parameters, columns };
        if parameters + columns == 0 {
            self.results.push(OK.to_owned());
            self.respond(MessageKind::Response, messages);
        }
    }

    fn end_rows(&mut self, status: u64, messages: &mut Vec<Message>) {
        if let Some(statement) = self.executed_statement().and_then(|id| self.statements.get_mut(&id)) {
            statement.columns = std::mem::take(&mut self.columns);
        }
        let text = std::mem::take(&mut self.rows).into_text();
        self.end_result(text, status, messages);
    }

    fn end_result(&mut self, text: String, status: u64, messages: &mut Vec<Message>) {
        self.results.push(text);
        self.is_in_transaction = status & IN_TRANSACTION != 0;
        self.stage = Stage::Start;
        if status & MORE_RESULTS == 0 {
            self.respond(MessageKind::Response, messages);
        }
    }

    fn respond(&mut self, kind: MessageKind, messages: &mut Vec<Message>) {
        messages.push(Message::new(kind, &std::mem::take(&mut self.results).join("; ")));
        self.awaited.pop_front();
        self.rows = Rows::default();
        self.stage = Stage::Start;
    }
}

/// The fields of an OK frame.
struct Success {
    row_count: u64,
    insert_id: u64,
    status: u64,
}

impl Success {
    fn parse(mut body: Bytes<'_>) -> Option<Success> {
        Some(Success {
            row_count: take_number(&mut body)?,
            insert_id: take_number(&mut body)?,
            status: body.take_little_endian(2)?,
        })
    }
}

fn describe_error(mut body: Bytes<'_>) -> Option<String> {
    let code = body.take_little_endian(2)?;
    // The SQLSTATE says less than the code.
    if body.0.starts_with(b"#") {
        body.take(6)?;
    }
    Some(format!("ERROR {code}: {}", body.to_text()))
}

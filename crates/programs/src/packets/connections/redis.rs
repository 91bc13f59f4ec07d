//! Reads the protocol of Redis, RESP 2 and 3.

use std::collections::VecDeque;

use super::bytes::{Bytes, Stop};
use super::message::{Effect, MAX_TEXT_CHARS, Message, MessageKind, OK, Side, describe_value};

/// Maximum nesting depth of a reply.
const MAX_DEPTH: usize = 16;

const PREPARING_COMMANDS: &str = "AUTH CLIENT COMMAND HELLO INFO PING PSYNC QUIT REPLCONF SELECT SYNC";
const CONTROLLING_COMMANDS: &str = "DISCARD EXEC MULTI UNWATCH WATCH";
const READING_COMMANDS: &str = "EXISTS GET HEXISTS HGET HGETALL HKEYS HLEN HMGET HVALS KEYS LINDEX LLEN LRANGE MGET PTTL SCAN SCARD \
    SISMEMBER SMEMBERS TTL TYPE XLEN XPENDING XRANGE XREAD ZCARD ZCOUNT ZRANGE ZRANGEBYSCORE ZRANK ZREVRANGE ZSCORE";

#[derive(Clone, Debug, Default)]
pub(super) struct Redis {
    mode: Mode,
    /// The commands without a reply, the oldest first.
    /// For one that changes subscriptions, it has the start of its first confirmation.
    open_commands: VecDeque<Option<String>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Mode {
    #[default]
    Commands,
    Subscribed,
    /// The client is a replica. It gets a snapshot, and then the commands of its primary.
    Replicating,
}

impl Redis {
    pub(super) fn is_command(start: &[u8]) -> bool {
        let count = Bytes(start).take_until(b"\r\n$");
        count.is_some_and(|count| count.strip_prefix('*').is_some_and(|count| count.parse::<u32>().is_ok()))
    }

    pub(super) fn read_frame(
        &mut self,
        sender: Side,
        stream: &mut Bytes<'_>,
        messages: &mut Vec<Message>,
    ) -> Result<(), Stop> {
        if self.mode == Mode::Replicating {
            return read_replication(sender, stream, messages);
        }

        if sender == Side::Client {
            let words = read_command(stream)?;
            let name = words.first().ok_or(Stop::Unreadable)?.to_ascii_uppercase();
            if name == "PSYNC" || name == "SYNC" {
                self.mode = Mode::Replicating;
                return Ok(());
            }

            // Replies can then no longer be paired with their commands.
            if name == "CLIENT" && words.get(1).is_some_and(|word| word.eq_ignore_ascii_case("REPLY")) {
                return Err(Stop::Unreadable);
            }

            let mut confirmation = None;
            if name.ends_with("SUBSCRIBE") {
                self.mode = Mode::Subscribed;
                let channel = words.get(1).map_or_default(|channel| format!(" {channel},"));
                confirmation = Some(format!("[{},{channel}", name.to_ascii_lowercase()));
            }

            self.open_commands.push_back(confirmation);

            let has_password = name == "AUTH" || name == "HELLO";
            let text = if has_password { name.clone() } else { words.join(" ") };
            messages.push(Message::new(MessageKind::Request(find_effect(&name)), &text));
            return Ok(());
        }

        let marker = stream.0.first().copied();
        let text = read_value(stream, 0)?;
        let topic = text.split(',').next().unwrap_or_default();
        let awaited = self.open_commands.front().and_then(Option::as_deref);

        // Each channel of a command is confirmed separately. Only the first confirmation is its response.
        let is_unprompted = topic.ends_with("message") || topic.ends_with("subscribe");
        let kind = match marker {
            Some(b'-' | b'!') => MessageKind::Error,
            _ if awaited.is_some_and(|start| text.starts_with(start)) => MessageKind::Response,
            Some(b'>') => MessageKind::Push,
            Some(b'*') if self.mode == Mode::Subscribed && is_unprompted => MessageKind::Push,
            Some(_) | None => MessageKind::Response,
        };

        if kind != MessageKind::Push {
            self.open_commands.pop_front();
        }

        messages.push(Message::new(kind, &text));
        Ok(())
    }
}

/// Reads a command that a primary passes on. It skips the snapshot and the acknowledgements of the replica.
fn read_replication(sender: Side, stream: &mut Bytes<'_>, messages: &mut Vec<Message>) -> Result<(), Stop> {
    if sender == Side::Client || !stream.0.starts_with(b"*") {
        stream.0 = &[];
        return Ok(());
    }
    let words = read_command(stream)?;
    if words.first().is_some_and(|name| find_effect(&name.to_ascii_uppercase()) == Effect::Writes) {
        messages.push(Message::new(MessageKind::Push, &words.join(" ")));
    }
    Ok(())
}

fn find_effect(command: &str) -> Effect {
    let lists = [
        (PREPARING_COMMANDS, Effect::Prepares),
        (CONTROLLING_COMMANDS, Effect::Controls),
        (READING_COMMANDS, Effect::Reads),
    ];
    let found = lists.into_iter().find(|(names, _)| names.split(' ').any(|name| name == command));
    found.map_or(Effect::Writes, |(_, effect)| effect)
}

fn read_command(stream: &mut Bytes<'_>) -> Result<Vec<String>, Stop> {
    let line = stream.take_line().ok_or(Stop::Incomplete)?;
    match line.strip_prefix('*') {
        Some(count) => read_items(stream, count.parse().map_err(|_| Stop::Unreadable)?, 0),
        None => Ok(line.split(' ').map(str::to_owned).collect()),
    }
}

/// Reads `count` values, and returns as many as a message can show.
fn read_items(stream: &mut Bytes<'_>, count: u64, depth: usize) -> Result<Vec<String>, Stop> {
    let mut items = Vec::new();
    for _ in 0..count {
        let item = read_value(stream, depth + 1)?;
        if items.len() < MAX_TEXT_CHARS {
            items.push(item);
        }
    }
    Ok(items)
}

fn read_value(stream: &mut Bytes<'_>, depth: usize) -> Result<String, Stop> {
    let marker = stream.take_byte().ok_or(Stop::Incomplete)?;
    let line = stream.take_line().ok_or(Stop::Incomplete)?;
    let count = line.parse::<u32>().map(u64::from).map_err(|_| Stop::Unreadable);
    Ok(match marker {
        _ if depth > MAX_DEPTH => return Err(Stop::Unreadable),
        b'+' if line == "OK" => OK.to_owned(),
        b'+' | b'-' | b':' | b',' | b'(' => line,
        b'#' => (line == "t").to_string(),
        b'_' => "nil".to_owned(),
        b'$' | b'*' if line == "-1" => "nil".to_owned(),
        b'$' | b'=' | b'!' => {
            let data = stream.take(count?).ok_or(Stop::Incomplete)?;
            stream.take(2).ok_or(Stop::Incomplete)?;
            let text = describe_value(data);
            let is_ambiguous = text.is_empty()
                || text == "nil"
                || (text.contains(' ') && !text.starts_with(['{', '[', '<']));
            if is_ambiguous { format!("\"{text}\"") } else { text }
        }
        b'*' | b'~' | b'>' => format!("[{}]", read_items(stream, count?, depth)?.join(", ")),
        b'%' => {
            let items = read_items(stream, 2 * count?, depth)?;
            format!("{{{}}}", items.chunks(2).map(|pair| pair.join(": ")).collect::<Vec<_>>().join(", "))
        }
        _ => return Err(Stop::Unreadable),
    })
}

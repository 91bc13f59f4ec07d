//! A Redis server that speaks RESP3, and knows only subscriptions.
//!
//! It stands in for the publishers, too: a second after a connection has subscribed to a channel, it gets one
//! message on that channel. So a client that keeps a subscription, or restores it, receives a message.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedReadHalf;
use tokio::time::{Instant, sleep_until};

/// The time from a subscription to its message.
pub const MESSAGE_DELAY: Duration = Duration::from_secs(1);

/// Serves a connection until it ends, or until the client asks for `fatal_channel`.
pub async fn serve_connection(stream: TcpStream, fatal_channel: Option<&str>) -> io::Result<()> {
    let (reader, mut writer) = stream.into_split();
    let mut commands = Commands { lines: BufReader::new(reader).lines(), word_count: 0, words: Vec::new() };
    let mut channels = BTreeSet::new();
    let mut messages: VecDeque<(Instant, String)> = VecDeque::new();

    loop {
        let next_due = messages.front().map(|(due, _)| *due);
        let words = tokio::select! {
            words = commands.read() => words?,
            () = sleep_until(next_due.unwrap_or_else(Instant::now)), if next_due.is_some() => {
                let due_count = messages.partition_point(|(due, _)| *due <= Instant::now());
                let output: String = messages.drain(..due_count).map(|(_, push)| push).collect();
                writer.write_all(output.as_bytes()).await?;
                continue;
            }
        };

        let mut reply = String::new();
        match words[0].as_str() {
            "HELLO" => reply += "%1\r\n+proto\r\n:3\r\n",
            "SUBSCRIBE" => {
                for channel in &words[1..] {
                    if fatal_channel == Some(channel.as_str()) {
                        return Ok(());
                    }
                    channels.insert(channel.clone());
                    reply += &format_push("subscribe", channel, &format!(":{}", channels.len()));
                    let message = format_push("message", channel, "$4\r\nnews");
                    messages.push_back((Instant::now() + MESSAGE_DELAY, message));
                }
            }
            _ => reply += "+OK\r\n",
        }
        writer.write_all(reply.as_bytes()).await?;
    }
}

fn format_push(kind: &str, channel: &str, encoded_value: &str) -> String {
    format!(">3\r\n${}\r\n{kind}\r\n${}\r\n{channel}\r\n{encoded_value}\r\n", kind.len(), channel.len())
}

/// A parser of commands whose words have no line breaks, and begin with neither `*` nor `$`.
struct Commands {
    lines: Lines<BufReader<OwnedReadHalf>>,
    word_count: usize,
    words: Vec<String>,
}

impl Commands {
    /// Returns the words of the next command. A call that is cancelled loses no input.
    async fn read(&mut self) -> io::Result<Vec<String>> {
        while let Some(line) = self.lines.next_line().await? {
            if let Some(count) = line.strip_prefix('*') {
                self.word_count = count.parse().map_err(io::Error::other)?;
            } else if !line.starts_with('$') {
                self.words.push(line);
                if self.words.len() == self.word_count {
                    return Ok(std::mem::take(&mut self.words));
                }
            }
        }
        Err(io::ErrorKind::UnexpectedEof.into())
    }
}

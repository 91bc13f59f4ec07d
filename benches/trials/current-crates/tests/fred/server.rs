//! A mock of Redis that speaks RESP2. The value of each key is the key itself, and reading `slow` takes
//! 20 ms. A pattern is a prefix with a `*`, and arguments are single lines.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::broadcast;
use tokio::time::sleep;

#[derive(Clone)]
struct Message {
    channel: String,
    text: String,
}

struct Session {
    published: broadcast::Sender<Message>,
    /// The channels and the patterns.
    subscriptions: BTreeSet<String>,
}

pub async fn listen(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    let published = broadcast::Sender::new(256);
    loop {
        let session = Session { published: published.clone(), subscriptions: BTreeSet::new() };
        tokio::spawn(session.serve(listener.accept().await?.0));
    }
}

impl Session {
    async fn serve(mut self, stream: TcpStream) -> io::Result<()> {
        let (reader, mut writer) = stream.into_split();
        let mut lines = BufReader::new(reader).lines();
        let mut messages = self.published.subscribe();
        let mut command = Vec::new();
        loop {
            let output = tokio::select! {
                biased;
                message = messages.recv() => self.deliver(&message.map_err(io::Error::other)?),
                line = lines.next_line() => {
                    command.push(line?.ok_or(io::ErrorKind::UnexpectedEof)?);
                    let Some(arguments) = take_arguments(&mut command) else { continue };
                    if arguments == ["GET", "slow"] {
                        sleep(Duration::from_millis(20)).await;
                    }
                    self.execute(&arguments)
                }
            };
            if !output.is_empty() {
                writer.write_all(output.as_bytes()).await?;
            }
        }
    }

    fn execute(&mut self, arguments: &[String]) -> String {
        match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["PING"] if self.subscriptions.is_empty() => "+PONG\r\n".into(),
            ["PING"] => encode_array(&["pong", ""]),
            ["PING", text] if self.subscriptions.is_empty() => encode(text),
            ["PING", text] => encode_array(&["pong", text]),
            ["CLIENT", "ID"] => ":1\r\n".into(),
            ["INFO", ..] => encode("redis_version:7.2.0"),
            ["GET", key] => encode(key),
            ["PUBLISH", channel, text] => {
                self.published.send(Message { channel: channel.into(), text: text.into() }).ok();
                ":1\r\n".into()
            }
            [verb @ ("SUBSCRIBE" | "PSUBSCRIBE"), name] => {
                self.subscriptions.insert(name.into());
                let count = self.subscriptions.len();
                format!("*3\r\n{}{}:{count}\r\n", encode(&verb.to_lowercase()), encode(name))
            }
            ["SUBSCRIBE" | "PSUBSCRIBE"] => "-ERR wrong number of arguments\r\n".into(),
            _ => "-ERR unknown command\r\n".into(),
        }
    }

    fn deliver(&self, Message { channel, text }: &Message) -> String {
        let mut output = String::new();
        for name in &self.subscriptions {
            if name == channel {
                output += &encode_array(&["message", channel, text]);
            } else if name.strip_suffix('*').is_some_and(|prefix| channel.starts_with(prefix)) {
                output += &encode_array(&["pmessage", name, channel, text]);
            }
        }
        output
    }
}

/// Removes the lines of a command once it is complete, and returns its arguments.
fn take_arguments(lines: &mut Vec<String>) -> Option<Vec<String>> {
    let count: usize = lines[0].strip_prefix('*')?.parse().ok()?;
    (lines.len() == 1 + 2 * count).then(|| lines.drain(..).skip(2).step_by(2).collect())
}

fn encode(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

fn encode_array(texts: &[&str]) -> String {
    format!("*{}\r\n{}", texts.len(), texts.iter().copied().map(encode).collect::<String>())
}

//! A mock of a NATS server, which delivers a message only to the subscriptions of the connection that has
//! published it. It answers each request with its payload. Payloads are single lines.

use std::collections::BTreeMap;
use std::io;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

struct Subscription {
    subject: String,
    delivered: u64,
    limit: u64,
}

impl Subscription {
    fn wants(&self, subject: &str) -> bool {
        let is_match = match self.subject.strip_suffix('*') {
            Some(prefix) => subject.starts_with(prefix),
            None => subject == self.subject,
        };
        is_match && self.delivered < self.limit
    }
}

pub async fn listen(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        tokio::spawn(serve(listener.accept().await?.0));
    }
}

async fn serve(stream: TcpStream) -> io::Result<()> {
    let (reader, mut writer) = stream.into_split();
    writer.write_all(b"INFO {\"version\":\"2.10.0\",\"proto\":1,\"max_payload\":1048576}\r\n").await?;

    let mut lines = BufReader::new(reader).lines();
    let mut subscriptions = BTreeMap::new();
    while let Some(line) = lines.next_line().await? {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["PING"] => writer.write_all(b"PONG\r\n").await?,
            ["SUB", subject, id] => {
                let subscription = Subscription { subject: subject.into(), delivered: 0, limit: u64::MAX };
                subscriptions.entry(id.to_owned()).or_insert(subscription);
            }
            ["UNSUB", id] => drop(subscriptions.remove(id)),
            ["UNSUB", id, limit] => {
                if let Some(subscription) = subscriptions.get_mut(id) {
                    subscription.limit = limit.parse().unwrap();
                }
            }
            ["PUB", subject, size] | ["PUB", "echo", subject, size] => {
                let payload = lines.next_line().await?.unwrap_or_default();
                if payload.len().to_string() != size {
                    break;
                }
                for (id, subscription) in &mut subscriptions {
                    if subscription.wants(subject) {
                        subscription.delivered += 1;
                        let message = format!("MSG {subject} {id} {size}\r\n{payload}\r\n");
                        writer.write_all(message.as_bytes()).await?;
                    }
                }
            }
            ["CONNECT", ..] | ["PONG"] => {}
            _ => break,
        }
    }
    Ok(())
}

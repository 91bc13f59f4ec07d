//! async-memcached never takes unread bytes for the response of the next operation: an operation that is
//! cancelled, or fails before its response is complete, closes the connection, and `is_closed` says so. A
//! dump of keys is complete only if it ends without an error, and a call of its `next` can be cancelled
//! safely.

use std::io;
use std::time::Duration;

use async_memcached::{AsciiProtocol, Client};
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Step, Test};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

const DUMPED_KEYS: usize = 5;

/// Returns the value that the server has for a key. It looks like the end of a response.
fn value_of(key: &str) -> String {
    format!("{key}\r\nEND\r\n").repeat(20)
}

/// Serves one connection. It refuses to store keys that begin with `taken`, and stores no others either.
async fn serve(stream: TcpStream) -> io::Result<()> {
    let (reader, mut writer) = stream.into_split();
    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        let mut reply = String::new();
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["get", ref keys @ ..] => {
                for key in keys {
                    let value = value_of(key);
                    reply += &format!("VALUE {key} 0 {}\r\n{value}\r\n", value.len());
                }
                reply += "END\r\n";
            }
            ["add", key, ..] => {
                lines.next_line().await?;
                reply += if key.starts_with("taken") { "NOT_STORED\r\n" } else { "STORED\r\n" };
            }
            ["lru_crawler", "metadump", "all"] => {
                for index in 0..DUMPED_KEYS {
                    reply += &format!("key=k{index} exp=-1 la=1 cas=1 fetch=yes cls=1 size=75\n");
                }
                reply += "END\r\n";
            }
            _ => reply += "ERROR\r\n",
        }
        writer.write_all(reply.as_bytes()).await?;
    }
    Ok(())
}

async fn connect() -> Result<Client> {
    Client::new("tcp://cache:11211").await.or_unknown()
}

async fn get(client: &mut Client, step: &Step) -> Result {
    let key = format!("k{}", step.id());
    let value = client.get(&key).await.or_unknown()?.and_then(|value| value.data);
    assert_eq!(value, Some(value_of(&key).into_bytes()));
    Ok(())
}

async fn get_several(client: &mut Client, step: &Step) -> Result {
    let keys = [format!("a{}", step.id()), format!("b{}", step.id())];
    let values = client.get_multi(&keys).await.or_unknown()?;
    let values: Vec<_> = values.into_iter().map(|value| value.data).collect();
    assert_eq!(values, keys.map(|key| Some(value_of(&key).into_bytes())));
    Ok(())
}

async fn add_several(client: &mut Client) -> Result {
    let pairs = [("taken", "1"), ("free", "2")];
    let outcomes = client.add_multi(&pairs, None, None).await.or_unknown()?;
    assert!(outcomes[&"taken"].is_err() && outcomes[&"free"].is_ok(), "{outcomes:?}");
    Ok(())
}

async fn dump(client: &mut Client) -> Result {
    let mut dump = client.dump_keys().await.or_unknown()?;
    let mut keys = Vec::new();
    let mut patience = Duration::from_millis(1);
    loop {
        match timeout(patience, dump.next()).await {
            Ok(Some(entry)) => keys.push(String::from_utf8(entry.or_unknown()?.key)?),
            Ok(None) => break,
            Err(_) => patience *= 2,
        }
    }

    assert!(dump.is_complete());
    assert_eq!(keys, Vec::from_iter((0..DUMPED_KEYS).map(|index| format!("k{index}"))));
    Ok(())
}

async fn operate(client: &mut Client, step: &Step) -> Result {
    if client.is_closed() {
        *client = connect().await?;
    }
    match step.random_below(4) {
        0 => get(client, step).await,
        1 => get_several(client, step).await,
        2 => add_several(client).await,
        _ => dump(client).await,
    }
}

#[test]
fn responses_belong_to_their_operations() {
    Test::new("async-memcached-responses", |sim| {
        sim.without_faults([NetworkFault::LostReset]);
        sim.host::<()>("cache", async || {
            let listener = TcpListener::bind("0.0.0.0:11211").await?;
            loop {
                tokio::spawn(serve(listener.accept().await?.0));
            }
        })
        .with_faults([Fault::Kill]);

        sim.clients("app", 1, async |_| connect().await).step("operate", operate).step(
            "cancel",
            async |client, step| {
                let patience = Duration::from_millis(step.random_below(10));
                timeout(patience, operate(client, step)).await.unwrap_or(Ok(()))
            },
        );
    })
    .assert_pass_within(Budget::Seconds(15));
}

//! Lets a `SubscriberClient` of fred with one channel and no pattern reconnect, and sends two pings while it
//! renews its subscriptions. Exits with 1 unless each ping gets its own reply.

use std::error::Error;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use fred::prelude::{Builder, ClientLike, Config, EventInterface, PubsubInterface, ReconnectPolicy};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

/// How long the mock server takes to confirm a subscription.
const LATENCY: Duration = Duration::from_millis(300);

/// Reads a command whose arguments are single lines.
async fn read_command(stream: &mut BufReader<TcpStream>) -> io::Result<Vec<String>> {
    let mut lines = stream.lines();
    let header = lines.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?;
    let mut arguments = Vec::new();
    for _ in 0..header[1..].parse::<usize>().map_err(io::Error::other)? {
        lines.next_line().await?;
        arguments.push(lines.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?);
    }
    Ok(arguments)
}

/// Serves a connection until it gets the command `last`.
async fn serve_until(stream: TcpStream, last: &str) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let command = read_command(&mut stream).await?;
        let reply = match command.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            [verb, ..] if verb == last => return Ok(()),
            ["SUBSCRIBE", "news"] => {
                sleep(LATENCY).await;
                "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n".to_owned()
            }
            ["PSUBSCRIBE"] => "-ERR wrong number of arguments for 'psubscribe' command\r\n".to_owned(),
            ["PING", text] => format!("*2\r\n$4\r\npong\r\n${}\r\n{text}\r\n", text.len()),
            ["CLIENT", "ID"] => ":1\r\n".to_owned(),
            _ => "+OK\r\n".to_owned(),
        };
        stream.write_all(reply.as_bytes()).await?;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let config = Config::from_url(&format!("redis://{}", listener.local_addr()?))?;
    tokio::spawn(async move {
        serve_until(listener.accept().await?.0, "SUBSCRIBE").await?;
        serve_until(listener.accept().await?.0, "QUIT").await
    });

    let policy = ReconnectPolicy::new_constant(0, 10);
    let subscriber = Builder::from_config(config).set_policy(policy).build_subscriber_client()?;
    subscriber.init().await?;
    subscriber.manage_subscriptions();

    let mut reconnections = subscriber.reconnect_rx();
    subscriber.subscribe("news").await?;
    reconnections.recv().await?;
    sleep(LATENCY / 3).await;

    let ping = |text: &str| subscriber.ping::<Vec<String>>(Some(text.to_owned()));
    let (first, second) = tokio::join!(ping("first"), ping("second"));
    println!("the first ping has returned {first:?}");
    println!("the second ping has returned {second:?}");

    let is_right = first.is_ok_and(|reply| reply == ["pong", "first"])
        && second.is_ok_and(|reply| reply == ["pong", "second"]);
    Ok(if is_right { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

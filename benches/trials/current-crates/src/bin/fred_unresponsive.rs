//! Sends two commands with fred, on a connection that falls silent after the first reply. Exits with 1 if the
//! client has not retried the second within ten times the `max_timeout` for unresponsive connections.

use std::error::Error;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use fred::prelude::{Builder, ClientLike, Config, KeysInterface, ReconnectPolicy};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

const MAX_TIMEOUT: Duration = Duration::from_millis(300);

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

/// Serves a connection, which falls silent after this number of `GET`s.
async fn serve(stream: TcpStream, mut gets: usize) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let reply = match read_command(&mut stream).await?[0].as_str() {
            "GET" if gets == 0 => return std::future::pending().await,
            "GET" => {
                gets -= 1;
                sleep(Duration::from_millis(50)).await;
                "+value\r\n"
            }
            "CLIENT" => ":1\r\n",
            _ => "+OK\r\n",
        };
        stream.write_all(reply.as_bytes()).await?;
    }
}

/// Returns whether both commands succeed if the first connection answers only this number of them.
async fn recovers_after(gets: usize) -> Result<bool, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let config = Config::from_url(&format!("redis://{}", listener.local_addr()?))?;
    tokio::spawn(async move {
        tokio::spawn(serve(listener.accept().await?.0, gets));
        serve(listener.accept().await?.0, usize::MAX).await
    });

    let client = Builder::from_config(config)
        .set_policy(ReconnectPolicy::new_constant(0, 10))
        .with_connection_config(|config| {
            config.unresponsive.max_timeout = Some(MAX_TIMEOUT);
            config.unresponsive.interval = MAX_TIMEOUT / 3;
        })
        .build()?;
    client.init().await?;

    let both = async { tokio::try_join!(client.get::<String, _>("a"), client.get::<String, _>("b")) };
    let outcome = timeout(10 * MAX_TIMEOUT, both).await;
    println!("with silence after {gets} of 2 replies: {outcome:?}");
    Ok(matches!(outcome, Ok(Ok(_))))
}

#[tokio::main]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    assert!(recovers_after(0).await?, "the client does not detect any silent connection");
    Ok(if recovers_after(1).await? { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

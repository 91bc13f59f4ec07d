//! Cancels a call of amqprs' `open_channel`, and then opens another channel on the same connection.
//! Exits with 1 if that fails, although the broker is healthy. The crate's documentation says nothing about
//! cancellation.

use std::error::Error;
use std::io;
use std::process::ExitCode;

use amqprs::connection::{Connection, OpenConnectionArguments};
use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

// A method begins with its class and its number, which have two bytes each.
const START: &[u8] = b"\0\x0a\0\x0a\0\x09\0\0\0\x12\x0ccapabilitiesF\0\0\0\0\0\0\0\x05PLAIN\0\0\0\x05en_US";
const TUNE: &[u8] = &[0, 10, 0, 30, 0, 100, 0, 2, 0, 0, 0, 60];
const CONNECTION_OPEN_OK: &[u8] = &[0, 10, 0, 41, 0];
const CHANNEL_OPEN_OK: &[u8] = &[0, 20, 0, 11, 0, 0, 0, 0];

/// Serves the handshake of AMQP 0-9-1, and opens channels.
async fn serve(listener: TcpListener) -> io::Result<()> {
    let (mut stream, _) = listener.accept().await?;
    stream.read_exact(&mut [0; 8]).await?;
    stream.write_all(&encode_frame(0, START)).await?;

    loop {
        stream.read_u8().await?;
        let channel = stream.read_u16().await?;
        let mut payload = vec![0; stream.read_u32().await? as usize + 1];
        stream.read_exact(&mut payload).await?;
        let reply = match payload[..] {
            [0, 10, 0, 11, ..] => TUNE,
            [0, 10, 0, 40, ..] => CONNECTION_OPEN_OK,
            [0, 20, 0, 10, ..] => CHANNEL_OPEN_OK,
            _ => continue,
        };
        stream.write_all(&encode_frame(channel, reply)).await?;
    }
}

fn encode_frame(channel: u16, method: &[u8]) -> Vec<u8> {
    [&[1][..], &channel.to_be_bytes(), &(method.len() as u32).to_be_bytes(), method, &[0xce]].concat()
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let arguments = OpenConnectionArguments::new("127.0.0.1", listener.local_addr()?.port(), "app", "app");
    tokio::spawn(serve(listener));

    let connection = Connection::open(&arguments).await?;
    let _first = connection.open_channel(None).await?;
    assert!(connection.open_channel(None).now_or_never().is_none());

    let outcome = connection.open_channel(None).await.map(drop);
    println!("the next call has returned {outcome:?}");
    Ok(if outcome.is_err() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

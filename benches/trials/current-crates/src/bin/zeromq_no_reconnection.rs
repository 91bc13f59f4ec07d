//! A SUB socket of zeromq 0.7.0 never reconnects if a new connection is reset right after its handshake.
//!
//! The socket then fails to send its subscriptions. `sub_backend.rs:287` only logs that, so
//! `reconnect.rs:244` reports a success, and waits for the end of a connection that nothing reads. The
//! program exits with 1 if the socket receives no further message.

use std::error::Error;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use zeromq::{Socket, SocketRecv, SubSocket};

/// Maximum wait for a message. The socket's longest backoff is 30 s.
const PATIENCE: Duration = Duration::from_secs(40);

// The frames of ZMTP 3.0. A greeting is padded with zeros.
const GREETING: &[u8] = b"\xff\0\0\0\0\0\0\0\0\x7f\x03\0NULL";
const GREETING_BYTES: usize = 64;
const READY: &[u8] = b"\x04\x19\x05READY\x0bSocket-Type\0\0\0\x03PUB";
const SUBSCRIPTION: &[u8] = b"\0\x05\x01news";
const MESSAGE: &[u8] = b"\0\x04news";

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    if has_reconnected().await.expect("the subscriber and the publisher can talk on loopback") {
        println!("the subscriber has received a message");
        ExitCode::SUCCESS
    } else {
        println!("the subscriber has received nothing for {PATIENCE:?}");
        ExitCode::FAILURE
    }
}

async fn has_reconnected() -> Result<bool, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let endpoint = format!("tcp://{}", listener.local_addr()?);
    let publisher = tokio::spawn(publish(listener));

    let mut socket = SubSocket::new();
    socket.connect(&endpoint).await?;
    socket.subscribe("news").await?;
    let receipt = timeout(PATIENCE, async { while socket.recv().await.is_err() {} }).await;

    if publisher.is_finished() {
        publisher.await??;
    }
    Ok(receipt.is_ok())
}

/// Resets two connections, and sends a message on the third.
async fn publish(listener: TcpListener) -> io::Result<()> {
    // The socket recovers from a reset that comes after its subscription.
    let mut first = accept(&listener).await?;
    first.read_exact(&mut [0; SUBSCRIPTION.len()]).await?;
    reset(first)?;

    let second = accept(&listener).await?;
    reset(second)?;

    let mut third = accept(&listener).await?;
    third.read_exact(&mut [0; SUBSCRIPTION.len()]).await?;
    third.write_all(MESSAGE).await?;
    sleep(PATIENCE).await;
    Ok(())
}

/// Accepts the next subscriber, and makes the handshake.
async fn accept(listener: &TcpListener) -> io::Result<TcpStream> {
    let (mut stream, peer) = listener.accept().await?;
    println!("connection from {peer}");

    let mut greeting = GREETING.to_vec();
    greeting.resize(GREETING_BYTES, 0);
    stream.write_all(&greeting).await?;
    stream.read_exact(&mut [0; GREETING_BYTES + READY.len()]).await?;
    stream.write_all(READY).await?;
    Ok(stream)
}

/// Resets a connection, as the kernel does when a process dies with unread data.
fn reset(stream: TcpStream) -> io::Result<()> {
    stream.set_zero_linger()
}

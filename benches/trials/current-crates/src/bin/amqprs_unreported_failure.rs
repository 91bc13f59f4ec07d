//! Resets a connection of amqprs while the client has a frame to write and another to read. Exits with 1 if
//! `listen_network_io_failure` returns `false`, as after a normal close.

use std::error::Error;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use amqprs::connection::{Connection, OpenConnectionArguments};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

// A method begins with its class and its number, which have two bytes each.
const START: &[u8] = b"\0\x0a\0\x0a\0\x09\0\0\0\x12\x0ccapabilitiesF\0\0\0\0\0\0\0\x05PLAIN\0\0\0\x05en_US";
const TUNE: &[u8] = &[0, 10, 0, 30, 0, 100, 0, 2, 0, 0, 0, 60];
const OPEN_OK: &[u8] = &[0, 10, 0, 41, 0];
const HEARTBEAT_FRAME: &[u8] = &[8, 0, 0, 0, 0, 0, 0, 0xce];

/// Serves the handshake of AMQP 0-9-1, and returns the socket.
async fn accept(listener: TcpListener) -> io::Result<TcpStream> {
    let (mut stream, _) = listener.accept().await?;
    stream.set_nodelay(true)?;
    stream.read_exact(&mut [0; 8]).await?;
    write_method(&mut stream, START).await?;
    skip_frame(&mut stream).await?;
    write_method(&mut stream, TUNE).await?;
    skip_frame(&mut stream).await?;
    skip_frame(&mut stream).await?;
    write_method(&mut stream, OPEN_OK).await?;
    Ok(stream)
}

async fn write_method(stream: &mut TcpStream, method: &[u8]) -> io::Result<()> {
    stream.write_all(&[&[1, 0, 0][..], &(method.len() as u32).to_be_bytes(), method, &[0xce]].concat()).await
}

async fn skip_frame(stream: &mut TcpStream) -> io::Result<()> {
    stream.read_exact(&mut [0; 3]).await?;
    let mut payload = vec![0; stream.read_u32().await? as usize + 1];
    stream.read_exact(&mut payload).await?;
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let arguments = OpenConnectionArguments::new("127.0.0.1", listener.local_addr()?.port(), "app", "app");
    let broker = tokio::spawn(accept(listener));
    let connection = Connection::open(&arguments).await?;
    let mut broker = broker.await??;

    let watched = connection.clone();
    let failure = tokio::spawn(async move { watched.listen_network_io_failure().await });
    sleep(Duration::from_millis(50)).await;

    broker.write_all(HEARTBEAT_FRAME).await?;
    broker.set_zero_linger()?;
    drop(broker);
    // Any call that writes a frame would do.
    connection.unblocked().await?;

    let is_reported = failure.await?;
    println!("after a reset, `listen_network_io_failure` has returned {is_reported}");
    Ok(if is_reported { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

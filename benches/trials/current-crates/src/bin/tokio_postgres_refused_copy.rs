//! Lets tokio-postgres copy into a table that does not exist, and then prepares a statement. Exits with 1 if
//! that fails, too. An argument is a connection string for a real server, which then replaces the mock.

use std::error::Error;
use std::io;
use std::process::ExitCode;

use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_postgres::NoTls;
use tokio_postgres::error::SqlState;

/// Serves a connection on which each statement can be prepared, and none can be executed.
async fn serve(listener: TcpListener) -> io::Result<()> {
    let (mut stream, _) = listener.accept().await?;
    skip_body(&mut stream).await?;
    stream.write_all(&[encode(b'R', &[0; 4]), encode(b'Z', b"I")].concat()).await?;

    loop {
        let kind = stream.read_u8().await?;
        skip_body(&mut stream).await?;
        let reply = match kind {
            b'P' => encode(b'1', &[]),
            b'B' => encode(b'2', &[]),
            b'C' => encode(b'3', &[]),
            b'D' => [encode(b't', &[0, 0]), encode(b'n', &[])].concat(),
            b'E' => encode(b'E', b"SERROR\0C42P01\0Mrelation does not exist\0\0"),
            b'S' => encode(b'Z', b"I"),
            // Outside a copy, PostgreSQL ignores `CopyFail`.
            _ => Vec::new(),
        };
        stream.write_all(&reply).await?;
    }
}

async fn skip_body(stream: &mut TcpStream) -> io::Result<()> {
    let mut body = vec![0; stream.read_u32().await? as usize - 4];
    stream.read_exact(&mut body).await?;
    Ok(())
}

fn encode(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

#[tokio::main]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let mock = format!("host=127.0.0.1 port={} user=app", listener.local_addr()?.port());
    tokio::spawn(serve(listener));

    let config = std::env::args().nth(1).unwrap_or(mock);
    let (client, connection) = tokio_postgres::connect(&config, NoTls).await?;
    tokio::spawn(connection);

    let refusal =
        client.copy_in::<_, Bytes>("COPY missing FROM STDIN").await.err().ok_or("the copy has begun")?;
    assert_eq!(refusal.code(), Some(&SqlState::UNDEFINED_TABLE), "the copy has failed with {refusal:?}");

    let outcome = client.prepare("SELECT").await.map(drop);
    println!("the next request has returned {outcome:?}");
    Ok(if outcome.is_err() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

//! Byte streams give the results of Linux's sockets on loopback.
//!
//! Each step waits for its result, so no load of the machine changes one.
#![cfg(target_os = "linux")]

use std::io::{self, ErrorKind};

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::script::{run, sleep_ms};

#[derive(Clone, Copy, Debug)]
enum Case {
    HalfClose,
    DataBeforeClose,
    CloseWithUnreadData,
    WriteAfterShutdown,
    WriteAfterPeersClose,
}

/// Returns what the client reads in the end, or its first error.
async fn play<S: AsyncRead + AsyncWrite + Unpin>(
    case: Case,
    mut client: S,
    mut server: S,
) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    match case {
        Case::HalfClose => {
            client.write_all(b"ping").await?;
            client.shutdown().await?;
            server.read_to_end(&mut bytes).await?;
            server.write_all(b"pong").await?;
        }
        Case::DataBeforeClose => server.write_all(&[7; 10_000]).await?,
        Case::CloseWithUnreadData => {
            client.write_all(b"ping").await?;
            server.read_u8().await?;
        }
        Case::WriteAfterShutdown => {
            client.shutdown().await?;
            client.write_u8(1).await?;
        }
        Case::WriteAfterPeersClose => {}
    }

    drop(server);
    client.read_to_end(&mut bytes).await?;
    if let Case::WriteAfterPeersClose = case {
        client.write_u8(1).await.expect("only the reply to this write tells that the peer has closed");
        loop {
            sleep_ms(1).await;
            client.write_u8(1).await?;
        }
    }
    Ok(bytes)
}

fn to_kind<T>(result: io::Result<T>) -> Result<T, ErrorKind> {
    result.map_err(|error| error.kind())
}

fn on_loopback<T>(code: impl AsyncFnOnce(TcpStream, TcpListener) -> io::Result<T>) -> Result<T, ErrorKind> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("tokio starts");
    to_kind(runtime.block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        code(TcpStream::connect(listener.local_addr()?).await?, listener).await
    }))
}

#[test]
fn a_close_has_the_same_results() {
    use Case::*;
    for case in [HalfClose, DataBeforeClose, CloseWithUnreadData, WriteAfterShutdown, WriteAfterPeersClose] {
        let simulated = run(0, async move |host| {
            let mut listener = host.listen(7)?;
            play(case, host.connect(host.me(), 7).await?, listener.accept().await).await
        });
        let real = on_loopback(async |client, listener| play(case, client, listener.accept().await?.0).await);
        assert_eq!(to_kind(simulated), real, "{case:?}");
    }
}

#[test]
fn a_stream_that_is_never_accepted_has_the_same_error() {
    let simulated = run(0, async |host| {
        let listener = host.listen(7)?;
        let mut client = host.connect(host.me(), 7).await?;
        sleep_ms(1).await;
        drop(listener);
        client.read_u8().await
    });
    let real = on_loopback(async |mut client, listener| {
        drop(listener);
        client.read_u8().await
    });
    assert_eq!(to_kind(simulated), real);
}

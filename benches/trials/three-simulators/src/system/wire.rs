//! Requests and replies that are lists of numbers.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use crate::runtime::{Stream, accept, connect, listen, sleep, timeout};

/// The first word of a request.
pub const EXECUTE: u64 = 0;
pub const VOTE: u64 = 1;
pub const APPEND: u64 = 2;

const BLOCK_BYTES: usize = 1_000_000;

/// A connection that carries lists of numbers.
pub struct Wire(BufReader<Stream>);

impl Wire {
    pub fn new(stream: Stream) -> Wire {
        Wire(BufReader::with_capacity(512, stream))
    }

    pub async fn send(&mut self, words: &[u64]) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(1 + 8 * words.len());
        bytes.push(words.len() as u8);
        for word in words {
            bytes.extend_from_slice(&word.to_le_bytes());
        }
        self.0.write_all(&bytes).await?;
        self.0.flush().await
    }

    pub async fn receive(&mut self) -> io::Result<Vec<u64>> {
        let mut bytes = vec![0; 8 * usize::from(self.0.read_u8().await?)];
        self.0.read_exact(&mut bytes).await?;
        Ok(bytes.chunks(8).map(|chunk| u64::from_le_bytes(chunk.try_into().expect("whole words"))).collect())
    }
}

/// Echoes what one client sends.
pub async fn pong() -> io::Result<()> {
    let mut listener = listen(0).await?;
    let mut wire = Wire::new(accept(&mut listener).await?);
    while let Ok(words) = wire.receive().await {
        wire.send(&words).await?;
    }
    Ok(())
}

/// Makes so many round trips to [`pong`].
pub async fn ping(count: u64) -> io::Result<()> {
    sleep(Duration::from_millis(10)).await;
    let mut wire = Wire::new(connect(0).await?);
    for number in 0..count {
        wire.send(&[number]).await?;
        assert_eq!(wire.receive().await?, [number]);
    }
    Ok(())
}

/// Echoes the blocks that one client sends, each once it has arrived whole.
pub async fn echo_blocks() -> io::Result<()> {
    let mut listener = listen(0).await?;
    let mut stream = accept(&mut listener).await?;
    let mut block = vec![0; BLOCK_BYTES];
    while stream.read_exact(&mut block).await.is_ok() {
        stream.write_all(&block).await?;
        stream.flush().await?;
    }
    Ok(())
}

/// Makes so many round trips to [`echo_blocks`].
pub async fn send_blocks(count: u64) -> io::Result<()> {
    sleep(Duration::from_millis(10)).await;
    let mut stream = connect(0).await?;
    let mut block = vec![1; BLOCK_BYTES];
    for _ in 0..count {
        stream.write_all(&block).await?;
        stream.flush().await?;
        stream.read_exact(&mut block).await?;
    }
    Ok(())
}

/// Makes a call, and keeps the connection only if that succeeds.
pub async fn call_within(
    limit: Duration,
    kept: &mut Option<Wire>,
    node: usize,
    words: &[u64],
) -> io::Result<Vec<u64>> {
    let call = async {
        let mut wire = match kept.take() {
            Some(wire) => wire,
            None => Wire::new(connect(node).await?),
        };
        wire.send(words).await?;
        let reply = wire.receive().await?;
        *kept = Some(wire);
        Ok(reply)
    };
    timeout(limit, call).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

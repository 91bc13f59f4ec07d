//! Three small systems with four planted bugs. Both programs compile this file, each with its own `net`.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use crate::net::{TcpListener, TcpStream, UdpSocket};

const TIMEOUT: Duration = Duration::from_millis(100);
const ANY: &str = "0.0.0.0:80";

/// The arguments of both programs: SYSTEM BUG SEED. The bug `none` gives the right system.
pub static ARGUMENTS: LazyLock<Vec<String>> = LazyLock::new(|| std::env::args().skip(1).collect());

fn has_bug(name: &str) -> bool {
    ARGUMENTS[1] == name
}

/// A client of one number. A call writes it, or else reads it. 0 stands for no value.
pub trait Register: 'static {
    async fn call(&mut self, written: Option<u64>) -> io::Result<u64>;
}

// A store on one server.

pub async fn serve_store() -> io::Result<()> {
    async fn answer(mut stream: TcpStream, value: Rc<Cell<u64>>) -> io::Result<()> {
        loop {
            let request = stream.read_u64().await?;
            if request > 0 {
                value.set(request);
            }
            stream.write_u64(value.get()).await?;
        }
    }

    let listener = TcpListener::bind(ANY).await?;
    let value = Rc::default();
    loop {
        spawn_local(answer(listener.accept().await?.0, Rc::clone(&value)));
    }
}

pub struct StoreClient(pub SocketAddr, pub Option<TcpStream>);

impl StoreClient {
    async fn exchange(&mut self, request: u64) -> io::Result<u64> {
        let stream = match &mut self.1 {
            Some(stream) => stream,
            None => self.1.insert(TcpStream::connect(self.0).await?),
        };
        stream.write_u64(request).await?;
        if !has_bug("one-read") {
            return stream.read_u64().await;
        }

        let mut reply = [0; 8];
        if stream.read(&mut reply).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(u64::from_be_bytes(reply))
    }

    async fn attempt(&mut self, request: u64) -> io::Result<u64> {
        let result = timeout(TIMEOUT, self.exchange(request)).await;
        if matches!(result, Ok(Err(_))) || (result.is_err() && !has_bug("stale-connection")) {
            self.1 = None;
        }
        result?
    }
}

impl Register for StoreClient {
    async fn call(&mut self, written: Option<u64>) -> io::Result<u64> {
        match self.attempt(written.unwrap_or(0)).await {
            Err(_) if written.is_none() => self.attempt(0).await,
            result => result,
        }
    }
}

// A feed, which sends its subscribers a beat twice within each timeout.

pub async fn serve_feed() -> io::Result<()> {
    let listener = TcpListener::bind(ANY).await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        spawn_local(async move {
            while stream.write_u8(1).await.is_ok() {
                sleep(5 * TIMEOUT).await;
            }
        });
    }
}

/// Subscribes in the background, and returns the counter of the beats.
pub fn subscribe(server: SocketAddr) -> Rc<Cell<u64>> {
    async fn follow(server: SocketAddr, beats: &Cell<u64>) -> io::Result<()> {
        let mut stream = timeout(TIMEOUT, TcpStream::connect(server)).await??;
        loop {
            if has_bug("no-timeout") {
                stream.read_u8().await?
            } else {
                timeout(10 * TIMEOUT, stream.read_u8()).await??
            };
            beats.update(|count| count + 1);
        }
    }

    let beats = Rc::default();
    let counted = Rc::clone(&beats);
    spawn_local(async move {
        loop {
            _ = follow(server, &counted).await;
            sleep(TIMEOUT).await;
        }
    });
    beats
}

/// Fails unless a beat arrives within two seconds.
pub async fn check_beats(beats: &Cell<u64>) -> io::Result<()> {
    beats.set(0);
    sleep(20 * TIMEOUT).await;
    if beats.get() > 0 { Ok(()) } else { Err(io::Error::other("the subscriber hears nothing")) }
}

// A register on a majority of three replicas (ABD). A datagram has a round, a tag and a value.

async fn send(socket: &UdpSocket, message: [u64; 3], to: SocketAddr) {
    _ = socket.send_to(message.map(u64::to_be_bytes).as_flattened(), to).await;
}

async fn receive(socket: &UdpSocket) -> io::Result<([u64; 3], SocketAddr)> {
    let mut words = [[0; 8]; 3];
    let (_, from) = socket.recv_from(words.as_flattened_mut()).await?;
    Ok((words.map(u64::from_be_bytes), from))
}

pub async fn serve_replica() -> io::Result<()> {
    let socket = UdpSocket::bind(ANY).await?;
    let mut version = (0, 0);
    loop {
        let ([round, tag, value], from) = receive(&socket).await?;
        version = version.max((tag, value));
        send(&socket, [round, version.0, version.1], from).await;
    }
}

pub struct QuorumClient {
    socket: UdpSocket,
    replicas: [SocketAddr; 3],
    round: u64,
}

impl QuorumClient {
    pub async fn new(find: fn(&str) -> SocketAddr) -> io::Result<QuorumClient> {
        Ok(QuorumClient {
            socket: UdpSocket::bind(ANY).await?,
            replicas: ["db0:80", "db1:80", "db2:80"].map(find),
            round: 0,
        })
    }

    /// Offers a version to all replicas, and returns the latest one of a majority.
    async fn offer(&mut self, (tag, value): (u64, u64)) -> io::Result<(u64, u64)> {
        self.round += 1;
        for replica in self.replicas {
            send(&self.socket, [self.round, tag, value], replica).await;
        }

        let mut versions = BTreeMap::new();
        while versions.len() < 2 {
            let ([round, tag, value], from) = timeout(TIMEOUT, receive(&self.socket)).await??;
            if round == self.round {
                versions.insert(from, (tag, value));
            }
        }
        Ok(versions.into_values().max().unwrap_or_default())
    }
}

impl Register for QuorumClient {
    async fn call(&mut self, written: Option<u64>) -> io::Result<u64> {
        let latest = self.offer((0, 0)).await?;
        let version = written.map_or(latest, |value| (latest.0 + 1, value));
        if written.is_some() || !has_bug("no-write-back") {
            self.offer(version).await?;
        }
        Ok(version.1)
    }
}

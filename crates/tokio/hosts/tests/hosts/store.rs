//! A store of one number, with a client that has a timeout. Each [`Bug`] breaks one of them.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_hosts::{OrUnknown as _, Result, Role, Sim, address};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::SECOND;

/// The request that reads. Any other number is written.
const READ: u64 = 0;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Bug {
    None,
    KeepsConnectionAfterTimeout,
    NeverReconnects,
    NoTimeout,
    TakesOneReadForAReply,
}

pub(crate) async fn serve() -> Result {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let value = Arc::new(AtomicU64::new(0));
    loop {
        tokio::spawn(answer(listener.accept().await?.0, Arc::clone(&value)));
    }
}

async fn answer(mut stream: TcpStream, value: Arc<AtomicU64>) -> io::Result<()> {
    loop {
        let request = stream.read_u64().await?;
        if request != READ {
            value.store(request, Ordering::Relaxed);
        }
        stream.write_u64(value.load(Ordering::Relaxed)).await?;
    }
}

pub(crate) struct Client {
    bug: Bug,
    stream: Option<TcpStream>,
}

impl Client {
    pub(crate) async fn call(&mut self, request: u64) -> io::Result<u64> {
        let limit = if self.bug == Bug::NoTimeout { 10_000 * SECOND } else { SECOND / 2 };
        let result = timeout(limit, self.exchange(request)).await;
        match (&result, self.bug) {
            (Ok(Ok(_)), _)
            | (Err(_), Bug::KeepsConnectionAfterTimeout)
            | (Ok(Err(_)), Bug::NeverReconnects) => {}
            _ => self.stream = None,
        }
        result?
    }

    async fn exchange(&mut self, request: u64) -> io::Result<u64> {
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => self.stream.insert(TcpStream::connect(address("db:80")).await?),
        };
        stream.write_u64(request).await?;
        if self.bug != Bug::TakesOneReadForAReply {
            return stream.read_u64().await;
        }

        let mut reply = [0; 8];
        if stream.read(&mut reply).await? < reply.len() {
            return Err(io::Error::other("short reply"));
        }
        Ok(u64::from_be_bytes(reply))
    }
}

pub(crate) fn add_idle_clients(sim: &mut Sim, bug: Bug) -> Role<'_, Client> {
    sim.clients("app", 2, async move |_| Ok(Client { bug, stream: None }))
}

pub(crate) fn add_clients(sim: &mut Sim, bug: Bug) -> Role<'_, Client> {
    add_idle_clients(sim, bug)
        .step("set", async |client, step| {
            client.call(step.register("k").begin_write()).await.map(drop).or_unknown()
        })
        .step("get", async |client, step| {
            let value = client.call(READ).await.or_unknown()?;
            step.register("k").record_read(Some(value).filter(|value| *value > 0));
            Ok(())
        })
}

pub(crate) fn add_store(sim: &mut Sim, bug: Bug) -> Role<'_, Client> {
    sim.host("db", serve);
    add_clients(sim, bug)
}

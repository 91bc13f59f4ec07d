//! A service with one register, whose host is killed and loses power. Each trial supplies its store.
//!
//! A request is a number to write, or [`READ`]. The reply is the value of the register, which begins as 0.

use std::fs::{self, File};
use std::io::{self, Write};
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown, Result, Role, Sim};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

pub const ADDRESS: &str = "db:7000";
pub const READ: u64 = 0;

/// A durable register.
pub trait Store: Clone + Send + Sync + 'static {
    fn read(&self) -> impl Future<Output = Result<u64>> + Send;
    fn write(&self, value: u64) -> impl Future<Output = Result> + Send;
}

/// Adds the host `db`, which opens its store at each start.
pub fn add_server<S: Store>(sim: &mut Sim, open: impl AsyncFn() -> Result<S> + 'static) {
    sim.host("db", async move || serve(open().await?).await).with_faults([Fault::Kill, Fault::Crash]);
    sim.warmup(Duration::from_millis(500));
}

async fn serve(store: impl Store) -> Result {
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(answer(stream, store.clone()));
    }
}

async fn answer(mut stream: TcpStream, store: impl Store) -> io::Result<()> {
    loop {
        let reply = match stream.read_u64().await? {
            READ => store.read().await,
            value => store.write(value).await.map(|()| value),
        };
        stream.write_u64(reply.expect("the store works")).await?;
    }
}

/// Adds three clients, each with a plain connection.
pub fn add_clients(sim: &mut Sim) {
    let clients = sim.clients("app", 3, async |_| TcpStream::connect(ADDRESS).await.or_unknown());
    add_steps(clients.reconnect().timeout(Duration::from_secs(2)), async |stream, request| {
        exchange(stream, request).await.or_unknown()
    });
}

/// Adds a write and a read, which must be linearizable.
pub fn add_steps<C: 'static>(
    clients: Role<'_, C>,
    call: impl AsyncFn(&mut C, u64) -> Result<u64> + Copy + 'static,
) {
    clients
        .step("set", async move |client, step| {
            call(client, step.register("k").begin_write()).await?;
            Ok(())
        })
        .step("get", async move |client, step| {
            let value = call(client, READ).await?;
            step.register("k").record_read((value != 0).then_some(value));
            Ok(())
        });
}

pub async fn exchange(stream: &mut TcpStream, request: u64) -> io::Result<u64> {
    stream.write_u64(request).await?;
    stream.read_u64().await
}

/// Returns the number in a file, or 0 if there is no such file.
pub fn load_number(path: &str) -> io::Result<u64> {
    match fs::read_to_string(path) {
        Ok(text) => text.parse().map_err(io::Error::other),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        Err(error) => Err(error),
    }
}

/// Replaces a file atomically. The change is durable only after a sync of its folder.
pub fn replace_file(path: &str, text: &str) -> io::Result<()> {
    let draft = format!("{path}.new");
    let mut file = File::create(&draft)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(draft, path)
}

/// Syncs a file or a folder.
pub fn sync_path(path: &str) -> io::Result<()> {
    File::open(path)?.sync_all()
}

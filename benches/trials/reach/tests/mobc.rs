//! mobc as the pool of the clients' connections. Its timeouts use futures-timer.

use std::io;
use std::time::Duration;

use mobc::{Manager, Pool, async_trait};
use reach::search::{assert_finds, assert_passes, assert_repeats};
use reach::service::{
    ADDRESS, READ, Store, add_server, add_steps, exchange, load_number, replace_file, sync_path,
};
use rumormill_hosts::{Fault, OrUnknown, Result, Test};
use tokio::net::TcpStream;
use tokio::time::timeout;

const PATH: &str = "/register";
const TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Correct,
    /// Returns a connection to the pool although its reply may still come.
    ReusesAfterTimeout,
}

#[derive(Clone)]
struct PlainFile;

impl Store for PlainFile {
    async fn read(&self) -> Result<u64> {
        Ok(load_number(PATH)?)
    }

    async fn write(&self, value: u64) -> Result {
        replace_file(PATH, &value.to_string())?;
        Ok(sync_path("/")?)
    }
}

struct Connector;

#[async_trait]
impl Manager for Connector {
    type Connection = TcpStream;
    type Error = io::Error;

    async fn connect(&self) -> io::Result<TcpStream> {
        TcpStream::connect(ADDRESS).await
    }

    /// Only the pool's timeout ends a check whose server has lost power.
    async fn check(&self, mut stream: TcpStream) -> io::Result<TcpStream> {
        exchange(&mut stream, READ).await?;
        Ok(stream)
    }
}

fn new_pool() -> Pool<Connector> {
    Pool::builder()
        .max_open(2)
        .get_timeout(Some(TIMEOUT))
        .max_lifetime(Some(Duration::from_secs(20)))
        .build(Connector)
}

async fn call(pool: &Pool<Connector>, request: u64, variant: Variant) -> Result<u64> {
    let mut connection = pool.get().await.or_unknown()?;
    let result = timeout(TIMEOUT, exchange(&mut connection, request)).await;
    if result.is_err() && variant == Variant::Correct {
        drop(connection.into_inner());
    }

    let reply = result.or_unknown()?.or_unknown()?;
    assert!(request == READ || reply == request, "the reply belongs to another request");
    Ok(reply)
}

fn new_test(name: &str, variant: Variant) -> Test {
    Test::new(name, move |sim| {
        // A kill may have come between a rename and its sync.
        add_server(sim, async || Ok(sync_path("/").map(|()| PlainFile)?));

        let clients = sim.clients("app", 2, async |_| Ok(new_pool()));
        add_steps(
            clients.concurrent().with_faults([Fault::Kill, Fault::Crash]),
            async move |pool, request| call(pool, request, variant).await,
        );
    })
}

#[test]
fn passes() {
    assert_passes(new_test("mobc", Variant::Correct));
}

#[test]
fn repeats() {
    assert_repeats(|| new_test("mobc-repeats", Variant::Correct));
}

#[test]
fn finds_a_connection_with_a_late_reply() {
    assert_finds(new_test("mobc-planted", Variant::ReusesAfterTimeout), "another request");
}

//! The managed pool of deadpool never has more objects than its `max_size`, and loses no capacity when
//! creating or recycling fails, times out or is cancelled. `resize` changes that size while the pool is in
//! use, in either direction.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use deadpool::Runtime;
use deadpool::managed::{self, Metrics, Object, PoolError, RecycleResult, TimeoutType};
use rumormill_hosts::{Budget, Fault, OrUnknown, Result, Sim, Step, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

const SIZE: usize = 2;
const TIMEOUT: Duration = Duration::from_secs(1);

type Pool = managed::Pool<Manager>;

#[derive(Default)]
struct Manager {
    /// Each connection holds a clone, so the count of references tells how many exist.
    token: Arc<()>,
}

struct Connection {
    stream: TcpStream,
    _token: Arc<()>,
}

impl managed::Manager for Manager {
    type Type = Connection;
    type Error = io::Error;

    async fn create(&self) -> io::Result<Connection> {
        let stream = TcpStream::connect("echo:7").await?;
        Ok(Connection { stream, _token: self.token.clone() })
    }

    async fn recycle(&self, connection: &mut Connection, _: &Metrics) -> RecycleResult<io::Error> {
        connection.echo(0).await?;
        Ok(())
    }
}

impl Connection {
    async fn echo(&mut self, id: u64) -> io::Result<()> {
        self.stream.write_u64(id).await?;
        assert_eq!(self.stream.read_u64().await?, id, "the pool has kept a half-recycled connection");
        Ok(())
    }
}

fn add_server(sim: &mut Sim) {
    sim.host::<()>("echo", async || {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        loop {
            let (mut stream, _) = listener.accept().await?;
            tokio::spawn(async move {
                let (mut reader, mut writer) = stream.split();
                tokio::io::copy(&mut reader, &mut writer).await
            });
        }
    })
    .with_faults([Fault::Kill, Fault::Crash]);
}

async fn build_pool(_: usize) -> Result<Pool> {
    Ok(Pool::builder(Manager::default())
        .max_size(SIZE)
        .runtime(Runtime::Tokio1)
        .wait_timeout(Some(TIMEOUT))
        .create_timeout(Some(TIMEOUT))
        .recycle_timeout(Some(TIMEOUT))
        .build()?)
}

async fn echo(pool: &mut Pool, step: &Step) -> Result {
    let mut connection = pool.get().await.or_unknown()?;
    let outcome = timeout(TIMEOUT, connection.echo(step.id())).await;
    if !matches!(outcome, Ok(Ok(()))) {
        drop(Object::take(connection));
    }
    outcome.or_unknown()?.or_unknown()
}

async fn cancel_get(pool: &mut Pool, step: &Step) -> Result {
    if let Ok(outcome) = timeout(Duration::from_millis(step.random_below(10)), pool.get()).await {
        drop(outcome.or_unknown()?);
    }
    Ok(())
}

/// Checks that the pool hands out exactly `max_size` connections at once.
async fn check_capacity(pool: &mut Pool) -> Result {
    let max_size = pool.status().max_size;
    let mut held = Vec::new();
    for _ in 0..max_size {
        held.push(pool.get().await?);
    }

    match pool.get().await {
        Ok(_) => panic!("a pool with a max_size of {max_size} has handed out one connection more"),
        Err(PoolError::Timeout(TimeoutType::Wait)) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

#[test]
fn the_pool_keeps_its_size() {
    Test::new("deadpool-size", |sim| {
        add_server(sim);
        sim.clients("app", 1, build_pool)
            .concurrent()
            .step("echo", echo)
            .step("cancel", cancel_get)
            .step("count", async |pool, _| {
                let _connection = pool.get().await.or_unknown()?;
                let connections = Arc::strong_count(&pool.manager().token) - 1;
                assert!(connections <= SIZE, "the pool has {connections} connections");
                Ok(())
            })
            .eventually(check_capacity);
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// A pool that shrinks keeps the slots for which it has no object yet.
#[test]
fn defect_a_resized_pool_has_its_new_size() {
    Test::new("deadpool-resize", |sim| {
        add_server(sim);
        sim.clients("app", 1, build_pool)
            .concurrent()
            .step("echo", echo)
            .step("cancel", cancel_get)
            .step("resize", async |pool, step| {
                let max_size = 1 + step.random_below(3) as usize;
                println!("resizes to {max_size}, from {:?}", pool.status());
                pool.resize(max_size);
                Ok(())
            })
            .eventually(check_capacity);
    })
    .assert_pass_within(Budget::Seconds(15));
}

//! A store of profiles behind a write-through cache. Both speak the same protocol over TCP.
//! A request is `operation: u8, key: u8, value: u64`. Its reply is `version: u32, value: u64`.

use std::sync::{Arc, Mutex};
use std::{collections::HashMap, io, time::Duration};

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;

use crate::Variant;

const GET: u8 = 1;
const PUT: u8 = 2;
const TIME_TO_LIVE: Duration = Duration::from_secs(1);

/// A version and a value. The version of an empty key is 0.
type Record = (u32, u64);
type Table<T> = Arc<Mutex<HashMap<u8, T>>>;

async fn serve<T, F>(answer: impl Fn(TcpStream, Table<T>) -> F) -> io::Result<()>
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let listener = TcpListener::bind("0.0.0.0:7500").await?;
    let table = Table::default();
    loop {
        let (stream, peer) = listener.accept().await?;
        log::debug!("accepted {peer}");
        tokio::spawn(answer(stream, table.clone()));
    }
}

async fn answer_at_store(mut stream: TcpStream, records: Table<Record>) -> io::Result<()> {
    loop {
        let operation = stream.read_u8().await?;
        let key = stream.read_u8().await?;
        let value = stream.read_u64().await?;
        let mut record = records.lock().unwrap().get(&key).copied().unwrap_or_default();
        if operation == PUT {
            record = (record.0 + 1, value);
            records.lock().unwrap().insert(key, record);
        }
        reply(&mut stream, record).await?;
    }
}

async fn answer_at_cache(
    mut stream: TcpStream,
    cache: Table<(Record, Instant)>,
    variant: Variant,
) -> io::Result<()> {
    let mut store = TcpStream::connect("store:7500").await?;
    loop {
        let operation = stream.read_u8().await?;
        let key = stream.read_u8().await?;
        let value = stream.read_u64().await?;
        let cached = cache.lock().unwrap().get(&key).copied();
        let record = match cached {
            Some((record, time)) if operation == GET && time.elapsed() < TIME_TO_LIVE => record,
            _ => {
                log::debug!("forwarding a request for key {key}");
                let record = call(&mut store, operation, key, value).await?;
                let mut cache = cache.lock().unwrap();
                if variant == Variant::Planted || cache.get(&key).is_none_or(|(old, _)| old.0 <= record.0) {
                    cache.insert(key, (record, Instant::now()));
                }
                record
            }
        };
        reply(&mut stream, record).await?;
    }
}

async fn reply(stream: &mut TcpStream, (version, value): Record) -> io::Result<()> {
    stream.write_all(&[&version.to_be_bytes()[..], &value.to_be_bytes()].concat()).await
}

async fn call(stream: &mut TcpStream, operation: u8, key: u8, value: u64) -> io::Result<Record> {
    stream.write_all(&[&[operation, key][..], &value.to_be_bytes()].concat()).await?;
    Ok((stream.read_u32().await?, stream.read_u64().await?))
}

fn check(name: &'static str, variant: Variant, budget: Budget) {
    Test::new(name, move |sim| {
        sim.host("store", async || Ok(serve(answer_at_store).await?));
        sim.host("cache", async move || {
            Ok(serve(|stream, cache| answer_at_cache(stream, cache, variant)).await?)
        });
        sim.clients("app", 2, async |_| TcpStream::connect("cache:7500").await.or_unknown())
            .timeout(Duration::from_secs(1))
            .reconnect()
            .step("put", async |stream, step| {
                let value = step.register("7").begin_write();
                call(stream, PUT, 7, value).await.or_unknown()?;
                Ok(())
            })
            .step("get", async |stream, step| {
                let (version, value) = call(stream, GET, 7, 0).await.or_unknown()?;
                step.register("7").record_read((version > 0).then_some(value));
                Ok(())
            });
    })
    .capture_logs()
    .assert_pass_within(budget);
}

#[test]
fn correct() {
    check("profiles-correct", Variant::Correct, Budget::Seconds(4));
}

#[test]
fn planted() {
    check("profiles", Variant::Planted, Budget::Seconds(15));
}

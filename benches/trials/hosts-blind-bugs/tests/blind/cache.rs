//! A cache in front of a database. The bug: a slow miss stores its old value after a newer write.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

const DB_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq)]
enum Fill {
    IfUnchanged,
    Always,
}

#[derive(Clone, Default)]
struct Entry {
    value: Option<String>,
    version: u64,
    open_writes: u32,
}

type Shared = Arc<Mutex<HashMap<String, Entry>>>;

fn with_entry<T>(entries: &Shared, key: &str, change: impl FnOnce(&mut Entry) -> T) -> T {
    change(entries.lock().unwrap().entry(key.to_owned()).or_default())
}

async fn read_line(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    line.strip_suffix('\n').map(str::to_owned).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

async fn call(address: &str, request: &str) -> io::Result<String> {
    let mut stream = BufReader::new(TcpStream::connect(address).await?);
    stream.write_all(format!("{request}\n").as_bytes()).await?;
    read_line(&mut stream).await
}

async fn serve<F: Future<Output = io::Result<String>> + Send + 'static>(
    answer: impl Fn(Shared, String) -> F + Copy + Send + 'static,
) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    let entries = Shared::default();
    loop {
        let mut stream = BufReader::new(listener.accept().await?.0);
        let entries = entries.clone();
        tokio::spawn(async move {
            let request = read_line(&mut stream).await?;
            let reply = answer(entries, request).await?;
            stream.write_all(format!("{reply}\n").as_bytes()).await
        });
    }
}

/// Answers `KEY` or `KEY VALUE VERSION`. The version makes late and repeated writes harmless.
async fn answer_as_db(rows: Shared, request: String) -> io::Result<String> {
    let words: Vec<&str> = request.split(' ').collect();
    with_entry(&rows, words[0], |row| {
        let version = words.get(2).map_or(0, |word| word.parse::<u64>().unwrap());
        if version > row.version {
            *row = Entry { value: Some(words[1].to_owned()), version, open_writes: 0 };
        }
        Ok(row.value.clone().unwrap_or_else(|| "NONE".to_owned()))
    })
}

async fn answer_as_cache(entries: Shared, request: String, fill: Fill) -> io::Result<String> {
    if let Some((key, _)) = request.split_once(' ') {
        let write = with_entry(&entries, key, |entry| {
            *entry = Entry { value: None, version: entry.version + 1, open_writes: entry.open_writes + 1 };
            format!("{request} {}", entry.version)
        });
        while !matches!(timeout(DB_TIMEOUT, call("db:6000", &write)).await, Ok(Ok(_))) {
            sleep(DB_TIMEOUT).await;
        }
        with_entry(&entries, key, |entry| entry.open_writes -= 1);
        return Ok("OK".to_owned());
    }

    let before = with_entry(&entries, &request, |entry| entry.clone());
    if let Some(value) = before.value {
        return Ok(value);
    }
    let value = timeout(DB_TIMEOUT, call("db:6000", &request)).await??;
    with_entry(&entries, &request, |entry| {
        let is_unchanged = before.open_writes == 0 && before.version == entry.version;
        if entry.open_writes == 0 && (is_unchanged || fill == Fill::Always) {
            entry.value = Some(value.clone());
        }
    });
    Ok(value)
}

/// Checks that reads and writes through the cache are linearizable.
fn check(name: &'static str, fill: Fill) {
    Test::new(name, move |sim| {
        sim.host("db", async || Ok(serve(answer_as_db).await?));
        sim.host("cache", async move || Ok(serve(move |map, line| answer_as_cache(map, line, fill)).await?));
        sim.clients("app", 3, async |_| Ok(()))
            .timeout(Duration::from_secs(5))
            .step("set", async |_, step| {
                let value = step.register("k").begin_write();
                call("cache:6000", &format!("k {value}")).await.map(drop).or_unknown()
            })
            .step("get", async |_, step| {
                let reply = call("cache:6000", "k").await.or_unknown()?;
                step.register("k").record_read(reply.parse().ok());
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(10));
}

#[test]
fn correct() {
    check("cache-correct", Fill::IfUnchanged);
}

#[test]
fn planted() {
    check("cache-planted", Fill::Always);
}

//! Bugs whose errors have an excuse in any run with many faults.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Write as _};
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

use rumormill_hosts::{Fault, OrUnknown as _, Result, Sim};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::excuses::{assert_passes_without_warning, report};
use crate::{SECOND, assert_says, echo, new_test};

const POOL_SIZE: usize = 3;

async fn exchange(stream: &mut TcpStream, number: u64) -> io::Result<u64> {
    stream.write_u64(number).await?;
    stream.read_u64().await
}

/// Forwards each request through the next connection of a pool, and answers 502 after an error.
/// With its bug, it keeps the first connection that breaks.
async fn serve_proxy(has_bug: bool) -> Result {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    let mut pool = VecDeque::new();
    let mut kept_port = None;
    loop {
        let mut client = listener.accept().await?.0;
        if pool.len() < POOL_SIZE {
            pool.extend(timeout(SECOND / 5, TcpStream::connect("db:7")).await.into_iter().flatten());
        }
        let Some(mut db) = pool.pop_front() else { continue };

        let port = db.local_addr()?.port();
        let is_ok = matches!(timeout(SECOND / 5, exchange(&mut db, 1)).await, Ok(Ok(_)));
        if is_ok || (has_bug && *kept_port.get_or_insert(port) == port) {
            pool.push_back(db);
        }
        _ = client.write_u16(if is_ok { 200 } else { 502 }).await;
    }
}

fn add_proxy(sim: &mut Sim, has_bug: bool) {
    sim.host("db", echo).with_faults([Fault::Kill]);
    sim.host("proxy", async move || serve_proxy(has_bug).await);
    sim.clients("app", 1, async |_| Ok(())).timeout(SECOND).step("get", async |(), _| {
        match TcpStream::connect("proxy:7").await.or_unknown()?.read_u16().await.or_unknown()? {
            200 => Ok(()),
            status => Err(status).or_unknown(),
        }
    });
}

#[test]
fn a_proxy_with_a_stale_pool_fails() {
    let stale = report(new_test("stale-pool", |sim| add_proxy(sim, true)), 2);
    assert_says(Some(&stale), &["FAIL", "long after the last possible cause: 502"]);
    assert_passes_without_warning(&report(new_test("fresh-pool", |sim| add_proxy(sim, false)), 2));
}

/// Answers each request whose deadline on the wall clock has not passed, and drops the others.
async fn answer_in_time(mut stream: TcpStream) -> io::Result<()> {
    loop {
        if stream.read_u64().await? > UNIX_EPOCH.elapsed().map_err(io::Error::other)?.as_secs() {
            stream.write_u64(1).await?;
        }
    }
}

#[test]
fn a_deadline_on_the_wall_clock_gets_its_warning_among_the_usual_faults() {
    let test = new_test("wall-deadline", |sim| {
        let server = sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                tokio::spawn(answer_in_time(listener.accept().await?.0));
            }
        });
        server.with_faults([Fault::ClockSkew, Fault::ClockStep, Fault::Kill, Fault::Crash]);

        let clients = sim.clients("app", 2, async |_| TcpStream::connect("db:7").await.or_unknown());
        let clients = clients.with_faults([Fault::ClockSkew, Fault::ClockStep]).reconnect();
        clients.timeout(10 * SECOND).step("ask", async |stream, _| {
            exchange(stream, UNIX_EPOCH.elapsed()?.as_secs() + 10).await.map(drop).or_unknown()
        });
    });
    assert_says(Some(&report(test, 12)), &["passed", "warning: `ask` on app", "a wrong wall clock"]);
}

/// Syncs a request, and answers it unless any sync has failed.
async fn answer_until_error(mut stream: TcpStream, log: Arc<Mutex<Option<File>>>) -> io::Result<()> {
    let number = stream.read_u64().await?;
    let has_log = {
        let mut log = log.lock().expect("no task panics");
        log.take_if(|file| file.write_all(b"request").and_then(|()| file.sync_data()).is_err());
        log.is_some()
    };
    if !has_log {
        std::future::pending::<()>().await;
    }
    stream.write_u64(number).await
}

#[test]
fn restarts_do_not_hide_a_hang_after_an_error_of_the_disk() {
    let test = new_test("disk-hang", |sim| {
        let server = sim.host::<()>("db", async || {
            let log = Arc::new(Mutex::new(Some(File::create("log")?)));
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                tokio::spawn(answer_until_error(listener.accept().await?.0, Arc::clone(&log)));
            }
        });
        server.with_faults([Fault::FailingDisk]);

        sim.clients("app", 2, async |_| Ok(())).timeout(SECOND).step("call", async |(), _| {
            exchange(&mut TcpStream::connect("db:7").await.or_unknown()?, 1).await.map(drop).or_unknown()
        });
    });
    assert_says(Some(&report(test, 1)), &["FAIL", "`call` on app", "keeps failing"]);
}

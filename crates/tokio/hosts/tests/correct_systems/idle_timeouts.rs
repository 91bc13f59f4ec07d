//! Connections that one side ends on purpose, because they are idle, silent, old or used up.
//!
//! Each client either hides the end of a connection, or reports one error and then connects again.

use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Sim};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::table::{Table, parse_value};
use crate::wire::{Client, Connection, accept_each, parse_number, within};

/// A server that closes a connection after 1 s without a request, which the client hides by one safe retry.
pub(crate) fn idle_close_with_retry(sim: &mut Sim) {
    async fn echo_until_idle(mut connection: Connection) -> io::Result<()> {
        loop {
            let request = within(Duration::from_secs(1), connection.receive()).await?;
            connection.send(&request).await?;
        }
    }

    sim.host("echo", async || accept_each(echo_until_idle).await).with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| Ok(Client::new("echo:6000", Duration::from_secs(2)))).step(
        "echo",
        async |client, step| {
            let request = step.id().to_string();
            let reply = match client.call(&request).await {
                Err(error) if error.kind() != ErrorKind::TimedOut => client.call(&request).await,
                reply => reply,
            };
            assert_eq!(reply.or_unknown()?, request);
            Ok(())
        },
    );
}

/// A server that closes a connection after 5 s without a request, and plain connections that are replaced.
pub(crate) fn idle_close_with_reconnect(sim: &mut Sim) {
    async fn answer_until_idle(mut connection: Connection, table: Table) -> io::Result<()> {
        loop {
            let request = within(Duration::from_secs(5), connection.receive()).await?;
            connection.send(&table.apply(&request)).await?;
        }
    }

    sim.host("db", async || {
        let table = Table::default();
        accept_each(|connection| answer_until_idle(connection, table.clone())).await
    });
    sim.clients("app", 2, async |_| Connection::open("db:6000").await.or_unknown())
        .timeout(Duration::from_secs(3))
        .reconnect()
        .step("set", async |client, step| {
            let value = step.register("k").begin_write();
            assert_eq!(client.call(&format!("SET k {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let reply = client.call("GET k").await.or_unknown()?;
            step.register("k").record_read(parse_value(&reply));
            Ok(())
        });
}

/// A server that closes a connection after five requests, and says so in the last reply, so none is lost.
pub(crate) fn request_limit(sim: &mut Sim) {
    const LIMIT: u64 = 5;

    async fn echo_until_limit(mut connection: Connection) -> io::Result<()> {
        for remaining in (0..LIMIT).rev() {
            let request = connection.receive().await?;
            connection.send(&format!("{remaining} {request}")).await?;
        }
        Ok(())
    }

    sim.host("web", async || accept_each(echo_until_limit).await).with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("browser", 2, async |_| Ok(Client::new("web:6000", Duration::from_secs(5)))).step(
        "fetch",
        async |client, step| {
            let request = step.id().to_string();
            let reply = client.call(&request).await.or_unknown()?;

            let (remaining, body) = reply.split_once(' ').expect("a reply begins with a count");
            if parse_number(remaining) == 0 {
                client.disconnect();
            }
            assert_eq!(body, request);
            Ok(())
        },
    );
}

/// A server that closes each connection after 10 s, which costs its client one error and a new connection.
pub(crate) fn maximum_age(sim: &mut Sim) {
    async fn answer_until_old(mut connection: Connection, table: Table) -> io::Result<()> {
        let end = Instant::now() + Duration::from_secs(10);
        while let Ok(request) = timeout_at(end, connection.receive()).await {
            connection.send(&table.apply(&request?)).await?;
        }
        Ok(())
    }

    sim.host("db", async || {
        let table = Table::default();
        accept_each(|connection| answer_until_old(connection, table.clone())).await
    })
    .with_faults([Fault::ClockSkew]);
    sim.clients("app", 2, async |_| Ok(Client::new("db:6000", Duration::from_secs(1))))
        .step("set", async |client, step| {
            let value = step.register("k").begin_write();
            assert_eq!(client.call(&format!("SET k {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let reply = client.call("GET k").await.or_unknown()?;
            step.register("k").record_read(parse_value(&reply));
            Ok(())
        });
}

/// A feed with heartbeats, whose subscribers connect again after 3 s of silence and get the current version.
pub(crate) fn heartbeats(sim: &mut Sim) {
    let published = Rc::new(Cell::new(0));
    let expected = Rc::clone(&published);

    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("feed", async || {
        let (version, updates) = watch::channel(0);
        let listener = TcpListener::bind("0.0.0.0:6000").await?;
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(push_versions(Connection::new(stream), updates.clone()));
            }
        });
        Ok(version)
    })
    .step("publish", async move |version, _| {
        published.set(published.get() + 1);
        version.send_replace(published.get());
        Ok(())
    });
    sim.hosts("subscriber", 2, async |_| {
        let seen = Arc::new(AtomicU64::new(0));
        let view = Arc::clone(&seen);
        tokio::spawn(async move {
            while follow_feed(&seen).await.is_err() {
                sleep(Duration::from_millis(500)).await;
            }
        });
        Ok(view)
    })
    .with_faults([Fault::Kill, Fault::Crash])
    .eventually(async move |view| {
        if view.load(Ordering::Relaxed) != expected.get() {
            return Err("the subscriber is behind".into());
        }
        Ok(())
    });
}

/// Sends the current version and each later one, and a heartbeat after each second without a change.
async fn push_versions(mut connection: Connection, mut updates: watch::Receiver<u64>) -> io::Result<()> {
    updates.mark_changed();
    loop {
        let line = match timeout(Duration::from_secs(1), updates.changed()).await {
            Ok(Ok(())) => updates.borrow_and_update().to_string(),
            Ok(Err(_)) => return Ok(()),
            Err(_) => "PING".into(),
        };
        connection.send(&line).await?;
    }
}

/// Stores each version of the feed in `seen`, until the connection breaks or falls silent.
async fn follow_feed(seen: &AtomicU64) -> io::Result<()> {
    let mut connection = Connection::open("feed:6000").await?;
    loop {
        let line = within(Duration::from_secs(3), connection.receive()).await?;
        if line != "PING" {
            seen.store(parse_number(&line), Ordering::Relaxed);
        }
    }
}

//! Clients that give up on a request after a deadline of between 30 ms and 30 s.
//!
//! None of them retries, so a request has its effect at most once.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Sim};
use tokio::time::{sleep, timeout};

use crate::table::{Table, parse_value, serve_table};
use crate::wire::{Connection, parse_number, serve, serve_in_turn, within};

/// A client with a deadline of 30 ms, which drops its connection at a timeout and so reads no late reply.
pub(crate) fn tight_deadline(sim: &mut Sim) {
    struct HastyClient(Option<Connection>);

    impl HastyClient {
        async fn call(&mut self, request: &str) -> io::Result<String> {
            let mut connection = Connection::take_or_open(&mut self.0, "db:6000").await?;
            let reply = within(Duration::from_millis(30), connection.call(request)).await?;
            self.0 = Some(connection);
            Ok(reply)
        }
    }

    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("db", serve_table);
    sim.clients("app", 2, async |_| Ok(HastyClient(None)))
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

/// A service of rising numbers, whose callers wait for 50 ms and then replace their plain connection.
pub(crate) fn caller_deadline(sim: &mut Sim) {
    let highest_seen = Rc::new(Cell::new(0));

    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("numbers", async || {
        let mut last = 0_u64;
        serve_in_turn(async |_| {
            last += 1;
            Ok(last.to_string())
        })
        .await
    });
    sim.clients("app", 3, async |_| Connection::open("numbers:6000").await.or_unknown())
        .timeout(Duration::from_millis(50))
        .reconnect()
        .step("next", async move |connection, _| {
            let seen_before = highest_seen.get();
            let number = parse_number(&connection.call("NEXT").await.or_unknown()?);
            assert!(number > seen_before, "{number} was issued after {seen_before}");
            highest_seen.set(highest_seen.get().max(number));
            Ok(())
        });
}

/// A slow server without state, whose crashes a deadline of 30 s and a connection per request cover.
pub(crate) fn long_deadline(sim: &mut Sim) {
    fn render_report(title: &str) -> String {
        format!("{title:.<8000}")
    }

    async fn download_report(title: &str) -> io::Result<String> {
        Connection::open("reports:6000").await?.call(title).await
    }

    sim.host("reports", async || {
        serve(async |title: String| {
            sleep(Duration::from_millis(700)).await;
            Ok(render_report(&title))
        })
        .await
    })
    .with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| Ok(())).step("download", async |(), step| {
        let title = step.id().to_string();
        let report = within(Duration::from_secs(30), download_report(&title)).await.or_unknown()?;
        assert_eq!(report, render_report(&title));
        Ok(())
    });
}

/// A client that keeps its connection after a timeout of 200 ms, and skips late replies by their numbers.
pub(crate) fn skipped_late_replies(sim: &mut Sim) {
    sim.host("db", async || {
        let table = Table::default();
        serve_in_turn(async |line| {
            let (number, request) = line.split_once(' ').expect("a request begins with its number");
            Ok(format!("{number} {}", table.apply(request)))
        })
        .await
    });
    sim.clients("app", 2, async |_| Ok(NumberingClient::default()))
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

/// A client that numbers its requests, and so can tell a late reply from the one that it waits for.
#[derive(Default)]
struct NumberingClient {
    connection: Option<Connection>,
    last_number: u64,
}

impl NumberingClient {
    async fn call(&mut self, request: &str) -> io::Result<String> {
        self.last_number += 1;
        let prefix = format!("{} ", self.last_number);

        let mut connection = Connection::take_or_open(&mut self.connection, "db:6000").await?;
        within(Duration::from_secs(1), connection.send(&format!("{prefix}{request}"))).await?;

        let reply = timeout(Duration::from_millis(200), async {
            loop {
                if let Some(reply) = connection.receive().await?.strip_prefix(&prefix) {
                    return Ok(reply.to_owned());
                }
            }
        })
        .await;

        let is_broken = matches!(reply, Ok(Err(_)));
        if !is_broken {
            self.connection = Some(connection);
        }
        reply?
    }
}

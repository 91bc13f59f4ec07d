//! Leases and locks on hosts with wrong clocks.
//!
//! No system here compares the clocks of two hosts. Each relies either on a bound for the drift of
//! `Instant`, or on fencing tokens.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown, Result, Sim};
use tokio::time::{Instant, sleep, sleep_until};

use crate::table::{Table, is_write, parse_value};
use crate::wire::{Client, REFUSED, parse_number, serve_in_turn};

/// A lease of 2 s that its holder trusts for 1.5 s from its request, which covers a drift of 10 % on each.
pub(crate) fn exclusive_lease(sim: &mut Sim) {
    let last_token = Rc::new(Cell::new(0));
    let granted = Rc::clone(&last_token);

    sim.host("locks", async move || serve_lock(&granted).await)
        .max_clock_drift(0.1)
        .with_faults([Fault::ClockSkew, Fault::ClockStep]);
    sim.clients("app", 2, async |_| Ok(Client::new("locks:6000", Duration::from_secs(1))))
        .max_clock_drift(0.1)
        .with_faults([Fault::ClockSkew, Fault::ClockStep])
        .step("work", async move |locks, step| {
            let lease = acquire(locks).await.or_unknown()?;

            for _ in 0..=step.random_below(20) {
                if lease.requested_at.elapsed() >= Duration::from_millis(1500) {
                    break;
                }
                assert_eq!(last_token.get(), lease.token, "the lock was granted again during a lease");
                sleep(Duration::from_millis(100)).await;
            }

            locks.call(&format!("RELEASE {}", lease.token)).await.or_unknown()?;
            Ok(())
        });
}

/// A counter under a lock that may expire at any time, whose store refuses the tokens of earlier holders.
pub(crate) fn fenced_lock(sim: &mut Sim) {
    let written = RefCell::new(HashSet::new());

    sim.host("locks", async || serve_lock(&Cell::new(0)).await)
        .with_faults([Fault::ClockSkew, Fault::ClockStep]);
    sim.host("store", async || {
        let table = Table::default();
        let mut highest_token = 0;
        serve_in_turn(async |line| {
            let (token, request) = line.split_once(' ').expect("a request begins with its token");
            let token = parse_number(token);
            if token < highest_token {
                return Ok(REFUSED.into());
            }
            highest_token = token;
            Ok(table.apply(request))
        })
        .await
    });
    sim.clients("app", 2, async |_| {
        let deadline = Duration::from_secs(1);
        Ok((Client::new("locks:6000", deadline), Client::new("store:6000", deadline)))
    })
    .with_faults([Fault::ClockSkew, Fault::ClockStep])
    .step("increment", async move |(locks, store), _| {
        let token = acquire(locks).await.or_unknown()?.token;

        let reply = store.call(&format!("{token} GET count")).await.or_unknown()?;
        let count = parse_value(&reply).unwrap_or(0) + 1;
        store.call(&format!("{token} SET count {count}")).await.or_unknown()?;
        assert!(written.borrow_mut().insert(count), "two increments wrote {count}");

        locks.call(&format!("RELEASE {token}")).await.or_unknown()?;
        Ok(())
    });
}

/// Clients that cache a read for 150 ms, while writes wait for 200 ms, which covers a drift of 10 % on each.
pub(crate) fn read_lease(sim: &mut Sim) {
    sim.host("db", serve_read_leases).max_clock_drift(0.1).with_faults([Fault::ClockSkew, Fault::ClockStep]);
    sim.clients("app", 2, async |_| {
        let db = Client::new("db:6000", Duration::from_secs(2));
        Ok(CachingClient { db, value: None, valid_until: Instant::now() })
    })
    .max_clock_drift(0.1)
    .with_faults([Fault::ClockSkew, Fault::ClockStep])
    .step("set", async |client, step| {
        let value = step.register("k").begin_write();
        assert_eq!(client.db.call(&format!("SET k {value}")).await.or_unknown()?, "OK");
        Ok(())
    })
    .step("get", async |client, step| {
        let now = Instant::now();
        if now >= client.valid_until {
            client.value = parse_value(&client.db.call("GET k").await.or_unknown()?);
            client.valid_until = now + Duration::from_millis(150);
        }
        step.register("k").record_read(client.value);
        Ok(())
    });
}

/// A client with the value of its last read, and the end of the lease for that value.
struct CachingClient {
    db: Client,
    value: Option<u64>,
    valid_until: Instant,
}

/// Serves a table that does not change within 200 ms of a read.
async fn serve_read_leases() -> Result<()> {
    let table = Table::default();
    let mut leased_until = Instant::now();
    serve_in_turn(async |request| {
        if is_write(request) {
            sleep_until(leased_until).await;
        } else {
            leased_until = Instant::now() + Duration::from_millis(200);
        }
        Ok(table.apply(request))
    })
    .await
}

/// A grant of the lock, which began no earlier than `requested_at`.
struct Lease {
    token: u64,
    requested_at: Instant,
}

/// Asks for the lock until it is free.
async fn acquire(locks: &mut Client) -> io::Result<Lease> {
    loop {
        let requested_at = Instant::now();
        if let Some(token) = parse_value(&locks.call("ACQUIRE").await?) {
            return Ok(Lease { token, requested_at });
        }
        sleep(Duration::from_millis(200)).await;
    }
}

/// Serves one lock, which is granted with rising tokens, for 2 s or until its holder releases it.
async fn serve_lock(last_token: &Cell<u64>) -> Result<()> {
    let mut free_at = Instant::now();
    serve_in_turn(async |request| {
        let now = Instant::now();
        if let Some(token) = request.strip_prefix("RELEASE ") {
            if parse_number(token) == last_token.get() {
                free_at = now;
            }
        } else if now >= free_at {
            free_at = now + Duration::from_secs(2);
            last_token.set(last_token.get() + 1);
            return Ok(last_token.get().to_string());
        }
        Ok(String::new())
    })
    .await
}

//! Connections that TCP gives up, and those whose end one side does not learn of.

use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::rc::Rc;

use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown as _, Sim, Test, address, probes};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout};

use crate::sabotage::{assert_finds, assert_passes};
use crate::{SECOND, assert_says, check, echo, new_test};

async fn ping(stream: &mut TcpStream) -> io::Result<u8> {
    stream.write_u8(1).await?;
    stream.read_u8().await
}

/// Adds a client that replaces its connection after each error, except one of the `forgotten` kind.
fn add_pinger(sim: &mut Sim, forgotten: Option<ErrorKind>) {
    sim.host("db", echo);
    sim.clients("app", 1, async |_| Ok(None)).timeout(3 * SECOND).step("ping", async move |slot, _| {
        let stream = match slot {
            Some(stream) => stream,
            None => slot.insert(TcpStream::connect(address("db:7")).await.or_unknown()?),
        };
        let result = ping(stream).await;
        if let Err(error) = &result {
            assert_ne!(Some(error.kind()), forgotten, "the forgotten error");
            *slot = None;
        }
        result.map(drop).or_unknown()
    });
}

#[test]
fn an_outage_outlasts_the_retransmissions_of_tcp() {
    let test = Test::new("timed-out", |sim| add_pinger(sim, Some(ErrorKind::TimedOut)));
    assert_says(probes::find_problem(test, Budget::Cases(3)).as_deref(), &["the forgotten error"]);
    assert_passes("reconnects", |sim| add_pinger(sim, None));
    assert_passes("short-outages", |sim| {
        add_pinger(sim.without_faults([NetworkFault::LongOutage]), Some(ErrorKind::TimedOut));
    });
}

#[test]
fn a_pass_says_if_its_hosts_are_too_busy_for_such_an_outage() {
    for (interval, is_too_busy) in [(SECOND / 100, true), (10 * SECOND, false)] {
        let test = new_test("too-busy", move |sim| {
            add_pinger(sim, None);
            sim.host::<()>("ticker", async move || {
                loop {
                    sleep(interval).await;
                }
            });
        });
        let note = probes::check(test.seed(1), Budget::Cases(1)).unwrap();
        assert_eq!(note.contains("too busy for an outage"), is_too_busy, "{note}");
    }
}

#[test]
fn steps_of_half_a_minute_give_an_outage_its_verdict() {
    // Such a run has hardly any step in its first second.
    let test = new_test("slow-steps", |sim| {
        sim.host("db", async || Ok(()));
        sim.host("app", async || Ok(Instant::now())).concurrent().step("wait", async |started_at, _| {
            if started_at.elapsed() > SECOND {
                sleep(31 * SECOND).await;
            }
            Ok(())
        });
    });
    let note = probes::check(test.seed(1), Budget::Cases(1)).unwrap();
    assert!(note.contains("passed") && !note.contains("outlasts TCP"), "{note}");
}

/// Adds a subscriber that only reads, and reconnects when its connection ends. It has no heartbeat.
fn add_subscriber(sim: &mut Sim, of_publisher: &[Fault]) {
    let publisher = sim.host::<()>("feed", async || {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        loop {
            let mut stream = listener.accept().await?.0;
            tokio::spawn(async move {
                while stream.write_u8(1).await.is_ok() {
                    sleep(2 * SECOND).await;
                }
            });
        }
    });
    publisher.with_faults(of_publisher.to_vec());

    let subscribe = async || {
        let count = Rc::new(Cell::new(0));
        let of_task = Rc::clone(&count);
        tokio::task::spawn_local(async move {
            loop {
                if let Ok(Ok(mut stream)) = timeout(SECOND, TcpStream::connect(address("feed:7"))).await {
                    while stream.read_u8().await.is_ok() {
                        of_task.update(|count| count + 1);
                    }
                }
                sleep(SECOND).await;
            }
        });
        Ok(count)
    };
    sim.host("app", subscribe).eventually(async |count| {
        let earlier = count.get();
        let deadline = Instant::now() + 3 * SECOND;
        tokio::time::sleep_until(deadline).await;
        if count.get() > earlier { Ok(()) } else { Err("the feed is silent".into()) }
    });
}

#[test]
fn code_without_a_heartbeat_passes_without_lost_resets() {
    assert_finds("half-open", &["the feed is silent"], |sim| add_subscriber(sim, &[]));

    let test =
        new_test("told", |sim| add_subscriber(sim.without_faults([NetworkFault::LostReset]), &[Fault::Kill]));
    assert_eq!(check(test, 5), None);
}

#[test]
fn a_crash_leaves_a_connection_half_open_even_without_lost_resets() {
    assert_finds("crashed-feed", &["the feed is silent"], |sim| {
        add_subscriber(sim.without_faults([NetworkFault::LostReset]), &[Fault::Crash]);
    });
}

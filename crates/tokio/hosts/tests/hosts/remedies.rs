//! A report advises a call that excuses its failure only if the run passes with that call.

use std::cell::Cell;
use std::future::pending;
use std::io;
use std::rc::Rc;

use rumormill_hosts::probes::limit_shrinking;
use rumormill_hosts::{Fault, NetworkFault, OrUnknown as _, Result, Sim};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::doubts::add_gated_client;
use crate::store::{Bug, add_store};
use crate::{SECOND, assert_says, check, echo, new_test};

const CALLS: [&str; 4] = ["`.or_unknown()`", "`.reconnect()`", "`.timeout(time)`", "`.restart()`"];

#[track_caller]
fn assert_advises(name: &str, symptom: &str, expected: &[&str], describe: fn(&mut Sim)) {
    let message = check(limit_shrinking(new_test(name, describe), 10), 30).expect("the test fails");
    assert_says(Some(&message), &[symptom]);
    let advised: Vec<_> = CALLS.into_iter().filter(|call| message.contains(call)).collect();
    assert_eq!(advised, expected, "{message}");
}

/// Serves one connection at a time, and hangs for good after the first one that fails.
async fn serve_until_an_error() -> Result {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    loop {
        let (mut reader, mut writer) = listener.accept().await?.0.into_split();
        if tokio::io::copy(&mut reader, &mut writer).await.is_err() {
            pending::<()>().await;
        }
    }
}

async fn ask(stream: &mut TcpStream) -> io::Result<()> {
    stream.write_u8(1).await?;
    stream.read_u8().await.map(drop)
}

#[test]
fn a_plain_connection_is_told_to_reconnect_but_not_if_its_server_hangs() {
    assert_advises("plain", "keeps failing", &["`.reconnect()`"], |sim| {
        add_store(sim, Bug::NeverReconnects);
    });
    assert_advises("hung-server", "keeps failing", &[], |sim| {
        sim.without_faults([NetworkFault::Partition, NetworkFault::Flaky, NetworkFault::Slow]);
        sim.host("db", serve_until_an_error).without_faults([Fault::Pause]);
        sim.clients("app", 1, async |_| Ok(())).timeout(SECOND).step("ask", async |(), _| {
            ask(&mut TcpStream::connect("db:7").await.or_unknown()?).await.or_unknown()
        });
    });
}

#[test]
fn a_wait_is_told_to_time_out_but_not_if_it_never_ends() {
    assert_advises("silent-peer", "does not return", &["`.timeout(time)`"], |sim| {
        add_store(sim.with_faults([NetworkFault::SilentDrop]), Bug::NoTimeout).reconnect();
    });
    assert_advises("deadlock", "does not return", &[], |sim| {
        sim.host("app", async || Ok(())).step("wait", async |(), _| pending().await);
    });
}

#[test]
fn a_main_is_told_to_restart_but_not_if_it_fails_again() {
    assert_advises("fragile", "`main` on app failed", &["`.restart()`"], |sim| {
        sim.host("db", echo);
        sim.host::<()>("app", async || {
            Err(TcpStream::connect("db:7").await?.read_u8().await.unwrap_err().into())
        });
        sim.host("other", async || Ok(())).step("nothing", async |(), _| Ok(()));
    });
    assert_advises("corrupt", "`main` on app failed", &[], |sim| {
        sim.host::<()>("app", async || Err(io::Error::other("corrupt file").into()));
        sim.host("other", async || Ok(())).step("nothing", async |(), _| Ok(()));
    });
}

#[test]
fn an_error_of_the_network_is_told_to_be_unknown_but_a_defect_is_not() {
    assert_advises("reset", "`ask` on app0 failed", &["`.or_unknown()`"], |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| TcpStream::connect("db:7").await.or_unknown())
            .step("ask", async |stream, _| Ok(ask(stream).await?));
    });
    assert_advises("wrong-answer", "invalid data", &[], |sim| {
        sim.host("db", echo);
        let connect = async |_| TcpStream::connect("db:7").await.or_unknown();
        sim.clients("app", 1, connect).timeout(SECOND).step("ask", async |stream, step| {
            stream.write_u64(step.id()).await.or_unknown()?;
            let is_own_reply = stream.read_u64().await.or_unknown()? == step.id();
            if is_own_reply { Ok(()) } else { Err(io::Error::from(io::ErrorKind::InvalidData).into()) }
        });
        sim.without_faults([NetworkFault::Reset, NetworkFault::LongOutage]);
    });
}

#[test]
fn a_lost_wake_up_is_not_told_to_be_unknown() {
    assert_advises("never-woken", "deadline has elapsed", &[], |sim| add_gated_client(sim, false, false));
}

#[test]
fn a_reply_that_does_not_come_in_time_is_told_to_be_unknown() {
    assert_advises("late-reply", "deadline has elapsed", &["`.or_unknown()`"], |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("ask", async |(), _| {
            let call = async { ask(&mut TcpStream::connect("db:7").await?).await };
            tokio::time::timeout(SECOND, call).await?.or_unknown()
        });
    });
}

#[test]
fn a_client_that_deadlocks_after_an_error_is_not_told_to_time_out() {
    assert_advises("kept-permit", "does not return", &[], |sim| {
        sim.without_faults([NetworkFault::LostReset]).host("db", echo);
        sim.clients("app", 1, async |_| Ok(Semaphore::new(1))).step("ask", async |permits, _| {
            permits.acquire().await?.forget();
            ask(&mut TcpStream::connect("db:7").await.or_unknown()?).await.or_unknown()?;
            permits.add_permits(1);
            Ok(())
        });
    });
}

#[test]
fn code_that_assumes_the_speed_of_clocks_is_told_to_bound_their_drift() {
    fn describe(sim: &mut Sim, max_drift: f64) {
        let ticks = Rc::new(Cell::new(0));
        let seen = Rc::clone(&ticks);
        let ticker = sim.host::<()>("ticker", async move || {
            loop {
                sleep(SECOND / 10).await;
                ticks.update(|count| count + 1);
            }
        });
        ticker.without_faults([Fault::Pause]);

        let clients = sim.clients("app", 1, async |_| Ok(())).with_faults([Fault::ClockSkew]);
        clients.without_faults([Fault::Pause]).max_clock_drift(max_drift).step("wait", async move |(), _| {
            let before = seen.get();
            sleep(SECOND).await;
            if seen.get() - before < 8 { Err("the wait has ended too soon".into()) } else { Ok(()) }
        });
    }

    let message = check(new_test("drifting", |sim| describe(sim, 0.5)), 10);
    assert_says(message.as_deref(), &["ended too soon", "`.max_clock_drift(fraction)`"]);
    assert_eq!(check(new_test("steady", |sim| describe(sim, 0.05)), 3), None);
}

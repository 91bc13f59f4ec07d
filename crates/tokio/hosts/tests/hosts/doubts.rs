//! Unknown outcomes whose only cause lies long in the past, or is a wrong wall clock.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::UNIX_EPOCH;

use rumormill_hosts::{Fault, OrUnknown as _, Role, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::excuses::{assert_passes_without_warning, report, rule_out_faults};
use crate::{SECOND, assert_says, echo, new_test};

async fn call(number: u64) -> io::Result<u64> {
    let mut stream = TcpStream::connect("db:7").await?;
    stream.write_u64(number).await?;
    stream.read_u64().await
}

/// Adds a client whose steps take turns, and wait 30 s for theirs. One that fails may wake no other.
pub(crate) fn add_gated_client(sim: &mut Sim, wakes_after_errors: bool, expects_timeouts: bool) {
    sim.host("db", echo);
    let clients = sim.clients("app", 1, async |_| Ok(Rc::new((Cell::new(false), Notify::new()))));
    clients.concurrent().step("ask", async move |gate, _| {
        let (is_busy, released) = &**gate;
        while is_busy.replace(true) {
            let turn = timeout(30 * SECOND, released.notified()).await;
            if expects_timeouts { turn.or_unknown()? } else { turn? }
        }

        let result = timeout(SECOND, call(1)).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        is_busy.set(false);
        if result.is_ok() || wakes_after_errors {
            released.notify_one();
        }
        result.map(drop).or_unknown()
    });
}

#[test]
fn a_lost_wake_up_fails_although_no_later_step_succeeds() {
    let lost = report(new_test("lost-wake-up", |sim| add_gated_client(sim, false, true)), 10);
    assert_says(
        Some(&lost),
        &["FAIL", "long after the last possible cause", "lost wake-up", "`.recovers_within(time)`"],
    );

    assert_passes_without_warning(&report(new_test("woken", |sim| add_gated_client(sim, true, true)), 4));
}

#[test]
fn a_long_timeout_for_a_request_that_a_crash_has_lost_gets_no_warning() {
    let test = new_test("long-timeout", |sim| {
        let server = sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let mut stream = listener.accept().await?.0;
                tokio::spawn(async move {
                    let number = stream.read_u64().await?;
                    sleep(SECOND / 5).await;
                    stream.write_u64(number).await
                });
            }
        });
        server.with_faults([Fault::Crash]);
        sim.clients("app", 1, async |_| Ok(()))
            .concurrent()
            .timeout(25 * SECOND)
            .step("ask", async |(), _| call(1).await.map(drop).or_unknown());
    });
    assert_passes_without_warning(&report(test, 4));
}

/// Adds a server that drops requests whose deadline on the wall clock has passed, and returns its role.
fn add_strict_server(sim: &mut Sim) -> Role<'_, ()> {
    rule_out_faults(sim)
        .clients("app", 1, async |_| Ok(()))
        .without_faults([Fault::Pause])
        .step("ask", async |(), _| call(UNIX_EPOCH.elapsed()?.as_secs() + 2).await.map(drop).or_unknown());
    let server = sim.host("db", async || {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        loop {
            let mut stream = listener.accept().await?.0;
            if stream.read_u64().await? >= UNIX_EPOCH.elapsed()?.as_secs() {
                stream.write_u64(0).await?;
            }
        }
    });
    server.without_faults([Fault::Pause])
}

#[test]
fn an_error_that_only_a_wrong_wall_clock_explains_gets_a_warning() {
    for fault in [Fault::ClockStep, Fault::ClockSkew] {
        let test = new_test("wall-clock", move |sim| _ = add_strict_server(sim).with_faults([fault]));
        assert_says(Some(&report(test, 4)), &["passed", "warning: `ask` on app0", "a wrong wall clock"]);
    }
}

#[test]
fn a_timer_that_runs_fast_is_a_proper_cause() {
    let test = new_test("fast-timer", |sim| {
        rule_out_faults(sim).host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let mut stream = listener.accept().await?.0;
                tokio::spawn(async move {
                    sleep(SECOND / 5).await;
                    stream.write_u8(0).await
                });
            }
        });
        let clients = sim.clients("app", 1, async |_| Ok(())).with_faults([Fault::ClockSkew]);
        clients.without_faults([Fault::Pause]).timeout(SECOND / 4).step("wait", async |(), _| {
            TcpStream::connect("db:7").await.or_unknown()?.read_u8().await.map(drop).or_unknown()
        });
    });
    let report = report(test, 4);
    assert_passes_without_warning(&report);
    assert_says(Some(&report), &["with no cause but a wrong clock"]);
}

/// Returns a test that fails if a second of `app` is shorter or longer than that of `db` by over a quarter.
fn to_lease_test(drift: f64) -> Test {
    new_test("drift", move |sim| {
        let ticks = Rc::new(Cell::new(0));
        let counter = Rc::clone(&ticks);
        let db = rule_out_faults(sim).host::<()>("db", async move || {
            loop {
                sleep(SECOND / 20).await;
                counter.update(|count| count + 1);
            }
        });
        db.without_faults([Fault::Pause]);

        let app = sim.host("app", async || Ok(())).without_faults([Fault::Pause]);
        app.with_faults([Fault::ClockSkew]).max_clock_drift(drift).step("hold", async move |(), _| {
            let before = ticks.get();
            sleep(SECOND).await;
            assert!((15..=25).contains(&(ticks.get() - before)), "the lease is wrong");
            Ok(())
        });
    })
}

#[test]
fn a_test_can_bound_the_drift_of_a_clock() {
    assert_passes_without_warning(&report(to_lease_test(0.1), 4));

    let failure = report(to_lease_test(0.4), 20);
    assert_says(Some(&failure), &["FAIL", "the lease is wrong", "times the speed"]);
}

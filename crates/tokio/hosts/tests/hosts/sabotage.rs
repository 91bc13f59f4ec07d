//! Broken systems that must not pass, and the right ones that differ from them in one point.

use std::cell::Cell;
use std::future::pending;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_hosts::probes::{find_problem, run_calmly};
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown as _, Result, Sim, Test, address};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};

use crate::store::{Bug, add_clients, add_idle_clients, add_store, serve};
use crate::{SECOND, assert_says, check, echo, new_test};

/// The cases within which each bug must show, and for which each right system runs.
const MAX_CASES: u32 = 30;
const PASSING_CASES: u32 = 3;

#[track_caller]
pub(crate) fn assert_finds(name: &str, parts: &[&str], describe: fn(&mut Sim)) {
    assert_says(find_problem(Test::new(name, describe), Budget::Cases(MAX_CASES)).as_deref(), parts);
}

#[track_caller]
pub(crate) fn assert_passes(name: &str, describe: fn(&mut Sim)) {
    assert_eq!(check(new_test(name, describe), PASSING_CASES), None);
}

async fn idle() -> Result {
    Ok(())
}

#[test]
fn an_error_fails_unless_its_outcome_is_called_unknown() {
    assert_finds("error", &["`get` on app", "failed at", "sabotage.rs"], |sim| {
        sim.host("db", serve);
        add_idle_clients(sim, Bug::None).step("get", async |client, _| Ok(client.call(0).await.map(drop)?));
    });
}

#[test]
fn an_unknown_outcome_fails_a_run_without_faults() {
    assert_finds("short", &["store.rs", "before any fault: short reply"], |sim| {
        add_store(sim, Bug::TakesOneReadForAReply);
    });
    assert_passes("whole", |sim| {
        add_store(sim.without_faults([NetworkFault::Split]), Bug::TakesOneReadForAReply);
    });
}

#[test]
fn a_client_is_kept_after_an_error_unless_the_test_replaces_it() {
    assert_finds("kept", &["keeps failing", "The hosts had"], |sim| {
        add_store(sim, Bug::NeverReconnects).eventually(async |_| Ok(()));
    });
    assert_passes("replaced", |sim| _ = add_store(sim, Bug::NeverReconnects).reconnect());
}

#[test]
fn a_step_must_return_unless_the_test_cancels_it() {
    assert_finds("hang", &["store.rs", "does not return"], |sim| {
        add_store(sim.with_faults([NetworkFault::SilentDrop]), Bug::NoTimeout).reconnect();
    });
    assert_passes("cancelled", |sim| {
        add_store(sim.with_faults([NetworkFault::SilentDrop]), Bug::NoTimeout).reconnect().timeout(SECOND);
    });
}

#[test]
fn a_fault_hits_only_the_hosts_that_allow_it() {
    assert_finds("amnesia", &["\"k\""], |sim| {
        sim.host("db", serve).with_faults([Fault::Kill]);
        add_clients(sim, Bug::None);
    });
    assert_passes("spared", |sim| _ = add_store(sim, Bug::None).with_faults([Fault::Kill, Fault::Crash]));
}

async fn serve_while_connected() -> Result {
    tokio::spawn(echo());
    Ok(TcpStream::connect("peer:7").await?.read_u8().await.map(drop)?)
}

fn add_caller(sim: &mut Sim) {
    sim.host("peer", echo);
    let connect = async |_| TcpStream::connect(address("server:7")).await.or_unknown();
    sim.clients("app", 1, connect).reconnect().timeout(SECOND).step("ask", async |stream, _| {
        stream.write_u8(1).await.or_unknown()?;
        stream.read_u8().await.map(drop).or_unknown()
    });
}

#[test]
fn a_main_must_not_fail_unless_it_is_restarted() {
    assert_finds("exit", &["`main` on server failed at", "sabotage.rs"], |sim| {
        sim.host("server", serve_while_connected);
        add_caller(sim);
    });
    assert_passes("restart", |sim| {
        sim.host("server", serve_while_connected).restart();
        add_caller(sim);
    });
}

/// Adds a host whose `main` fails so often, after these two uptimes in turn.
fn add_failing_server(sim: &mut Sim, failure_count: usize, uptime_seconds: [u32; 2]) {
    let start_count = Cell::new(0);
    let server = sim.host("server", async move || {
        start_count.update(|count| count + 1);
        sleep(uptime_seconds[start_count.get() % 2] * SECOND).await;
        if start_count.get() <= failure_count { Err("out of luck".into()) } else { Ok(()) }
    });
    server.restart();
    sim.host("app", idle).step("nothing", async |(), _| Ok(()));
}

#[test]
fn a_crash_loop_fails_at_any_pace_but_a_few_restarts_pass() {
    for seconds in [[0, 0], [3, 3], [0, 20], [29, 29]] {
        let test = Test::new("crash-loop", move |sim| add_failing_server(sim, usize::MAX, seconds));
        let problem = find_problem(test, Budget::Cases(MAX_CASES));
        assert_says(problem.as_deref(), &["`main` on server keeps failing", "out of luck"]);

        let test = new_test("two-restarts", move |sim| add_failing_server(sim, 2, seconds));
        assert_eq!(check(test, PASSING_CASES), None, "{seconds:?}");
    }
}

#[test]
fn a_server_that_fails_after_each_request_does_not_recover() {
    assert_finds("one-request", &["`main` on server keeps failing", "damaged"], |sim| {
        let has_started = Cell::new(false);
        let server = sim.host("server", async move || {
            if !has_started.replace(true) {
                return echo().await;
            }

            let (mut stream, _) = TcpListener::bind("0.0.0.0:7").await?.accept().await?;
            let byte = stream.read_u8().await?;
            stream.write_u8(byte).await?;
            Err("damaged".into())
        });
        server.with_faults([Fault::Kill]).restart();
        add_caller(sim);
    });
}

#[test]
fn rare_restarts_do_not_keep_slow_steps_from_ending() {
    let test = Test::new("rare-restarts", |sim| {
        add_failing_server(sim, usize::MAX, [31, 31]);
        sim.host("poller", async || Ok(Instant::now())).step("poll", async |started_at, _| {
            // Only the final steps are slow.
            if started_at.elapsed() > 5 * SECOND {
                sleep(33 * SECOND).await;
            }
            Ok(())
        });
    });
    assert_eq!(run_calmly(test), None);
}

#[test]
fn steps_that_never_run_do_not_pass() {
    assert_finds("no-state", &["`main` on app", "let it spawn"], |sim| {
        sim.host("app", echo).step("nothing", async |(), _| Ok(()));
    });
    assert_finds("no-client", &["`connect` on app0", "does not return"], |sim| {
        sim.clients("app", 1, async |_| pending().await).step("nothing", async |(), _| Ok(()));
    });
}

#[test]
fn a_panic_of_any_task_fails_unless_it_is_allowed() {
    async fn start() -> Result {
        tokio::spawn(async { panic!("expected: 1") });
        Ok(())
    }
    assert_finds("panic", &["app panicked at", "sabotage.rs", "expected: 1"], |sim| {
        sim.host("app", start).eventually(async |()| Ok(()));
    });
    assert_passes("allowed", |sim| {
        _ = sim.host("app", start).allow_panics(&["expected"]).eventually(async |()| Ok(()))
    });
}

#[test]
fn steps_overlap_only_if_they_are_concurrent() {
    async fn hold(is_held: &mut Rc<Cell<bool>>, _: &rumormill_hosts::Step) -> Result {
        assert!(!is_held.replace(true), "two steps overlap");
        sleep(SECOND / 10).await;
        is_held.set(false);
        Ok(())
    }
    assert_finds("overlap", &["two steps overlap"], |sim| {
        sim.host("app", async || Ok(Rc::default())).concurrent().step("hold", hold);
    });
    assert_passes("turns", |sim| _ = sim.host("app", async || Ok(Rc::default())).step("hold", hold));
}

/// Adds a host that must end up with a connection to the latest start of a server, but never writes.
fn add_subscriber(sim: &mut Sim, keepalive: Option<TcpKeepalive>) {
    let starts = Rc::new(Cell::new(0));
    let seen = Rc::new(Cell::new(0));

    let counted = Rc::clone(&starts);
    let server = sim.host::<()>("server", async move || {
        counted.set(counted.get() + 1);
        let listener = tokio::net::TcpListener::bind("0.0.0.0:7").await?;
        let mut subscribers = Vec::new();
        loop {
            let mut stream = listener.accept().await?.0;
            _ = stream.write_u64(counted.get()).await;
            subscribers.push(stream);
        }
    });
    server.with_faults([Fault::Crash]);

    let noted = Rc::clone(&seen);
    let subscriber = sim.host::<()>("app", async move || {
        let mut stream = TcpStream::connect(address("server:7")).await?;
        if let Some(keepalive) = &keepalive {
            SockRef::from(&stream).set_tcp_keepalive(keepalive)?;
        }
        loop {
            noted.set(stream.read_u64().await?);
        }
    });
    subscriber.restart();

    sim.host("judge", idle)
        .eventually(async move |()| if seen == starts { Ok(()) } else { Err("outdated".into()) });
}

#[test]
fn only_a_keepalive_ends_a_half_open_connection() {
    assert_finds("half-open", &["`eventually` on judge", "sabotage.rs", "outdated"], |sim| {
        add_subscriber(sim, None)
    });
    assert_passes("keepalive", |sim| {
        add_subscriber(sim, Some(TcpKeepalive::new().with_time(SECOND).with_interval(SECOND)));
    });
}

#[test]
fn a_test_that_checks_nothing_does_not_pass() {
    let test = new_test("empty", |sim| _ = sim.host("db", serve));
    assert_says(check(test, 1).as_deref(), &["UNKNOWN", "checks nothing"]);

    let test = new_test("unread", |sim| {
        sim.host("app", idle).step("set", async |(), step| {
            _ = step.register("k").begin_write();
            step.register("other").record_read(None);
            Ok(())
        });
    });
    assert_says(check(test, 1).as_deref(), &["UNKNOWN", "no read of a register"]);
}

#[test]
fn a_step_that_succeeds_only_without_faults_does_not_pass() {
    let test = new_test("rare", |sim| {
        // The first runs have no faults.
        static RUN_COUNT: AtomicU64 = AtomicU64::new(0);
        let is_calm = RUN_COUNT.fetch_add(1, Ordering::Relaxed) <= 4;
        // In the others, a restart is the cause of each error.
        let must_fail = Cell::new(!is_calm);
        sim.host("app", async move || if must_fail.take() { Err("once".into()) } else { Ok(is_calm) })
            .restart()
            .recovers_within(1_000 * SECOND)
            .step("easy", async |_, _| Ok(()))
            .step("hard", async |is_calm, _| if *is_calm { Ok(()) } else { Err("no").or_unknown() })
            .eventually(async |is_calm| {
                *is_calm = true;
                Ok(())
            });
    });
    assert_says(check(test, 3).as_deref(), &["UNKNOWN", "`hard` of `app` succeeded in only 0"]);
}

#[test]
fn a_failure_that_does_not_repeat_still_fails() {
    let test = new_test("flaky", |sim| {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        sim.host("app", idle).step("count", async |(), _| {
            assert_ne!(COUNT.fetch_add(1, Ordering::Relaxed), 50);
            Ok(())
        });
    });
    assert_says(check(test, 1).as_deref(), &["FAIL  app panicked", "did not happen again"]);
}

#[test]
fn a_read_after_a_write_in_one_step_is_rejected() {
    assert_finds("two-calls", &["sabotage.rs", "make them two steps"], |sim| {
        sim.host("app", idle).step("both", async |(), step| {
            _ = step.register("k").begin_write();
            step.register("k").record_read(None);
            Ok(())
        });
    });
}

#[test]
fn a_read_that_has_waited_for_a_write_must_see_it() {
    assert_finds("queued", &["\"k\"", "had been"], |sim| {
        // A write becomes visible only after the instant at which it returns.
        sim.host("app", async || Ok((None, None, Instant::now())))
            .without_faults([Fault::Pause])
            .step("set", async |state, step| {
                let value = step.register("k").begin_write();
                sleep(SECOND / 10).await;
                *state = (state.1, Some(value), Instant::now());
                Ok(())
            })
            .step("get", async |(old, new, written_at), step| {
                step.register("k").record_read(if written_at.elapsed().is_zero() { *old } else { *new });
                Ok(())
            });
    });
}

#[test]
fn reads_after_the_faults_are_judged() {
    let test = new_test("last-read", |sim| {
        sim.host("app", async || Ok(None))
            .step("get", async |value, step| {
                step.register("k").record_read(*value);
                Ok(())
            })
            .step("set", async |value, step| {
                *value = Some(step.register("k").begin_write());
                Ok(())
            })
            .eventually(async |value| {
                *value = None;
                Ok(())
            });
    });
    assert_says(check(test, 1).as_deref(), &["FAIL", "found no key", "succeeds"]);
}

#[test]
fn runs_differ_in_the_choices_of_their_steps() {
    assert_finds("choices", &["a rare size"], |sim| {
        sim.host("app", idle).step("choose", async |(), step| {
            assert!(step.random_below(5_000) != 4_096, "a rare size");
            Ok(())
        });
    });
}

#[test]
fn only_a_long_write_is_cut_on_a_new_connection() {
    fn add_writer(sim: &mut Sim, length: usize) {
        sim.host("peer", echo);
        sim.host("app", idle).timeout(SECOND).step("write", async move |(), _| {
            let mut stream = TcpStream::connect(address("peer:7")).await.or_unknown()?;
            assert_eq!(stream.write(&vec![0; length]).await.or_unknown()?, length, "it was cut");
            Ok(())
        });
    }
    assert_finds("long-write", &["it was cut"], |sim| add_writer(sim, 10_000));
    assert_passes("short-write", |sim| add_writer(sim, 10));
}

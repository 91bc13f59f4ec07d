//! What a test of hosts forgives, from both sides. It shares a table with hunts and property tests.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_hosts::{
    Budget, Fault, NetworkFault, OrUnknown as _, Result, Role, Sim, Test, address, probes,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout};

#[path = "../../../../../tests/fixtures/sabotage/conduct.rs"]
mod conduct;
#[path = "../../../../../tests/fixtures/sabotage/excuses.rs"]
mod table;

use conduct::Conduct;
use table::{Expected, ROWS};

use crate::sabotage::assert_finds;
use crate::{SECOND, assert_says, echo, new_test};

const READ: u8 = 0;
const CAS: u8 = 1;
const ANSWERS: [&str; 3] = ["ok", "not now", "another value"];

/// Returns the note of a pass, or the message of a failure.
pub(crate) fn report(test: Test, case_count: u32) -> String {
    probes::check(test.seed(1), crate::to_budget(case_count)).unwrap_or_else(|report| report.to_string())
}

fn list_warnings(report: &str) -> Vec<&str> {
    report.lines().filter(|line| line.starts_with("warning") && !line.contains("low coverage")).collect()
}

#[track_caller]
pub(crate) fn assert_passes_without_warning(report: &str) {
    assert!(report.contains("passed") && list_warnings(report).is_empty(), "{report}");
}

/// Answers one request on each connection, with an index in `ANSWERS`.
async fn serve(conduct: Conduct) -> Result {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    let ready_at = Instant::now() + 20 * SECOND;
    let mut held: Option<TcpStream> = None;
    loop {
        let mut stream = listener.accept().await?.0;
        let Ok(Ok(request)) = timeout(SECOND, stream.read_u8()).await else { continue };
        let answer = match (conduct, request) {
            (Conduct::RefusesFor20Seconds, _) if Instant::now() < ready_at => 1,
            (Conduct::RefusesForever, _) | (Conduct::LacksCas | Conduct::RefusesCas, CAS) => 1,
            (Conduct::FailsPreconditionOfReads, READ) => 2,
            (Conduct::IgnoresCas, CAS) => {
                held = Some(stream);
                continue;
            }
            (Conduct::HasBacklog, _) => {
                tokio::time::sleep_until(ready_at).await;
                0
            }
            (Conduct::IsLateByOne, _) => {
                let Some(earlier) = held.replace(stream) else { continue };
                stream = earlier;
                0
            }
            _ => 0,
        };
        _ = stream.write_u8(answer).await;
    }
}

async fn ask(request: u8) -> io::Result<()> {
    let mut stream = TcpStream::connect(address("db:7")).await?;
    stream.write_u8(request).await?;
    match stream.read_u8().await? {
        0 => Ok(()),
        other => Err(io::Error::other(ANSWERS[usize::from(other)])),
    }
}

#[test]
fn hosts_agree_with_hunts_on_each_excuse() {
    for (conduct, expected) in ROWS {
        let test = new_test("table", move |sim| {
            sim.without_faults([NetworkFault::Partition, NetworkFault::Flaky, NetworkFault::Slow]);
            let has_started = Cell::new(false);
            let is_broken = move || has_started.replace(true) || conduct == Conduct::LacksCas;
            sim.host("db", async move || serve(if is_broken() { conduct } else { Conduct::Serves }).await)
                .with_faults([Fault::Kill])
                .recovers_within(25 * SECOND);
            sim.clients("app", 1, async |_| Ok(()))
                .timeout(SECOND)
                .step("read", async |(), _| ask(READ).await.or_unknown())
                .step("cas", async |(), _| ask(CAS).await.or_unknown());
        });

        match expected {
            Expected::Pass => assert_passes_without_warning(&report(test, 1)),
            // The test names its steps itself, so one that is never served is a mistake in it.
            Expected::Unknown(_) | Expected::Failure(_) => {
                let words = if let Expected::Failure(words) = expected { words } else { "before any fault" };
                assert_says(probes::find_problem(test, Budget::Cases(10)).as_deref(), &["fail", words]);
            }
        }
    }
}

pub(crate) fn rule_out_faults(sim: &mut Sim) -> &mut Sim {
    use NetworkFault::{Flaky, Partition, Reset, Slow, Split};
    sim.without_faults([Partition, Flaky, Slow, Reset, Split])
}

/// Adds a client of a server that hangs up if `hangs_up` says so. That gets the number of the request on its
/// connection, and the time since the one before.
fn add_moody_server(sim: &mut Sim, hangs_up: fn(u32, std::time::Duration) -> bool) {
    let server = sim.host::<()>("db", async move || {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        loop {
            let mut stream = listener.accept().await?.0;
            tokio::spawn(async move {
                for number in 0.. {
                    let since = Instant::now();
                    if stream.read_u8().await.is_err() || hangs_up(number, since.elapsed()) {
                        return;
                    }
                    _ = stream.write_u8(0).await;
                }
            });
        }
    });
    server.without_faults([Fault::Pause]);

    let connect = async |_| TcpStream::connect(address("db:7")).await.or_unknown();
    sim.clients("app", 1, connect).without_faults([Fault::Pause]).reconnect().step(
        "ask",
        async |stream, _| {
            stream.write_u8(1).await.or_unknown()?;
            stream.read_u8().await.map(drop).or_unknown()
        },
    );
}

#[test]
fn an_unknown_outcome_needs_a_fault_or_an_idle_connection_before_it() {
    assert_finds("uncaused", &["`ask` on app0", "excuses.rs", "before any fault"], |sim| {
        add_moody_server(rule_out_faults(sim), |number, _| number == 200);
    });

    let test =
        new_test("idle", |sim| add_moody_server(rule_out_faults(sim), |_, idle_time| idle_time > SECOND));
    assert_passes_without_warning(&report(test, 4));
}

#[test]
fn a_server_may_close_an_idle_connection_of_a_busy_client() {
    let test = new_test("shards", |sim| {
        let serve = async |_| -> Result {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let mut stream = listener.accept().await?.0;
                tokio::spawn(async move {
                    while let Ok(Ok(byte)) = timeout(SECOND, stream.read_u8()).await {
                        _ = stream.write_u8(byte).await;
                    }
                });
            }
        };
        rule_out_faults(sim).hosts("db", 2, serve).without_faults([Fault::Pause]);

        let connect = async |_| {
            Ok(([TcpStream::connect("db0:7").await?, TcpStream::connect("db1:7").await?], Instant::now()))
        };
        let clients = sim.clients("app", 1, connect).without_faults([Fault::Pause]).reconnect();
        clients.step("ask", async |(streams, since), _| {
            let stream = &mut streams[usize::from(since.elapsed() > 3 * SECOND)];
            stream.write_u8(1).await.or_unknown()?;
            stream.read_u8().await.map(drop).or_unknown()
        });
    });
    assert_passes_without_warning(&report(test, 3));
}

#[test]
fn a_server_may_shed_a_flood() {
    let test = new_test("flood", |sim| {
        sim.without_faults([NetworkFault::Partition, NetworkFault::Flaky, NetworkFault::Slow]);
        sim.host("other", echo).without_faults([Fault::Pause]);
        sim.host("app", async || Ok(Vec::new())).without_faults([Fault::Pause]).step(
            "ask",
            async |times, _| {
                times.push(Instant::now());
                times.retain(|time| time.elapsed() < SECOND);
                if times.len() > 70 { Err("too many requests").or_unknown() } else { Ok(()) }
            },
        );
    });
    let report = report(test, 9);
    assert_passes_without_warning(&report);
    assert!(!report.contains(" 0 unknown"), "{report}");
}

/// Adds a client whose steps overlap, and give up so long after an error.
fn add_sleepy_client(sim: &mut Sim, delay: std::time::Duration) -> Role<'_, ()> {
    sim.without_faults([NetworkFault::Partition, NetworkFault::Flaky, NetworkFault::Slow]);
    sim.host("db", async || serve(Conduct::Serves).await).without_faults([Fault::Pause]);
    let clients = sim.clients("app", 1, async |_| Ok(())).without_faults([Fault::Pause]).concurrent();
    clients.step("ask", async move |(), _| {
        let result = ask(READ).await;
        if result.is_err() {
            sleep(delay).await;
        }
        result.or_unknown()
    })
}

#[test]
fn a_step_may_fail_long_after_the_faults_only_if_its_hosts_are_that_slow_to_recover() {
    assert_finds("late", &["`ask` on app0", "long after the last possible cause"], |sim| {
        add_sleepy_client(sim, 60 * SECOND);
    });

    let slow = new_test("slow", |sim| _ = add_sleepy_client(sim, 200 * SECOND).recovers_within(210 * SECOND));
    assert_passes_without_warning(&report(slow, 3));
    assert_passes_without_warning(&report(new_test("prompt", |sim| _ = add_sleepy_client(sim, SECOND)), 3));
}

#[test]
fn a_static_that_reaches_a_stream_gets_a_warning() {
    static SHARED: AtomicU64 = AtomicU64::new(0);
    let to_test = |name, is_shared: bool| {
        new_test(name, move |sim| {
            sim.host("peer", echo);
            let own = Rc::new(AtomicU64::new(0));
            sim.clients("app", 1, async |_| Ok(())).timeout(SECOND).step("send", async move |(), _| {
                let number = if is_shared { &SHARED } else { own.as_ref() }.fetch_add(1, Ordering::Relaxed);
                TcpStream::connect(address("peer:7")).await.or_unknown()?.write_u64(number).await.or_unknown()
            });
        })
    };

    let report_of_static = report(to_test("static", true), 1);
    assert_says(
        Some(&report_of_static),
        &["passed", "warning: two runs", "peer got", "statics survive a restart"],
    );
    assert_passes_without_warning(&report(to_test("local", false), 1));
}

//! Which closed connections explain an unknown outcome, in runs without faults.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_hosts::probes::find_problem;
use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Role, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{Instant, sleep, timeout};

use crate::excuses::{assert_passes_without_warning, report, rule_out_faults};
use crate::{SECOND, assert_says, echo, new_test};

const SERVED: u8 = 0;
const REFUSED: u8 = 1;

/// What a server does with its connections.
#[derive(Clone, Copy, Debug, Default)]
struct Manners {
    idle_timeout: Option<Duration>,
    max_requests: Option<u32>,
    /// It refuses one request after each such period.
    refusal_period: Option<Duration>,
    /// It refuses by hanging up, after this time.
    hang_up_delay: Option<Duration>,
    /// Its answers and its closes then wait for the disk.
    writes_file: bool,
}

async fn answer(mut stream: TcpStream, manners: Manners, refused_at: Arc<Mutex<Instant>>) -> io::Result<()> {
    for _ in 0..manners.max_requests.unwrap_or(u32::MAX) {
        timeout(manners.idle_timeout.unwrap_or(Duration::MAX), stream.read_u8()).await??;
        if manners.writes_file {
            std::fs::File::create("requests")?.sync_all()?;
        }
        if manners
            .refusal_period
            .is_none_or(|period| refused_at.lock().expect("nothing panics").elapsed() < period)
        {
            stream.write_u8(SERVED).await?;
            continue;
        }

        *refused_at.lock().expect("nothing panics") = Instant::now();
        if let Some(delay) = manners.hang_up_delay {
            sleep(delay).await;
            break;
        }
        stream.write_u8(REFUSED).await?;
    }
    Ok(())
}

fn add_server(sim: &mut Sim, manners: Manners) {
    let server = rule_out_faults(sim).host::<()>("db", async move || {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        let refused_at = Arc::new(Mutex::new(Instant::now()));
        loop {
            tokio::spawn(answer(listener.accept().await?.0, manners, Arc::clone(&refused_at)));
        }
    });
    server.without_faults([Fault::Pause]);
}

async fn ask(stream: &mut TcpStream) -> Result {
    stream.write_u8(0).await.or_unknown()?;
    if stream.read_u8().await.or_unknown()? == SERVED { Ok(()) } else { Err("refused").or_unknown() }
}

/// Adds clients that keep their connection to this address until an error.
fn add_plain_clients<'a>(sim: &'a mut Sim, address: &'static str) -> Role<'a, TcpStream> {
    sim.clients("app", 3, async move |_| TcpStream::connect(address).await.or_unknown())
        .without_faults([Fault::Pause])
        .reconnect()
        .step("ask", async |stream, _| ask(stream).await)
}

#[test]
fn a_server_may_close_connections_between_requests_with_any_seed() {
    let idle = Manners { idle_timeout: Some(SECOND / 10), ..Manners::default() };
    let limited = Manners { max_requests: Some(3), ..Manners::default() };
    let storing = Manners { writes_file: true, ..limited };
    for (seed, manners) in (0..).zip([idle, limited, idle, limited, storing]) {
        let test = new_test("closes", move |sim| {
            add_server(sim, manners);
            add_plain_clients(sim, "db:7").timeout(Duration::from_millis(30));
        });
        assert_eq!(find_problem(test.seed(seed), Budget::Cases(1)), None, "{manners:?}");
    }
}

#[test]
fn a_connection_that_is_closed_behind_a_proxy_explains_its_error() {
    let test = new_test("behind-proxy", |sim| {
        add_server(sim, Manners { idle_timeout: Some(SECOND / 5), ..Manners::default() });
        let proxy = sim.host::<()>("proxy", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let mut client = listener.accept().await?.0;
                tokio::spawn(async move {
                    let mut db = TcpStream::connect("db:7").await?;
                    while client.read_u8().await.is_ok() {
                        client.write_u8(if ask(&mut db).await.is_ok() { SERVED } else { REFUSED }).await?;
                    }
                    io::Result::Ok(())
                });
            }
        });
        proxy.without_faults([Fault::Pause]);
        add_plain_clients(sim, "proxy:7");
    });
    assert_passes_without_warning(&report(test, 2));
}

#[track_caller]
fn assert_has_no_cause(test: Test) {
    assert_says(find_problem(test, Budget::Cases(8)).as_deref(), &["`ask` on app", "before any fault"]);
}

#[test]
fn a_rare_refusal_has_no_cause_however_idle_its_host_was() {
    assert_has_no_cause(Test::new("each-minute", |sim| {
        add_server(sim, Manners { refusal_period: Some(60 * SECOND), ..Manners::default() });
        add_plain_clients(sim, "db:7");
    }));
}

#[test]
fn a_connection_for_each_request_explains_nothing() {
    for max_requests in [None, Some(1)] {
        assert_has_no_cause(Test::new("one-each", move |sim| {
            add_server(
                sim,
                Manners { max_requests, refusal_period: Some(20 * SECOND), ..Manners::default() },
            );
            sim.clients("app", 2, async |_| Ok(()))
                .without_faults([Fault::Pause])
                .step("ask", async |(), _| ask(&mut TcpStream::connect("db:7").await.or_unknown()?).await);
        }));
    }
}

#[test]
fn a_server_that_hangs_up_in_place_of_an_answer_has_no_excuse() {
    assert_has_no_cause(Test::new("hangs-up", |sim| {
        let refusal_period = Some(8 * SECOND);
        add_server(sim, Manners { refusal_period, hang_up_delay: Some(SECOND / 50), ..Manners::default() });
        add_plain_clients(sim, "db:7");
    }));
}

#[test]
fn closed_idle_connections_do_not_hide_a_refusal() {
    let test = new_test("idle-and-refusing", |sim| {
        let refusal_period = Some(8 * SECOND);
        add_server(sim, Manners { idle_timeout: Some(SECOND), refusal_period, ..Manners::default() });
        add_plain_clients(sim, "db:7");
    });
    assert_says(Some(&report(test, 4)), &["`ask` on app", ": refused"]);
}

/// Adds a server on UDP, which refuses a request if `refuses` says so for the times since the last request
/// and since its start, and one client.
fn add_datagram_service(sim: &mut Sim, refuses: fn(Duration, Duration) -> bool) {
    let server = rule_out_faults(sim).host::<()>("db", async move || {
        let socket = UdpSocket::bind("0.0.0.0:7").await?;
        let started_at = Instant::now();
        let mut last_request = None;
        loop {
            let (_, client) = socket.recv_from(&mut [0]).await?;
            // The session begins with the first request.
            let idle_time =
                last_request.replace(Instant::now()).map_or(Duration::ZERO, |time| time.elapsed());
            let is_refused = refuses(idle_time, started_at.elapsed());
            socket.send_to(&[if is_refused { REFUSED } else { SERVED }], client).await?;
        }
    });
    server.without_faults([Fault::Pause]);

    let connect = async |_| Ok(UdpSocket::bind("0.0.0.0:0").await?);
    sim.clients("app", 1, connect).without_faults([Fault::Pause]).step("ask", async |socket, _| {
        let mut answer = [0];
        socket.send_to(&[0], "db:7").await?;
        socket.recv(&mut answer).await?;
        if answer == [SERVED] { Ok(()) } else { Err("refused").or_unknown() }
    });
}

#[test]
fn a_session_on_udp_may_expire_only_after_ten_idle_seconds() {
    let expires_early = |idle_time, _| idle_time > SECOND * 6 / 10;
    assert_has_no_cause(Test::new("udp-early", move |sim| add_datagram_service(sim, expires_early)));

    let test = new_test("udp-expires", |sim| {
        rule_out_faults(sim).host("db", echo).without_faults([Fault::Pause]);
        // The client uses its session only now and then, and always finds it expired.
        let connect = async |_| Ok((UdpSocket::bind("0.0.0.0:0").await?, None::<Instant>));
        let clients = sim.clients("app", 1, connect).without_faults([Fault::Pause]);
        clients.step("ask", async |(socket, used_at), _| {
            if used_at.is_some_and(|time| time.elapsed() < 11 * SECOND) {
                return Ok(());
            }
            socket.send_to(&[0], "db:7").await?;
            socket.recv(&mut [0]).await?;
            if used_at.replace(Instant::now()).is_some() { Err("expired").or_unknown() } else { Ok(()) }
        });
    });
    let note = report(test, 3);
    assert_passes_without_warning(&note);
    assert!(!note.contains(" 0 unknown"), "{note}");
}

#[test]
fn a_busy_session_on_udp_explains_nothing() {
    let refuses = |_, uptime: Duration| uptime.as_secs() == 5;
    assert_has_no_cause(Test::new("udp-refuses", move |sim| add_datagram_service(sim, refuses)));
}

/// Only the thorough size has enough runs for a long pause after a short fault.
#[test]
fn a_client_may_notice_a_kill_long_after_it() {
    let test = new_test("notices-late", |sim| {
        rule_out_faults(sim).host("db", echo).with_faults([Fault::Kill]).without_faults([Fault::Pause]);
        // Like a library, a task reads the connection, and drops it at its end.
        let connect = async |_| {
            let mut stream = TcpStream::connect("db:7").await.or_unknown()?;
            Ok(tokio::spawn(async move { stream.read_u8().await }))
        };
        // With so many clients, each has long pauses between its steps.
        sim.clients("app", 20, connect).without_faults([Fault::Pause]).reconnect().step(
            "ask",
            async |reader, _| {
                if reader.is_finished() { Err("closed").or_unknown() } else { Ok(()) }
            },
        );
    });
    assert_passes_without_warning(&report(test, 3));
}

/// Adds two servers, and a client that takes turns between its two connections to each. It replaces one after
/// an error, unless it has the bug. `db0` closes its first two connections soon.
fn add_pool(sim: &mut Sim, has_bug: bool, pause: Duration) {
    const ADDRESSES: [&str; 4] = ["db0:7", "db1:7", "db0:7", "db1:7"];

    let servers = rule_out_faults(sim).hosts::<()>("db", 2, async |index| {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        let refused_at = Arc::new(Mutex::new(Instant::now()));
        let mut closings_left = if index == 0 { 2 } else { 0 };
        loop {
            let mut stream = listener.accept().await?.0;
            if closings_left == 0 {
                tokio::spawn(answer(stream, Manners::default(), Arc::clone(&refused_at)));
                continue;
            }
            closings_left -= 1;
            tokio::spawn(async move {
                sleep(SECOND / 10).await;
                stream.shutdown().await
            });
        }
    });
    servers.without_faults([Fault::Pause]);

    let connect = async |_| {
        let mut pool = VecDeque::new();
        for address in ADDRESSES {
            pool.push_back((address, TcpStream::connect(address).await.or_unknown()?));
        }
        sleep(SECOND / 5).await;
        Ok((pool, Instant::now()))
    };
    let clients = sim.clients("app", 1, connect).without_faults([Fault::Pause]);
    clients.step("ask", async move |(pool, used_at), _| {
        if used_at.elapsed() < pause {
            return Ok(());
        }
        *used_at = Instant::now();

        pool.rotate_left(1);
        let (address, stream) = &mut pool[0];
        let result = ask(stream).await;
        if result.is_err() && !has_bug {
            *stream = TcpStream::connect(*address).await.or_unknown()?;
        }
        result
    });
}

#[test]
fn a_pool_must_replace_a_closed_connection() {
    let test = new_test("keeps-closed", |sim| add_pool(sim, true, Duration::ZERO));
    assert_says(Some(&report(test, 3)), &["FAIL", "`ask` on app", "long after the last possible cause"]);
}

#[test]
fn a_pool_may_meet_each_closed_connection_however_late() {
    for pause in [Duration::ZERO, 11 * SECOND] {
        let test = new_test("replaces-closed", move |sim| add_pool(sim, false, pause));
        assert_passes_without_warning(&report(test, 5));
    }
}

//! The limits of the simulator. They leave room for real programs, and beyond them a test has no verdict.

use std::fs::File;
use std::io::Write as _;
use std::process::Command;

use rumormill_hosts::probes::{self, run_calmly};
use rumormill_hosts::{Budget, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::task::{spawn_blocking, yield_now};

use crate::emulator::new_own_command;
use crate::sockets::{ANY_PORT, connect_pair};
use crate::{SECOND, assert_says, check, echo, new_test, run_on_host};

const UNKNOWN: &str = "UNKNOWN  A run has reached a limit of the simulator: app";

/// Returns true in a process that runs only this test. Otherwise it starts one, and checks that it passes.
/// The shell runs `setup` before it.
fn is_in_own_process(test: &str, setup: &str) -> bool {
    if std::env::var_os("OWN_PROCESS").is_some() {
        return true;
    }

    let script = format!("{setup} && exec \"$@\" --test-threads 1 --exact limits::{test}");
    let own = new_own_command();
    let mut shell = Command::new("sh");
    shell.args(["-c", &script, "sh"]).arg(own.get_program()).args(own.get_args());
    let output = shell.env("OWN_PROCESS", "1").output();
    assert_says(str::from_utf8(&output.expect("a shell exists").stdout).ok(), &["ok. 1 passed"]);
    false
}

#[test]
fn much_work_without_a_break_passes() {
    let code = async || {
        for _ in 0..21_000 {
            yield_now().await;
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_task_that_never_waits_is_named() {
    let test = new_test("busy", |sim| {
        let main = async || {
            tokio::spawn(async {
                loop {
                    yield_now().await;
                }
            });
            std::future::pending().await
        };
        sim.host("app", main).eventually(async |(): &mut ()| Ok(()));
    });
    assert_says(check(test, 1).as_deref(), &[UNKNOWN, "200,000 polls", "limits.rs", "closed channel"]);
}

#[test]
fn a_loop_that_lets_no_time_pass_is_stopped() {
    let message = run_on_host(async || {
        let (mut client, mut server) = connect_pair().await?;
        loop {
            client.write_u8(1).await?;
            server.read_u8().await?;
        }
    });
    assert_says(message.as_deref(), &[UNKNOWN, "50,000 packets", "a loop without a pause"]);
}

#[test]
fn empty_reads_of_many_sockets_are_no_loop() {
    let code = async || {
        for _ in 0..101 {
            let socket = UdpSocket::bind(ANY_PORT).await?.into_std()?;
            assert!((0..100).all(|_| socket.recv(&mut [0]).is_err()));
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn files_that_are_too_large_end_the_test() {
    // The call is stopped before it touches this memory.
    let code = async || Ok(rumormill_node::fs::File::create("log")?.write_all(&vec![0; 1 << 30])?);
    assert_says(run_on_host(code).as_deref(), &[UNKNOWN, "1GB of files", "smaller files"]);
}

/// With tokio's feature `signal`, each real runtime holds one.
#[test]
fn hosts_hold_no_real_descriptors() {
    if is_in_own_process("hosts_hold_no_real_descriptors", "ulimit -n 24") {
        let test = Test::new("many", |sim| {
            sim.hosts("node", 30, async |_| Ok(())).eventually(async |()| Ok(()));
        });
        assert_eq!(run_calmly(test), None);
    }
}

#[test]
fn a_lack_of_real_descriptors_ends_the_test() {
    if is_in_own_process("a_lack_of_real_descriptors_ends_the_test", "ulimit -n 24") {
        let message = run_on_host(async || {
            let files: std::io::Result<Vec<_>> = (0..24).map(|_| File::open("Cargo.toml")).collect();
            Ok(files.map(drop)?)
        });
        assert_says(message.as_deref(), &[UNKNOWN, "too many open files", "`ulimit -n`"]);
    }
}

#[test]
fn a_lack_of_threads_ends_the_test() {
    // No thread can have a stack of this size.
    if is_in_own_process("a_lack_of_threads_ends_the_test", "export RUST_MIN_STACK=1000000000000000") {
        let message = run_on_host(async || Ok(spawn_blocking(|| {}).await?));
        assert_says(message.as_deref(), &[UNKNOWN, "cannot start a thread", "`ulimit -u`"]);
    }
}

/// Adds a client that retries in ever more tasks.
fn add_retry_storm(sim: &mut Sim) {
    async fn call() -> std::io::Result<u8> {
        let mut stream = TcpStream::connect("db:7").await?;
        stream.write_u8(1).await?;
        stream.read_u8().await
    }

    sim.host("db", echo);
    sim.clients("app", 1, async |_| Ok(())).step("ask", async move |(), _| {
        for _ in 0..10 {
            tokio::spawn(async {
                loop {
                    _ = call().await;
                }
            });
        }
        Ok(())
    });
}

#[test]
fn a_budget_of_seconds_also_ends_the_first_run() {
    let test = new_test("storm", add_retry_storm);
    let report = probes::check(test.seed(1), Budget::Seconds(1)).unwrap_err().to_string();
    assert_says(Some(&report), &["UNKNOWN", "before the first run"]);
    assert_says(Some(&report), &[" % of the time, and 100 % of the packets go between app0 and db:7"]);
}

#[test]
fn a_test_whose_seconds_are_over_still_tries_faults() {
    static DELAY: std::sync::Once = std::sync::Once::new();
    let test = new_test("over-budget", |sim| {
        DELAY.call_once(|| std::thread::sleep(2 * SECOND));
        crate::store::add_store(sim, crate::store::Bug::NeverReconnects);
    });
    let report =
        probes::check(probes::limit_shrinking(test, 0).seed(1), Budget::Seconds(1)).unwrap_err().to_string();
    assert_says(Some(&report), &["FAIL", "Broken pipe"]);
}

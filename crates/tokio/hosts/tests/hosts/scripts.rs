//! Tests that are scripts: their faults, their calls on other hosts, and their reports.

use std::cell::Cell;
use std::future::pending;
use std::io::{ErrorKind, Write as _};
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_hosts::probes::check_script;
use rumormill_hosts::{Result, Script, Sim, Test};
use rumormill_node::fs;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep, timeout};

use super::{SECOND, assert_says, echo};

fn add_hosts(sim: &mut Sim) {
    sim.host("echo", echo);
    sim.host("counter", async || Ok(0_u64));
    sim.clients("app", 1, async |_| Ok(TcpStream::connect("echo:7").await?));
}

async fn ask(stream: &mut TcpStream) -> Result<u8> {
    stream.write_u8(7).await?;
    Ok(timeout(SECOND, stream.read_u8()).await??)
}

async fn count(counter: &mut u64) -> Result<u64> {
    *counter += 1;
    Ok(*counter)
}

/// Returns the message of a script that fails.
fn find_failure(test: Test, script: impl AsyncFn(Script) -> Result + Send + Sync + 'static) -> String {
    check_script(test, script).expect_err("the script passes").to_string()
}

#[test]
fn a_partition_parts_only_its_groups_until_it_heals() {
    Test::new("partition", add_hosts).assert_script(async |script| {
        let mut stream = TcpStream::connect("echo:7").await?;
        script.partition(["script"], ["echo", "counter"]);
        assert!(ask(&mut stream).await.is_err());
        assert_eq!(script.on("app0", ask).await?, 7);
        script.heal();
        assert_eq!(stream.read_u8().await?, 7);
        Ok(())
    });
}

#[test]
fn a_hold_keeps_the_packets_of_one_direction_and_a_partition_loses_them() {
    Test::new("hold", add_hosts).assert_script(async |script| {
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        socket.connect("echo:7").await?;
        script.partition(["script"], ["echo"]);
        socket.send(b"lost").await?;
        sleep(SECOND).await;
        script.heal();

        let mut buffer = [0; 4];
        script.hold("echo", "script");
        socket.send(b"held").await?;
        assert!(timeout(SECOND, socket.recv(&mut buffer)).await.is_err());
        script.kill("echo");
        script.release("echo", "script");
        socket.recv(&mut buffer).await?;
        assert_eq!(&buffer, b"held");
        Ok(())
    });
}

#[test]
fn a_script_can_act_at_a_chosen_packet() {
    Test::new("chosen-packet", add_hosts).assert_script(async |script| {
        let mut stream = TcpStream::connect("echo:7").await?;
        let answer = script.await_packet("echo", "script", |data| data == [8]);
        assert_eq!(ask(&mut stream).await?, 7);

        stream.write_u8(8).await?;
        answer.await;
        script.hold("echo", "script");
        assert!(timeout(SECOND, stream.read_u8()).await.is_err());
        script.release("echo", "script");
        assert_eq!(stream.read_u8().await?, 8);
        Ok(())
    });
}

#[test]
fn a_kill_closes_connections_and_a_crash_tells_no_peer() {
    Test::new("kill", add_hosts).assert_script(async |script| {
        let mut stream = TcpStream::connect("echo:7").await?;
        ask(&mut stream).await?;
        script.kill("echo");
        assert_eq!(stream.read(&mut [0]).await?, 0);
        assert_eq!(TcpStream::connect("echo:7").await.unwrap_err().kind(), ErrorKind::ConnectionRefused);

        script.restart("echo");
        let mut stream = TcpStream::connect("echo:7").await?;
        ask(&mut stream).await?;
        script.crash("echo");
        assert!(timeout(SECOND, stream.read_u8()).await.is_err());
        Ok(())
    });
}

#[test]
fn a_paused_host_answers_when_it_resumes() {
    Test::new("pause", add_hosts).assert_script(async |script| {
        let mut stream = TcpStream::connect("echo:7").await?;
        script.pause("echo");
        assert!(ask(&mut stream).await.is_err());
        script.resume("echo");
        assert_eq!(stream.read_u8().await?, 7);
        Ok(())
    });
}

#[test]
fn a_call_gets_the_state_of_the_present_process() {
    Test::new("calls", add_hosts).assert_script(async |script| {
        assert_eq!([script.on("counter", count).await?, script.on("counter", count).await?], [1, 2]);
        script.kill("counter");
        assert!(script.on("counter", count).await.is_err());
        script.restart("counter");
        assert_eq!(script.on("counter", count).await?, 1);
        Ok(())
    });
}

#[test]
fn a_call_ends_when_it_is_dropped_or_its_host_goes_down() {
    let message = find_failure(Test::new("open-calls", add_hosts), async |script| {
        let hang = async |_: &mut u64| pending::<Result>().await;
        assert!(timeout(SECOND, script.on("counter", hang)).await.is_err());
        assert_eq!(script.on("counter", count).await?, 1);

        let running = spawn_local(script.on("counter", hang));
        sleep(SECOND).await;
        script.pause("counter");
        let queued = spawn_local(script.on("counter", count));
        sleep(SECOND).await;
        script.kill("counter");
        script.restart("counter");
        assert!(running.await?.is_err() && queued.await?.is_err());
        assert_eq!(script.on("counter", count).await?, 1);
        Err("the last line".into())
    });

    // The repetition for the diagram has no driver, but must get as far.
    assert_says(Some(&message), &["the last line", "  events "]);
}

#[test]
fn a_call_ends_when_the_main_of_its_host_fails() {
    Test::new("exit", |sim| {
        let main = async || {
            sleep(SECOND).await;
            Err("no start".into())
        };
        sim.host::<u64>("db", main).restart();
    })
    .assert_script(async |script| {
        assert!(script.on("db", count).await.is_err());
        assert!(script.on("db", count).await.is_err());
        Ok(())
    });
}

#[test]
fn time_passes_in_a_loop_of_calls() {
    Test::new("poll", add_hosts).assert_script(async |script| {
        let start = Instant::now();
        while script.on("counter", count).await? < 10 {}
        assert!(start.elapsed() >= SECOND / 100);
        Ok(())
    });
}

fn add_store(sim: &mut Sim) {
    sim.host("db", async || {
        let file = fs::OpenOptions::new().create(true).append(true).open("log")?;
        fs::File::open(".")?.sync_all()?;
        Ok(file)
    });
}

#[test]
fn a_crash_loses_an_unsynced_write_with_any_seed() {
    for seed in 0..40 {
        Test::new("lost-write", add_store).seed(seed).assert_script(async |script| {
            script.on("db", async |file: &mut fs::File| Ok(file.write_all(b"record")?)).await?;
            script.crash("db");
            script.restart("db");
            assert_eq!(script.on("db", async |_: &mut fs::File| Ok(fs::read("log")?)).await?, b"");
            Ok(())
        });
    }
}

#[test]
fn a_crash_after_a_call_loses_only_what_it_has_not_synced() {
    let append_and_crash = async |script: Script, syncs: bool| {
        for length in 1..=20 {
            let append = async move |file: &mut fs::File| {
                file.write_all(b"x")?;
                if syncs {
                    file.sync_all()?;
                }
                Ok(())
            };
            script.on("db", append).await?;
            script.crash("db");
            script.restart("db");
            assert_eq!(script.on("db", async |_: &mut fs::File| Ok(fs::read("log")?)).await?.len(), length);
        }
        Ok(())
    };

    Test::new("synced", add_store).assert_script(async move |script| append_and_crash(script, true).await);
    let test = Test::new("unsynced", add_store);
    let message = find_failure(test, async move |script| append_and_crash(script, false).await);
    assert_says(Some(&message), &["script panicked at", "db crashes"]);
    assert!(!message.contains("end-of-run"), "{message}");
}

#[test]
fn a_script_shares_data_with_its_hosts() {
    Test::new("shared", |sim| {
        let starts = sim.share(Cell::new(0_u32));
        sim.host("db", async move || {
            starts.update(|count| count + 1);
            Ok(())
        });
    })
    .assert_script(async |script| {
        script.kill("db");
        script.restart("db");
        sleep(SECOND).await;
        assert_eq!(script.shared::<Cell<u32>>().get(), 2);
        Ok(())
    });
}

#[test]
fn a_failed_assertion_has_a_diagram_and_the_whole_run() {
    let message = find_failure(Test::new("assertion", add_hosts), async |script| {
        let mut stream = TcpStream::connect("echo:7").await?;
        script.on("counter", count).await?;
        script.partition(["script"], ["echo"]);
        assert!(ask(&mut stream).await.is_ok(), "no echo");
        Ok(())
    });
    let parts = [
        "FAIL  script panicked at hosts/tests/hosts/scripts.rs",
        "no echo",
        "cut off from echo",
        "  trace ",
        "  pcap ",
    ];
    assert_says(Some(&message), &parts);
    assert!(!std::path::Path::new("host-failures/assertion").exists());
}

#[test]
fn an_error_of_the_script_fails_it() {
    let message = find_failure(Test::new("error", add_hosts), async |script| {
        script.kill("echo");
        TcpStream::connect("echo:7").await?;
        Ok(())
    });
    assert_says(
        Some(&message),
        &["FAIL  the script failed at hosts/tests/hosts/scripts.rs", "refused", "  events "],
    );
    assert!(!message.contains("restarts"), "{message}");
}

#[test]
fn a_failure_of_a_host_fails_a_script_that_would_pass() {
    let wait = async |_| {
        sleep(2 * SECOND).await;
        Ok(())
    };

    let test = Test::new("at-once", |sim| _ = sim.host::<()>("db", async || panic!("no start")));
    assert_says(Some(&find_failure(test, wait)), &["FAIL  db panicked at", "no start", "  events "]);

    let test = Test::new("after-files", |sim| {
        sim.host::<()>("db", async || {
            sleep(SECOND).await;
            fs::File::create("log")?.sync_all()?;
            Err("no disk".into())
        });
    });
    assert_says(Some(&find_failure(test, wait)), &["FAIL  `main` on db failed", "no disk", "  events "]);
}

#[test]
fn the_last_command_of_a_script_takes_effect() {
    let test = Test::new("last", |sim| {
        let has_started = Cell::new(false);
        sim.host("db", async move || {
            assert!(!has_started.replace(true), "second start");
            Ok(())
        });
    });
    let message = find_failure(test, async |script| {
        script.kill("db");
        script.restart("db");
        Ok(())
    });
    assert_says(Some(&message), &["FAIL  db panicked at", "second start", "  events "]);
}

#[test]
fn a_script_that_hangs_says_where() {
    let message = find_failure(Test::new("hang", add_hosts), async |script| {
        let mut stream = TcpStream::connect("echo:7").await?;
        script.hold("echo", "script");
        stream.write_u8(1).await?;
        stream.read_u8().await?;
        Ok(())
    });
    let parts = ["has not returned within", "waited since 0.2", "last command was at", "waiting  echo: "];
    assert_says(Some(&message), &parts);

    let call = async |script: Script| script.on("echo", async |(): &mut ()| Ok(())).await;
    let message = find_failure(Test::new("hanging-call", add_hosts), call);
    assert_says(Some(&message), &["waiting  the call on echo at hosts/tests/hosts/scripts.rs"]);
}

#[test]
fn a_script_can_change_its_time_limit() {
    Test::new("longer", add_hosts).assert_script(async |script| {
        script.set_time_limit(std::time::Duration::MAX);
        sleep(3_600 * SECOND).await;
        Ok(())
    });
    let message = find_failure(Test::new("shorter", add_hosts), async |script| {
        script.set_time_limit(SECOND);
        sleep(2 * SECOND).await;
        Ok(())
    });
    assert_says(Some(&message), &["has not returned within 1", "`set_time_limit`"]);
}

#[test]
fn a_refusal_ends_a_script() {
    let message = find_failure(Test::new("process", add_hosts), async |_| {
        _ = std::process::Command::new("true").status();
        Ok(())
    });
    assert_says(Some(&message), &["REFUSED  script starts a process"]);
}

#[test]
fn a_script_checks_the_promises_that_its_end_cannot_excuse() {
    let run = |promise, receipts: &'static [u64]| {
        let test = Test::new("promises", move |sim| {
            let jobs = sim.channel("jobs", [promise]);
            sim.share(jobs);
        });
        check_script(test, async move |script| {
            let jobs = script.shared::<rumormill_hosts::Channel>();
            for id in [1, 2] {
                jobs.record_send(id);
                jobs.record_ack(id);
            }
            for id in receipts {
                jobs.record_receipt(*id);
            }
            Ok(())
        })
        .map_or_else(|report| report.to_string(), |notes| format!("passed {}", notes.concat()))
    };

    use rumormill_hosts::Promise::{AtLeastOnce, AtMostOnce, InOrder};
    assert_says(Some(&run(AtMostOnce, &[1, 1])), &["FAIL", "`jobs` repeats a message", "`sim.channel`"]);
    assert_says(Some(&run(InOrder, &[2, 1])), &["FAIL", "`jobs` reorders messages"]);
    assert_says(Some(&run(InOrder, &[1, 2, 3])), &["passed"]);
    assert_says(Some(&run(AtLeastOnce, &[])), &["passed", "no `AtLeastOnce`"]);
}

#[test]
fn a_pass_names_the_checks_that_it_has_left_out() {
    let test = Test::new("checks", |sim| {
        sim.host("db", async || Ok(())).eventually(async |()| Err("never".into()));
    });
    let notes = check_script(test, async |_| Ok(())).unwrap();
    assert_says(notes.first().map(String::as_str), &["has checked no `eventually`"]);
    assert!(check_script(Test::new("no-checks", add_hosts), async |_| Ok(())).unwrap().is_empty());
}

#[test]
fn a_command_that_would_do_nothing_is_a_mistake() {
    type Mistake = fn(&Script);

    let mistakes: [(Mistake, &str); 9] = [
        (|script| script.kill("db"), "no host has the name `db`; the hosts are echo, counter, app0, script"),
        (|script| script.kill("script"), "its own host"),
        (|script| script.restart("echo"), "`echo` is not down"),
        (|script| script.resume("echo"), "`echo` is not paused"),
        (|script| script.release("echo", "app0"), "are not held"),
        (|script| script.hold("echo", "echo"), "to itself"),
        (|script| script.partition(["echo"], ["app0", "echo"]), "on both sides"),
        (|script| script.partition(["echo"], [""; 0]), "has no host"),
        (|script| _ = script.shared::<u8>(), "no value of the type `u8`"),
    ];
    for (mistake, text) in mistakes {
        let message = find_failure(Test::new("mistake", add_hosts), async move |script| {
            mistake(&script);
            Ok(())
        });
        assert_says(Some(&message), &["script panicked at hosts/tests/hosts/scripts.rs", text]);
    }

    let call = async |script: Script| {
        _ = script.on("app0", count).await;
        Ok(())
    };
    let message = find_failure(Test::new("type", add_hosts), call);
    assert_says(Some(&message), &["takes `u64`, but app0 has returned another type", "  events "]);
}

#[test]
fn a_failure_that_does_not_repeat_is_still_reported() {
    static RUN_COUNT: AtomicU64 = AtomicU64::new(0);
    let message = find_failure(Test::new("static", add_hosts), async |_| {
        Err(format!("run {}", RUN_COUNT.fetch_add(1, Ordering::Relaxed)).into())
    });
    assert_says(Some(&message), &["run 0.", "has no diagram", "outside the closure of `Test::new`"]);
}

//! What a report must not leave out: the effects of faults, binary headers, callers, and counts of the rest.

use rumormill_hosts::probes::limit_shrinking;
use rumormill_hosts::{Fault, NetworkFault, OrUnknown as _, Sim};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use crate::{SECOND, assert_says, check, echo, is_in_own_process, new_test, run_in_own_process};

fn report(name: &str, describe: impl Fn(&mut Sim) + Send + Sync + 'static) -> String {
    check(limit_shrinking(new_test(name, describe), 40), 10).expect("the test fails")
}

fn find_row<'a>(message: &'a str, part: &str) -> Option<&'a str> {
    Some(message.lines().find(|line| line.contains(part)).expect(message))
}

#[test]
fn a_packet_that_a_silent_drop_loses_at_its_sender_has_a_row() {
    use NetworkFault::*;
    let message = report("silent", |sim| {
        sim.without_faults([Partition, Flaky, Slow, Reset, Split]).with_faults([SilentDrop]);
        sim.host("db", echo).without_faults([Fault::Pause]);
        sim.clients("app", 1, async |_| Ok(())).without_faults([Fault::Pause]).step("ask", async |(), _| {
            let mut stream = TcpStream::connect("db:7").await?;
            stream.write_all(b"hello").await?;
            Ok(timeout(SECOND, stream.read_exact(&mut [0; 5])).await?.map(drop)?)
        });
    });
    assert_says(find_row(&message, "lost"), &["╳", "hello"]);
}

#[test]
fn a_short_write_to_a_socket_has_a_row() {
    let message = report("short-send", |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let count = TcpStream::connect("db:7").await.or_unknown()?.write(&[b'a'; 4_000]).await;
            assert_eq!(count.or_unknown()?, 4_000);
            Ok(())
        });
    });
    assert_says(find_row(&message, "writes only"), &["of 4000 bytes to db"]);
}

#[test]
fn a_short_write_to_a_file_has_a_row() {
    let message = report("short-write", |sim| {
        let db = sim.host("db", async || Ok(std::fs::File::create("/log")?));
        db.without_faults([Fault::Pause]).with_faults([Fault::FullDisk]).step("append", async |file, _| {
            let count = std::io::Write::write(file, &[1; 3_000]).or_unknown()?;
            if count == 3_000 { Ok(()) } else { Err("a torn record".into()) }
        });
    });
    assert_says(find_row(&message, "writes only"), &["of 3000 bytes to ∕log"]);
}

#[test]
fn a_datagram_shows_its_header_before_its_text() {
    let message = report("header", |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let socket = UdpSocket::bind("0.0.0.0:0").await?;
            socket.send_to(b"\xfe\x81\0\x01some text, some text", "db:7").await?;
            socket.recv(&mut [0; 100]).await?;
            Err("no luck".into())
        });
    });
    find_row(&message, "0xfe810001 \"some text");
}

#[test]
fn the_last_line_of_a_diagram_counts_operations_on_files() {
    let message = report("many-files", |sim| {
        sim.host("db", async || Ok(())).step("write", async |(), _| {
            for index in 0..100 {
                std::fs::write(format!("/file-{index}"), "text")?;
            }
            Err("no luck".into())
        });
    });
    assert_says(find_row(&message, "not shown"), &[" disk operations"]);
}

#[inline(never)]
fn compact_log(log: &mut Vec<u64>) {
    log.drain(0..=50);
}

#[test]
fn a_panic_in_the_standard_library_names_its_caller() {
    let in_task = report("drain", |sim| {
        let db = sim.host("db", async || Ok(()));
        db.step("work", async |(), _| Ok(tokio::spawn(async { compact_log(&mut vec![1]) }).await?));
    });
    let in_closure = report("drain-blocking", |sim| {
        let db = sim.host("db", async || Ok(()));
        db.step("work", async |(), _| Ok(tokio::task::spawn_blocking(|| compact_log(&mut vec![1])).await?));
    });
    for message in [in_task, in_closure] {
        assert_says(Some(&message), &["db panicked", "range end index 50"]);
        if crate::has_names() {
            assert_says(find_row(&message, "  in      "), &["compact_log"]);
        }
    }
}

#[test]
fn a_report_says_how_to_get_the_commands_that_are_missing() {
    if is_in_own_process() {
        return print_report_with_packets();
    }

    let name = "omissions::a_report_says_how_to_get_the_commands_that_are_missing";
    let output = run_in_own_process(name, &[("PATH", "")]);
    let parts = ["to get this command: cargo install --locked --path /", "the package `wireshark`"];
    assert_says(str::from_utf8(&output.stderr).ok(), &parts);
}

fn print_report_with_packets() {
    report("commands", |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("connect", async |(), _| {
            TcpStream::connect("db:7").await?;
            Err("no luck".into())
        });
    });
}

#[test]
fn a_short_write_and_an_exit_follow_the_calls_before_them() {
    let message = report("late-short-write", |sim| {
        let main = async || {
            let is_torn = std::fs::metadata("log").is_ok_and(|log| log.len() % 1_000 != 0);
            if is_torn { Err("a torn record".into()) } else { Ok(()) }
        };
        sim.host("db", main).with_faults([Fault::FullDisk]).step("append", async |(), _| {
            let mut log = std::fs::File::create("log").unwrap();
            for _ in 0..5 {
                std::io::Write::write_all(&mut log, &[1; 1_000]).unwrap();
            }
            Ok(log.set_len(0)?)
        });
    });

    let diagram = message.split_once("\n\n").unwrap().1;
    let positions = ["creates log", "writes only", "exits"].map(|row| diagram.find(row));
    assert!(positions.is_sorted() && positions[0].is_some(), "{message}");
}

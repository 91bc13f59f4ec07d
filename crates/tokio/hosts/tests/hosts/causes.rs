//! What leads from a failure to its cause: the files of the whole run, logs, connections and shrinking.

use std::io::Write as _;
use std::process::Command;
use std::sync::Arc;

use rumormill_hosts::probes::{digest_runs, limit_shrinking};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown as _, Result, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use crate::emulator::new_own_command;
use crate::store::{Bug, add_store};
use crate::{SECOND, assert_says, check, echo, new_test, skip_without};

/// Returns the path at the end of the row with this label.
fn find_path<'a>(message: &'a str, label: &str) -> &'a str {
    let row = message.lines().find(|line| line.starts_with(&format!("  {label} "))).expect(message);
    row[row.find('/').expect(row)..].trim_end_matches('\'')
}

fn read_file(message: &str, label: &str) -> String {
    std::fs::read_to_string(find_path(message, label)).expect(message)
}

fn find_row<'a>(message: &'a str, part: &str) -> &'a str {
    message.lines().find(|line| line.contains('│') && line.contains(part)).expect(message)
}

fn add_talker(sim: &mut Sim) {
    println!("a line of the test's closure");
    sim.host("db", echo);
    sim.clients("app", 1, async |_| Ok(())).step("talk", async |(), _| {
        let mut stream = TcpStream::connect("db:7").await?;
        stream.write_all(b"\x00ping").await?;
        println!("printed \u{7}{}", 1);
        eprintln!("complained {}", 2);
        log::warn!("the pool is empty");
        for index in 0..100 {
            tracing::debug!(index, "still waiting");
            sleep(SECOND / 1_000).await;
        }
        Err("no luck".into())
    });
}

#[test]
fn the_whole_run_has_each_packet_and_each_line_with_its_host() {
    let message = check(new_test("talker", add_talker).capture_logs(), 1).unwrap();
    find_row(&message, "WARN the pool is empty");
    assert!(!find_path(&message, "events").contains("host-failures"), "{message}");

    let events = read_file(&message, "events");
    let lines = events.lines().filter(|line| line.contains(" app0 ") && line.contains(" log "));
    let log = lines.collect::<Vec<_>>().join("\n");
    assert_says(Some(&log), &["printed \\u{7}1", "complained 2", "DEBUG still waiting index=99"]);
    assert!(events.contains("app0 -> db") && events.contains(r#"ing""#), "{events}");
    assert_says(events.lines().last(), &["FAIL  `talk` on app0", "no luck"]);

    let trace = read_file(&message, "trace");
    assert_says(trace.lines().next(), &[r#""names":["db","app0"]"#]);
    assert_says(trace.lines().last(), &[r#""kind": "result""#, "no luck"]);
}

#[test]
fn runs_print_nothing() {
    let name = "causes::the_whole_run_has_each_packet_and_each_line_with_its_host";
    let folder = format!("{}/quiet", env!("CARGO_TARGET_TMPDIR"));
    std::fs::create_dir_all(&folder).unwrap();
    let mut command = new_own_command();
    // With a larger budget, that test makes a third search.
    command.env_remove("RUMORMILL_THOROUGH");
    let output = command.args([name, "--nocapture"]).current_dir(folder).output().unwrap();

    // Only the test's own thread has called the closure aloud, once for each of its two searches.
    let stdout = String::from_utf8(output.stdout).unwrap();
    assert!(stdout.contains("1 passed") && !stdout.contains("printed"), "{stdout}");
    assert_eq!(stdout.matches("the test's closure").count(), 2, "{stdout}");
    assert!(!String::from_utf8(output.stderr).unwrap().contains("\ncomplained"));
}

#[test]
fn printing_changes_no_digest() {
    let digests = [false, true].map(|prints| {
        let test = Test::new("prints", move |sim| {
            add_store(sim, Bug::None).with_faults([Fault::Kill]);
            sim.host("other", async move || Ok(prints.then(|| std::io::stderr().write_all(b"starts\n"))));
        });
        digest_runs(test, 0..1, 1)
    });
    assert_eq!(digests[0], digests[1]);
}

#[test]
fn a_long_log_is_cut_at_the_limit_of_the_files() {
    let test = new_test("long-log", |sim| {
        sim.host("app", async || Ok(())).eventually(async |()| {
            for _ in 0..2_600 {
                println!("{}", "x".repeat(8_000));
            }
            panic!("enough");
        });
    });
    let message = check(limit_shrinking(test, 0), 1).unwrap().replace("  (only the first 20 MB)", "");
    for label in ["events", "trace"] {
        assert!((19_900_000..=20_000_000).contains(&read_file(&message, label).len()));
    }
    assert_says(read_file(&message, "trace").lines().last(), &["enough"]);
}

/// A port, a request and its response.
const EXCHANGES: [(u16, &[u8], &[u8]); 3] = [
    (80, b"GET /orders HTTP/1.1\r\nHost: db\r\n\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"),
    (6379, b"*2\r\n$3\r\nGET\r\n$5\r\norder\r\n", b"$2\r\nhi\r\n"),
    (1883, b"\x10\x0f\x00\x04MQTT\x04\x02\x00\x3c\x00\x03app", b"\x20\x02\x00\x00"),
];

async fn serve_exchanges() -> Result {
    for (port, request, response) in EXCHANGES {
        let listener = TcpListener::bind(("0.0.0.0", port)).await?;
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                _ = stream.read_exact(&mut vec![0; request.len()]).await;
                _ = stream.write_all(response).await;
            }
        });
    }
    Ok(())
}

#[test]
fn wireshark_decodes_a_capture_with_lost_packets() {
    if skip_without("tshark") {
        return;
    }

    let test = new_test("capture", |sim| {
        sim.without_faults([NetworkFault::Slow, NetworkFault::Reset, NetworkFault::LongOutage]);
        sim.host("db", serve_exchanges).without_faults([Fault::Pause]);
        let clients = sim.clients("app", 1, async |_| Ok(())).without_faults([Fault::Pause]);
        clients.step("ask", async |(), _| {
            let socket = UdpSocket::bind("0.0.0.0:0").await?;
            socket.connect("db:9").await?;
            socket.send(b"anybody?").await?;

            let began = Instant::now();
            for (port, request, response) in EXCHANGES {
                let mut stream = TcpStream::connect(("db", port)).await.or_unknown()?;
                stream.write_all(request).await.or_unknown()?;
                stream.read_exact(&mut vec![0; response.len()]).await.or_unknown()?;
            }
            assert!(began.elapsed() < SECOND / 3, "a packet was sent again");
            Ok(())
        });
    });
    let message = check(limit_shrinking(test, 20), 30).unwrap();

    // The only source of names is the file.
    let mut tshark = Command::new("tshark");
    tshark.args(["-N", "n", "-o", "tcp.check_checksum:TRUE", "-o", "ip.check_checksum:TRUE", "-T", "fields"]);
    for field in ["ip.src_host", "_ws.col.Protocol", "_ws.col.Info", "_ws.expert.message", "frame.comment"] {
        tshark.args(["-e", field]);
    }
    let output = tshark.args(["-r", find_path(&message, "pcap")]).output().unwrap();
    let packets = String::from_utf8(output.stdout).unwrap();
    assert_says(
        Some(&packets),
        &["app0\tHTTP\tGET /orders", "200 OK", "\tRESP\t", "Connect Command", "Connect Ack", "dropped: "],
    );
    for flaw in ["Malformed", "checksum", "unseen", "not captured"] {
        assert!(!packets.contains(flaw), "{flaw}:\n{packets}");
    }
}

#[test]
fn a_diagram_tells_connections_apart() {
    let test = new_test("two-connections", |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let mut streams = [TcpStream::connect("db:7").await?, TcpStream::connect("db:7").await?];
            for (stream, line) in streams.iter_mut().zip(["LOGIN alice\n", "DELETE all\n"]) {
                stream.write_all(line.as_bytes()).await?;
                sleep(SECOND / 10).await;
            }
            panic!("draw it");
        });
    });
    let message = check(test, 1).unwrap();
    assert_says(Some(find_row(&message, "LOGIN")), &["connection 1"]);
    assert_says(Some(find_row(&message, "DELETE")), &["connection 2"]);
    assert!(!message.contains("reads only"), "{message}");
}

#[test]
fn a_diagram_shows_the_short_read_that_is_the_cause() {
    let message =
        check(new_test("short-read", |sim| _ = add_store(sim, Bug::TakesOneReadForAReply)), 1).unwrap();
    assert_says(Some(find_row(&message, "reads only")), &["of 8 bytes from"]);
    assert!(!message.contains("look for a static"), "{message}");
}

#[test]
fn a_diagram_has_whole_writes_and_no_rare_path_that_the_failure_does_not_need() {
    let test = new_test("whole-writes", |sim| {
        sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let mut stream = listener.accept().await?.0;
                tokio::spawn(async move { stream.read_to_end(&mut Vec::new()).await });
            }
        });
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let mut stream = TcpStream::connect("db:7").await?;
            for line in ["LOGIN alice", "SELECT orders", "DELETE all"] {
                stream.write_all(line.as_bytes()).await?;
                sleep(SECOND / 1_000).await;
            }
            sleep(SECOND).await;
            panic!("draw it");
        });
    });
    let message = check(limit_shrinking(test, 0), 1).unwrap();
    let starts =
        ["LOGIN alice", "SELECT orders", "DELETE all"].map(|line| message.find(line).expect(&message));
    assert!(starts.is_sorted(), "{message}");
    for noise in ["rare path", "in parts"] {
        assert!(!message.contains(noise), "{message}");
    }
}

#[test]
fn a_diagram_has_the_rare_path_that_is_the_cause() {
    async fn count(mut stream: TcpStream, counter: Arc<Mutex<u32>>) -> std::io::Result<()> {
        stream.read_u32().await?;
        let old = *counter.lock().await;
        tokio::task::yield_now().await;
        assert_eq!(std::mem::replace(&mut *counter.lock().await, old + 1), old);
        stream.write_all(b"DONE").await
    }

    let test = new_test("needs-slow-tasks", |sim| {
        sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            let counter = Arc::default();
            loop {
                tokio::spawn(count(listener.accept().await?.0, Arc::clone(&counter)));
            }
        });
        sim.clients("app", 2, async |_| Ok(())).step("count", async |(), _| {
            let mut stream = TcpStream::connect("db:7").await.or_unknown()?;
            stream.write_all(b"INCR").await.or_unknown()?;
            stream.read_u32().await.or_unknown().map(drop)
        });
    });
    find_row(&check(test, 20).unwrap(), "takes the rare path `slow tasks`");
}

#[test]
fn a_diagram_drops_the_data_for_a_connection_that_its_host_has_closed() {
    let test = new_test("dead-connection", |sim| {
        sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                drop(listener.accept().await?);
            }
        });
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let mut stream = TcpStream::connect("db:7").await?;
            for _ in 0..2 {
                sleep(SECOND / 10).await;
                stream.write_all(b"LOGIN alice").await?;
            }
            Ok(())
        });
    });
    let message = check(test, 1).unwrap();
    assert_says(Some(find_row(&message, "LOGIN")), &["╳", "the connection is dead at db"]);
}

#[test]
fn a_diagram_has_the_write_that_is_in_flight_at_the_failure() {
    let test = new_test("last-write", |sim| {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let mut stream = TcpStream::connect("db:7").await?;
            for segment in ["UNSUB", "SCRIBE news"] {
                stream.write_all(segment.as_bytes()).await?;
            }
            Err("no luck".into())
        });
    });
    let message = check(test, 1).unwrap();
    assert_says(Some(find_row(&message, "UNSUBSCRIBE")), &["in flight"]);
    assert_eq!(message.matches("UNSUB").count(), 1, "{message}");
}

#[test]
fn a_diagram_has_a_failed_write_and_the_first_bytes_of_binary_data() {
    let test = new_test("failed-write", |sim| {
        sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                _ = listener.accept().await?.0.read_u8().await;
            }
        });
        sim.clients("app", 1, async |_| Ok(())).step("send", async |(), _| {
            let mut stream = TcpStream::connect("db:7").await?;
            for _ in 0..3 {
                _ = stream.write_all(&(0..30).collect::<Vec<u8>>()).await;
                sleep(SECOND / 10).await;
            }
            Err("no luck".into())
        });
    });
    let message = check(test, 1).unwrap();
    find_row(&message, "30 bytes, 0x000102030405060708090a0b0c0d0e0f1011");
    find_row(&message, "fails to write to db");
}

#[test]
fn a_hang_while_a_failure_is_shrunk_reports_and_saves_both() {
    const NAME: &str = "causes::a_hang_while_a_failure_is_shrunk_reports_and_saves_both";
    if std::env::var_os("OWN_PROCESS").is_some() {
        // Only a smaller run has a single step.
        let test = new_test("hang-in-shrinking", |sim| {
            let clients = sim.clients("app", 1, async |_| Ok(0));
            let clients = clients.step("count", async |count, _| {
                *count += 1;
                if *count < 3 { Ok(()) } else { Err("the third step".into()) }
            });
            clients.eventually(async |count| {
                while std::hint::black_box(*count < 3) {}
                Ok(())
            });
        });
        check(limit_shrinking(test, 1_000), 1);
        return;
    }

    let mut command = new_own_command();
    command.args(["--exact", NAME]).envs([("OWN_PROCESS", "1"), ("RUMORMILL_HANDLER_LIMIT", "1s")]);
    let message = String::from_utf8(command.output().unwrap().stderr).unwrap();
    assert_says(
        Some(&message),
        &["→ ok", "handler does not return  ✗", "the third step", "still being shrunk"],
    );
    assert_eq!(std::fs::read_dir("host-failures/hang-in-shrinking").unwrap().count(), 2, "{message}");
}

#[test]
fn even_without_time_to_shrink_a_saved_run_has_no_kill_that_its_hosts_do_not_allow() {
    let test = new_test("idle-faults", |sim| {
        sim.host("bystander", echo).with_faults([Fault::Kill]);
        add_store(sim, Bug::NeverReconnects);
    });
    let message = check(limit_shrinking(test, 0), 30).unwrap();
    let file: serde_json::Value = serde_json::from_str(&read_file(&message, "saved")).unwrap();
    for fault in file["faults"].as_array().unwrap().iter().filter_map(|it| it["fault"].get("kill")) {
        assert!(fault.to_string().contains("n0"), "{fault}");
    }
}

#[test]
fn shrinking_says_that_it_was_cut_short_and_goes_on_in_the_next_start() {
    let test = new_test("cut-short", |sim| _ = add_store(sim, Bug::NeverReconnects));
    let first = check(limit_shrinking(test.clone(), 1), 30).unwrap();
    assert_says(Some(&first), &["shrinking was cut short"]);
    let first_size = read_file(&first, "saved").len();

    // Each start makes so few runs that it would get nowhere if it began anew.
    let mut messages = (0..200).map(|_| check(limit_shrinking(test.clone(), 10), 1).unwrap());
    let last = messages.find(|message| !message.contains("cut short")).unwrap();
    assert!(read_file(&last, "saved").len() < first_size, "{last}");
    assert_eq!(std::fs::read_dir("host-failures/cut-short").unwrap().count(), 1);

    assert_eq!(find_path(&check(test, 1).unwrap(), "file"), find_path(&last, "saved"));
}

//! What cannot be simulated ends a test by its name, even if the code ignores the error.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::rc::Rc;
use std::sync::{LazyLock, Mutex, OnceLock};

use rumormill_hosts::probes::run_calmly;
use rumormill_hosts::{Test, address};
use socket2::{Domain, Socket, Type};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::sync::Notify;

use crate::emulator::new_own_command;
use crate::{SECOND, assert_says, run_on_host};

#[track_caller]
pub(crate) fn assert_refuses(deed: &str, code: fn()) {
    let message = run_on_host(async move || {
        code();
        Ok(())
    });
    assert_says(message.as_deref(), &["REFUSED  app", deed, "refusals::", "cure", "tracer"]);
}

#[test]
fn runtimes_and_processes_are_refused() {
    fn build_runtime() {
        _ = tokio::runtime::Builder::new_current_thread().enable_io().build();
    }

    assert_refuses("second runtime", build_runtime);
    assert_refuses("second runtime", || _ = std::thread::spawn(build_runtime));
    assert_refuses("calls `block_in_place`", || tokio::task::block_in_place(|| {}));
    assert_refuses("starts a process", || _ = Command::new("true").status());
}

#[expect(unsafe_code, reason = "std calls none of these")]
// SAFETY: the signatures are those of the C library.
unsafe extern "C" {
    safe fn _exit(status: i32) -> !;
    safe fn _Exit(status: i32) -> !;
    safe fn quick_exit(status: i32) -> !;
}

#[test]
fn a_host_cannot_end_the_test_program_with_success() {
    const NAME: &str = "refusals::a_host_cannot_end_the_test_program_with_success";
    if std::env::var_os("RUMORMILL_TEST_EXIT").is_some() {
        run_on_host(async || {
            _ = Command::new("true").exec();
            match &*std::env::var("RUMORMILL_TEST_EXIT")? {
                "_exit" => _exit(0),
                "_Exit" => _Exit(0),
                "quick_exit" => quick_exit(0),
                _ => std::process::exit(0),
            }
        });
        return;
    }

    for function in ["exit", "_exit", "_Exit", "quick_exit"] {
        let mut child = new_own_command();
        let output = child.arg(NAME).env("RUMORMILL_TEST_EXIT", function).output().unwrap();
        assert_eq!(output.status.code(), Some(101), "{function}");
        assert_says(str::from_utf8(&output.stderr).ok(), &["REFUSED  app", "`exit(0)`", NAME]);
    }
}

#[test]
fn sockets_from_outside_the_hosts_are_refused() {
    static TCP: LazyLock<std::net::TcpListener> =
        LazyLock::new(|| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    static UDP: LazyLock<std::net::UdpSocket> =
        LazyLock::new(|| std::net::UdpSocket::bind("127.0.0.1:0").unwrap());
    TCP.set_nonblocking(true).unwrap();
    UDP.set_nonblocking(true).unwrap();
    UDP.connect(UDP.local_addr().unwrap()).unwrap();

    assert_refuses("a real socket", || _ = TCP.accept());
    assert_refuses("a real socket", || _ = UDP.send(b"a"));
    assert_refuses("a real socket", || _ = UDP.recv_from(&mut [0]));
}

#[test]
fn closing_a_foreign_socket_is_refused() {
    static SOCKET: Mutex<Option<UdpSocket>> = Mutex::new(None);
    let code = async || {
        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        *SOCKET.lock().unwrap() = Some(socket);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
    assert_says(run_on_host(code).as_deref(), &["REFUSED  app uses a socket of another host"]);
}

#[test]
fn a_blocking_write_is_whole_or_refused() {
    async fn write(length: usize) -> rumormill_hosts::Result {
        let mut stream = TcpStream::connect("echo:7").await?.into_std()?;
        stream.set_nonblocking(false)?;
        for _ in 0..50 {
            assert_eq!(stream.write(&vec![0; length])?, length);
        }
        Ok(())
    }
    assert_eq!(run_on_host(async || write(100).await), None);
    assert_says(run_on_host(async || write(100_000).await).as_deref(), &["REFUSED  app waits in `send`"]);
}

#[test]
fn missing_calls_and_blocking_sockets_are_refused() {
    assert_refuses("a Unix socket", || _ = Socket::new(Domain::UNIX, Type::STREAM, None));
    assert_refuses("another protocol", || _ = Socket::new(Domain::IPV4, Type::SEQPACKET, None));
    assert_refuses("a real socket", || _ = tokio::net::UnixStream::pair());
    assert_refuses("`connect` on a blocking", || _ = std::net::TcpStream::connect("echo:7"));
    assert_refuses("`poll`", || _ = std::net::TcpStream::connect_timeout(&address("echo:7"), SECOND));
    assert_refuses("`accept`", || _ = std::net::TcpListener::bind("127.0.0.1:0").unwrap().accept());
    assert_refuses("`recv`", || _ = std::net::UdpSocket::bind("127.0.0.1:0").unwrap().recv(&mut [0]));
    assert_refuses("multicast", || {
        let loopback = std::net::Ipv4Addr::LOCALHOST;
        _ = std::net::UdpSocket::bind("127.0.0.1:0").unwrap().join_multicast_v4(&loopback, &loopback);
    });
}

#[test]
fn a_socket_in_a_static_is_refused() {
    static SOCKET: OnceLock<UdpSocket> = OnceLock::new();
    let code = async || {
        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        Ok(SOCKET.get_or_init(|| socket).local_addr().map(drop)?)
    };
    assert_eq!(run_on_host(code), None);
    assert_says(run_on_host(code).as_deref(), &["REFUSED", "an earlier start or run", "static"]);
}

#[test]
fn a_channel_between_hosts_is_refused() {
    let message = run_calmly(Test::new("channel", |sim| {
        let sender = Rc::new(Notify::new());
        let receiver = Rc::clone(&sender);
        sim.host("db", async move || {
            receiver.notified().await;
            Ok(())
        });
        sim.clients("app", 1, async move |_| {
            sender.notify_one();
            Ok(())
        });
    }));
    assert_says(message.as_deref(), &["REFUSED  app0 wakes a task of another host"]);
}

#[test]
fn a_loop_that_ignores_the_end_of_a_connection_fails() {
    let message = run_on_host(async || {
        let mut stream = TcpStream::connect("echo:7").await?;
        stream.shutdown().await?;
        loop {
            _ = stream.read_u8().await;
        }
    });
    assert_says(message.as_deref(), &["hosts::refusals::", "a read of 0 bytes"]);
}

//! Corner cases of sockets and clocks. Linux is the oracle: each runs on the real loopback and on a host, and
//! both must observe the same.

use std::fmt::Debug;
use std::io;
use std::net::{Ipv6Addr, Shutdown, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use rumormill_hosts::probes::run_calmly;
use rumormill_hosts::{NetworkFault, Result, Test};
use socket2::SockRef;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};
use tokio::task::{LocalSet, spawn_local};
use tokio::time::{sleep, timeout};

use crate::SECOND;
use crate::sockets::{ANY_PORT, connect_pair};

/// Time after which a call is taken to wait for good. The loopback delivers a packet as it is sent.
const PATIENCE: Duration = Duration::from_millis(100);

/// The outcomes of the calls that a case has made.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Log(Vec<String>);

impl Log {
    pub(crate) fn add(&mut self, result: io::Result<impl Debug>) {
        self.0.push(format!("{:?}", result.map_err(|error| error.kind())));
    }

    async fn wait_for(&mut self, call: impl Future<Output = io::Result<impl Debug>>) {
        match timeout(PATIENCE, call).await {
            Ok(result) => self.add(result),
            Err(_) => self.0.push("waits".to_owned()),
        }
    }

    async fn read(&mut self, stream: &mut TcpStream) {
        self.wait_for(stream.read(&mut [0])).await;
    }

    async fn write(&mut self, stream: &mut TcpStream) {
        self.wait_for(stream.write(b"a")).await;
    }

    /// Adds what epoll has reported of a stream, and whether that has a peer.
    async fn add_state(&mut self, stream: &TcpStream) {
        self.wait_for(stream.ready(Interest::READABLE | Interest::WRITABLE | Interest::ERROR)).await;
        self.add(stream.peer_addr().map(drop));
    }
}

#[track_caller]
pub(crate) fn compare(case: impl AsyncFn(&mut Log) -> Result + Copy + Send + Sync + 'static) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("Linux has epoll");
    let mut real = Log::default();
    runtime.block_on(case(&mut real)).expect("it works on Linux");

    let simulated = Arc::new(Mutex::new(Log::default()));
    let of_test = Arc::clone(&simulated);
    let problem = run_calmly(Test::new("linux", move |sim| {
        let simulated = Arc::clone(&of_test);
        let main = async move || {
            let mut log = Log::default();
            case(&mut log).await?;
            *simulated.lock().expect("no thread has panicked") = log;
            Ok(())
        };
        sim.without_faults([NetworkFault::Split]).host("app", main).eventually(async |()| Ok(()));
    }));
    assert_eq!(problem, None);
    assert_eq!(*simulated.lock().expect("no thread has panicked"), real);
}

/// Lets the packets so far arrive.
async fn settle() {
    sleep(Duration::from_millis(20)).await;
}

fn reset(stream: TcpStream) -> io::Result<()> {
    SockRef::from(&stream).set_linger(Some(Duration::ZERO))
}

#[test]
fn a_full_backlog_ignores_connections_until_one_is_accepted() {
    compare(async |log| {
        let socket = TcpSocket::new_v4()?;
        socket.bind(ANY_PORT.parse()?)?;
        let listener = socket.listen(1)?;
        let address = listener.local_addr()?;

        let _waiting = [TcpStream::connect(address).await?, TcpStream::connect(address).await?];
        settle().await;
        log.wait_for(async { TcpStream::connect(address).await.map(drop) }).await;
        listener.accept().await?;
        log.wait_for(async { TcpStream::connect(address).await.map(drop) }).await;
        Ok(())
    });
}

#[test]
fn a_reset_before_accept() {
    compare(async |log| {
        let listener = TcpListener::bind(ANY_PORT).await?;
        reset(TcpStream::connect(listener.local_addr()?).await?)?;
        settle().await;

        let (mut server, _) = listener.accept().await?;
        log.add(server.peer_addr().map(drop));
        log.read(&mut server).await;
        Ok(())
    });
}

#[test]
fn data_and_a_close_before_accept() {
    compare(async |log| {
        let listener = TcpListener::bind(ANY_PORT).await?;
        TcpStream::connect(listener.local_addr()?).await?.write_u8(7).await?;
        settle().await;

        let (mut server, _) = listener.accept().await?;
        log.add(server.peer_addr().map(drop));
        log.read(&mut server).await;
        log.read(&mut server).await;
        Ok(())
    });
}

#[test]
fn a_listener_that_closes_before_accept() {
    compare(async |log| {
        let listener = TcpListener::bind(ANY_PORT).await?;
        let mut client = TcpStream::connect(listener.local_addr()?).await?;
        settle().await;
        drop(listener);
        settle().await;
        log.read(&mut client).await;
        Ok(())
    });
}

#[test]
fn the_user_timeout_ends_the_wait_for_a_full_window() {
    compare(async |log| {
        let (mut client, _server) = connect_pair().await?;
        SockRef::from(&client).set_tcp_user_timeout(Some(PATIENCE))?;
        log.add(timeout(20 * SECOND, tokio::io::copy(&mut tokio::io::repeat(0), &mut client)).await?);
        Ok(())
    });
}

#[test]
fn writes_after_the_close_of_the_peer() {
    compare(async |log| {
        let (mut client, _) = connect_pair().await?;
        settle().await;
        log.add_state(&client).await;
        log.write(&mut client).await;

        settle().await;
        log.add_state(&client).await;
        log.read(&mut client).await;
        log.write(&mut client).await;
        log.write(&mut client).await;
        Ok(())
    });
}

#[test]
fn the_pending_error_of_such_a_write() {
    compare(async |log| {
        let (mut client, _) = connect_pair().await?;
        settle().await;
        log.write(&mut client).await;
        settle().await;
        for _ in 0..2 {
            log.add(client.take_error().map(|error| error.map(|error| error.kind())));
        }
        Ok(())
    });
}

#[test]
fn a_close_with_unread_data() {
    compare(async |log| {
        let (mut client, mut server) = connect_pair().await?;
        client.write_all(b"abc").await?;
        server.write_all(b"z").await?;
        settle().await;
        drop(server);
        settle().await;

        log.add_state(&client).await;
        for _ in 0..3 {
            log.read(&mut client).await;
        }
        log.write(&mut client).await;
        Ok(())
    });
}

#[test]
fn a_long_reply_and_a_close_with_unread_data() {
    compare(async |log| {
        let (mut client, mut server) = connect_pair().await?;
        client.write_u8(1).await?;
        settle().await;
        server.write_all(&[1; 10_000]).await?;
        drop(server);
        settle().await;

        let mut reply = Vec::new();
        log.wait_for(client.read_to_end(&mut reply)).await;
        log.add(Ok(reply.len()));
        Ok(())
    });
}

#[test]
fn writes_before_reads_after_a_reset() {
    compare(async |log| {
        let (mut client, mut server) = connect_pair().await?;
        server.write_all(b"z").await?;
        settle().await;
        reset(server)?;
        settle().await;

        log.write(&mut client).await;
        log.write(&mut client).await;
        log.read(&mut client).await;
        log.read(&mut client).await;
        Ok(())
    });
}

#[test]
fn repeated_shutdowns() {
    compare(async |log| {
        let (client, server) = connect_pair().await?;
        for _ in 0..2 {
            log.add(SockRef::from(&client).shutdown(Shutdown::Write));
            settle().await;
        }
        log.add_state(&client).await;
        log.add_state(&server).await;

        drop(server);
        settle().await;
        log.add_state(&client).await;
        log.add(SockRef::from(&client).shutdown(Shutdown::Write));
        Ok(())
    });
}

#[test]
fn a_shutdown_after_a_reset() {
    compare(async |log| {
        let (mut client, server) = connect_pair().await?;
        reset(server)?;
        settle().await;

        log.add(SockRef::from(&client).shutdown(Shutdown::Both));
        log.wait_for(client.shutdown()).await;
        log.add(client.set_nodelay(true));
        Ok(())
    });
}

#[test]
fn a_shutdown_of_reading() {
    compare(async |log| {
        let (mut client, mut server) = connect_pair().await?;
        SockRef::from(&client).shutdown(Shutdown::Read)?;
        log.read(&mut client).await;

        server.write_u8(1).await?;
        settle().await;
        log.read(&mut client).await;
        log.write(&mut server).await;
        Ok(())
    });
}

#[test]
fn a_shutdown_and_then_a_close() {
    compare(async |log| {
        let (mut client, mut server) = connect_pair().await?;
        client.shutdown().await?;
        settle().await;
        drop(client);

        for _ in 0..2 {
            settle().await;
            log.write(&mut server).await;
        }
        log.read(&mut server).await;
        Ok(())
    });
}

#[test]
fn a_listener_takes_its_port_on_only_one_address() {
    compare(async |log| {
        let listener = TcpListener::bind(ANY_PORT).await?;
        let port = listener.local_addr()?.port();
        for ip in ["127.0.0.1", "127.0.0.2"] {
            log.add(TcpListener::bind((ip, port)).await.map(drop));
        }
        Ok(())
    });
}

#[test]
fn the_values_of_options() {
    compare(async |log| {
        let (client, _server) = connect_pair().await?;
        let socket = SockRef::from(&client);
        socket.set_recv_buffer_size(10_000)?;
        log.add(socket.recv_buffer_size());
        log.add(socket.linger());
        log.add(socket.keepalive());

        for ttl in [9, 0, 256] {
            log.add(client.set_ttl(ttl));
            log.add(client.ttl());
        }
        Ok(())
    });
}

#[test]
fn a_connection_has_the_options_of_its_listener() {
    compare(async |log| {
        let listener = TcpListener::bind(ANY_PORT).await?;
        SockRef::from(&listener).set_keepalive(true)?;
        SockRef::from(&listener).set_tcp_nodelay(true)?;

        let _client = TcpStream::connect(listener.local_addr()?).await?;
        let (server, _) = listener.accept().await?;
        log.add(server.nodelay());
        log.add(SockRef::from(&server).keepalive());
        Ok(())
    });
}

#[test]
fn peeks_while_more_arrives() {
    compare(async |log| {
        let (mut client, mut server) = connect_pair().await?;
        server.write_all(b"ab").await?;
        settle().await;
        log.wait_for(client.peek(&mut [0; 9])).await;

        server.write_all(b"c").await?;
        server.shutdown().await?;
        settle().await;
        log.wait_for(client.peek(&mut [0; 9])).await;
        client.read_exact(&mut [0; 3]).await?;
        log.wait_for(client.peek(&mut [0; 9])).await;
        Ok(())
    });
}

#[test]
fn calls_that_do_not_wait() {
    compare(async |log| {
        let (client, _server) = connect_pair().await?;
        client.writable().await?;
        log.add(client.try_read(&mut [0]));
        log.add(client.try_write(b""));
        log.add(client.try_write(b"abc"));
        Ok(())
    });
}

#[test]
fn only_a_connected_socket_hears_of_a_closed_port() {
    compare(async |log| {
        // The port stays taken, so that no other program can get the datagrams.
        let deaf = UdpSocket::bind(ANY_PORT).await?;
        let closed = deaf.local_addr()?;
        deaf.connect(closed).await?;

        let socket = UdpSocket::bind(ANY_PORT).await?;
        log.wait_for(socket.send_to(b"a", closed)).await;
        log.wait_for(socket.recv(&mut [0])).await;

        socket.connect(closed).await?;
        for _ in 0..3 {
            log.wait_for(socket.send(b"a")).await;
            settle().await;
        }
        log.wait_for(socket.recv(&mut [0])).await;
        log.wait_for(socket.recv(&mut [0])).await;
        Ok(())
    });
}

#[test]
fn the_lengths_and_targets_of_datagrams() {
    compare(async |log| {
        let [sender, receiver] = [UdpSocket::bind(ANY_PORT).await?, UdpSocket::bind(ANY_PORT).await?];
        let target = receiver.local_addr()?;
        log.wait_for(sender.send(b"a")).await;
        log.add(sender.peer_addr());
        log.wait_for(sender.send_to(b"a", SocketAddr::from((Ipv6Addr::LOCALHOST, target.port())))).await;

        for length in [0, 5, 65_507, 65_508] {
            log.wait_for(sender.send_to(&vec![0; length], target)).await;
            log.wait_for(receiver.recv(&mut [0; 3])).await;
        }
        Ok(())
    });
}

#[test]
fn a_socket_that_connects_keeps_the_datagrams_so_far() {
    compare(async |log| {
        let [sender, receiver] = [UdpSocket::bind(ANY_PORT).await?, UdpSocket::bind(ANY_PORT).await?];
        let target = receiver.local_addr()?;
        sender.send_to(b"1", target).await?;
        settle().await;

        receiver.connect(target).await?;
        sender.send_to(b"22", target).await?;
        for _ in 0..2 {
            log.wait_for(receiver.recv(&mut [0; 9])).await;
        }
        Ok(())
    });
}

#[test]
fn a_local_set_has_sockets() {
    async fn exchange() -> Result<u8> {
        let (mut client, mut server) = connect_pair().await?;
        client.write_u8(3).await?;
        Ok(server.read_u8().await?)
    }

    compare(async |log| {
        let byte = LocalSet::new().run_until(async { spawn_local(exchange()).await }).await??;
        log.add(Ok(byte));
        Ok(())
    });
}

#[test]
#[expect(unsafe_code, reason = "std calls none of these")]
fn the_clocks_of_c_agree_with_that_of_std() {
    // SAFETY: the signature is that of the C library.
    unsafe extern "C" {
        fn timespec_get(time: *mut libc::timespec, base: i32) -> i32;
    }

    compare(async |log| {
        let before = UNIX_EPOCH.elapsed()?.as_secs() as i64;
        let mut coarse = libc::timeval { tv_sec: 0, tv_usec: 0 };
        let mut fine = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: each pointer is null or a place for the result.
        let seconds = unsafe {
            libc::gettimeofday(&raw mut coarse, std::ptr::null_mut());
            timespec_get(&raw mut fine, 1);
            libc::time(std::ptr::null_mut())
        };

        // `time` may lag by a tick.
        let range = before - 1..=UNIX_EPOCH.elapsed()?.as_secs() as i64;
        log.add(Ok([seconds, coarse.tv_sec, fine.tv_sec].map(|seconds| range.contains(&seconds))));
        Ok(())
    });
}

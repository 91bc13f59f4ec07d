//! The calls on sockets. Those within one host run on the real loopback, too, and must behave alike.

use std::io::{ErrorKind, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::os::fd::{AsRawFd as _, OwnedFd};

use rumormill_hosts::{Fault, OrUnknown as _, Result, Sim, address};
use socket2::{MsgHdr, SockRef, TcpKeepalive, Type};
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket, lookup_host};

use crate::emulator::skip_under_emulator;
use crate::sabotage::{assert_finds, assert_passes};
use crate::{SECOND, echo, run_on_host};

pub(crate) const ANY_PORT: &str = "127.0.0.1:0";

#[track_caller]
fn assert_like_linux(code: impl AsyncFn() -> Result + Copy + Send + Sync + 'static) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("Linux has epoll");
    runtime.block_on(code()).expect("it works on Linux");
    assert_eq!(run_on_host(code), None);
}

pub(crate) async fn connect_pair() -> Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind(ANY_PORT).await?;
    let client = TcpStream::connect(listener.local_addr()?).await?;
    let (server, peer) = listener.accept().await?;
    assert_eq!([peer, server.local_addr()?], [client.local_addr()?, client.peer_addr()?]);
    Ok((client, server))
}

#[test]
fn another_thread_keeps_real_sockets_while_a_host_runs() {
    static BARRIER: std::sync::Barrier = std::sync::Barrier::new(2);
    fn is_real() -> bool {
        let socket = std::net::UdpSocket::bind(ANY_PORT).unwrap();
        std::fs::exists(format!("/proc/self/fd/{}", socket.as_raw_fd())).unwrap()
    }

    let other = std::thread::spawn(|| (BARRIER.wait(), is_real(), BARRIER.wait()).1);
    let code = async || {
        BARRIER.wait();
        BARRIER.wait();
        assert!(!is_real());
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
    assert!(other.join().unwrap());
}

#[test]
fn a_half_closed_connection_still_carries_data() {
    assert_like_linux(async || {
        let (mut client, mut server) = connect_pair().await?;
        client.write_all(b"abc").await?;
        client.shutdown().await?;
        assert_eq!(client.write_u8(1).await.unwrap_err().kind(), ErrorKind::BrokenPipe);

        let mut first = [0];
        let mut all = String::new();
        server.peek(&mut first).await?;
        server.read_to_string(&mut all).await?;
        assert_eq!((&first, &*all), (b"a", "abc"));

        server.write_u8(7).await?;
        drop(server);
        assert_eq!((client.read_u8().await?, client.read(&mut first).await?), (7, 0));
        Ok(())
    });
}

#[test]
fn an_empty_buffer_does_not_make_an_idle_connection_readable() {
    assert_like_linux(async || {
        let (client, _server) = connect_pair().await?;
        let socket = SockRef::from(&client);
        assert_eq!(socket.recv(&mut []).unwrap_err().kind(), ErrorKind::WouldBlock);

        let mut file = std::fs::File::from(OwnedFd::from(client.into_std()?));
        assert_eq!(std::io::Read::read(&mut file, &mut [])?, 0);
        Ok(())
    });
}

/// Linux allows this only with `tcp_timestamps`, so it does not run on the real loopback.
#[test]
fn a_bound_socket_connects_again_during_time_wait() {
    let code = async || {
        for _ in 0..2 {
            let socket = TcpSocket::new_v4()?;
            socket.set_reuseaddr(true)?;
            socket.bind("0.0.0.0:5000".parse()?)?;

            let mut stream = socket.connect(address("echo:7")).await?;
            stream.shutdown().await?;
            assert_eq!(stream.read(&mut [0]).await?, 0);
            tokio::time::sleep(SECOND).await;
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn options_that_linux_rejects_are_rejected() {
    if skip_under_emulator("the emulator cannot read SO_COOKIE of a real socket") {
        return;
    }

    assert_like_linux(async || {
        let (client, server) = connect_pair().await?;
        let socket = SockRef::from(&client);
        assert!(socket.set_tcp_keepalive(&TcpKeepalive::new().with_retries(128)).is_err());
        assert!(socket.set_tcp_user_timeout(Some(std::time::Duration::MAX)).is_err());
        assert_ne!(socket.cookie()?, SockRef::from(&server).cookie()?);
        Ok(())
    });

    // Not every machine has IPv6.
    let code = async || {
        let socket = TcpSocket::new_v6()?;
        socket.bind("[::]:0".parse()?)?;
        assert!(SockRef::from(&socket).set_only_v6(true).is_err());
        assert_eq!(socket.connect(address("echo:7")).await.unwrap_err().kind(), ErrorKind::InvalidInput);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_reset_is_reported_once() {
    assert_like_linux(async || {
        let (mut client, server) = connect_pair().await?;
        SockRef::from(&server).set_linger(Some(std::time::Duration::ZERO))?;
        drop(server);

        assert_eq!(client.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
        assert_eq!(client.read(&mut [0]).await?, 0);
        assert_eq!(client.write_u8(1).await.unwrap_err().kind(), ErrorKind::BrokenPipe);
        assert_eq!(client.peer_addr().unwrap_err().kind(), ErrorKind::NotConnected);
        Ok(())
    });
}

#[test]
fn a_port_refuses_until_it_listens_and_is_shared_only_by_option() {
    assert_like_linux(async || {
        let [first, second] = [TcpSocket::new_v4()?, TcpSocket::new_v4()?];
        first.set_reuseport(true)?;
        first.bind(ANY_PORT.parse()?)?;
        let local = first.local_addr()?;
        assert_eq!(TcpStream::connect(local).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);

        let first = first.listen(8)?;
        assert_eq!(second.bind(local).unwrap_err().kind(), ErrorKind::AddrInUse);
        second.set_reuseport(true)?;
        second.bind(local)?;
        let second = second.listen(8)?;
        drop(first);

        let _client = TcpStream::connect(local).await?;
        Ok(second.accept().await.map(drop)?)
    });
}

#[test]
fn sockets_of_std_and_their_copies_become_those_of_tokio() {
    assert_like_linux(async || {
        let listener = std::net::TcpListener::bind(ANY_PORT)?;
        listener.set_nonblocking(true)?;
        let original = TcpStream::connect(listener.local_addr()?).await?.into_std()?;
        let mut copy = TcpStream::from_std(original.try_clone()?)?;
        original.set_nodelay(true)?;
        drop(original);

        let (mut server, _) = TcpListener::from_std(listener)?.accept().await?;
        server.write_u8(5).await?;
        assert_eq!((copy.read_u8().await?, copy.nodelay()?, server.nodelay()?), (5, true, false));
        assert_eq!((SockRef::from(&copy).r#type()?, SockRef::from(&copy).linger()?), (Type::STREAM, None));
        Ok(())
    });
}

#[test]
fn vectored_calls_keep_the_order_of_bytes() {
    assert_like_linux(async || {
        let (mut client, server) = connect_pair().await?;
        let mut parts = &mut [IoSlice::new(b"ab"), IoSlice::new(b""), IoSlice::new(b"cde")][..];
        while !parts.is_empty() {
            let length = client.write_vectored(parts).await?;
            IoSlice::advance_slices(&mut parts, length);
        }

        let mut buffer = [0; 5];
        let (head, tail) = buffer.split_at_mut(3);
        let mut parts = &mut [IoSliceMut::new(head), IoSliceMut::new(tail)][..];
        while !parts.is_empty() {
            server.readable().await?;
            let length = server.try_read_vectored(parts).unwrap_or(0);
            IoSliceMut::advance_slices(&mut parts, length);
        }
        assert_eq!(&buffer, b"abcde");
        Ok(())
    });
}

#[test]
fn datagrams_keep_their_bounds_and_a_closed_port_is_reported() {
    assert_like_linux(async || {
        let [sender, receiver] = [UdpSocket::bind(ANY_PORT).await?, UdpSocket::bind(ANY_PORT).await?];
        sender.connect(receiver.local_addr()?).await?;
        sender.send(b"long").await?;
        sender.send(b"").await?;
        assert_eq!(sender.send(&[0; 70_000]).await.unwrap_err().raw_os_error(), Some(libc::EMSGSIZE));

        assert_eq!(receiver.peek_sender().await?, sender.local_addr()?);
        assert_eq!([receiver.recv(&mut [0; 2]).await?, receiver.recv(&mut [0; 2]).await?], [2, 0]);

        // The port stays taken, but no longer for this sender.
        receiver.connect(receiver.local_addr()?).await?;
        sender.send(b"lost").await?;
        assert_eq!(sender.recv(&mut [0]).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        Ok(())
    });
}

#[test]
#[expect(unsafe_code, reason = "no safe library of the gate makes these calls")]
fn batches_of_datagrams_have_lengths_flags_and_ancillary_data() {
    assert_like_linux(async || {
        let socket = UdpSocket::bind(ANY_PORT).await?;
        socket.connect(socket.local_addr()?).await?;
        let fd = socket.as_raw_fd();
        let mut data = [1_u8; 4];
        let mut control = [0_u32; 16];
        let mut part = libc::iovec { iov_base: data.as_mut_ptr().cast(), iov_len: 4 };
        let mut short_part = libc::iovec { iov_len: 3, ..part };

        // SAFETY: all buffers have the given lengths, and outlive the calls.
        let (count, [first, second, _]) = unsafe {
            libc::setsockopt(fd, libc::SOL_IP, libc::IP_PKTINFO, [1_i32].as_ptr().cast(), 4);
            let mut message: libc::mmsghdr = std::mem::zeroed();
            message.msg_hdr.msg_iov = &raw mut part;
            message.msg_hdr.msg_iovlen = 1;
            let mut messages = [message; 3];
            assert_eq!(libc::sendmmsg(fd, messages.as_mut_ptr(), 2, 0), 2);

            socket.ready(Interest::READABLE).await?;
            SockRef::from(&socket).set_nonblocking(false)?;
            messages[0].msg_hdr.msg_control = control.as_mut_ptr().cast();
            messages[0].msg_hdr.msg_controllen = size_of_val(&control);
            messages[1].msg_hdr.msg_iov = &raw mut short_part;
            (libc::recvmmsg(fd, messages.as_mut_ptr(), 2, 0, std::ptr::null_mut()), messages)
        };

        let loopback = u32::from_ne_bytes([127, 0, 0, 1]);
        assert_eq!(
            (count, first.msg_len, first.msg_hdr.msg_flags, first.msg_hdr.msg_controllen),
            (2, 4, 0, 32)
        );
        assert_eq!(control[..7], [28, 0, 0, libc::IP_PKTINFO as u32, 1, loopback, loopback]);
        assert_eq!((second.msg_len, second.msg_hdr.msg_flags), (3, libc::MSG_TRUNC | libc::MSG_CTRUNC));
        Ok(())
    });
}

#[test]
fn ancillary_data_may_be_unaligned() {
    assert_like_linux(async || {
        let socket = UdpSocket::bind(ANY_PORT).await?;
        socket.connect(socket.local_addr()?).await?;
        let mut buffer = vec![0];
        buffer.extend([20, 0, libc::SOL_IP, libc::IP_TTL, 1, 0].map(i32::to_ne_bytes).concat());
        SockRef::from(&socket).sendmsg(&MsgHdr::new().with_control(&buffer[1..]), 0)?;
        Ok(())
    });
}

#[test]
#[expect(unsafe_code, reason = "no safe library of the gate makes these calls")]
fn wrong_arguments_get_the_errors_of_linux() {
    assert_like_linux(async || {
        let socket = UdpSocket::bind(ANY_PORT).await?;
        // SAFETY: the socket outlives the result.
        let error = unsafe { AsyncFd::register(socket.as_raw_fd()) }.unwrap_err();
        assert_eq!(std::io::Error::from(error).kind(), ErrorKind::AlreadyExists);

        // SAFETY: nothing owns this descriptor, zeros are valid hints, and the service may be null.
        unsafe {
            assert_eq!(libc::close(i32::MAX), -1);

            let hints = libc::addrinfo { ai_flags: libc::AI_NUMERICHOST, ..std::mem::zeroed() };
            let result =
                libc::getaddrinfo(c"localhost".as_ptr(), std::ptr::null(), &hints, &mut std::ptr::null_mut());
            assert_eq!(result, libc::EAI_NONAME);
        }
        Ok(())
    });
}

#[test]
fn hosts_have_names_and_both_versions_of_ip() {
    let code = async || {
        assert_eq!(lookup_host("Echo.:7").await?.collect::<Vec<_>>(), [address("echo:7")]);
        assert_eq!(TcpStream::connect("echo:8").await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        assert_eq!(TcpListener::bind("echo:8").await.unwrap_err().kind(), ErrorKind::AddrNotAvailable);

        let socket = UdpSocket::bind("[::]:0").await?;
        socket.send_to(b"ab", "echo:7").await?;
        let (2, SocketAddr::V6(from)) = socket.recv_from(&mut [0; 9]).await? else {
            panic!("no mapped address")
        };
        assert_eq!(from.ip().to_canonical(), address("echo:7").ip());

        let listener = TcpListener::bind("[::]:80").await?;
        for target in ["localhost:80", "[::1]:80", "app:80"] {
            let _client = TcpStream::connect(target).await?;
            assert_eq!(listener.accept().await?.1.ip().to_canonical(), address(target).ip());
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn more_data_than_a_window_arrives_unchanged() {
    let code = async || {
        let sent = (0..251).collect::<Vec<u8>>().repeat(1_200);
        let mut back = vec![0; sent.len()];
        let (mut reader, mut writer) = TcpStream::connect("echo:7").await?.into_split();
        tokio::try_join!(writer.write_all(&sent), reader.read_exact(&mut back))?;
        assert!(back == sent);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

/// Adds a client of the host `echo` that does not expect its datagrams to be refused.
fn add_udp_client(sim: &mut Sim) {
    sim.clients("app", 1, async |_| Ok(())).timeout(SECOND / 4).step("ask", async |(), _| {
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        socket.connect(address("echo:7")).await?;
        socket.send(&[1]).await?;
        Ok(socket.recv(&mut [0]).await.map(drop)?)
    });
}

#[test]
fn a_host_refuses_datagrams_only_without_a_process() {
    assert_finds("udp-killed", &["Connection refused"], |sim| {
        sim.host("echo", echo).with_faults([Fault::Kill]);
        add_udp_client(sim);
    });
    assert_finds("udp-ended", &["Connection refused"], |sim| {
        sim.host::<()>("echo", async || Err("it does not start".into())).restart();
        add_udp_client(sim);
    });
    assert_passes("udp-paused", |sim| {
        sim.host("echo", echo);
        add_udp_client(sim);
    });
}

#[test]
fn a_connection_that_is_reset_before_its_host_sees_it_is_accepted() {
    assert_finds("reset-early", &["`main` on db", "not connected"], |sim| {
        sim.host::<()>("db", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                listener.accept().await?.0.peer_addr()?;
            }
        });
        sim.clients("app", 1, async |_| Ok(()))
            .timeout(SECOND)
            .step("connect", async |(), _| TcpStream::connect(address("db:7")).await.map(drop).or_unknown());
    });
}

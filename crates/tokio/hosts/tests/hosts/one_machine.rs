//! Clusters that are configured for one machine: by variables, and by ports of localhost.

use std::cell::Cell;
use std::env::var;
use std::net::SocketAddr;

use rumormill_hosts::probes::run_calmly;
use rumormill_hosts::{Error, OrUnknown as _, Result, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

use crate::sabotage::{assert_finds, assert_passes};
use crate::{SECOND, assert_says, check, new_test};

/// Answers each connection with the variable ID.
async fn serve(_: usize) -> Result {
    let listener = TcpListener::bind(var("ADDRESS")?).await?;
    loop {
        _ = listener.accept().await?.0.write_u8(var("ID")?.parse()?).await;
    }
}

fn add_cluster(
    sim: &mut Sim,
    localhost: &'static str,
    has_ports: bool,
    to_error: fn(std::io::Error) -> Error,
) {
    let nodes = sim.hosts("node", 2, serve).variable("ID", |index| index + 1);
    let nodes = nodes.variable("ADDRESS", |index| format!("{localhost}:{}", 7_000 + index));
    if has_ports {
        nodes.local_port(|index| 7_000 + index);
    }

    sim.clients("app", 1, async |_| Ok(())).timeout(SECOND).step("ask", async move |(), step| {
        let index = step.random_below(2);
        let mut stream =
            TcpStream::connect(format!("{localhost}:{}", 7_000 + index)).await.map_err(to_error)?;
        assert!(stream.peer_addr().ok().is_none_or(|peer| peer.ip().is_loopback()));
        assert_eq!(u64::from(stream.read_u8().await.map_err(to_error)?), index + 1);
        Ok(())
    });
}

fn to_unknown(error: std::io::Error) -> Error {
    Err::<(), _>(error).or_unknown().expect_err("it is an error")
}

#[test]
fn a_port_of_localhost_leads_to_its_owner() {
    assert_passes("ports", |sim| add_cluster(sim, "127.0.0.1", true, to_unknown));
    for localhost in ["localhost", "[::1]", "0.0.0.0"] {
        let test = Test::new("ports", move |sim| add_cluster(sim, localhost, true, to_unknown));
        assert_eq!(run_calmly(test), None, "{localhost}");
    }
}

#[test]
fn faults_reach_the_connections_to_such_a_port() {
    assert_finds("ports-with-faults", &["`ask` on app0 failed"], |sim| {
        add_cluster(sim, "127.0.0.1", true, Error::from)
    });
}

#[test]
fn a_failure_at_a_port_without_an_owner_names_the_remedy() {
    let message = run_calmly(Test::new("no-ports", |sim| add_cluster(sim, "127.0.0.1", false, to_unknown)));
    assert_says(message.as_deref(), &["of its own localhost", "`local_port`"]);
}

#[test]
fn datagrams_come_from_the_port_of_their_sender() {
    let to_address = |index: usize| SocketAddr::from(([127, 0, 0, 1], 7_000 + index as u16));
    let test = Test::new("datagrams", move |sim| {
        let main = async move |index| {
            let socket = UdpSocket::bind(to_address(index)).await?;
            tokio::time::sleep(SECOND / 100).await;
            socket.send_to(b"a", to_address(1 - index)).await?;
            assert_eq!(socket.recv_from(&mut [0]).await?.1, to_address(1 - index));

            let (_, client) = socket.recv_from(&mut [0]).await?;
            Ok(socket.send_to(b"b", client).await?)
        };
        sim.hosts("node", 2, main).local_port(|index| 7_000 + index).eventually(async |_| Ok(()));

        let client = sim.clients("app", 2, async move |index| {
            let socket = UdpSocket::bind("127.0.0.1:0").await?;
            if index == 0 {
                socket.connect(to_address(index)).await?;
            }
            socket.send_to(b"a", to_address(index)).await?;
            assert_eq!(socket.recv_from(&mut [0]).await?.1, to_address(index));
            Ok(())
        });
        client.eventually(async |()| Ok(()));
    });
    assert_eq!(run_calmly(test), None);
}

#[test]
#[should_panic(expected = "`node0` and `node1` both have the local port 7000")]
fn a_port_has_one_owner() {
    run_calmly(Test::new("one-port", |sim| _ = sim.hosts("node", 2, serve).local_port(|_| 7_000)));
}

#[test]
#[expect(unsafe_code, reason = "it changes variables")]
fn a_host_changes_only_its_own_variables() {
    let test = Test::new("variables", |sim| {
        let main = async |index: usize| {
            assert!(var("OWN_NUMBER").is_err() && var("PATH").is_ok());
            // SAFETY: on a host, these leave the real variables alone.
            unsafe {
                std::env::set_var("OWN_NUMBER", index.to_string());
                std::env::remove_var("PATH");
            }
            Ok(index.to_string())
        };
        sim.hosts("node", 2, main).eventually(async |index| {
            assert!(var("OWN_NUMBER")? == *index && var("PATH").is_err());
            Ok(())
        });
    });
    assert_eq!(run_calmly(test), None);
    assert!(var("OWN_NUMBER").is_err() && var("PATH").is_ok());
}

#[test]
fn a_failure_without_faults_says_that_hosts_share_thread_locals() {
    thread_local!(static ME: Cell<usize> = const { Cell::new(0) });
    let test = new_test("thread-local", |sim| {
        let main = async |index| {
            ME.set(index);
            Ok(index)
        };
        sim.hosts("node", 2, main).step("ask", async |index, _| {
            assert_eq!(ME.get(), *index);
            Ok(())
        });
    });
    assert_says(check(test, 1).as_deref(), &["thread-local, because all hosts share those"]);
}

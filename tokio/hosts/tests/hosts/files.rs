//! Hosts with simulated files. What they send waits for the disk, and a crash loses unsynced data.

use std::io::{self, Read as _, Write as _};
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown as _, Result, Sim, address};
use rumormill_node::fs::{self, File};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::spawn_blocking;

use crate::sabotage::{assert_finds, assert_passes};
use crate::store::{Bug, add_clients};

#[derive(Clone, Copy, PartialEq)]
enum Sync {
    BeforeReply,
    AfterReply,
    Never,
}

/// Stores a value unless it is 0, and returns the stored one. Only a sync of the folder makes that durable.
fn apply(value: u64) -> io::Result<u64> {
    if value > 0 {
        let mut draft = File::create("draft")?;
        draft.write_all(&value.to_be_bytes())?;
        draft.sync_all()?;
        fs::rename("draft", "value")?;
    }

    let mut bytes = [0; 8];
    if fs::exists("value")? {
        File::open("value")?.read_exact(&mut bytes)?;
    }
    Ok(u64::from_be_bytes(bytes))
}

fn sync_at(sync: Sync, moment: Sync) -> io::Result<()> {
    if sync == moment { File::open(".")?.sync_all() } else { Ok(()) }
}

async fn answer(mut stream: TcpStream, sync: Sync) -> Result {
    loop {
        let value = apply(stream.read_u64().await?)?;
        spawn_blocking(move || sync_at(sync, Sync::BeforeReply)).await??;
        stream.write_u64(value).await?;
        sync_at(sync, Sync::AfterReply)?;
    }
}

fn add_tcp_store(sim: &mut Sim, sync: Sync) {
    let server = sim.host::<()>("db", async move || {
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            tokio::spawn(answer(listener.accept().await?.0, sync));
        }
    });
    server.with_faults([Fault::Kill, Fault::Crash]);
    add_clients(sim, Bug::None);
}

#[test]
fn a_reply_on_a_connection_must_follow_the_sync() {
    assert_finds("unsynced", &["\"k\""], |sim| add_tcp_store(sim, Sync::Never));
    assert_finds("synced-late", &["\"k\""], |sim| add_tcp_store(sim, Sync::AfterReply));
    assert_passes("synced", |sim| add_tcp_store(sim, Sync::BeforeReply));
}

/// Adds a server that counts its requests, and a client that must never see a count twice.
fn add_udp_counter(sim: &mut Sim, sync: Sync) {
    let server = sim.host::<()>("db", async move || {
        let socket = UdpSocket::bind("0.0.0.0:80").await?;
        loop {
            let (_, from) = socket.recv_from(&mut []).await?;
            let count = apply(apply(0)? + 1)?;
            sync_at(sync, Sync::BeforeReply)?;
            socket.send_to(&count.to_be_bytes(), from).await?;
            sync_at(sync, Sync::AfterReply)?;
        }
    });
    server.with_faults([Fault::Crash]);

    let client = sim.clients("app", 1, async |_| Ok([0; 8])).timeout(Duration::from_millis(200));
    client.step("count", async |count, _| {
        let last = *count;
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        socket.send_to(&[], address("db:80")).await?;
        socket.recv(count).await.or_unknown()?;
        assert!(*count > last, "the count repeats");
        Ok(())
    });
}

#[test]
fn a_datagram_must_follow_the_sync() {
    assert_finds("counted-late", &["the count repeats"], |sim| add_udp_counter(sim, Sync::AfterReply));
    assert_passes("counted", |sim| add_udp_counter(sim, Sync::BeforeReply));
}

fn add_local_store(sim: &mut Sim, sync: Sync) {
    sim.host("db", async || Ok(()))
        .with_faults([Fault::Kill, Fault::Crash])
        .step("set", async move |(), step| {
            apply(step.register("k").begin_write())?;
            Ok(sync_at(sync, Sync::BeforeReply)?)
        })
        .step("get", async move |(), step| {
            step.register("k").record_read(Some(apply(0)?).filter(|value| *value > 0));
            Ok(sync_at(sync, Sync::BeforeReply)?)
        });
}

#[test]
fn a_step_ends_only_after_its_own_sync() {
    assert_finds("local-unsynced", &["\"k\""], |sim| add_local_store(sim, Sync::Never));
    assert_passes("local-synced", |sim| add_local_store(sim, Sync::BeforeReply));
}

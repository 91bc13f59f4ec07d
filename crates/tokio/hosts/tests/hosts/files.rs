//! Hosts with simulated files. What they send waits for the disk, and a crash loses unsynced data.

use std::cell::Cell;
use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::time::Duration;

use rumormill_hosts::probes::run_calmly;
use rumormill_hosts::{Fault, OrUnknown as _, Result, Sim, Test, address};
use rumormill_node::fs::{self, File};
use socket2::SockRef;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use crate::SECOND;
use crate::sabotage::{assert_finds, assert_passes};
use crate::store::{Bug, add_clients};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Sync {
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

pub(crate) fn add_tcp_store(sim: &mut Sim, sync: Sync) {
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
pub(crate) fn add_udp_counter(sim: &mut Sim, sync: Sync) {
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

/// Syncs for longer than a retransmission timeout.
fn sync_often() -> io::Result<()> {
    let mut log = File::create("log")?;
    (0..500).try_for_each(|_| log.write_all(b"a").and_then(|()| log.sync_all()))
}

/// Checks that a server's `end` of a stream takes effect between two series of syncs, and that its next
/// connection opens after both. `end` may keep the stream.
#[track_caller]
fn assert_ends_between_syncs(end: fn(TcpStream) -> Option<TcpStream>) {
    let test = Test::new("end", move |sim| {
        sim.host::<()>("db", async move || {
            let (stream, _) = TcpListener::bind("0.0.0.0:80").await?.accept().await?;
            sync_often()?;
            let kept = end(stream);
            sync_often()?;
            drop(kept);
            TcpStream::connect(address("app0:80")).await?;
            std::future::pending().await
        });

        let client = sim.clients("app", 1, async |_| {
            let listener = TcpListener::bind("0.0.0.0:80").await?;
            let began = Instant::now();
            assert_eq!(TcpStream::connect(address("db:80")).await?.read(&mut [0]).await?, 0);
            let ended_after = began.elapsed();
            listener.accept().await?;

            let share = ended_after.div_duration_f64(began.elapsed());
            assert!(ended_after > SECOND / 2 && (0.4..0.6).contains(&share), "{ended_after:?} is {share}");
            Ok(())
        });
        client.eventually(async |()| Ok(()));
    });
    assert_eq!(run_calmly(test), None);
}

#[test]
fn the_end_of_a_stream_waits_only_for_the_syncs_before_it() {
    assert_ends_between_syncs(|_| None);
    assert_ends_between_syncs(|stream| {
        SockRef::from(&stream).shutdown(Shutdown::Write).ok().and(Some(stream))
    });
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

#[test]
fn a_leaked_lock_ends_with_its_process() {
    let test = Test::new("lock", |sim| {
        let has_failed = Cell::new(false);
        let main = async move || {
            let lock = File::create("lock")?;
            lock.try_lock()?;
            std::mem::forget(lock);
            if has_failed.replace(true) { Ok(()) } else { Err("the first start fails".into()) }
        };
        sim.host("db", main).restart().eventually(async |()| Ok(()));
    });
    assert_eq!(run_calmly(test), None);
}

//! Byte streams, with and without faults.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::time::Duration;

use rumormill_core::cluster::{ms, secs};
use rumormill_tokio::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use crate::script::{Nodes, Scripted, begin, run, sleep_ms, three_nodes};

async fn serve_echo(host: Host<Scripted>) {
    let mut listener = host.listen(7).expect("the port is free");
    loop {
        let (mut reader, mut writer) = tokio::io::split(listener.accept().await);
        tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
    }
}

/// Sends random bytes to an echo server. What comes back must be all of them, or a prefix and an error.
async fn echo(host: &Host<Scripted>, to: u32, byte_count: usize) -> Result<(), ErrorKind> {
    let mut rng = host.rng();
    let sent: Vec<u8> = (0..byte_count).map(|_| rng.next_word() as u8).collect();
    let stream = host.connect(NodeId(to), 7).await.map_err(|error| error.kind())?;
    let (mut reader, mut writer) = tokio::io::split(stream);

    let mut received = Vec::new();
    let write = async { writer.write_all(&sent).await.and(writer.shutdown().await) };
    let result = tokio::try_join!(write, reader.read_to_end(&mut received));
    assert!(sent.starts_with(&received) && (result.is_err() || received == sent));
    result.map(drop).map_err(|error| error.kind())
}

const LOSSY: &str = r#"{
    "name": "lossy", "nodes": 2, "protocol": { "scripted": null }, "workload": { "echo": {} }, "operations": [],
    "network": { "latency": { "exponential": { "mean": "10ms" } }, "loss": 0.05, "duplicate": 0.2 }
}"#;

#[test]
fn bytes_arrive_once_and_in_order_despite_loss_duplicates_and_reordering() {
    for seed in 0..5 {
        let mut cluster =
            Nodes::from_scenario(LOSSY).seed(seed).rare_path("split segments", 0.5).once().start();
        for node in 0..2 {
            begin(&mut cluster, node, serve_echo);
        }

        // Both nodes connect at once, to each other and to themselves.
        let code = async |host| tokio::try_join!(echo(&host, 0, 150_000), echo(&host, 1, 150_000));
        for outcome in [begin(&mut cluster, 0, code), begin(&mut cluster, 1, code)] {
            outcome.wait(&mut cluster).unwrap();
        }
    }
}

#[test]
fn a_read_may_end_at_any_byte() {
    let lengths = run(0, async |host| -> io::Result<_> {
        let mut listener = host.listen(7)?;
        let mut lengths = BTreeSet::new();
        for _ in 0..300 {
            host.connect(host.me(), 7).await?.write_all(b"hello").await?;
            lengths.insert(listener.accept().await.read(&mut [0; 10]).await?);
            sleep_ms(1).await;
        }
        Ok(lengths)
    });
    assert_eq!(lengths.unwrap(), (1..=5).collect());
}

#[test]
fn a_writer_waits_for_its_reader_and_fails_when_the_reader_is_dropped() {
    run(0, async |host| {
        let mut listener = host.listen(7).unwrap();
        let mut client = host.connect(host.me(), 7).await.unwrap();
        let mut server = listener.accept().await;
        let mut bytes = vec![0; 64 << 10];
        client.write_all(&bytes).await.unwrap();
        timeout(Duration::from_secs(60), client.write_u8(0)).await.unwrap_err();

        server.read_exact(&mut bytes).await.unwrap();
        client.write_u8(0).await.unwrap();
        drop(server);
        assert_eq!(client.write_all(&bytes).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    });
}

#[test]
fn a_port_has_at_most_one_listener_and_refuses_streams_without_it() {
    run(0, async |host| {
        let listener = host.listen(7).unwrap();
        assert_eq!(host.listen(7).unwrap_err().kind(), ErrorKind::AddrInUse);
        drop(listener);
        for node in 0..2 {
            assert_eq!(echo(&host, node, 1).await, Err(ErrorKind::ConnectionRefused));
        }
    });
}

/// Returns how a transfer ends that meets a fault, and asserts that a new stream works afterwards.
fn interrupt(fault: impl FnOnce(&mut Nodes)) -> Result<(), ErrorKind> {
    let mut cluster = three_nodes().start();
    begin(&mut cluster, 1, serve_echo);
    let transfer = begin(&mut cluster, 0, async |host| echo(&host, 1, 300_000).await);
    cluster.run_for(ms(25));
    fault(&mut cluster);
    let result = transfer.wait(&mut cluster);

    assert_eq!(begin(&mut cluster, 0, async |host| echo(&host, 1, 10).await).wait(&mut cluster), Ok(()));
    result
}

fn restart_server(cluster: &mut Nodes) {
    cluster.crash(1);
    cluster.restart(1);
    begin(cluster, 1, serve_echo);
}

#[test]
fn a_stream_survives_a_short_partition_but_no_long_one_and_no_restart() {
    for (length, expected) in [(secs(1), Ok(())), (secs(3), Err(ErrorKind::TimedOut))] {
        let result = interrupt(|cluster| {
            cluster.isolate(1);
            cluster.run_for(length);
            cluster.reconnect(1);
        });
        assert_eq!(result, expected);
    }
    assert_eq!(interrupt(restart_server), Err(ErrorKind::ConnectionReset));
}

#[test]
fn the_first_stream_after_an_unnoticed_restart_works() {
    let result = interrupt(|cluster| {
        cluster.run_for(secs(1));
        restart_server(cluster);
    });
    assert_eq!(result, Ok(()));
}

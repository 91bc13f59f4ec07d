//! Byte streams, with and without faults.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::time::Duration;

use rumormill::cluster::{ms, secs};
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
        let mut cluster = Nodes::from_scenario(LOSSY)
            .seed(seed)
            .rare_path("split segments", 0.5)
            .rare_path("small buffers", 0.1)
            .once()
            .start();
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
        sleep_ms(1).await;
        drop(server);
        assert_eq!(client.write_all(&bytes).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    });
}

#[test]
fn each_byte_that_is_read_makes_room_for_one_although_reports_of_room_are_lost() {
    let mut cluster = start_with(r#""latency": "5ms", "loss": 0.2"#, 0);
    begin(&mut cluster, 1, async |host| {
        let mut stream = host.listen(7).unwrap().accept().await;
        for _ in 0..20 {
            sleep_ms(3_000).await;
            stream.read_u8().await.unwrap();
        }
        sleep_ms(100_000).await;
    });
    let writer = begin(&mut cluster, 0, async |host| {
        let mut stream = host.connect(NodeId(1), 7).await.unwrap();
        stream.write_all(&vec![0; (64 << 10) + 20]).await.unwrap();
        timeout(Duration::from_secs(10), stream.write_u8(0)).await.is_err()
    });
    assert!(writer.wait(&mut cluster));
}

#[test]
fn with_small_buffers_even_a_short_write_waits() {
    let mut cluster = three_nodes().rare_path("small buffers", 1.0).start();
    begin(&mut cluster, 1, serve_echo);
    let writer = begin(&mut cluster, 0, async |host| {
        let mut stream = host.connect(NodeId(1), 7).await.unwrap();
        timeout(Duration::from_millis(5), stream.write_all(&[0; 100])).await.is_err()
    });
    assert!(writer.wait(&mut cluster));
}

#[test]
fn small_buffers_do_not_block_a_short_write_to_an_unreachable_peer_for_good() {
    let mut cluster = three_nodes().rare_path("small buffers", 1.0).start();
    begin(&mut cluster, 1, serve_echo);
    let writer = begin(&mut cluster, 0, async |host| {
        let mut stream = host.connect(NodeId(1), 7).await?;
        sleep_ms(100).await;
        stream.write_u8(1).await?;
        stream.write_u8(2).await
    });
    cluster.run_for(ms(50));
    cluster.isolate(1);
    writer.wait(&mut cluster).unwrap();
}

fn start_with(network: &str, seed: u64) -> Nodes {
    let scenario = format!(
        r#"{{ "name": "link", "nodes": 2, "protocol": {{ "scripted": null }}, "timeout": "1h", "operations": [],
              "workload": {{ "echo": {{ "time_limit": "1h" }} }}, "network": {{ {network} }} }}"#
    );
    Nodes::from_scenario(&scenario).seed(seed).once().start()
}

#[test]
fn slow_and_shared_links_carry_their_data_at_nearly_their_rate() {
    for (kilobits, stream_count, byte_count) in
        [(10_000, 1, 500_000), (1_000, 8, 60_000), (1_000, 60, 10_000), (64, 1, 100_000)]
    {
        let mut cluster =
            start_with(&format!(r#""latency": "5ms", "bandwidth": {{ "node": "{kilobits}kbit/s" }}"#), 0);
        begin(&mut cluster, 1, async |host| {
            let mut listener = host.listen(7).unwrap();
            loop {
                let mut stream = listener.accept().await;
                tokio::spawn(async move { assert!(stream.read_to_end(&mut Vec::new()).await.is_ok()) });
            }
        });

        let upload = async move |host: Host<Scripted>| {
            let mut stream = host.connect(NodeId(1), 7).await?;
            stream.write_all(&vec![0; byte_count]).await?;
            stream.shutdown().await?;
            stream.read_to_end(&mut Vec::new()).await
        };
        let uploads: Vec<_> = (0..stream_count).map(|_| begin(&mut cluster, 0, upload)).collect();
        for outcome in uploads {
            outcome.wait(&mut cluster).unwrap();
        }

        let least_millis = (8 * stream_count * byte_count / kilobits) as u64;
        let time = cluster.now().since(Time::ZERO);
        assert!(
            (ms(least_millis)..ms(least_millis * 3 / 2)).contains(&time),
            "{stream_count} at {kilobits}: {time}"
        );
    }
}

#[test]
fn a_stream_whose_data_never_passes_the_network_times_out() {
    let mut cluster = start_with(r#""latency": "5ms", "longest": "500B""#, 0);
    begin(&mut cluster, 1, serve_echo);
    let transfer = begin(&mut cluster, 0, async |host| echo(&host, 1, 10_000).await);
    assert_eq!(transfer.wait(&mut cluster), Err(ErrorKind::TimedOut));
}

#[test]
fn an_idle_stream_survives_loss_and_the_nodes_are_quiet_after_its_end() {
    for seed in 0..10 {
        let mut cluster = start_with(r#""latency": "5ms", "loss": 0.1"#, seed);
        begin(&mut cluster, 1, serve_echo);
        let client = begin(&mut cluster, 0, async |host| {
            let mut stream = host.connect(NodeId(1), 7).await?;
            sleep_ms(60_000).await;
            stream.write_u8(1).await?;
            stream.read_u8().await
        });
        assert_eq!(client.wait(&mut cluster).unwrap(), 1);

        cluster.run_for(secs(10));
        assert!(cluster.timers(0).is_empty() && cluster.timers(1).is_empty());
    }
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

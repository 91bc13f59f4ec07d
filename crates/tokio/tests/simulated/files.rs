//! The files of async nodes: syncs in the background and on a thread, and their order with streams.
#![allow(clippy::unwrap_used, reason = "a test may stop at what it did not expect")]

use std::io::Write as _;
use std::path::Path;

use rumormill::cluster::{Cluster, ms};
use rumormill_harness::real_files::FileUse;
use rumormill_node::Members;
use rumormill_node::driver::{Action, Driver};
use rumormill_node::fs::{self, File, Root};
use rumormill_node::node::Effect;
use rumormill_node::solo::Solo;
use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_tokio::LINUX_TIMEOUTS;
use rumormill_tokio::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::script::catch_failure;

/// A node that does what each request names. It greets each stream with "a", saves, and then sends "b".
/// On a second port it saves, closes the stream, and saves again.
struct Store(Host<Store>);

fn write_log() -> File {
    let mut log = File::create("log").unwrap();
    log.write_all(b"record").unwrap();
    log
}

impl AsyncNode for Store {
    const FILES: Files = Files::STRICT;
    const STREAM_TIMEOUT: std::time::Duration = LINUX_TIMEOUTS;
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(1).unwrap();
        tokio::spawn(async move {
            let mut stream = listener.accept().await;
            stream.write_all(b"a").await.unwrap();
            write_log().sync_all().unwrap();
            _ = stream.write_all(b"b").await;
        });

        let mut listener = host.listen(2).unwrap();
        tokio::spawn(async move {
            let stream = listener.accept().await;
            write_log().sync_all().unwrap();
            drop(stream);
            write_log().sync_all().unwrap();
        });
        Store(host)
    }

    async fn on_request(&self, Request::Echo { mut echo }: Request) -> Result<Response, Rejection> {
        match echo.text().trim_matches('"') {
            "background" => write_log().sync_in_background().await.unwrap(),
            "thread" => tokio::task::spawn_blocking(|| write_log().sync_all()).await.unwrap().unwrap(),
            "send" => {
                self.0.send(NodeId(1), ());
                write_log().sync_all().unwrap();
                self.0.send(NodeId(1), ());
            }
            "stream" => {
                let mut stream = self.0.connect(NodeId(0), 1).await.unwrap();
                echo = stream.read_to_end(&mut Vec::new()).await.map_or(-1, |length| length as i64).into();
            }
            "end" => _ = self.0.connect(NodeId(0), 2).await.unwrap().read(&mut [0]).await.unwrap(),
            _ => {}
        }
        Ok(Response::EchoOk { echo })
    }

    async fn on_message(&self, _: NodeId, (): ()) -> Option<()> {
        File::options().append(true).create(true).open("messages").unwrap().write_all(b"m").unwrap();
        None
    }
}

fn to_request(name: &str) -> Request {
    Request::Echo { echo: Value::parse(&format!("{name:?}")).unwrap() }
}

fn start() -> Cluster<Async<Store>> {
    Cluster::new(2).latency(ms(1)).sync_time(ms(900)).start()
}

#[test]
fn only_a_sync_in_the_background_lets_other_tasks_go_on() {
    for (name, is_blocking) in [("background", false), ("thread", true)] {
        let mut cluster = start();
        let syncing = cluster.send(0, to_request(name));
        let other = cluster.send(0, to_request("nothing"));
        cluster.run_for(ms(899));
        assert!(cluster.outcome(&syncing).is_none());
        assert_eq!(cluster.outcome(&other).is_none(), is_blocking);

        cluster.run_for(ms(2));
        assert!(cluster.outcome(&syncing).is_some() && cluster.outcome(&other).is_some());
    }
}

#[test]
fn only_a_message_after_a_sync_waits_for_it() {
    let mut cluster = start();
    cluster.send(0, to_request("send"));
    for messages in ["m", "mm"] {
        cluster.run_for(ms(500));
        assert_eq!(cluster.files(1).run(|| fs::read_to_string("messages")).unwrap(), messages);
    }
}

#[test]
fn the_end_of_a_stream_waits_only_for_the_syncs_before_it() {
    let mut cluster = start();
    let reading = cluster.send(1, to_request("end"));
    cluster.run_for(ms(890));
    assert!(cluster.outcome(&reading).is_none());
    cluster.run_for(ms(30));
    assert!(cluster.outcome(&reading).is_some());
}

#[test]
fn a_kill_during_a_sync_delivers_only_the_bytes_from_before_it() {
    for (killed_at, length) in [(800, 1), (950, 2)] {
        let mut cluster = start();
        let sent = cluster.send(1, to_request("stream"));
        cluster.run_for(ms(killed_at));
        cluster.kill(0);
        cluster.run_for(ms(10));
        assert_eq!(cluster.outcome(&sent), Some(Ok(Response::EchoOk { echo: length.into() })));
    }
}

#[test]
fn a_stream_that_fails_during_a_sync_wakes_its_reader_afterwards() {
    let mut cluster = start();
    let reading = cluster.send(1, to_request("stream"));
    cluster.run_for(ms(10));
    cluster.send(1, to_request("thread"));
    cluster.run_for(ms(10));

    cluster.begin(serde_json::from_str(r#"{ "reset": { "nodes": ["n1"] } }"#).unwrap());
    cluster.run_for(ms(900));
    assert_eq!(cluster.outcome(&reading), Some(Ok(Response::EchoOk { echo: (-1).into() })));
}

#[test]
fn a_failed_sync_restarts_its_node_whether_or_not_a_task_has_seen_the_error() {
    let mut cluster = start();
    let fault = || serde_json::from_str(r#"{ "disk": { "nodes": ["n0"], "fails": true } }"#).unwrap();
    for millis in [100, 1_000] {
        cluster.begin(fault());
        let sent = cluster.send(0, to_request("background"));
        cluster.run_for(ms(millis));
        cluster.end(&fault());
        cluster.call(0, to_request("background")).unwrap();
        assert!(!matches!(cluster.outcome(&sent), Some(Ok(_))));
    }
}

#[test]
fn solo_and_real_nodes_have_the_same_calls() {
    for name in ["background", "thread"] {
        let mut solo = Solo::<Async<Store>>::new((), NodeId(0), 1, 7);
        let mut effects = solo.request(to_request(name));
        effects.extend(solo.elapse(ms(5)).into_iter().flat_map(|(_, effects)| effects));
        assert!(effects.iter().any(|effect| matches!(effect, Effect::Reply(..))));

        let folder = tempfile::tempdir().unwrap();
        let start = || Driver::<Async<Store>>::start((), (), NodeId(0), Members::all(1), 7, Time::ZERO);
        let mut driver = Root::open(folder.path()).unwrap().run(start);
        driver.request(0, to_request(name), Time::ZERO);
        while !matches!(driver.next_action(), Some(Action::Reply(..))) {
            driver.fire_timers(driver.next_timer().unwrap());
        }
        assert_eq!(std::fs::read(folder.path().join("log")).unwrap(), b"record");
    }
}

/// A node that stores each request in a real file if its setting says so, and reads a fixed one anyway.
struct RealStore(bool);

fn to_real_path() -> String {
    format!("{}/real-store", env!("CARGO_TARGET_TMPDIR"))
}

impl AsyncNode for RealStore {
    type Workload = Echo;
    type Config = bool;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        std::fs::read("Cargo.toml").unwrap();
        RealStore(*host.config())
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        if self.0 {
            std::fs::write(to_real_path(), "a").unwrap();
        }
        Ok(Response::EchoOk { echo })
    }
}

#[test]
fn a_node_may_read_real_files_but_keep_no_data_there() {
    let check = |stores: bool| {
        let scenario = format!(
            r#"{{ "name": "real-files", "nodes": 1, "protocol": {{ "store": {stores} }}, "workload": {{ "echo": {{}} }} }}"#
        );
        rumormill::run::assert_seeds_pass::<Async<RealStore>>(&scenario, 0..1);
    };
    check(false);

    // The system may count no writes, and other tests may write to a file that is the output.
    let file_use = FileUse::measure();
    std::fs::write(to_real_path(), std::fs::read("Cargo.toml").unwrap()).unwrap();
    let has_file_as_output = [1, 2].iter().any(|fd| Path::new(&format!("/proc/self/fd/{fd}")).is_file());
    if file_use.is_some_and(|earlier| earlier.has_stored_data()) && !has_file_as_output {
        assert!(catch_failure(|| check(true)).contains("reads and writes real files"));
    }
}

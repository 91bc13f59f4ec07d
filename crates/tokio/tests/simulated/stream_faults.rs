//! What the reader of a stream sees when a fault hits its writer in the middle of a text.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rumormill::cluster::{Cluster, secs};
use rumormill::run::{of, read};
use rumormill::workload::echo::Echo;
use rumormill_tokio::LINUX_TIMEOUTS;
use rumormill_tokio::prelude::*;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::script::sleep_ms;

/// At its first start, it writes "first" and a second later " second".
struct Writer<const IS_LINUX: bool>;

/// It keeps what it has read, and how the stream has ended.
struct Reader<const IS_LINUX: bool>(Rc<RefCell<String>>);

type Pair<const IS_LINUX: bool> = Roles<Async<Writer<IS_LINUX>>, Async<Reader<IS_LINUX>>>;

impl<const IS_LINUX: bool> AsyncNode for Writer<IS_LINUX> {
    const STREAM_TIMEOUT: Duration = if IS_LINUX { LINUX_TIMEOUTS } else { Duration::from_secs(2) };
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = bool;

    async fn start(host: Host<Self>) -> Self {
        if !host.disk(|has_started| std::mem::replace(has_started, true)) {
            tokio::spawn(async move {
                host.sync().await;
                let mut stream = host.connect(NodeId(1), 1).await?;
                stream.write_all(b"first").await?;
                sleep_ms(1_000).await;
                stream.write_all(b" second").await
            });
        }
        Writer
    }
}

impl<const IS_LINUX: bool> AsyncNode for Reader<IS_LINUX> {
    const STREAM_TIMEOUT: Duration = Writer::<IS_LINUX>::STREAM_TIMEOUT;
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(1).expect("the port is free");
        let result = Rc::new(RefCell::new("still waits".to_owned()));
        let reader = Reader(Rc::clone(&result));
        tokio::task::spawn_local(async move {
            let mut bytes = Vec::new();
            let end = listener.accept().await.read_to_end(&mut bytes).await;
            let end = end.map_or_else(|error| error.kind().to_string(), |_| "end".to_owned());
            result.replace(format!("{}: {end}", String::from_utf8_lossy(&bytes)));
        });
        reader
    }
}

impl<const IS_LINUX: bool> AsyncRole for Writer<IS_LINUX> {
    const NAME: &'static str = "writer";
}

impl<const IS_LINUX: bool> AsyncRole for Reader<IS_LINUX> {
    const NAME: &'static str = "reader";
}

fn to_scenario(faults: &[Value]) -> String {
    let scenario = json!({
        "name": "pair", "nodes": 2, "protocol": { "pair": null }, "network": { "latency": "5ms" },
        "workload": { "echo": { "time_limit": "1h" } }, "operations": [], "faults": faults
    });
    scenario.to_string()
}

fn read_after<const IS_LINUX: bool>(faults: &[Value]) -> String {
    let mut cluster = Cluster::<Pair<IS_LINUX>>::from_scenario(&to_scenario(faults)).start();
    cluster.run_for(secs(3_000));
    cluster.node(1).as_role::<Async<Reader<IS_LINUX>>>().expect("n1 reads").0.borrow().clone()
}

fn at(time: &str, length: &str, fault: &Value) -> Value {
    json!({ "at": time, "for": length, "fault": fault })
}

#[test]
fn each_fault_ends_a_stream_as_on_linux_unless_the_node_has_a_timeout() {
    const WHOLE: &str = "first second: end";
    const RESET: &str = "first: connection reset";
    const TIMEOUT: &str = "first: timed out";
    for (fault, with_timeout, on_linux) in [
        (json!({ "kill": ["n0"] }), "first: end", "first: end"),
        (json!({ "crash": ["n0"] }), TIMEOUT, "still waits"),
        (json!({ "pause": ["n0"] }), WHOLE, WHOLE),
        (json!({ "pause": ["n1"] }), WHOLE, WHOLE),
        (json!({ "suspend": ["n1"] }), WHOLE, WHOLE),
        (json!({ "partition": [["n0"], ["n1"]] }), TIMEOUT, WHOLE),
        (json!({ "reset": { "nodes": ["n1"] } }), RESET, RESET),
        (json!({ "reset": { "nodes": ["n0"], "on": "send" } }), RESET, RESET),
        (json!({ "silent_drop": { "nodes": ["n0"] } }), TIMEOUT, "still waits"),
        (json!({ "split": { "nodes": ["n0"] } }), WHOLE, WHOLE),
    ] {
        let faults = [at("500ms", "30s", &fault)];
        assert_eq!(read_after::<false>(&faults), with_timeout, "{fault}");
        assert_eq!(read_after::<true>(&faults), on_linux, "{fault}");
    }
}

#[test]
fn the_end_of_a_killed_writer_is_repeated_across_its_restart_but_not_after_a_crash() {
    let partition = at("400ms", "10s", &json!({ "partition": [["n0"], ["n1"]] }));
    for length in ["1s", "30s"] {
        let kill = at("500ms", length, &json!({ "kill": ["n0"] }));
        let faults = [partition.clone(), kill, at("5s", "1s", &json!({ "crash": ["n0"] }))];
        assert_eq!(read_after::<true>(&faults[..2]), "first: end");
        assert_eq!(read_after::<true>(&faults), "still waits");
    }
}

#[test]
fn a_reset_that_finds_no_stream_has_had_no_effect() {
    let faults = ["500ms", "5s"].map(|time| at(time, "1s", &json!({ "reset": { "nodes": ["n0", "n1"] } })));
    let protocol = of::<Pair<true>>();
    let summary = protocol.run(&read(protocol, "pair", &to_scenario(&faults)).unwrap(), None, None);
    assert_eq!(summary.untouched, [1]);
}

#[test]
fn a_test_takes_async_nodes_with_streams() {
    rumormill::Test::<Pair<false>>::new("async-pair", |sim| {
        // A paused reader has a kernel that still takes the text.
        let pause =
            json!({ "faults": [at("500ms", "5s", &json!({ "pause": ["reader"] }))], "nemesis": null });
        sim.scenario(&pause.to_string()).nodes(2, ()).converges(|node| {
            node.as_role::<Async<Reader<false>>>()
                .is_none_or(|reader| *reader.0.borrow() == "first second: end")
        });
        sim.clients("idle", 1, async |_| Ok(()));
    })
    .seed(1)
    .assert_pass_within(rumormill::test::Budget::Cases(1));
}

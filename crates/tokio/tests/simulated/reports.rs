//! Diagrams and steps of async nodes.

use std::future::pending;

use rumormill::cluster::ms;
use rumormill::node::Node as _;
use rumormill::run::{of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill_engine::sim::step::{Clients, StepFinder};
use rumormill_node::node::adapters::DROPPED_CALL_NOTE;
use rumormill_tokio::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::script::{
    Message, ONE_REQUEST, Scripted, assert_says, begin, report, set_code, sleep_ms, three_nodes,
};

#[test]
fn a_diagram_has_each_reply_with_its_call_and_no_ids() {
    let text = report(async |host| {
        host.call(NodeId(1), Message::Store { number: 7 }).await;
        host.call(NodeId(2), Message::Sleep(30)).await;
        panic!("the end");
    });
    assert_says(&text, &["store number 7", "stored", "sleep 30", "slept millis 30"]);
    assert!(!["content", "{call", "{reply", "timer Synced"].iter().any(|word| text.contains(word)), "{text}");
}

#[test]
fn a_diagram_has_the_text_of_a_stream_and_no_acknowledgements() {
    let text = report(async |host| {
        let mut listener = host.listen(80).unwrap();
        let mut client = host.connect(host.me(), 80).await.unwrap();
        client.write_all(b"GET /ids").await.unwrap();
        listener.accept().await.read_u8().await.unwrap();
        panic!("the end");
    });
    assert_says(&text, &["connect port 80", "GET /ids"]);
    assert!(!text.contains(" ack ") && !text.contains("receiver"), "{text}");
}

#[test]
fn a_diagram_drops_the_data_for_a_stream_that_its_reader_has_closed() {
    let text = report(async |host| {
        let mut listener = host.listen(80).unwrap();
        let mut client = host.connect(host.me(), 80).await.unwrap();
        drop(listener.accept().await);
        sleep_ms(10).await;
        client.write_all(b"GET /ids").await.unwrap();
        sleep_ms(10).await;
        client.write_all(b"GET /more").await.unwrap();
    });
    assert_says(&text, &["GET /ids", "dropped: the connection is dead at n0"]);
}

#[test]
fn a_node_names_the_tasks_that_have_not_ended() {
    let mut cluster = three_nodes().start();
    let place = format!("{}:{}", file!(), line!() + 3);
    begin(&mut cluster, 0, async |_| {
        for _ in 0..2 {
            tokio::spawn(pending::<()>());
        }
        tokio::spawn(sleep_ms(1));
        let aborted = tokio::spawn(pending::<()>());
        sleep_ms(2_000).await;
        aborted.abort();
        pending::<()>().await;
    });
    cluster.run_for(ms(5_000));

    let [request, spawned] = cluster.node(0).explain_silence().try_into().unwrap();
    assert_says(&request, &["a task of `on_request`, since 2.0"]);
    assert_says(&spawned, &[&format!("2 tasks spawned at {place}, the first since 0")]);
    assert!(cluster.node(1).explain_silence().is_empty());
}

#[test]
fn the_report_of_a_silent_node_has_its_tasks_and_those_of_its_peers() {
    let text = report(async |host| host.call(NodeId(2), Message::Sleep(100_000_000)).await);
    assert_says(&text, &["waiting n0 at", "of `on_request`", "waiting n2 at", "of `on_message`"]);
}

#[test]
fn only_a_reply_that_nothing_has_waited_for_gets_a_note() {
    let mut cluster = three_nodes().start();
    begin(&mut cluster, 0, async |host| {
        host.call_all([NodeId(1), NodeId(1)], Message::Sleep(1)).take(1).await;
        drop(host.call(NodeId(2), Message::Sleep(1)));
    });
    cluster.run_for(ms(100));
    assert_eq!(cluster.notes().iter().filter(|note| note.text == DROPPED_CALL_NOTE).count(), 1);
}

#[test]
fn a_diagram_has_binary_data_compactly_and_how_the_stream_has_ended_for_its_reader() {
    let text = report(async |host| {
        let mut listener = host.listen(80).unwrap();
        host.connect(host.me(), 80).await.unwrap().write_all(&[0, 0, 0, 9, 255]).await.unwrap();
        listener.accept().await.read_u64().await.unwrap();
    });
    assert_says(&text, &["data 5 bytes", "0x00000009ff", "reads the end after 5 bytes"]);
}

#[test]
fn a_diagram_has_the_reply_to_a_dropped_call() {
    let text = report(async |host| {
        let call = host.call(host.me(), Message::Sleep(30));
        let reply = tokio::time::timeout(std::time::Duration::from_millis(10), call).await;
        sleep_ms(100).await;
        reply.unwrap();
    });
    assert_says(&text, &["slept millis 30", "call was dropped"]);
}

struct StepNames(StepFinder, Vec<String>);

impl Observer for StepNames {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let Some(step) = self.0.see(now, event) {
            self.1.push(format!("{}: {}", self.0.task_of(&step), self.0.kind_of(&step)));
        }
    }
}

#[test]
fn the_steps_after_a_sync_belong_to_its_request() {
    set_code(async |host| host.call(NodeId(1), Message::Store { number: 7 }).await);
    let protocol = of::<Async<Scripted>>();
    let mut steps = StepNames(StepFinder::new(Default::default(), Clients::Simulated), Vec::new());
    protocol.run(&read(protocol, "one", ONE_REQUEST).unwrap(), None, Some(&mut steps));

    let expected = ["receives store", "begins a sync", "ends a sync", "receives stored", "has answered"];
    assert_eq!(steps.1[2..7], expected.map(|step| format!("echo: node {step}")));
}

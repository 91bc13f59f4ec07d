//! Diagrams and steps of async nodes.

use rumormill_core::internal::script::{Clients, StepFinder};
use rumormill_core::run::{of, read};
use rumormill_core::sim::{Observer, TraceEvent};
use rumormill_tokio::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::script::{Message, ONE_REQUEST, Scripted, assert_says, report, set_code};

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

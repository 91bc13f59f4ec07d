//! A node that runs the async code of a test, as the task of a request.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use rumormill::cluster::{Builder, Cluster, ms, secs};
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};

type Code = Rc<dyn Fn(Host<Scripted>) -> Pin<Box<dyn Future<Output = ()>>>>;
pub(crate) type Nodes = Cluster<Async<Scripted>>;

thread_local! {
    /// What the next request runs.
    static CODE: RefCell<Option<Code>> = const { RefCell::new(None) };
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    /// Asks the peer to sleep for so many milliseconds.
    Sleep(u64),
    Slept {
        millis: u64,
    },
    Store {
        number: u64,
    },
    Stored,
    /// Maelstrom reserves this name.
    Error,
    /// JSON has no form for these keys.
    Pairs(BTreeMap<(u8, u8), u8>),
}

pub(crate) struct Scripted(Host<Scripted>);

impl AsyncNode for Scripted {
    type Workload = Echo;
    type Config = ();
    type Message = Message;
    type Durable = u64;

    async fn start(host: Host<Self>) -> Self {
        Scripted(host)
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        let code = CODE.with_borrow(Clone::clone).expect("the test has set its code");
        code(self.0.clone()).await;
        Ok(Response::EchoOk { echo })
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        match message {
            Message::Sleep(millis) => {
                sleep_ms(millis).await;
                Some(Message::Slept { millis })
            }
            Message::Store { number } => {
                self.0.disk(|disk| *disk = number);
                self.0.sync().await;
                Some(Message::Stored)
            }
            Message::Error | Message::Pairs(_) => None,
            Message::Slept { .. } | Message::Stored => panic!("a reply has reached `on_message`"),
        }
    }
}

pub(crate) async fn sleep_ms(millis: u64) {
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

pub(crate) fn three_nodes() -> Builder<Async<Scripted>> {
    Nodes::new(3).latency(ms(5)).sync_time(ms(10)).timeout(secs(10_000)).once()
}

/// The result of a test's code, once it has one.
pub(crate) struct Outcome<T>(Rc<RefCell<Option<T>>>);

impl<T> Outcome<T> {
    pub(crate) fn is_pending(&self) -> bool {
        self.0.borrow().is_none()
    }

    #[track_caller]
    pub(crate) fn wait(self, cluster: &mut Nodes) -> T {
        _ = cluster.run_until(secs(5_000), |_| !self.is_pending());
        self.0.take().expect("the code ends")
    }
}

/// Sets the code of all further requests on this thread.
pub(crate) fn set_code<T: 'static>(code: impl AsyncFn(Host<Scripted>) -> T + Copy + 'static) -> Outcome<T> {
    let result = Rc::new(RefCell::new(None));
    let outcome = Outcome(Rc::clone(&result));
    CODE.set(Some(Rc::new(move |host| {
        let result = Rc::clone(&result);
        Box::pin(async move { _ = result.replace(Some(code(host).await)) })
    })));
    outcome
}

/// Begins code on a node.
pub(crate) fn begin<T: 'static>(
    cluster: &mut Nodes,
    node: u32,
    code: impl AsyncFn(Host<Scripted>) -> T + Copy + 'static,
) -> Outcome<T> {
    let outcome = set_code(code);
    cluster.send(node, Request::Echo { echo: 0.into() });
    cluster.run_for(ms(1));
    outcome
}

/// Runs code on node 0 of a new cluster.
pub(crate) fn run<T: 'static>(seed: u64, code: impl AsyncFn(Host<Scripted>) -> T + Copy + 'static) -> T {
    let mut cluster = three_nodes().seed(seed).start();
    begin(&mut cluster, 0, code).wait(&mut cluster)
}

/// A scenario with one request to node 0.
pub(crate) const ONE_REQUEST: &str = r#"{
    "name": "one", "nodes": 3, "protocol": { "scripted": null }, "workload": { "echo": {} },
    "network": { "latency": "5ms" }, "disk": { "sync": "10ms" },
    "operations": [{ "at": "1ms", "client": 0, "node": "n0", "request": { "type": "echo", "echo": 1 } }]
}"#;

/// Returns the text of the panic with which a test fails.
pub(crate) fn catch_failure(test: impl FnOnce()) -> String {
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(test)).expect_err("the test fails");
    match panic.downcast_ref::<&str>() {
        Some(text) => (*text).to_owned(),
        None => *panic.downcast().expect("a panic has a text"),
    }
}

/// Returns the report of a test whose one request runs this code, and fails.
pub(crate) fn report<T: 'static>(code: impl AsyncFn(Host<Scripted>) -> T + Copy + 'static) -> String {
    set_code(code);
    catch_failure(|| rumormill::run::assert_seeds_pass::<Async<Scripted>>(ONE_REQUEST, 0..1))
}

/// Asserts that a text has all parts, wherever its lines are wrapped.
#[track_caller]
pub(crate) fn assert_says(text: &str, parts: &[&str]) {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(line.contains(part), "{part:?} is missing in:\n{text}");
    }
}

//! Walks take one leader after another away from async nodes that talk over streams.

use std::cell::Cell;
use std::time::Duration;

use rumormill::run::{of, read};
use rumormill_node::workload::echo;
use rumormill_search::walks::{OpenSettings, SMALL_BATCH_COUNT, Walks};
use rumormill_tokio::prelude::*;
use rumormill_tokio::{ByteStream, RequestOf, ResponseOf};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

const PORT: u16 = 7;
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);

/// A follower takes a term for short if it has got at most so many of its heartbeats.
const SHORT_TERM_HEARTBEATS: u32 = 3;

thread_local! {
    /// The number of elections in all runs that have followed at least two short terms in a row.
    static STREAK_COUNT: Cell<u32> = const { Cell::new(0) };
}

#[derive(Clone, Copy, Default, PartialEq)]
struct Heartbeat {
    term: u8,
    /// The number of short terms in a row before this one.
    streak: u8,
}

/// A node that follows the leader with the highest term, or leads after a silence.
struct Elector;

impl AsyncNode for Elector {
    type Workload = echo::Echo;
    type Config = ();
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let (inbox, received) = mpsc::unbounded_channel();
        let mut listener = host.listen(PORT).expect("the port is free");
        tokio::spawn(async move {
            loop {
                tokio::spawn(receive_heartbeats(listener.accept().await, inbox.clone()));
            }
        });

        let outbox = watch::Sender::default();
        for peer in host.peers() {
            tokio::spawn(send_heartbeats(host.clone(), peer, outbox.subscribe()));
        }
        tokio::spawn(elect(host.me(), received, outbox));
        Elector
    }

    async fn on_request(&self, request: RequestOf<Self>) -> Result<ResponseOf<Self>, Rejection> {
        let echo::Request::Echo { echo } = request;
        Ok(echo::Response::EchoOk { echo })
    }
}

async fn receive_heartbeats(mut stream: ByteStream, inbox: mpsc::UnboundedSender<Heartbeat>) {
    while let Ok([term, streak]) = stream.read_u16().await.map(u16::to_be_bytes) {
        _ = inbox.send(Heartbeat { term, streak });
    }
}

async fn send_heartbeats(host: Host<Elector>, peer: NodeId, mut outbox: watch::Receiver<Heartbeat>) {
    loop {
        let Ok(Ok(mut stream)) = timeout(HEARTBEAT_INTERVAL, host.connect(peer, PORT)).await else {
            sleep(HEARTBEAT_INTERVAL).await;
            continue;
        };
        while outbox.changed().await.is_ok() {
            let Heartbeat { term, streak } = *outbox.borrow_and_update();
            if stream.write_all(&[term, streak]).await.is_err() {
                break;
            }
        }
    }
}

async fn elect(me: NodeId, mut inbox: mpsc::UnboundedReceiver<Heartbeat>, outbox: watch::Sender<Heartbeat>) {
    let patience = (6 + me.0) * HEARTBEAT_INTERVAL;
    let mut latest = Heartbeat::default();
    let mut heard_count = 0;
    let mut is_leader = false;
    let mut due = Instant::now() + patience;
    loop {
        if let Ok(Some(received)) = timeout_at(due, inbox.recv()).await {
            if received.term > latest.term || (received.term == latest.term && !is_leader) {
                heard_count = if received == latest { heard_count + 1 } else { 1 };
                latest = received;
                is_leader = false;
                due = Instant::now() + patience;
            }
            continue;
        }

        if !is_leader {
            is_leader = true;
            let was_short = (1..=SHORT_TERM_HEARTBEATS).contains(&heard_count);
            let streak = if was_short { latest.streak + 1 } else { 0 };
            STREAK_COUNT.set(STREAK_COUNT.get() + u32::from(streak >= 2));
            latest = Heartbeat { term: latest.term.saturating_add(1), streak };
        }
        outbox.send_replace(latest);
        due = Instant::now() + HEARTBEAT_INTERVAL;
    }
}

const SCENARIO: &str = r#"{
    "name": "leaders", "nodes": 7, "protocol": { "elector": null }, "network": { "latency": "2ms" },
    "workload": { "echo": { "rate": 1.0, "time_limit": "20s" } },
    "nemesis": { "kinds": ["pause"], "interval": "1s" }
}"#;

#[test]
fn leaders_in_a_row_are_taken_away_right_after_their_elections() {
    let protocol = of::<Async<Elector>>();
    let mut scenario = read(protocol, "the test", SCENARIO).unwrap();
    for seed in 0..4 {
        scenario.seed = seed;
        let walks = Walks::new(&scenario, OpenSettings::default(), SMALL_BATCH_COUNT).unwrap();
        assert!(walks.search(protocol).unwrap().failing.is_none());
    }

    // Other seeds give 14 to 39. Walks that do not aim at the leader give at most 7.
    assert!(STREAK_COUNT.get() >= 12, "{}", STREAK_COUNT.get());
}

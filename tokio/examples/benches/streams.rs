//! Runs nodes with busy byte streams and no faults. docs/measurements/async.md has the CPU times.
//!
//! The first argument is `axum`, which opens a stream for each request, or the number of streams that each
//! node of an echo service keeps. The second one is the number of seeds.

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use async_examples::http;
use rumormill::run::{of, read};
use rumormill::scenario::Scenario;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_tokio::ByteStream;
use rumormill_tokio::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const PORT: u16 = 7;
const MESSAGE_BYTES: usize = 100;

/// A node that fills a pool of streams, and then prefers the one that it has used last. The others are idle.
struct Pool {
    host: Host<Pool>,
    streams: RefCell<Vec<ByteStream>>,
}

impl AsyncNode for Pool {
    type Workload = Echo;
    /// The size of the pool.
    type Config = usize;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).expect("the port is free");
        tokio::spawn(async move {
            loop {
                let (mut reader, mut writer) = tokio::io::split(listener.accept().await);
                tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
            }
        });
        Pool { host, streams: RefCell::default() }
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        match tokio::time::timeout(Duration::from_secs(1), self.ask_peer()).await {
            Ok(Ok(())) => Ok(Response::EchoOk { echo }),
            Ok(Err(_)) | Err(_) => reject(ErrorCode::Timeout, "no echo"),
        }
    }
}

impl Pool {
    async fn ask_peer(&self) -> io::Result<()> {
        let size = *self.host.config();
        let is_full = self.streams.borrow().len() >= size;
        let kept = if is_full { self.streams.borrow_mut().pop() } else { None };
        let peer = self.host.peers().next().expect("there are three nodes");
        let mut stream = match kept {
            Some(stream) => stream,
            None => self.host.connect(peer, PORT).await?,
        };

        let mut rng = self.host.rng();
        let sent = [0; MESSAGE_BYTES].map(|_| rng.next_word() as u8);
        let mut received = [0; MESSAGE_BYTES];
        stream.write_all(&sent).await?;
        stream.read_exact(&mut received).await?;
        assert_eq!(sent, received);

        let mut streams = self.streams.borrow_mut();
        streams.push(stream);
        if streams.len() > size {
            streams.remove(0);
        }
        Ok(())
    }
}

fn main() {
    // Cargo adds `--bench`.
    let mut arguments = std::env::args().skip(1).filter(|argument| argument != "--bench");
    let case = arguments.next().unwrap_or("axum".to_owned());
    let seed_count = arguments.next().map_or(1, |text| text.parse().expect("the seeds are a number"));

    let (protocol, workload, config) = match case.as_str() {
        "axum" => (of::<Async<http::Counter>>(), "unique-ids", "{}"),
        size => (of::<Async<Pool>>(), "echo", size),
    };
    let text = format!(
        r#"{{ "name": "streams", "nodes": 3, "protocol": {{ "node": {config} }}, "settle": "1s",
              "network": {{ "latency": {{ "exponential": {{ "mean": "5ms" }} }} }},
              "workload": {{ "{workload}": {{ "rate": 100.0, "time_limit": "20s" }} }} }}"#
    );
    let scenario = read(protocol, "streams", &text).expect("the case is `axum` or a number");

    let mut event_count = 0;
    let mut answer_count = 0;
    for seed in 0..seed_count {
        let summary = protocol.run(&Scenario { seed, ..scenario.clone() }, None, None);
        assert_eq!(summary.verdict, Verdict::Pass);
        event_count += summary.counters.events;
        answer_count += summary.counters.answers;
    }
    println!("{event_count} events, {answer_count} answers");
}

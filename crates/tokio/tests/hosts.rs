//! An async node has the same effects in the simulator and when it is served.
//! The gate also runs this file without `--cfg tokio_unstable`, as a shipped node is built.

use std::io::{self, Cursor, Write};
use std::time::{Duration, Instant};

use rumormill_node::stdio::{Stdio, serve};
use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const NAP: Duration = Duration::from_millis(20);

/// The node that gets each request, and its response. Each request adds 1 at both nodes.
const EXPECTED: [(u32, &str); 3] = [(0, "n1 says 2 €"), (1, "n0 says 4 €"), (0, "n1 says 6 €")];

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Add,
    Sum(u64),
}

/// A node whose responses need calls, timers, syncs, a blocking task and a stream.
struct Adder(Host<Adder>);

impl AsyncNode for Adder {
    type Workload = Echo;
    type Config = ();
    type Message = Message;
    type Durable = u64;

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(1).expect("the port is free");
        let me = host.me();
        tokio::spawn(async move {
            loop {
                let mut stream = listener.accept().await;
                let sum = stream.read_u64().await.expect("there are no faults");
                _ = stream.write_all(format!("{me} says {sum} €").as_bytes()).await;
            }
        });
        Adder(host)
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        let text = match echo.read::<String>().as_deref() {
            Ok("add") => self.add().await,
            Ok("nap") => {
                tokio::time::sleep(10 * NAP).await;
                Ok("awake".to_owned())
            }
            Ok("socket") => use_real_socket().await,
            _ => panic!("an unknown request"),
        };
        let echo = Value::from_serialize(&text.expect("there are no faults"));
        Ok(Response::EchoOk { echo: echo.expect("a text is JSON") })
    }

    async fn on_message(&self, _: NodeId, _: Message) -> Option<Message> {
        tokio::time::sleep(NAP).await;
        let host = self.0.clone();
        tokio::task::spawn_blocking(move || host.disk(|sum| *sum += 1)).await.ok()?;
        self.0.sync().await;
        Some(Message::Sum(self.0.disk(|sum| *sum)))
    }
}

impl Adder {
    async fn add(&self) -> std::io::Result<String> {
        let mut replies = self.0.call_all(self.0.nodes().iter(), Message::Add);
        let mut total = 0;
        while let Some((_, Message::Sum(sum))) = replies.next().await {
            total += sum;
        }

        let mut stream = self.0.connect(self.0.neighbours()[0], 1).await?;
        stream.write_u64(total).await?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await?;
        Ok(text)
    }
}

async fn use_real_socket() -> std::io::Result<String> {
    let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await?;
    socket.send_to(b"ping", socket.local_addr()?).await?;
    Ok(format!("{} bytes", socket.recv(&mut [0; 10]).await?))
}

/// Two served nodes. Their hosts count rounds instead of reading a clock, so a busy machine breaks no stream.
struct Served {
    hosts: [Stdio; 2],
    now: Time,
}

impl Served {
    fn start() -> Served {
        let mut served =
            Served { hosts: [0, 1].map(|seed| Stdio::new::<Async<Adder>>((), seed)), now: Time::ZERO };
        for node in 0..2 {
            served.call(
                node,
                json!({ "type": "init", "node_id": format!("n{node}"), "node_ids": ["n0", "n1"] }),
            );
        }
        served
    }

    /// Passes lines between the nodes until the client has a response.
    fn call(&mut self, node: u32, mut body: Json) -> Json {
        body["msg_id"] = json!(1);
        let mut lines = vec![json!({ "src": "c0", "dest": format!("n{node}"), "body": body })];
        loop {
            let mut response = None;
            for line in lines.drain(..) {
                match ["n0", "n1"].iter().position(|name| line["dest"] == *name) {
                    Some(index) => self.hosts[index].line(line.to_string().as_bytes(), self.now),
                    None => response = Some(line["body"]["echo"].clone()),
                }
            }
            if let Some(response) = response {
                return response;
            }

            self.now = self.now + Span::from_millis(1);
            for host in &mut self.hosts {
                host.fire(self.now);
                assert!(host.serialization_error().is_none() && host.skipped_lines() == 0);
                let output = host.take_output().lines;
                lines.extend(serde_json::Deserializer::from_slice(&output).into_iter::<Json>().flatten());
            }
        }
    }
}

#[test]
fn a_served_node_has_the_expected_responses_and_the_real_clock() {
    let mut served = Served::start();
    for (node, text) in EXPECTED {
        let began = Instant::now();
        assert_eq!(served.call(node, json!({ "type": "echo", "echo": "add" })), text);
        assert!(began.elapsed() >= NAP);
    }
}

#[cfg(tokio_unstable)]
#[test]
fn a_simulated_node_has_the_same_responses() {
    let mut cluster = rumormill::cluster::Cluster::<Async<Adder>>::new(2).start();
    for (node, text) in EXPECTED {
        let response = cluster.call(node, Request::Echo { echo: Value::from_serialize(&"add").unwrap() });
        assert_eq!(response, Ok(Response::EchoOk { echo: Value::from_serialize(&text).unwrap() }));
    }
}

#[test]
fn a_served_node_may_use_real_sockets() {
    assert_eq!(Served::start().call(0, json!({ "type": "echo", "echo": "socket" })), "4 bytes");
}

#[test]
#[should_panic = "an unknown request"]
fn a_panic_in_a_request_ends_a_served_node() {
    Served::start().call(0, json!({ "type": "echo", "echo": "other" }));
}

/// The output of `serve`, which flushes it twice in each turn of its loop.
#[derive(Default)]
struct Output {
    text: String,
    flush_count: usize,
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.text += &String::from_utf8_lossy(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.flush_count += 1;
        Ok(())
    }
}

/// Serves n0 of three nodes, whose input ends after these requests. Returns its output and its log.
fn serve_requests<A: AsyncNode>(config: A::Config, bodies: &[Json]) -> (Output, String) {
    let init = json!({ "type": "init", "node_id": "n0", "node_ids": ["n0", "n1", "n2"] });
    let mut input = String::new();
    for mut body in [&[init], bodies].concat() {
        body["msg_id"] = json!(1);
        input += &format!("{}\n", json!({ "src": "c0", "dest": "n0", "body": body }));
    }

    let mut output = Output::default();
    let mut log = Output::default();
    let host = Stdio::new::<Async<A>>(config, 0).in_memory();
    serve(host, Box::new(Cursor::new(input)), &mut output, &mut log).expect("the output is in memory");
    (output, log.text)
}

#[test]
fn a_served_node_finishes_its_requests_after_the_input_and_sleeps_meanwhile() {
    let requests = ["nap", "socket"].map(|echo| json!({ "type": "echo", "echo": echo }));
    let (output, log) = serve_requests::<Adder>((), &requests);
    assert!(output.text.contains("awake") && output.text.contains("4 bytes"), "{log}");
    assert!(output.flush_count < 100, "{} flushes", output.flush_count);
}

/// A node that counts its neighbours at its start. Its setting says whether it first waits for them.
struct Neighbourly(usize);

impl AsyncNode for Neighbourly {
    type Workload = Echo;
    type Config = bool;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        if *host.config() {
            host.wait_for_topology().await;
        }
        Neighbourly(host.neighbours().len())
    }

    async fn on_request(&self, _: Request) -> Result<Response, Rejection> {
        Ok(Response::EchoOk { echo: (self.0 as i64).into() })
    }
}

#[test]
fn a_served_node_waits_for_its_topology_or_gets_a_warning() {
    let requests =
        [json!({ "type": "topology", "topology": { "n0": ["n1"] } }), json!({ "type": "echo", "echo": 0 })];
    for (waits, requests, count) in
        [(true, &requests[..], 1), (true, &requests[1..], 2), (false, &requests[..], 2)]
    {
        let (output, log) = serve_requests::<Neighbourly>(waits, requests);
        assert!(output.text.contains(&format!(r#""echo": {count}"#)), "{}", output.text);
        assert_eq!(log.contains("wait_for_topology"), !waits);
    }
}

#[cfg(not(tokio_unstable))]
#[test]
#[should_panic = "under `[build]` in .cargo/config.toml"]
fn a_simulation_without_the_flag_says_what_to_do() {
    rumormill_node::solo::Solo::<Async<Adder>>::new((), NodeId(0), 1, 0);
}

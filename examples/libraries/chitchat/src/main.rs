//! [chitchat](https://crates.io/crates/chitchat), the cluster membership of Quickwit, as a program that
//! speaks Maelstrom's protocol. It needs tokio and the system's clock, so rumormill runs it as a process in
//! virtual time.

use std::io::{BufRead, Write};
use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use chitchat::transport::{Socket, Transport};
use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, ChitchatMessage, Deserializable, Serializable};
use serde_json::{Value, json};
use tokio::sync::{Mutex, mpsc};

const PORT: u16 = 10_000;

/// An address stands for the name of a node. Nobody binds it.
fn address(node: &str) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], PORT + node[1..].parse::<u16>().expect("a name such as n3")))
}

fn name(address: SocketAddr) -> String {
    format!("n{}", address.port() - PORT)
}

fn send(src: &str, dest: &str, body: Value) {
    let line = json!({ "src": src, "dest": dest, "body": body });
    writeln!(std::io::stdout().lock(), "{line}").expect("somebody reads stdout");
}

type Packets = mpsc::UnboundedReceiver<(SocketAddr, Vec<u8>)>;

/// Sends packets as messages between nodes, instead of UDP.
struct Stdio(String, Mutex<Option<Packets>>);
struct StdioSocket(String, Packets);

#[async_trait::async_trait]
impl Transport for Stdio {
    async fn open(&self, _: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        let packets = self.1.lock().await.take().expect("the socket is opened once");
        Ok(Box::new(StdioSocket(self.0.clone(), packets)))
    }
}

#[async_trait::async_trait]
impl Socket for StdioSocket {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        send(&self.0, &name(to), json!({ "type": "packet", "bytes": message.serialize_to_vec() }));
        Ok(())
    }
    async fn recv(&mut self) -> anyhow::Result<(SocketAddr, ChitchatMessage)> {
        let (from, bytes) = self.1.recv().await.ok_or_else(|| anyhow::anyhow!("stdin has ended"))?;
        Ok((from, ChitchatMessage::deserialize(&mut &bytes[..])?))
    }
}

async fn join(me: &str, nodes: &[Value], packets: Packets) -> anyhow::Result<ChitchatHandle> {
    let started = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?.as_millis() as u64;
    let seeds = nodes.iter().filter_map(Value::as_str).filter(|node| *node != me).take(3);
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(me, started, address(me)),
        cluster_id: "test".into(),
        gossip_interval: Duration::from_secs(1),
        listen_addr: address(me),
        seed_nodes: seeds.map(|node| address(node).to_string()).collect(),
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(3600),
        catchup_callback: None,
        extra_liveness_predicate: None,
    };

    chitchat::spawn_chitchat(config, vec![], &Stdio(me.into(), Mutex::new(Some(packets)))).await
}

async fn serve(mut lines: mpsc::UnboundedReceiver<String>) -> anyhow::Result<()> {
    let (packets, inbox) = mpsc::unbounded_channel();
    let mut inbox = Some(inbox);
    let mut cluster = None::<ChitchatHandle>;
    while let Some(line) = lines.recv().await {
        let line: Value = serde_json::from_str(&line)?;
        let src = line["src"].as_str().unwrap_or("");
        let me = line["dest"].as_str().unwrap_or("");
        let body = &line["body"];
        let mut response = match (body["type"].as_str().unwrap_or(""), &cluster) {
            ("init", _) => {
                let nodes = body["node_ids"].as_array().map_or(&[][..], |nodes| nodes);
                cluster = Some(join(me, nodes, inbox.take().expect("`init` comes once")).await?);
                json!({ "type": "init_ok" })
            }
            ("packet", _) => {
                packets.send((address(src), serde_json::from_value(body["bytes"].clone())?))?;
                continue;
            }
            ("members", Some(cluster)) => {
                let alive = cluster.with_chitchat(|chitchat| {
                    chitchat.live_nodes().map(|id| name(id.gossip_advertise_addr)).collect::<Vec<_>>()
                });
                json!({ "type": "members_ok", "alive": alive.await })
            }
            (other, _) => json!({ "type": "error", "code": 10, "text": format!("{other} is not supported") }),
        };

        response["in_reply_to"] = body["msg_id"].clone();
        send(me, src, response);
    }
    Ok(())
}

fn main() -> anyhow::Result<()> {
    let (sender, lines) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        for line in std::io::stdin().lock().lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                return;
            }
        }
    });
    tokio::runtime::Builder::new_current_thread().enable_time().build()?.block_on(serve(lines))
}

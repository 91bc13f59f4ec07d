//! chitchat through its trait `Transport`, as a list of members with a failure detector.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context as _;
use chitchat::transport::{Socket, Transport};
use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, ChitchatMessage, Deserializable, Serializable};
use rumormill::workload::membership::{Membership, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, mpsc};

const FIRST_PORT: u16 = 10_000;

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether only the first start contacts the seeds, although chitchat does not store its members.
    bug: bool,
}

pub struct Member {
    chitchat: ChitchatHandle,
    inbox: mpsc::UnboundedSender<(NodeId, Packet)>,
}

impl AsyncNode for Member {
    type Workload = Membership;
    type Config = Config;
    type Message = Packet;
    /// The generation, which must grow at each start.
    type Durable = u64;
    // chitchat picks its peers with `rand`, from a `HashSet`.
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    async fn start(host: Host<Self>) -> Self {
        let generation = host.disk(|next| std::mem::replace(next, *next + 1));
        host.sync().await;

        let mut seed_nodes: Vec<_> = host.peers().map(|peer| to_address(peer).to_string()).collect();
        if host.config().bug && generation > 0 {
            seed_nodes.clear();
        }
        let config = ChitchatConfig {
            chitchat_id: ChitchatId::new(host.me().to_string(), generation, to_address(host.me())),
            cluster_id: "example".into(),
            gossip_interval: Duration::from_secs(1),
            listen_addr: to_address(host.me()),
            seed_nodes,
            failure_detector_config: Default::default(),
            marked_for_deletion_grace_period: Duration::from_secs(3_600),
            catchup_callback: None,
            extra_liveness_predicate: None,
        };

        let (inbox, packets) = mpsc::unbounded_channel();
        let network = Network(Mutex::new(Some(Port { host, packets })));
        let chitchat =
            chitchat::spawn_chitchat(config, Vec::new(), &network).await.expect("the port is free");
        Member { chitchat, inbox }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let Request::Members = request else {
            return reject(ErrorCode::NotSupported, "members cannot leave");
        };
        let state = self.chitchat.chitchat();
        let alive = state.lock().await.live_nodes().map(|id| to_node(id.gossip_advertise_addr)).collect();
        Ok(Response::MembersOk { alive, suspect: Default::default() })
    }

    async fn on_message(&self, from: NodeId, packet: Packet) -> Option<Packet> {
        self.inbox.send((from, packet)).expect("chitchat is running");
        None
    }
}

/// Returns the address that stands for a node. No real socket has it.
fn to_address(node: NodeId) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], FIRST_PORT + node.0 as u16))
}

fn to_node(address: SocketAddr) -> NodeId {
    NodeId(u32::from(address.port() - FIRST_PORT))
}

struct Network(Mutex<Option<Port>>);

#[async_trait::async_trait]
impl Transport for Network {
    async fn open(&self, _: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        Ok(Box::new(self.0.lock().await.take().context("a node has one socket")?))
    }
}

struct Port {
    host: Host<Member>,
    packets: mpsc::UnboundedReceiver<(NodeId, Packet)>,
}

#[async_trait::async_trait]
impl Socket for Port {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        let text = match message {
            ChitchatMessage::Syn { .. } => "syn",
            ChitchatMessage::SynAck { .. } => "syn-ack",
            ChitchatMessage::Ack { .. } => "ack",
            ChitchatMessage::BadCluster => "bad cluster",
        };
        self.host.send(to_node(to), Packet::new(message.serialize_to_vec()).with_text(text));
        Ok(())
    }

    async fn recv(&mut self) -> anyhow::Result<(SocketAddr, ChitchatMessage)> {
        let (from, packet) = self.packets.recv().await.context("the node has crashed")?;
        Ok((to_address(from), ChitchatMessage::deserialize(&mut packet.bytes())?))
    }
}

//! Three peers gossip a growing set. Planted: each item is forwarded only once.

use std::{
    cell::RefCell,
    collections::BTreeSet,
    net::SocketAddr,
    rc::Rc,
    sync::{Arc, Mutex},
};

use bytes::{Buf, Bytes, BytesMut};
use pea2pea::{
    Config, ConnectionSide, Node, Pea2Pea,
    protocols::{Reading, Writing},
};
use rumormill_hosts::{NetworkFault, Result, Test, address};
use tokio::time::sleep;
use tokio_util::codec::LengthDelimitedCodec;

use crate::{SECOND, Variant, budget};

#[derive(Clone)]
struct Peer {
    node: Node,
    items: Arc<Mutex<BTreeSet<u64>>>,
}

impl Pea2Pea for Peer {
    fn node(&self) -> &Node {
        &self.node
    }
}

impl Reading for Peer {
    const IDLE_TIMEOUT_MS: u64 = 10_000;
    type Message = BytesMut;
    type Codec = LengthDelimitedCodec;

    fn codec(&self, _: SocketAddr, _: ConnectionSide) -> Self::Codec {
        LengthDelimitedCodec::new()
    }

    async fn process_message(&self, _: SocketAddr, mut message: BytesMut) {
        while let Ok(item) = message.try_get_u64() {
            self.items.lock().unwrap().insert(item);
        }
    }
}

impl Writing for Peer {
    type Message = Bytes;
    type Codec = LengthDelimitedCodec;

    fn codec(&self, _: SocketAddr, _: ConnectionSide) -> Self::Codec {
        LengthDelimitedCodec::new()
    }
}

impl Peer {
    async fn start(index: usize, variant: Variant) -> Result<Self> {
        let node = Node::new(Config { listener_addr: Some("0.0.0.0:7000".parse()?), ..Config::default() });
        let peer = Self { node, items: Arc::default() };
        peer.enable_reading().await;
        peer.enable_writing().await;
        peer.node.toggle_listener().await?;
        let seeds = (0..index).map(|lower| address(&format!("peer{lower}:7000"))).collect();
        tokio::spawn(peer.clone().gossip(seeds, variant));
        Ok(peer)
    }

    /// Errors are ignored, because the next round tries again.
    async fn gossip(self, seeds: Vec<SocketAddr>, variant: Variant) {
        let mut sent = BTreeSet::new();
        loop {
            for &seed in &seeds {
                if !self.node.is_connected(seed) {
                    let _ = self.node.connect(seed).await;
                }
            }
            sleep(2 * SECOND).await;
            let items = self.items.lock().unwrap().clone();
            let message: Bytes = items.difference(&sent).flat_map(|item| item.to_be_bytes()).collect();
            for peer in self.node.connected_addrs() {
                let _ = self.unicast_fast(peer, message.clone());
            }
            if variant == Variant::Planted {
                sent = items;
            }
        }
    }
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        let added = Rc::new(RefCell::new(BTreeSet::new()));
        let expected = added.clone();
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.hosts("peer", 3, async move |index| Peer::start(index, variant).await)
            .step("add", async move |peer, step| {
                peer.items.lock().unwrap().insert(step.id());
                added.borrow_mut().insert(step.id());
                Ok(())
            })
            .eventually(async move |peer| {
                if *peer.items.lock().unwrap() != *expected.borrow() {
                    return Err("an item is missing".into());
                }
                Ok(())
            });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("pea2pea-right", Variant::Right);
}

#[test]
fn planted() {
    test("pea2pea-planted", Variant::Planted);
}

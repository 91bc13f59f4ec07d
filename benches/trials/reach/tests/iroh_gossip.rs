//! iroh-gossip with its default settings, on iroh without relays, port mapping, DNS or any other lookup. The
//! peers know each other's addresses.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::StreamExt;
use iroh::address_lookup::memory::MemoryLookup;
use iroh::dns::DnsResolver;
use iroh::endpoint::{PortmapperConfig, presets};
use iroh::protocol::Router;
use iroh::{Endpoint, EndpointAddr, EndpointId, RelayMode, SecretKey};
use iroh_gossip::api::Event;
use iroh_gossip::{ALPN, Gossip, TopicId};
use reach::gossip::{PORT, Peer, REDIAL_INTERVAL, add_peers, check_partition, find_address, to_secret};
use reach::search::{assert_finds, assert_passes, assert_repeats};
use rumormill_hosts::{Result, Test};
use tokio::time::{interval, timeout};

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Rejoins,
    /// Joins only the peers with lower numbers, and only when it starts. So nobody finds a restarted `peer0`.
    JoinsOnce,
    /// Also opens the connections to lost peers, and hands them to iroh-gossip.
    Redials,
}

fn to_id(index: usize) -> EndpointId {
    SecretKey::from_bytes(&to_secret(index)).public()
}

async fn bind_endpoint(peer: &Peer) -> Result<Endpoint> {
    let addresses = MemoryLookup::new();
    for index in peer.list_others() {
        addresses.add_endpoint_info(EndpointAddr::new(to_id(index)).with_ip_addr(find_address(index)));
    }

    let builder = Endpoint::builder(presets::Minimal)
        .secret_key(SecretKey::from_bytes(&to_secret(peer.index)))
        .relay_mode(RelayMode::Disabled)
        .portmapper_config(PortmapperConfig::Disabled)
        .dns_resolver(DnsResolver::builder().disable_fallback().build())
        .address_lookup(addresses)
        .bind_addr((Ipv4Addr::UNSPECIFIED, PORT))?;
    Ok(builder.bind().await?)
}

async fn dial(endpoint: Endpoint, gossip: Gossip, id: EndpointId) {
    if let Ok(connection) = endpoint.connect(id, ALPN).await {
        gossip.handle_connection(connection).await.expect("iroh-gossip runs");
    }
}

async fn run(mut peer: Peer, variant: Variant) -> Result {
    let endpoint = bind_endpoint(&peer).await?;
    let gossip = Gossip::builder().spawn(endpoint.clone());
    let _router = Router::builder(endpoint.clone()).accept(ALPN, gossip.clone()).spawn();

    let targets = peer.list_others().filter(|index| variant != Variant::JoinsOnce || *index < peer.index);
    let targets: Vec<_> = targets.map(to_id).collect();
    let (sender, mut receiver) =
        gossip.subscribe(TopicId::from_bytes([1; 32]), targets.clone()).await?.split();

    let mut rejoins = interval(REDIAL_INTERVAL);
    rejoins.tick().await;
    loop {
        tokio::select! {
            _ = rejoins.tick(), if variant != Variant::JoinsOnce => {
                let lost = targets.iter().filter(|id| receiver.neighbors().all(|neighbor| neighbor != **id));
                let lost: Vec<_> = lost.copied().collect();
                if variant == Variant::Redials {
                    for id in &lost {
                        tokio::spawn(timeout(REDIAL_INTERVAL, dial(endpoint.clone(), gossip.clone(), *id)));
                    }
                }
                sender.join_peers(lost).await?;
            }
            Some(message) = peer.outbox.recv() => sender.broadcast(message.into()).await?,
            event = receiver.next() => {
                if let Event::Received(message) = event.ok_or("the subscription has ended")?? {
                    peer.record_receipt(&message.content);
                }
            }
        }
    }
}

fn new_test(name: &str, variant: Variant) -> Test {
    Test::new(name, move |sim| add_peers(sim, move |peer| run(peer, variant)))
}

#[test]
fn passes() {
    assert_passes(new_test("iroh-gossip", Variant::Rejoins));
}

#[test]
#[ignore = "iroh orders its connections by their addresses in memory, so the run with the seed 0 may differ"]
fn repeats() {
    assert_repeats(|| new_test("iroh-gossip-repeats", Variant::Rejoins));
}

#[test]
fn finds_peers_that_join_only_once() {
    assert_finds(new_test("iroh-gossip-planted", Variant::JoinsOnce), "has reached only");
}

#[test]
fn heals_after_two_minutes_apart() {
    new_test("iroh-gossip-apart", Variant::Redials)
        .assert_script(async |script| check_partition(script, Duration::from_secs(120)).await);
}

/// iroh-gossip dials a peer only if its queue for that peer is empty, and a failed dial leaves the queue as
/// it is. So once the dials of both sides have failed, `join_peers` has no effect.
#[test]
#[should_panic = "has reached only the peers {0, 1}"]
fn defect_peers_stay_apart_after_failed_dials() {
    new_test("iroh-gossip-stuck", Variant::Rejoins)
        .assert_script(async |script| check_partition(script, Duration::from_secs(120)).await);
}

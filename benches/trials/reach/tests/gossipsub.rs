//! libp2p's gossipsub with its default settings, on TCP with Noise and Yamux. The peers know each other's
//! addresses.

use std::time::Duration;

use futures::StreamExt;
use libp2p::gossipsub::{Behaviour, Config, Event, IdentTopic, MessageAuthenticity};
use libp2p::identity::Keypair;
use libp2p::swarm::SwarmEvent;
use libp2p::swarm::dial_opts::DialOpts;
use libp2p::{Multiaddr, Swarm, SwarmBuilder, multiaddr::Protocol, noise, tcp, yamux};
use reach::gossip::{
    PORT, Peer, REDIAL_INTERVAL, add_peers, check_partition, check_unnoticed_restart, find_address, to_secret,
};
use reach::search::{assert_finds, assert_passes, assert_repeats};
use rumormill_hosts::{Result, Test};

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    /// Dials lost peers again. If one connection to a peer ends, it closes the others, too.
    Redials,
    /// Dials lost peers again, but keeps their other connections.
    KeepsConnections,
    /// Dials only the peers with lower numbers, and only when it starts. So nobody finds a restarted `peer0`.
    DialsOnce,
}

fn to_keypair(index: usize) -> Keypair {
    Keypair::ed25519_from_bytes(to_secret(index)).expect("any 32 bytes are a key")
}

fn new_swarm(index: usize) -> Result<Swarm<Behaviour>> {
    let keypair = to_keypair(index);
    let behaviour = Behaviour::new(MessageAuthenticity::Signed(keypair.clone()), Config::default())?;
    let builder = SwarmBuilder::with_existing_identity(keypair).with_tokio();
    let builder = builder.with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)?;
    Ok(builder.with_behaviour(|_| behaviour)?.build())
}

async fn run(mut peer: Peer, variant: Variant) -> Result {
    let topic = IdentTopic::new("trial");
    let mut swarm = new_swarm(peer.index)?;
    swarm.behaviour_mut().subscribe(&topic)?;
    swarm.listen_on(format!("/ip4/0.0.0.0/tcp/{PORT}").parse()?)?;

    let targets = peer.list_others().filter(|index| variant != Variant::DialsOnce || *index < peer.index);
    let targets: Vec<_> = targets.map(|index| (index, to_keypair(index).public().to_peer_id())).collect();
    let mut redials = tokio::time::interval(REDIAL_INTERVAL);
    let mut has_dialled = false;
    loop {
        tokio::select! {
            _ = redials.tick(), if !has_dialled || variant != Variant::DialsOnce => {
                has_dialled = true;
                for (index, id) in &targets {
                    let address = Multiaddr::from(find_address(*index).ip()).with(Protocol::Tcp(PORT));
                    // From their listening ports, two peers that dial at once would open one connection, on
                    // which both begin the handshake. That would fail at every tick.
                    let options = DialOpts::peer_id(*id).addresses(vec![address]).allocate_new_port();
                    // The swarm declines if it is connected to that peer, or is dialling it.
                    _ = swarm.dial(options.build());
                }
            }
            Some(message) = peer.outbox.recv() => {
                // A peer without neighbours cannot publish.
                _ = swarm.behaviour_mut().publish(topic.clone(), message);
            }
            event = swarm.select_next_some() => match event {
                SwarmEvent::Behaviour(Event::Message { message, .. }) => peer.record_receipt(&message.data),
                SwarmEvent::ConnectionClosed { peer_id, .. } if variant == Variant::Redials => {
                    _ = swarm.disconnect_peer_id(peer_id);
                }
                _ => {}
            }
        }
    }
}

fn new_test(name: &str, variant: Variant) -> Test {
    Test::new(name, move |sim| add_peers(sim, move |peer| run(peer, variant)))
}

#[test]
fn passes() {
    assert_passes(new_test("gossipsub", Variant::Redials));
}

#[test]
fn repeats() {
    assert_repeats(|| new_test("gossipsub-repeats", Variant::Redials));
}

#[test]
fn finds_peers_that_dial_only_once() {
    assert_finds(new_test("gossipsub-planted", Variant::DialsOnce), "has reached only");
}

#[test]
fn heals_after_two_minutes_apart() {
    new_test("gossipsub-apart", Variant::Redials)
        .assert_script(async |script| check_partition(script, Duration::from_secs(120)).await);
}

#[test]
fn heals_after_an_unnoticed_restart() {
    new_test("gossipsub-restart", Variant::Redials).assert_script(check_unnoticed_restart);
}

/// gossipsub sends its subscriptions only on the first connection to a peer. So a peer that is back before
/// its old connections have ended never learns them.
#[test]
#[should_panic = "has reached only the peers {1}"]
fn defect_a_restarted_peer_learns_no_subscriptions() {
    new_test("gossipsub-stuck", Variant::KeepsConnections).assert_script(check_unnoticed_restart);
}

//! Five peers that gossip on one topic, and are partitioned and killed. Each trial supplies its library.
//!
//! Gossip is best effort, so any message may be lost during the faults. After them, a new message of each
//! peer must reach all others.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use rumormill_hosts::{Fault, Result, Script, Sim, address};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::sleep;

pub const PORT: u16 = 4000;

/// The time between two attempts of a peer to reach those that it has lost.
pub const REDIAL_INTERVAL: Duration = Duration::from_secs(5);

const PEER_COUNT: usize = 5;

/// The time that a new message gets to reach all peers.
const SPREAD_TIME: Duration = Duration::from_secs(2);

/// What a library's task gets from its host.
pub struct Peer {
    pub index: usize,
    /// The messages to publish.
    pub outbox: UnboundedReceiver<Vec<u8>>,
    ledger: Ledger,
}

impl Peer {
    pub fn list_others(&self) -> impl Iterator<Item = usize> + use<> {
        let own = self.index;
        (0..PEER_COUNT).filter(move |index| *index != own)
    }

    pub fn record_receipt(&self, message: &[u8]) {
        let number = usize::from_le_bytes(message.try_into().expect("the message is intact"));
        self.ledger.lock()[number].insert(self.index);
    }
}

/// For each message of a run, the peers that have it.
#[derive(Clone, Default)]
struct Ledger(Arc<Mutex<Vec<BTreeSet<usize>>>>);

impl Ledger {
    fn lock(&self) -> MutexGuard<'_, Vec<BTreeSet<usize>>> {
        self.0.lock().expect("no host has panicked")
    }
}

/// What the steps of a host get.
struct Publisher {
    index: usize,
    outbox: UnboundedSender<Vec<u8>>,
    ledger: Ledger,
}

impl Publisher {
    /// Publishes a new message, and returns its number.
    fn publish(&self) -> Result<usize> {
        let mut holders = self.ledger.lock();
        let number = holders.len();
        holders.push(BTreeSet::from([self.index]));
        self.outbox.send(number.to_le_bytes().to_vec())?;
        Ok(number)
    }

    async fn check_spread(&self) -> Result {
        let number = self.publish()?;
        sleep(SPREAD_TIME).await;

        let holders = &self.ledger.lock()[number];
        if holders.len() < PEER_COUNT {
            return Err(format!("a new message has reached only the peers {holders:?}").into());
        }
        Ok(())
    }
}

/// Adds the peers, each of which spawns `run` at each start.
pub fn add_peers<F>(sim: &mut Sim, run: impl Fn(Peer) -> F + 'static)
where
    F: Future<Output = Result> + Send + 'static,
{
    let ledger = Ledger::default();
    sim.hosts("peer", PEER_COUNT, async move |index| {
        let (sender, receiver) = unbounded_channel();
        let task = run(Peer { index, outbox: receiver, ledger: ledger.clone() });
        tokio::spawn(async { task.await.expect("the peer runs") });
        Ok(Publisher { index, outbox: sender, ledger: ledger.clone() })
    })
    .with_faults([Fault::Kill])
    .step("publish", async |publisher, _| publisher.publish().map(drop))
    .eventually(async |publisher| publisher.check_spread().await);
    sim.warmup(Duration::from_secs(1));
}

/// Separates two peers from the rest for so long, and then checks that a new message reaches all within a
/// minute.
pub async fn check_partition(script: Script, length: Duration) -> Result {
    script.set_time_limit(length + Duration::from_secs(120));
    sleep(REDIAL_INTERVAL).await;
    script.partition(["peer0", "peer1"], ["peer2", "peer3", "peer4"]);
    sleep(length).await;
    script.heal();

    sleep(Duration::from_secs(60)).await;
    script.on("peer0", async |publisher: &mut Publisher| publisher.check_spread().await).await
}

/// Restarts `peer1` while the others cannot see its connections end, and checks a minute later that a new
/// message of that peer reaches all.
pub async fn check_unnoticed_restart(script: Script) -> Result {
    sleep(REDIAL_INTERVAL).await;
    script.partition(["peer1"], ["peer0", "peer2", "peer3", "peer4"]);
    sleep(Duration::from_millis(10)).await;
    script.kill("peer1");
    sleep(Duration::from_millis(10)).await;
    script.heal();
    script.restart("peer1");

    sleep(Duration::from_secs(60)).await;
    script.on("peer1", async |publisher: &mut Publisher| publisher.check_spread().await).await
}

pub fn find_address(index: usize) -> SocketAddr {
    address(&format!("peer{index}:{PORT}"))
}

/// Returns the secret key of a peer, which stays the same when it restarts.
pub fn to_secret(index: usize) -> [u8; 32] {
    [u8::try_from(index).expect("there are few peers") + 1; 32]
}

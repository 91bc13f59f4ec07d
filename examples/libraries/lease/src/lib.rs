//! A node that uses the clocks and the random numbers of the machine, as dependencies do.
//! It sends heartbeats at random intervals, and tracks which peers still have their leases.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "they are the subject of this example"
)]

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant, SystemTime};

use rand_0_8::RngCore as _;
use rumormill::prelude::*;
use rumormill::workload::echo::{Echo, Request, Response};
use serde::{Deserialize, Serialize};

const LEASE: Duration = Duration::from_millis(500);

/// A heartbeat with something from each source, so that the digest of a run covers them all.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The time on the sender's wall clock.
    pub sent: SystemTime,
    /// One number from each version of `rand`, and two from the system.
    pub numbers: [u64; 5],
    /// The numbers from 0 to 7 in the order of a new set, and in that of the set on the disk.
    pub orders: [Vec<u8>; 2],
}

impl Heartbeat {
    /// Reads all sources.
    pub fn draw(stored: &HashSet<u8>) -> Heartbeat {
        use rand::TryRng as _;

        let of_system = rand::rngs::SysRng.try_next_u64().expect("the system has random numbers");
        let of_system_call = rand_0_8::rngs::OsRng.next_u64();
        Heartbeat {
            sent: SystemTime::now(),
            numbers: [rand::random(), rand_0_9::random(), rand_0_8::random(), of_system, of_system_call],
            orders: [(0..8).collect::<HashSet<u8>>().into_iter().collect(), stored.iter().copied().collect()],
        }
    }
}

/// A node that trusts a peer for half a second after each heartbeat.
#[derive(Clone)]
pub struct Member {
    /// The latest heartbeat that this node has sent.
    pub sent: Heartbeat,
    heard: HashMap<NodeId, Instant>,
    last_tick: Instant,
    stored: HashSet<u8>,
}

impl Member {
    /// Returns the number of peers whose leases have ended.
    pub fn count_expired(&self) -> usize {
        self.heard.values().filter(|heard| heard.elapsed() > LEASE).count()
    }
}

impl Node for Member {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    type Workload = Echo;
    type Config = ();
    type Message = Portable<Heartbeat>;
    type Timer = ();
    type Durable = Opaque<HashSet<u8>>;

    fn start(_: &(), Opaque(mut stored): Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        stored.extend(0..8);
        ctx.set_timer((), Span::ZERO);
        Member { sent: Heartbeat::draw(&stored), heard: HashMap::new(), last_tick: Instant::now(), stored }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, from: NodeId, _: Self::Message, _: &mut Context<'_, Self>) {
        self.heard.insert(from, Instant::now());
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        assert!(Instant::now() >= self.last_tick, "an Instant has gone back");
        self.last_tick = Instant::now();
        ctx.set_timer((), Span::from_millis(rand::random_range(50..150)));

        self.sent = Heartbeat::draw(&self.stored);
        for peer in ctx.peers() {
            ctx.send(peer, Portable(self.sent.clone()));
        }
    }

    fn to_durable(&self) -> Self::Durable {
        Opaque(self.stored.iter().copied().collect::<HashSet<_>>())
    }

    fn inspect_state(&self) -> impl Serialize {
        Heartbeat::draw(&self.stored)
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .sometimes("a lease has ended", |view| view.nodes().any(|(_, node)| node.count_expired() > 0))
    }
}

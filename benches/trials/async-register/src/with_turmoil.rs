//! The same register and bugs under turmoil, with all that its user has to write: RPCs, a disk, clients,
//! faults and a check. Usage: abd-turmoil BUG FIRST_SEED. It runs until a seed fails.

use std::cell::{Cell, RefCell};
use std::cmp::max_by_key;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio::task::{JoinSet, spawn_local};
use tokio::time::{sleep, timeout};
use turmoil::net::UdpSocket;

const NODES: [&str; 3] = ["n0", "n1", "n2"];
const PORT: u16 = 7000;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Version {
    tag: (u64, usize),
    value: u64,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Message {
    Request { written: Option<u64> },
    Done { value: u64 },
    Query,
    Has { version: Version },
    Store { version: Version },
    Stored,
}

// The protocol.

struct Abd {
    me: usize,
    bug: String,
    rpc: Rc<Rpc>,
    memory: Cell<Version>,
    disk: Rc<Cell<Version>>,
}

impl Abd {
    async fn handle(self: Rc<Self>, message: Message) -> Option<Message> {
        match message {
            Message::Request { written } => {
                let mut version = Version::default();
                for answer in self.ask_majority(Message::Query).await? {
                    if let Message::Has { version: other } = answer {
                        version = max_by_key(other, version, |version| version.tag);
                    }
                }

                if let Some(value) = written {
                    version = Version { tag: (version.tag.max(self.memory.get().tag).0 + 1, self.me), value };
                    self.memory.set(version);
                    if self.bug != "unsynced_tag" {
                        self.clone().sync().await;
                    }
                }

                if written.is_some() || self.bug != "no_write_back" {
                    self.ask_majority(Message::Store { version }).await?;
                }
                Some(Message::Done { value: version.value })
            }
            Message::Query => {
                let version = self.memory.get();
                if self.bug != "unsynced_query" {
                    self.sync().await;
                }
                Some(Message::Has { version })
            }
            Message::Store { version } => {
                self.memory.set(max_by_key(version, self.memory.get(), |version| version.tag));
                let sync = spawn_local(self.clone().sync());
                if self.bug != "early_ack" {
                    sync.await.ok()?;
                }
                Some(Message::Stored)
            }
            _ => None,
        }
    }

    async fn ask_majority(&self, message: Message) -> Option<Vec<Message>> {
        let mut calls = JoinSet::new();
        for node in NODES {
            calls.spawn_local(self.rpc.clone().call(node, message));
        }

        let mut answers = Vec::new();
        let majority = async {
            while answers.len() <= NODES.len() / 2 {
                answers.extend(calls.join_next().await.and_then(Result::ok));
            }
        };
        timeout(Duration::from_millis(200), majority).await.ok()?;
        Some(answers)
    }

    // A disk that loses what is not synced.
    async fn sync(self: Rc<Self>) {
        let version = self.memory.get();
        sleep(Duration::from_millis(3)).await;
        self.disk.set(max_by_key(version, self.disk.get(), |version| version.tag));
    }
}

// RPCs over UDP.

struct Rpc {
    socket: UdpSocket,
    last_id: Cell<u64>,
    calls: RefCell<BTreeMap<u64, oneshot::Sender<Message>>>,
}

impl Rpc {
    async fn bind() -> std::io::Result<Rc<Rpc>> {
        let last_id = Cell::new(turmoil::sim_elapsed().unwrap_or_default().as_nanos() as u64);
        Ok(Rc::new(Rpc {
            socket: UdpSocket::bind(("0.0.0.0", PORT)).await?,
            last_id,
            calls: RefCell::default(),
        }))
    }

    async fn call(self: Rc<Self>, to: &str, message: Message) -> Message {
        let id = self.last_id.get() + 1;
        let (sender, answer) = oneshot::channel();
        self.last_id.set(id);
        self.calls.borrow_mut().insert(id, sender);
        _ = self.socket.send_to(&serde_json::to_vec(&(id, false, message)).unwrap(), (to, PORT)).await;
        answer.await.unwrap()
    }

    async fn serve(self: Rc<Self>, node: Option<Rc<Abd>>) -> turmoil::Result {
        let mut buffer = [0; 256];
        loop {
            let (length, from) = self.socket.recv_from(&mut buffer).await?;
            let (id, is_answer, message): (u64, bool, Message) = serde_json::from_slice(&buffer[..length])?;
            if is_answer {
                _ = self.calls.borrow_mut().remove(&id).map(|caller| caller.send(message));
            } else if let Some(node) = node.clone() {
                spawn_local(async move {
                    if let Some(answer) = node.clone().handle(message).await {
                        _ = node
                            .rpc
                            .socket
                            .send_to(&serde_json::to_vec(&(id, true, answer)).unwrap(), from)
                            .await;
                    }
                });
            }
        }
    }
}

// The test.

/// For each value, the earliest end and the latest start of the operations that wrote or read it.
type Zones = BTreeMap<u64, (Duration, Duration)>;

async fn client(rpc: Rc<Rpc>, mut rng: SmallRng, zones: Rc<RefCell<Zones>>) {
    loop {
        sleep(Duration::from_millis(rng.random_range(1..20))).await;
        let start = turmoil::elapsed();
        let written = rng.random_bool(0.5).then(|| rng.random());
        if let Some(value) = written {
            zones.borrow_mut().insert(value, (Duration::MAX, start));
        }

        let call = rpc.clone().call(NODES[rng.random_range(0..3)], Message::Request { written });
        if let Ok(Message::Done { value }) = timeout(Duration::from_millis(250), call).await {
            let mut zones = zones.borrow_mut();
            let zone = zones.get_mut(&value).expect("somebody wrote the value");
            *zone = (zone.0.min(turmoil::elapsed()), zone.1.max(start));
        }
    }
}

/// With unique values, a register is linearizable unless each of two values must come before the other.
fn find_conflict(zones: &Zones) -> Option<(u64, u64)> {
    let pairs = zones.iter().flat_map(|a| zones.range(..a.0).map(move |b| (a, b)));
    pairs.filter(|((_, a), (_, b))| a.0 < b.1 && b.0 < a.1).map(|(a, b)| (*a.0, *b.0)).next()
}

fn run(bug: &str, seed: u64) -> turmoil::Result<Option<(u64, u64)>> {
    let mut rng = SmallRng::seed_from_u64(seed);
    let mut sim =
        turmoil::Builder::new().rng_seed(seed).max_message_latency(Duration::from_millis(30)).build();
    for (me, name) in NODES.into_iter().enumerate() {
        let disk = Rc::new(Cell::new(Version::default()));
        sim.host(name, move || {
            let disk = disk.clone();
            let bug = bug.to_owned();
            async move {
                let rpc = Rpc::bind().await?;
                rpc.clone()
                    .serve(Some(Rc::new(Abd { me, bug, rpc, memory: Cell::new(disk.get()), disk })))
                    .await
            }
        });
    }

    let zones = Rc::new(RefCell::new(Zones::from([(0, Default::default())])));
    let shared = zones.clone();
    let rngs = [(); 4].map(|()| SmallRng::from_rng(&mut rng));
    sim.client("clients", async move {
        let rpc = Rpc::bind().await?;
        for rng in rngs {
            spawn_local(client(rpc.clone(), rng, shared.clone()));
        }
        rpc.serve(None).await
    });

    while sim.elapsed() < Duration::from_secs(5) {
        // A step is a millisecond.
        if rng.random_ratio(1, 100) {
            let first = rng.random_range(0..3);
            let a = NODES[first];
            let b = NODES[(first + 1) % 3];
            match rng.random_range(0..8) {
                0 => sim.partition(a, b),
                1 => sim.hold(a, b),
                2..5 => sim.release(a, b),
                5 => sim.crash(a),
                _ => sim.bounce(a),
            }
        }
        sim.step()?;
    }
    Ok(find_conflict(&zones.borrow()))
}

fn main() -> turmoil::Result {
    let arguments: Vec<String> = std::env::args().collect();
    for seed in arguments[2].parse()?.. {
        if let Some(values) = run(&arguments[1], seed)? {
            return Err(format!("seed {seed}: no order explains the values {values:?}").into());
        }
    }
    Ok(())
}

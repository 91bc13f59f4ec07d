//! Multi-Paxos on one-way datagrams, which replicates its whole state.
//! All nodes send heartbeats to each other, and forward requests to the lowest node that they hear.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown as _, Result, Sim, address};
use serde::{Deserialize, Serialize};
use tokio::net::UdpSocket;
use tokio::time::{Instant, interval, timeout};

const NODES: [&str; 3] = ["db0:80", "db1:80", "db2:80"];
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(80);
const MAX_SILENCE: Duration = Duration::from_millis(350);
const REQUEST_TIMEOUT: Duration = Duration::from_millis(300);

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bug {
    None,
    /// A new leader keeps its own state.
    OwnState,
    /// A new leader takes the state with the highest version, whatever its ballot.
    HighestVersion,
    /// A restart forgets a promise.
    ForgottenPromise,
}

/// A round, and the node that leads it.
type Ballot = (u64, usize);

/// The replicated register. Of two states, that with the higher ballot is newer, and then the higher version.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct State {
    ballot: Ballot,
    version: u64,
    value: Option<u64>,
    /// The number of each client's latest request.
    executed: [u64; 2],
}

#[derive(Clone, Copy, Default)]
struct Disk {
    promised: Ballot,
    state: State,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Request {
    reply_to: SocketAddr,
    client: usize,
    number: u64,
    written: Option<u64>,
}

#[derive(Serialize, Deserialize)]
enum Message {
    Heartbeat { node: usize, promised: Ballot },
    Prepare(Ballot),
    Promise(Ballot, State),
    Accept(State),
    Accepted(Ballot, u64),
    Request(Request),
    Forwarded(Request),
    Reply { number: u64, value: Option<u64> },
}

async fn send(socket: &UdpSocket, message: &Message, to: SocketAddr) {
    _ = socket.send_to(&serde_json::to_vec(message).expect("a message is JSON"), to).await;
}

async fn receive(socket: &UdpSocket) -> Result<(Message, SocketAddr)> {
    let mut bytes = [0; 256];
    let (length, from) = socket.recv_from(&mut bytes).await?;
    Ok((serde_json::from_slice(&bytes[..length])?, from))
}

struct Node {
    me: usize,
    bug: Bug,
    socket: UdpSocket,
    disk: Rc<Cell<Disk>>,
    heard_at: [Instant; 3],
    highest_round: u64,
    /// The ballot that this process has begun last.
    ballot: Option<Ballot>,
    /// Whether another node has promised that ballot. The two are a majority.
    is_elected: bool,
    /// The requests that wait for their versions, each with its result.
    waiting: BTreeMap<u64, (Request, Option<u64>)>,
}

impl Node {
    fn find_leader(&self) -> usize {
        (0..self.me).find(|node| self.heard_at[*node].elapsed() < MAX_SILENCE).unwrap_or(self.me)
    }

    fn is_leading(&self) -> bool {
        self.is_elected && self.ballot == Some(self.disk.get().promised)
    }

    async fn broadcast(&self, message: Message) {
        for node in (0..NODES.len()).filter(|node| *node != self.me) {
            send(&self.socket, &message, address(NODES[node])).await;
        }
    }

    async fn tick(&mut self) {
        let disk = self.disk.get();
        self.broadcast(Message::Heartbeat { node: self.me, promised: disk.promised }).await;
        if self.find_leader() == self.me && (!self.is_leading() || self.highest_round > disk.promised.0) {
            let promised = (self.highest_round.max(disk.promised.0) + 1, self.me);
            self.disk.set(Disk { promised, ..disk });
            self.ballot = Some(promised);
            self.is_elected = false;
            self.waiting.clear();
            self.broadcast(Message::Prepare(promised)).await;
        }
    }

    async fn handle(&mut self, message: Message, from: SocketAddr) {
        let Disk { promised, state } = self.disk.get();
        match message {
            Message::Heartbeat { node, promised: other } => {
                self.heard_at[node] = Instant::now();
                self.highest_round = self.highest_round.max(other.0 + u64::from(other > promised));
            }
            Message::Prepare(ballot) if ballot > promised => {
                self.disk.set(Disk { promised: ballot, state });
                send(&self.socket, &Message::Promise(ballot, state), from).await;
            }
            Message::Promise(ballot, other)
                if self.ballot == Some(ballot) && ballot == promised && !self.is_elected =>
            {
                self.is_elected = true;
                self.disk.set(Disk { promised, state: State { ballot, ..self.choose_state(state, other) } });
            }
            Message::Accept(other) if other.ballot >= promised => {
                self.disk.set(Disk { promised: other.ballot, state: state.max(other) });
                send(&self.socket, &Message::Accepted(other.ballot, other.version), from).await;
            }
            Message::Accepted(ballot, version) if self.ballot == Some(ballot) => {
                if let Some((request, value)) = self.waiting.remove(&version) {
                    send(&self.socket, &Message::Reply { number: request.number, value }, request.reply_to)
                        .await;
                }
            }
            Message::Request(request) | Message::Forwarded(request) if self.is_leading() => {
                self.propose(request).await
            }
            Message::Request(request) => {
                let forwarded = Message::Forwarded(request);
                send(&self.socket, &forwarded, address(NODES[self.find_leader()])).await;
            }
            _ => {}
        }
    }

    fn choose_state(&self, own: State, other: State) -> State {
        match self.bug {
            Bug::OwnState => own,
            Bug::HighestVersion => std::cmp::max_by_key(own, other, |state| (state.version, state.ballot)),
            Bug::None | Bug::ForgottenPromise => own.max(other),
        }
    }

    async fn propose(&mut self, request: Request) {
        let Disk { promised, mut state } = self.disk.get();
        if request.number <= state.executed[request.client] {
            return;
        }

        state.executed[request.client] = request.number;
        state.version += 1;
        state.value = request.written.or(state.value);
        self.disk.set(Disk { promised, state });
        self.waiting.insert(state.version, (request, state.value));
        self.broadcast(Message::Accept(state)).await;
    }
}

async fn run_node(me: usize, bug: Bug, disk: Rc<Cell<Disk>>) -> Result {
    if bug == Bug::ForgottenPromise {
        disk.update(|disk| Disk { promised: disk.state.ballot, ..disk });
    }
    let mut node = Node {
        me,
        bug,
        socket: UdpSocket::bind("0.0.0.0:80").await?,
        disk,
        heard_at: [Instant::now(); 3],
        highest_round: 0,
        ballot: None,
        is_elected: false,
        waiting: BTreeMap::new(),
    };

    let mut ticks = interval(HEARTBEAT_INTERVAL);
    loop {
        tokio::select! {
            _ = ticks.tick() => node.tick().await,
            received = receive(&node.socket) => {
                let (message, from) = received?;
                node.handle(message, from).await;
            }
        }
    }
}

struct Client {
    socket: UdpSocket,
    index: usize,
    node: usize,
    request_count: u64,
}

impl Client {
    async fn execute(&mut self, written: Option<u64>) -> Result<Option<u64>> {
        self.request_count += 1;
        let reply_to = address(["app0:80", "app1:80"][self.index]);
        let request = Request { reply_to, client: self.index, number: self.request_count, written };
        send(&self.socket, &Message::Request(request), address(NODES[self.node])).await;

        let result = timeout(REQUEST_TIMEOUT, self.await_reply()).await;
        if result.is_err() {
            self.node = (self.node + 1) % NODES.len();
        }
        result.or_unknown()?
    }

    async fn await_reply(&self) -> Result<Option<u64>> {
        loop {
            if let (Message::Reply { number, value }, _) = receive(&self.socket).await?
                && number == self.request_count
            {
                return Ok(value);
            }
        }
    }
}

pub fn describe(sim: &mut Sim, bug: Bug) {
    let disks: [Rc<Cell<Disk>>; 3] = Default::default();
    sim.warmup(Duration::from_millis(500));
    sim.hosts("db", NODES.len(), async move |me| run_node(me, bug, Rc::clone(&disks[me])).await)
        .with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |index| {
        Ok(Client { socket: UdpSocket::bind("0.0.0.0:80").await?, index, node: index, request_count: 0 })
    })
    .step("set", async |client, step| client.execute(Some(step.register("k").begin_write())).await.map(drop))
    .step("get", async |client, step| {
        step.register("k").record_read(client.execute(None).await?);
        Ok(())
    });
}

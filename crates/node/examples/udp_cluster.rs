//! A node in an event loop of its own: three processes replicate a set over UDP, and each keeps it in a
//! folder.
//!
//!     cargo run -p rumormill-node --example udp_cluster -- FOLDER
//!
//! The program starts itself three times, adds a value at one node, and waits until all have it.
//! Then it kills them, starts them again, and reads what they have kept. `run_node` is the part to copy.
#![allow(clippy::disallowed_methods, clippy::print_stdout, reason = "the loop around a node does real I/O")]

use std::collections::BTreeMap;
use std::hash::BuildHasher as _;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rumormill_node::data_folder::DataFolder;
use rumormill_node::driver::{Action, Driver};
use rumormill_node::node::{Call, Context, Node};
use rumormill_node::time::{Span, Time};
use rumormill_node::workload::g_set::{GSet, Request, Response};
use rumormill_node::{Members, NodeId, Value, ValueSet};
use serde::{Deserialize, Serialize};

type Result<T, E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

const NODE_COUNT: u32 = 3;
const GOSSIP_PERIOD: Span = Span::from_millis(20);
const MAX_DATAGRAM_BYTES: usize = 65_507;
/// An address on loopback, whose port the system chooses.
const ANY_PORT: &str = "127.0.0.1:0";

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Gossip { values: ValueSet },
}

/// A node that regularly sends all its values to a random peer. The simulator can run this type as it is.
struct Replica(ValueSet);

impl Node for Replica {
    type Workload = GSet;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start((): &(), values: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), GOSSIP_PERIOD);
        Replica(values)
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { element } => {
                self.0.insert(element);
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.0.list() }),
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Gossip { values }: Message, _: &mut Context<'_, Self>) {
        for value in values.iter() {
            self.0.insert(value.clone());
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(1, None, Message::Gossip { values: self.0.clone() });
        ctx.set_timer((), GOSSIP_PERIOD);
    }

    fn durable(&self) -> &ValueSet {
        &self.0
    }
}

/// What a node receives.
#[derive(Serialize, Deserialize)]
enum Datagram {
    Message(NodeId, Message),
    Request(Request),
}

/// Runs a node until an error occurs. `addresses` has those of all nodes, in the order of their ids.
fn run_node(me: NodeId, socket: &UdpSocket, addresses: &[SocketAddr], folder: &Path) -> Result<()> {
    let members = Members::all(NODE_COUNT);
    let names: Vec<String> = members.iter().map(|node| node.to_string()).collect();
    let mut folder = DataFolder::open_in(folder, "replica", &names[me.index()])?;
    let stored = folder.load(&names[me.index()], &names)?;

    // This is the monotonic clock, for timers. The driver gives `ctx.now()` the system's time.
    let started = Instant::now();
    let age = folder.age();
    let now = || Time::from_nanos(started.elapsed().as_nanos() as u64) + age;
    #[allow(clippy::disallowed_types, reason = "each start needs another seed")]
    let seed = std::hash::RandomState::new().hash_one(me);
    let mut driver = Driver::<Replica>::start_with_system_clock((), stored, me, members, seed, now());

    let mut callers: BTreeMap<u64, SocketAddr> = BTreeMap::new();
    let mut next_call = 0;
    let mut buffer = vec![0; MAX_DATAGRAM_BYTES];
    loop {
        driver.fire_timers(now());
        while let Some(action) = driver.next_action() {
            match action {
                Action::Store(state) => folder.store(&state)?,
                Action::Send(to, message) => {
                    send(socket, addresses[to.index()], &Datagram::Message(me, message))?
                }
                Action::Reply(call, result) => {
                    if let Some(caller) = callers.remove(&call) {
                        send(socket, caller, &result.map_err(|rejection| rejection.text))?;
                    }
                }
                Action::Ask(..) | Action::Emit(_) => {}
            }
        }

        // A socket does not accept a timeout of zero.
        let timeout = driver.next_timer().map(|due| Duration::from_nanos(due.since(now()).as_nanos().max(1)));
        socket.set_read_timeout(timeout)?;
        let Ok((length, sender)) = socket.recv_from(&mut buffer) else { continue };

        // Invalid datagrams are dropped.
        match serde_json::from_slice(&buffer[..length]) {
            Ok(Datagram::Message(from, message)) => _ = driver.message(from, message, now()),
            Ok(Datagram::Request(request)) => {
                callers.insert(next_call, sender);
                driver.request(next_call, request, now());
                next_call += 1;
            }
            Err(_) => {}
        }
    }
}

/// Sends a datagram. A failed send is a lost message, which the protocol tolerates.
fn send(socket: &UdpSocket, to: SocketAddr, content: &impl Serialize) -> Result<()> {
    _ = socket.send_to(&serde_json::to_vec(content)?, to);
    Ok(())
}

/// Runs a child process: it prints its address, reads those of all nodes, and then runs its node until its
/// parent closes stdin.
fn run_child(me: NodeId, folder: &Path) -> Result<()> {
    let socket = UdpSocket::bind(ANY_PORT)?;
    println!("{}", socket.local_addr()?);
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;

    let addresses: Vec<SocketAddr> = serde_json::from_str(&line)?;

    std::thread::spawn(|| {
        _ = io::copy(&mut io::stdin(), &mut io::sink());
        std::process::exit(0);
    });

    run_node(me, &socket, &addresses, folder)
}

/// The processes of all nodes. Dropping this value kills them.
#[derive(Default)]
struct Cluster {
    children: Vec<Child>,
    addresses: Vec<SocketAddr>,
}

impl Cluster {
    fn start(folder: &Path) -> Result<Cluster> {
        let mut cluster = Cluster::default();
        for node in Members::all(NODE_COUNT).iter() {
            let mut command = Command::new(std::env::current_exe()?);
            command.arg(folder).arg(node.to_string());
            let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
            let mut line = String::new();
            BufReader::new(child.stdout.take().expect("stdout is a pipe")).read_line(&mut line)?;
            cluster.children.push(child);
            cluster.addresses.push(line.trim().parse()?);
        }

        let addresses = serde_json::to_string(&cluster.addresses)?;
        for child in &mut cluster.children {
            writeln!(child.stdin.as_mut().expect("stdin is a pipe"), "{addresses}")?;
        }
        Ok(cluster)
    }

    /// Sends a request until the node answers. Both requests of a set may safely be repeated.
    fn call(&mut self, node: NodeId, request: &Request) -> Result<Response> {
        let socket = UdpSocket::bind(ANY_PORT)?;
        socket.set_read_timeout(Some(Duration::from_millis(200)))?;
        let mut buffer = vec![0; MAX_DATAGRAM_BYTES];
        while self.children[node.index()].try_wait()?.is_none() {
            send(&socket, self.addresses[node.index()], &Datagram::Request(request.clone()))?;
            if let Ok(length) = socket.recv(&mut buffer) {
                let result: Result<Response, String> = serde_json::from_slice(&buffer[..length])?;
                return Ok(result?);
            }
        }

        Err(format!("{node} has exited").into())
    }

    fn read(&mut self, node: NodeId) -> Result<Vec<Value>> {
        match self.call(node, &Request::Read)? {
            Response::ReadOk { value } => Ok(value.iter().cloned().collect()),
            Response::AddOk => Err("a read got the response to an add".into()),
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for child in &mut self.children {
            _ = child.kill();
            _ = child.wait();
        }
    }
}

fn run_parent(folder: &Path) -> Result<()> {
    let value = Value::from(42);
    let mut cluster = Cluster::start(folder)?;
    cluster.call(NodeId(0), &Request::Add { element: value.clone() })?;
    for node in Members::all(NODE_COUNT).iter() {
        while !cluster.read(node)?.contains(&value) {
            std::thread::sleep(Duration::from_millis(10));
        }
        println!("{node} has {value}");
    }

    drop(cluster);
    println!("all nodes are killed");
    let mut cluster = Cluster::start(folder)?;
    for node in Members::all(NODE_COUNT).iter() {
        println!("{node} has kept {}", serde_json::to_string(&cluster.read(node)?)?);
    }
    Ok(())
}

fn main() -> Result<(), String> {
    let result = match &std::env::args().collect::<Vec<_>>()[1..] {
        [folder] => run_parent(folder.as_ref()),
        [folder, node] => node.parse().map_err(Box::from).and_then(|node| run_child(node, folder.as_ref())),
        _ => Err("usage: udp_cluster FOLDER".into()),
    };
    result.map_err(|error| error.to_string())
}

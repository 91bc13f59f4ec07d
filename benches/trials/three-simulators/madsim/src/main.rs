//! The system under madsim. It exits with 1 at the first failure.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use madsim::net::NetSim;
use madsim::runtime::{Handle, Runtime};
use madsim::task::NodeId;

// With a path of its own, a file would look for its modules next to itself.
#[path = "../../src"]
mod shared {
    pub mod by_hand;
    pub mod system;
}

use by_hand::{Fault, HOST_COUNT, Judge, RUN_LENGTH, check, draw_faults, draw_pace, list_pairs, run_client};
use shared::{by_hand, system};
use system::node::run_node;
use system::random::Random;
use system::wire::{echo_blocks, ping, pong, send_blocks};
use system::world::{Bug, World};
use system::{NODE_COUNT, read_arguments};

mod runtime {
    use std::io::Result;
    use std::net::SocketAddr;

    use madsim::net::TcpListener;
    pub use madsim::net::TcpStream as Stream;
    pub use madsim::task::spawn;
    pub use madsim::time::{Instant, sleep, sleep_until, timeout};

    pub fn address(host: usize) -> SocketAddr {
        ([10, 0, 0, 1 + host as u8], 80).into()
    }

    pub async fn listen(me: usize) -> Result<TcpListener> {
        TcpListener::bind(address(me)).await
    }

    pub async fn accept(listener: &mut TcpListener) -> Result<Stream> {
        Ok(listener.accept().await?.0)
    }

    pub async fn connect(node: usize) -> Result<Stream> {
        Stream::connect(address(node)).await
    }
}

fn new_runtime(seed: u64) -> Runtime {
    let mut config = madsim::Config::default();
    config.net.send_latency = Duration::from_micros(100)..Duration::from_millis(6);
    Runtime::with_seed_and_config(seed, config)
}

async fn run_host(index: usize, world: Arc<World>, judge: Arc<Mutex<Judge>>) {
    match index.checked_sub(NODE_COUNT) {
        None => run_node(index, world, madsim::rand::random()).await.expect("a node serves forever"),
        Some(client) => run_client(client, judge, madsim::rand::random()).await,
    }
}

fn add_hosts(count: usize, world: &Arc<World>, judge: &Arc<Mutex<Judge>>) -> Vec<NodeId> {
    let handle = Handle::current();
    let mut hosts = Vec::new();
    for index in 0..count {
        let world = Arc::clone(world);
        let judge = Arc::clone(judge);
        let host = handle.create_node().ip(runtime::address(index).ip());
        hosts.push(host.init(move || run_host(index, Arc::clone(&world), Arc::clone(&judge))).build().id());
    }
    hosts
}

fn inject(fault: Fault, hosts: &[NodeId]) {
    match fault {
        Fault::Restart(node) => {
            Handle::current().kill(hosts[node]);
            Handle::current().restart(hosts[node]);
        }
        Fault::Partition(cuts) => {
            let net = NetSim::current();
            for (a, b) in list_pairs() {
                let is_cut = cuts.contains(&(a, b)) || cuts.contains(&(b, a));
                for (from, to) in [(hosts[a], hosts[b]), (hosts[b], hosts[a])] {
                    if is_cut { net.clog_link(from, to) } else { net.unclog_link(from, to) }
                }
            }
        }
    }
}

async fn run_with_faults(world: Arc<World>, mut random: Random) -> Result<(), &'static str> {
    let judge = Arc::default();
    let hosts = add_hosts(HOST_COUNT, &world, &judge);
    let began = runtime::Instant::now();
    let pace = draw_pace(&mut random);
    while began.elapsed() < RUN_LENGTH {
        let (wait, faults) = draw_faults(pace, &mut random);
        runtime::sleep(wait).await;
        check(&world, &judge)?;
        for fault in faults {
            inject(fault, &hosts);
        }
    }
    Ok(())
}

/// Runs a server and its client on two hosts, until the client returns.
fn run_pair(
    server: impl Future<Output = io::Result<()>> + Send + 'static,
    client: impl Future<Output = io::Result<()>> + Send + 'static,
) -> io::Result<()> {
    let simulator = new_runtime(0);
    let hosts = [0, 1].map(|host| simulator.create_node().ip(runtime::address(host).ip()).build());
    hosts[0].spawn(server);
    simulator.block_on(hosts[1].spawn(client))?
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (mode, number) = read_arguments();
    match &*mode {
        "ping" => run_pair(pong(), ping(number))?,
        "echo" => run_pair(echo_blocks(), send_blocks(number))?,
        "idle" => new_runtime(0).block_on(async {
            add_hosts(NODE_COUNT, &World::new(Bug::None), &Arc::default());
            runtime::sleep(Duration::from_secs(number)).await;
        }),
        bug => {
            let mut random = Random(number);
            loop {
                let seed = random.below(u64::MAX);
                new_runtime(seed).block_on(run_with_faults(World::new(Bug::parse(bug)), Random(seed)))?;
            }
        }
    }
    Ok(())
}

//! The system on simulated hosts. It exits with 1 at the first failure, which it does not shrink.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::Duration;

use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Sim, Test, probes};

mod system;

use system::client::Client;
use system::node::run_node;
use system::wire::{echo_blocks, ping, pong, send_blocks};
use system::world::{Bug, World};
use system::{CLIENT_COUNT, KEY_COUNT, NODE_COUNT, read_arguments};

mod runtime {
    use std::io::Result;

    use tokio::net::TcpListener;
    pub use tokio::net::TcpStream as Stream;
    pub use tokio::spawn;
    pub use tokio::time::{Instant, sleep, sleep_until, timeout};

    pub async fn listen(_: usize) -> Result<TcpListener> {
        TcpListener::bind("0.0.0.0:80").await
    }

    pub async fn accept(listener: &mut TcpListener) -> Result<Stream> {
        Ok(listener.accept().await?.0)
    }

    pub async fn connect(node: usize) -> Result<Stream> {
        Stream::connect(rumormill_hosts::address(["node0:80", "node1:80", "node2:80"][node])).await
    }
}

const KEY_NAMES: [&str; KEY_COUNT as usize] = ["a", "b"];

fn add_nodes(sim: &mut Sim, world: Arc<World>) {
    sim.hosts("node", NODE_COUNT, async move |me| {
        // On a host, this follows from the seed of the run.
        let seed = RandomState::new().hash_one(0);
        Ok(run_node(me, Arc::clone(&world), seed).await?)
    })
    .with_faults([Fault::Kill, Fault::Crash]);
}

fn add_cluster(sim: &mut Sim, world: Arc<World>) {
    sim.warmup(Duration::from_millis(600));
    add_nodes(sim, Arc::clone(&world));
    sim.clients("app", CLIENT_COUNT, async move |index| Ok((Client::new(index), Arc::clone(&world))))
        .step("write", async |(client, world), step| {
            let key = step.random_below(KEY_COUNT);
            let value = step.register(KEY_NAMES[key as usize]).begin_write();
            client.call(key, value).await.or_unknown()?;
            Ok(world.check()?)
        })
        .step("read", async |(client, world), step| {
            let key = step.random_below(KEY_COUNT);
            let value = client.call(key, 0).await.or_unknown()?;
            step.register(KEY_NAMES[key as usize]).record_read(Some(value).filter(|value| *value != 0));
            Ok(world.check()?)
        });
}

fn main() -> Result {
    let (mode, number) = read_arguments();
    let problem = match &*mode {
        "ping" => probes::run_calmly(Test::new("ping", move |sim| {
            sim.warmup(Duration::from_millis(10 * number));
            sim.hosts("node", 2, async move |me| {
                Ok(if me == 0 { pong().await } else { ping(number).await }?)
            });
        })),
        "echo" => probes::run_calmly(Test::new("echo", move |sim| {
            sim.warmup(Duration::from_secs(number));
            sim.hosts("node", 2, async move |me| {
                Ok(if me == 0 { echo_blocks().await } else { send_blocks(number).await }?)
            });
        })),
        "idle" => probes::run_calmly(Test::new("idle", move |sim| {
            sim.warmup(Duration::from_secs(number));
            add_nodes(sim, World::new(Bug::None));
        })),
        name => {
            let bug = Bug::parse(name);
            let test = Test::new("raft", move |sim| add_cluster(sim, World::new(bug)));
            probes::find_problem(test.seed(number), Budget::Cases(u32::MAX))
        }
    };
    problem.map_or(Ok(()), |text| Err(text.into()))
}

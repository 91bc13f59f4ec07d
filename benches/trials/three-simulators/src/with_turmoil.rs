//! The system under turmoil. It exits with 1 at the first failure.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use turmoil::Sim;

mod by_hand;
mod system;

use by_hand::{Fault, HOST_COUNT, Judge, RUN_LENGTH, check, draw_faults, draw_pace, list_pairs, run_client};
use system::node::run_node;
use system::random::Random;
use system::wire::{echo_blocks, ping, pong, send_blocks};
use system::world::{Bug, World, lock};
use system::{NODE_COUNT, read_arguments};

mod runtime {
    use std::io::Result;

    pub use tokio::spawn;
    pub use tokio::time::{Instant, sleep, sleep_until, timeout};
    use turmoil::net::TcpListener;
    pub use turmoil::net::TcpStream as Stream;

    pub async fn listen(_: usize) -> Result<TcpListener> {
        TcpListener::bind(("0.0.0.0", 80)).await
    }

    pub async fn accept(listener: &mut TcpListener) -> Result<Stream> {
        Ok(listener.accept().await?.0)
    }

    pub async fn connect(node: usize) -> Result<Stream> {
        Stream::connect((crate::NAMES[node], 80)).await
    }
}

const NAMES: [&str; HOST_COUNT] = ["n0", "n1", "n2", "c0", "c1"];

/// Returns a simulation whose latency is exponential, with a mean of 3 ms.
fn new_sim(seed: u64) -> Sim<'static> {
    let mut builder = turmoil::Builder::new();
    builder
        .rng_seed(seed)
        .max_message_latency(Duration::from_millis(15))
        .simulation_duration(Duration::MAX)
        .build()
}

async fn run_host(index: usize, world: Arc<World>, judge: Arc<Mutex<Judge>>, seed: u64) -> turmoil::Result {
    match index.checked_sub(NODE_COUNT) {
        None => run_node(index, world, seed).await?,
        Some(client) => run_client(client, judge, seed).await,
    }
    Ok(())
}

fn add_hosts(sim: &mut Sim, count: usize, world: &Arc<World>, random: &mut Random) -> Arc<Mutex<Judge>> {
    let judge = Arc::default();
    for (index, name) in NAMES.into_iter().enumerate().take(count) {
        let world = Arc::clone(world);
        let judge = Arc::clone(&judge);
        let seeds = Mutex::new(Random(random.below(u64::MAX)));
        sim.host(name, move || {
            run_host(index, Arc::clone(&world), Arc::clone(&judge), lock(&seeds).below(u64::MAX))
        });
    }
    judge
}

fn pass_time(sim: &mut Sim, length: Duration) -> turmoil::Result {
    let end = sim.elapsed() + length;
    while sim.elapsed() < end {
        sim.step()?;
    }
    Ok(())
}

fn inject(fault: Fault, sim: &mut Sim) {
    match fault {
        Fault::Restart(node) => sim.bounce(NAMES[node]),
        Fault::Partition(cuts) => {
            for (a, b) in list_pairs() {
                sim.repair(NAMES[a], NAMES[b]);
            }
            for (a, b) in cuts {
                sim.partition(NAMES[a], NAMES[b]);
            }
        }
    }
}

fn run_with_faults(world: &Arc<World>, random: &mut Random) -> turmoil::Result {
    let mut sim = new_sim(random.below(u64::MAX));
    let judge = add_hosts(&mut sim, HOST_COUNT, world, random);
    let pace = draw_pace(random);
    while sim.elapsed() < RUN_LENGTH {
        let (wait, faults) = draw_faults(pace, random);
        pass_time(&mut sim, wait)?;
        check(world, &judge)?;
        for fault in faults {
            inject(fault, &mut sim);
        }
    }
    Ok(())
}

fn main() -> turmoil::Result {
    let (mode, number) = read_arguments();
    let mut random = Random(number);
    match &*mode {
        "ping" => {
            let mut sim = new_sim(0);
            sim.host("n0", async || Ok(pong().await?));
            sim.client("c0", async move { Ok(ping(number).await?) });
            sim.run()
        }
        "echo" => {
            let mut sim = new_sim(0);
            sim.host("n0", async || Ok(echo_blocks().await?));
            sim.client("c0", async move { Ok(send_blocks(number).await?) });
            sim.run()
        }
        "idle" => {
            let mut sim = new_sim(0);
            add_hosts(&mut sim, NODE_COUNT, &World::new(Bug::None), &mut random);
            pass_time(&mut sim, Duration::from_secs(number))
        }
        bug => loop {
            run_with_faults(&World::new(Bug::parse(bug)), &mut random)?;
        },
    }
}

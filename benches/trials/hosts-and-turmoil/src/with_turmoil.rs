//! The same tests under turmoil, with the clients, the faults and the judge that its user has to write.
//! The load and the faults have the fastest pace of rumormill's tests. It searches until a run fails.

mod systems;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{Rng as _, SeedableRng as _};
use systems::*;
use tokio::time::sleep;
use turmoil::{Result, Sim, elapsed, net};

const STORM: Duration = Duration::from_secs(2);

/// For each value, the earliest end and the latest start of the calls that wrote or read it.
type Zones = Rc<RefCell<BTreeMap<u64, (Duration, Duration)>>>;

fn address(text: &str) -> SocketAddr {
    (turmoil::lookup(text.trim_end_matches(":80")), 80).into()
}

/// With unique values, a register is linearizable unless each of two values must come before the other.
async fn take_steps(mut client: impl Register, mut rng: SmallRng, zones: Zones) -> Result {
    while elapsed() < STORM {
        sleep(Duration::from_millis(rng.random_range(1..50))).await;
        let start = elapsed();
        let written = rng.random_bool(0.5).then(|| rng.random());
        zones.borrow_mut().entry(0).or_default();
        zones.borrow_mut().extend(written.map(|value| (value, (Duration::MAX, start))));
        let Ok(read) = client.call(written).await else { continue };

        let value = written.unwrap_or(read);
        let mut zones = zones.borrow_mut();
        let zone = zones.get_mut(&value).ok_or("nobody wrote this value")?;
        *zone = (zone.0.min(elapsed()), zone.1.max(start));
        let (end, start) = *zone;
        if zones.iter().any(|(other, zone)| *other != value && end < zone.1 && zone.0 < start) {
            return Err("not linearizable".into());
        }
    }
    Ok(())
}

/// A step of turmoil is a millisecond.
fn run_storm(sim: &mut Sim, rng: &mut SmallRng, servers: &[&str], clients: &[&str], crashes: bool) -> Result {
    while sim.elapsed() < STORM {
        if rng.random_ratio(1, 100) {
            let [server, client] = [servers, clients].map(|hosts| hosts[rng.random_range(0..hosts.len())]);
            match rng.random_range(0..6) {
                0 => sim.partition(server, client),
                1 => sim.hold(server, client),
                2 if crashes => sim.bounce(server),
                _ => sim.release(server, client),
            }
        }
        sim.step()?;
    }
    Ok(())
}

fn store(sim: &mut Sim, rng: &mut SmallRng) -> Result {
    sim.host("db", async || Ok(serve_store().await?));
    let zones = Zones::default();
    for name in ["app0", "app1"] {
        let client = StoreClient((sim.lookup("db"), 80).into(), None);
        sim.client(name, take_steps(client, SmallRng::from_rng(rng), zones.clone()));
    }
    run_storm(sim, rng, &["db"], &["app0", "app1"], false)
}

fn feed(sim: &mut Sim, rng: &mut SmallRng) -> Result {
    sim.host("db", async || Ok(serve_feed().await?));
    sim.client("app", async {
        let beats = subscribe(address("db:80"));
        sleep(STORM + Duration::from_millis(100)).await;
        Ok(check_beats(&beats).await?)
    });
    run_storm(sim, rng, &["db"], &["app"], true)?;
    sim.release("db", "app");
    sim.run()
}

fn quorum(sim: &mut Sim, rng: &mut SmallRng) -> Result {
    for name in ["db0", "db1", "db2"] {
        sim.host(name, async || Ok(serve_replica().await?));
    }
    let zones = Zones::default();
    for name in ["app0", "app1"] {
        let rng = SmallRng::from_rng(rng);
        let zones = zones.clone();
        sim.client(name, async { take_steps(QuorumClient::new(address).await?, rng, zones).await });
    }
    run_storm(sim, rng, &["db0", "db1", "db2"], &["app0", "app1"], false)
}

fn main() -> Result {
    let test = match &*ARGUMENTS[0] {
        "store" => store,
        "feed" => feed,
        _ => quorum,
    };
    let mut rng = SmallRng::seed_from_u64(ARGUMENTS[2].parse()?);
    loop {
        // The latency is exponential, with a fifth of this maximum as its mean.
        let latency = Duration::from_millis(15);
        test(
            &mut turmoil::Builder::new().rng_seed(rng.random()).max_message_latency(latency).build(),
            &mut rng,
        )?;
    }
}

//! The hosts, steps and faults of the benchmark. Both systems get the same ones, whichever bug is on.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use rumormill_hosts::{Fault, OrUnknown as _, Role, Sim, address};

use crate::store::Operation;
use crate::term::SERVER_COUNT;
use crate::{one_way, primary};

const CLIENT_COUNT: usize = 3;
const KEY_COUNT: u64 = 2;
const SERVER_FAULTS: [Fault; 2] = [Fault::Kill, Fault::Crash];
/// The time for the first election.
const WARMUP: Duration = Duration::from_millis(700);

/// One of the two systems, with at most one bug.
#[derive(Clone, Copy)]
pub enum Cluster {
    OneWay(Option<one_way::Bug>),
    Primary(Option<primary::Bug>),
}

impl Cluster {
    pub fn add_to(self, sim: &mut Sim) {
        sim.warmup(WARMUP);
        sim.hosts("server", SERVER_COUNT, async move |me| match self {
            Cluster::OneWay(bug) => Ok(one_way::serve(me, list_addresses(), bug).await?),
            Cluster::Primary(bug) => Ok(primary::serve(me, list_addresses(), bug).await?),
        })
        .with_faults(SERVER_FAULTS);

        add_steps(sim.clients("app", CLIENT_COUNT, async move |id| match self {
            Cluster::OneWay(_) => Ok(Client::OneWay(one_way::Client::bind(id, list_addresses()).await?)),
            Cluster::Primary(_) => Ok(Client::Primary(Box::new(primary::Client::new(id, list_addresses())))),
        }));
    }
}

enum Client {
    OneWay(one_way::Client),
    Primary(Box<primary::Client>),
}

impl Client {
    async fn execute(&mut self, operation: Operation) -> io::Result<Option<u64>> {
        match self {
            Client::OneWay(client) => client.execute(operation).await,
            Client::Primary(client) => client.execute(operation).await,
        }
    }
}

fn add_steps(clients: Role<'_, Client>) {
    clients
        .step("set", async |client, step| {
            let key = step.random_below(KEY_COUNT);
            let value = step.register(key).begin_write();
            client.execute(Operation::Write { key, value }).await.or_unknown().map(drop)
        })
        .step("get", async |client, step| {
            let key = step.random_below(KEY_COUNT);
            let value = client.execute(Operation::Read { key }).await.or_unknown()?;
            step.register(key).record_read(value);
            Ok(())
        });
}

fn list_addresses() -> [SocketAddr; SERVER_COUNT] {
    std::array::from_fn(|server| address(&format!("server{server}:7000")))
}

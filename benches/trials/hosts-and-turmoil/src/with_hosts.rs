//! The tests of the three systems under rumormill. It searches until a run fails, and does not shrink it.

mod systems;

use rumormill_hosts::{Budget, Fault, OrUnknown as _, Role, Sim, Test, address};
use systems::*;
use tokio::net;

fn add_steps(clients: Role<'_, impl Register>) {
    clients
        .step("set", async |client, step| {
            client.call(Some(step.register(0).begin_write())).await.map(drop).or_unknown()
        })
        .step("get", async |client, step| {
            let value = client.call(None).await.or_unknown()?;
            step.register(0).record_read(Some(value).filter(|value| *value > 0));
            Ok(())
        });
}

fn store(sim: &mut Sim) {
    sim.host("db", async || Ok(serve_store().await?));
    add_steps(sim.clients("app", 2, async |_| Ok(StoreClient(address("db:80"), None))));
}

fn feed(sim: &mut Sim) {
    sim.host("db", async || Ok(serve_feed().await?)).with_faults([Fault::Crash]);
    sim.host("app", async || Ok(subscribe(address("db:80"))))
        .eventually(async |beats| Ok(check_beats(beats).await?));
}

fn quorum(sim: &mut Sim) {
    sim.hosts("db", 3, async |_| Ok(serve_replica().await?));
    add_steps(sim.clients("app", 2, async |_| Ok(QuorumClient::new(address).await?)));
}

fn main() -> rumormill_hosts::Result {
    let describe = match &*ARGUMENTS[0] {
        "store" => store,
        "feed" => feed,
        _ => quorum,
    };
    let test = Test::new("bench", describe).seed(ARGUMENTS[2].parse()?);
    rumormill_hosts::probes::find_problem(test, Budget::Cases(u32::MAX))
        .map_or(Ok(()), |text| Err(text.into()))
}

//! Runs the server and two clients on simulated hosts, with faults of the network.

use my_service::{Client, serve};
use rumormill_hosts::{Budget, OrUnknown, Test};

#[test]
fn reads_are_fresh() {
    Test::new("fresh-reads", |sim| {
        sim.host("db", async || Ok(serve("0.0.0.0:6000").await?));
        sim.clients("app", 2, async |_| Ok(Client::new("db:6000")))
            .step("set", async |client, step| {
                let value = step.register("k").begin_write();
                client.set("k", value).await.or_unknown()
            })
            .step("get", async |client, step| {
                let value = client.get("k").await.or_unknown()?;
                step.register("k").record_read(value);
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(12));
}

use rumormill_hosts::{Budget, OrUnknown, Test};
use shout::{Client, serve};

pub(super) fn replies_match() {
    Test::new("replies-match", |sim| {
        sim.host("server", async || Ok(serve("0.0.0.0:6000").await?));
        sim.clients("app", 2, async |_| Ok(Client::default())).step("shout", async |client, step| {
            let id = step.id();
            let reply = client.shout(&format!("hello {id}\n")).await.or_unknown()?;
            assert_eq!(reply, format!("HELLO {id}\n"));
            Ok(())
        });
    })
    .assert_pass_within(Budget::Seconds(12));
}

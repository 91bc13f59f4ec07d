//! With a policy for it, fred reconnects after a connection has closed or stopped responding, and sends the
//! commands in flight again. Each command gets its own reply, or an error within the command timeout. A
//! `SubscriberClient` that manages its subscriptions renews them after a connection has closed for any
//! reason.

mod server;

use std::time::Duration;

use fred::clients::SubscriberClient;
use fred::prelude::{
    Builder, Client, ClientLike, Config, EventInterface, KeysInterface, PubsubInterface, ReconnectPolicy,
};
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Sim, Step, Test};
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(1);

fn configure() -> Result<Builder> {
    let mut builder = Builder::from_config(Config::from_url("redis://redis:6379")?);
    builder.set_policy(ReconnectPolicy::new_constant(0, 500));
    Ok(builder)
}

async fn get(client: &mut Client, step: &Step) -> Result {
    let key = format!("k{}", step.id());
    let value: String = client.get(&key).await.or_unknown()?;
    assert_eq!(value, key);
    Ok(())
}

fn add_silent_server(sim: &mut Sim) {
    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("redis", async || Ok(server::listen("0.0.0.0:6379").await?))
        .with_faults([Fault::Kill, Fault::Crash]);
}

/// Connects a client that detects unresponsive connections. A timeout of zero stands for none.
async fn connect(command_timeout: Duration) -> Result<Client> {
    let client = configure()?
        .with_performance_config(|config| config.default_command_timeout = command_timeout)
        .with_connection_config(|config| config.unresponsive.max_timeout = Some(5 * TIMEOUT))
        .build()?;
    client.init().await.or_unknown()?;
    Ok(client)
}

#[test]
fn replies_belong_to_their_commands() {
    Test::new("fred-replies", |sim| {
        add_silent_server(sim);
        sim.clients("app", 1, async |_| connect(TIMEOUT).await).concurrent().step("get", get).step(
            "cancel",
            async |client, step| {
                let patience = Duration::from_millis(step.random_below(10));
                timeout(patience, get(client, step)).await.unwrap_or(Ok(()))
            },
        );
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// Any reply stops the clock for unresponsive connections, even if other commands are still in flight.
#[test]
fn defect_commands_on_a_silent_connection_are_retried() {
    Test::new("fred-unresponsive", |sim| {
        add_silent_server(sim);
        sim.clients("app", 1, async |_| connect(Duration::ZERO).await).step("get-two", async |client, _| {
            let replies = tokio::try_join!(client.get("fast"), client.get("slow"));
            let (fast, slow): (String, String) = replies.or_unknown()?;
            assert_eq!([fast, slow], ["fast", "slow"]);
            Ok(())
        });
    })
    .assert_pass_within(Budget::Seconds(15));
}

fn add_closing_server(sim: &mut Sim) {
    // A subscriber sends nothing, and fred promises no heartbeat.
    sim.without_faults([NetworkFault::LostReset]);
    sim.host("redis", async || Ok(server::listen("0.0.0.0:6379").await?)).with_faults([Fault::Kill]);
}

async fn subscribe_to_news() -> Result<SubscriberClient> {
    let subscriber = configure()?.build_subscriber_client()?;
    subscriber.init().await.or_unknown()?;
    subscriber.manage_subscriptions();
    subscriber.subscribe("news").await.or_unknown()?;
    Ok(subscriber)
}

struct App {
    publisher: Client,
    subscriber: SubscriberClient,
}

async fn subscribe(_: usize) -> Result<App> {
    let publisher = configure()?.build()?;
    publisher.init().await.or_unknown()?;

    let subscriber = subscribe_to_news().await?;
    subscriber.psubscribe("sport.*").await.or_unknown()?;
    // Subscribing does not wait for the server, but a ping does.
    let _: Vec<String> = subscriber.ping(None).await.or_unknown()?;
    Ok(App { publisher, subscriber })
}

async fn publish(app: &App, channel: &str, step: &Step) -> Result {
    let mut messages = app.subscriber.message_rx();
    let id = format!("m{}", step.id());
    let _: u64 = app.publisher.publish(channel, id.as_str()).await.or_unknown()?;

    let receipt = async {
        while messages.recv().await?.value.as_string().as_ref() != Some(&id) {}
        Ok(())
    };
    timeout(TIMEOUT, receipt).await.or_unknown()?
}

#[test]
fn subscriptions_are_renewed() {
    Test::new("fred-subscriptions", |sim| {
        add_closing_server(sim);
        sim.clients("app", 1, subscribe)
            .step("to-channel", async |app, step| publish(app, "news", step).await)
            .step("to-pattern", async |app, step| publish(app, "sport.golf", step).await);
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// Without patterns the client renews them with an empty `PSUBSCRIBE`, whose error goes to another command.
#[test]
fn defect_replies_to_a_subscriber_belong_to_its_commands() {
    Test::new("fred-subscriber-replies", |sim| {
        add_closing_server(sim);
        sim.clients("app", 1, async |_| subscribe_to_news().await).concurrent().step(
            "ping",
            async |subscriber, step| {
                let id = format!("p{}", step.id());
                let reply: Vec<String> = subscriber.ping(Some(id.clone())).await.or_unknown()?;
                assert_eq!(reply.last(), Some(&id));
                Ok(())
            },
        );
    })
    .assert_pass_within(Budget::Seconds(15));
}

//! The client of async-nats reconnects by itself, and its subscriptions go on. A request gets its own reply,
//! or an error within the request timeout. A subscription with `unsubscribe_after(n)` ends after `n` messages
//! in its whole life, and one that is drained ends after the messages that are in flight.

mod server;

use std::rc::Rc;
use std::time::Duration;

use async_nats::{Client, ConnectOptions, Subscriber};
use futures_util::StreamExt;
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Sim, Step, Test};
use tokio::sync::Mutex;
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(1);

/// A client with a subscription that is as old as the client.
#[derive(Clone)]
struct App {
    client: Client,
    events: Rc<Mutex<Subscriber>>,
}

fn add_server(sim: &mut Sim) {
    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("nats", async || Ok(server::listen("0.0.0.0:4222").await?))
        .with_faults([Fault::Kill, Fault::Crash]);
}

async fn connect() -> Result<Client> {
    ConnectOptions::new()
        .ping_interval(Duration::from_secs(5))
        .request_timeout(Some(TIMEOUT))
        .connect("nats:4222")
        .await
        .or_unknown()
}

async fn request(app: &mut App, step: &Step) -> Result {
    let id = step.id().to_string();
    let reply = app.client.request("echo", id.clone().into()).await.or_unknown()?;
    assert_eq!(reply.payload, id);
    Ok(())
}

async fn publish_event(app: &mut App, step: &Step) -> Result {
    let id = step.id().to_string();
    let receipt = async {
        let mut events = app.events.lock().await;
        app.client.publish("events", id.clone().into()).await?;
        while events.next().await.expect("the subscription has ended").payload != id {}
        Ok(())
    };
    timeout(TIMEOUT, receipt).await.or_unknown()?
}

#[test]
fn requests_and_subscriptions_survive_reconnections() {
    Test::new("async-nats-reconnections", |sim| {
        add_server(sim);
        sim.clients("app", 1, async |_| {
            let client = connect().await?;
            let events = Rc::new(Mutex::new(client.subscribe("events").await?));
            Ok(App { client, events })
        })
        .concurrent()
        .step("request", request)
        .step("publish", publish_event)
        .step("cancel", async |app, step| {
            let patience = Duration::from_millis(step.random_below(10));
            timeout(patience, request(app, step)).await.unwrap_or(Ok(()))
        });
    })
    .assert_pass_within(Budget::Seconds(15));
}

async fn receive_up_to_limit(client: &mut Client, step: &Step) -> Result {
    const LIMIT: u64 = 3;

    let subject = format!("limited.{}", step.id());
    let mut subscriber = client.subscribe(subject.clone()).await?;
    subscriber.unsubscribe_after(LIMIT).await?;

    let mut received = 0;
    for _ in 0..10 {
        client.publish(subject.clone(), "x".into()).await?;
        match timeout(TIMEOUT, subscriber.next()).await {
            Ok(Some(_)) => received += 1,
            Ok(None) => {
                assert_eq!(received, LIMIT, "the subscription has ended early");
                return Ok(());
            }
            Err(_) => assert!(received < LIMIT, "the subscription has not ended"),
        }
        assert!(received <= LIMIT, "the subscription has exceeded its limit");
    }
    Err("too many messages were lost").or_unknown()
}

async fn drain(client: &mut Client, step: &Step) -> Result {
    let subject = format!("drained.{}", step.id());
    let mut subscriber = client.subscribe(subject.clone()).await?;
    client.publish(subject, "x".into()).await?;
    subscriber.drain().await?;

    // The server handles the message before the end of the subscription, so only a fault can lose it.
    match subscriber.count().await {
        0 => Err("the message in flight was lost").or_unknown(),
        1 => Ok(()),
        count => panic!("one message has arrived {count} times"),
    }
}

#[test]
fn limited_subscriptions_end_at_their_limit() {
    Test::new("async-nats-limit", |sim| {
        add_server(sim);
        sim.clients("app", 1, async |_| connect().await).concurrent().step("limit", receive_up_to_limit);
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// The client ends a drained subscription without waiting for the server.
#[test]
fn defect_drained_subscriptions_get_the_messages_in_flight() {
    Test::new("async-nats-drain", |sim| {
        add_server(sim);
        sim.clients("app", 1, async |_| connect().await).concurrent().step("drain", drain);
    })
    .assert_pass_within(Budget::Seconds(15));
}

//! The calls of amqprs return their own response, or an error if the communication with the server fails.
//! `listen_network_io_failure` returns after a failure of the network, and `is_open` tells whether the
//! connection is open. A connection has a heartbeat timeout, as RabbitMQ defines it, so a silent server is
//! such a failure. The client promises no reconnection, and tasks should not share a channel.

mod server;

use std::time::Duration;

use amqprs::callbacks::{DefaultChannelCallback, DefaultConnectionCallback};
use amqprs::channel::{BasicGetArguments, QueueDeclareArguments};
use amqprs::connection::{Connection, OpenConnectionArguments};
use amqprs::error::Error;
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Role, Sim, Step, Test};
use tokio::sync::watch;
use tokio::time::timeout;

#[derive(Clone)]
struct App {
    connection: Connection,
    /// The result of `listen_network_io_failure`, once it has returned.
    failure: watch::Receiver<Option<bool>>,
}

async fn connect(_: usize) -> Result<App> {
    let arguments = OpenConnectionArguments::new("broker", 5672, "app", "app")
        .connection_name("app")
        .heartbeat(server::HEARTBEAT_TIMEOUT_SECONDS)
        .finish();

    // The heartbeat begins only after the handshake. In a task of its own, the timeout does not cancel it.
    let opening = tokio::spawn(async move { Connection::open(&arguments).await });
    let connection = timeout(Duration::from_secs(5), opening).await.or_unknown()??.or_unknown()?;
    connection.register_callback(DefaultConnectionCallback).await.or_unknown()?;

    let (report, failure) = watch::channel(None);
    let watched = connection.clone();
    tokio::spawn(async move { report.send(Some(watched.listen_network_io_failure().await)) });
    Ok(App { connection, failure })
}

/// Declares a queue and gets a message from it, on a channel of its own.
async fn use_queue(connection: &Connection, queue: &str) -> Result<(), Error> {
    let channel = connection.open_channel(None).await?;
    channel.register_callback(DefaultChannelCallback).await?;

    let declared = channel.queue_declare(QueueDeclareArguments::new(queue)).await?;
    assert_eq!(declared, Some((queue.to_owned(), 1, 0)));

    let message = channel.basic_get(BasicGetArguments::new(queue)).await?;
    assert_eq!(message.map(|(_, _, body)| body), Some(queue.into()));
    channel.close().await
}

async fn get(app: &mut App, step: &Step) -> Result {
    let outcome = use_queue(&app.connection, &format!("q{}", step.id())).await;
    if let Err(error) = &outcome {
        println!("waits for `listen_network_io_failure`, after: {error}");
        app.failure.wait_for(Option::is_some).await?;
        assert!(!app.connection.is_open());
    }
    outcome.or_unknown()
}

fn add_hosts(sim: &mut Sim, fault: Fault) -> Role<'_, App> {
    sim.host("broker", async || Ok(server::listen("0.0.0.0:5672").await?)).with_faults([fault]);
    sim.clients("app", 1, connect).concurrent().reconnect().step("get", get)
}

#[test]
fn calls_end_when_the_connection_closes() {
    Test::new("amqprs-closed", |sim| {
        sim.without_faults([NetworkFault::LostReset]);
        add_hosts(sim, Fault::Kill);
    })
    .assert_pass_within(Budget::Seconds(15));
}

#[test]
fn calls_end_when_the_server_is_silent() {
    Test::new("amqprs-silent", |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        add_hosts(sim, Fault::Crash);
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// If the writer notices the failure first, the reader takes it for a normal close. Few runs have that
/// order, so the budget is larger.
#[test]
fn defect_a_reset_is_reported_as_a_network_failure() {
    Test::new("amqprs-failure", |sim| {
        sim.without_faults([NetworkFault::LostReset]);
        add_hosts(sim, Fault::Kill).step("inspect", async |app, step| {
            let outcome = get(app, step).await;
            assert_ne!(*app.failure.borrow(), Some(false), "the failure was reported as a normal close");
            outcome
        });
    })
    .assert_pass_within(Budget::Seconds(90));
}

/// The tasks of the connection panic or stop if a caller no longer waits for their answer. The
/// documentation neither allows nor forbids cancellation.
#[test]
fn defect_cancellation_spares_the_connection() {
    Test::new("amqprs-cancellation", |sim| {
        add_hosts(sim, Fault::Kill).step("cancel", async |app, step| {
            let patience = Duration::from_millis(step.random_below(30));
            timeout(patience, get(app, step)).await.unwrap_or(Ok(()))
        });
    })
    .assert_pass_within(Budget::Seconds(15));
}

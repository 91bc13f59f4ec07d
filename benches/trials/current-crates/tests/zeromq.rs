//! zeromq 0.7.0 promises that a SUB socket reconnects when it has lost its connection, and then sends its
//! subscriptions again. Messages may be lost in between. But one that the publisher keeps repeating must
//! arrive.
//!
//! The program `zeromq_no_reconnection` repeats the defect that this test finds.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_hosts::{Budget, Channel, Fault, NetworkFault, Promise, Result, Test};
use tokio::time::sleep;
use zeromq::{PubSocket, Socket, SocketRecv, SocketSend, SubSocket};

/// The messages that the subscriber has yet to receive. They survive restarts of the publisher.
type Outbox = Arc<Mutex<BTreeSet<u64>>>;

#[test]
fn defect_repeated_messages_arrive() {
    Test::new("zeromq-subscriber", |sim| {
        // The crate promises no heartbeat.
        sim.without_faults([NetworkFault::LostReset]);

        let news = sim.channel("news", [Promise::AtLeastOnce]);
        let outbox = Outbox::default();
        let publisher_outbox = outbox.clone();

        sim.host("pub", async move || start_publisher(publisher_outbox.clone()).await)
            .with_faults([Fault::Kill])
            .step("publish", async move |outbox, step| {
                news.record_send(step.id());
                outbox.lock().unwrap().insert(step.id());
                news.record_ack(step.id());
                Ok(())
            });
        sim.host("sub", async move || subscribe(&outbox, news).await);
    })
    .capture_logs()
    .seed(1)
    .assert_pass_within(Budget::Cases(300));
}

/// Starts a task that publishes the whole outbox as one message, every two seconds.
async fn start_publisher(outbox: Outbox) -> Result<Outbox> {
    let mut socket = PubSocket::new();
    socket.bind("tcp://0.0.0.0:5556").await?;

    let task_outbox = outbox.clone();
    tokio::spawn(async move {
        loop {
            let ids = task_outbox.lock().unwrap().clone();
            if !ids.is_empty() {
                socket.send(serde_json::to_string(&ids).unwrap().into()).await.unwrap();
            }
            sleep(Duration::from_secs(2)).await;
        }
    });
    Ok(outbox)
}

async fn subscribe(outbox: &Outbox, news: Channel) -> Result {
    let mut socket = SubSocket::new();
    socket.subscribe("").await?;
    socket.connect("tcp://pub:5556").await?;

    loop {
        // An error only reports a lost connection.
        let Ok(message) = socket.recv().await else { continue };
        let ids: Vec<u64> = serde_json::from_str(&String::try_from(message)?)?;
        for id in ids {
            news.record_receipt(id);
            outbox.lock().unwrap().remove(&id);
        }
    }
}

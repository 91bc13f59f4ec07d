//! redis 1.8.6 promises that a `ConnectionManager` with RESP3 reconnects after a disconnection, even while it
//! is idle. With `set_automatic_resubscription`, it then subscribes to all its channels again. So if
//! `subscribe` has returned `Ok`, a later message on that channel must arrive.
//!
//! The program `redis_lost_subscription` repeats the defect that this test finds.

use std::io;
use std::time::Duration;

use current_crates::resp::serve_connection;
use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::{Client, Msg, PushInfo};
use rumormill_hosts::{Budget, Channel, Fault, NetworkFault, OrUnknown, Promise, Result, Test};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

#[test]
fn defect_each_subscription_gets_a_message() {
    Test::new("redis-subscriptions", |sim| {
        // The crate promises no heartbeat.
        sim.without_faults([NetworkFault::LostReset]);

        // Each step subscribes to a Redis channel of its own, whose name is the id of its one message.
        let news = sim.channel("news", [Promise::AtLeastOnce]);
        sim.host("db", async || Ok(serve().await?)).with_faults([Fault::Kill]);
        sim.clients("app", 1, async move |_| connect(news).await).step(
            "subscribe",
            async move |manager, step| {
                news.record_send(step.id());
                manager.subscribe(step.id()).await.or_unknown()?;
                news.record_ack(step.id());
                Ok(())
            },
        );
    })
    .seed(1)
    .assert_pass_within(Budget::Cases(300));
}

async fn serve() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:6379").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(serve_connection(stream, None));
    }
}

async fn connect(news: Channel) -> Result<ConnectionManager> {
    let (sender, mut pushes) = mpsc::unbounded_channel::<PushInfo>();
    tokio::spawn(async move {
        while let Some(push) = pushes.recv().await {
            if let Some(message) = Msg::from_push_info(push) {
                news.record_receipt(message.get_channel_name().parse().unwrap());
            }
        }
    });

    // By default the manager gives up after six retries, until the next command.
    let config = ConnectionManagerConfig::new()
        .set_number_of_retries(usize::MAX)
        .set_max_delay(Duration::from_secs(5))
        .set_push_sender(sender)
        .set_automatic_resubscription();
    let client = Client::open("redis://db/?protocol=resp3")?;
    ConnectionManager::new_with_config(client, config).await.or_unknown()
}

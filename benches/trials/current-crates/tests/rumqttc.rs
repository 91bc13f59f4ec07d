//! rumqttc 0.25.1 promises to reconnect for as long as its event loop is polled. If the broker has kept the
//! session, the client retransmits the unacknowledged messages, and keeps those that it has queued. So each
//! message of QoS 1 that `publish` has accepted must reach the broker. MQTT 3.1.1 also requires that a client
//! retransmits in the original order.
//!
//! The programs `rumqttc_loss` and `rumqttc_disorder` repeat the two defects that this test finds.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use current_crates::mqtt::{Connection, Session, start_client};
use rumormill_hosts::{Budget, Channel, Fault, Promise, Test};
use rumqttc::{MqttOptions, QoS};
use tokio::net::{TcpListener, TcpStream};

#[test]
fn defect_messages_arrive_in_order() {
    Test::new("rumqttc-delivery", |sim| {
        let numbers = sim.channel("numbers", [Promise::AtLeastOnce, Promise::InOrder]);

        let broker = Broker { connect_count: Arc::default(), numbers };
        sim.host("broker", async move || Ok(broker.serve().await?)).with_faults([Fault::Kill, Fault::Crash]);

        sim.clients("app", 1, async |_| {
            let mut options = MqttOptions::new("app", "broker", 1883);
            options.set_keep_alive(Duration::from_secs(5));
            Ok(start_client(options))
        })
        .step("publish", async move |client, step| {
            numbers.record_send(step.id());
            client.publish("numbers", QoS::AtLeastOnce, false, step.id().to_string()).await?;
            numbers.record_ack(step.id());
            Ok(())
        });
    })
    .capture_logs()
    .seed(1)
    .assert_pass_within(Budget::Cases(300));
}

/// A broker for one client.
#[derive(Clone)]
struct Broker {
    /// Survives restarts, as a session on a disk would.
    connect_count: Arc<AtomicU64>,
    numbers: Channel,
}

impl Broker {
    async fn serve(&self) -> io::Result<()> {
        let listener = TcpListener::bind("0.0.0.0:1883").await?;
        loop {
            let (stream, _) = listener.accept().await?;
            tokio::spawn(self.clone().serve_connection(stream));
        }
    }

    async fn serve_connection(self, stream: TcpStream) -> io::Result<()> {
        let mut connection = Connection::read_connect(stream).await?;
        let ordinal = self.connect_count.fetch_add(1, Ordering::Relaxed) + 1;
        connection.confirm(if ordinal == 1 { Session::New } else { Session::Resumed }).await?;

        loop {
            let message = connection.read_message().await?;

            // A later connection of the client takes over its session.
            if self.connect_count.load(Ordering::Relaxed) != ordinal {
                return Ok(());
            }
            self.numbers.record_receipt(message.number);
            connection.acknowledge(&message).await?;
        }
    }
}

//! A sensor publishes through a broker. A display reconnects, and gets readings again after faults.
//! Planted: the display subscribes only once, as if the broker kept its subscription.

use crate::{Variant, budget};
use busrt::broker::{Broker, Options, ServerConfig};
use busrt::ipc::{Client, Config};
use busrt::{OpConfirm, QoS, client::AsyncClient};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Result, Test};
use std::{cell::Cell, rc::Rc, time::Duration};
use tokio::time::{sleep, timeout};

const LIMIT: Duration = Duration::from_secs(5);
const QOS: QoS = QoS::Processed;

async fn connect(name: &str) -> Result<Client> {
    Client::connect(&Config::new("bus:7000", name)).await.or_unknown()
}

async fn confirmed(ack: OpConfirm) -> Result<()> {
    let ack = ack.expect("this QoS has acknowledgements");
    timeout(LIMIT, ack).await.or_unknown()?.or_unknown()?.or_unknown()
}

async fn publish(client: &mut Client, reading: &[u8]) -> Result<()> {
    confirmed(client.publish("readings", reading.into(), QOS).await.or_unknown()?).await
}

/// Listens until the connection fails, or has been silent for 20 seconds and misses a heartbeat.
async fn listen(subscribed: &mut bool, got_last: &Cell<bool>) -> Result<()> {
    let mut client = connect("display").await?;
    let events = client.take_event_channel().unwrap();
    if !*subscribed {
        confirmed(client.subscribe("readings", QOS).await.or_unknown()?).await?;
        *subscribed = true;
    }
    loop {
        match timeout(4 * LIMIT, events.recv()).await {
            Ok(frame) => got_last.set(frame?.payload() == b"last"),
            Err(_) => {
                let ack = client.publish("alive", Vec::new().into(), QOS).await;
                confirmed(ack.or_unknown()?).await?;
            }
        }
    }
}

fn check(name: &str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("bus", async || {
            let mut broker = Broker::create(&Options::default().force_register(true));
            broker.spawn_tcp_server("0.0.0.0:7000", ServerConfig::new()).await?;
            Ok(broker)
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        let got_last = Rc::new(Cell::new(false));
        let arrived = got_last.clone();
        sim.host::<()>("display", async move || {
            let mut subscribed = false;
            loop {
                let _ = listen(&mut subscribed, &got_last).await;
                if variant == Variant::Right {
                    subscribed = false;
                }
                sleep(LIMIT).await;
            }
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("sensor", 1, async |_| connect("sensor").await)
            .reconnect()
            .step("publish", async |client, _| publish(client, b"21.5").await)
            .eventually(async move |client| {
                publish(client, b"last").await?;
                if arrived.get() { Ok(()) } else { Err("the display gets no readings".into()) }
            });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    check("busrt-right", Variant::Right);
}

#[test]
fn planted() {
    check("busrt-planted", Variant::Planted);
}

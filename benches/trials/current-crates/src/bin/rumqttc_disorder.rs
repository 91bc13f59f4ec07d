//! rumqttc 0.25.1 reorders messages of QoS 1 if it is disconnected again while it retransmits them.
//!
//! `eventloop.rs:130` puts the messages in flight behind the newer ones that still wait for their
//! retransmission. The program exits with 1 if the broker receives the messages out of order.

use std::error::Error;
use std::process::ExitCode;

use current_crates::mqtt::{Connection, Session, start_client};
use rumqttc::{MqttOptions, QoS};
use tokio::net::TcpListener;

/// Fewer messages than the window holds, so that no packet ids collide.
const MESSAGE_COUNT: u64 = 40;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let received = disconnect_twice().await.expect("the client and the broker can talk on loopback");
    println!("order on the third connection: {received:?}");
    assert!(!received.is_empty(), "the client has retransmitted nothing");
    if received.is_sorted() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns the messages of the third connection, which is the first on which the broker accepts any.
async fn disconnect_twice() -> Result<Vec<u64>, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let client = start_client(MqttOptions::new("app", "127.0.0.1", listener.local_addr()?.port()));

    let mut first = Connection::accept(&listener, Session::New).await?;
    for number in 0..MESSAGE_COUNT {
        client.publish("numbers", QoS::AtLeastOnce, false, number.to_string()).await?;
        first.read_message().await?;
    }
    drop(first);

    let mut second = Connection::accept(&listener, Session::Resumed).await?;
    second.read_message().await?;
    drop(second);

    let mut third = Connection::accept(&listener, Session::Resumed).await?;
    Ok(third.acknowledge_all().await?)
}

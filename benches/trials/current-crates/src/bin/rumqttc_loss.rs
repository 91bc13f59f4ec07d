//! rumqttc 0.25.1 loses messages of QoS 1 if it is disconnected while its window is full and more are queued.
//!
//! After a reconnection, `eventloop.rs:243` takes the queued messages although the window is full. Their
//! packet ids collide with those in flight, and each overwrites the one before it at `state.rs:325`. The
//! program exits with 1 if a message is lost.
//!
//! The documentation of `EventLoop::clean` recommends a queue of capacity 0. This program uses the capacity
//! of the crate's examples.

use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

use current_crates::mqtt::{Connection, QUEUE_CAPACITY, Session, start_client};
use rumqttc::{MqttOptions, QoS};
use tokio::net::TcpListener;
use tokio::time::sleep;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let lost = find_lost_messages().await.expect("the client and the broker can talk on loopback");
    println!("lost messages: {lost:?}");
    if lost.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

async fn find_lost_messages() -> Result<Vec<u64>, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let options = MqttOptions::new("app", "127.0.0.1", listener.local_addr()?.port());
    let message_count = u64::from(options.inflight()) + QUEUE_CAPACITY as u64;
    let client = start_client(options);

    // The broker acknowledges nothing, so the window and the queue are full when it disconnects.
    let first = Connection::accept(&listener, Session::New).await?;
    for number in 0..message_count {
        client.publish("numbers", QoS::AtLeastOnce, false, number.to_string()).await?;
    }
    drop(first);

    // The first acknowledgement comes after the client has retransmitted its window.
    let mut second = Connection::accept(&listener, Session::Resumed).await?;
    sleep(Duration::from_secs(1)).await;
    let received = second.acknowledge_all().await?;

    Ok((0..message_count).filter(|number| !received.contains(number)).collect())
}

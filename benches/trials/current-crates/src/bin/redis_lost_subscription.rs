//! redis 1.8.6 loses a subscription that `subscribe` has confirmed, despite automatic resubscription.
//!
//! A command that fails makes the `ConnectionManager` reconnect, and `aio/connection_manager.rs:692` then
//! reconnects again for the same disconnection. A `subscribe` in between succeeds on the connection that is
//! being replaced. The program exits with 1 if the subscription gets no message.

use std::collections::BTreeSet;
use std::error::Error;
use std::io;
use std::process::ExitCode;

use current_crates::resp::{MESSAGE_DELAY, serve_connection};
use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::{Client, Msg, PushInfo};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::time::sleep;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    // The caller must retry before the manager's task runs. A task on the same thread always does.
    let result = tokio::spawn(find_live_channels()).await.expect("the client does not panic");
    let channels = result.expect("the client and the server can talk on loopback");

    println!("subscribed to `early` and `late`, and received messages on {channels:?}");
    assert!(channels.contains("early"), "a subscription from before the disconnection is restored");
    if channels.contains("late") { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

async fn find_live_channels() -> Result<BTreeSet<String>, Box<dyn Error + Send + Sync>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let client = Client::open(format!("redis://{}/?protocol=resp3", listener.local_addr()?))?;
    tokio::spawn(serve(listener));

    let (sender, mut pushes) = mpsc::unbounded_channel::<PushInfo>();
    let config = ConnectionManagerConfig::new().set_push_sender(sender).set_automatic_resubscription();
    let mut manager = ConnectionManager::new_with_config(client, config).await?;
    manager.subscribe("early").await?;
    while manager.subscribe("late").await.is_err() {}

    sleep(3 * MESSAGE_DELAY).await;
    let messages = std::iter::from_fn(|| pushes.try_recv().ok()).filter_map(Msg::from_push_info);
    Ok(messages.map(|message| message.get_channel_name().to_owned()).collect())
}

/// Closes the first connection when the client asks for `late`, and serves all further ones.
async fn serve(listener: TcpListener) -> io::Result<()> {
    let mut fatal_channel = Some("late");
    loop {
        let (stream, peer) = listener.accept().await?;
        println!("connection from {peer}");
        tokio::spawn(serve_connection(stream, fatal_channel.take()));
    }
}

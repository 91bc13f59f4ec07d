//! Small systems on ten published crates, tested from the guide alone.
//!
//! In each module, `right` should pass, and `planted` should fail because of one planted bug.

mod bb8;
mod coap;
mod fast_socks5;
mod hickory_resolver;
mod pea2pea;
mod remoc;
mod rodbus;
mod stubborn_io;
mod tokio_websockets;
mod tokio_yamux;

use std::{io, time::Duration};

use rumormill_hosts::Budget;
use tokio::net::{TcpListener, TcpStream};

const SECOND: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Right,
    Planted,
}

/// Five seconds, unless `TRIAL_SECONDS` says otherwise.
fn budget() -> Budget {
    Budget::Seconds(std::env::var("TRIAL_SECONDS").map_or(5, |text| text.parse().unwrap()))
}

/// Handles each connection in a task of its own. An error ends only that connection.
async fn listen<F>(port: u16, handle: impl Fn(TcpStream) -> F) -> io::Result<()>
where
    F: Future<Output: Send> + Send + 'static,
{
    let listener = TcpListener::bind(("0.0.0.0", port)).await?;
    loop {
        let (socket, _) = listener.accept().await?;
        tokio::spawn(handle(socket));
    }
}

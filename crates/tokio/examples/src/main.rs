//! The commands of rumormill, with the three nodes: `cargo run -- hunt examples/raft.json`.

use std::process::ExitCode;

use async_examples::{gossip, http, raft};
use rumormill_tokio::Async;

fn main() -> ExitCode {
    let protocols = rumormill::protocol::all()
        .and::<Async<raft::Server>>("openraft")
        .and::<Async<gossip::Member>>("chitchat")
        .and::<Async<http::Counter>>("axum");
    rumormill::cli::main(protocols)
}

//! Uses what tokio_api.rs leaves out: `From<Elapsed> for Rejection`, which `rumormill-node` has only with this
//! package, and which futures `tokio::spawn` accepts.

use std::time::Duration;

use rumormill_node::fs::File;
use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_node::workload::replicated_log::ReplicatedLog;
use rumormill_tokio::Proposals;
use rumormill_tokio::prelude::*;
use tokio::time::error::Elapsed;
use tokio::time::timeout;

struct Own(Host<Own>);

impl AsyncNode for Own {
    const FILES: Files = Files::STRICT;
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        Own(host)
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        timeout(Duration::from_secs(1), self.0.sync()).await?;
        let block = async {
            timeout(Duration::from_secs(1), self.0.sync()).await?;
            Ok::<_, Rejection>(())
        };
        block.await?;
        Ok(Response::EchoOk { echo })
    }
}

fn convert(error: Elapsed) -> Rejection {
    Rejection::from(error)
}

fn spawn<A: AsyncNode<Workload = ReplicatedLog>>(host: Host<Own>, proposals: Proposals<A>, file: File) {
    tokio::spawn(proposals.insert(1));
    tokio::spawn(file.sync_in_background());
    tokio::spawn(async move { host.wait_for_topology().await });
}

//! Uses what tokio_api.rs leaves out: which futures `tokio::spawn` accepts, and which outlive their host.

use rumormill_node::node::service::{Ask, Service};
use rumormill_node::workload::echo::Echo;
use rumormill_tokio::prelude::*;

struct Own(std::rc::Rc<()>);

impl AsyncNode for Own {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = ();

    async fn start(_: Host<Self>) -> Self {
        Own(Default::default())
    }
}

fn spawn(host: Host<Own>, ask: Ask) {
    tokio::spawn(host.call(NodeId(0), ()));
    tokio::spawn(host.call_all(host.peers(), ()).take(1));
    tokio::spawn(host.connect(NodeId(0), 1));
    tokio::spawn(host.sync());
    tokio::spawn(async move {
        host.call_all([NodeId(0)], ()).next().await;
        host.ask(Service::LinKv, ask).await;
        let _: Box<dyn Unpin> = Box::new(host.listen(1).unwrap().accept().await);
    });
}

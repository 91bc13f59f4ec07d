//! A simulation that needs no simulator, so that `.ci/test-tokio-versions` can build it quickly for other
//! versions of tokio. Its start makes the checks of tokio's behaviour.

#![cfg(tokio_unstable)]

use std::time::Duration;

use rumormill_node::node::Effect;
use rumormill_node::solo::Solo;
use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_tokio::prelude::*;
use tokio::time::{Instant, sleep};

/// A node that answers with the seconds that a timer and a blocking task have taken.
struct Sleeper;

impl AsyncNode for Sleeper {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = ();

    async fn start(_: Host<Self>) -> Self {
        Sleeper
    }

    async fn on_request(&self, _: Request) -> Result<Response, Rejection> {
        let began = Instant::now();
        tokio::spawn(sleep(Duration::from_secs(60))).await.expect("it does not panic");
        tokio::task::spawn_blocking(|| {}).await.expect("it does not panic");
        Ok(Response::EchoOk { echo: (began.elapsed().as_secs() as i64).into() })
    }
}

#[test]
fn tasks_timers_and_closures_run_in_virtual_time() {
    let mut node = Solo::<Async<Sleeper>>::new((), NodeId(0), 1, 0);
    node.request(Request::Echo { echo: 0.into() });
    let effects = node.elapse(Span::from_secs(61)).into_iter().flat_map(|(_, effects)| effects);
    let replies: Vec<_> = effects.filter(|effect| matches!(effect, Effect::Reply(..))).collect();
    assert!(matches!(&replies[..], [Effect::Reply(_, Response::EchoOk { echo })] if *echo == 60.into()));
}

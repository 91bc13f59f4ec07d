//! The table of sabotage and its laws for async nodes.
#![cfg(tokio_unstable)]

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use rumormill::node::{Call, Effect, EffectOf, Node, RequestOf, ResponseOf};
use rumormill::run::of;
use rumormill::workload::Workload;
use rumormill_node::node::{Input, InputOf};
use rumormill_tokio::prelude::*;
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinHandle, spawn_local};

#[path = "../../../tests/fixtures/sabotage/nodes.rs"]
mod correct_nodes;
#[path = "../../../tests/fixtures/sabotage/mod.rs"]
mod sabotage;

use sabotage::embedded::{Embedded, Place};
use sabotage::wrapper::{Sabotaged, Subject};

type Clients<N> = Rc<RefCell<BTreeMap<u64, oneshot::Sender<Result<ResponseOf<N>, Rejection>>>>>;

/// An async node that passes all input to an [`Actor`].
struct OnTokio<N: Node> {
    inputs: mpsc::UnboundedSender<InputOf<N>>,
    clients: Clients<N>,
    call_count: Cell<u64>,
}

impl<N: Node> AsyncNode for OnTokio<N> {
    type Workload = N::Workload;
    type Config = N::Config;
    type Message = N::Message;
    type Durable = N::Durable;

    async fn start(host: Host<Self>) -> Self {
        let (inputs, queue) = mpsc::unbounded_channel();
        let clients = Clients::<N>::default();
        let actor = Actor { host, inputs: inputs.clone(), clients: Rc::clone(&clients), timers: Vec::new() };
        spawn_local(actor.run(queue));
        OnTokio { inputs, clients, call_count: Cell::new(0) }
    }

    async fn on_request(&self, request: RequestOf<N>) -> Result<ResponseOf<N>, Rejection> {
        let number = self.call_count.replace(self.call_count.get() + 1);
        let (sender, response) = oneshot::channel();
        self.clients.borrow_mut().insert(number, sender);
        _ = self.inputs.send(Input::Request(request, Call::new(number)));
        response.await.expect("the sender stays until it is used")
    }

    async fn on_message(&self, from: NodeId, message: N::Message) -> Option<N::Message> {
        _ = self.inputs.send(Input::Message(from, message));
        None
    }
}

/// The task that runs the handlers of `N`, and syncs before their effects.
struct Actor<N: Node> {
    host: Host<OnTokio<N>>,
    inputs: mpsc::UnboundedSender<InputOf<N>>,
    clients: Clients<N>,
    timers: Vec<(N::Timer, JoinHandle<()>)>,
}

impl<N: Node> Actor<N> {
    async fn run(mut self, mut queue: mpsc::UnboundedReceiver<InputOf<N>>) {
        let host = self.host.clone();
        let place = Place::new(host.me(), host.nodes(), host.rng().next_word());
        let disk = host.disk(|disk| disk.clone());
        let (mut inner, mut effects) = Embedded::<N>::start(host.config().clone(), disk, place, host.now());
        loop {
            host.disk(|disk| *disk = inner.node.to_durable());
            host.sync().await;
            for effect in effects {
                self.apply(effect);
            }

            let input = queue.recv().await.expect("the actor has a sender");
            effects = inner.handle(input, host.now());
        }
    }

    fn apply(&mut self, effect: EffectOf<N>) {
        let host = self.host.clone();
        let inputs = self.inputs.clone();
        match effect {
            Effect::Send(to, message) => host.send(to, message),
            Effect::Emit(event) => host.emit(event),
            Effect::Reply(call, response) => self.respond(&call, Ok(response)),
            Effect::Reject(call, rejection) => self.respond(&call, Err(rejection)),
            Effect::CancelTimer(timer) => self.cancel(timer),
            Effect::SetTimer(timer, delay) => {
                self.cancel(timer);
                let task = spawn_local(async move {
                    tokio::time::sleep(Duration::from_nanos(delay.as_nanos())).await;
                    _ = inputs.send(Input::Timer(timer));
                });
                self.timers.push((timer, task));
            }
            Effect::Ask(service, question, ask) => {
                spawn_local(async move {
                    _ = inputs.send(Input::Answer(question, Box::new(host.ask(service, *ask).await)));
                });
            }
        }
    }

    fn respond(&self, call: &Call, result: Result<ResponseOf<N>, Rejection>) {
        let client = self.clients.borrow_mut().remove(&call.number()).expect("the request is open");
        _ = client.send(result);
    }

    fn cancel(&mut self, timer: N::Timer) {
        for (_, task) in self.timers.extract_if(.., |(other, _)| *other == timer) {
            task.abort();
        }
    }
}

fn check<N: Subject>() {
    let protocol = of::<Async<OnTokio<Sabotaged<N>>>>();
    sabotage::table::assert_cells(protocol, N::Workload::NAME, 1);
    sabotage::laws::assert_silence_is_monotonic(protocol, N::Workload::NAME, 4);
    sabotage::laws::assert_idle_faults_change_nothing(protocol, N::Workload::NAME, 4);
}

sabotage::test_each_workload!(check);

//! A node in any language. Its requests, responses and messages are JSON bodies, as on the wire.
//!
//! In virtual time, the process is the node's state: each input is written to the process as a line, and the lines that it prints in
//! response are the node's effects. In real time, the runner manages the processes and uses only the types of this module.

use rumormill_core::internal::{ClientHosts, Kernel, ProgramDisks};
pub(super) use rumormill_linux::PACKET_SENDER;

use super::startup::StartupStage;
use super::virtual_time::{ProgramPool, SharedRunState, SteppedProcess, TIMER_SENDER};
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Span;
use crate::node::service::{Answer, Reply};
pub use crate::node::wire::JsonBody as Body;
use crate::node::wire::Payload as _;
use crate::node::{Call, Context, Durability, Interface, Node, Rejection, Source};

/// A node that runs as an external program.
#[derive(Debug)]
pub struct ExternalNode {
    /// The node's process, and the pool to which the process returns after the run. `None` once the process has exited or hangs.
    pub(super) process: Option<(SteppedProcess, &'static ProgramPool)>,
    /// Bodies of the open requests to services, by id. If the node has forwarded a client's request, that client gets the response.
    pub(super) service_requests: IndexMap<u64, (Body, Option<ClientId>)>,
    /// Messages of the node to itself, by id.
    pub(super) self_messages: IndexMap<u64, Body>,
    /// Counter for the ids in `service_requests` and `self_messages`.
    pub(super) next_id: u64,
    pub(super) startup: StartupStage,
    /// Client requests that are buffered until the node has finished its startup.
    pub(super) queued_requests: Vec<(ClientId, Body, Call)>,
}

/// The timers of an external program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// A timer set by the program, with the id that the program chose.
    Own(u64),
    /// A wake-up of a traced program at its next deadline. Often only the language runtime wakes up, and the program prints nothing.
    Tick,
    /// The arrival of a message that the node sent to itself. The field is the key in `self_messages`.
    Note(u64),
}

impl Drop for ExternalNode {
    fn drop(&mut self) {
        // After a panic, the process may be in the middle of a line, so it cannot be used again.
        if let Some((process, pool)) = self.process.take().filter(|_| !std::thread::panicking()) {
            pool.release(process);
        }
    }
}

impl Interface for ExternalNode {
    type Request = Body;
    type Response = Body;
    type Event = ();
}

impl Node for ExternalNode {
    type Workload = ExternalNode;
    type Config = SharedRunState;
    type Message = Body;
    type Timer = Timer;
    type Durable = ();
    /// With a simulated disk, each sync of the program is one of its node.
    const DURABILITY: Durability = Durability::OnSync;

    fn start(state: &SharedRunState, (): (), ctx: &mut Context<'_, Self>) -> Self {
        let mut node = ExternalNode {
            process: None,
            service_requests: IndexMap::default(),
            self_messages: IndexMap::default(),
            next_id: 0,
            startup: StartupStage::AwaitsInit,
            queued_requests: Vec::new(),
        };
        if state.has_clients {
            node.start_server(state, ctx);
        } else {
            node.start_process(state, ctx);
        }
        node
    }

    fn on_request(&mut self, request: Body, call: Call, ctx: &mut Context<'_, Self>) {
        let Source::Client(client) = ctx.source() else {
            unreachable!("only clients send requests of the workload")
        };
        self.send_request(client, request, call, ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Body, ctx: &mut Context<'_, Self>) {
        let sender = message.sender.unwrap_or_else(|| from.to_string());
        if sender == CLIENT_SENDER {
            return ctx.config().step_client_on_node(&message.text, ctx);
        }
        self.step(&sender, &message.text, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Own(id) => self.step(TIMER_SENDER, &format!("{{\"type\":\"timer\",\"timer\":{id}}}"), ctx),
            Timer::Tick => self.step(TIMER_SENDER, "", ctx),
            Timer::Note(id) => {
                let Some(message) = self.self_messages.swap_remove(&id) else { return };
                self.on_message(ctx.me(), message, ctx);
            }
        }
    }

    fn on_answer(&mut self, id: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        let Source::Service(service) = ctx.source() else { unreachable!("only services send answers") };
        let Some((request, client)) = self.service_requests.swap_remove(&id) else { return };
        let body = super::line::with_in_reply_to(&Reply::from(&answer).body(), &request.text);
        match client {
            Some(client) => ctx.config().handle_reply(client, &body, ctx),
            None => self.step(service.name(), &body, ctx),
        }
    }

    fn durable(&self) -> &() {
        &()
    }

    fn is_tick(timer: &Timer) -> bool {
        *timer == Timer::Tick
    }

    fn kernel(state: &SharedRunState) -> Option<Kernel<Self>> {
        state.has_sockets.then_some(ExternalNode::run_kernel)
    }

    fn program_disks(state: &SharedRunState) -> Option<&dyn ProgramDisks> {
        Some(state.disks.as_ref()?)
    }

    fn client_hosts(state: &SharedRunState) -> Option<&dyn ClientHosts<Self>> {
        if state.has_clients { Some(state) } else { None }
    }
}

/// Latency of a message from a node to itself.
pub(super) const SELF_SEND_LATENCY: Span = Span::from_nanos(1);

/// The sender name of messages that are scripts for the shell of a server's node.
pub(super) const SCRIPT_SENDER: &str = "script";

/// The sender name of messages that let a client program on the node continue.
pub(super) const CLIENT_SENDER: &str = "client";

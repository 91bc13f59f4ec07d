//! A node in any language. Its requests, responses and messages are JSON bodies, as on the wire.
//!
//! In virtual time, the process is the node's state, and the node passes each input on to the nodes of its
//! run. In real time, the runner manages the processes and uses only the types of this module.

use rumormill_engine::node::service::Answer;
use rumormill_engine::sim::{Programs, Sim};
use rumormill_linux::PACKET_SENDER;
use rumormill_node::id::NodeId;
use rumormill_node::node::client_hosts::ClientHosts;
use rumormill_node::node::kernel::{Kernel, KernelEvent};
use rumormill_node::node::program_disks::ProgramDisks;
use rumormill_node::node::{Call, Context, Durability, Input, Interface, Node, Rejection};
use rumormill_node::time::Time;
pub use rumormill_node::wire::JsonBody as Body;

use super::system::Task;
use super::virtual_time::SharedRunState;

/// A node that runs as an external program.
#[derive(Debug)]
pub struct ExternalNode {
    id: NodeId,
    state: SharedRunState,
}

pub(super) type NodeContext<'a> = Context<'a, ExternalNode>;

/// The timers of an external program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// A timer set by the program, with the id that the program chose.
    Own(u64),
    /// A wake-up of a traced program at its next deadline.
    /// Often only the language runtime wakes up, and the program prints nothing.
    Tick,
    /// The arrival of the message with this id, which the node sent to itself.
    Note(u64),
    /// The start of a task on the node of a server.
    Task(Task),
    /// The turn of the client program with this index, which runs on the node.
    Client(usize),
    /// The start of the node's server, unless the node has started more often than this.
    Start(u32),
    /// The fault `stop` that begins at this time.
    Stop(Time),
    /// The end of the time in which the node's server may exit by itself, unless the node has started more
    /// often than this.
    EndOfGrace(u32),
}

impl ExternalNode {
    pub(super) fn count_held_bytes(&self) -> usize {
        self.state.lock().count_held_bytes(self.id)
    }
}

impl Drop for ExternalNode {
    fn drop(&mut self) {
        self.state.lock().machines().release(self.id);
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
        state.lock().start(ctx);
        ExternalNode { id: ctx.me(), state: state.clone() }
    }

    fn on_request(&mut self, request: Body, call: Call, ctx: &mut Context<'_, Self>) {
        self.state.lock().handle(Input::Request(request, call), ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Body, ctx: &mut Context<'_, Self>) {
        self.state.lock().handle(Input::Message(from, message), ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        self.state.lock().handle(Input::Timer(timer), ctx);
    }

    fn on_answer(&mut self, id: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        self.state.lock().handle(Input::Answer(id, Box::new(answer)), ctx);
    }

    fn is_tick(timer: &Timer) -> bool {
        *timer == Timer::Tick
    }
}

/// A simulated cluster of programs.
pub(crate) type ProgramSim<'a> = Sim<'a, ExternalNode, (), ExternalNode>;

impl Programs<ExternalNode> for ExternalNode {
    const EXIST: bool = true;

    fn kernel(state: &SharedRunState) -> Option<Kernel<Self>> {
        state.has_sockets.then_some(run_kernel)
    }

    fn disks(state: &SharedRunState) -> Option<&dyn ProgramDisks> {
        Some(state.disks.as_deref()?)
    }

    fn client_hosts(state: &SharedRunState) -> Option<&dyn ClientHosts<Self>> {
        Some(state.client_hosts.as_deref()?)
    }
}

/// Handles an event of a node that is killed.
/// Returns whether it was a packet, which must not wait for the next process.
fn run_kernel(event: KernelEvent<'_, ExternalNode>, ctx: &mut NodeContext<'_>) -> bool {
    let me = ctx.me();
    let mut nodes = ctx.config().lock();
    if matches!(event, KernelEvent::Kill(_) | KernelEvent::Crash) {
        nodes.begin_outage(ctx);
    }

    match event {
        KernelEvent::Kill(_) => nodes.machines().kill(me),
        KernelEvent::Crash => nodes.machines().crash(me),
        KernelEvent::Wake => nodes.handle(Input::Timer(Timer::Tick), ctx),
        KernelEvent::Message(message) if is_packet(message) => {
            nodes.handle(Input::Message(me, message.clone()), ctx);
            return true;
        }
        KernelEvent::Message(_) => {}
    }
    false
}

/// Returns whether a message is a packet of a simulated socket.
pub(super) fn is_packet(message: &Body) -> bool {
    message.sender.as_deref() == Some(PACKET_SENDER)
}

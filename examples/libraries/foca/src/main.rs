//! [foca](https://crates.io/crates/foca), a SWIM library, as a node of rumormill.

use std::num::{NonZeroU32, NonZeroUsize};
use std::process::ExitCode;
use std::time::Duration;

use foca::{Foca, Identity, NoCustomBroadcast, Notification, PostcardCodec, Runtime};
use rumormill::library::{HandlerRng, Packet, TimerMap};
use rumormill::node::{Call, Context, Node};
use rumormill::time::Span;
use rumormill::workload::membership::{Event, Membership, Request, Response};
use rumormill::{NodeId, cli, protocol};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An address, and the number of times that the node has joined.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Id(NodeId, u32);

impl Identity for Id {
    type Addr = NodeId;
    fn renew(&self) -> Option<Id> {
        Some(Id(self.0, self.1 + 1))
    }
    fn addr(&self) -> NodeId {
        self.0
    }
    fn win_addr_conflict(&self, other: &Id) -> bool {
        self.1 > other.1
    }
}

/// Settings.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Config {
    /// The size of the cluster for which foca's `Config::new_lan` is made.
    lan: u32,
    /// How often foca announces itself to members that it has removed.
    /// Without this key, it does so every 65 s.
    reconnect: Option<Span>,
    /// Number of nodes that a new node knows: the first ones.
    seeds: usize,
}

impl Default for Config {
    fn default() -> Config {
        Config { lan: 10, reconnect: None, seeds: 3 }
    }
}

impl Config {
    fn foca(&self) -> foca::Config {
        let mut config = foca::Config::new_lan(NonZeroU32::new(self.lan).unwrap_or(NonZeroU32::MIN));
        config.periodic_announce_to_down_members = match self.reconnect {
            Some(every) => {
                Some(foca::PeriodicParams { frequency: every.into(), num_members: NonZeroUsize::MIN })
            }
            None => config.periodic_announce_to_down_members,
        };
        config
    }
}

type Library = Foca<Id, PostcardCodec, HandlerRng, NoCustomBroadcast>;

/// What a node keeps across restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Disk {
    starts: u32,
    has_left: bool,
}

struct FocaNode {
    foca: Library,
    timers: TimerMap<foca::Timer<Id>>,
    disk: Disk,
    /// Whether foca probes. After a change of its identity, it does so only once a message has arrived.
    is_active: bool,
}

/// The timer with which a node contacts the first nodes, until it knows them and is active.
/// All other numbers are timers of foca.
const JOIN: u64 = 0;

/// Turns foca's outputs into effects.
struct Port<'a, 'b> {
    ctx: &'a mut Context<'b, FocaNode>,
    timers: &'a mut TimerMap<foca::Timer<Id>>,
    is_active: &'a mut bool,
}

impl Runtime<Id> for Port<'_, '_> {
    fn notify(&mut self, notification: Notification<'_, Id>) {
        match notification {
            Notification::MemberUp(id) => self.ctx.emit(Event::Joined { peer: id.0 }),
            Notification::MemberDown(id) => self.ctx.emit(Event::Removed { peer: id.0 }),
            Notification::Rejoin(_) => {
                self.ctx.emit(Event::Renewed);
                *self.is_active = false;
            }
            Notification::Active => *self.is_active = true,
            Notification::Idle => *self.is_active = false,
            _ => {}
        }
    }
    fn send_to(&mut self, to: Id, data: &[u8]) {
        self.ctx.send(to.0, Packet::new(data));
    }
    fn submit_after(&mut self, timer: foca::Timer<Id>, after: Duration) {
        self.ctx.set_timer(self.timers.insert(timer), after.into());
    }
}

impl FocaNode {
    fn with(
        &mut self,
        ctx: &mut Context<'_, Self>,
        act: impl FnOnce(&mut Library, Port<'_, '_>) -> Result<(), foca::Error>,
    ) {
        // As in foca's example, errors are only for a log.
        _ = ctx.lend_rng(|ctx| {
            act(&mut self.foca, Port { ctx, timers: &mut self.timers, is_active: &mut self.is_active })
        });
    }

    fn join(&mut self, ctx: &mut Context<'_, Self>) {
        let seeds = ctx.nodes().iter().take(ctx.config().seeds).filter(|node| *node != ctx.me());
        for node in seeds.collect::<Vec<_>>() {
            // Two groups that have never met would otherwise stay apart forever.
            let is_known = self.foca.iter_membership_state().any(|member| member.id().0 == node);
            if !is_known || !self.is_active {
                self.with(ctx, |foca, port| foca.announce(Id(node, 0), port));
            }
        }
        ctx.set_timer(JOIN, Span::from_secs(1));
    }
}

impl Node for FocaNode {
    const ABOUT: &'static str = "SWIM, by the library foca";
    type Workload = Membership;
    type Config = Config;
    type Message = Packet;
    type Timer = u64;
    type Durable = Disk;

    fn start(config: &Config, Disk { starts, has_left }: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let foca = Foca::new(Id(ctx.me(), starts + 1), config.foca(), HandlerRng, PostcardCodec);
        let mut node = FocaNode {
            foca,
            timers: TimerMap::new(),
            disk: Disk { starts: starts + 1, has_left },
            is_active: false,
        };
        if !has_left {
            ctx.emit(Event::Began { everybody: false });
            node.join(ctx);
        }
        node
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Members => {
                let alive = self.foca.iter_members().map(|member| member.id().0).chain([ctx.me()]).collect();
                ctx.reply(call, Response::MembersOk { alive, suspect: Default::default() });
            }
            Request::Leave => {
                self.with(ctx, |foca, port| foca.leave_cluster(port));
                self.disk.has_left = true;
                ctx.reply(call, Response::LeaveOk);
            }
        }
    }
    fn on_message(&mut self, _: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        if !self.disk.has_left {
            self.with(ctx, |foca, port| foca.handle_data(packet.bytes(), port));
        }
    }
    fn on_timer(&mut self, timer: u64, ctx: &mut Context<'_, Self>) {
        match timer {
            _ if self.disk.has_left => {}
            JOIN => self.join(ctx),
            number => {
                let timer = self.timers.remove(number);
                self.with(ctx, |foca, port| foca.handle_timer(timer, port));
            }
        }
    }
    fn durable(&self) -> &Disk {
        &self.disk
    }
}

fn main() -> ExitCode {
    cli::main(protocol::all().and::<FocaNode>("foca"))
}

//! One TCP connection of smoltcp, over IP packets.
use std::collections::VecDeque;

use rumormill::NodeId;
use rumormill::library::Packet;
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::time::Span;
use rumormill::workload::channel::{Channel, Event, Inbox, Request, Response};
use smoltcp::iface::{Config, Interface, SocketHandle, SocketSet};
use smoltcp::phy::{Device, DeviceCapabilities, Medium, RxToken, TxToken};
use smoltcp::socket::tcp::{Socket, SocketBuffer};
use smoltcp::time::Instant;
use smoltcp::wire::{HardwareAddress, IpAddress, IpCidr, TcpPacket};

#[derive(Default)]
struct Wire {
    rx: VecDeque<Vec<u8>>,
    tx: Vec<Vec<u8>>,
}
struct Rx(Vec<u8>);
struct Tx<'a>(&'a mut Vec<Vec<u8>>);
impl RxToken for Rx {
    fn consume<R, F: FnOnce(&[u8]) -> R>(self, f: F) -> R {
        f(&self.0)
    }
}
impl TxToken for Tx<'_> {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, f: F) -> R {
        self.0.push(vec![0; len]);
        f(self.0.last_mut().unwrap())
    }
}
impl Device for Wire {
    type RxToken<'a> = Rx;
    type TxToken<'a> = Tx<'a>;
    fn receive(&mut self, _: Instant) -> Option<(Rx, Tx<'_>)> {
        Some((Rx(self.rx.pop_front()?), Tx(&mut self.tx)))
    }
    fn transmit(&mut self, _: Instant) -> Option<Tx<'_>> {
        Some(Tx(&mut self.tx))
    }
    fn capabilities(&self) -> DeviceCapabilities {
        let mut caps = DeviceCapabilities::default();
        caps.medium = Medium::Ip;
        caps.max_transmission_unit = 1500;
        caps
    }
}

struct End {
    wire: Wire,
    iface: Interface,
    sockets: SocketSet<'static>,
    socket: SocketHandle,
    peer: NodeId,
    inbox: Inbox,
    up: bool,
}

fn now(ctx: &Context<'_, End>) -> Instant {
    Instant::from_micros((ctx.monotonic_now().as_nanos() / 1000) as i64)
}
fn ip(node: NodeId) -> IpAddress {
    IpAddress::v4(10, 0, 0, node.0 as u8 + 1)
}

impl Node for End {
    type Workload = Channel;
    type Config = ();
    type Message = Packet;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        let peer = ctx.peers().next().unwrap();
        let mut wire = Wire::default();
        let mut config = Config::new(HardwareAddress::Ip);
        config.random_seed = ctx.rng().below(u64::MAX);

        let mut iface = Interface::new(config, &mut wire, now(ctx));
        iface.update_ip_addrs(|addrs| addrs.push(IpCidr::new(ip(ctx.me()), 24)).unwrap());
        let mut socket = Socket::new(SocketBuffer::new(vec![0; 8192]), SocketBuffer::new(vec![0; 16384]));
        if ctx.me() < peer {
            socket.connect(iface.context(), (ip(peer), 80), 5000).unwrap();
        } else {
            socket.listen(80).unwrap();
        }

        let mut sockets = SocketSet::new(vec![]);
        let socket = sockets.add(socket);
        let mut end = End { wire, iface, sockets, socket, peer, inbox: Inbox::default(), up: false };
        end.flush(ctx);
        end
    }
    fn on_request(&mut self, Request::Send { message }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let socket = self.sockets.get_mut::<Socket>(self.socket);
        let bytes = message.to_bytes();
        if !socket.may_send() || socket.send_capacity() - socket.send_queue() < bytes.len() {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no room or no connection");
        }
        assert_eq!(socket.send_slice(&bytes), Ok(bytes.len()));
        ctx.reply(call, Response::SendOk);
        self.flush(ctx);
    }
    fn on_message(&mut self, _: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        self.wire.rx.push_back(packet.bytes().to_vec());
        self.flush(ctx);
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.flush(ctx);
    }
}

impl End {
    fn flush(&mut self, ctx: &mut Context<'_, Self>) {
        self.iface.poll(now(ctx), &mut self.wire, &mut self.sockets);
        let socket = self.sockets.get_mut::<Socket>(self.socket);
        if socket.may_send() != self.up {
            self.up = !self.up;
            ctx.emit(if self.up { Event::Connected } else { Event::Disconnected });
        }

        while socket.can_recv() {
            socket.recv(|bytes| (bytes.len(), self.inbox.receive(bytes, ctx))).unwrap();
        }

        for bytes in self.wire.tx.drain(..) {
            let text = TcpPacket::new_unchecked(&bytes[20..]).to_string();
            ctx.send(self.peer, Packet::new(bytes).with_text(text));
        }

        if let Some(delay) = self.iface.poll_delay(now(ctx), &self.sockets) {
            ctx.set_timer((), Span::from(std::time::Duration::from(delay)));
        }
    }
}

fn main() -> std::process::ExitCode {
    rumormill::cli::main(rumormill::protocol::all().and_default::<End>("smoltcp"))
}

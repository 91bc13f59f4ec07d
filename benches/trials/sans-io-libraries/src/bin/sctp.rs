//! One association of sctp-proto, which calls `Instant::now()` and `rand::random()` itself.
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use rumormill::NodeId;
use rumormill::library::Packet;
use rumormill::node::{Ambient, Call, Context, ErrorCode, Node};
use rumormill::workload::channel::{Channel, Event, Inbox, Request, Response};
use sctp_proto::{Association, ClientConfig, DatagramEvent, Endpoint, Payload, PayloadProtocolIdentifier};

struct End {
    endpoint: Endpoint,
    association: Option<Association>,
    peer: NodeId,
    inbox: Inbox,
    up: bool,
}

fn address(node: NodeId) -> SocketAddr {
    ([10, 0, 0, node.0 as u8 + 1], 5000).into()
}

impl Node for End {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;
    type Workload = Channel;
    type Config = ();
    type Message = Packet;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        let peer = ctx.peers().next().unwrap();
        let mut endpoint = Endpoint::new(Arc::default(), Some(Arc::default()));
        let association =
            (ctx.me() < peer).then(|| endpoint.connect(ClientConfig::new(), address(peer)).unwrap().1);

        // Later try: without a handshake (SNAP), so that the first TSN can be just below 2^32.
        let association = if std::env::var_os("SNAP").is_none() {
            association
        } else {
            let token = |node: NodeId| {
                let mut token = sctp_proto::generate_snap_token(&Default::default()).unwrap().to_vec();
                token[4..8].copy_from_slice(&(node.0 + 1).to_be_bytes());
                token[16..20].copy_from_slice(&(u32::MAX - 30).to_be_bytes());
                token.into()
            };

            let config = ClientConfig::new().with_snap(token(ctx.me()), token(peer));
            Some(endpoint.connect(config, address(peer)).unwrap().1)
        };

        let mut end = End { endpoint, association, peer, inbox: Inbox::default(), up: false };
        end.flush(ctx);
        end
    }
    fn on_request(&mut self, Request::Send { message }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Some(association) = self.association.as_mut().filter(|_| self.up) else {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no connection");
        };

        let mut stream = association.stream(0).unwrap();
        if let Err(error) = stream.write_with_ppi(&message.to_bytes(), PayloadProtocolIdentifier::Binary) {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, error.to_string());
        }

        ctx.reply(call, Response::SendOk);
        self.flush(ctx);
    }
    fn on_message(&mut self, from: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        let event =
            self.endpoint.handle(Instant::now(), address(from), None, None, packet.bytes().to_vec().into());
        match (event, &mut self.association) {
            (Some((_, DatagramEvent::NewAssociation(new))), None) => self.association = Some(new),
            (Some((_, DatagramEvent::AssociationEvent(event))), Some(association)) => {
                association.handle_event(event)
            }
            _ => {}
        }

        self.flush(ctx);
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.association.as_mut().unwrap().handle_timeout(Instant::now());
        self.flush(ctx);
    }
}

impl End {
    fn flush(&mut self, ctx: &mut Context<'_, Self>) {
        let Some(association) = &mut self.association else { return };
        while let Some(event) = association.poll() {
            match event {
                sctp_proto::Event::Connected => {
                    _ = association.open_stream(0, PayloadProtocolIdentifier::Binary);
                    self.up = true;
                    ctx.emit(Event::Connected);
                }
                sctp_proto::Event::AssociationLost { .. } | sctp_proto::Event::HandshakeFailed { .. } => {
                    self.up = false;
                    self.association = None;
                    ctx.cancel_timer(());
                    return ctx.emit(Event::Disconnected);
                }
                _ => {}
            }
        }

        while let Some(chunks) = association.stream(0).ok().and_then(|mut stream| stream.read().unwrap()) {
            let mut bytes = vec![0; chunks.len()];
            chunks.read(&mut bytes).unwrap();
            self.inbox.receive(&bytes, ctx);
        }

        while let Some(transmit) = association.poll_transmit(Instant::now()) {
            let Payload::RawEncode(packets) = transmit.payload else { unreachable!() };
            for bytes in packets.iter() {
                ctx.send(self.peer, Packet::new(bytes.to_vec()));
            }
        }

        if let Some(at) = association.poll_timeout() {
            ctx.set_timer((), at.saturating_duration_since(Instant::now()).into());
        }
    }
}

fn main() -> std::process::ExitCode {
    rumormill::cli::main(rumormill::protocol::all().and_default::<End>("sctp"))
}

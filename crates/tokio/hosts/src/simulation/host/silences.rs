//! Finds the sessions on UDP that may have expired, as those of QUIC do after an idle timeout.
//! No packet shows that, so two hosts that have talked over UDP and then were silent count as a closed
//! connection.

use std::collections::BTreeMap;

use rumormill_node::NodeId;
use rumormill_node::node::tcp::{Packet, PacketType};
use rumormill_node::time::{Span, Time};

/// Time without data after which a session may have expired. The usual timeouts of QUIC are 10 to 30 s.
const IDLE_TIME: Span = Span::from_secs(10);

#[derive(Default)]
pub(crate) struct Silences {
    /// By their two hosts, the smaller one first.
    links: BTreeMap<[NodeId; 2], Link>,
}

/// The data between two hosts.
#[derive(Default)]
struct Link {
    active_at: Time,
    /// Whether each of the two hosts has sent a datagram.
    has_datagrams: [bool; 2],
    last_silence: Option<Silence>,
}

/// A silence after which data has arrived again.
#[derive(Clone, Copy)]
enum Silence {
    /// Only this host has sent any, so it does not know yet whether its session still exists.
    BrokenBy(NodeId),
    AnsweredAt(Time),
}

impl Silences {
    /// Notes data between two hosts, which may break a silence, or answer the data that has broken one.
    pub(crate) fn note_received(&mut self, from: NodeId, to: NodeId, packet: &Packet, now: Time) {
        let is_datagram = matches!(packet.kind, PacketType::Udp | PacketType::ConnectedUdp);
        if from == to || !(is_datagram || packet.kind == PacketType::Data) {
            return;
        }

        let link = self.links.entry([from.min(to), from.max(to)]).or_default();
        if matches!(link.last_silence, Some(Silence::BrokenBy(first)) if first != from) {
            link.last_silence = Some(Silence::AnsweredAt(now));
        } else if link.active_at > Time::ZERO && now.since(link.active_at) >= IDLE_TIME {
            link.last_silence = Some(Silence::BrokenBy(from));
        }

        link.has_datagrams[usize::from(from > to)] |= is_datagram;
        link.active_at = now;
    }

    /// Returns whether an expired session may have failed a step of this host that has begun at this time.
    /// That needs a link with datagrams in both directions which was silent then. If another link of the host
    /// was busy, the step was probably for that one, unless the silent link has had data since.
    pub(crate) fn has_cause(&self, host: NodeId, began: Time) -> bool {
        let links = self.links.iter().filter(|(ends, _)| ends.contains(&host)).map(|(_, link)| link);
        let (silent, busy): (Vec<_>, Vec<_>) = links.partition(|link| link.was_silent_at(began));
        silent.iter().any(|it| it.has_datagrams == [true; 2] && (busy.is_empty() || it.active_at >= began))
    }
}

impl Link {
    /// Returns whether the link was silent at this time, or its latest silence had not been answered yet.
    fn was_silent_at(&self, time: Time) -> bool {
        match self.last_silence {
            _ if time.since(self.active_at) >= IDLE_TIME => true,
            Some(Silence::BrokenBy(_)) => true,
            Some(Silence::AnsweredAt(at)) => at >= time,
            None => false,
        }
    }
}

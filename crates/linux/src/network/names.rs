//! The IP addresses of nodes, and a minimal DNS server (RFC 1035) that resolves only node names.

use std::collections::VecDeque;
use std::net::IpAddr;

use rumormill_node::base::id::NodeId;
use rumormill_node::base::time::Span;
use rumormill_node::node::machine_settings::LookupError;
use rumormill_node::node::tcp::Packet;

use super::{MAX_QUEUED_PACKETS, SocketTable};
use crate::Gap;

pub(super) const DNS_PORT: u16 = 53;

/// Seconds for which a resolver may cache an answer. A cache must not hide a new address for long.
const TTL_SECONDS: u8 = 5;

/// A fault of the name server, as one host sees it.
#[derive(Clone, Copy, Debug)]
pub struct LookupFault {
    /// The number by which the caller learns that the fault has hit.
    pub id: usize,
    pub error: Option<LookupError>,
    pub delay: Span,
}

#[derive(Debug, Default)]
pub(crate) struct NameServer {
    pub(crate) fault: Option<LookupFault>,
    /// The answers that a fault delays, each after its time, the earliest first.
    pub(super) delayed: VecDeque<(u64, Packet)>,
}

/// Returns the host to whose range an address belongs.
pub(super) fn address_to_node(address: IpAddr) -> Option<NodeId> {
    let IpAddr::V4(address) = address else { return None };
    let [10, high, low, 1..=254] = address.octets() else { return None };
    Some(NodeId(u16::from_be_bytes([high, low]).into()))
}

/// Returns whether a datagram is the answer to a query. One that goes to port 53 must not be answered again.
pub(super) fn is_answer(data: &[u8]) -> bool {
    data.get(2).is_some_and(|flags| flags & 0x80 != 0)
}

impl SocketTable {
    /// Returns the host that has an address, or once had it.
    pub(super) fn find_host(&self, address: IpAddr) -> Option<NodeId> {
        let IpAddr::V4(ip) = address else { return None };
        address_to_node(address)
            .filter(|host| u32::from(ip.octets()[3]) <= 1 + self.subnet.count_moves(*host))
    }

    /// Queues the answer to a query, at once or after the delay of a fault.
    pub(super) fn receive_query(&mut self, query: &Packet, now: u64) {
        let Some((data, delay)) = self.answer_query(&query.data) else { return };
        let answer = Packet::datagram(query.to, query.from, data);
        let delayed = &mut self.name_server.delayed;
        if delay.is_zero() {
            self.routing_queue.push_back(answer);
        } else if delayed.len() < MAX_QUEUED_PACKETS {
            let due = now.saturating_add(delay.as_nanos());
            delayed.insert(delayed.partition_point(|(other, _)| *other <= due), (due, answer));
        }
    }

    pub(super) fn release_due_answers(&mut self, now: u64) {
        let delayed = &mut self.name_server.delayed;
        let count = delayed.partition_point(|(due, _)| *due <= now);
        self.routing_queue.extend(delayed.drain(..count).map(|(_, answer)| answer));
    }

    /// Answers a query for the address or the name of a node, and says how late.
    /// `None` if the query is malformed.
    fn answer_query(&mut self, query: &[u8]) -> Option<(Vec<u8>, Span)> {
        const HEADER_BYTES: usize = 12;
        const TYPE_A: &[u8] = &[0, 1];
        const TYPE_PTR: &[u8] = &[0, 12];
        const SERVFAIL: u8 = 2;
        const NXDOMAIN: u8 = 3;

        let names = &self.machine.host_names;
        let name = query.get(HEADER_BYTES..)?;
        let name_length = name.iter().position(|byte| *byte == 0)? + 1;

        // The name is followed by two bytes each for the type and the class.
        let question = name.get(..name_length + 4)?;
        let labels = split_labels(name)?;
        let kind = &question[name_length..name_length + 2];
        let (node, mut answer) = match &labels[..] {
            [d, c, b, a, in_addr, arpa] if in_addr == "in-addr" && arpa == "arpa" => {
                let node =
                    format!("{a}.{b}.{c}.{d}").parse().ok().and_then(|address| self.find_host(address));
                let name = node.map(|node| names.name_of(node)).filter(|_| kind == TYPE_PTR);
                (node, name.map(|name| [&[name.len() as u8], name.as_bytes(), &[0]].concat()))
            }
            labels => {
                // Some runtimes demand a name with a domain.
                // An id may have any, since no outside service is called n1.
                let node = names.find_node(&labels.join(".")).or_else(|| labels.first()?.parse().ok());
                if node.is_none() && labels.first().is_some_and(|label| names.find_node(label).is_some()) {
                    self.gaps.push(Gap::Refused("a look-up of a node's name with a domain"));
                }
                if let Some(node) = node {
                    self.subnet.note_lookup(self.node, node);
                }

                let address = node.map(|node| self.subnet.address_of(node).octets().to_vec());
                (node, if kind == TYPE_A { address } else { None })
            }
        };

        // A real host has its own name in /etc/hosts, so it needs no name server for that.
        let fault = if node == Some(self.node) { None } else { self.name_server.fault };
        self.faults.hits.extend(fault.map(|fault| fault.id));
        let code = match (fault.and_then(|fault| fault.error), node) {
            (Some(LookupError::Servfail), _) => SERVFAIL,
            (Some(LookupError::Nxdomain), _) | (None, None) => NXDOMAIN,
            (None, Some(_)) => 0,
        };

        if code != 0 {
            answer = None;
        }

        // Header: the query's id, the flags of an authoritative response, one question, one or no answer, and
        // no other records.
        let mut response =
            vec![query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, answer.is_some().into(), 0, 0, 0, 0];
        response.extend(question);
        if let Some(data) = answer {
            // Answer record: a pointer to the name in the question, its type, class IN, the TTL, and the
            // length of the data.
            response.extend([0xc0, 12, kind[0], kind[1], 0, 1, 0, 0, 0, TTL_SECONDS, 0, data.len() as u8]);
            response.extend(data);
        }

        Some((response, fault.map_or(Span::ZERO, |fault| fault.delay)))
    }
}

/// Returns the labels of an encoded name in lower case.
fn split_labels(mut name: &[u8]) -> Option<Vec<String>> {
    let mut labels = Vec::new();
    while let [length @ 1..=u8::MAX, rest @ ..] = name {
        let label;
        (label, name) = rest.split_at_checked((*length).into())?;
        labels.push(String::from_utf8_lossy(label).to_ascii_lowercase());
    }
    Some(labels)
}

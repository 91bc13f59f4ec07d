//! The IP addresses of nodes, and a minimal DNS server (RFC 1035) that resolves only node names.

use std::net::IpAddr;

use rumormill_core::base::id::NodeId;

use crate::{Gap, HostNames, node_address};

pub(super) const DNS_PORT: u16 = 53;

pub(super) fn address_to_node(address: IpAddr) -> Option<NodeId> {
    let IpAddr::V4(address) = address else { return None };
    let [10, high, low, 1] = address.octets() else { return None };
    Some(NodeId(u16::from_be_bytes([high, low]).into()))
}

/// Returns whether a datagram is the answer to a query. One that goes to port 53 must not be answered again.
pub(super) fn is_answer(data: &[u8]) -> bool {
    data.get(2).is_some_and(|flags| flags & 0x80 != 0)
}

/// Answers a query for the address or the name of a node. `None` if the query is malformed.
pub(super) fn answer_query(query: &[u8], names: &HostNames, gaps: &mut Vec<Gap>) -> Option<Vec<u8>> {
    const HEADER_BYTES: usize = 12;
    const TYPE_A: &[u8] = &[0, 1];
    const TYPE_PTR: &[u8] = &[0, 12];
    const NXDOMAIN: u8 = 3;
    let name = query.get(HEADER_BYTES..)?;
    let name_length = name.iter().position(|byte| *byte == 0)? + 1;
    // The name is followed by two bytes each for the type and the class.
    let question = name.get(..name_length + 4)?;
    let (labels, kind) = (split_labels(name)?, &question[name_length..name_length + 2]);
    let (node, answer) = match &labels[..] {
        [d, c, b, a, in_addr, arpa] if in_addr == "in-addr" && arpa == "arpa" => {
            let node = format!("{a}.{b}.{c}.{d}").parse().ok().and_then(address_to_node);
            let name = node.map(|node| names.name_of(node)).filter(|_| kind == TYPE_PTR);
            (node, name.map(|name| [&[name.len() as u8], name.as_bytes(), &[0]].concat()))
        }
        labels => {
            // Some runtimes demand a name with a domain. An id may have any, since no outside service is called n1.
            let node = names.find_node(&labels.join(".")).or_else(|| labels.first()?.parse().ok());
            if node.is_none() && labels.first().is_some_and(|label| names.find_node(label).is_some()) {
                gaps.push(Gap::Refused("a look-up of a node's name with a domain"));
            }
            (node, node.filter(|_| kind == TYPE_A).map(|node| node_address(node).octets().to_vec()))
        }
    };
    let code = if node.is_some() { 0 } else { NXDOMAIN };
    // Header: the query's id, the flags of an authoritative response, one question, one or no answer, and no other records.
    let mut response =
        vec![query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, answer.is_some().into(), 0, 0, 0, 0];
    response.extend(question);
    if let Some(data) = answer {
        // Answer record: a pointer to the name in the question, its type, class IN, a TTL of one hour, and the length of the data.
        response.extend([0xc0, 12, kind[0], kind[1], 0, 1, 0, 0, 0x0e, 0x10, 0, data.len() as u8]);
        response.extend(data);
    }
    Some(response)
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

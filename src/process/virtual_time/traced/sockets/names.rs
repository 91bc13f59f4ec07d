//! The IP addresses of nodes, and a minimal DNS server (RFC 1035) that resolves only node names.

use std::net::Ipv4Addr;

use crate::base::id::NodeId;

pub(super) const DNS_PORT: u16 = 53;

/// Returns the address of a node: n3 is 10.0.3.1, and n256 is 10.1.0.1.
pub(in super::super) fn node_address(node: NodeId) -> Ipv4Addr {
    let [.., high, low] = node.0.to_be_bytes();
    Ipv4Addr::new(10, high, low, 1)
}

pub(super) fn address_to_node(address: Ipv4Addr) -> Option<NodeId> {
    let [10, high, low, 1] = address.octets() else { return None };
    Some(NodeId(u16::from_be_bytes([high, low]).into()))
}

/// Answers a DNS query by its first label, so `n3` and `n3.example.com` both resolve to n3. `None` if the query is malformed.
pub(super) fn answer_query(query: &[u8]) -> Option<Vec<u8>> {
    const HEADER_BYTES: usize = 12;
    const TYPE_A: [u8; 2] = [0, 1];
    const NXDOMAIN: u8 = 3;
    let name = query.get(HEADER_BYTES..)?;
    let name_length = name.iter().position(|byte| *byte == 0)? + 1;
    // The name is followed by two bytes each for the type and the class.
    let question = name.get(..name_length + 4)?;
    let first_label = str::from_utf8(name.get(1..=usize::from(name[0]))?).ok()?;
    let node = first_label.to_ascii_lowercase().parse::<NodeId>().ok();
    let address = node.filter(|_| question[name_length..].starts_with(&TYPE_A)).map(node_address);
    let code = if node.is_some() { 0 } else { NXDOMAIN };
    // Header: the query's id, the flags of an authoritative response, one question, one or no answer, and no other records.
    let mut response =
        vec![query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, address.is_some().into(), 0, 0, 0, 0];
    response.extend(question);
    if let Some(address) = address {
        // Answer record: a pointer to the name in the question, type A, class IN, a TTL of one hour, and 4 bytes of data.
        response.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0x0e, 0x10, 0, 4]);
        response.extend(address.octets());
    }
    Some(response)
}

//! The four blocks of the pcapng format that a capture needs (draft-ietf-opsawg-pcapng), in little endian.
//! A library for the format would add parsers and macros to the build of every test.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rumormill_engine::base::time::Time;

const SECTION_HEADER: u32 = 0x0a0d_0d0a;
const INTERFACE_DESCRIPTION: u32 = 1;
const NAME_RESOLUTION: u32 = 4;
const ENHANCED_PACKET: u32 = 6;

const BYTE_ORDER_MAGIC: u32 = 0x1a2b_3c4d;
const VERSION: [u8; 4] = [1, 0, 0, 0];
/// Frames begin with their IP header.
const LINKTYPE_RAW: u32 = 101;

/// The codes of options and records.
const END_OF_LIST: u16 = 0;
const COMMENT: u16 = 1;
const IPV4_NAME: u16 = 1;
const TIME_RESOLUTION: u16 = 9;

/// Returns the blocks before the first packet.
pub(super) fn begin_file(names: &BTreeMap<IpAddr, String>) -> Vec<u8> {
    let mut file = Vec::new();
    let unknown_length = [0xff; 8];
    let section = [&BYTE_ORDER_MAGIC.to_le_bytes()[..], &VERSION, &unknown_length].concat();
    push_block(&mut file, SECTION_HEADER, &section);

    // Frames have no limit of length, and times are nanoseconds.
    let mut interface = [LINKTYPE_RAW.to_le_bytes(), [0; 4]].concat();
    push_option(&mut interface, TIME_RESOLUTION, &[9]);
    push_option(&mut interface, END_OF_LIST, &[]);
    push_block(&mut file, INTERFACE_DESCRIPTION, &interface);

    let mut records = Vec::new();
    for (address, name) in names {
        if let IpAddr::V4(address) = address {
            push_option(&mut records, IPV4_NAME, &[&address.octets()[..], name.as_bytes(), &[0]].concat());
        }
    }
    push_option(&mut records, END_OF_LIST, &[]);
    push_block(&mut file, NAME_RESOLUTION, &records);
    file
}

/// Appends a packet. Its time counts from 1970, so the seconds since then are the time of the run.
pub(super) fn push_packet(file: &mut Vec<u8>, time: Time, frame: &[u8], comment: &str) {
    let interface = 0;
    let nanos = time.as_nanos();
    let length = frame.len() as u32;
    let mut body =
        [interface, (nanos >> 32) as u32, nanos as u32, length, length].map(u32::to_le_bytes).concat();
    push_padded(&mut body, frame);
    push_option(&mut body, COMMENT, comment.as_bytes());
    push_option(&mut body, END_OF_LIST, &[]);
    push_block(file, ENHANCED_PACKET, &body);
}

fn push_block(file: &mut Vec<u8>, kind: u32, body: &[u8]) {
    let length = (body.len() as u32 + 12).to_le_bytes();
    file.extend(kind.to_le_bytes());
    file.extend(length);
    file.extend(body);
    file.extend(length);
}

fn push_option(body: &mut Vec<u8>, code: u16, value: &[u8]) {
    body.extend(code.to_le_bytes());
    body.extend((value.len() as u16).to_le_bytes());
    push_padded(body, value);
}

fn push_padded(body: &mut Vec<u8>, bytes: &[u8]) {
    body.extend(bytes);
    body.resize(body.len().next_multiple_of(4), 0);
}

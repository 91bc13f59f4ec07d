//! The names of the socket options that `options` does not define, so that a report can name the one that a
//! program has used.

use std::io;

use nix::libc::{self, IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET};

use super::caller::fail;
use crate::Gap;

/// The options of one level.
struct Level {
    number: i32,
    /// What a report calls an option that has no name here.
    kind: &'static str,
    /// The highest number of an option of Linux.
    last_option: i32,
    names: &'static [(i32, &'static str)],
}

#[rustfmt::skip]
const LEVELS: [Level; 4] = [
    Level { number: SOL_SOCKET, kind: "socket option", last_option: 82, names: &[
        (1, "SO_DEBUG"), (11, "SO_NO_CHECK"), (14, "SO_BSDCOMPAT"), (16, "SO_PASSCRED"), (27, "SO_DETACH_FILTER"), (28, "SO_PEERNAME"),
        (31, "SO_PEERSEC"), (34, "SO_PASSSEC"), (41, "SO_WIFI_STATUS"), (42, "SO_PEEK_OFF"), (43, "SO_NOFCS"), (44, "SO_LOCK_FILTER"),
        (45, "SO_SELECT_ERR_QUEUE"), (48, "SO_BPF_EXTENSIONS"), (50, "SO_ATTACH_BPF"), (51, "SO_ATTACH_REUSEPORT_CBPF"),
        (52, "SO_ATTACH_REUSEPORT_EBPF"), (53, "SO_CNX_ADVICE"), (55, "SO_MEMINFO"), (57, "SO_COOKIE"), (59, "SO_PEERGROUPS"),
        (61, "SO_TXTIME"), (62, "SO_BINDTOIFINDEX"), (63, "SO_TIMESTAMP_NEW"), (64, "SO_TIMESTAMPNS_NEW"), (65, "SO_TIMESTAMPING_NEW"),
        (66, "SO_RCVTIMEO_NEW"), (67, "SO_SNDTIMEO_NEW"), (68, "SO_DETACH_REUSEPORT_BPF"), (69, "SO_PREFER_BUSY_POLL"),
        (70, "SO_BUSY_POLL_BUDGET"), (71, "SO_NETNS_COOKIE"), (72, "SO_BUF_LOCK"), (73, "SO_RESERVE_MEM"), (74, "SO_TXREHASH"),
        (75, "SO_RCVMARK"),
    ] },
    Level { number: IPPROTO_IP, kind: "IP option", last_option: 52, names: &[
        (3, "IP_HDRINCL"), (5, "IP_ROUTER_ALERT"), (6, "IP_RECVOPTS"), (7, "IP_RETOPTS"), (9, "IP_PKTOPTIONS"), (16, "IP_IPSEC_POLICY"),
        (17, "IP_XFRM_POLICY"), (18, "IP_PASSSEC"), (20, "IP_RECVORIGDSTADDR"), (21, "IP_MINTTL"), (22, "IP_NODEFRAG"), (23, "IP_CHECKSUM"),
        (25, "IP_RECVFRAGSIZE"), (26, "IP_RECVERR_RFC4884"), (37, "IP_UNBLOCK_SOURCE"), (38, "IP_BLOCK_SOURCE"),
        (39, "IP_ADD_SOURCE_MEMBERSHIP"), (40, "IP_DROP_SOURCE_MEMBERSHIP"), (41, "IP_MSFILTER"), (43, "MCAST_BLOCK_SOURCE"),
        (44, "MCAST_UNBLOCK_SOURCE"), (46, "MCAST_JOIN_SOURCE_GROUP"), (47, "MCAST_LEAVE_SOURCE_GROUP"), (48, "MCAST_MSFILTER"),
        (50, "IP_UNICAST_IF"), (51, "IP_LOCAL_PORT_RANGE"), (52, "IP_PROTOCOL"),
    ] },
    Level { number: libc::IPPROTO_IPV6, kind: "IPv6 option", last_option: 78, names: &[
        (20, "IPV6_JOIN_GROUP"), (21, "IPV6_LEAVE_GROUP"), (24, "IPV6_MTU"), (25, "IPV6_RECVERR"), (51, "IPV6_RECVHOPLIMIT"),
        (62, "IPV6_DONTFRAG"), (66, "IPV6_RECVTCLASS"), (75, "IPV6_TRANSPARENT"),
    ] },
    Level { number: IPPROTO_TCP, kind: "TCP option", last_option: 45, names: &[
        (16, "TCP_THIN_LINEAR_TIMEOUTS"), (17, "TCP_THIN_DUPACK"), (19, "TCP_REPAIR"), (20, "TCP_REPAIR_QUEUE"), (21, "TCP_QUEUE_SEQ"),
        (22, "TCP_REPAIR_OPTIONS"), (24, "TCP_TIMESTAMP"), (26, "TCP_CC_INFO"), (27, "TCP_SAVE_SYN"), (28, "TCP_SAVED_SYN"),
        (29, "TCP_REPAIR_WINDOW"), (32, "TCP_MD5SIG_EXT"), (33, "TCP_FASTOPEN_KEY"), (34, "TCP_FASTOPEN_NO_COOKIE"),
        (35, "TCP_ZEROCOPY_RECEIVE"), (37, "TCP_TX_DELAY"),
    ] },
];

/// Returns the gap for an option without a definition, or ENOPROTOOPT if Linux has no such option.
pub(super) fn find_gap(level: i32, option: i32) -> io::Result<Gap> {
    let level = LEVELS.iter().find(|each| each.number == level && (1..=each.last_option).contains(&option));
    let Some(level) = level else { return fail(libc::ENOPROTOOPT) };
    Ok(match level.names.iter().find(|(number, _)| *number == option) {
        Some((_, name)) => Gap::Named(name),
        None => Gap::Numbered(level.kind, option.cast_unsigned()),
    })
}

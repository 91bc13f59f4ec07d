//! Socket options: their defaults and valid values on Linux, and which of them are simulated (socket(7),
//! ip(7), ipv6(7), tcp(7)).
//!
//! This module only stores values. Options that report the state of a socket are in `calls`.

use std::io;

use nix::libc::{self, IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::node::tcp::{Keepalive, Reuse, Settings, Timeouts};

use super::caller::fail;
use super::option_names::find_gap;
use crate::Gap;
use crate::ptrace::memory::NANOS_PER_SECOND;

/// Linux's default limit on SO_SNDBUF and SO_RCVBUF (`wmem_max`, `rmem_max`), in bytes.
const MAX_BUFFER_BYTES: u32 = 212_992;

#[derive(Clone, Copy, Debug)]
enum Format {
    /// An `int` that is 0 or 1, with its default.
    Flag(i32),
    /// An `int`: its default, its minimum and its maximum.
    Number(i32, i32, i32),
    /// A size that Linux doubles: its default and its minimum.
    BufferSize(i32, i32),
    /// A `struct timeval`.
    Duration,
    /// A `struct linger`.
    Linger,
    /// Anything, with its default.
    Bytes(&'static [u8]),
    /// An option that fails with this errno, because a program that has set it would wait for something that
    /// never comes.
    Refused(i32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Support {
    /// The option has its effect, or else the call that would need it records a gap.
    Simulated,
    /// The value is stored. On Linux it only tunes the kernel or routers, or asks for a hint that a program
    /// must be able to do without.
    Harmless,
    /// The value is stored. Any other than the default is a gap.
    Stored,
}

struct Definition {
    key: (i32, i32),
    name: &'static str,
    format: Format,
    support: Support,
}

macro_rules! definitions {
    ($($level:ident $name:ident $format:expr, $support:ident;)*) => {{
        use Format::*;
        &[$(Definition { key: ($level, libc::$name), name: stringify!($name), format: $format, support: Support::$support }),*]
    }};
}

const ANY_NUMBER: Format = Format::Number(0, i32::MIN, i32::MAX);

const OPTIONS: &[Definition] = definitions! {
    SOL_SOCKET SO_REUSEADDR Flag(0), Simulated;
    SOL_SOCKET SO_REUSEPORT Flag(0), Simulated;
    SOL_SOCKET SO_KEEPALIVE Flag(0), Simulated;
    SOL_SOCKET SO_RCVTIMEO Duration, Simulated;
    SOL_SOCKET SO_SNDTIMEO Duration, Simulated;
    SOL_SOCKET SO_LINGER Linger, Simulated;
    SOL_SOCKET SO_BROADCAST Flag(0), Simulated;
    SOL_SOCKET SO_OOBINLINE Flag(0), Simulated;
    SOL_SOCKET SO_SNDBUF BufferSize(212_992, 4_608), Stored;
    SOL_SOCKET SO_RCVBUF BufferSize(212_992, 2_304), Stored;
    SOL_SOCKET SO_RCVLOWAT Number(1, i32::MIN, i32::MAX), Stored;
    SOL_SOCKET SO_PRIORITY ANY_NUMBER, Harmless;
    SOL_SOCKET SO_MARK ANY_NUMBER, Harmless;
    SOL_SOCKET SO_BUSY_POLL ANY_NUMBER, Harmless;
    SOL_SOCKET SO_DONTROUTE Flag(0), Harmless;
    SOL_SOCKET SO_TIMESTAMP Flag(0), Stored;
    SOL_SOCKET SO_TIMESTAMPNS Flag(0), Stored;
    SOL_SOCKET SO_TIMESTAMPING ANY_NUMBER, Stored;
    SOL_SOCKET SO_RXQ_OVFL Flag(0), Stored;
    SOL_SOCKET SO_INCOMING_CPU Number(-1, i32::MIN, i32::MAX), Harmless;
    SOL_SOCKET SO_MAX_PACING_RATE Number(-1, i32::MIN, i32::MAX), Stored;
    SOL_SOCKET SO_BINDTODEVICE Bytes(b""), Stored;
    SOL_SOCKET SO_ATTACH_FILTER Bytes(b""), Stored;
    SOL_SOCKET SO_SNDBUFFORCE Refused(libc::EPERM), Simulated;
    SOL_SOCKET SO_RCVBUFFORCE Refused(libc::EPERM), Simulated;
    SOL_SOCKET SO_INCOMING_NAPI_ID Refused(libc::ENOPROTOOPT), Simulated;
    SOL_SOCKET SO_ZEROCOPY Refused(libc::ENOPROTOOPT), Simulated;
    IPPROTO_IP IP_PKTINFO Flag(0), Simulated;
    IPPROTO_IP IP_FREEBIND Flag(0), Simulated;
    IPPROTO_IP IP_BIND_ADDRESS_NO_PORT Flag(0), Simulated;
    IPPROTO_IP IP_RECVERR Flag(0), Simulated;
    IPPROTO_IP IP_MULTICAST_ALL Flag(1), Simulated;
    IPPROTO_IP IP_TOS ANY_NUMBER, Harmless;
    IPPROTO_IP IP_TTL Number(64, -1, 255), Harmless;
    IPPROTO_IP IP_OPTIONS Bytes(b""), Stored;
    IPPROTO_IP IP_MTU_DISCOVER Number(1, 0, 5), Stored;
    IPPROTO_IP IP_RECVTOS Flag(0), Stored;
    IPPROTO_IP IP_RECVTTL Flag(0), Stored;
    IPPROTO_IP IP_TRANSPARENT Flag(0), Stored;
    IPPROTO_IP IP_MULTICAST_TTL Number(1, -1, 255), Simulated;
    IPPROTO_IP IP_MULTICAST_LOOP Flag(1), Simulated;
    IPPROTO_IP IP_MULTICAST_IF Bytes(&[0; 4]), Simulated;
    IPPROTO_IPV6 IPV6_V6ONLY Flag(0), Simulated;
    IPPROTO_IPV6 IPV6_RECVPKTINFO Flag(0), Simulated;
    IPPROTO_IPV6 IPV6_FREEBIND Flag(0), Simulated;
    IPPROTO_IPV6 IPV6_UNICAST_HOPS Number(64, -1, 255), Harmless;
    IPPROTO_IPV6 IPV6_TCLASS Number(0, -1, 255), Harmless;
    IPPROTO_IPV6 IPV6_MTU_DISCOVER Number(1, 0, 5), Harmless;
    IPPROTO_IPV6 IPV6_MULTICAST_HOPS Number(1, -1, 255), Harmless;
    IPPROTO_IPV6 IPV6_MULTICAST_LOOP Flag(1), Harmless;
    IPPROTO_IPV6 IPV6_MULTICAST_ALL Flag(1), Harmless;
    IPPROTO_IPV6 IPV6_MULTICAST_IF ANY_NUMBER, Harmless;
    IPPROTO_TCP TCP_NODELAY Flag(0), Simulated;
    IPPROTO_TCP TCP_QUICKACK Flag(1), Simulated;
    IPPROTO_TCP TCP_KEEPIDLE Number(7_200, 1, 32_767), Simulated;
    IPPROTO_TCP TCP_KEEPINTVL Number(75, 1, 32_767), Simulated;
    IPPROTO_TCP TCP_KEEPCNT Number(9, 1, 127), Simulated;
    IPPROTO_TCP TCP_SYNCNT Number(6, 1, 127), Simulated;
    IPPROTO_TCP TCP_USER_TIMEOUT Number(0, 0, i32::MAX), Simulated;
    IPPROTO_TCP TCP_CORK Flag(0), Stored;
    IPPROTO_TCP TCP_MAXSEG Number(1_448, 0, 32_767), Stored;
    IPPROTO_TCP TCP_DEFER_ACCEPT ANY_NUMBER, Stored;
    IPPROTO_TCP TCP_LINGER2 Number(60, i32::MIN, i32::MAX), Stored;
    IPPROTO_TCP TCP_WINDOW_CLAMP ANY_NUMBER, Stored;
    IPPROTO_TCP TCP_NOTSENT_LOWAT ANY_NUMBER, Stored;
    IPPROTO_TCP TCP_FASTOPEN ANY_NUMBER, Harmless;
    IPPROTO_TCP TCP_FASTOPEN_CONNECT Flag(0), Stored;
    IPPROTO_TCP TCP_INQ Flag(0), Harmless;
    IPPROTO_TCP TCP_MD5SIG Bytes(b""), Stored;
    IPPROTO_TCP TCP_CONGESTION Bytes(b"cubic\0\0\0\0\0\0\0\0\0\0\0"), Harmless;
    IPPROTO_TCP TCP_ULP Refused(libc::ENOENT), Simulated;
};

impl Format {
    fn default_value(self) -> Vec<u8> {
        match self {
            Format::Flag(default) | Format::Number(default, ..) | Format::BufferSize(default, _) => {
                default.to_le_bytes().to_vec()
            }
            Format::Duration => vec![0; size_of::<libc::timeval>()],
            Format::Linger => vec![0; size_of::<libc::linger>()],
            Format::Bytes(default) => default.to_vec(),
            Format::Refused(_) => vec![0; size_of::<i32>()],
        }
    }

    /// Checks a value that the program sets, and returns it as getsockopt(2) reports it.
    fn normalize(self, value: &[u8]) -> io::Result<Vec<u8>> {
        let fixed_size = || value.get(..self.default_value().len()).map_or(fail(libc::EINVAL), Ok);
        let number = match self {
            Format::Flag(_) => (to_number(fixed_size()?) != 0).into(),
            Format::Number(_, minimum, maximum) => match to_number(fixed_size()?) {
                number if (minimum..=maximum).contains(&number) => number,
                _ => return fail(libc::EINVAL),
            },
            Format::BufferSize(_, minimum) => {
                (2 * to_number(fixed_size()?).cast_unsigned().min(MAX_BUFFER_BYTES))
                    .cast_signed()
                    .max(minimum)
            }
            Format::Duration if !(0..1_000_000).contains(&to_timeval(fixed_size()?)[1]) => {
                return fail(libc::EDOM);
            }
            Format::Duration | Format::Linger => return fixed_size().map(<[u8]>::to_vec),
            Format::Bytes(_) => return Ok(value.to_vec()),
            Format::Refused(errno) => return fail(errno),
        };

        Ok(number.to_le_bytes().to_vec())
    }
}

fn to_number(value: &[u8]) -> i32 {
    value.first_chunk().map_or(0, |bytes| i32::from_le_bytes(*bytes))
}

/// Returns the seconds and the microseconds of a `struct timeval`.
fn to_timeval(value: &[u8]) -> [i64; 2] {
    let (words, _) = value.as_chunks();
    [0, 1].map(|index| words.get(index).map_or(0, |word| i64::from_le_bytes(*word)))
}

fn find_definition(level: i32, name: i32) -> Option<&'static Definition> {
    OPTIONS.iter().find(|definition| definition.key == (level, name))
}

/// The values that a program has set on one socket, by level and name.
#[derive(Clone, Debug, Default)]
pub(super) struct Options(IndexMap<(i32, i32), Vec<u8>>);

impl Options {
    /// Stores a value. Returns a gap if it has no effect.
    pub(super) fn set(&mut self, level: i32, name: i32, value: &[u8]) -> io::Result<Option<Gap>> {
        let Some(definition) = find_definition(level, name) else {
            let gap = find_gap(level, name)?;
            self.0.insert((level, name), value.to_vec());
            return Ok(Some(gap));
        };

        // On the level of IP, a single byte may stand for an `int`.
        let value = match value {
            [byte, ..] if level == IPPROTO_IP && value.len() < size_of::<i32>() => {
                definition.format.normalize(&[*byte, 0, 0, 0])?
            }
            _ => definition.format.normalize(value)?,
        };

        let is_ignored = definition.support == Support::Stored && value != definition.format.default_value();
        self.0.insert((level, name), value);
        if (level, name) == (SOL_SOCKET, libc::SO_LINGER)
            && self.linger_seconds().is_some_and(|time| time != 0)
        {
            return Ok(Some(Gap::Named("SO_LINGER with a time")));
        }

        Ok(is_ignored.then_some(Gap::Named(definition.name)))
    }

    /// Returns a value, and a gap if it is invented.
    pub(super) fn get(&self, level: i32, name: i32) -> io::Result<(Vec<u8>, Option<Gap>)> {
        match (self.0.get(&(level, name)), find_definition(level, name)) {
            (Some(value), _) => Ok((value.clone(), None)),
            (None, Some(definition)) => Ok((definition.format.default_value(), None)),
            (None, None) => Ok((vec![0; size_of::<i32>()], Some(find_gap(level, name)?))),
        }
    }

    /// Returns whether an option is not 0.
    pub(super) fn is_set(&self, level: i32, name: i32) -> bool {
        match self.0.get(&(level, name)) {
            Some(value) => to_number(value) != 0,
            None => find_definition(level, name).is_some_and(|definition| {
                matches!(definition.format, Format::Flag(1..) | Format::Number(1.., ..))
            }),
        }
    }

    /// Returns SO_RCVTIMEO or SO_SNDTIMEO in nanoseconds. `None` if calls wait forever.
    pub(super) fn timeout(&self, name: i32) -> Option<u64> {
        let [seconds, micros] = to_timeval(self.0.get(&(SOL_SOCKET, name))?);
        // A negative time means that calls do not wait.
        let Ok(seconds) = u64::try_from(seconds) else { return Some(1) };
        let nanos = seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(micros.cast_unsigned() * 1_000);
        (nanos > 0).then_some(nanos)
    }

    pub(super) fn reuse(&self) -> Reuse {
        let [address, port] =
            [libc::SO_REUSEADDR, libc::SO_REUSEPORT].map(|name| self.is_set(SOL_SOCKET, name));
        Reuse::ByOptions { address, port }
    }

    fn linger_seconds(&self) -> Option<i32> {
        let (is_on, seconds) = self.0.get(&(SOL_SOCKET, libc::SO_LINGER))?.split_at(size_of::<i32>());
        (to_number(is_on) != 0).then(|| to_number(seconds))
    }

    pub(super) fn to_tcp_settings(&self) -> Settings {
        /// Linux waits 1 s for the answer to the first SYN, and then twice as long each time, up to this many
        /// seconds.
        const MAX_SYN_SECONDS: u64 = 120;

        let number = |name| self.get(IPPROTO_TCP, name).map_or(0, |(value, _)| to_number(&value) as u64);
        let connect_seconds: u64 =
            (0..=number(libc::TCP_SYNCNT)).map(|retry| (1 << retry.min(7)).min(MAX_SYN_SECONDS)).sum();
        let keepalive = self.is_set(SOL_SOCKET, libc::SO_KEEPALIVE).then(|| Keepalive {
            idle_nanos: number(libc::TCP_KEEPIDLE) * NANOS_PER_SECOND,
            interval_nanos: number(libc::TCP_KEEPINTVL) * NANOS_PER_SECOND,
            probe_count: number(libc::TCP_KEEPCNT),
        });

        let unacknowledged = Some(number(libc::TCP_USER_TIMEOUT) * 1_000_000).filter(|nanos| *nanos > 0);
        Settings {
            timeouts: Timeouts {
                connect: connect_seconds * NANOS_PER_SECOND,
                unacknowledged,
                keepalive,
                silence: None,
            },
            resets_on_close: self.linger_seconds() == Some(0),
            reuse: self.reuse(),
        }
    }
}

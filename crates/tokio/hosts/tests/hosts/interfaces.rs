//! A host has a loopback and one further interface, and all ways to ask for them agree.
//! For the loopback and for the protocol of netlink, Linux is the oracle.

#![expect(unsafe_code, reason = "it calls the C library")]

use std::ffi::{CStr, c_ulong};
use std::io::{self, Read as _};
use std::mem::MaybeUninit;
use std::net::{Ipv4Addr, UdpSocket};
use std::os::fd::AsRawFd as _;
use std::{fs, ptr};

use libc::{NLM_F_ACK, NLM_F_DUMP, RTM_GETADDR, RTM_GETLINK, RTM_GETROUTE};
use rumormill_hosts::{Result, address};
use socket2::{Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::time::timeout;

use crate::linux::compare;
use crate::{SECOND, run_on_host};

const HEADER_BYTES: usize = 16;

fn find_own_octets() -> Result<[u8; 4]> {
    Ok(address("app:0").ip().to_string().parse::<Ipv4Addr>()?.octets())
}

fn open_netlink() -> io::Result<Socket> {
    Socket::new(libc::AF_NETLINK.into(), Type::DGRAM, None)
}

fn send_request(socket: &Socket, kind: u16, flags: i32, body: &[u8]) -> io::Result<usize> {
    let length = ((HEADER_BYTES + body.len()) as u32).to_ne_bytes();
    let flags = ((flags | libc::NLM_F_REQUEST) as u16).to_ne_bytes();
    socket.send(&[&length[..], &kind.to_ne_bytes(), &flags, &[7; 4], &[0; 4], body].concat())
}

/// Returns all messages that answer a request.
fn ask(kind: u16, flags: i32, body: &[u8]) -> io::Result<Vec<Vec<u8>>> {
    let mut socket = open_netlink()?;
    socket.set_nonblocking(true)?;
    send_request(&socket, kind, flags, body)?;

    let mut messages = Vec::new();
    let mut buffer = vec![0; 1 << 15];
    while let Ok(length) = socket.read(&mut buffer) {
        let mut rest = &buffer[..length];
        while let Some(length) = rest.first_chunk().map(|bytes| u32::from_ne_bytes(*bytes) as usize) {
            messages.push(rest[..length].to_vec());
            rest = &rest[length.next_multiple_of(4)..];
        }
    }
    Ok(messages)
}

/// Returns an attribute of a message whose fixed fields have so many bytes.
fn find_attribute(message: &[u8], fixed_bytes: usize, kind: u16) -> Option<&[u8]> {
    let mut rest = message.get(HEADER_BYTES + fixed_bytes..)?;
    loop {
        let length = usize::from(u16::from_ne_bytes(*rest.first_chunk()?));
        if rest[2..4] == kind.to_ne_bytes() {
            return Some(&rest[4..length]);
        }
        rest = &rest[length.next_multiple_of(4)..];
    }
}

/// Returns the type, the flags and the sequence number of a message, and the first bytes of its body.
fn to_outline(message: &[u8], body_bytes: usize) -> Vec<u8> {
    [&message[4..12], &message[HEADER_BYTES..][..body_bytes]].concat()
}

fn to_link_request(index: u32) -> Vec<u8> {
    [[0; 4], index.to_ne_bytes(), [0; 4], [0; 4]].concat()
}

#[test]
fn netlink_describes_the_loopback_as_linux_does() {
    compare(async |log| {
        let links = ask(RTM_GETLINK, NLM_F_DUMP, &to_link_request(0))?;
        log.add(Ok([to_outline(&links[0], 16), to_outline(&links[links.len() - 1], 4)]));
        let kinds = [libc::IFLA_IFNAME, libc::IFLA_ADDRESS, libc::IFLA_OPERSTATE];
        log.add(Ok(kinds.map(|kind| find_attribute(&links[0], 16, kind))));

        let addresses = ask(RTM_GETADDR, NLM_F_DUMP, &[libc::AF_INET as u8, 0, 0, 0, 0, 0, 0, 0])?;
        log.add(Ok(to_outline(&addresses[0], 8)));
        let kinds = [libc::IFA_ADDRESS, libc::IFA_LOCAL, libc::IFA_LABEL, libc::IFA_BROADCAST];
        log.add(Ok(kinds.map(|kind| find_attribute(&addresses[0], 8, kind))));

        for body in [to_link_request(1), to_link_request(999_999), to_link_request(0), vec![0; 4]] {
            let answers = ask(RTM_GETLINK, NLM_F_ACK, &body)?;
            log.add(Ok(answers.iter().map(|message| to_outline(message, 4)).collect::<Vec<_>>()));
        }
        Ok(())
    });
}

#[test]
fn netlink_wakes_a_task_for_its_answer_and_is_otherwise_silent() {
    let code = async || {
        // SAFETY: the socket owns its descriptor, and is never replaced.
        let socket = unsafe { AsyncFd::register(open_netlink()?) }.map_err(io::Error::from)?;
        socket.get_ref().set_nonblocking(true)?;
        let read = || socket.async_io(Interest::READABLE, |mut socket| socket.read(&mut [0; 1_000]));

        for _ in 0..2 {
            assert!(timeout(SECOND, read()).await.is_err());
            send_request(socket.get_ref(), RTM_GETLINK, NLM_F_DUMP, &to_link_request(0))?;
            let flags = libc::MSG_PEEK | libc::MSG_TRUNC;
            let length = socket.get_ref().recv_with_flags(&mut [MaybeUninit::uninit()], flags)?;
            assert_eq!([read().await?, read().await?], [length, HEADER_BYTES + 4]);
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn the_default_route_leaves_from_the_address_of_the_host() {
    let code = async || {
        let own = find_own_octets()?;
        let mut request = [0; 12].to_vec();
        request[0] = libc::AF_INET as u8;
        let default = ask(RTM_GETROUTE, NLM_F_DUMP, &request)?.remove(0);
        assert_eq!(find_attribute(&default, 12, libc::RTA_DST), None);

        request.extend([&8_u16.to_ne_bytes()[..], &libc::RTA_DST.to_ne_bytes(), &[192, 0, 2, 1]].concat());
        for route in [default, ask(RTM_GETROUTE, 0, &request)?.remove(0)] {
            assert_eq!(find_attribute(&route, 12, libc::RTA_PREFSRC), Some(&own[..]));
            assert_eq!(find_attribute(&route, 12, libc::RTA_OIF), Some(&2_u32.to_ne_bytes()[..]));
        }
        assert!(fs::read_to_string("/proc/net/route")?.contains("\neth0\t00000000\t0100000A\t0003\t"));

        for target in ["192.0.2.1:53", "10.254.254.254:53"] {
            let socket = UdpSocket::bind("0.0.0.0:0")?;
            socket.connect(target)?;
            assert_eq!(socket.local_addr()?.ip(), Ipv4Addr::from(own));
            assert_eq!(
                socket.send(b"a").map_err(|error| error.kind()),
                Err(io::ErrorKind::NetworkUnreachable)
            );
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

/// Returns the flags and the address, the mask and the broadcast address of each link or address of IPv4.
fn list_entries(name: &CStr, family: i32) -> Vec<(u32, [Option<Vec<u8>>; 3])> {
    let size =
        if family == libc::AF_INET { size_of::<libc::sockaddr_in>() } else { size_of::<libc::sockaddr_ll>() };
    let mut entries = Vec::new();
    let mut list = ptr::null_mut();
    // SAFETY: the list is valid until it is freed, and each address has the size of its family.
    unsafe {
        assert_eq!(libc::getifaddrs(&mut list), 0);
        for entry in std::iter::successors(list.as_ref(), |entry| entry.ifa_next.as_ref()) {
            if CStr::from_ptr(entry.ifa_name) == name && i32::from((*entry.ifa_addr).sa_family) == family {
                let to_bytes = |address: *mut libc::sockaddr| {
                    (!address.is_null()).then(|| std::slice::from_raw_parts(address.cast(), size).to_vec())
                };
                entries.push((
                    entry.ifa_flags,
                    [entry.ifa_addr, entry.ifa_netmask, entry.ifa_ifu].map(to_bytes),
                ));
            }
        }
        libc::freeifaddrs(list);
    }
    entries
}

/// Returns the bytes that follow the name in the answer to an `ioctl`.
fn query(name: &str, command: c_ulong) -> io::Result<Vec<u8>> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    let mut request = name.as_bytes().to_vec();
    request.resize(size_of::<libc::ifreq>(), 0);
    // SAFETY: the request has the size of an `ifreq`.
    let result = unsafe { libc::ioctl(socket.as_raw_fd(), command, request.as_mut_ptr()) };
    if result == 0 { Ok(request.split_off(libc::IFNAMSIZ)) } else { Err(io::Error::last_os_error()) }
}

#[test]
fn the_c_library_describes_the_loopback_as_on_linux() {
    compare(async |log| {
        log.add(Ok([libc::AF_PACKET, libc::AF_INET].map(|family| list_entries(c"lo", family).remove(0))));
        let commands = [
            libc::SIOCGIFINDEX,
            libc::SIOCGIFFLAGS,
            libc::SIOCGIFADDR,
            libc::SIOCGIFNETMASK,
            libc::SIOCGIFHWADDR,
        ];
        for command in commands {
            log.add(query("lo", command));
            log.add(Ok(query("missing", command).map_err(|error| error.raw_os_error())));
        }

        let mut name = [0; libc::IFNAMSIZ];
        // SAFETY: the names are strings of C, the buffer has room for any, and the list is freed last.
        unsafe {
            log.add(Ok([c"lo", c"missing"].map(|name| libc::if_nametoindex(name.as_ptr()))));
            log.add(Ok(CStr::from_ptr(libc::if_indextoname(1, name.as_mut_ptr()))));
            log.add(Ok(libc::if_indextoname(999_999, name.as_mut_ptr())));
            let list = libc::if_nameindex();
            log.add(Ok(((*list).if_index, CStr::from_ptr((*list).if_name))));
            libc::if_freenameindex(list);
        }
        Ok(())
    });
}

#[test]
fn the_other_interface_has_the_address_of_the_host() {
    let code = async || {
        let own = find_own_octets()?;
        let (_, addresses) = list_entries(c"eth0", libc::AF_INET).remove(0);
        let octets: Vec<_> = addresses.iter().flatten().map(|address| &address[4..8]).collect();
        assert_eq!(octets, [own, [255, 0, 0, 0], [10, 255, 255, 255]]);
        assert_eq!(query("eth0", libc::SIOCGIFADDR)?[4..8], own);
        let addresses = ask(RTM_GETADDR, NLM_F_DUMP, &[0; 8])?;
        assert_eq!(find_attribute(&addresses[1], 8, libc::IFA_LOCAL), Some(&own[..]));

        let mut buffer = [0_u8; 4 * size_of::<libc::ifreq>()];
        let ifc_ifcu = libc::__c_anonymous_ifc_ifcu { ifcu_buf: buffer.as_mut_ptr().cast() };
        let mut configuration = libc::ifconf { ifc_len: buffer.len() as i32, ifc_ifcu };
        let socket = open_netlink()?;
        // SAFETY: the buffer has that length.
        unsafe { libc::ioctl(socket.as_raw_fd(), libc::SIOCGIFCONF, &raw mut configuration) };
        assert_eq!(configuration.ifc_len as usize, 2 * size_of::<libc::ifreq>());
        assert_eq!(buffer[size_of::<libc::ifreq>() + libc::IFNAMSIZ..][4..8], own);

        let names: Vec<_> =
            fs::read_dir("/sys/class/net")?.flatten().map(|entry| entry.file_name()).collect();
        assert_eq!(names, ["eth0", "lo"]);
        assert_eq!(fs::read_to_string("/sys/class/net/eth0/operstate")?, "up\n");
        assert!(
            fs::metadata("/sys/class/net/eth0")?.is_dir() && !fs::exists("/sys/class/net/eth0/wireless")?
        );
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

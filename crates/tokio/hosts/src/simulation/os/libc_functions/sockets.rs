//! The functions for sockets, epoll and names.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_char, c_int, c_uint, c_ulong, c_void};
use std::ptr::{null, null_mut};

use libc::{EFAULT, EINVAL, addrinfo, epoll_event, iovec, mmsghdr, msghdr, sockaddr, socklen_t, timespec};

use super::interfaces::query_interface;
use super::memory::{
    as_parts, as_slice, gather, has_control, read_address, read_header, read_text, read_value, scatter,
    to_parts, write_address, write_sized,
};
use super::refused::is_network;
use super::{DONE, is_ours, on_host, refuse};
use crate::simulation::os::current::{is_in_host, with_kernel};
use crate::simulation::os::kernel::{Address, Descriptor, Errno, note_foreign_removal};
use crate::simulation::session::refusal::Refusal;

functions! {
    fn epoll_create1(flags: c_int) -> c_int,
        if is_in_host() => on_host(|kernel| kernel.open_for_runtime(Descriptor::Poll));
    fn eventfd(value: c_uint, flags: c_int) -> c_int,
        if is_in_host() => on_host(|kernel| kernel.open_for_runtime(Descriptor::Wakeup));
    fn epoll_ctl(poll: c_int, operation: c_int, fd: c_int, event: *mut epoll_event) -> c_int,
        if is_ours(poll) || is_ours(fd) => match operation {
            libc::EPOLL_CTL_DEL => remove_interest(fd),
            _ => on_host(|kernel| kernel.set_interest(poll, operation, fd, read_value(event)?)).and(DONE),
        };
    fn epoll_wait(poll: c_int, events: *mut epoll_event, max_count: c_int, timeout: c_int) -> c_int,
        if is_ours(poll) => write_events(poll, events, max_count);

    fn socket(domain: c_int, kind: c_int, protocol: c_int) -> c_int,
        if is_in_host() => on_host(|kernel| kernel.open_socket(domain, kind, protocol));

    fn bind(fd: c_int, address: *const sockaddr, size: socklen_t) -> c_int,
        if is_ours(fd) || is_in_host() =>
            on_host(|kernel| kernel.bind(fd, read_address(address, size)?.ok_or(EINVAL)?)).and(DONE);
    fn listen(fd: c_int, backlog: c_int) -> c_int,
        if is_ours(fd) || is_in_host() => on_host(|kernel| kernel.listen(fd, backlog)).and(DONE);
    fn accept(fd: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int,
        if is_ours(fd) || is_in_host() => accept_with(fd, address, size, 0);
    fn accept4(fd: c_int, address: *mut sockaddr, size: *mut socklen_t, flags: c_int) -> c_int,
        if is_ours(fd) || is_in_host() => accept_with(fd, address, size, flags);
    fn connect(fd: c_int, address: *const sockaddr, size: socklen_t) -> c_int,
        if is_ours(fd) || is_in_host() =>
            on_host(|kernel| kernel.connect(fd, read_address(address, size)?)).and(DONE);
    fn shutdown(fd: c_int, how: c_int) -> c_int,
        if is_network(fd) => on_host(|kernel| kernel.shut_down(fd, how)).and(DONE);

    fn getsockname(fd: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int,
        if is_ours(fd) =>
            on_host(|kernel| write_address(Some(kernel.find_local_address(fd)?), address, size)).and(DONE);
    fn getpeername(fd: c_int, address: *mut sockaddr, size: *mut socklen_t) -> c_int,
        if is_ours(fd) =>
            on_host(|kernel| write_address(Some(kernel.find_peer_address(fd)?), address, size)).and(DONE);
    fn getsockopt(fd: c_int, level: c_int, name: c_int, value: *mut c_void, size: *mut socklen_t) -> c_int,
        if is_ours(fd) =>
            on_host(|kernel| write_sized(&kernel.read_option(fd, level, name)?, value, size)).and(DONE);
    fn setsockopt(fd: c_int, level: c_int, name: c_int, value: *const c_void, size: socklen_t) -> c_int,
        if is_ours(fd) => as_slice(value.cast(), size as usize)
            .and_then(|value| on_host(|kernel| kernel.set_option(fd, level, name, value)))
            .and(DONE);

    fn send(fd: c_int, buffer: *const c_void, length: usize, flags: c_int) -> isize,
        if is_network(fd) => send_parts(fd, &to_parts(buffer, length), flags, null(), 0);
    fn sendto(
        fd: c_int, buffer: *const c_void, length: usize, flags: c_int, to: *const sockaddr, size: socklen_t
    ) -> isize,
        if is_ours(fd) || is_in_host() => send_parts(fd, &to_parts(buffer, length), flags, to, size);
    fn sendmsg(fd: c_int, message: *const msghdr, flags: c_int) -> isize,
        if is_ours(fd) || is_in_host() => send_message(fd, message, flags);
    fn sendmmsg(fd: c_int, messages: *mut mmsghdr, count: c_uint, flags: c_int) -> c_int,
        if is_ours(fd) || is_in_host() =>
            transfer_each(fd, messages, count, |_, one| send_message(fd, one, flags));

    fn recv(fd: c_int, buffer: *mut c_void, length: usize, flags: c_int) -> isize,
        if is_network(fd) => receive_parts(fd, &to_parts(buffer, length), flags, null_mut(), null_mut())
            .map(|receipt| receipt.length);
    fn recvfrom(
        fd: c_int, buffer: *mut c_void, length: usize, flags: c_int, from: *mut sockaddr, size: *mut socklen_t
    ) -> isize,
        if is_network(fd) =>
            receive_parts(fd, &to_parts(buffer, length), flags, from, size).map(|receipt| receipt.length);
    fn recvmsg(fd: c_int, message: *mut msghdr, flags: c_int) -> isize,
        if is_network(fd) => receive_message(fd, message, flags);
    fn recvmmsg(fd: c_int, messages: *mut mmsghdr, count: c_uint, flags: c_int, time: *mut timespec) -> c_int,
        if is_network(fd) => transfer_each(fd, messages, count, |index, one| {
            let has_enough = index > 0 && flags & libc::MSG_WAITFORONE != 0;
            receive_message(fd, one, if has_enough { flags | libc::MSG_DONTWAIT } else { flags })
        });

    fn getaddrinfo(
        name: *const c_char, service: *const c_char, hints: *const addrinfo, list: *mut *mut addrinfo
    ) -> c_int,
        if is_in_host() => Errno::Ok(look_up(name, service, hints, list));
    fn gethostname(buffer: *mut c_char, length: usize) -> c_int,
        if is_in_host() => on_host(|kernel| {
            let name = format!("{}\0", kernel.host().name);
            let is_whole = scatter(name.as_bytes(), &to_parts(buffer.cast(), length))? == name.len();
            if is_whole { DONE } else { Err(libc::ENAMETOOLONG) }
        });
}

fn remove_interest(fd: c_int) -> Errno<c_int> {
    if with_kernel(|kernel| kernel.remove_interest(fd)).flatten().is_none() {
        note_foreign_removal(fd);
    }
    DONE
}

unsafe fn write_events(poll: c_int, buffer: *mut epoll_event, max_count: c_int) -> Errno<usize> {
    if buffer.is_null() || max_count <= 0 {
        return Err(EINVAL);
    }

    let events = on_host(|kernel| Ok(kernel.take_events(poll, max_count as usize)))?;
    assert!(events.len() <= max_count as usize, "the kernel keeps further events");
    // SAFETY: the buffer has room for `max_count` events. Linux accepts an unaligned one, so we copy bytes.
    unsafe { buffer.cast::<u8>().copy_from_nonoverlapping(events.as_ptr().cast(), size_of_val(&*events)) };
    Ok(events.len())
}

pub(super) unsafe fn control_device(fd: c_int, command: c_ulong, argument: *mut c_void) -> Errno<c_int> {
    match command {
        libc::FIONBIO => {
            // SAFETY: the argument of this command leads to an integer.
            let is_on = unsafe { read_value(argument.cast::<c_int>()) }? != 0;
            on_host(|kernel| kernel.control(fd, libc::F_SETFL, if is_on { libc::O_NONBLOCK } else { 0 }))
        }
        libc::FIONREAD => {
            let count = on_host(|kernel| kernel.count_readable_bytes(fd))? as c_int;
            // SAFETY: the argument of this command is a place for an integer.
            unsafe { scatter(&count.to_ne_bytes(), &to_parts(argument, size_of::<c_int>())) }.and(DONE)
        }
        // SAFETY: the argument suits the command.
        _ => unsafe { query_interface(command, argument) }
            .unwrap_or_else(|| refuse(Refusal::Missing("a rare command of `ioctl` on a socket"))),
    }
}

unsafe fn accept_with(fd: c_int, address: *mut sockaddr, size: *mut socklen_t, flags: c_int) -> Errno<c_int> {
    let (accepted, peer) = on_host(|kernel| kernel.accept(fd, flags))?;
    // SAFETY: the address is null, or has `*size` bytes.
    unsafe { write_address(peer.map(Address::Ip), address, size) }.and(Ok(accepted))
}

pub(super) unsafe fn send_parts(
    fd: c_int,
    parts: &[iovec],
    flags: c_int,
    to: *const sockaddr,
    size: socklen_t,
) -> Errno<usize> {
    // SAFETY: the parts are valid, and the address is null or has this size.
    on_host(|kernel| unsafe { kernel.send(fd, &gather(parts)?, read_address(to, size)?, flags) })
}

/// Ancillary data is ignored: it chooses among routes and classes of traffic, of which a host has only one.
unsafe fn send_message(fd: c_int, message: *const msghdr, flags: c_int) -> Errno<usize> {
    // SAFETY: the header and all its buffers are valid.
    unsafe {
        let header = read_header(message)?;
        if has_control(&header, libc::SOL_UDP)? {
            refuse(Refusal::Missing("UDP_SEGMENT"))?;
        }

        let parts = as_parts(header.msg_iov, header.msg_iovlen)?;
        send_parts(fd, parts, flags, header.msg_name.cast(), header.msg_namelen)
    }
}

pub(super) struct Receipt {
    /// The result of the call.
    pub(super) length: usize,
    is_cut: bool,
    control: Vec<u8>,
}

pub(super) unsafe fn receive_parts(
    fd: c_int,
    parts: &[iovec],
    flags: c_int,
    from: *mut sockaddr,
    size: *mut socklen_t,
) -> Errno<Receipt> {
    let capacity = parts.iter().map(|part| part.iov_len).fold(0, usize::saturating_add);
    let received = on_host(|kernel| kernel.receive(fd, capacity, flags))?;

    // On TCP, whose data has no sender, MSG_TRUNC discards the data.
    let has_trunc = flags & libc::MSG_TRUNC != 0;
    let parts = if has_trunc && received.from.is_none() { &[] } else { parts };
    // SAFETY: the parts are valid, and the address is null or has `*size` bytes.
    let written = unsafe { write_address(received.from, from, size).and(scatter(&received.data, parts)) }?;

    let length = if has_trunc { received.data.len() } else { written };
    Ok(Receipt { length, is_cut: received.data.len() > capacity, control: received.control })
}

unsafe fn receive_message(fd: c_int, message: *mut msghdr, flags: c_int) -> Errno<usize> {
    // SAFETY: the header and all its buffers are valid, and it is not null once it has been read.
    unsafe {
        let mut header = read_header(message)?;
        let parts = as_parts(header.msg_iov, header.msg_iovlen)?;
        let mut receipt =
            receive_parts(fd, parts, flags, header.msg_name.cast(), &raw mut header.msg_namelen)?;

        header.msg_flags = if receipt.is_cut { libc::MSG_TRUNC } else { 0 };
        let room = if header.msg_control.is_null() { 0 } else { header.msg_controllen };
        if receipt.control.len() > room {
            header.msg_flags |= libc::MSG_CTRUNC;
            receipt.control.clear();
        }
        receipt.control.resize(receipt.control.len().next_multiple_of(align_of::<libc::cmsghdr>()), 0);
        header.msg_controllen = scatter(&receipt.control, &to_parts(header.msg_control, room))?;

        message.write_unaligned(header);
        Ok(receipt.length)
    }
}

/// Sends or receives messages until one fails, and returns their number. Only the first reports its error.
/// A short write on a connection would leave a gap, so only the first message of TCP is transferred.
unsafe fn transfer_each(
    fd: c_int,
    messages: *mut mmsghdr,
    count: c_uint,
    transfer: impl Fn(usize, *mut msghdr) -> Errno<usize>,
) -> Errno<usize> {
    let max_count = if on_host(|kernel| kernel.is_udp(fd))? { libc::UIO_MAXIOV as usize } else { 1 };
    let count = max_count.min(count as usize);
    if count > 0 && messages.is_null() {
        return Err(EFAULT);
    }

    for index in 0..count {
        // SAFETY: the array has at least `count` messages.
        unsafe {
            let message = messages.add(index);
            match transfer(index, &raw mut (*message).msg_hdr) {
                Ok(length) => (&raw mut (*message).msg_len).write_unaligned(length as c_uint),
                Err(error) if index == 0 => return Err(error),
                Err(_) => return Ok(index),
            }
        }
    }
    Ok(count)
}

/// Replaces the name with its address, so that the real function builds the list without asking any server.
unsafe fn look_up(
    name: *const c_char,
    service: *const c_char,
    hints: *const addrinfo,
    list: *mut *mut addrinfo,
) -> c_int {
    // SAFETY: the hints are null or valid, and zeros are hints that allow everything.
    let mut hints = unsafe { read_value(hints).unwrap_or(std::mem::zeroed()) };
    let allows_names = hints.ai_flags & libc::AI_NUMERICHOST == 0;
    hints.ai_flags = (hints.ai_flags | libc::AI_NUMERICHOST) & !libc::AI_ADDRCONFIG;

    let mut numeric = None;
    // SAFETY: the name is null or a string.
    if allows_names && let Some(name) = unsafe { read_text(name) } {
        let Some(ip) = with_kernel(|kernel| kernel.resolve(&name, hints.ai_family)).flatten() else {
            return libc::EAI_NONAME;
        };
        numeric = Some(format!("{ip}\0"));
    }

    let name = numeric.as_ref().map_or(name, |text| text.as_ptr().cast());
    // SAFETY: the new name and the new hints outlive the call, and the other arguments are the caller's.
    unsafe { real::getaddrinfo(name, service, &hints, list) }
}

//! Copies arguments out of a caller's memory, and results into it.
//!
//! # Safety
//! Each function needs pointers that are null, or valid for the given lengths. Buffers and addresses may be
//! unaligned. A buffer for a result may be uninitialised, so it never becomes a slice.

use std::borrow::Cow;
use std::ffi::{CStr, OsStr, c_char, c_void};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use libc::{
    AF_INET, AF_INET6, AF_NETLINK, EFAULT, EINVAL, cmsghdr, iovec, msghdr, sockaddr, sockaddr_in,
    sockaddr_in6, sockaddr_nl, socklen_t,
};

use crate::simulation::os::kernel::{Address, Errno, MAX_SEND_BYTES, NetlinkAddress};

/// Returns initialised items, which must not change while the call lasts.
pub(super) unsafe fn as_slice<'a, T>(start: *const T, count: usize) -> Errno<&'a [T]> {
    match count {
        0 => Ok(&[]),
        _ if start.is_null() || !start.is_aligned() => Err(EFAULT),
        // SAFETY: the pointer is valid for so many items.
        _ => Ok(unsafe { std::slice::from_raw_parts(start, count) }),
    }
}

pub(super) unsafe fn as_parts<'a>(start: *const iovec, count: usize) -> Errno<&'a [iovec]> {
    // SAFETY: the pointer is valid for so many parts.
    if count > libc::UIO_MAXIOV as usize { Err(EINVAL) } else { unsafe { as_slice(start, count) } }
}

pub(super) fn to_parts(buffer: *const c_void, length: usize) -> [iovec; 1] {
    [iovec { iov_base: buffer.cast_mut(), iov_len: length }]
}

pub(super) unsafe fn read_value<T: Copy>(place: *const T) -> Errno<T> {
    // SAFETY: a pointer that is not null is valid.
    if place.is_null() { Err(EFAULT) } else { Ok(unsafe { place.read_unaligned() }) }
}

pub(super) unsafe fn write_value<T>(value: T, place: *mut T) -> Errno<()> {
    if place.is_null() {
        return Err(EFAULT);
    }
    // SAFETY: a pointer that is not null is valid.
    unsafe { place.write_unaligned(value) };
    Ok(())
}

/// Returns a path, which must not change while the call lasts.
pub(super) unsafe fn read_path<'a>(path: *const c_char) -> Errno<&'a Path> {
    if path.is_null() {
        return Err(EFAULT);
    }
    // SAFETY: a pointer that is not null leads to a string of C.
    Ok(Path::new(OsStr::from_bytes(unsafe { CStr::from_ptr(path) }.to_bytes())))
}

pub(super) unsafe fn read_text(text: *const c_char) -> Option<String> {
    // SAFETY: a pointer that is not null leads to a string of C.
    (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned())
}

/// Reads the header of a message without its flags, which the caller need not initialise.
pub(super) unsafe fn read_header(message: *const msghdr) -> Errno<msghdr> {
    if message.is_null() {
        return Err(EFAULT);
    }

    // SAFETY: the pointer is valid, and the caller has initialised all other fields.
    unsafe {
        let mut header = read_value(message.cast::<MaybeUninit<msghdr>>())?;
        (*header.as_mut_ptr()).msg_flags = 0;
        Ok(header.assume_init())
    }
}

/// Returns whether a message has ancillary data of some level. The macros of cmsg(3) would need an aligned
/// buffer, which Linux does not.
pub(super) unsafe fn has_control(header: &msghdr, level: i32) -> Errno<bool> {
    let mut offset = 0;
    while header.msg_controllen.saturating_sub(offset) >= size_of::<cmsghdr>() {
        // SAFETY: the buffer has room for a header at this offset.
        let control = unsafe { read_value(header.msg_control.wrapping_byte_add(offset).cast::<cmsghdr>()) }?;
        if !(size_of::<cmsghdr>()..=header.msg_controllen - offset).contains(&control.cmsg_len) {
            return Err(EINVAL);
        }
        if control.cmsg_level == level {
            return Ok(true);
        }
        offset += control.cmsg_len.next_multiple_of(align_of::<cmsghdr>());
    }
    Ok(false)
}

/// Returns the first bytes of some buffers, as many as one call can send. They are borrowed if one buffer has
/// them all, and must then not change while the call lasts.
pub(super) unsafe fn gather<'a>(parts: &[iovec]) -> Errno<Cow<'a, [u8]>> {
    let mut data = Cow::Borrowed(&[][..]);
    for part in parts {
        let length = part.iov_len.min(MAX_SEND_BYTES - data.len());
        // SAFETY: the part has at least this length.
        let bytes = unsafe { as_slice(part.iov_base.cast::<u8>(), length) }?;
        if data.is_empty() {
            data = Cow::Borrowed(bytes);
        } else if !bytes.is_empty() {
            data.to_mut().extend_from_slice(bytes);
        }
    }
    Ok(data)
}

/// Writes as many bytes as fit into some buffers, and returns their number.
pub(super) unsafe fn scatter(data: &[u8], parts: &[iovec]) -> Errno<usize> {
    let mut rest = data;
    for part in parts {
        let length = part.iov_len.min(rest.len());
        if length > 0 && part.iov_base.is_null() {
            return Err(EFAULT);
        }
        if length > 0 {
            // SAFETY: both have at least this length, and the caller cannot know our data.
            unsafe { part.iov_base.cast::<u8>().copy_from_nonoverlapping(rest.as_ptr(), length) };
        }
        rest = &rest[length..];
    }
    Ok(data.len() - rest.len())
}

/// Writes as much of a value as `*size` allows, and stores the number of those bytes there.
pub(super) unsafe fn write_sized(value: &[u8], buffer: *mut c_void, size: *mut socklen_t) -> Errno<()> {
    // SAFETY: the buffer has `*size` bytes, and `size` is not null once it has been read.
    unsafe {
        let room = i32::try_from(read_value(size)?).or(Err(EINVAL))?;
        let length = scatter(value, &to_parts(buffer, room as usize))?;
        size.write_unaligned(length as socklen_t);
    }
    Ok(())
}

/// Returns `None` for no address, and for AF_UNSPEC. It reads no padding.
pub(super) unsafe fn read_address(address: *const sockaddr, size: socklen_t) -> Errno<Option<Address>> {
    let size = size as usize;
    if address.is_null() || size == 0 {
        return Ok(None);
    }
    if size < size_of::<libc::sa_family_t>() {
        return Err(EINVAL);
    }

    let v4 = address.cast::<sockaddr_in>();
    let v6 = address.cast::<sockaddr_in6>();
    let netlink = address.cast::<sockaddr_nl>();
    // SAFETY: each field lies within the size that was checked before.
    unsafe {
        match read_value(address.cast::<libc::sa_family_t>())?.into() {
            libc::AF_UNSPEC => Ok(None),
            AF_INET if size >= size_of::<sockaddr_in>() => {
                let ip = read_value(&raw const (*v4).sin_addr)?.s_addr.to_ne_bytes();
                Ok(Some(Address::Ip((ip, u16::from_be(read_value(&raw const (*v4).sin_port)?)).into())))
            }
            AF_INET6 if size >= size_of::<sockaddr_in6>() => {
                let ip = read_value(&raw const (*v6).sin6_addr)?.s6_addr;
                Ok(Some(Address::Ip((ip, u16::from_be(read_value(&raw const (*v6).sin6_port)?)).into())))
            }
            AF_NETLINK if size >= size_of::<sockaddr_nl>() => {
                let port = read_value(&raw const (*netlink).nl_pid)?;
                let groups = read_value(&raw const (*netlink).nl_groups)?;
                Ok(Some(Address::Netlink(NetlinkAddress { port, groups })))
            }
            AF_INET | AF_INET6 | AF_NETLINK => Err(EINVAL),
            _ => Err(libc::EAFNOSUPPORT),
        }
    }
}

/// Writes an address unless the buffer is null. `*size` gets its whole length, even if it was cut.
pub(super) unsafe fn write_address(
    address: Option<Address>,
    buffer: *mut sockaddr,
    size: *mut socklen_t,
) -> Errno<()> {
    if buffer.is_null() {
        return Ok(());
    }

    let bytes = address.map_or_default(encode_address);
    // SAFETY: the buffer has `*size` bytes, and `size` is not null once the first write has succeeded.
    unsafe {
        write_sized(&bytes, buffer.cast(), size)?;
        size.write_unaligned(bytes.len() as socklen_t);
    }
    Ok(())
}

/// Returns the bytes of a `sockaddr_in`, a `sockaddr_in6` or a `sockaddr_nl`.
pub(super) fn encode_address(address: Address) -> Vec<u8> {
    let (family, rest) = match address {
        Address::Ip(SocketAddr::V4(address)) => {
            (AF_INET, [&address.port().to_be_bytes()[..], &address.ip().octets(), &[0; 8]].concat())
        }
        Address::Ip(SocketAddr::V6(address)) => {
            (AF_INET6, [&address.port().to_be_bytes()[..], &[0; 4], &address.ip().octets(), &[0; 4]].concat())
        }
        Address::Netlink(NetlinkAddress { port, groups }) => {
            (AF_NETLINK, [&[0; 2][..], &port.to_ne_bytes(), &groups.to_ne_bytes()].concat())
        }
    };
    [&(family as u16).to_ne_bytes()[..], &rest].concat()
}

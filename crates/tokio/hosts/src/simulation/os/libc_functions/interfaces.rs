//! The functions and the commands of `ioctl` that describe network interfaces.
//!
//! The lists are allocated as glibc allocates its own. So its `freeifaddrs` and `if_freenameindex` free them,
//! on any thread.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{CStr, c_char, c_int, c_uint, c_ulong, c_void};
use std::mem::offset_of;
use std::net::{IpAddr, Ipv4Addr};

use libc::{EFAULT, ENODEV, ENOMEM, IFNAMSIZ, ifaddrs, ifconf, ifreq, sockaddr_ll, sockaddr_storage};

use super::memory::{as_slice, encode_address, read_value, scatter, to_parts, write_value};
use super::{DONE, Nullable, on_host, set_errno};
use crate::simulation::os::current::is_in_host;
use crate::simulation::os::interfaces::{
    HardwareAddress, Interface, InterfaceAddress, QUEUE_LENGTH, list_addresses,
};
use crate::simulation::os::kernel::{Address, Errno};

/// Where an `ifreq` has the value that follows the name.
const VALUE_OFFSET: usize = offset_of!(ifreq, ifr_ifru);

functions! {
    fn getifaddrs(list: *mut *mut ifaddrs) -> c_int,
        if is_in_host() => find_host().and_then(|host| write_value(allocate_list(host)?, list)).and(DONE);
    fn if_nametoindex(name: *const c_char) -> c_uint,
        if is_in_host() => {
            let found = Interface::find_by_name(CStr::from_ptr(name).to_bytes()).ok_or(ENODEV);
            Errno::Ok(found.inspect_err(|error| set_errno(*error)).map_or(0, Interface::index))
        };
    fn if_indextoname(index: c_uint, buffer: *mut c_char) -> Nullable,
        if is_in_host() => Interface::find_by_index(index)
            .ok_or(libc::ENXIO)
            .and_then(|interface| scatter(&interface.to_c_name(), &to_parts(buffer.cast(), IFNAMSIZ)))
            .and(Ok(buffer.cast()));
    fn if_nameindex() -> Nullable,
        if is_in_host() => allocate_names();
}

fn find_host() -> Errno<Ipv4Addr> {
    on_host(|kernel| Ok(kernel.identity.ip))
}

fn encode_ip(ip: IpAddr) -> Vec<u8> {
    encode_address(Address::Ip((ip, 0).into()))
}

/// Returns the bytes of a `sockaddr_ll`, after packet(7).
fn encode_link(interface: Interface, address: HardwareAddress) -> Vec<u8> {
    let mut bytes = vec![0; size_of::<sockaddr_ll>()];
    let mut set = |offset: usize, value: &[u8]| bytes[offset..][..value.len()].copy_from_slice(value);
    set(offset_of!(sockaddr_ll, sll_family), &(libc::AF_PACKET as u16).to_ne_bytes());
    set(offset_of!(sockaddr_ll, sll_ifindex), &interface.index().to_ne_bytes());
    set(offset_of!(sockaddr_ll, sll_hatype), &interface.hardware_type().to_ne_bytes());
    set(offset_of!(sockaddr_ll, sll_halen), &[address.len() as u8]);
    set(offset_of!(sockaddr_ll, sll_addr), &address);
    bytes
}

/// What an entry of getifaddrs(3) leads to. An empty field becomes a null pointer.
struct Description {
    interface: Interface,
    address: Vec<u8>,
    mask: Vec<u8>,
    broadcast: Vec<u8>,
    counters: Vec<u8>,
}

/// An entry of getifaddrs(3), with room for all that it leads to.
#[repr(C)]
struct ListEntry {
    public: ifaddrs,
    address: sockaddr_storage,
    mask: sockaddr_storage,
    broadcast: sockaddr_storage,
    counters: Counters,
    name: [u8; IFNAMSIZ],
}

/// The layout of `rtnl_link_stats`.
type Counters = [u32; 24];

/// Returns the links and then the addresses, as glibc does.
fn list_descriptions(host: Ipv4Addr) -> Vec<Description> {
    let links = Interface::ALL.map(|interface| Description {
        interface,
        address: encode_link(interface, interface.hardware_address(host)),
        mask: Vec::new(),
        broadcast: encode_link(interface, interface.hardware_broadcast()),
        counters: vec![0; size_of::<Counters>()],
    });
    let addresses = list_addresses(host).map(|address @ InterfaceAddress { interface, subnet }| {
        // An address of IPv4 without a broadcast address is its own peer.
        let broadcast = address.to_broadcast().or(Some(subnet.ip).filter(IpAddr::is_ipv4));
        Description {
            interface,
            address: encode_ip(subnet.ip),
            mask: encode_ip(subnet.to_mask()),
            broadcast: broadcast.map_or_default(encode_ip),
            counters: Vec::new(),
        }
    });
    links.into_iter().chain(addresses).collect()
}

/// Returns the list of getifaddrs(3), in one allocation.
fn allocate_list(host: Ipv4Addr) -> Errno<*mut ifaddrs> {
    let descriptions = list_descriptions(host);
    let entries = allocate_zeroed::<ListEntry>(descriptions.len())?;

    for (index, description) in descriptions.iter().enumerate() {
        // SAFETY: the allocation has an entry for each description, and zeros are a valid entry.
        unsafe {
            let entry = entries.add(index);
            if index + 1 < descriptions.len() {
                (*entry).public.ifa_next = entry.add(1).cast();
            }
            (*entry).public.ifa_flags = description.interface.flags();
            (*entry).public.ifa_name =
                store(&description.interface.to_c_name(), &raw mut (*entry).name).cast();
            (*entry).public.ifa_addr = store(&description.address, &raw mut (*entry).address).cast();
            (*entry).public.ifa_netmask = store(&description.mask, &raw mut (*entry).mask).cast();
            (*entry).public.ifa_ifu = store(&description.broadcast, &raw mut (*entry).broadcast).cast();
            (*entry).public.ifa_data = store(&description.counters, &raw mut (*entry).counters).cast();
        }
    }
    Ok(entries.cast())
}

/// Copies bytes to a place, and returns that, or null if there are none.
unsafe fn store<T>(bytes: &[u8], place: *mut T) -> *mut T {
    assert!(bytes.len() <= size_of::<T>(), "an entry has room for each of its fields");
    // SAFETY: the place is valid, and has room for the bytes.
    unsafe { place.cast::<u8>().copy_from_nonoverlapping(bytes.as_ptr(), bytes.len()) };
    if bytes.is_empty() { std::ptr::null_mut() } else { place }
}

fn allocate_zeroed<T>(count: usize) -> Errno<*mut T> {
    // SAFETY: this function has no requirements.
    let start = unsafe { libc::calloc(count, size_of::<T>()) };
    if start.is_null() { Err(ENOMEM) } else { Ok(start.cast()) }
}

/// Returns the array of if_nameindex(3), which ends with zeros. Each name has an allocation of its own.
fn allocate_names() -> Errno<Nullable> {
    let entries = allocate_zeroed::<libc::if_nameindex>(Interface::ALL.len() + 1)?;
    for (index, interface) in Interface::ALL.into_iter().enumerate() {
        // SAFETY: the array has an entry for each interface, and is a valid list after each of them.
        unsafe {
            let name =
                allocate_zeroed::<[u8; IFNAMSIZ]>(1).inspect_err(|_| libc::if_freenameindex(entries))?;
            let if_name = store(&interface.to_c_name(), name).cast();
            entries.add(index).write(libc::if_nameindex { if_index: interface.index(), if_name });
        }
    }
    Ok(entries.cast())
}

/// Answers a command of netdevice(7) that only reads. Returns `None` for any other command.
pub(super) unsafe fn query_interface(command: c_ulong, argument: *mut c_void) -> Option<Errno<c_int>> {
    let describe: fn(Interface, Ipv4Addr) -> Vec<u8> = match command {
        // SAFETY: the argument of this command is an `ifconf`.
        libc::SIOCGIFCONF => return Some(unsafe { write_configuration(argument.cast()) }),
        // SAFETY: the argument of this command is an `ifreq` with an index.
        libc::SIOCGIFNAME => return Some(unsafe { write_name(argument) }),
        libc::SIOCGIFINDEX => |interface, _| interface.index().to_ne_bytes().into(),
        libc::SIOCGIFFLAGS => |interface, _| (interface.flags() as u16).to_ne_bytes().into(),
        libc::SIOCGIFMTU => |interface, _| interface.mtu_bytes().to_ne_bytes().into(),
        libc::SIOCGIFTXQLEN => |_, _| QUEUE_LENGTH.to_ne_bytes().into(),
        libc::SIOCGIFMETRIC => |_, _| 0_i32.to_ne_bytes().into(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => {
            |interface, host| encode_ip(interface.address(host).subnet.ip)
        }
        libc::SIOCGIFNETMASK => |interface, host| encode_ip(interface.address(host).subnet.to_mask()),
        libc::SIOCGIFBRDADDR => |interface, host| {
            encode_ip(interface.address(host).to_broadcast().unwrap_or(Ipv4Addr::UNSPECIFIED.into()))
        },
        libc::SIOCGIFHWADDR => |interface, host| {
            [&interface.hardware_type().to_ne_bytes()[..], &interface.hardware_address(host)].concat()
        },
        _ => return None,
    };

    // SAFETY: the argument of these commands is an `ifreq` with a name.
    Some(unsafe {
        read_interface(argument).and_then(|interface| {
            let place = to_parts(argument.byte_add(VALUE_OFFSET), size_of::<ifreq>() - VALUE_OFFSET);
            scatter(&describe(interface, find_host()?), &place).and(DONE)
        })
    })
}

/// Returns the interface that an `ifreq` names. It reads no byte after the end of the name.
unsafe fn read_interface(request: *const c_void) -> Errno<Interface> {
    if request.is_null() {
        return Err(EFAULT);
    }
    // SAFETY: the request begins with a name, which ends with a zero or with its field.
    let name = unsafe { as_slice(request.cast(), libc::strnlen(request.cast(), IFNAMSIZ)) }?;
    Interface::find_by_name(name).ok_or(ENODEV)
}

unsafe fn write_name(request: *mut c_void) -> Errno<c_int> {
    if request.is_null() {
        return Err(EFAULT);
    }
    // SAFETY: the request has room for a name, which an index follows.
    unsafe {
        let index = read_value(request.byte_add(VALUE_OFFSET).cast())?;
        let interface = Interface::find_by_index(index).ok_or(ENODEV)?;
        scatter(&interface.to_c_name(), &to_parts(request, IFNAMSIZ)).and(DONE)
    }
}

/// Writes an `ifreq` with the address of each interface that fits. Without a buffer, it only counts them.
unsafe fn write_configuration(configuration: *mut ifconf) -> Errno<c_int> {
    if configuration.is_null() {
        return Err(EFAULT);
    }

    let host = find_host()?;
    let mut bytes = Vec::new();
    for interface in Interface::ALL {
        let mut request = interface.to_c_name();
        request.resize(VALUE_OFFSET, 0);
        request.extend(encode_ip(interface.address(host).subnet.ip));
        request.resize(size_of::<ifreq>(), 0);
        bytes.extend(request);
    }

    // SAFETY: the configuration is valid. Its buffer is null, or has the length that it states.
    unsafe {
        let length = &raw mut (*configuration).ifc_len;
        let buffer = read_value(&raw const (*configuration).ifc_ifcu.ifcu_buf)?;
        if !buffer.is_null() {
            let room = usize::try_from(read_value(length)?).unwrap_or(0);
            bytes.truncate(room - room % size_of::<ifreq>());
            scatter(&bytes, &to_parts(buffer.cast(), room))?;
        }
        write_value(bytes.len() as c_int, length).and(DONE)
    }
}

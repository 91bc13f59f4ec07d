//! The files below /proc and /sys that describe the processes, the cores and the interfaces of a host.
//! Their text is made when they are looked up. All other files there are the real ones.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use super::{Entry, FileResult};
use crate::simulation::os::identity::{CORE_COUNT, INIT_ID, Identity};
use crate::simulation::os::interfaces::{Interface, QUEUE_LENGTH, list_routes, to_octets};

pub(super) const PROCESSES: &str = "/proc";
const OWN_PROCESS: &str = "/proc/self";

/// The folders of which a host sees no real entry.
const REPLACED_FOLDERS: [&str; 2] = ["/sys/class/net", "/sys/fs/cgroup"];

/// The real folder of the test program. A host must find it, because the links of /proc lead there.
static REAL_PROCESS: LazyLock<PathBuf> =
    LazyLock::new(|| Path::new(OWN_PROCESS).canonicalize().unwrap_or_else(|_| OWN_PROCESS.into()));

pub(crate) struct SystemFile {
    pub(crate) path: PathBuf,
    /// `None` for a folder.
    pub(crate) text: Option<String>,
}

impl SystemFile {
    /// Checks the flags of open(2). A host may only read.
    pub(crate) fn check_flags(&self, flags: i32) -> Result<(), i32> {
        if flags & (libc::O_ACCMODE | libc::O_TRUNC) != libc::O_RDONLY {
            Err(libc::EACCES)
        } else if flags & libc::O_DIRECTORY != 0 && self.text.is_some() {
            Err(libc::ENOTDIR)
        } else {
            Ok(())
        }
    }

    /// Returns a real path that has the same kind and permissions.
    pub(crate) fn to_stand_in(&self) -> &'static Path {
        Path::new(if self.text.is_some() { "/proc/version" } else { PROCESSES })
    }
}

/// What a host finds in place of a real entry.
pub(super) enum Replacement {
    RealFolder(PathBuf),
    File(SystemFile),
}

/// Returns `None` if the host sees the real entry. Only the last component of the path may be a link.
pub(super) fn find_replacement(identity: Identity, path: &Path) -> FileResult<Option<Replacement>> {
    if !path.starts_with(PROCESSES) && !path.starts_with("/sys") {
        return Ok(None);
    }
    if let Some(id) = to_process_id(path) {
        return match id {
            _ if id == identity.process_id => Ok(Some(Replacement::RealFolder(REAL_PROCESS.clone()))),
            _ if id == INIT_ID || path == *REAL_PROCESS => Ok(None),
            _ => Err(libc::ENOENT.into()),
        };
    }

    let text = match path.strip_prefix(&*REAL_PROCESS) {
        Ok(name) => describe_process(identity, name)?,
        Err(_) => list_machine_files(identity.ip).remove(path),
    };
    if text.is_none() {
        if !REPLACED_FOLDERS.iter().any(|folder| path.starts_with(folder)) {
            return Ok(None);
        }
        if list_system_folder(identity, path).is_empty() {
            return Err(libc::ENOENT.into());
        }
    }
    Ok(Some(Replacement::File(SystemFile { path: path.to_owned(), text })))
}

/// Returns the target of a real link, if the host sees another one.
pub(crate) fn find_link_target(identity: Identity, link: &Path) -> Option<String> {
    (link == Path::new(OWN_PROCESS)).then(|| identity.process_id.to_string())
}

/// Returns the id of the process whose folder this is.
pub(super) fn to_process_id(path: &Path) -> Option<libc::pid_t> {
    path.strip_prefix(PROCESSES).ok()?.to_str()?.parse().ok()
}

pub(super) fn list_processes(identity: Identity) -> [Entry; 2] {
    [INIT_ID, identity.process_id].map(|id| to_entry(id.to_string().into(), libc::DT_DIR))
}

pub(super) fn list_system_folder(identity: Identity, folder: &Path) -> Vec<Entry> {
    let mut entries = BTreeSet::new();
    for path in list_machine_files(identity.ip).keys() {
        let Ok(rest) = path.strip_prefix(folder) else { continue };
        let kind = if rest.iter().count() == 1 { libc::DT_REG } else { libc::DT_DIR };
        entries.extend(rest.iter().next().map(|name| (name.to_owned(), kind)));
    }
    entries.into_iter().map(|(name, kind)| to_entry(name, kind)).collect()
}

fn to_entry(name: OsString, kind: u8) -> Entry {
    Entry { name, inode: 1, kind }
}

/// Returns the text of a file below /proc/self, unless that is the real one.
fn describe_process(identity: Identity, name: &Path) -> FileResult<Option<String>> {
    let read_real = || std::fs::read_to_string(REAL_PROCESS.join(name));
    Ok(Some(match name.to_str().unwrap_or_default() {
        "stat" => format!("{} {}", identity.process_id, read_real()?.split_once(' ').unwrap_or_default().1),
        "status" => read_real()?.lines().map(|line| rewrite_status_line(identity, line)).collect(),
        "cgroup" => "0::/\n".to_owned(),
        "net/route" => describe_routes(identity.ip),
        "net/dev" => describe_traffic(),
        "net/if_inet6" => format!("{:032x} 01 80 10 80       lo\n", 1),
        "environ" | "net/ipv6_route" => String::new(),
        "net/arp" => {
            "IP address       HW type     Flags       HW address            Mask     Device\n".into()
        }
        _ => return Ok(None),
    }))
}

fn rewrite_status_line(identity: Identity, line: &str) -> String {
    let key = line.split(':').next().unwrap_or_default();
    let value = match key {
        "Pid" | "Tgid" | "NSpid" | "NStgid" => identity.process_id.to_string(),
        "PPid" => INIT_ID.to_string(),
        "Cpus_allowed" => format!("{:x}", (1 << CORE_COUNT) - 1),
        "Cpus_allowed_list" => describe_core_range(),
        _ => return format!("{line}\n"),
    };
    format!("{key}:\t{value}\n")
}

/// Returns the text of each file that does not belong to a process.
fn list_machine_files(host: Ipv4Addr) -> BTreeMap<PathBuf, String> {
    let mut files = BTreeMap::new();
    let mut add = |folder: &str, name: &str, text: String| {
        files.insert(Path::new(folder).join(name), text + "\n");
    };

    let cores: Vec<_> = (0..CORE_COUNT).map(describe_core).collect();
    add(PROCESSES, "cpuinfo", cores.join("\n"));
    for name in ["online", "possible", "present"] {
        add("/sys/devices/system/cpu", name, describe_core_range());
    }

    let [interfaces, control_group] = REPLACED_FOLDERS;
    for (name, text) in list_control_group_files() {
        add(control_group, name, text);
    }
    for interface in Interface::ALL {
        let folder = format!("{interfaces}/{}", interface.name());
        for (name, text) in list_interface_files(interface, host) {
            add(&folder, name, text);
        }
    }
    files
}

/// Returns the names and texts of the files of a control group that has all cores, and no limits.
fn list_control_group_files() -> Vec<(&'static str, String)> {
    vec![
        ("cgroup.controllers", "cpuset cpu memory".to_owned()),
        ("cpu.max", "max 100000".to_owned()),
        ("cpuset.cpus.effective", describe_core_range()),
        ("memory.max", "max".to_owned()),
        ("memory.current", "0".to_owned()),
    ]
}

/// Returns the names and texts of the files in the folder of an interface.
fn list_interface_files(interface: Interface, host: Ipv4Addr) -> Vec<(&'static str, String)> {
    let address = interface.hardware_address(host).map(|byte| format!("{byte:02x}"));
    let flags = (interface.flags() & !libc::IFF_RUNNING as u32) as u16;
    let (_, state_name) = interface.operational_state();
    vec![
        ("address", address.join(":")),
        ("carrier", "1".to_owned()),
        ("flags", format!("{flags:#x}")),
        ("ifindex", interface.index().to_string()),
        ("mtu", interface.mtu_bytes().to_string()),
        ("operstate", state_name.to_owned()),
        ("tx_queue_len", QUEUE_LENGTH.to_string()),
        ("type", interface.hardware_type().to_string()),
    ]
}

fn describe_core_range() -> String {
    format!("0-{}", CORE_COUNT - 1)
}

fn describe_core(index: usize) -> String {
    format!(
        "processor\t: {index}\nmodel name\t: simulated\nphysical id\t: 0\nsiblings\t: {CORE_COUNT}\n\
         core id\t\t: {index}\ncpu cores\t: {CORE_COUNT}\n"
    )
}

/// Returns the main table. Linux prints the bytes of each address as one integer of the processor.
fn describe_routes(host: Ipv4Addr) -> String {
    let to_hex = |ip| format!("{:08X}", to_octets(ip).try_into().map_or(0, u32::from_ne_bytes));

    let mut text =
        "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n".to_owned();
    for route in list_routes(host).into_iter().filter(|route| route.interface == Interface::Ethernet) {
        let gateway = route.gateway.unwrap_or(Ipv4Addr::UNSPECIFIED).into();
        let [target, gateway, mask] = [route.target.ip, gateway, route.target.to_mask()].map(to_hex);
        let flags = libc::RTF_UP | route.gateway.map_or(0, |_| libc::RTF_GATEWAY);
        text += &format!(
            "{}\t{target}\t{gateway}\t{flags:04X}\t0\t0\t0\t{mask}\t0\t0\t0\n",
            route.interface.name()
        );
    }
    text
}

/// Returns the counters of all interfaces, which stay at 0.
fn describe_traffic() -> String {
    let mut text = "Inter-|   Receive |  Transmit\n face |bytes packets errs drop fifo frame compressed \
        multicast|bytes packets errs drop fifo colls carrier compressed\n"
        .to_owned();
    for interface in Interface::ALL {
        text += &format!("{:>6}:{}\n", interface.name(), " 0".repeat(16));
    }
    text
}

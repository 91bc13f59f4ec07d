//! The files outside /proc that a node sees in place of the machine's: those of the resolver, of processors,
//! and of control groups.
//!
//! They are real files in a folder of their own, so the kernel serves reads and listings.
//! Each is written when a path first leads to it.

use std::fs::{self, File, FileTimes, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rumormill_node::base::id::NodeId;
use rumormill_node::base::rng::Key;

use super::real_folder::RealFolder;
use crate::MachineOptions;
use crate::machine::kernel_files::CONTROLLERS;
use crate::machine::resources::{MEMORY_BYTES, RESIDENT_BYTES, format_processor_mask};

pub(crate) const CONTROL_GROUPS: &str = "/sys/fs/cgroup";

/// The time since 1970 at which every stand-in was last changed.
const FILE_TIME: Duration = Duration::from_secs(1_000_000_000);

/// The files of a folder: each path below it, and its text without the last newline.
type Listing = Vec<(String, String)>;

#[derive(Clone, Copy)]
enum Content {
    /// A file that concerns names, and is replaced only if the network is simulated.
    NetworkFile(fn(&MachineOptions, NodeId) -> String),
    Folder(fn(&MachineOptions) -> Listing),
}

/// Only the name server knows the names of nodes, so /etc/hosts does not have them.
const STAND_INS: [(&str, Content); 10] = [
    (
        "/etc/hosts",
        Content::NetworkFile(|_, _| "127.0.0.1\tlocalhost\n::1\tip6-localhost ip6-loopback".to_owned()),
    ),
    ("/etc/resolv.conf", Content::NetworkFile(|_, _| "nameserver 127.0.0.53".to_owned())),
    ("/etc/host.conf", Content::NetworkFile(|_, _| "multi on".to_owned())),
    ("/etc/gai.conf", Content::NetworkFile(|_, _| String::new())),
    (
        "/etc/nsswitch.conf",
        Content::NetworkFile(|_, _| {
            "passwd: files\ngroup: files\nshadow: files\nhosts: files dns".to_owned()
        }),
    ),
    ("/etc/hostname", Content::NetworkFile(|machine, node| machine.host_names.name_of(node))),
    ("/etc/machine-id", Content::NetworkFile(|_, node| draw_machine_id(node))),
    ("/sys/devices/system/cpu", Content::Folder(list_processor_files)),
    ("/sys/devices/system/node", Content::Folder(list_numa_files)),
    (CONTROL_GROUPS, Content::Folder(list_group_files)),
];

/// The stand-ins of one node.
#[derive(Debug)]
pub(crate) struct StandIns {
    node: NodeId,
    machine: Arc<MachineOptions>,
    /// Its root stands for that of the machine. `None` until the first file is needed.
    folder: Option<RealFolder>,
}

impl StandIns {
    pub(crate) fn new(node: NodeId, machine: &Arc<MachineOptions>) -> StandIns {
        StandIns { node, machine: Arc::clone(machine), folder: None }
    }

    /// Returns whether a path has the last name of a stand-in anywhere.
    /// No other path enters one, except through a link.
    pub(crate) fn may_be_named_in(path: &str) -> bool {
        path.split('/').any(|name| {
            STAND_INS.iter().any(|(top, _)| top.strip_suffix(name).is_some_and(|rest| rest.ends_with('/')))
        })
    }

    /// If a stand-in replaces exactly this file or folder of the machine, returns its real path.
    pub(crate) fn find(&mut self, path: &Path) -> io::Result<Option<PathBuf>> {
        let Some((top, content)) = STAND_INS.iter().find(|(top, _)| path.as_os_str() == *top) else {
            return Ok(None);
        };
        if matches!(content, Content::NetworkFile(_)) && !self.machine.has_sockets {
            return Ok(None);
        }

        let folder = match &self.folder {
            Some(folder) => folder,
            None => self.folder.insert(RealFolder::create()?),
        };
        let real = folder.root.join(&top[1..]);

        match content {
            _ if real.exists() => {}
            Content::NetworkFile(format) => write_file(&real, format(&self.machine, self.node))?,
            Content::Folder(list) => {
                for (name, text) in list(&self.machine) {
                    write_file(&real.join(name), text)?;
                }
            }
        }
        Ok(Some(real))
    }

    /// If a real path lies among the stand-ins, returns the path of the machine that it stands for.
    pub(crate) fn to_machine_path(&self, real: &Path) -> Option<PathBuf> {
        let rest = real.strip_prefix(&self.folder.as_ref()?.root).ok()?;
        Some(Path::new("/").join(rest))
    }
}

/// Writes a file that all users can read, with the folders above it.
fn write_file(path: &Path, text: String) -> io::Result<()> {
    let missing: Vec<&Path> = path.ancestors().skip(1).take_while(|folder| !folder.exists()).collect();
    for folder in missing.iter().rev() {
        fs::create_dir(folder)?;
        fs::set_permissions(folder, Permissions::from_mode(0o755))?;
    }

    fs::write(path, text + "\n")?;
    fs::set_permissions(path, Permissions::from_mode(0o644))?;

    let times = FileTimes::new().set_modified(SystemTime::UNIX_EPOCH + FILE_TIME);
    path.ancestors().take(missing.len() + 2).try_for_each(|changed| File::open(changed)?.set_times(times))
}

/// Returns an id that is the same for all seeds, because `prepare` may store it.
fn draw_machine_id(node: NodeId) -> String {
    let mut stream = Key::new(0, "machine").with(u64::from(node.0)).stream();
    format!("{:016x}{:016x}", stream.below(u64::MAX), stream.below(u64::MAX))
}

fn to_listing(folder: &str, files: &[(&str, &str)]) -> Listing {
    files.iter().map(|(name, text)| (format!("{folder}{name}"), (*text).to_owned())).collect()
}

fn list_processor_files(machine: &MachineOptions) -> Listing {
    let all = &*machine.processor_list();
    let mut files = to_listing(
        "",
        &[("online", all), ("possible", all), ("present", all), ("offline", ""), ("kernel_max", "63")],
    );

    for index in 0..machine.processor_count {
        let own = &*index.to_string();
        let bit = 1_u64 << index;
        let topology = [
            ("core_id", own),
            ("physical_package_id", "0"),
            ("thread_siblings", &format!("{:08x},{:08x}", bit >> 32, bit as u32)),
            ("thread_siblings_list", own),
            ("core_siblings", &format_processor_mask(machine)),
            ("core_siblings_list", all),
        ];

        files.extend(to_listing(&format!("cpu{index}/topology/"), &topology));
    }
    files
}

fn list_numa_files(machine: &MachineOptions) -> Listing {
    let memory =
        format!("Node 0 MemTotal: {} kB\nNode 0 MemFree: {} kB", MEMORY_BYTES >> 10, MEMORY_BYTES >> 11);
    let files = [
        ("online", "0"),
        ("possible", "0"),
        ("node0/cpulist", &machine.processor_list()),
        ("node0/cpumap", &format_processor_mask(machine)),
        ("node0/distance", "10"),
        ("node0/meminfo", &memory),
    ];
    to_listing("", &files)
}

/// Lists a control group of version 2 without limits, as a container sees its own.
fn list_group_files(machine: &MachineOptions) -> Listing {
    let files = [
        ("cgroup.controllers", &*CONTROLLERS.join(" ")),
        ("cpu.max", "max 100000"),
        ("cpu.weight", "100"),
        (
            "cpu.stat",
            "usage_usec 0\nuser_usec 0\nsystem_usec 0\nnr_periods 0\nnr_throttled 0\nthrottled_usec 0",
        ),
        ("cpuset.cpus.effective", &machine.processor_list()),
        ("cpuset.mems.effective", "0"),
        ("memory.current", &RESIDENT_BYTES.to_string()),
        ("memory.high", "max"),
        ("memory.max", "max"),
        ("memory.stat", &format!("anon {RESIDENT_BYTES}\nfile 0\nactive_file 0\ninactive_file 0")),
        ("memory.swap.current", "0"),
        ("memory.swap.max", "max"),
        ("pids.current", "1"),
        ("pids.max", "max"),
    ];
    to_listing("", &files)
}

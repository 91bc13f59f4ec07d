//! The files of /proc that describe the kernel and the hardware of a node.

use super::kernel::Kernel;
use super::process::Process;
use crate::system::proc::{find_field, read_proc};
use crate::table::NameKind;

/// The controllers of the one control group that all processes of a node are in.
pub(crate) const CONTROLLERS: [&str; 5] = ["cpuset", "cpu", "io", "memory", "pids"];

/// The source, the folder and the type of each mount of a node whose paths are all private.
/// The last is that of every node.
const MOUNTS: [[&str; 3]; 9] = [
    ["/dev/root", "/", "ext4"],
    ["/dev/root", "/simdisk", "ext4"],
    ["proc", "/proc", "proc"],
    ["sysfs", "/sys", "sysfs"],
    ["udev", "/dev", "devtmpfs"],
    ["devpts", "/dev/pts", "devpts"],
    ["tmpfs", "/dev/shm", "tmpfs"],
    ["tmpfs", "/run", "tmpfs"],
    ["cgroup2", "/sys/fs/cgroup", "cgroup2"],
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KernelFile {
    Name(NameKind),
    BootId,
    Processors,
    Controllers,
    ControlGroup,
    Cpuset,
    Mounts,
    MountInfo,
}

/// The process that reads a file, with its machine.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a> {
    pub(crate) process: &'a Process,
    pub(crate) kernel: &'a Kernel,
    /// Whether the process changes only private files, so that the real mounts do not concern it.
    pub(crate) is_all_private: bool,
}

impl KernelFile {
    /// Classifies a file by the names in its real path below /proc.
    pub(super) fn from_names(names: &[&str]) -> Option<KernelFile> {
        Some(match names {
            ["sys", "kernel", "hostname"] => KernelFile::Name(NameKind::Host),
            ["sys", "kernel", "domainname"] => KernelFile::Name(NameKind::Domain),
            ["sys", "kernel", "random", "boot_id"] => KernelFile::BootId,
            ["cpuinfo"] => KernelFile::Processors,
            ["cgroups"] => KernelFile::Controllers,
            [_, "cgroup"] | [_, "task", _, "cgroup"] => KernelFile::ControlGroup,
            [_, "cpuset"] | [_, "task", _, "cpuset"] => KernelFile::Cpuset,
            [_, "mounts"] | [_, "task", _, "mounts"] => KernelFile::Mounts,
            [_, "mountinfo"] | [_, "task", _, "mountinfo"] => KernelFile::MountInfo,
            _ => return None,
        })
    }

    /// Returns the content as the program sees it, or `None` if that is the real content of `path`.
    pub(super) fn format(self, path: &str, reader: Reader<'_>) -> Option<String> {
        let Reader { process, kernel, .. } = reader;
        Some(match self {
            KernelFile::Name(kind) => format!("{}\n", String::from_utf8_lossy(&kernel.name(kind, process)?)),
            KernelFile::BootId => kernel.boot_id(process.incarnation) + "\n",
            KernelFile::Processors => describe_processors(process.machine.processor_count),
            KernelFile::Controllers => {
                let rows = ["cpuset", "cpu", "cpuacct", "blkio", "memory", "pids"]
                    .map(|name| format!("{name}\t0\t1\t1\n"));
                format!("#subsys_name\thierarchy\tnum_cgroups\tenabled\n{}", rows.concat())
            }
            KernelFile::ControlGroup => "0::/\n".to_owned(),
            KernelFile::Cpuset => "/\n".to_owned(),
            KernelFile::Mounts | KernelFile::MountInfo if reader.is_all_private => {
                (0..MOUNTS.len()).map(|index| self.format_mount(index)).collect()
            }
            KernelFile::Mounts | KernelFile::MountInfo => {
                let real = read_proc(path.strip_prefix("/proc/")?);
                let others: String =
                    real.split_inclusive('\n').filter(|line| !line.contains("cgroup")).collect();
                others + &self.format_mount(MOUNTS.len() - 1)
            }
        })
    }

    fn format_mount(self, index: usize) -> String {
        let [source, folder, kind] = MOUNTS[index];
        if self == KernelFile::Mounts {
            return format!("{source} {folder} {kind} rw,relatime 0 0\n");
        }
        format!("{0} 1 0:{0} / {folder} rw,relatime - {kind} {source} rw\n", index + 1)
    }
}

/// Returns the text of /proc/cpuinfo.
/// Only the flags are real, because programs choose their instructions by them.
fn describe_processors(count: u32) -> String {
    let real = read_proc("cpuinfo");
    let flags = find_field(&real, "flags\t\t:").unwrap_or_default();
    let describe = |index| {
        format!(
            "processor\t: {index}\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 0\nmodel name\t: Simulated processor\n\
             stepping\t: 0\ncpu MHz\t\t: 1000.000\ncache size\t: 8192 KB\nphysical id\t: 0\nsiblings\t: {count}\n\
             core id\t\t: {index}\ncpu cores\t: {count}\napicid\t\t: {index}\nflags\t\t: {flags}\nbogomips\t: 2000.00\n\
             clflush size\t: 64\ncache_alignment\t: 64\n\n"
        )
    };

    (0..count).map(describe).collect()
}

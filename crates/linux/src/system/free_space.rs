//! Reads how much memory this process may still use, and how much room a file system has.
//! Systems without /proc report no memory.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use super::proc::{find_field, read_proc};

/// The size of a resource and its unused part, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Space {
    pub(super) free: u64,
    pub(super) total: u64,
}

/// Where a version of control groups keeps its figures on memory (cgroups(7)).
struct GroupLayout {
    /// The controllers in the group's line of /proc/self/cgroup.
    controller: &'static str,
    root: &'static str,
    limit_file: &'static str,
    usage_file: &'static str,
    /// The keys of `memory.stat` for cached files, which count as used although the kernel can drop them.
    cache_keys: [&'static str; 2],
}

static LAYOUTS: [GroupLayout; 2] = [
    GroupLayout {
        controller: "",
        root: "/sys/fs/cgroup",
        limit_file: "memory.max",
        usage_file: "memory.current",
        cache_keys: ["active_file ", "inactive_file "],
    },
    GroupLayout {
        controller: "memory",
        root: "/sys/fs/cgroup/memory",
        limit_file: "memory.limit_in_bytes",
        usage_file: "memory.usage_in_bytes",
        cache_keys: ["total_active_file ", "total_inactive_file "],
    },
];

/// A control group with a limit on memory.
struct Group {
    folder: PathBuf,
    layout: &'static GroupLayout,
    limit_bytes: u64,
}

/// The limited groups among that of this process and its ancestors.
/// In a container, only the root may be visible.
static GROUPS: LazyLock<Vec<Group>> = LazyLock::new(|| {
    /// Version 1 shows a number above this for a group without a limit.
    const MAX_LIMIT_BYTES: u64 = 1 << 62;
    let mut groups = Vec::new();
    for line in read_proc("self/cgroup").lines() {
        let [_, controllers, path] = line.splitn(3, ':').collect::<Vec<_>>()[..] else { continue };
        for layout in LAYOUTS.iter().filter(|each| controllers.split(',').any(|name| name == each.controller))
        {
            for ancestor in Path::new(path.trim_start_matches('/')).ancestors() {
                let folder = Path::new(layout.root).join(ancestor);
                let limit =
                    read_number(&folder.join(layout.limit_file)).filter(|bytes| *bytes < MAX_LIMIT_BYTES);
                groups.extend(limit.map(|limit_bytes| Group { folder, layout, limit_bytes }));
            }
        }
    }
    groups
});

fn read_number(path: &Path) -> Option<u64> {
    std::fs::read_to_string(path).ok()?.trim().parse().ok()
}

/// Returns the memory of the machine, with its swap space.
pub(super) fn of_machine() -> Option<Space> {
    let text = read_proc("meminfo");
    let read_bytes = |key| Some(find_field(&text, key)?.strip_suffix(" kB")?.parse::<u64>().ok()? << 10);
    let free = read_bytes("MemAvailable:")? + read_bytes("SwapFree:").unwrap_or(0);
    Some(Space { free, total: read_bytes("MemTotal:")? })
}

/// Returns the memory of each control group that limits this process.
pub(super) fn of_control_groups() -> impl Iterator<Item = Space> {
    GROUPS.iter().filter_map(|Group { folder, layout, limit_bytes }| {
        let stat = std::fs::read_to_string(folder.join("memory.stat")).ok()?;
        let cached: u64 =
            layout.cache_keys.iter().filter_map(|key| find_field(&stat, key)?.parse::<u64>().ok()).sum();
        let used = read_number(&folder.join(layout.usage_file))?.saturating_sub(cached);
        Some(Space { free: limit_bytes.saturating_sub(used), total: *limit_bytes })
    })
}

/// Returns the room in the file system of a folder.
pub(super) fn of_file_system(folder: &Path) -> Option<Space> {
    let system = rustix::fs::statvfs(folder).ok()?;
    let [free, total] =
        [system.f_bavail, system.f_blocks].map(|blocks| blocks.saturating_mul(system.f_frsize));
    // A tmpfs without a limit has no blocks.
    (total > 0).then_some(Space { free, total })
}

/// Returns how many processes the kernel has killed for lack of memory, since it has booted.
pub(super) fn count_memory_kills() -> Option<u64> {
    find_field(&read_proc("vmstat"), "oom_kill ")?.parse().ok()
}

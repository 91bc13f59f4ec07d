//! The ids in /proc (proc(5)): in paths, in the lists of processes and threads, and in the files that
//! describe them.
//!
//! A node sees only its own processes there, as in a pid namespace.
//! /proc/1 stays, because programs find out from it whether they run in a container.

use std::fmt::Write as _;

use crate::MachineOptions;
use crate::machine::ids::{INIT, Ids};
use crate::machine::kernel_files::{KernelFile, Reader};
use crate::machine::resources::{self, Times, UsageFile};

/// Returns `path` with real ids in place of virtual ones, or `None` if it has none.
/// `folder` returns where a relative path begins.
pub(crate) fn to_real_path(path: &str, folder: impl FnOnce() -> Option<String>, ids: &Ids) -> Option<String> {
    let parse_id = |name: &str| name.bytes().all(|byte| byte.is_ascii_digit()).then(|| name.parse().ok())?;
    let mut names: Vec<String> = path.split('/').map(str::to_owned).collect();
    names.iter().find_map(|name| parse_id(name))?;
    let folder = if path.starts_with('/') { String::new() } else { folder()? };
    let mut parents: Vec<String> =
        folder.split('/').filter(|name| !name.is_empty()).map(str::to_owned).collect();
    let mut has_id = false;
    for name in names.iter_mut().filter(|name| !matches!(name.as_str(), "" | ".")) {
        let lists_ids = match &parents[..] {
            [root] => root == "proc",
            [root, _, task] => root == "proc" && task == "task",
            _ => false,
        };

        if let Some(id) = parse_id(name).filter(|id| lists_ids && *id != INIT) {
            *name = ids.to_real(id).to_string();
            has_id = true;
        }

        if name == ".." { _ = parents.pop() } else { parents.push(name.clone()) }
    }
    has_id.then(|| names.join("/"))
}

/// A file or folder of /proc whose content has ids or measurements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProcFile {
    /// /proc itself, or the folder `task` of a process.
    Folder,
    /// `stat` of the thread with this real id.
    Stat(i32),
    Status(i32),
    Children,
    Usage(UsageFile),
    Kernel(KernelFile),
}

impl ProcFile {
    /// Classifies an open file by its real path.
    pub(crate) fn from_path(path: &str) -> Option<ProcFile> {
        let names: Vec<&str> = path.strip_prefix("/proc")?.split('/').collect();
        match names[..] {
            [""] | ["", _, "task"] => Some(ProcFile::Folder),
            ["", id, "stat"] | ["", _, "task", id, "stat"] => id.parse().ok().map(ProcFile::Stat),
            ["", id, "status"] | ["", _, "task", id, "status"] => id.parse().ok().map(ProcFile::Status),
            ["", _, "task", _, "children"] => Some(ProcFile::Children),
            ["", "meminfo"] => Some(ProcFile::Usage(UsageFile::Memory)),
            ["", "loadavg"] => Some(ProcFile::Usage(UsageFile::Load)),
            ["", "uptime"] => Some(ProcFile::Usage(UsageFile::Uptime)),
            ["", "stat"] => Some(ProcFile::Usage(UsageFile::Processors)),
            ["", _, "statm"] | ["", _, "task", _, "statm"] => Some(ProcFile::Usage(UsageFile::ProcessMemory)),
            ["", _, "io"] | ["", _, "task", _, "io"] => Some(ProcFile::Usage(UsageFile::ProcessIo)),
            ["", ref rest @ ..] => KernelFile::from_names(rest).map(ProcFile::Kernel),
            _ => None,
        }
    }

    /// Returns the content as the program sees it.
    /// `state_of` returns the state of a thread, or `None` if it has ended.
    pub(crate) fn read(
        self,
        path: &str,
        ids: &Ids,
        times: Times,
        reader: Reader<'_>,
        state_of: impl Fn(i32) -> Option<ThreadState>,
    ) -> Option<Vec<u8>> {
        let read_text = || Some(String::from_utf8_lossy(&std::fs::read(path).ok()?).into_owned());
        let text = match self {
            ProcFile::Folder => return list_folder(path, ids),
            ProcFile::Stat(thread) => translate_stat(&read_text()?, thread, state_of(thread), ids, times)?,
            ProcFile::Usage(file) => file.format(&read_text()?, times, &reader.process.machine),
            ProcFile::Kernel(file) => file.format(path, reader)?,
            ProcFile::Status(thread) => {
                translate_status(&read_text()?, thread, state_of(thread), ids, &reader.process.machine)
            }
            ProcFile::Children => {
                let real_ids = read_text()?;
                let children = real_ids.split_whitespace().filter_map(|id| id.parse().ok());
                children.map(|id| ids.to_virtual(id).to_string() + " ").collect()
            }
        };
        Some(text.into_bytes())
    }
}

/// The state that a thread would have without a tracer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ThreadState {
    Running,
    Sleeping,
    Stopped,
}

impl ThreadState {
    fn name(self) -> &'static str {
        match self {
            ThreadState::Running => "R (running)",
            ThreadState::Sleeping => "S (sleeping)",
            ThreadState::Stopped => "T (stopped)",
        }
    }
}

/// Translates `pid (name) state ppid pgrp session ...` (proc_pid_stat(5)).
/// The name may contain any character.
fn translate_stat(
    text: &str,
    thread: i32,
    state: Option<ThreadState>,
    ids: &Ids,
    times: Times,
) -> Option<String> {
    let (name, fields) = text.split_once(' ')?.1.rsplit_once(") ")?;
    let [real_state, parent, group, session, rest] = fields.splitn(5, ' ').collect::<Vec<_>>()[..] else {
        return None;
    };

    let fix = |(number, field): (usize, &str)| {
        resources::stat_field(number, times).map_or(field.to_owned(), |value| value.to_string())
    };
    let rest = (7..).zip(rest.split(' ')).map(fix).collect::<Vec<_>>().join(" ");
    Some(format!(
        "{} {name}) {} {} {} {} {rest}",
        ids.to_virtual(thread),
        state.map_or(real_state, |state| &state.name()[..1]),
        ids.to_virtual_parent(ids.process_of(thread).unwrap_or(thread), parent.parse().ok()?),
        ids.to_virtual(group.parse().ok()?),
        ids.to_virtual_session(session.parse().ok()?),
    ))
}

/// Translates the lines of proc_pid_status(5).
fn translate_status(
    text: &str,
    thread: i32,
    state: Option<ThreadState>,
    ids: &Ids,
    machine: &MachineOptions,
) -> String {
    let mut status = String::new();
    for (key, value) in text.lines().filter_map(|line| line.split_once(":\t")) {
        let id = value.split('\t').next().and_then(|id| id.parse().ok()).unwrap_or(0);
        let value = match key {
            "State" => state.map_or(value, |state| state.name()).to_owned(),
            "Pid" | "Tgid" | "Ngid" | "NSpid" | "NStgid" | "NSpgid" => ids.to_virtual(id).to_string(),
            "PPid" => ids.to_virtual_parent(ids.process_of(thread).unwrap_or(thread), id).to_string(),
            "NSsid" => ids.to_virtual_session(id).to_string(),
            // Programs use it to tell runs apart that are made side by side.
            // Its width is fixed, so that it changes no other program's run.
            "TracerPid" => format!("{value:>7}"),
            _ => resources::status_field(key, machine).unwrap_or_else(|| value.to_owned()),
        };

        _ = writeln!(status, "{key}:\t{value}");
    }
    status
}

/// Offset of `d_reclen` in `struct linux_dirent64`, after the inode and the position of the next entry.
const ENTRY_LENGTH_OFFSET: usize = 16;

/// Returns the entries of a folder in the format of getdents64(2): other names first, then the node's ids in
/// ascending order.
fn list_folder(path: &str, ids: &Ids) -> Option<Vec<u8>> {
    const DT_UNKNOWN: u8 = 0;
    const DT_DIR: u8 = 4;
    let mut entries = vec![(".".to_owned(), DT_DIR), ("..".to_owned(), DT_DIR)];
    let mut virtual_ids = Vec::new();
    for entry in std::fs::read_dir(path).ok()?.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        match name.parse() {
            Ok(id) => virtual_ids.extend(ids.exists(id).then(|| ids.to_virtual(id))),
            Err(_) => entries.push((name, DT_UNKNOWN)),
        }
    }

    virtual_ids.sort_unstable();
    entries.extend(virtual_ids.iter().map(|id| (id.to_string(), DT_DIR)));
    let mut bytes = Vec::new();
    for (inode, (name, kind)) in (1_u64..).zip(entries) {
        // The length and the type take three bytes, and a zero ends the name.
        let length = (ENTRY_LENGTH_OFFSET + 3 + name.len() + 1).next_multiple_of(8);
        let end = bytes.len() + length;
        bytes.extend([inode, end as u64].map(u64::to_le_bytes).as_flattened());
        bytes.extend((length as u16).to_le_bytes());
        bytes.push(kind);
        bytes.extend(name.as_bytes());
        bytes.resize(end, 0);
    }
    Some(bytes)
}

/// Returns the number of bytes in the first entries of a folder that fit into `capacity` bytes.
pub(crate) fn count_whole_entries(entries: &[u8], capacity: usize) -> usize {
    let mut total = 0;
    while let Some(length) = entries.get(total + ENTRY_LENGTH_OFFSET..).and_then(<[u8]>::first_chunk) {
        let end = total + usize::from(u16::from_le_bytes(*length));
        if end == total || end > capacity.min(entries.len()) {
            break;
        }
        total = end;
    }
    total
}

#[cfg(test)]
mod tests {
    use rumormill_node::base::id::NodeId;

    use super::*;
    use crate::Incarnation;

    #[test]
    fn only_ids_of_processes_and_threads_are_translated_in_paths() {
        let ids = Ids::new(Incarnation::first(NodeId(0)), 77);
        let translate = |path, folder: &str| to_real_path(path, || Some(folder.to_owned()), &ids);
        assert_eq!(translate("/proc/8388608/task/8388608/fd/3", "").unwrap(), "/proc/77/task/77/fd/3");
        assert_eq!(translate("//proc/./self/task/8388608/", "").unwrap(), "//proc/./self/task/77/");
        assert_eq!(translate("8388608/stat", "/proc").unwrap(), "77/stat");
        assert_eq!(translate("/proc/77/stat", "").unwrap(), "/proc/4999998/stat");
        for path in ["/proc/1/cgroup", "/proc/self/fd/8388608", "/data/8388608", "proc/8388608"] {
            assert_eq!(translate(path, "/data"), None, "{path}");
        }
    }
}

//! Calls whose path leads to the configuration of the machine.
//! A node reads [its own](StandIns), and cannot change the real one.

use std::os::unix::ffi::OsStringExt as _;
use std::path::{Component, Path, PathBuf};

use nix::libc;

use super::disks::{CONTROL_GROUPS, StandIns};
use super::proc_calls::read_path;
use crate::Gap;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, fail};
use crate::table::{CallPath, PathCall};

/// Handles the call of a node without a disk if its path leads to a stand-in.
/// Such a node has no resolver, so links are not followed.
pub(super) fn redirect_by_name(
    caller: &mut Caller<'_>,
    stand_ins: &mut StandIns,
    usage: PathCall,
    argument: CallPath,
) -> Option<Action> {
    let text = read_path(caller, argument).filter(|text| StandIns::may_be_named_in(text))?;
    let mut path = PathBuf::new();
    if !text.starts_with('/') {
        path.push(caller.process().folder_name(argument.folder)?);
    }

    for name in Path::new(&text).components() {
        match name {
            Component::ParentDir => _ = path.pop(),
            Component::CurDir => {}
            name => path.push(name),
        }
    }

    for top in path.ancestors() {
        match stand_ins.find(top) {
            Ok(None) => {}
            Ok(Some(mut real)) => {
                real.extend(path.strip_prefix(top).ok()?);
                return Some(use_stand_in(caller, usage, argument, &path, real.into_os_string().into_vec()));
            }
            Err(_) => caller
                .notes()
                .add_gap(Gap::Named("its own files in /etc and /sys (no temporary folder is writable)")),
        }
    }
    None
}

/// Carries out a call on the stand-in for `path`, which is at `real`.
pub(super) fn use_stand_in(
    caller: &mut Caller<'_>,
    usage: PathCall,
    argument: CallPath,
    path: &Path,
    real: Vec<u8>,
) -> Action {
    const PAGE_BYTES: u64 = 4_096;
    match usage {
        PathCall::Create(_) if super::disk_calls::to_path(&real).exists() => fail(libc::EEXIST),
        _ if usage.is_change() => refuse_change(caller),
        PathCall::Execute | PathCall::ChangeRoot => fail(libc::EACCES),
        // Programs tell the version of control groups by the type of the file system.
        PathCall::Space(address) => {
            let mut words = [0; 15];
            words[0] =
                if path.starts_with(CONTROL_GROUPS) { libc::CGROUP2_SUPER_MAGIC } else { libc::SYSFS_MAGIC }
                    as u64;
            words[1] = PAGE_BYTES;
            caller.answer_words(address, &words)
        }
        _ => caller.execute_with(caller.call, &[(argument.index, real)]).err().unwrap_or(Action::Continue),
    }
}

/// Keeps a call from changing a setting of the real kernel. `path` has no links.
/// Returns `None` for all other calls.
///
/// Start scripts tune the kernel, and may stop if that fails.
/// So root's write to a file that exists succeeds, without an effect.
pub(super) fn guard_setting(
    caller: &mut Caller<'_>,
    usage: PathCall,
    argument: CallPath,
    path: &Path,
) -> Option<Action> {
    if !usage.is_change() || !is_kernel_setting(path) {
        return None;
    }
    Some(match usage {
        PathCall::Open { .. } if !caller.is_root() => fail(libc::EACCES),
        PathCall::Open { .. } if path.is_file() => {
            caller.notes().add_gap(Gap::Named("writes to the kernel's settings in /proc and /sys"));
            caller
                .execute_with(caller.call, &[(argument.index, "/dev/null".into())])
                .err()
                .unwrap_or(Action::Continue)
        }
        PathCall::Create(_) if path.exists() => fail(libc::EEXIST),
        _ => refuse_change(caller),
    })
}

fn refuse_change(caller: &mut Caller<'_>) -> Action {
    caller.notes().add_gap(Gap::Refused("a change of the machine's settings in /etc, /proc or /sys"));
    fail(libc::EROFS)
}

/// Returns whether a path lies in /sys, or in /proc outside the folders of processes.
fn is_kernel_setting(path: &Path) -> bool {
    match path.strip_prefix("/proc") {
        Ok(rest) => !rest.as_os_str().as_encoded_bytes().first().is_some_and(u8::is_ascii_digit),
        Err(_) => path.starts_with("/sys"),
    }
}

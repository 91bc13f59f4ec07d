//! The system calls that may concern a node's simulated disk. They are trapped only with `--disk`.

use std::ops::Range;

use nix::libc;

use super::{Condition, Syscall};

/// What a call does with its paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PathUse {
    /// The index of the flags. `None` for creat(2).
    Open(Option<usize>),
    Create,
    Link,
    Remove,
    Rename,
    Truncate,
    Stat,
    Statfs,
    ReadLink,
    SetTimes,
    SetAttributes,
    Execute,
    /// Any other use, which changes no file.
    Look,
}

/// Whether a call follows a symbolic link at the end of its first path. A second path is never followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Follows {
    Yes,
    No,
    /// As the `AT_*` flags in the argument with this index say.
    ByFlags(usize),
    /// Likewise, but only with AT_SYMLINK_FOLLOW.
    IfAsked(usize),
}

/// The indices of a call's arguments for one path: the descriptor of the folder in which it begins, and the text.
type PathIndices = (Option<usize>, usize);

const PLAIN: &[PathIndices] = &[(None, 0)];
const AT: &[PathIndices] = &[(Some(0), 1)];
const TWO_PLAIN: &[PathIndices] = &[(None, 0), (None, 1)];
const TWO_AT: &[PathIndices] = &[(Some(0), 1), (Some(2), 3)];

#[rustfmt::skip]
const PATH_CALLS: &[(i64, PathUse, &[PathIndices], Follows)] = {
    use Follows::{ByFlags, IfAsked, No, Yes};
    use PathUse::*;
    use libc::*;
    &[
        (SYS_openat, Open(Some(2)), AT, Yes), (SYS_open, Open(Some(1)), PLAIN, Yes), (SYS_creat, Open(None), PLAIN, Yes),
        (SYS_newfstatat, Stat, AT, ByFlags(3)), (SYS_statx, Stat, AT, ByFlags(2)), (SYS_stat, Stat, PLAIN, Yes),
        (SYS_lstat, Stat, PLAIN, No), (SYS_statfs, Statfs, PLAIN, Yes),
        (SYS_readlink, ReadLink, PLAIN, No), (SYS_readlinkat, ReadLink, AT, No),
        (SYS_mkdir, Create, PLAIN, No), (SYS_mkdirat, Create, AT, No), (SYS_mknod, Create, PLAIN, No),
        (SYS_mknodat, Create, AT, No), (SYS_symlink, Create, &[(None, 1)], No), (SYS_symlinkat, Create, &[(Some(1), 2)], No),
        (SYS_rmdir, Remove, PLAIN, No), (SYS_unlink, Remove, PLAIN, No), (SYS_unlinkat, Remove, AT, No),
        (SYS_rename, Rename, TWO_PLAIN, No), (SYS_renameat, Rename, TWO_AT, No), (SYS_renameat2, Rename, TWO_AT, No),
        (SYS_link, Link, TWO_PLAIN, No), (SYS_linkat, Link, TWO_AT, IfAsked(4)), (SYS_truncate, Truncate, PLAIN, Yes),
        (SYS_utime, SetTimes, PLAIN, Yes), (SYS_utimes, SetTimes, PLAIN, Yes), (SYS_futimesat, SetTimes, AT, Yes),
        (SYS_utimensat, SetTimes, AT, ByFlags(3)),
        (SYS_chmod, SetAttributes, PLAIN, Yes), (SYS_fchmodat, SetAttributes, AT, Yes),
        (SYS_fchmodat2, SetAttributes, AT, ByFlags(3)), (SYS_chown, SetAttributes, PLAIN, Yes),
        (SYS_lchown, SetAttributes, PLAIN, No), (SYS_fchownat, SetAttributes, AT, ByFlags(4)),
        (SYS_setxattr, SetAttributes, PLAIN, Yes), (SYS_lsetxattr, SetAttributes, PLAIN, No),
        (SYS_removexattr, SetAttributes, PLAIN, Yes), (SYS_lremovexattr, SetAttributes, PLAIN, No),
        (SYS_execve, Execute, PLAIN, Yes), (SYS_execveat, Execute, AT, ByFlags(4)),
        (SYS_access, Look, PLAIN, Yes), (SYS_faccessat, Look, AT, Yes), (SYS_faccessat2, Look, AT, ByFlags(3)),
        (SYS_chdir, Look, PLAIN, Yes), (SYS_getxattr, Look, PLAIN, Yes), (SYS_lgetxattr, Look, PLAIN, No),
        (SYS_listxattr, Look, PLAIN, Yes), (SYS_llistxattr, Look, PLAIN, No), (SYS_inotify_add_watch, Look, &[(None, 1)], Yes),
        (SYS_name_to_handle_at, Look, AT, IfAsked(4)),
    ]
};

/// Calls that would reach files unseen. They fail with ENOSYS, as on an old kernel.
#[rustfmt::skip]
const HIDDEN_CALLS: &[i64] = &[
    libc::SYS_io_setup, libc::SYS_io_uring_setup, libc::SYS_openat2, libc::SYS_uselib, libc::SYS_fanotify_init,
];

/// So do the numbers from setxattrat(2) on, which include calls that Linux does not have yet.
const NEWEST_CALLS: Range<i64> = 463..512;

/// Calls that change what paths mean, or that change files without a path. They fail with EPERM, as in a container.
#[rustfmt::skip]
const PRIVILEGED_CALLS: &[i64] = &[
    libc::SYS_chroot, libc::SYS_pivot_root, libc::SYS_setns, libc::SYS_mount, libc::SYS_umount2, libc::SYS_open_tree,
    libc::SYS_move_mount, libc::SYS_fsopen, libc::SYS_fspick, libc::SYS_mount_setattr, libc::SYS_open_by_handle_at,
    libc::SYS_swapon, libc::SYS_swapoff, libc::SYS_acct, libc::SYS_quotactl, libc::SYS_quotactl_fd,
];

/// Calls that change or lock the file in their first argument, even if it is open only for reading.
const ATTRIBUTE_CALLS: &[i64] =
    &[libc::SYS_fchmod, libc::SYS_fchown, libc::SYS_fsetxattr, libc::SYS_fremovexattr, libc::SYS_flock];

/// The bits of a request of ioctl(2) that name its group.
const REQUEST_GROUP: i32 = 0xff00;

/// The groups of file systems: flags and extents, versions, XFS and freezing, btrfs and shared blocks, and f2fs. Their requests need no
/// writable descriptor, and their results depend on the real file system.
const FILE_SYSTEM_GROUPS: [i32; 5] = [0x6600, 0x7600, 0x5800, 0x9400, 0xf500];

/// Calls without a path that are trapped whatever their arguments are.
#[rustfmt::skip]
const OTHER_CALLS: &[i64] = &[
    libc::SYS_write, libc::SYS_writev, libc::SYS_pwrite64, libc::SYS_pwritev, libc::SYS_pwritev2,
    libc::SYS_sendfile, libc::SYS_splice, libc::SYS_copy_file_range, libc::SYS_ftruncate, libc::SYS_fallocate,
    libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_syncfs, libc::SYS_sync, libc::SYS_sync_file_range, libc::SYS_msync,
    libc::SYS_getcwd, libc::SYS_setuid, libc::SYS_setreuid, libc::SYS_setresuid,
    libc::SYS_bind, libc::SYS_connect, libc::SYS_sendmmsg, libc::SYS_getsockname, libc::SYS_getpeername,
];

/// Returns the calls at which a process with a disk stops, in addition to those at which every process stops.
pub(crate) fn list_file_traps() -> Vec<(i64, Condition)> {
    let listed = [HIDDEN_CALLS, PRIVILEGED_CALLS, ATTRIBUTE_CALLS, OTHER_CALLS].concat();
    let numbers = PATH_CALLS.iter().map(|(number, ..)| *number).chain(listed).chain(NEWEST_CALLS);
    let mut traps: Vec<_> = numbers.map(|number| (number, Condition::Always)).collect();
    traps.extend(
        FILE_SYSTEM_GROUPS.map(|group| (libc::SYS_ioctl, Condition::HasBits(1, REQUEST_GROUP, group))),
    );
    traps.push((
        libc::SYS_mmap,
        Condition::HasBits(3, libc::MAP_SHARED | libc::MAP_ANONYMOUS, libc::MAP_SHARED),
    ));
    traps.push((libc::SYS_fcntl, Condition::Equals(1, libc::F_SETFL)));
    traps.push((libc::SYS_mprotect, Condition::HasBits(2, libc::PROT_WRITE, libc::PROT_WRITE)));
    traps
}

/// A path among the arguments of a call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallPath {
    pub(crate) index: usize,
    /// The descriptor of the folder in which a relative path begins, or AT_FDCWD.
    pub(crate) folder: i32,
    pub(crate) follows_link: bool,
    /// Replaces `follows_link` for a path that ends with a slash.
    pub(crate) follows_link_before_slash: bool,
    /// Whether an empty path stands for the descriptor itself.
    pub(crate) may_be_empty: bool,
}

impl CallPath {
    /// Returns the argument for a path that the tracer resolves from this descriptor, without following a link at its end.
    pub(crate) fn of_descriptor(folder: i32) -> CallPath {
        CallPath {
            index: 0,
            folder,
            follows_link: false,
            follows_link_before_slash: false,
            may_be_empty: true,
        }
    }
}

impl Syscall {
    /// Decodes a call with paths. Returns `None` for any other call.
    pub(crate) fn to_path_call(self) -> Option<(PathUse, Vec<CallPath>)> {
        let &(_, usage, indices, follows) = PATH_CALLS.iter().find(|(number, ..)| *number == self.number)?;
        let flags = match follows {
            Follows::ByFlags(index) | Follows::IfAsked(index) => self.arguments[index] as i32,
            Follows::Yes | Follows::No => 0,
        };
        let (open_flags, exclusive) = (self.open_flags(usage), libc::O_CREAT | libc::O_EXCL);
        let follows_link = match follows {
            Follows::Yes => open_flags & libc::O_NOFOLLOW == 0 && open_flags & exclusive != exclusive,
            Follows::No => false,
            Follows::ByFlags(_) => flags & libc::AT_SYMLINK_NOFOLLOW == 0,
            Follows::IfAsked(_) => flags & libc::AT_SYMLINK_FOLLOW != 0,
        };
        let changes_name = matches!(usage, PathUse::Create | PathUse::Remove | PathUse::Rename)
            || open_flags & libc::O_CREAT != 0;
        let to_path = |(position, &(folder, index)): (usize, &PathIndices)| CallPath {
            index,
            folder: folder.map_or(libc::AT_FDCWD, |folder| self.arguments[folder] as i32),
            follows_link: follows_link && position == 0,
            follows_link_before_slash: !changes_name && position == 0,
            may_be_empty: position == 0
                && (flags & libc::AT_EMPTY_PATH != 0
                    || (usage == PathUse::SetTimes && self.arguments[index] == 0)),
        };
        Some((usage, indices.iter().enumerate().map(to_path).collect()))
    }

    /// Returns the error of a call that a process with a disk may not make.
    pub(crate) fn find_refusal(&self) -> Option<i32> {
        if HIDDEN_CALLS.contains(&self.number) || NEWEST_CALLS.contains(&self.number) {
            return Some(libc::ENOSYS);
        }
        PRIVILEGED_CALLS.contains(&self.number).then_some(libc::EPERM)
    }

    pub(crate) fn changes_attributes(&self) -> bool {
        ATTRIBUTE_CALLS.contains(&self.number)
    }

    pub(crate) fn is_file_system_request(&self) -> bool {
        self.number == libc::SYS_ioctl
            && FILE_SYSTEM_GROUPS.contains(&(self.arguments[1] as i32 & REQUEST_GROUP))
    }

    /// Returns the flags of a call that opens a file, and 0 for any other use of a path.
    pub(crate) fn open_flags(&self, usage: PathUse) -> i32 {
        match usage {
            // O_PATH makes Linux ignore most flags.
            PathUse::Open(Some(index)) if self.arguments[index] as i32 & libc::O_PATH != 0 => {
                self.arguments[index] as i32 & (libc::O_PATH | libc::O_NOFOLLOW)
            }
            PathUse::Open(Some(index)) => self.arguments[index] as i32,
            PathUse::Open(None) => libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC,
            _ => 0,
        }
    }
}

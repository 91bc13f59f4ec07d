//! Decides where a node's path leads: to its disk, or to the machine. No other code makes that decision.
//!
//! The walk takes one name at a time, as Linux does (path_resolution(7)). Private are the mount point, and so the working directory; /var
//! and /run; and the names in /tmp and /dev/shm that the machine does not have. A path that has touched any of these stays private:
//! where a link or `..` leads back to the machine, the walk continues in the [lower layer](super::lower_layer). Only /proc and /sys have
//! no private form.

use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::libc::{EIO, ELOOP, ENOENT, ENOTDIR};

use super::disk::{Disk, Inode};
use super::paths::{HOST, MOUNT_POINT, SHARED_MEMORY, SHARED_MEMORY_PATH, TEMPORARY};
use crate::machine::ids::Ids;
use crate::machine::proc_files::to_real_path;

/// Maximum number of symbolic links in one path, as in Linux.
const MAX_LINKS: u32 = 40;

/// The folders of the machine in which some names are private and others are not.
const JUNCTIONS: [&str; 4] = ["/", "/tmp", "/dev", SHARED_MEMORY_PATH];

/// The number of the error that a program gets.
pub(crate) type Errno = i32;

pub(crate) fn to_errno(error: io::Error) -> Errno {
    error.raw_os_error().unwrap_or(EIO)
}

/// A path as a thread has given it.
#[derive(Clone, Copy)]
pub(crate) struct Lookup<'a> {
    /// The real ids of the thread and its process.
    pub(crate) thread: i32,
    pub(crate) pid: i32,
    pub(crate) ids: &'a Ids,
    /// The link of /proc for the descriptor or the working directory at which a relative path begins.
    pub(crate) start: &'a Path,
    pub(crate) text: &'a [u8],
    /// Whether a symbolic link at the end of the path is followed.
    pub(crate) follows_link: bool,
    /// The same, if a slash comes after the link.
    pub(crate) follows_link_before_slash: bool,
}

/// Where a name stands in a path, after links have been replaced by their targets.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Inner,
    Last,
    BeforeLastSlash,
}

/// Where a path leads. All but its last name exist.
#[derive(Debug, Default)]
pub(crate) struct Resolved {
    /// It has no `..`, and no links in its folders.
    pub(crate) real: PathBuf,
    /// If the path ends at an open file, the link of /proc for that. The file may have lost the name `real`.
    pub(crate) descriptor: Option<PathBuf>,
    pub(crate) is_on_disk: bool,
    /// Whether the kernel would get elsewhere with the program's path.
    pub(crate) is_redirected: bool,
    /// Whether the path, or the target of its last link, ends with a slash.
    pub(crate) has_slash: bool,
    pub(crate) found: Found,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Found {
    #[default]
    Folder,
    /// A private file that has no copy yet. It must get one before any change.
    Stub(Inode),
    /// A symbolic link that is not followed.
    Link,
    Other,
    Nothing,
}

impl Found {
    fn of(real: Option<&Metadata>) -> Found {
        match real {
            Some(real) if real.is_dir() => Found::Folder,
            Some(real) if real.is_symlink() => Found::Link,
            Some(_) => Found::Other,
            None => Found::Nothing,
        }
    }
}

impl Disk {
    /// Resolves a path. An empty one leads to the file at which it begins.
    ///
    /// # Errors
    /// The error with which Linux would refuse the path.
    pub(crate) fn resolve(&mut self, lookup: Lookup<'_>) -> Result<Resolved, Errno> {
        let mut walk = Walk {
            host: self.root().join(HOST),
            disk: self,
            lookup,
            place: Resolved::default(),
            is_private: false,
            has_left_machine: false,
            link_count: 0,
        };
        if !lookup.text.starts_with(b"/") {
            walk.jump(lookup.start.to_owned())?;
        }
        walk.walk(lookup.text, Position::Last)?;
        let Resolved { real, is_on_disk, found, has_slash, .. } = &walk.place;
        if walk.is_private && !is_on_disk && *found == Found::Folder && !is_of_kernel(real) {
            let (folder, has_slash) = (real.clone(), *has_slash);
            walk.walk_in_lower_layer(&folder, Position::Last)?;
            walk.place.has_slash = has_slash;
        }
        Ok(walk.place)
    }
}

struct Walk<'a> {
    disk: &'a mut Disk,
    /// The real folder that stands for the machine's root.
    host: PathBuf,
    lookup: Lookup<'a>,
    /// Where the names so far have led.
    place: Resolved,
    /// Whether the walk has been on the disk.
    is_private: bool,
    /// Whether the walk has entered the lower layer by a path of the machine, which the program may use again.
    has_left_machine: bool,
    link_count: u32,
}

impl Walk<'_> {
    fn walk(&mut self, text: &[u8], position: Position) -> Result<(), Errno> {
        let mut rest = text;
        if text.starts_with(b"/") {
            // A program may have learnt a real path, for example from /proc/self/maps.
            let root = self.disk.root();
            let on_disk = text.strip_prefix(root.as_os_str().as_bytes());
            let on_disk = on_disk.filter(|rest| rest.starts_with(b"/"));
            self.move_to(on_disk.map_or(Path::new("/"), |_| root).to_owned());
            rest = on_disk.unwrap_or(text);
        }
        let mut names = rest.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).peekable();
        let has_last_slash = position == Position::Last && text.ends_with(b"/");
        let last = if has_last_slash { Position::BeforeLastSlash } else { position };
        while let Some(name) = names.next() {
            self.step(OsStr::from_bytes(name), if names.peek().is_some() { Position::Inner } else { last })?;
        }
        self.place.has_slash |= text.ends_with(b"/");
        Ok(())
    }

    /// Returns whether a symbolic link at this position is followed.
    fn is_followed(&self, position: Position) -> bool {
        match position {
            Position::Inner => true,
            Position::Last => self.lookup.follows_link,
            Position::BeforeLastSlash => self.lookup.follows_link_before_slash,
        }
    }

    fn move_to(&mut self, folder: PathBuf) {
        let (is_on_disk, is_redirected) = (folder.starts_with(self.disk.root()), self.place.is_redirected);
        self.is_private |= is_on_disk;
        self.place = Resolved { real: folder, is_on_disk, is_redirected, ..Resolved::default() };
    }

    fn redirect(&mut self, folder: PathBuf) {
        self.move_to(folder);
        self.place.is_redirected = true;
    }

    fn step(&mut self, name: &OsStr, position: Position) -> Result<(), Errno> {
        match self.place.found {
            Found::Folder => self.place.has_slash = false,
            Found::Nothing => return Err(ENOENT),
            Found::Stub(_) | Found::Link | Found::Other => return Err(ENOTDIR),
        }
        if name == "." {
            return Ok(());
        }
        self.place.descriptor = None;
        match name.as_bytes() {
            b".." if self.place.real == self.host => self.place.is_redirected = true,
            b".." if self.place.real == self.disk.root() => self.redirect(PathBuf::from("/")),
            b".." => _ = self.place.real.pop(),
            _ if self.place.is_on_disk => return self.step_on_disk(name, position),
            _ => return self.step_on_machine(name, position),
        }
        Ok(())
    }

    fn step_on_disk(&mut self, name: &OsStr, position: Position) -> Result<(), Errno> {
        if (name == "proc" || name == "sys" || name == &MOUNT_POINT[1..]) && self.place.real == self.host {
            self.redirect(PathBuf::from("/"));
            return self.step_on_machine(name, position);
        }
        let path = self.place.real.join(name);
        let mut real = look_up(&path)?;
        if real.is_none() {
            self.disk.reveal(&self.place.real, name).map_err(|error| self.disk.break_down(error))?;
            real = look_up(&path)?;
        }
        self.place.found = Found::of(real.as_ref());
        if let Some(link) = real.filter(Metadata::is_symlink) {
            let inode = self.disk.inode(link.ino());
            if self.disk.original_of(inode).is_some() {
                self.place.found = Found::Stub(inode);
            } else if self.is_followed(position) && self.disk.lower.is_made_by_node(inode) {
                return self.follow(&path, position);
            } else if self.is_followed(position) {
                return self.follow_and_claim(&path, position);
            }
        }
        self.place.real = path;
        Ok(())
    }

    /// Follows a link that the node has found on its disk, and makes the machine's path of its target private, too. Programs resolve
    /// links themselves, as realpath(3) does, and then use that path.
    fn follow_and_claim(&mut self, link: &Path, position: Position) -> Result<(), Errno> {
        let result = self.follow(link, position);
        if matches!(result, Ok(()) | Err(ENOENT)) {
            match self.place.real.strip_prefix(&self.host) {
                Ok(rest) if self.has_left_machine => self.disk.lower.claim(Path::new("/").join(rest)),
                Err(_) if is_junction(&self.place.real) => self.disk.lower.claim(self.place.real.clone()),
                Ok(_) | Err(_) => {}
            }
        }
        result
    }

    fn follow(&mut self, link: &Path, position: Position) -> Result<(), Errno> {
        self.link_count += 1;
        if self.link_count > MAX_LINKS {
            return Err(ELOOP);
        }
        let target = fs::read_link(link).map_err(to_errno)?;
        self.place.found = Found::Folder;
        self.walk(target.as_os_str().as_bytes(), position)
    }

    fn step_on_machine(&mut self, name: &OsStr, position: Position) -> Result<(), Errno> {
        if self.place.real.starts_with("/proc") {
            return self.step_in_proc(name, position);
        }
        let path = self.place.real.join(name);
        if let Some(folder) = self.find_folder_for_new_name(name) {
            self.redirect(folder);
            return self.step_on_disk(name, position);
        }
        let is_private = self.is_private
            || path.as_os_str() == "/var"
            || path.as_os_str() == "/run"
            || self.disk.lower.is_claimed(&path);
        if path.as_os_str() == MOUNT_POINT || path == self.disk.root() {
            self.redirect(self.disk.root().to_owned());
        } else if is_junction(&path) {
            self.place.real = path;
        } else if is_private && !is_of_kernel(&path) {
            return self.walk_in_lower_layer(&path, position);
        } else {
            self.place.found = Found::of(look_up(&path)?.as_ref());
            if self.place.found == Found::Link && self.is_followed(position) {
                return self.follow(&path, position);
            }
            self.place.real = path;
        }
        Ok(())
    }

    /// If the walk is in /tmp or /dev/shm, and this name is not the machine's, returns the folder of the disk that has it.
    fn find_folder_for_new_name(&self, name: &OsStr) -> Option<PathBuf> {
        let private = match self.place.real.to_str()? {
            "/tmp" => self.disk.root().join(TEMPORARY),
            SHARED_MEMORY_PATH => self.disk.root().join(SHARED_MEMORY),
            _ => return None,
        };
        let exists_in = |folder: &Path| fs::symlink_metadata(folder.join(name)).is_ok();
        (exists_in(&private) || !exists_in(&self.place.real)).then_some(private)
    }

    /// Continues at the private form of an absolute path of the machine.
    fn walk_in_lower_layer(&mut self, path: &Path, position: Position) -> Result<(), Errno> {
        self.redirect(self.host.clone());
        self.has_left_machine = true;
        self.walk(&path.as_os_str().as_bytes()[1..], position)
    }

    fn step_in_proc(&mut self, name: &OsStr, position: Position) -> Result<(), Errno> {
        let (Lookup { thread, pid, ids, .. }, folder) = (self.lookup, &self.place.real);
        let is_top = folder.as_os_str() == "/proc";
        let real_name = match name.to_str() {
            Some("self") if is_top && self.is_followed(position) => Some(pid.to_string()),
            Some("thread-self") if is_top && self.is_followed(position) => {
                Some(format!("{pid}/task/{thread}"))
            }
            name => name.and_then(|name| to_real_path(name, || folder.to_str().map(str::to_owned), ids)),
        };
        let path = folder.join(real_name.as_ref().map_or(name, OsStr::new));
        let is_of_process = folder.iter().nth(2).is_some_and(|id| id.as_bytes()[0].is_ascii_digit());
        self.place.found = Found::of(look_up(&path)?.as_ref());
        if self.place.found != Found::Link || !self.is_followed(position) {
            self.place.real = path;
        } else if is_of_process {
            self.jump(path)?;
            // The program's path may have a virtual id.
            self.place.is_redirected |= self.place.is_on_disk;
        } else {
            self.follow(&path, position)?;
        }
        Ok(())
    }

    /// Follows a link of a process in /proc, which leads to an open file whatever its text says.
    fn jump(&mut self, link: PathBuf) -> Result<(), Errno> {
        let name = fs::read_link(&link).map_err(to_errno)?;
        // A working directory is a folder, and only files are lent. So most relative paths need no stat(2) here.
        if link.ends_with("cwd") {
            self.move_to(name);
            self.place.descriptor = Some(link);
            return Ok(());
        }
        let real = fs::metadata(&link).map_err(to_errno)?;
        let lent = self.disk.find_lent(&link, &real);
        if let Some(copy) = lent.and_then(|inode| self.disk.find_held_copy(inode)) {
            self.redirect(copy);
            self.place.found = Found::Other;
            return Ok(());
        }
        self.move_to(name);
        self.place.descriptor = Some(link);
        self.place.found = lent.map_or(if real.is_dir() { Found::Folder } else { Found::Other }, Found::Stub);
        Ok(())
    }
}

/// Returns the attributes of a file or link, or `None` if there is none.
fn look_up(path: &Path) -> Result<Option<Metadata>, Errno> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some).map_err(to_errno),
    }
}

fn is_junction(path: &Path) -> bool {
    JUNCTIONS.iter().any(|junction| path.as_os_str() == *junction)
}

/// Returns whether a real path lies in /proc or /sys.
pub(crate) fn is_of_kernel(path: &Path) -> bool {
    path.starts_with("/proc") || path.starts_with("/sys")
}

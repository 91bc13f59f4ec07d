//! Decides where a node's path leads: to its disk, or to the machine. No other code makes that decision.
//!
//! The walk takes one name at a time, as Linux does (path_resolution(7)). Usually private are the mount
//! point, and so the working directory; /var and /run; and the names in /tmp and /dev/shm that the machine
//! does not have. A path that has touched any of these stays private: where a link or `..` leads back to the
//! machine, the walk continues in the [lower layer](super::lower_layer). With [`PrivatePaths::AllExcept`],
//! all names are in the lower layer but the listed ones and terminals. /proc and /sys have no private form.

use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::libc::{EIO, ELOOP, ENOENT, ENOTDIR};
use rumormill_node::node::volume::Inode;

use super::disk::Disk;
use super::paths::{HOST, MOUNT_POINT, SHARED_MEMORY, SHARED_MEMORY_PATH, TEMPORARY};
use super::project_path::find_distance;
use crate::PrivatePaths;
use crate::machine::ids::Ids;
use crate::machine::proc_files::to_real_path;

/// Maximum number of symbolic links in one path, as in Linux.
const MAX_LINKS: u32 = 40;

/// The folders of the machine in which some names are private and others are not.
const JUNCTIONS: [&str; 4] = ["/", "/tmp", "/dev", SHARED_MEMORY_PATH];

/// The folder in which the kernel makes a device for each new terminal.
const TERMINALS: &str = "/dev/pts";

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
    /// The real folder at which an absolute path begins, if chroot(2) has set one.
    pub(crate) root: Option<&'a Path>,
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
    /// Whether the program's path leads the kernel to the file of the machine that `real` is, or stands for.
    /// Reading that file needs no redirection then, which saves a stop and keeps the name of an executed
    /// program.
    pub(crate) reaches_original: bool,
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
            has_diverged: !self.is_all_private(),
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
        if !is_on_disk && *found == Found::Folder && walk.has_private_form(real) {
            let folder = real.clone();
            let has_slash = *has_slash;
            walk.walk_in_lower_layer(&folder, Position::Last)?;
            walk.place.has_slash = has_slash;
        }

        walk.place.reaches_original = !walk.has_diverged;
        walk.place.is_redirected &= walk.has_diverged || walk.place.is_on_disk;
        Ok(walk.place)
    }

    /// Returns whether paths are private unless they are listed.
    pub(crate) fn is_all_private(&self) -> bool {
        self.private_paths != PrivatePaths::Usual
    }

    /// Returns whether a path of the machine is an exception to the rule that all are private.
    pub(crate) fn is_exempt(&self, path: &Path) -> bool {
        match &self.private_paths {
            PrivatePaths::Usual => false,
            PrivatePaths::AllExcept(listed) => {
                path.starts_with(TERMINALS) || listed.iter().any(|real| path.starts_with(real))
            }
        }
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
    /// Whether the walk has entered the lower layer by a path of the machine, which the program may use
    /// again.
    has_left_machine: bool,
    /// Whether the walk may have met anything but the machine's names in their places.
    has_diverged: bool,
    link_count: u32,
}

impl Walk<'_> {
    fn walk(&mut self, text: &[u8], position: Position) -> Result<(), Errno> {
        let mut rest = text;
        if let Some(root) = self.lookup.root
            && text.starts_with(b"/")
        {
            self.divert(root.to_owned());
        } else if text.starts_with(b"/") {
            // A program may have learnt a real path, for example from /proc/self/maps.
            let root = self.disk.root();
            let on_disk = text.strip_prefix(root.as_os_str().as_bytes());
            let on_disk = on_disk.filter(|rest| rest.starts_with(b"/"));
            self.move_to(on_disk.map_or(Path::new("/"), |_| root).to_owned());
            self.has_diverged |= on_disk.is_some();
            rest = on_disk.unwrap_or(text);
        }

        let mut names = rest.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).peekable();
        let has_last_slash = position == Position::Last && text.ends_with(b"/");
        let last = if has_last_slash { Position::BeforeLastSlash } else { position };
        while let Some(name) = names.next().map(OsStr::from_bytes) {
            let Some(mut distance) = self.find_on_fixed_path(name) else {
                self.step(name, if names.peek().is_some() { Position::Inner } else { last })?;
                continue;
            };

            // The plain version enters each folder of the fixed path, which walks down from the root each
            // time.
            while distance > 0
                && names
                    .next_if(|next| find_distance(OsStr::from_bytes(next)) == Some(distance - 1))
                    .is_some()
            {
                distance -= 1;
            }

            self.enter_fixed_path(distance)?;
        }

        self.place.has_slash |= text.ends_with(b"/");
        Ok(())
    }

    /// If a name leads to a folder of the [fixed path](super::project_path) from here, returns its distance
    /// from the working directory.
    fn find_on_fixed_path(&self, name: &OsStr) -> Option<usize> {
        let distance = find_distance(name)?;
        let here = &self.place.real;
        let parent = self.disk.project.real_ancestor(distance + 1);
        let is_in_parent = here == parent
            || here.strip_prefix(&self.host).is_ok_and(|rest| Path::new("/").join(rest) == parent);
        (is_in_parent && self.disk.project.is_fixed()).then_some(distance)
    }

    /// Continues in the private form of the folder that lies this far above the working directory.
    fn enter_fixed_path(&mut self, distance: usize) -> Result<(), Errno> {
        self.divert(self.host.clone());
        let folder = self.disk.project.real_ancestor(distance).to_owned();
        folder.iter().skip(1).try_for_each(|name| self.step(name, Position::Inner))
    }

    /// Returns whether a symbolic link at this position is followed.
    fn is_followed(&self, position: Position) -> bool {
        match position {
            Position::Inner => true,
            Position::Last => self.lookup.follows_link,
            Position::BeforeLastSlash => self.lookup.follows_link_before_slash,
        }
    }

    /// Returns whether the walk must continue in the lower layer if it gets to this path of the machine.
    fn has_private_form(&self, path: &Path) -> bool {
        !is_of_kernel(path)
            && self.disk.stand_ins.to_machine_path(path).is_none()
            && if self.disk.is_all_private() { !self.disk.is_exempt(path) } else { self.is_private }
    }

    fn move_to(&mut self, folder: PathBuf) {
        let is_on_disk = folder.starts_with(self.disk.root());
        let is_redirected = self.place.is_redirected;
        self.is_private |= is_on_disk;
        self.place = Resolved { real: folder, is_on_disk, is_redirected, ..Resolved::default() };
    }

    fn redirect(&mut self, folder: PathBuf) {
        self.move_to(folder);
        self.place.is_redirected = true;
    }

    /// Continues in a folder to which the program's path would not lead the kernel.
    fn divert(&mut self, folder: PathBuf) {
        self.redirect(folder);
        self.has_diverged = true;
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
        if name == ".."
            && let Some(mut path) = self.disk.stand_ins.to_machine_path(&self.place.real)
        {
            path.pop();
            self.divert(PathBuf::from("/"));
            return self.walk(&path.as_os_str().as_bytes()[1..], position);
        }

        match name.as_bytes() {
            b".." if Some(&*self.place.real) == self.lookup.root => self.divert(self.place.real.clone()),
            b".." if self.place.real == self.host => self.place.is_redirected = true,
            b".." if self.place.real == self.disk.root() => self.redirect(PathBuf::from("/")),
            b".." => _ = self.place.real.pop(),
            _ if self.place.is_on_disk => return self.step_on_disk(name, position),
            _ => return self.step_on_machine(name, position),
        }
        Ok(())
    }

    fn step_on_disk(&mut self, name: &OsStr, position: Position) -> Result<(), Errno> {
        if let Ok(rest) = self.place.real.strip_prefix(&self.host) {
            let folder = Path::new("/").join(rest);
            let original = folder.join(name);
            if is_of_kernel(&original)
                || original.as_os_str() == MOUNT_POINT
                || self.disk.is_exempt(&original)
            {
                self.redirect(folder);
                return self.step_on_machine(name, position);
            }
        }

        let path = self.place.real.join(name);
        let mut real = look_up(&path)?;
        if real.is_none() {
            self.disk.reveal(&self.place.real, name).map_err(|error| self.disk.break_down(error))?;
            real = look_up(&path)?;
        }

        self.place.found = Found::of(real.as_ref());
        self.has_diverged =
            self.has_diverged || !real.as_ref().is_some_and(|real| self.disk.is_in_place(real));
        if let Some(link) = real.filter(Metadata::is_symlink) {
            let inode = self.disk.inode(link.ino());
            if self.disk.original_of(inode).is_some() {
                self.place.found = Found::Stub(inode);
            } else if self.is_followed(position) && self.disk.lower().is_made_by_node(inode) {
                return self.follow(&path, position);
            } else if self.is_followed(position) {
                return self.follow_and_claim(&path, position);
            }
        }

        self.place.real = path;
        Ok(())
    }

    /// Follows a link that the node has found on its disk, and makes the machine's path of its target
    /// private, too. Programs resolve links themselves, as realpath(3) does, and then use that path.
    fn follow_and_claim(&mut self, link: &Path, position: Position) -> Result<(), Errno> {
        let result = self.follow(link, position);
        if matches!(result, Ok(()) | Err(ENOENT)) {
            match self.place.real.strip_prefix(&self.host) {
                Ok(rest) if self.has_left_machine => self.disk.lower_mut().claim(Path::new("/").join(rest)),
                Err(_) if is_junction(&self.place.real) => {
                    self.disk.lower_mut().claim(self.place.real.clone())
                }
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

        let is_usual = !self.disk.is_all_private();
        let becomes_private =
            path.as_os_str() == "/var" || path.as_os_str() == "/run" || self.disk.lower().is_claimed(&path);
        if path.as_os_str() == MOUNT_POINT || path == self.disk.root() {
            self.divert(self.disk.root().to_owned());
        } else if is_usual && is_junction(&path) {
            self.place.real = path;
        } else if self.has_private_form(&path) || (is_usual && becomes_private && !is_of_kernel(&path)) {
            return self.walk_in_lower_layer(&path, position);
        } else if !self.disk.is_exempt(&path)
            && let Some(real) =
                self.disk.stand_ins.find(&path).map_err(|error| self.disk.break_down(error))?
        {
            self.divert(real);
            self.place.found = Found::of(look_up(&self.place.real)?.as_ref());
        } else {
            self.place.found = Found::of(look_up(&path)?.as_ref());
            if self.place.found == Found::Link && self.is_followed(position) {
                return self.follow(&path, position);
            }
            self.place.real = path;
        }
        Ok(())
    }

    /// If the walk is in /tmp or /dev/shm, and this name is not the machine's, returns the folder of the disk
    /// that has it.
    fn find_folder_for_new_name(&self, name: &OsStr) -> Option<PathBuf> {
        let private = match self.place.real.to_str()? {
            _ if self.disk.is_all_private() => return None,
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
        let Lookup { thread, pid, ids, .. } = self.lookup;
        let folder = &self.place.real;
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
        self.has_diverged |= name.starts_with(self.disk.root());

        // A working directory is a folder, and only files are lent.
        // So most relative paths need no stat(2) here.
        if link.ends_with("cwd") {
            self.move_to(name);
            self.place.descriptor = Some(link);
            return Ok(());
        }

        let real = fs::metadata(&link).map_err(to_errno)?;
        let lent = self.disk.find_lent(&link, &real);
        self.has_diverged |= lent.is_some();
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

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use rumormill_node::base::id::NodeId;
    use rumormill_node::node::machine_settings::DiskModel;

    use super::*;
    use crate::files::disks::NameChange;
    use crate::{DiskOptions, Incarnation};

    /// Returns a folder with `private/file` and `real/link`, which leads to that file, and a disk for which
    /// only `real` is real.
    fn create_tree_and_disk() -> (tempfile::TempDir, PathBuf, Disk) {
        let folder = tempfile::tempdir().unwrap();
        let top = folder.path().canonicalize().unwrap();
        fs::create_dir(top.join("private")).and(fs::create_dir(top.join("real"))).unwrap();
        fs::write(top.join("private/file"), "")
            .and(symlink("../private/file", top.join("real/link")))
            .unwrap();

        let options = DiskOptions {
            working_folder: std::env::current_dir().unwrap(),
            model: DiskModel::Ordered,
            size_bytes: 1 << 20,
            initial_content: None,
            grace: None,
            keep_in: None,
            private_paths: PrivatePaths::AllExcept(vec![top.join("real")]),
        };

        (folder, top, Disk::create(&options, Incarnation::first(NodeId(0)), &Default::default()).unwrap())
    }

    fn resolve(disk: &mut Disk, path: &Path) -> Resolved {
        let pid = std::process::id().cast_signed();
        let lookup = Lookup {
            thread: pid,
            pid,
            ids: &Ids::new(Incarnation::first(NodeId(0)), pid),
            start: Path::new(""),
            root: None,
            text: path.as_os_str().as_bytes(),
            follows_link: true,
            follows_link_before_slash: true,
        };
        disk.resolve(lookup).unwrap()
    }

    #[test]
    fn only_listed_paths_and_those_of_the_kernel_lead_to_the_machine() {
        let (_folder, top, mut disk) = create_tree_and_disk();
        for path in ["/", "/new", "/tmp", "/dev/null", "new", "really", "real/..", "real/../new", "real/link"]
        {
            assert!(resolve(&mut disk, &top.join(path)).is_on_disk, "{path}");
        }
        for path in ["/proc/uptime", "real", "real/new", "private/../real/new"] {
            let place = resolve(&mut disk, &top.join(path));
            assert!(!place.is_on_disk && !place.is_redirected, "{path}");
        }
    }

    #[test]
    fn the_kernel_keeps_the_path_of_an_unchanged_file_until_its_folder_moves() {
        let (_folder, top, mut disk) = create_tree_and_disk();
        assert!(resolve(&mut disk, &top.join("real/link")).reaches_original);
        let [old, new] = ["private", "moved"].map(|name| resolve(&mut disk, &top.join(name)).real);
        fs::rename(&old, &new).and_then(|()| disk.change_names(NameChange::Rename, &[&old, &new])).unwrap();
        let place = resolve(&mut disk, &top.join("moved/file"));
        assert!(matches!(place.found, Found::Stub(_)) && !place.reaches_original);
    }
}

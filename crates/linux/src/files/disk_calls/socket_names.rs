//! The paths of Unix sockets for a node with a disk.
//! The kernel gets the real path, and the program gets its own back.
//!
//! An address has room for 108 bytes.
//! In place of a longer real path the kernel gets an alias, which is a link with a short path.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::libc;

use super::DiskCall;
use super::paths::to_path;
use crate::files::disks::{Errno, Found, NameChange, to_errno};
use crate::files::unix_sockets::{ADDRESS_BYTES, FAMILY, RealAddress, check_socket_of_machine};
use crate::ptrace::tracee::duplicate_file;
use crate::scheduler::queues::{Action, fail};
use crate::table::{CallPath, End, NewFile, PathCall, SocketAddress};

/// The beginning of the name of an alias. The index of its socket follows.
const ALIAS_PREFIX: &str = "socket-";

fn to_address(path: &Path) -> Option<Vec<u8>> {
    Some([&FAMILY, path.as_os_str().as_bytes()].concat()).filter(|address| address.len() <= ADDRESS_BYTES)
}

impl DiskCall<'_, '_> {
    /// Returns the path of the alias for a real path. Nothing has that name afterwards.
    fn prepare_alias(&mut self, real: &Path) -> io::Result<PathBuf> {
        let mut disk = self.disk();
        let entry = disk.socket_names.entry(real.to_owned());
        let name = format!("{ALIAS_PREFIX}{}", entry.index());
        entry.or_default();
        let alias = disk.open_held_folder()?.0.join(name);
        _ = fs::remove_file(&alias);
        Ok(alias)
    }

    /// Checks the path to which a call connects or sends.
    pub(crate) fn find_socket_with_disk(&mut self, text: &[u8]) -> Result<RealAddress, Errno> {
        let argument = CallPath {
            follows_link: true,
            follows_link_before_slash: true,
            ..CallPath::of_descriptor(libc::AT_FDCWD)
        };
        let target = self.find_target(argument, text)?;

        match target.place.found {
            Found::Nothing => return Err(libc::ENOENT),
            Found::Stub(_) => return Err(libc::ECONNREFUSED),
            _ if target.place.is_on_disk => {}
            _ => check_socket_of_machine(
                self.host,
                self.caller.notes(),
                &target.place.real,
                target.metadata(),
            )?,
        }

        let real = target.real_text();
        let real = to_path(&real);
        let address = to_address(real);
        if !target.place.is_redirected || address.is_some() {
            return Ok(address.filter(|_| target.place.is_redirected));
        }

        let alias = self.prepare_alias(real).and_then(|alias| symlink(real, &alias).map(|()| alias));
        to_address(&alias.map_err(to_errno)?).map(Some).ok_or(libc::ENAMETOOLONG)
    }

    /// Carries out a bind(2) to a path.
    /// Returns the new file if it is not on the disk, or the thread's next action if the call fails.
    pub(crate) fn bind_with_disk(&mut self, text: &[u8]) -> Result<Option<Metadata>, Action> {
        let target = self.find_target(CallPath::of_descriptor(libc::AT_FDCWD), text).map_err(fail)?;
        if target.place.found != Found::Nothing {
            return Err(fail(libc::EADDRINUSE));
        }
        if target.place.has_slash {
            return Err(fail(libc::ENOENT));
        }

        let real = target.place.real.clone();
        let is_on_disk = target.place.is_on_disk;
        let needs_alias = target.place.is_redirected && is_on_disk && to_address(&real).is_none();
        let alias =
            needs_alias.then(|| self.prepare_alias(&real)).transpose().map_err(to_errno).map_err(fail)?;
        let mut call = self.caller.call;
        let mut replacements = Vec::new();
        if target.place.is_redirected {
            let address = to_address(alias.as_ref().unwrap_or(&real)).ok_or(fail(libc::ENAMETOOLONG))?;
            call.arguments[2] = address.len() as u64;
            replacements.push((1, address));
        }

        self.caller.execute_with(call, &replacements)?;
        if !is_on_disk {
            self.check_change_of_machine(PathCall::Create(NewFile::Other), &[target]).map_err(fail)?;
            return Ok(fs::metadata(real).ok());
        }

        // The kernel finds a socket by its inode, so it may move.
        if let Some(alias) = alias {
            fs::rename(&alias, &real).and_then(|()| symlink(&real, alias)).map_err(to_errno).map_err(fail)?;
        }

        let mut disk = self.disk();
        disk.socket_names.insert(real.clone(), text.to_vec());
        disk.change_names(NameChange::Create, &[&real]).map_err(|error| fail(disk.break_down(error)))?;
        Ok(None)
    }

    /// Answers a getsockname(2) or getpeername(2) whose result would be a real path of the disk.
    pub(crate) fn answer_socket_name(
        &mut self,
        end: End,
        [address, length_address]: SocketAddress,
    ) -> Option<Action> {
        let fd = self.caller.call.arguments[0];
        let socket = duplicate_file(self.caller.pid, fd).ok()?;
        let name = if end == End::Own { socket.local_addr() } else { socket.peer_addr() }.ok()?;
        let name = [&FAMILY[..], &self.find_given_name(name.as_pathname()?)?, &[0]].concat();
        let memory = self.caller.memory();
        let capacity = usize::try_from(memory.read_u32(length_address)?.cast_signed()).ok()?;
        memory.write(address, &name[..name.len().min(capacity)]).ok()?;
        memory.write(length_address, &(name.len() as u32).to_le_bytes()).ok()?;
        Some(Action::Return(0))
    }

    /// Returns the path that the program has given for a socket which the kernel knows by a real path or an
    /// alias.
    fn find_given_name(&self, real: &Path) -> Option<Vec<u8>> {
        let disk = self.disk();
        let by_alias = || {
            let name = real.strip_prefix(disk.root()).ok()?.file_name()?.to_str()?;
            Some(disk.socket_names.get_index(name.strip_prefix(ALIAS_PREFIX)?.parse().ok()?)?.1)
        };
        disk.socket_names.get(real).or_else(by_alias).cloned()
    }
}

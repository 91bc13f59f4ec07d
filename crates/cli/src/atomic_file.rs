//! Atomic file writes: the text goes to a temporary file in the same folder, which then replaces the target.
//!
//! If the disk is full or the process is killed, the previous content stays, and there is never an empty or
//! partial file. A target that is not a regular file (a pipe, a terminal, /dev/null) is written directly.

use std::fs::{File, Metadata, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use tempfile::TempPath;

/// Writes a file atomically, and syncs it to disk.
///
/// # Errors
/// If the file cannot be written. A regular file then keeps its previous content.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut draft = Draft::create(path)?;
    draft.write_all(bytes)?;
    // Some file systems report a full disk only when the file is synced.
    if draft.paths.is_some() {
        draft.file.sync_all()?;
    }
    draft.commit()
}

/// A file that is being written. Dropping it without [`commit`](Draft::commit) deletes the temporary file.
#[derive(Debug)]
pub(crate) struct Draft {
    file: File,
    /// The temporary path and the target path; `None` if the target is written directly.
    paths: Option<(TempPath, PathBuf)>,
}

impl Draft {
    /// Opens a draft for a new file at this path, or for a replacement of the existing one.
    ///
    /// # Errors
    /// If the path is not writable.
    pub(crate) fn create(path: &Path) -> io::Result<Draft> {
        let write_directly = |file| Ok(Draft { file, paths: None });
        match std::fs::metadata(path) {
            Ok(target) => match stdout_or_stderr(&target) {
                Some(file) => write_directly(file),
                // Opening the file checks the permission: a read-only file must not be replaced.
                None => match OpenOptions::new().write(true).open(path)? {
                    file if !target.is_file() => write_directly(file),
                    // On macOS, /dev/stdout leads to a descriptor instead of its file.
                    file if path.canonicalize()?.starts_with("/dev/fd") => write_directly(file),
                    // For a symbolic link the target is replaced, not the link.
                    _ => Draft::with_temp_file(path.canonicalize()?, Some(target.permissions())),
                },
            },
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            // Leave two special cases to `File::create`: it follows a dangling symbolic link, and rejects a
            // path that ends with a slash.
            Err(_) if path.is_symlink() || path.as_os_str().as_encoded_bytes().ends_with(b"/") => {
                write_directly(File::create(path)?)
            }
            Err(_) => Draft::with_temp_file(path.to_owned(), None),
        }
    }

    /// Creates a hidden temporary file next to `path`.
    /// `permissions` are those of the existing target, if there is one.
    fn with_temp_file(path: PathBuf, permissions: Option<Permissions>) -> io::Result<Draft> {
        // `tempfile_in` would create a file that only its owner can read.
        let create = |temp_path: &Path| File::create_new(temp_path);
        let folder = path.parent().unwrap_or(Path::new("."));

        match tempfile::Builder::new().prefix(".rumormill-").suffix(".part").make_in(folder, create) {
            Ok(temp_file) => {
                let (file, temp_path) = temp_file.into_parts();
                let draft = Draft { file, paths: Some((temp_path, path)) };
                permissions.map_or(Ok(()), |permissions| draft.file.set_permissions(permissions))?;
                Ok(draft)
            }
            // The folder is read-only, but the existing target may still be writable: overwrite it in place.
            Err(error) if error.kind() == ErrorKind::PermissionDenied && permissions.is_some() => {
                Ok(Draft { file: File::create(path)?, paths: None })
            }
            Err(error) => Err(error),
        }
    }

    /// Moves the file to its target path.
    ///
    /// # Errors
    /// If the file cannot be renamed. The target then keeps its previous content.
    pub(crate) fn commit(self) -> io::Result<()> {
        if let Some((temp_path, path)) = self.paths {
            temp_path.persist(path)?;
        }
        Ok(())
    }
}

impl Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Returns stdout or stderr if `target` is that same file, as with /dev/stdout.
/// Replacing the file would lose printed output.
#[cfg(unix)]
pub(crate) fn stdout_or_stderr(target: &Metadata) -> Option<File> {
    use std::os::fd::AsFd as _;
    use std::os::unix::fs::MetadataExt as _;
    let file_id = |metadata: &Metadata| (metadata.dev(), metadata.ino());
    let streams = [io::stdout().as_fd().try_clone_to_owned(), io::stderr().as_fd().try_clone_to_owned()];
    let mut streams = streams.into_iter().flatten().map(File::from);
    streams.find(|stream| stream.metadata().is_ok_and(|stream| file_id(&stream) == file_id(target)))
}

#[cfg(not(unix))]
pub(crate) fn stdout_or_stderr(_: &Metadata) -> Option<File> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let names = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name());
        let mut names: Vec<String> = names.map(|name| name.into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn the_target_is_unchanged_until_commit() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        write(&path, b"before").unwrap();
        let mut draft = Draft::create(&path).unwrap();
        draft.write_all(b"half").unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"before");
        drop(draft);
        assert_eq!(
            (std::fs::read(&path).unwrap(), names(folder.path())),
            (b"before".to_vec(), vec!["a".into()])
        );

        write(&path, b"after").unwrap();
        assert_eq!(
            (std::fs::read(&path).unwrap(), names(folder.path())),
            (b"after".to_vec(), vec!["a".into()])
        );
    }

    #[test]
    fn an_invalid_path_fails_on_creation() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("file"), "").unwrap();
        for name in ["", "no/such", "new/", "file/below"] {
            assert!(Draft::create(&folder.path().join(name)).is_err(), "{name}");
        }
        assert_eq!(names(folder.path()), ["file"]);
    }

    #[cfg(unix)]
    #[test]
    fn symlinks_and_permissions_are_preserved() {
        use std::os::unix::fs::{PermissionsExt as _, symlink};
        let folder = tempfile::tempdir().unwrap();
        let [file, link, dangling] = ["file", "link", "loose"].map(|name| folder.path().join(name));
        write(&file, b"before").unwrap();
        std::fs::set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
        symlink("file", &link).unwrap();
        symlink("later", &dangling).unwrap();
        write(&link, b"after").unwrap();
        write(&dangling, b"there").unwrap();
        assert!(link.is_symlink() && dangling.is_symlink());
        assert_eq!(std::fs::read(&file).unwrap(), b"after");
        assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(std::fs::read(folder.path().join("later")).unwrap(), b"there");
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn special_files_are_written_directly() {
        write(Path::new("/dev/null"), b"gone").unwrap();
        assert_eq!(write(Path::new("/dev/full"), b"x").unwrap_err().kind(), ErrorKind::StorageFull);
    }
}

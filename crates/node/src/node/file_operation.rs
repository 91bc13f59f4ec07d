//! The operations of programs on their simulated disks, as observers see them. This module knows no disk.

use std::fmt;

use super::file_support::PREVENTED;
use crate::base::text::format_thousands;

/// The error of a read whose file does not exist.
pub const MISSING_FILE: &str = "ENOENT";

/// Maximum number of offsets that the text of a write names.
const MAX_NAMED_OFFSETS: usize = 3;

crate::identifiers! {
    /// What a program does to a file or a folder.
    #[derive(Hash, PartialOrd, Ord)]
    #[non_exhaustive]
    pub enum FileCall {
        /// It creates a file, a folder or a link.
        Create = "create",
        /// It writes with a system call. Writes to a memory map cannot be seen.
        Write = "write",
        /// It makes a file shorter.
        Truncate = "truncate",
        /// It makes a file longer without a write.
        Extend = "extend",
        /// It renames a file or a folder.
        Rename = "rename",
        /// It removes a file or a folder.
        Remove = "remove",
        /// It begins to sync a file: fsync, fdatasync, msync, or a write with O_SYNC.
        Sync = "sync",
        /// It begins to sync the names in a folder.
        SyncFolder = "sync_folder",
        /// It begins to sync the whole disk.
        SyncAll = "sync_all",
        /// It calls sync_file_range, which makes nothing durable.
        SyncRange = "sync_file_range",
        /// It first looks for a file, or opens it to read, after a power loss has undone a change of that
        /// file.
        Read = "read",
        /// It asks for an exclusive lock with flock. It may have to wait, or be refused.
        Lock = "lock",
        /// The same for a shared lock.
        LockShared = "lock_shared",
        /// It releases a lock with flock.
        Unlock = "unlock",
    }
}

impl FileCall {
    /// Returns whether the call creates, truncates, renames or removes a file.
    /// Most programs do that only in rare steps, such as a compaction.
    pub fn is_structural(self) -> bool {
        matches!(self, FileCall::Create | FileCall::Truncate | FileCall::Rename | FileCall::Remove)
    }
}

/// An operation of a program on its simulated disk.
/// It is displayed in words that follow the name of the node: "syncs data/log".
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct FileOperation {
    /// What the program does.
    pub call: FileCall,
    /// The path as a user would write it, such as `data/log`, without control characters.
    /// It is empty for [`FileCall::SyncAll`].
    pub path: String,
    /// The path that a renaming gives to the file.
    pub new_path: Option<String>,
    /// The number of written bytes, the size after a truncation or an extension, or the size of a file that
    /// is read.
    pub bytes: Option<u64>,
    /// Where a write begins. Consecutive writes of a traced program to one file are one operation, which has
    /// an offset for each of its first 16 contiguous ranges.
    pub offsets: Vec<u64>,
    /// `ENOSPC` if the disk is full, or `EIO` if a sync fails. Such a sync has a second event, at its end.
    /// `ENOENT` if a read finds no file. `ECANCELED` if a node in Rust has gone down before this call. Other
    /// failed calls have no event.
    pub error: Option<String>,
}

impl FileOperation {
    /// Returns an operation that succeeds, without a new path and without bytes.
    pub fn new(call: FileCall, path: String) -> FileOperation {
        FileOperation { call, path, new_path: None, bytes: None, offsets: Vec::new(), error: None }
    }

    /// Returns what the repetitions of this operation have in common: the call, its error, and the paths with
    /// `*` for numbers and random parts.
    pub fn to_kind(&self) -> FileOperation {
        FileOperation {
            new_path: self.new_path.as_deref().map(mask_path),
            error: self.error.clone(),
            ..FileOperation::new(self.call, mask_path(&self.path))
        }
    }
}

impl fmt::Display for FileOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        let size = self.bytes.map(format_bytes);

        let is_prevented = self.error.as_deref() == Some(PREVENTED);
        if is_prevented {
            f.write_str("stops before it ")?;
        }

        if self.error.as_deref() == Some(MISSING_FILE) {
            return write!(f, "tries to read {path}, which does not exist");
        }

        match (self.call, size) {
            (FileCall::Create, _) => write!(f, "creates {path}"),
            (FileCall::Write, Some(size)) => {
                write!(f, "writes {size} to {path}{}", describe_offsets(&self.offsets))
            }
            (FileCall::Write, None) => write!(f, "writes to {path}"),
            (FileCall::Truncate, Some(size)) => write!(f, "truncates {path} to {size}"),
            (FileCall::Truncate, None) => write!(f, "truncates {path}"),
            (FileCall::Extend, Some(size)) => write!(f, "extends {path} to {size}"),
            (FileCall::Extend, None) => write!(f, "extends {path}"),
            (FileCall::Rename, _) => {
                write!(f, "renames {path} to {}", self.new_path.as_deref().unwrap_or("?"))
            }
            (FileCall::Remove, _) => write!(f, "removes {path}"),
            (FileCall::Sync, _) => write!(f, "syncs {path}"),
            (FileCall::SyncFolder, _) => write!(f, "syncs the folder {path}"),
            (FileCall::SyncAll, _) => f.write_str("syncs all files"),
            (FileCall::SyncRange, _) => write!(f, "calls sync_file_range on {path}"),
            (FileCall::Read, Some(size)) => write!(f, "reads {path}, which has {size}"),
            (FileCall::Read, None) => write!(f, "looks for {path}"),
            (FileCall::Lock, _) => write!(f, "asks for a lock on {path}"),
            (FileCall::LockShared, _) => write!(f, "asks for a shared lock on {path}"),
            (FileCall::Unlock, _) => write!(f, "unlocks {path}"),
        }?;

        if let Some(error) = &self.error
            && !is_prevented
        {
            write!(f, ", which fails with {error}")?;
        }
        Ok(())
    }
}

/// Returns the words that follow the path of a write, such as " at offsets 0 and 8192".
fn describe_offsets(offsets: &[u64]) -> String {
    let mut names: Vec<String> = offsets.iter().take(MAX_NAMED_OFFSETS).map(u64::to_string).collect();
    if offsets.len() > MAX_NAMED_OFFSETS {
        names.push("others".to_owned());
    }

    match &names[..] {
        [] => String::new(),
        [only] => format!(" at offset {only}"),
        [first @ .., last] => format!(" at offsets {} and {last}", first.join(", ")),
    }
}

/// Returns the phrase by which a power loss lists a renaming with this old and new path.
pub fn describe_renaming(paths: &[String]) -> String {
    format!("the renaming of {}", paths.join(" to "))
}

fn format_bytes(bytes: u64) -> String {
    if bytes == 1 { "1 byte".to_owned() } else { format!("{} bytes", format_thousands(bytes)) }
}

/// Replaces the numbers and random parts of a path by `*`: "data/log12.tmp3f" becomes "data/log*.tmp*".
/// Such parts that are joined by `-` or `_`, as in a date or a UUID, become a single `*`.
fn mask_path(path: &str) -> String {
    let mut masked = String::new();
    let mut rest = path;
    while let Some(start) = rest.find(|c: char| c.is_ascii_alphanumeric()) {
        masked += &rest[..start];
        rest = &rest[start..];

        // The names from Python's tempfile may contain underscores.
        let is_temporary = rest.starts_with("tmp");
        let word_end = rest.find(|c: char| !(c.is_ascii_alphanumeric() || (is_temporary && c == '_')));
        let word = &rest[..word_end.unwrap_or(rest.len())];
        rest = &rest[word.len()..];

        let stem = if is_temporary { "tmp" } else { find_stem(word) };
        if stem.is_empty() && (masked.ends_with("*-") || masked.ends_with("*_")) {
            // The previous `*` covers this word and its separator, too.
            masked.pop();
        } else {
            masked += stem;
            if stem != word {
                masked.push('*');
            }
        }
    }
    masked + rest
}

/// Returns a word without the number at its end, or "" if the word looks hexadecimal or random.
/// For example, "log12" gives "log", while "abc123", "x7k" and "aXbQ" give "".
fn find_stem(word: &str) -> &str {
    let stem = word.trim_end_matches(|c: char| c.is_ascii_digit());
    // A word counts as hexadecimal if digits follow at least three hex digits. So "db1" and "feed" do not.
    let is_hexadecimal = stem != word && stem.len() > 2 && stem.chars().all(|c| c.is_ascii_hexdigit());
    // Mixed case looks random, unless at least two small letters follow each capital, as in WiredTiger.
    // A stem without capitals passes that test, too.
    let is_camel_case = stem.split(|c: char| c.is_ascii_uppercase()).skip(1).all(|part| part.len() >= 2);
    let is_random = !is_camel_case && stem.contains(|c: char| c.is_ascii_lowercase());
    if is_hexadecimal || is_random || stem.contains(|c: char| c.is_ascii_digit()) { "" } else { stem }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_names_its_first_offsets() {
        for (offsets, ending) in [
            (&[][..], ""),
            (&[8], " at offset 8"),
            (&[8192, 0], " at offsets 8192 and 0"),
            (&[0, 2, 4, 6], " at offsets 0, 2, 4 and others"),
        ] {
            let write = FileOperation::new(FileCall::Write, "log".to_owned());
            let write = FileOperation { bytes: Some(4), offsets: offsets.to_vec(), ..write };
            assert_eq!(write.to_string(), format!("writes 4 bytes to log{ending}"));
        }
    }

    #[test]
    fn numbers_and_random_parts_of_a_path_are_masked() {
        for (path, pattern) in [
            ("data/log", "data/log"),
            ("data/snapshot.tmp", "data/snapshot.tmp"),
            ("data/000012.sst", "data/*.sst"),
            ("data/MANIFEST-000005", "data/MANIFEST-*"),
            ("data/wal12", "data/wal*"),
            ("data/WiredTigerLog.0000000001", "data/WiredTigerLog.*"),
            ("data/0000000000000003-00000000000abc1f.wal", "data/*.wal"),
            ("data/state.XbQkzP", "data/state.*"),
            ("tmp/tmpab_cxyzw", "tmp/tmp*"),
            ("./é/1", "./é/*"),
        ] {
            assert_eq!(mask_path(path), pattern);
        }
    }
}

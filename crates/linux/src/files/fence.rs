//! A second fence around the machine's files (landlock(7)), in case the resolver lets a write through.
//!
//! It permits all that the resolver does, so a run is the same with and without it.
//! It does not cover owners, permissions and times.

use std::path::PathBuf;

use landlock::{
    ABI, AccessFs, CompatLevel, Compatible as _, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _,
    RulesetError, path_beneath_rules,
};
use rustix::fs::{FsWord, statfs};

/// Where POSIX message queues are mounted.
const QUEUES: &str = "/dev/mqueue";
/// The type of their file system (statfs(2)).
const MQUEUE_MAGIC: FsWord = 0x1980_0202;

/// Lets this process and its descendants write only to devices, to the kernel's files, and below these
/// folders.
///
/// Does nothing if the kernel has no Landlock, or only its first version, which forbids moving a file to
/// another folder.
pub fn limit_writes_to(folders: &[PathBuf]) {
    _ = restrict(folders);
}

fn restrict(folders: &[PathBuf]) -> Result<(), RulesetError> {
    let mut changes = AccessFs::from_write(ABI::V3);
    // Landlock takes a queue for a file, but only a path can permit it.
    if !statfs(QUEUES).is_ok_and(|system| system.f_type == MQUEUE_MAGIC) {
        changes.remove(AccessFs::WriteFile);
    }

    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::Refer)?
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(changes)?
        .create()?
        .add_rules(path_beneath_rules(folders, changes))?
        .add_rules(path_beneath_rules(["/proc", "/sys", QUEUES], changes))?
        .add_rules(path_beneath_rules(["/dev"], changes & (AccessFs::WriteFile | AccessFs::Truncate)))?
        .restrict_self()
        .map(drop)
}

#[cfg(test)]
mod tests {
    use std::{fs, thread};

    use super::*;

    #[test]
    fn files_can_be_created_and_moved_only_inside_the_fence() {
        let [inside, outside] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [old, folder, new] = ["old", "folder", "folder/new"].map(|name| inside.path().join(name));
        thread::scope(|scope| {
            scope.spawn(|| {
                if restrict(&[inside.path().to_owned()]).is_err() {
                    return eprintln!(
                        "skipped: Landlock is missing. To run this test, use Linux 5.19 or later."
                    );
                }
                fs::write(&old, "").and(fs::create_dir(folder)).and(fs::rename(&old, new)).unwrap();
                fs::write(outside.path().join("new"), "").unwrap_err();
            });
        });
    }
}

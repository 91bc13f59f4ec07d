//! What the tests of the files in `tests/released/` share.

use std::path::PathBuf;

use crate::root;

/// Returns the folders of all releases.
pub fn list_releases() -> Vec<PathBuf> {
    let folders =
        std::fs::read_dir(root().join("tests/released")).unwrap().map(|entry| entry.unwrap().path());
    let mut folders: Vec<PathBuf> = folders.filter(|folder| folder.join("opened.tsv").exists()).collect();
    folders.sort();
    folders
}

/// Returns the body of a node's last line, without the id that changes with each start.
pub fn parse_last_answer(stdout: &[u8]) -> Option<serde_json::Value> {
    let mut line: serde_json::Value =
        serde_json::from_str(str::from_utf8(stdout).ok()?.lines().last()?).unwrap();
    line["body"].as_object_mut().unwrap().remove("msg_id");
    Some(line["body"].take())
}

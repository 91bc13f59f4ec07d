//! Which files of a server count as its logs. The rule looks only at the path, so that the manual can state it.

/// Words in the name of a file which say that it holds data, as in `wal.log`.
const WORDS_OF_DATA: [&str; 9] =
    ["aof", "append", "commit", "data", "journal", "oplog", "raft", "txn", "wal"];

/// Returns whether the text that a server writes to this path is part of its log.
pub fn is_log_file(path: &str) -> bool {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    if path.starts_with("/var/log/") || folder.rsplit('/').next() == Some("logs") {
        return true;
    }
    let Some((stem, "log" | "err")) = name.rsplit_once('.') else { return false };
    let mut words = stem.split(|c: char| !c.is_ascii_alphabetic());
    stem.contains(char::is_alphabetic) && !words.any(|word| WORDS_OF_DATA.contains(&word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_are_told_from_files_with_data() {
        for path in
            ["/var/log/syslog", "/var/log/nginx/error.log", "./app.log", "data/db.err", "/opt/x/logs/x.out"]
        {
            assert!(is_log_file(path), "{path}");
        }
        for path in
            ["data/log", "data/000012.log", "data/wal.log", "data/raft-3.log", "/var/logo", "data/catalog"]
        {
            assert!(!is_log_file(path), "{path}");
        }
    }
}

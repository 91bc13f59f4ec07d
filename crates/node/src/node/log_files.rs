//! Which files of a server count as its logs. The rule looks only at the path, so that the manual can state
//! it.

/// Words in the name of a file which say that it holds data, as in `wal.log`.
const WORDS_OF_DATA: [&str; 12] =
    ["aof", "append", "commit", "data", "journal", "kv", "oplog", "raft", "segment", "store", "txn", "wal"];

/// Words in the name of a file which say that it is a log, even in the data folder.
const WORDS_OF_LOGS: [&str; 8] = ["access", "app", "debug", "err", "error", "server", "stderr", "stdout"];

/// Returns whether the text that a server writes to this path is part of its log. Paths in the data folder
/// begin with `data/`.
///
/// Every file under `/var/log/` is a log. Any other must end in `.log` or `.err`, and its name must not
/// suggest data, as `000003.log` and `wal.log` do. Under `/var/lib/` or a folder `data`, it must also be
/// directly in a folder `log` or `logs`, or have a name such as `server.log`.
pub fn is_log_file(path: &str) -> bool {
    if path.starts_with("/var/log/") {
        return true;
    }

    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    let Some((stem, "log" | "err")) = name.rsplit_once('.') else { return false };
    if !stem.contains(char::is_alphabetic) || has_word(name, &WORDS_OF_DATA) {
        return false;
    }

    let is_among_data = path.starts_with("/var/lib/") || folder.split('/').any(|part| part == "data");
    let is_in_log_folder = matches!(folder.rsplit('/').next(), Some("log" | "logs"));
    !is_among_data || is_in_log_folder || has_word(name, &WORDS_OF_LOGS)
}

/// Returns whether the name of a file contains one of these words, in any case.
fn has_word(name: &str, words: &[&str]) -> bool {
    name.split(|c: char| !c.is_ascii_alphabetic())
        .any(|word| words.iter().any(|known| word.eq_ignore_ascii_case(known)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_are_told_from_files_with_data() {
        for path in
            ["/var/log/syslog", "/var/log/nginx/error.log", "./app.log", "data/db.err", "data/log/pg.log"]
        {
            assert!(is_log_file(path), "{path}");
        }
        for path in [
            "data/log",
            "data/000012.log",
            "data/orders.log",
            "/var/lib/x/orders.log",
            "./logs/WAL.log",
            "data/raft-3.log",
            "/var/logo",
            "data/catalog",
        ] {
            assert!(!is_log_file(path), "{path}");
        }
    }
}

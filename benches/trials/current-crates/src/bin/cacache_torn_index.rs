//! Once an entry of cacache's index is cut off within a character, `read_sync` ignores all later writes of
//! that key. A full disk or a power loss can leave such an entry.

use std::error::Error;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{self, ExitCode};
use std::{env, io};

const KEY: &str = "café";

fn find_only_file(folder: &Path) -> io::Result<PathBuf> {
    let path = fs::read_dir(folder)?.next().ok_or(io::ErrorKind::NotFound)??.path();
    if path.is_dir() { find_only_file(&path) } else { Ok(path) }
}

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let cache = env::temp_dir().join(format!("cacache-torn-index-{}", process::id()));
    cacache::write_sync(&cache, KEY, "old")?;
    cacache::write_sync(&cache, KEY, "interrupted")?;

    let bucket = find_only_file(&cache.join("index-v5"))?;
    let offset = fs::read_to_string(&bucket)?.rfind('é').ok_or("the index lacks the key")?;
    File::options().write(true).open(&bucket)?.set_len(offset as u64 + 1)?;

    cacache::write_sync(&cache, KEY, "new")?;
    let text = String::from_utf8(cacache::read_sync(&cache, KEY)?)?;
    fs::remove_dir_all(&cache)?;

    println!("after a write of \"new\", a read returns {text:?}");
    Ok(if text == "new" { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

//! Counts the instructions that a piece of work executes, by source file.
//! Unlike times, these counts do not depend on the load of the machine.
//!
//! The work runs in a child process under valgrind. Callgrind reports how often each address was executed,
//! and `addr2line` maps addresses to source lines. Inlined code counts for the file in which it is written.
//! Code of the standard library counts for the file that calls it.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

/// Runs the work to be counted. It is never inlined, because callgrind finds it by its name.
#[inline(never)]
pub(crate) fn counted<T>(work: impl FnOnce() -> T) -> T {
    std::hint::black_box(work())
}

/// Number of executed instructions for each source file of this project.
pub(crate) struct Profile(BTreeMap<String, u64>);

/// Runs this program with these arguments under callgrind.
///
/// # Errors
/// Returns a message if a tool is missing or fails.
pub(crate) fn profile(words: [&str; 2]) -> Result<Profile, String> {
    let own = std::env::current_exe().expect("a program knows where it lies");
    let folder = own.parent().expect("a program lies in a folder");
    let out = folder.join(format!("callgrind.{}", std::process::id()));
    let status = Command::new("valgrind")
        .args(["--tool=callgrind", "--dump-instr=yes", "--dump-line=no", "--compress-pos=no"])
        .args(["--compress-strings=no", "--toggle-collect=*instructions::counted*", "--quiet"])
        .arg(format!("--callgrind-out-file={}", out.display()))
        .arg(&own)
        .args(words)
        .stdout(Stdio::null())
        .status()
        .map_err(|error| format!("valgrind does not run: {error}"))?;

    if !status.success() {
        return Err(format!("callgrind ended with {status}"));
    }

    let counts = std::fs::read_to_string(&out).map_err(|error| format!("{}: {error}", out.display()))?;
    std::fs::remove_file(&out).map_err(|error| format!("{}: {error}", out.display()))?;
    by_file(&own, &executed(&own, &counts))
}

/// Returns how often each address of the program was executed. All other libraries count as address 0.
fn executed(own: &Path, counts: &str) -> BTreeMap<u64, u64> {
    let own = format!("ob={}", own.display());
    let mut here = false;
    let mut is_call = false;
    let mut executed = BTreeMap::new();
    for line in counts.lines() {
        if line.starts_with("ob=") {
            here = line == own;
        } else if line.starts_with("calls=") {
            // The next line is the total cost of the call.
            // Skip it, because the called function reports its own cost.
            is_call = true;
        } else if let Some((address, count)) = line.strip_prefix("0x").and_then(|line| line.split_once(' '))
            && !std::mem::take(&mut is_call)
        {
            let address = if here { u64::from_str_radix(address, 16).expect("an address") } else { 0 };
            *executed.entry(address).or_default() += count.trim().parse::<u64>().expect("a count");
        }
    }
    executed
}

fn by_file(own: &Path, executed: &BTreeMap<u64, u64>) -> Result<Profile, String> {
    let mut child = Command::new("addr2line")
        .args(["-a", "-i", "-e"])
        .arg(own)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("addr2line does not run: {error}"))?;

    let mut asked = child.stdin.take().expect("it is piped");
    let addresses = executed.keys().fold(String::new(), |mut all, address| {
        _ = writeln!(all, "{address:#x}");
        all
    });

    let writer = std::thread::scope(|scope| {
        // Write in a second thread, because the pipes would otherwise block when they are full.
        let writer = scope.spawn(move || asked.write_all(addresses.as_bytes()));
        let output = child.wait_with_output();
        (writer.join().expect("it does not panic"), output)
    });

    let (Ok(()), Ok(output)) = writer else { return Err("addr2line ended early".into()) };
    let mut files = BTreeMap::new();
    let text = String::from_utf8_lossy(&output.stdout);

    // addr2line lists the address itself first, and then the places where it was inlined, the innermost
    // first.
    for places in text.split("\n0x").map(|part| part.trim_start_matches("0x")) {
        let (address, places) = places.split_once('\n').unwrap_or((places, ""));
        let count = u64::from_str_radix(address, 16).ok().and_then(|address| executed.get(&address));
        let file = places
            .lines()
            .find_map(of_this_project)
            .unwrap_or("elsewhere: what is not inlined, or has no lines");
        *files.entry(file.to_owned()).or_default() += count.copied().unwrap_or(0);
    }
    Ok(Profile(files))
}

/// Returns the path relative to the project if the file belongs to it.
fn of_this_project(place: &str) -> Option<&str> {
    let (file, _) = place.rsplit_once(':')?;
    let file =
        file.strip_prefix(env!("CARGO_MANIFEST_DIR")).map_or(file, |file| file.trim_start_matches('/'));
    ["crates/engine/", "crates/node/", "crates/search/", "src/", "benches/"]
        .iter()
        .any(|folder| file.starts_with(folder))
        .then_some(file)
}

impl Profile {
    pub(crate) fn total(&self) -> u64 {
        self.0.values().sum()
    }

    /// Returns the files and their instruction counts, the highest first.
    pub(crate) fn by_cost(&self) -> Vec<(&str, u64)> {
        let mut files: Vec<(&str, u64)> = self.0.iter().map(|(file, count)| (&**file, *count)).collect();
        files.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        files
    }
}

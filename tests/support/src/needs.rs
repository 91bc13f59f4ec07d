//! What a test may need from its machine, how each need is probed, and how to meet it.
//!
//! A probe tries the capability itself.
//! It never runs rumormill, whose bugs would otherwise skip the tests that should find them.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tracing;

use std::collections::BTreeMap;
use std::io::{ErrorKind, Write as _};
use std::sync::{Mutex, PoisonError};

use crate::{Workspace, fixed_command};

/// All that traced programs may need: [`BASIC_TRACING`], simulated sockets, and fixed memory addresses.
pub const TRACING: &str = "all rights to trace processes";

/// What a container permits by default. That is enough for a program on stdin and stdout, if the test accepts
/// the warning about random addresses.
pub const BASIC_TRACING: &str = "the right to trace processes";

/// A private mount namespace in which /proc can be hidden or replaced.
pub const WITHOUT_PROC: &str = "a mount namespace";

/// A private network namespace.
pub const WITHOUT_NETWORK: &str = "a network namespace";

/// Private namespaces of all kinds.
pub const NAMESPACES: &str = "nested namespaces with IPv6";

/// The right to become another user, and to trace that user's processes.
pub const OTHER_USERS: &str = "root with the capability SYS_PTRACE";

/// The right to mount a file system in a file.
pub const LOOP_DEVICE: &str = "root and a loop device";

/// The SDK of .NET, for which Debian has no package.
pub const DOTNET: &str = "dotnet";

/// pytest, whose Python can import junitparser.
pub const JUNIT_PARSER: &str = "pytest with junitparser";

/// The device on which every write fails for lack of space.
pub const DEV_FULL: &str = "/dev/full";

/// A file system that takes any bytes as a name. That of macOS does not.
pub const NON_UTF8_NAMES: &str = "file names that are not UTF-8";

/// Why a need is not met, and what to do about it.
#[derive(Clone)]
struct Lack {
    reason: String,
    remedy: &'static str,
}

/// Returns whether this machine lacks one of these needs, and then says on the terminal that the calling test
/// is skipped, why, and how to run it. A need is a constant of this module, or the name of a program.
///
/// # Panics
/// If it lacks one that the gate requires, and `RUMORMILL_NO_SKIP` is set.
pub fn skip_without(needs: &[&str]) -> bool {
    let missing = needs.iter().find_map(|need| Some((need, probe_once(need).err()?)));
    let Some((need, Lack { reason, remedy })) = missing else { return false };

    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    let notice = format!("{test} needs {need}, but {reason}. To run it, {remedy}.");
    let may_skip = std::env::var_os("RUMORMILL_NO_SKIP").is_none() || is_optional_in_gate(need);
    assert!(may_skip, "RUMORMILL_NO_SKIP is set, and {notice}");

    // Unlike eprintln!, this is shown for tests that pass.
    _ = std::io::stderr().write_all(format!("skipped: {notice}\n").as_bytes());
    true
}

/// Returns whether the gate does without this need. It may run in a container, and as any user.
fn is_optional_in_gate(need: &str) -> bool {
    match need {
        WITHOUT_PROC | WITHOUT_NETWORK | NAMESPACES | LOOP_DEVICE | DOTNET => true,
        OTHER_USERS => try_script("[ $(id -u) = 0 ]", "become root").is_err(),
        _ => false,
    }
}

fn probe_once(need: &str) -> Result<(), Lack> {
    static RESULTS: Mutex<BTreeMap<String, Result<(), Lack>>> = Mutex::new(BTreeMap::new());
    let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
    results.entry(need.to_owned()).or_insert_with(|| probe(need)).clone()
}

fn probe(need: &str) -> Result<(), Lack> {
    const INSTALL: &str = "install that program, and add it to PATH";
    const ALLOW_NAMESPACES: &str = "use Linux with user namespaces; in Docker or Podman, add --privileged";

    if cfg!(not(unix)) {
        return Err(Lack { reason: "tests use that only on Unix".to_owned(), remedy: "use WSL2" });
    }

    match need {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        BASIC_TRACING => tracing::trace_child(),
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        TRACING => tracing::trace_child().and(tracing::copy_file_of_child()).and(tracing::fix_addresses()),
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        BASIC_TRACING | TRACING => {
            Err(Lack { reason: "this platform has no tracer".to_owned(), remedy: "use x86-64 Linux" })
        }
        WITHOUT_PROC => try_script("unshare -rm mount -t tmpfs none /proc", ALLOW_NAMESPACES),
        WITHOUT_NETWORK => try_script("unshare -rn true", ALLOW_NAMESPACES),
        NAMESPACES => {
            try_script("unshare -rmuin unshare --map-user 1 ls /proc/net/if_inet6", ALLOW_NAMESPACES)
        }
        // Only a process that may trace another can follow the links in its folder of /proc.
        OTHER_USERS => try_script(
            "setpriv --reuid 65534 sh -c 'yes $$' | { read -r pid && readlink -v /proc/$pid/exe; }",
            "become root; in Docker or Podman, add --cap-add SYS_PTRACE",
        ),
        LOOP_DEVICE => {
            try_script("unshare --mount losetup --find", "become root; in Docker, add --privileged")
        }
        DEV_FULL => write_to_dev_full(),
        NON_UTF8_NAMES => {
            try_script(r#"touch "$(printf 'caf\351')""#, "set TMPDIR to a file system of Linux")
        }
        JUNIT_PARSER => try_script(
            "echo 'def test(): import junitparser' > test_import.py && pytest -q",
            "use `pip install pytest junitparser`",
        ),
        "python3" => try_script(
            "python3 -c 'import sys; assert sys.version_info >= (3, 10), sys.version.split()[0]'",
            "install Python 3.10 or later",
        ),
        // rustup and other version managers have a launcher for each tool, whether or not they can start it.
        "rustfmt" => try_script("rustfmt --version", "use `rustup component add rustfmt`"),
        "cc" | "c++" | DOTNET | "node" | "pytest" | "ruby" => {
            try_script(&format!("{need} --version"), INSTALL)
        }
        "go" => try_script("go version", INSTALL),
        program => try_script(&format!("command -v '{program}'"), INSTALL),
    }
}

/// Runs a shell script in an empty folder. If it fails, the reason has its last line of stderr.
fn try_script(script: &str, remedy: &'static str) -> Result<(), Lack> {
    let workspace = Workspace::new();
    let error = match fixed_command("sh").args(["-c", script]).current_dir(workspace.path("")).output() {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            stderr.lines().last().map_or_else(|| output.status.to_string(), str::to_owned)
        }
        Err(error) => error.to_string(),
    };

    Err(Lack { reason: format!("`{script}` fails ({error})"), remedy })
}

fn write_to_dev_full() -> Result<(), Lack> {
    let device = std::fs::File::options().write(true).open(DEV_FULL);
    let reason = match device.and_then(|mut device| device.write_all(b"x")) {
        Err(error) if error.kind() == ErrorKind::StorageFull => return Ok(()),
        Err(error) => format!("it cannot be used ({error})"),
        Ok(()) => "a write to it succeeds".to_owned(),
    };
    Err(Lack { reason, remedy: "use Linux" })
}

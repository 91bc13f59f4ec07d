//! A host has process ids and cores of its own, reaches no real process, and has no io_uring.

#![expect(unsafe_code, reason = "it calls the C library")]

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io, process};

use libc::{ENOSYS, ESRCH};
use rumormill_hosts::{Result, Test};

use crate::{assert_says, run_on_host};

fn to_errno(result: impl Into<i64>) -> Option<i32> {
    if result.into() == -1 { io::Error::last_os_error().raw_os_error() } else { None }
}

/// Returns whether a process lives, and asserts that all ways to ask for that agree.
fn is_alive(id: u32) -> Result<bool> {
    // SAFETY: these calls have no pointers, and send no signal.
    let errors = unsafe {
        [
            to_errno(libc::kill(id.cast_signed(), 0)),
            to_errno(libc::syscall(libc::SYS_kill, id, 0)),
            to_errno(libc::getpgid(id.cast_signed())),
        ]
    };
    let is_alive = Path::new(&format!("/proc/{id}")).exists();
    assert_eq!(errors, [(!is_alive).then_some(ESRCH); 3]);

    let mut entries = fs::read_dir("/proc")?.flatten();
    assert_eq!(entries.any(|entry| entry.file_name() == *id.to_string()), is_alive);
    Ok(is_alive)
}

fn take_pid_file() -> Result<u32> {
    if let Ok(text) = fs::read_to_string("server.pid")
        && is_alive(text.parse()?)?
    {
        return Err("another server is running".into());
    }
    fs::write("server.pid", process::id().to_string())?;
    Ok(process::id())
}

#[test]
fn a_pid_file_keeps_out_a_second_server_but_not_a_restart() {
    Test::new("pid-file", |sim| _ = sim.host("db", async || take_pid_file())).assert_script(async |script| {
        let first = script.on("db", async |id: &mut u32| Ok(*id)).await?;
        assert!(script.on("db", async |_: &mut u32| Ok(take_pid_file().is_err())).await?);
        assert!(!is_alive(first)?);

        script.kill("db");
        script.restart("db");
        let second = script.on("db", async |id: &mut u32| Ok(*id)).await?;
        assert_eq!(BTreeSet::from([first, second, process::id()]).len(), 3);
        Ok(())
    });
}

#[test]
fn a_process_has_the_same_id_everywhere() {
    let code = async || {
        let id = process::id();
        assert!(id > 1 << 22, "a real process could have the id {id}");
        assert_eq!(tokio::task::spawn_blocking(process::id).await?, id);
        assert_eq!(fs::read_link("/proc/self")?, Path::new(&id.to_string()));
        assert!(fs::read_to_string(format!("/proc/{id}/stat"))?.starts_with(&format!("{id} (")));
        assert!(fs::read_to_string("/proc/self/status")?.contains(&format!("\nPid:\t{id}\n")));
        assert_eq!(fs::read_link(format!("/proc/{id}/exe"))?, std::env::current_exe()?);
        assert!(is_alive(std::os::unix::process::parent_id())?);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

/// A process ignores SIGURG unless it has a handler, so a failure of this test harms nothing.
#[test]
fn no_signal_reaches_the_test_program() {
    let real_id = process::id().cast_signed();
    let code = async move || {
        // SAFETY: these calls have no pointers.
        unsafe {
            assert_eq!(to_errno(libc::kill(real_id, libc::SIGURG)), Some(ESRCH));
            assert_eq!(
                to_errno(libc::syscall(libc::SYS_tgkill, real_id, real_id, libc::SIGURG)),
                Some(ESRCH)
            );
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);

    // SAFETY: likewise.
    let senders =
        [|| unsafe { libc::kill(libc::getpid(), libc::SIGURG) }, || unsafe { libc::raise(libc::SIGURG) }];
    for send in senders {
        assert_says(
            run_on_host(async move || Ok(_ = send())).as_deref(),
            &["REFUSED  app sends itself a signal"],
        );
    }
}

#[test]
fn a_host_has_two_cores_whatever_the_real_machine_allows() {
    let code = async || {
        assert_eq!(std::thread::available_parallelism()?.get(), 2);
        // SAFETY: the call has no pointers.
        assert_eq!(unsafe { libc::sysconf(libc::_SC_NPROCESSORS_ONLN) }, 2);
        assert_eq!(fs::read_to_string("/proc/cpuinfo")?.matches("model name\t: simulated").count(), 2);
        assert_eq!(fs::read_to_string("/sys/devices/system/cpu/online")?, "0-1\n");
        assert_eq!(fs::read_to_string("/proc/self/cgroup")?, "0::/\n");
        assert_eq!(fs::read_to_string("/sys/fs/cgroup/cpu.max")?, "max 100000\n");
        Ok(())
    };

    let on_one_core = std::thread::spawn(move || {
        // SAFETY: zeros are an empty set, and the call gets its size.
        unsafe {
            let mut set = std::mem::zeroed();
            libc::CPU_SET(libc::sched_getcpu() as usize, &mut set);
            assert_eq!(libc::sched_setaffinity(0, size_of_val(&set), &set), 0);
        }
        run_on_host(code)
    });
    assert_eq!(on_one_core.join().unwrap(), None);
}

#[test]
fn a_host_has_no_io_uring() {
    let code = async || {
        // SAFETY: Linux would reject the null pointer.
        let result = unsafe { libc::syscall(libc::SYS_io_uring_setup, 1, std::ptr::null::<u8>()) };
        assert_eq!(to_errno(result), Some(ENOSYS));
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

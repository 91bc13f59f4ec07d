//! A host can read real files, but no way leads it to a change of one.

use std::ffi::CString;
use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

use rumormill_hosts::Test;
use rumormill_hosts::probes::run_calmly;

use crate::{assert_says, create_real_folder, run_on_host};

/// Runs some code on a host, and returns its refusal or failure. An error of the code is no failure.
fn run(code: impl Fn() -> io::Result<()> + Clone + Send + Sync + 'static) -> Option<String> {
    run_calmly(Test::new("real-files", move |sim| {
        let code = code.clone();
        sim.host("app", async move || Ok(code().is_ok())).eventually(async |_| Ok(()));
    }))
}

/// Returns all that a change below a folder would alter.
fn describe_tree(path: &Path) -> Vec<String> {
    let it = fs::symlink_metadata(path).expect("it was listed");
    let times = [it.mtime(), it.mtime_nsec(), it.ctime(), it.ctime_nsec()];
    let mut lines = vec![format!("{path:?} {:o} {times:?} {:?}", it.mode(), fs::read(path).ok())];
    if it.is_dir() {
        let entries = fs::read_dir(path).expect("it is a folder").flatten();
        lines.extend(entries.flat_map(|entry| describe_tree(&entry.path())));
    }
    lines.sort();
    lines
}

fn to_c(path: &Path) -> CString {
    CString::new(path.as_os_str().as_encoded_bytes()).expect("a path has no zero")
}

type Change = fn(&Path) -> io::Result<()>;

#[expect(unsafe_code, reason = "it calls the C library")]
const CHANGES: [Change; 15] = [
    |path| fs::write(path, "new"),
    |path| File::options().append(true).open(path).map(drop),
    |path| fs::remove_file(path),
    |path| fs::rename(path, "own"),
    |path| fs::write("own", "new").and_then(|()| fs::rename("own", path)),
    |path| fs::set_permissions(path, Permissions::from_mode(0o600)),
    |path| File::open(path)?.set_permissions(Permissions::from_mode(0o600)),
    |path| File::open(path)?.set_modified(UNIX_EPOCH),
    |path| std::os::unix::fs::chown(path, None, None),
    |path| {
        // SAFETY: the arguments are strings of C.
        unsafe { libc::fopen(to_c(path).as_ptr(), c"w".as_ptr()) };
        Ok(())
    },
    |path| {
        // SAFETY: the path is a string of C.
        unsafe { libc::truncate(to_c(path).as_ptr(), 0) };
        Ok(())
    },
    |path| {
        // SAFETY: the path is a string of C.
        unsafe { libc::syscall(libc::SYS_unlinkat, libc::AT_FDCWD, to_c(path).as_ptr(), 0) };
        Ok(())
    },
    // Only x86-64 has `unlink`. ARM has `renameat`, although the crate libc lacks its number.
    |path| {
        let path = to_c(path);
        // SAFETY: the path is a string of C.
        unsafe {
            #[cfg(target_arch = "x86_64")]
            libc::syscall(libc::SYS_unlink, path.as_ptr());
            #[cfg(target_arch = "aarch64")]
            libc::syscall(38, libc::AT_FDCWD, path.as_ptr(), libc::AT_FDCWD, path.as_ptr());
        }
        Ok(())
    },
    |path| {
        // SAFETY: the path is a string of C.
        unsafe { libc::syscall(libc::SYS_fchmodat, libc::AT_FDCWD, to_c(path).as_ptr(), 0o600) };
        Ok(())
    },
    |path| {
        let folder = File::open(path.parent().expect("it has a name"))?;
        let name = to_c(path.file_name().expect("it has a name").as_ref());
        // SAFETY: the name is a string of C.
        unsafe { libc::openat(folder.as_raw_fd(), name.as_ptr(), libc::O_RDONLY | libc::O_TRUNC) };
        Ok(())
    },
];

#[test]
fn no_path_leads_to_a_change_of_a_real_file() {
    let top = create_real_folder("guarded");
    fs::create_dir(top.join("real")).unwrap();
    fs::write(top.join("real/file"), "old").unwrap();
    symlink("real", top.join("link")).unwrap();
    symlink("real/file", top.join("file-link")).unwrap();
    symlink("real/missing", top.join("dangling")).unwrap();
    let folder = File::open(top.join("real")).unwrap();
    let before = describe_tree(&top);

    let by_descriptor = format!("/proc/self/fd/{}/file", folder.as_raw_fd());
    for name in
        ["real/file", "link/file", "file-link", "real/../link/file", "new/../real/file", &by_descriptor]
    {
        for (index, change) in CHANGES.into_iter().enumerate() {
            let paths = (top.join("new"), top.join(name));
            let message = run(move || fs::create_dir(&paths.0).and_then(|()| change(&paths.1)));
            assert!(
                message.is_some_and(|it| it.contains("REFUSED  app changes the real file")),
                "{name}, {index}"
            );
        }
    }

    let path = top.join("dangling");
    assert_says(run(move || fs::write(&path, "new")).as_deref(), &["dangling\" (`open`)", "move it away"]);
    let path = top.join("real");
    assert_says(run(move || fs::remove_dir_all(&path)).as_deref(), &["file\" (`unlink`)"]);

    let paths = (top.join("link/own"), top.join("real/own"));
    let code = move || {
        fs::write(&paths.0, "new").unwrap();
        assert_eq!(fs::read(&paths.1).unwrap(), b"new");
        Ok(())
    };
    assert_eq!(run(code), None);
    assert_eq!(describe_tree(&top), before);
}

#[test]
fn a_file_that_was_opened_outside_a_host_cannot_be_changed() {
    let path = create_real_folder("opened").join("file");
    let file = Arc::new(File::create(&path).unwrap());
    let changes: [fn(&File) -> io::Result<()>; 4] = [
        |mut file| file.write_all(b"new"),
        |file| std::os::unix::fs::FileExt::write_all_at(file, b"new", 0),
        |file| file.set_len(3),
        |mut file| io::copy(&mut File::open("Cargo.toml")?, &mut file).map(drop),
    ];
    for change in changes {
        let file = Arc::clone(&file);
        assert_says(
            run(move || change(&file)).as_deref(),
            &["REFUSED  app changes the real file", "opened/file"],
        );
    }
    assert_eq!(fs::read(path).unwrap(), b"");
}

#[test]
fn real_files_can_be_read() {
    let code = async || {
        assert!(tokio::fs::read_to_string("Cargo.toml").await?.contains("rumormill-hosts"));
        fs::create_dir_all(env!("CARGO_TARGET_TMPDIR"))?;
        fs::copy("Cargo.toml", "copy")?;
        let names: Vec<_> = fs::read_dir(".")?.flatten().map(|entry| entry.file_name()).collect();
        assert!(names.contains(&"Cargo.toml".into()) && names.contains(&"copy".into()), "{names:?}");
        // Linux itself may refuse this, for example if stderr is a socket.
        _ = File::options().append(true).open("/dev/stderr").and_then(|mut log| log.write(b""));
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_failure_names_a_real_file_among_those_of_its_host() {
    let folder: PathBuf = create_real_folder("leftover");
    fs::write(folder.join("snapshot"), "old").unwrap();
    let message = run(move || {
        fs::write(folder.join("log"), "")?;
        assert!(fs::read(folder.join("snapshot")).is_err(), "a new node has a snapshot");
        Ok(())
    });
    assert_says(message.as_deref(), &["a new node has a snapshot", "leftover/snapshot"]);
}

#[test]
#[expect(unsafe_code, reason = "it calls the C library")]
fn what_the_disk_lacks_is_refused_by_name() {
    assert_says(run(|| symlink("a", "b")).as_deref(), &["REFUSED  app uses a symbolic link", "plain files"]);
    assert_says(run(|| fs::hard_link("Cargo.toml", "b")).as_deref(), &["a hard link"]);
    let lock_twice = || [File::create("a")?, File::create("a")?].iter().try_for_each(File::lock);
    assert_says(run(lock_twice).as_deref(), &["waits for a lock"]);

    let path = to_c(&create_real_folder("special").join("pipe"));
    let create_pipe = move || {
        // SAFETY: the path is a string of C.
        unsafe { libc::mknod(path.as_ptr(), libc::S_IFIFO | 0o600, 0) };
        Ok(())
    };
    assert_says(run(create_pipe).as_deref(), &["`mknod`"]);

    let map = || {
        let file = File::create("a")?;
        // SAFETY: the kernel chooses the address, and nothing uses the map.
        unsafe {
            libc::mmap(std::ptr::null_mut(), 1, libc::PROT_READ, libc::MAP_SHARED, file.as_raw_fd(), 0)
        };
        Ok(())
    };
    assert_says(run(map).as_deref(), &["`mmap`"]);
}

#[test]
fn a_file_in_a_static_is_refused() {
    static LOG: Mutex<Option<File>> = Mutex::new(None);
    let code = || LOG.lock().unwrap().get_or_insert(File::create("log")?).write_all(b"a");
    assert_eq!(run(code), None);
    assert_says(run(code).as_deref(), &["REFUSED  app uses a file of another host", "static"]);
}

//! Calls of `std::fs` and of the C library on a host. The real disk is their oracle.

use std::ffi::{CStr, CString};
use std::fmt::Debug;
use std::fs::{self, File, Permissions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use rumormill_hosts::Test;
use rumormill_hosts::probes::run_calmly;
use rumormill_node::rng::{Key, Stream};

use crate::{SECOND, create_real_folder, run_on_host};

const SEED_COUNT: u64 = 60;
const CALLS_PER_SEED: usize = 150;

const PATHS: [&str; 14] =
    ["a", "a", "b", "b", "c", "a/a", "a/b", "b/a", "a/a/a", "a/", "b/.", "./c", "a/../b", "a/a/../b"];

/// Makes random calls within a folder.
struct Caller {
    folder: PathBuf,
    rng: Stream,
    files: [Option<File>; 3],
}

fn describe(result: io::Result<impl Debug>) -> String {
    // File systems differ in their error for a folder that is not empty.
    let to_errno = |error: io::Error| {
        error.raw_os_error().map(|it| if it == libc::EEXIST { libc::ENOTEMPTY } else { it })
    };
    format!("{:?}", result.map_err(to_errno))
}

fn describe_file(metadata: io::Result<fs::Metadata>) -> String {
    describe(metadata.map(|it| it.is_file().then_some(it.len())))
}

fn list(folder: &Path) -> io::Result<Vec<(String, bool)>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        assert_eq!(entry.file_type()?.is_dir(), entry.metadata()?.is_dir());
        entries.push((entry.file_name().to_string_lossy().into_owned(), entry.file_type()?.is_dir()));
    }
    entries.sort();
    Ok(entries)
}

impl Caller {
    fn draw_bytes(&mut self) -> Vec<u8> {
        vec![self.rng.below(256) as u8; self.rng.pick_one(&[0, 1, 7, 5_000])]
    }

    fn call_with_path(&mut self) -> String {
        let [name, other_name] = [(); 2].map(|()| self.rng.pick_one(&PATHS));
        let [path, other] = [name, other_name].map(|name| self.folder.join(name));
        let call = self.rng.below(17);
        let result = match call {
            0 => describe(fs::write(&path, self.draw_bytes())),
            1 => describe(fs::read(&path)),
            2 | 3 => describe(fs::create_dir(&path)),
            4 => describe(fs::create_dir_all(&path)),
            5 => describe(fs::remove_file(&path)),
            6 => describe(fs::remove_dir(&path)),
            7 => describe(fs::remove_dir_all(&path)),
            // If neither path has a folder, either error is right.
            8 if !path.with_file_name(".").is_dir() => fs::rename(&path, &other).is_ok().to_string(),
            8 => describe(fs::rename(&path, &other)),
            9 => describe(fs::copy(&path, &other)),
            10 => describe_file(fs::symlink_metadata(&path)),
            11 => describe(list(&path)) + &describe(list(&self.folder)),
            12 => {
                describe(fs::canonicalize(&path).map(|it| it.strip_prefix(&self.folder).map(Path::to_owned)))
            }
            13 => {
                let result = fs::set_permissions(&path, Permissions::from_mode(0o750));
                describe(result.and_then(|()| Ok(fs::metadata(&path)?.mode() & 0o777)))
            }
            14 => describe(fs::metadata(&path).and_then(|it| Ok(it.ino() == fs::metadata(&other)?.ino()))),
            _ => {
                let [reads, writes, appends, truncates, creates, is_new] =
                    [2, 4, 1, 1, 3, 1].map(|odds| self.rng.below(5) < odds);
                let mut options = File::options();
                options.read(reads).write(writes).append(appends).truncate(truncates);
                let file = options.create(creates).create_new(is_new).open(&path);
                describe(file.map(|file| self.files[self.rng.below(3) as usize] = Some(file)))
            }
        };
        format!("{call} on {name} and {other_name}: {result}")
    }

    fn call_on_file(&mut self) -> String {
        let [slot, other_slot] = [(); 2].map(|()| self.rng.below(3) as usize);
        let mut bytes = self.draw_bytes();
        let offset = self.rng.pick_one(&[0, 3, 4_096, 6_000]);
        let call = self.rng.below(12);

        // The position in a folder depends on the file system.
        let Some(mut file) = self.files[slot].as_ref() else { return "no file".to_owned() };
        let is_folder = file.metadata().is_ok_and(|it| it.is_dir());
        let result = match call {
            0 => describe(file.write(&bytes)),
            1 => describe(file.write_at(&bytes, offset)),
            2 => describe(file.read(&mut bytes).map(|count| &bytes[..count])),
            3 => describe(file.read_at(&mut bytes, offset).map(|count| &bytes[..count])),
            4 if !is_folder => describe(file.seek(SeekFrom::End(3 - offset as i64))),
            5 if !is_folder => describe(file.seek(SeekFrom::Current(offset as i64 - 4))),
            6 => describe(file.set_len(offset)),
            7 => describe(file.sync_all()),
            8 => format!("{:?}", if offset == 0 { file.try_lock_shared() } else { file.try_lock() }),
            9 => describe(file.unlock()),
            10 => describe(file.try_clone().map(|copy| self.files[other_slot] = Some(copy))),
            _ => describe_file(file.metadata()),
        };
        format!("{call} on the file {slot}: {result}")
    }
}

fn make_random_calls(folder: &Path, seed: u64) -> Vec<String> {
    let mut caller = Caller {
        folder: folder.to_owned(),
        rng: Key::new(seed, "calls").stream(),
        files: [None, None, None],
    };
    let call = |_| if caller.rng.below(3) == 0 { caller.call_on_file() } else { caller.call_with_path() };
    (0..CALLS_PER_SEED).map(call).collect()
}

/// Asserts that some code observes the same in an empty folder on a host as on the real disk.
#[track_caller]
fn compare(name: &str, code: impl Fn(&Path) -> Vec<String> + Copy + Send + Sync + 'static) {
    let folder = create_real_folder(name);
    let log = Arc::new(Mutex::new(Vec::new()));
    let shared = (folder.clone(), Arc::clone(&log));
    let test = Test::new(name, move |sim| {
        let (folder, log) = shared.clone();
        let main = async move || {
            *log.lock().expect("no run has panicked") = code(&folder);
            Ok(())
        };
        sim.host("db", main).eventually(async |()| Ok(()));
    });
    assert_eq!(run_calmly(test), None);
    assert_eq!(fs::read_dir(&folder).expect("it exists").count(), 0, "the host has left real files");

    let simulated = log.lock().expect("no run has panicked");
    let real = code(&folder);
    if let Some(index) = (0..real.len()).find(|index| simulated.get(*index) != Some(&real[*index])) {
        panic!(
            "after {:#?}\nLinux has {:?}\na host has {:?}",
            &real[..index],
            real[index],
            simulated.get(index)
        );
    }
}

#[test]
fn random_calls_have_the_results_of_the_real_disk() {
    for seed in 0..SEED_COUNT {
        compare("random-calls", move |folder| make_random_calls(folder, seed));
    }
}

#[test]
#[expect(unsafe_code, reason = "it calls the C library")]
fn streams_and_listings_of_c_have_the_results_of_the_real_disk() {
    compare("calls-of-c", |folder| {
        let to_path = |name: &str| CString::new(format!("{}/{name}", folder.display())).unwrap();
        let mut results: Vec<i64> = Vec::new();
        let mut line = [0; 20];
        // SAFETY: all strings end with a zero, and no stream or listing is used after it has been closed.
        unsafe {
            let template = to_path("logXXXXXX").into_raw();
            let stream = libc::fdopen(libc::mkstemp(template), c"w".as_ptr());
            libc::fputs(c"first\n".as_ptr(), stream);
            results.extend([libc::fflush(stream), libc::fsync(libc::fileno(stream))].map(i64::from));
            results.push(libc::posix_fallocate(libc::fileno(stream), 0, 8).into());
            libc::fclose(stream);
            results.push(libc::rename(CString::from_raw(template).as_ptr(), to_path("log").as_ptr()).into());

            let stream = libc::fopen(to_path("log").as_ptr(), c"ab+".as_ptr());
            libc::fputs(c"second\n".as_ptr(), stream);
            libc::fseek(stream, 8, libc::SEEK_SET);
            libc::fgets(line.as_mut_ptr(), 20, stream);
            results.push(libc::ftell(stream));
            libc::fclose(stream);
            results.push(libc::fopen(to_path("log").as_ptr(), c"wx".as_ptr()).is_null().into());

            let mut status: libc::stat = std::mem::zeroed();
            libc::truncate(to_path("log").as_ptr(), 3);
            results.extend([libc::stat(to_path("log").as_ptr(), &mut status).into(), status.st_size]);
            results.push((status.st_mode & 0o777).into());

            let listing = libc::opendir(to_path("").as_ptr());
            for _ in 0..2 {
                results.push((0..).take_while(|_| !libc::readdir(listing).is_null()).count() as i64);
                results.push(libc::unlinkat(libc::dirfd(listing), c"log".as_ptr(), 0).into());
                libc::rewinddir(listing);
            }
            libc::closedir(listing);
            vec![format!("{results:?}"), format!("{:?}", CStr::from_ptr(line.as_ptr()))]
        }
    });
}

#[test]
#[expect(unsafe_code, reason = "it calls the C library")]
fn locks_on_ranges_through_syscall_have_the_results_of_the_real_disk() {
    compare("range-locks", |folder| {
        let open = || File::options().read(true).append(true).create(true).open(folder.join("file")).unwrap();
        let mut files = [open(), open(), open()];
        let mut rng = Key::new(1, "locks").stream();
        let mut call = |index: usize| {
            if index.is_multiple_of(20) {
                files[rng.below(2) as usize] =
                    if index.is_multiple_of(40) { open() } else { files[2].try_clone().unwrap() };
            }
            let mut lock = libc::flock {
                l_type: rng.pick_one(&[libc::F_RDLCK, libc::F_WRLCK, libc::F_UNLCK]) as _,
                l_whence: libc::SEEK_SET as _,
                l_start: rng.below(12) as i64,
                l_len: rng.pick_one(&[-2, 0, 1, 1, 3]),
                l_pid: 0,
            };
            let asks = i32::from(lock.l_type) != libc::F_UNLCK && rng.below(3) == 0;
            let command = if asks { libc::F_OFD_GETLK } else { libc::F_OFD_SETLK };
            let fd = files[rng.below(3) as usize].as_raw_fd();
            // SAFETY: both commands take a lock.
            let result = unsafe { libc::syscall(libc::SYS_fcntl, fd, command, &raw mut lock) };
            let error = (result < 0).then(|| io::Error::last_os_error().kind());
            format!("{error:?}, {}", i32::from(lock.l_type) == libc::F_UNLCK)
        };
        (0..400).map(&mut call).collect()
    });
}

#[test]
fn files_have_the_times_of_their_host() {
    let code = async || {
        let created_at = SystemTime::now();
        fs::write("log", "a")?;
        tokio::time::sleep(60 * SECOND).await;
        fs::rename("log", "old")?;
        assert_eq!(fs::metadata("old")?.modified()?, created_at);

        let file = File::options().append(true).open("old")?;
        (&file).write_all(b"b")?;
        assert_eq!(
            (file.metadata()?.created()?, file.metadata()?.modified()?),
            (created_at, SystemTime::now())
        );

        file.set_modified(SystemTime::now() - 5 * SECOND)?;
        let age = tokio::task::spawn_blocking(move || {
            file.metadata()?.modified()?.elapsed().map_err(io::Error::other)
        });
        assert_eq!(age.await??.as_secs(), 5);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

/// Lock files and readers of logs learn in this way that their file is gone. Real file systems differ in the
/// links of folders, so the real disk is no oracle.
#[test]
#[expect(unsafe_code, reason = "it calls the C library")]
fn what_is_removed_or_replaced_has_no_link() {
    fn count_links(file: &File) -> io::Result<u64> {
        // SAFETY: zeros are a valid status, and the call only writes to it.
        let status = unsafe {
            let mut status = std::mem::zeroed();
            libc::fstat(file.as_raw_fd(), &mut status);
            status
        };
        // The standard library calls `statx`.
        let count = file.metadata()?.nlink();
        assert_eq!(status.st_nlink, count as libc::nlink_t);
        Ok(count)
    }

    let code = async || {
        let old = File::create("log")?;
        let new = File::create("draft")?;
        fs::rename("draft", "log")?;
        assert_eq!((count_links(&old)?, count_links(&new)?), (0, 1));
        fs::remove_file("log")?;
        assert_eq!(count_links(&new)?, 0);

        fs::create_dir_all("data/inner")?;
        let outer = File::open("data")?;
        let inner = File::open("data/inner")?;
        assert_eq!((count_links(&outer)?, count_links(&inner)?), (3, 2));
        fs::remove_dir("data/inner")?;
        assert_eq!((count_links(&outer)?, count_links(&inner)?), (2, 0));
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_host_has_a_working_folder_of_its_own() {
    let real = std::env::current_dir().unwrap();
    let code = async || {
        fs::create_dir("data")?;
        std::env::set_current_dir("data")?;
        fs::write("value", "a")?;
        assert!(std::env::current_dir()?.ends_with("data") && fs::exists("../Cargo.toml")?);
        assert_eq!(rumormill_node::fs::read("data/value")?, b"a");
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
    assert_eq!(std::env::current_dir().unwrap(), real);
}

//! No function of the C library that takes a path leads past the disk of a host.

use std::collections::BTreeSet;
use std::ffi::CStr;
use std::io::{self, Write as _};
use std::process::Command;
use std::ptr::null_mut;

use crate::{assert_says, run_on_host, skip_without};

/// The headers that declare functions for files.
const HEADERS: &str = "dirent fcntl ftw glob stdio stdlib unistd utime sys/inotify sys/mount sys/stat \
    sys/statfs sys/statvfs sys/time sys/xattr";

/// The names that those headers give to a path.
const PATH_PARAMETERS: [&str; 8] =
    ["__dir", "__file", "__filename", "__from", "__old", "__path", "__pathname", "__template"];

fn read_output(command: &mut Command) -> String {
    let output = command.output().expect("the program exists");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns the functions that the installed headers declare with a path.
fn list_path_functions() -> BTreeSet<String> {
    let includes = HEADERS.split(' ').map(|header| format!("--include={header}.h"));
    let text = read_output(
        Command::new("cc").args(["-E", "-P", "-D_GNU_SOURCE", "-xc", "/dev/null"]).args(includes),
    );

    let is_path = |parameter: &str| {
        parameter.contains("char *")
            && PATH_PARAMETERS.iter().any(|name| parameter.trim_end().ends_with(name))
    };
    let declarations = text.split(';').filter_map(|declaration| declaration.split_once('('));
    declarations
        .filter(|(_, parameters)| parameters.split([',', ')']).any(is_path))
        .filter_map(|(start, _)| Some(start.trim_end().rsplit([' ', '*']).next()?.to_owned()))
        .collect()
}

/// This program uses most of `std::fs` and `tokio::fs`. If a later Rust calls another function, define it.
#[test]
fn the_program_imports_no_function_that_takes_a_path() {
    if skip_without("nm") || skip_without("cc") {
        return;
    }
    let functions = list_path_functions();
    assert!(
        ["open", "mkdir", "rename", "statx"].iter().all(|name| functions.contains(*name)),
        "{functions:?}"
    );

    let program = std::env::current_exe().unwrap();
    let symbols = read_output(Command::new("nm").args(["--dynamic", "--undefined-only"]).arg(program));
    let names: Vec<_> =
        symbols.lines().filter_map(|line| line.rsplit(' ').next()?.split('@').next()).collect();
    assert!(names.contains(&"dlsym"), "{symbols}");

    let imported: Vec<_> = names.into_iter().filter(|name| functions.contains(*name)).collect();
    assert!(imported.is_empty(), "these reach the real disk from a host: {imported:?}");
}

#[test]
#[expect(unsafe_code, reason = "it calls the C library")]
fn rarer_functions_see_the_disk_of_the_host() {
    let code = async || {
        std::fs::File::create("own")?.write_all(b"a")?;
        let list_attributes = |path: &CStr| {
            // SAFETY: the path is a string of C, and the call only asks for a length.
            let length = unsafe { libc::listxattr(path.as_ptr(), null_mut(), 0) };
            usize::try_from(length).map_err(|_| io::Error::last_os_error().kind())
        };
        assert_eq!(list_attributes(c"own"), Ok(0));
        assert_eq!(list_attributes(c"missing"), Err(io::ErrorKind::NotFound));

        // SAFETY: the paths are strings of C.
        unsafe {
            assert!(libc::pathconf(c"own".as_ptr(), libc::_PC_NAME_MAX) > 0);
            assert!(libc::pathconf(c"Cargo.toml".as_ptr(), libc::_PC_NAME_MAX) > 0);
            assert_eq!(libc::syscall(libc::SYS_faccessat, libc::AT_FDCWD, c"own".as_ptr(), libc::R_OK), 0);
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);

    let watch = async || {
        std::fs::create_dir("own")?;
        // SAFETY: the path is a string of C.
        unsafe { libc::inotify_add_watch(-1, c"own".as_ptr(), libc::IN_CREATE) };
        Ok(())
    };
    assert_says(run_on_host(watch).as_deref(), &["REFUSED  app uses `inotify_add_watch`"]);

    let change_root = async || Ok(std::os::unix::fs::chroot("missing")?);
    assert_says(run_on_host(change_root).as_deref(), &["REFUSED", "`chroot`"]);
}

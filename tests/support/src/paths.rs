//! Where the repository is, and the programs that Cargo has built for the running test.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Once};

use assert_cmd::Command;

/// Returns the root folder of the repository.
pub fn root() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2);
    root.expect("this package is in tests/support").to_owned()
}

/// Returns the path at which Cargo has built the program, with the profile of this test.
pub fn built_program() -> PathBuf {
    // Cargo sets this variable since version 1.94. Before that, a test always lies in the folder `deps`.
    if let Some(path) = std::env::var_os("CARGO_BIN_EXE_rumormill") {
        return path.into();
    }
    let test = std::env::current_exe().expect("a test has a path");
    let folder = test.ancestors().nth(2).expect("a test lies below the folder of its profile");
    folder.join("rumormill").with_extension(std::env::consts::EXE_EXTENSION)
}

/// Returns the folder of this test's profile, such as `target/debug`.
fn profile_folder() -> PathBuf {
    built_program().parent().expect("a program lies in a folder").to_owned()
}

/// Returns the folder that has those of all profiles, such as `target`.
pub(crate) fn target_folder() -> PathBuf {
    profile_folder().parent().expect("the folder of a profile lies in the target folder").to_owned()
}

/// Returns the path of the program.
/// The path has no spaces, so that tests can split the commands that the program prints into words.
pub fn program() -> &'static Path {
    static PATH: LazyLock<PathBuf> = LazyLock::new(|| {
        let built = built_program();
        if cfg!(not(unix)) || !built.to_string_lossy().contains(' ') {
            return built;
        }

        let mut hasher = DefaultHasher::new();
        built.hash(&mut hasher);
        let folder = std::env::temp_dir().join(format!("rumormill-tests-{:016x}", hasher.finish()));
        let link = folder.join("rumormill");
        std::fs::create_dir_all(&folder).expect("there is room for temporary files");

        #[cfg(unix)]
        if !link.exists() {
            // Another test run may have been faster.
            let _ = std::os::unix::fs::symlink(&built, &link);
        }
        link
    });
    &PATH
}

/// Returns the path of an example.
///
/// `cargo test NAME` builds no example, so the first call in a process builds them. Under cargo-nextest each
/// test is a process, and they would all wait for Cargo's lock; there `.ci/run` builds the examples first.
pub fn example(name: &str) -> PathBuf {
    static BUILT: Once = Once::new();
    if std::env::var_os("NEXTEST").is_none() {
        BUILT.call_once(build_examples);
    }
    profile_folder().join("examples").join(name)
}

fn build_examples() {
    let Some(cargo) = std::env::var_os("CARGO") else { return };
    let folder = profile_folder();
    let name = folder.file_name().expect("the folder of a profile has a name");
    let profile = if name == "debug" { "dev".as_ref() } else { name };

    let mut cargo = Command::new(cargo);
    cargo.current_dir(root()).args(["build", "--quiet", "--offline", "--examples"]);
    cargo.arg("--target-dir").arg(target_folder()).arg("--profile").arg(profile).assert().success();
}

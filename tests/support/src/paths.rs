//! Where the repository is, and the programs that Cargo has built for the running test.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Once};

use assert_cmd::Command;

/// The root folder of the repository, as text for a command line.
pub const ROOT: &str = {
    let package = env!("CARGO_MANIFEST_DIR");
    package.split_at(package.len() - "/tests/support".len()).0
};

/// Returns the root folder of the repository.
pub fn root() -> PathBuf {
    ROOT.into()
}

/// Returns the path at which Cargo has built the program, with the profile of this test.
pub fn built_program() -> PathBuf {
    static BUILT: Once = Once::new();
    BUILT.call_once(|| build(&["--bin", "rumormill"]));
    profile_folder().join("rumormill").with_extension(std::env::consts::EXE_EXTENSION)
}

/// Returns the folder of this test's profile, such as `target/debug`.
fn profile_folder() -> PathBuf {
    let test = std::env::current_exe().expect("a test has a path");
    test.ancestors().nth(5).expect("a test lies in PROFILE/build/PACKAGE/HASH/out").to_owned()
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
pub fn example(name: &str) -> PathBuf {
    static BUILT: Once = Once::new();
    BUILT.call_once(|| build(&["--examples"]));
    profile_folder().join("examples").join(name)
}

/// Brings the program or the examples up to date, which `cargo test --test it` does not.
///
/// Under cargo-nextest each test is a process, and they would all wait for Cargo's lock. There `.ci/run`
/// builds the programs first.
fn build(targets: &[&str]) {
    let Some(cargo) = std::env::var_os("CARGO") else { return };
    if std::env::var_os("NEXTEST").is_some() {
        return;
    }

    let folder = profile_folder();
    let name = folder.file_name().expect("the folder of a profile has a name");
    let profile = if name == "debug" { "dev".as_ref() } else { name };

    let mut cargo = Command::new(cargo);
    // `.ci/time-tests` sets this variable, and build scripts would run again for it.
    cargo.env_remove("RUSTC_BOOTSTRAP");
    cargo.current_dir(root()).args(["build", "--quiet", "--offline"]).args(targets);
    cargo.arg("--target-dir").arg(target_folder()).arg("--profile").arg(profile).assert().success();
}

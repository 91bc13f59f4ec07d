//! The stage that checks what is distributed: the five crates, the wheel and the archive.
//! It compiles nothing.
//!
//! It runs the two scripts that docs/guides/installing.md shows.

use super::{Outcome, built, command, output};

/// Files that each published crate must have.
const REQUIRED_FILES: [&str; 3] = ["LICENSE-APACHE", "LICENSE-MIT", "README.md"];

/// The name of a wheel for macOS, with its tags as `wheel pack` sorts them.
const MACOS_WHEEL: &str =
    "rumormill-1.0-py3-none-macosx_10_12_universal2.macosx_10_12_x86_64.macosx_11_0_arm64.whl";

/// Lists the files of the crates.
/// Packages the program that the tests have built, installs it, and runs it without Rust.
pub(super) fn check_packages() -> Outcome {
    for package in ["rumormill", "rumormill-core", "rumormill-linux", "rumormill-node", "rumormill-protocols"]
    {
        let list =
            output(command("cargo").args(["package", "--list", "--locked", "--allow-dirty", "-p", package]))?;
        if let Some(missing) = REQUIRED_FILES.iter().find(|name| !list.lines().any(|file| file == **name)) {
            return Err(format!("the crate {package} lacks {missing}"));
        }
    }
    let script = format!("import build; print(build.machine_of(build.Path('{MACOS_WHEEL}')), end='')");
    let machine = output(command("python3").env("PYTHONPATH", "xtask/packages").args(["-B", "-c", &script]))?;
    if machine != "universal2" {
        return Err(format!("the archive for both processors of macOS is named after {machine}"));
    }
    let folder = built("packages");
    _ = std::fs::remove_dir_all(&folder);
    let mut build = command("xtask/packages/build.py");
    output(build.arg("--program").arg(built("rumormill")).arg("--out").arg(&folder))?;
    output(command("xtask/packages/check.py").arg(&folder))
}

//! The step that checks what is distributed: the three crates, the wheel and the archive. It compiles nothing.

use super::{Outcome, built, command, output};

/// Files that each published crate must have.
const REQUIRED_FILES: [&str; 3] = ["LICENSE-APACHE", "LICENSE-MIT", "README.md"];

/// Lists the files of the crates. Packages the program that the tests have built, installs it, and runs it without Rust.
pub(super) fn check_packages() -> Outcome {
    for package in ["rumormill", "rumormill-core", "rumormill-linux"] {
        let list =
            output(command("cargo").args(["package", "--list", "--locked", "--allow-dirty", "-p", package]))?;
        if let Some(missing) = REQUIRED_FILES.iter().find(|name| !list.lines().any(|file| file == **name)) {
            return Err(format!("the crate {package} lacks {missing}"));
        }
    }
    let folder = built("packages");
    _ = std::fs::remove_dir_all(&folder);
    let mut build = command("xtask/packages/build.py");
    output(build.arg("--program").arg(built("rumormill")).arg("--out").arg(&folder))?;
    output(command("xtask/packages/check.py").arg(&folder))
}

//! What is distributed: the six crates, the wheel and the archive. Nothing is compiled.

use support::{Workspace, built_program, fixed_command, root, skip_without};

use crate::commands::{cargo_in, run_checked};

#[test]
fn each_crate_has_its_licences_and_a_readme() {
    if skip_without(&["cargo"]) {
        return;
    }

    // `crates/tokio` is another workspace.
    let folders = std::fs::read_dir(root().join("crates")).unwrap().map(|entry| entry.unwrap().file_name());
    let inner = folders.filter(|name| name != "tokio").map(|name| format!("rumormill-{}", name.display()));
    for package in inner.chain(["rumormill".to_owned()]) {
        let list = ["package", "--list", "--locked", "--allow-dirty", "-p", &package];
        let files = run_checked(cargo_in(&root()).args(list));
        for name in ["LICENSE-APACHE", "LICENSE-MIT", "README.md"] {
            assert!(files.lines().any(|file| file == name), "the crate {package} lacks {name}");
        }
    }
}

#[test]
fn the_archive_for_macos_is_named_after_both_processors() {
    if skip_without(&["python3"]) {
        return;
    }
    // The tags are in the order of `wheel pack`.
    let wheel = "rumormill-1.0-py3-none-macosx_10_12_universal2.macosx_10_12_x86_64.macosx_11_0_arm64.whl";
    let script = format!("import build; print(build.machine_of(build.Path('{wheel}')), end='')");
    let machine =
        run_checked(fixed_command("python3").env("PYTHONPATH", "xtask/packages").args(["-c", &script]));
    assert_eq!(machine, "universal2");
}

/// Runs the two scripts that docs/guides/installing.md shows.
#[test]
fn the_wheel_and_the_archive_install_and_run_without_rust() {
    if skip_without(&["python3", "cargo"]) {
        return;
    }

    let workspace = Workspace::new();
    let folder = workspace.path("dist");

    // The scripts keep the user's variables, which may say where pip gets packages.
    let script = |name: &str| std::process::Command::new(root().join("xtask/packages").join(name));
    run_checked(
        script("build.py")
            .current_dir(root())
            .arg("--program")
            .arg(built_program())
            .arg("--out")
            .arg(&folder),
    );

    run_checked(script("check.py").current_dir(root()).arg(&folder));
}

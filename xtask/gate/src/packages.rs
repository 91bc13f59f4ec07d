//! Runs rustfmt and clippy on every workspace but the main one, which has the stages `format` and `clippy`.
//! It also checks that no package of the repository is outside these workspaces.
//! Other people's libraries take long to check, so only a thorough gate lints unchanged code around them.
//!
//! The checks have one target folder, one profile and the same flags, so that they share their dependencies.
//! `xtask/shared-features` makes the features of those equal, too.

use std::path::PathBuf;
use std::process::Command;
use std::time::Instant;

use serde_json::Value;

use super::{Outcome, command, files, is_thorough, output, root};

/// Maximum number of workspaces in the repository, including the main one.
const MAX_WORKSPACES: usize = 9;

/// The folders of the workspaces other than the main one.
const WORKSPACES: &[&str] = &[
    "crates/tokio",
    "examples/libraries",
    "examples/servers/redb",
    "examples/sockets/tokio",
    "benches/trials",
    "benches/trials/reach",
    "benches/trials/replicas",
    MADSIM,
];

/// The folders with code around other people's libraries.
const WRAPPERS: [&str; 4] =
    ["benches/trials", "examples/libraries", "crates/tokio/examples", "xtask/shared-features"];

/// The checksum of the [`WRAPPERS`] that have last passed this stage, which prints a new one to write here.
/// Unlike a commit, it also works in a clone without history.
const LINTED_CHECKSUM: &str = "1420965733 628168";

/// The only workspace that needs another flag. It shares no build with the others.
const MADSIM: &str = "benches/trials/three-simulators/madsim";

/// The flags and the profile of `crates/tokio/`, so that a thorough stage `tokio` shares its check with this
/// one.
const SETTINGS: [(&str, &str); 6] = [
    ("RUSTFLAGS", "--cfg tokio_unstable"),
    ("CARGO_PROFILE_DEV_OPT_LEVEL", "0"),
    ("CARGO_PROFILE_DEV_DEBUG", "false"),
    ("CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "false"),
    ("CARGO_PROFILE_DEV_OVERFLOW_CHECKS", "true"),
    ("CARGO_PROFILE_DEV_INCREMENTAL", "false"),
];

/// A member of a workspace.
struct Package {
    name: String,
    manifest: PathBuf,
}

impl Package {
    fn is_wrapper(&self) -> bool {
        WRAPPERS.iter().any(|folder| self.manifest.starts_with(root().join(folder)))
    }
}

pub(super) fn check_workspaces() -> Outcome {
    check_membership(&files(&["*Cargo.toml"])?)?;

    for workspace in WORKSPACES {
        check_format(workspace)?;
    }

    let checksum = hash_wrappers()?;
    let lints_wrappers = is_thorough() || checksum != LINTED_CHECKSUM;
    let mut times = format!("checksum of the wrappers: {checksum}\n");
    for workspace in WORKSPACES {
        let mut packages = list_members(workspace)?;
        packages.retain(|package| lints_wrappers || !package.is_wrapper());
        if packages.is_empty() {
            times += &format!("{workspace}: unchanged\n");
            continue;
        }

        let start = Instant::now();
        check_lints(workspace, &packages)?;
        times += &format!("{workspace}: {} s\n", start.elapsed().as_secs());
    }
    Ok(times)
}

/// Returns the checksum of the code and the manifests of all wrappers.
fn hash_wrappers() -> Outcome {
    let script = r#"git -c safe.directory="*" ls-files -z -- "$@" | xargs -0 cat | cksum"#;
    let patterns = WRAPPERS.map(|folder| [format!("{folder}/*.rs"), format!("{folder}/*Cargo.toml")]);
    Ok(output(command("sh").args(["-c", script, "sh"]).args(patterns.as_flattened()))?.trim().to_owned())
}

/// Fails if there are too many workspaces, or if one of these manifests belongs to none of them.
fn check_membership(manifests: &[String]) -> Result<(), String> {
    let workspaces = [&["."], WORKSPACES].concat();
    if workspaces.len() > MAX_WORKSPACES {
        return Err(format!("there are more than {MAX_WORKSPACES} workspaces: merge two of {workspaces:?}"));
    }

    let mut covered = Vec::new();
    for workspace in &workspaces {
        covered.push(root().join(workspace).join("Cargo.toml"));
        covered.extend(list_members(workspace)?.into_iter().map(|package| package.manifest));
    }

    for manifest in manifests {
        if !covered.contains(&root().join(manifest)) {
            return Err(format!(
                "no stage checks {manifest}: make it a member of one of the workspaces {workspaces:?}"
            ));
        }
    }
    Ok(())
}

fn list_members(workspace: &str) -> Result<Vec<Package>, String> {
    let json = run_cargo(workspace, "metadata --no-deps --format-version 1")?;
    let metadata: Value = serde_json::from_str(&json).map_err(|error| format!("cargo metadata: {error}"))?;

    let mut members = Vec::new();
    for package in metadata["packages"].as_array().expect("the metadata lists packages") {
        let name = package["name"].as_str().expect("a package has a name");
        let manifest = package["manifest_path"].as_str().expect("a package has a manifest");
        members.push(Package { name: name.to_owned(), manifest: PathBuf::from(manifest) });
    }
    Ok(members)
}

fn check_format(workspace: &str) -> Outcome {
    // `--all` would also read the packages of other workspaces on which the members depend.
    run_cargo(workspace, &format!("fmt --check{}", to_options(&list_members(workspace)?)))
}

fn check_lints(workspace: &str, packages: &[Package]) -> Outcome {
    let selection = format!("--all-targets --all-features{}", to_options(packages));
    run_cargo(workspace, &format!("clippy --quiet --locked --keep-going {selection} -- -D warnings"))
}

/// Returns the options of Cargo that select these packages. Each begins with a space.
fn to_options(packages: &[Package]) -> String {
    packages.iter().map(|package| format!(" --package {}", package.name)).collect()
}

fn run_cargo(workspace: &str, arguments: &str) -> Outcome {
    output(cargo_in(workspace).args(arguments.split(' '))).map_err(|error| format!("in {workspace}: {error}"))
}

/// Returns a command for Cargo that builds in the target folder of the stage `tokio`, if it can.
fn cargo_in(workspace: &str) -> Command {
    let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());

    let mut cargo = command("cargo");
    cargo.current_dir(root().join(workspace)).envs(SETTINGS);
    cargo.env("CARGO_TARGET_DIR", root().join(&target).join("tokio"));
    if workspace == MADSIM {
        cargo.env("RUSTFLAGS", "--cfg madsim");
        cargo.env("CARGO_TARGET_DIR", root().join(&target).join("madsim"));
    }
    cargo
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stage `source` thus finds a stray package without compiling anything.
    #[test]
    fn every_manifest_is_in_a_workspace_that_the_gate_checks() {
        assert_eq!(check_membership(&files(&["*Cargo.toml"]).unwrap()), Ok(()));
    }

    #[test]
    fn a_manifest_in_the_folder_of_a_workspace_must_also_be_a_member() {
        let error = check_membership(&["crates/tokio/new/Cargo.toml".to_owned()]).unwrap_err();
        assert!(error.starts_with("no stage checks crates/tokio/new/Cargo.toml"), "{error}");
    }
}

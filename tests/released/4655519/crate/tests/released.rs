//! Compiles and runs what was written for earlier releases. Each release adds its `api.rs`.
#![allow(warnings, clippy::all, reason = "old programs may use what is deprecated by now")]

use std::path::Path;
use std::process::Command;

use rumormill::explore::{Class, Found, Part};
use rumormill::hash::WordHasher;
use rumormill::sim::deviations::Deviation;

// It was written on Linux, where the library has all items.
#[cfg(target_os = "linux")]
#[path = "../../api.rs"]
mod api_4655519;
#[cfg(target_os = "linux")]
#[path = "../../../f3a9ab5/api.rs"]
mod api_f3a9ab5;
#[cfg(target_os = "linux")]
#[path = "../../../f3a9ab5/matches.rs"]
mod matches_f3a9ab5;
#[cfg(target_os = "linux")]
#[path = "../../../f3a9ab5/api_hidden.rs"]
mod api_hidden_f3a9ab5;
#[path = "../../../f3a9ab5/inference.rs"]
mod inference_f3a9ab5;
#[cfg(target_os = "linux")]
#[path = "../../../45521674/api.rs"]
mod api_45521674;
#[path = "../../../45521674/without_path.rs"]
mod without_path_45521674;
#[cfg(target_os = "linux")]
#[path = "../../../83125b11/api.rs"]
mod api_83125b11;
#[cfg(target_os = "linux")]
#[path = "../../../45521674/api_unnamed.rs"]
mod api_unnamed_45521674;
#[cfg(target_os = "linux")]
#[path = "../../../83125b11/api_unnamed.rs"]
mod api_unnamed_83125b11;
#[cfg(target_os = "linux")]
#[path = "../../../1bba223e/api.rs"]
mod api_1bba223e;
#[cfg(target_os = "linux")]
#[path = "../../../2b6c9e14/api.rs"]
mod api_2b6c9e14;
#[cfg(target_os = "linux")]
#[path = "../../../e698f39e/api.rs"]
mod api_e698f39e;
#[path = "../../../e698f39e/without_path.rs"]
mod without_path_e698f39e;
#[cfg(target_os = "linux")]
#[path = "../../../ce66251f/api.rs"]
mod api_ce66251f;
#[path = "../../../ce66251f/without_path.rs"]
mod without_path_ce66251f;
#[cfg(target_os = "linux")]
#[path = "../../../421ee4ee/api.rs"]
mod api_421ee4ee;
#[cfg(target_os = "linux")]
#[path = "../../../944dcee0/api.rs"]
mod api_944dcee0;
#[path = "../../../944dcee0/without_path.rs"]
mod without_path_944dcee0;
#[cfg(target_os = "linux")]
#[path = "../../../752e6404/api.rs"]
mod api_752e6404;
mod node;
mod own_workload;

/// Uses what api.rs leaves out: no path leads to the type of these failures, or to the trait behind this hasher.
fn items_without_path(found: &Found, part: &Part) -> impl std::hash::Hasher {
    let first = [found.fewest(Class::Broken).map(|(_, kind)| kind), part.first(Class::Broken)];
    for kind in part.failures.iter().chain(first.into_iter().flatten()) {
        let _: (Class, &String, u64) = (kind.class, &kind.fingerprint, kind.count);
        let _: (&Vec<Deviation>, u64) = (&kind.first, kind.place);
    }
    WordHasher::default()
}

/// Builds an example of this crate as `cargo test` does, which takes no time if it has done so, and runs its scenario.
#[track_caller]
fn passes(example: &str, settings: &[&str]) {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let test = std::env::current_exe().unwrap();
    let folder = test.ancestors().nth(2).unwrap();
    let profile = if folder.ends_with("release") { "release" } else { "test" };
    let mut build = Command::new(env!("CARGO"));
    build.current_dir(here.join("../../../..")).args(["build", "--quiet", "--offline", "--example", example]);
    let built = build.args(["--profile", profile, "--target-dir"]).arg(folder.parent().unwrap()).status().unwrap();
    assert!(built.success(), "{example} does not compile");

    let mut run = Command::new(folder.join("examples").join(example));
    let ran = run.current_dir(here).args(["run", "storm.json"]).args(settings).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stdout));
}

#[test]
fn the_program_of_a_new_crate_runs() {
    passes("my_node_4655519", &[]);
}

#[test]
fn the_node_of_the_documentation_runs() {
    let calm = ["--set", "nemesis=null", "--set", "network.loss=0"];
    passes("own_node_4655519", &[&["--set", "protocol={\"shout\": {}}"], &calm[..]].concat());
}

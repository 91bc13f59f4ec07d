//! Rules for dependencies, checked with the metadata of cargo: licences, versions and the required Rust
//! version.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::Value;

use crate::root;

/// Each dependency must offer one of these licences, which are compatible with MIT and Apache-2.0.
const LICENCES: [&str; 5] = ["MIT", "Apache-2.0", "Zlib", "BSD-3-Clause", "0BSD"];

/// Returns all packages that are built on this machine, including those of tests.
fn packages() -> Vec<Value> {
    let cargo = |args: &[&str]| {
        let output = Command::new(env!("CARGO")).args(args).current_dir(root()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let version = cargo(&["-vV"]);
    let host = version.lines().find_map(|line| line.strip_prefix("host: ")).unwrap();
    let metadata = cargo(&["metadata", "--locked", "--format-version", "1", "--filter-platform", host]);
    let metadata: Value = serde_json::from_str(&metadata).unwrap();
    metadata["packages"].as_array().unwrap().clone()
}

#[test]
fn all_licences_are_compatible() {
    for package in packages() {
        // Only a crate for our own tests has none.
        let Some(licence) = package["license"].as_str() else {
            assert_eq!(package["source"], Value::Null, "{} has no licence", package["name"]);
            continue;
        };

        let words = || licence.split([' ', '/', '(', ')']);
        let beside =
            licence.split(" AND ").skip(1).all(|other| other == "Unicode-3.0" || LICENCES.contains(&other));
        assert!(words().any(|word| LICENCES.contains(&word)) && beside, "{}: {licence}", package["name"]);
    }
}

#[test]
fn no_dependency_is_built_in_two_versions() {
    let mut versions: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for package in packages() {
        let word = |key: &str| package[key].as_str().unwrap().to_owned();
        versions.entry(word("name")).or_default().push(word("version"));
    }
    // A macro of `landlock` needs an older syn than all others. It is not part of the program.
    versions.retain(|name, versions| versions.len() > if name == "syn" { 2 } else { 1 });
    assert!(versions.is_empty(), "{versions:?}");
}

#[test]
fn no_dependency_needs_a_newer_rust_than_the_package() {
    let number = |version: &str| version.split('.').map(|it| it.parse().unwrap()).collect::<Vec<u32>>();
    let packages = packages();
    let ours = packages.iter().find(|package| package["name"] == "rumormill").unwrap();
    let ours = number(ours["rust_version"].as_str().unwrap());
    for package in &packages {
        if let Some(theirs) = package["rust_version"].as_str() {
            assert!(number(theirs)[..2] <= ours[..2], "{} needs Rust {theirs}", package["name"]);
        }
    }
}

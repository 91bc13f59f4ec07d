//! The committed files that the program generates are up to date.

use expect_test::expect_file;
use rumormill::protocol::{all, schema};
use support::root;

#[test]
fn the_schema_matches_the_registry() {
    let now = serde_json::to_string_pretty(&schema(&all())).unwrap() + "\n";
    expect_file![root().join("scenario.schema.json")].assert_eq(&now);
}

#[test]
fn the_glossary_matches_the_registry() {
    let now = rumormill::protocol::glossary::glossary(&all());
    expect_file![root().join("src/registry/glossary.md")].assert_eq(&now);
    assert!(!now.contains("|  |\n"), "everything has its sentence: {now}");
}

//! The committed files that the program generates are up to date.

use expect_test::expect_file;
use rumormill::protocol::all;
use rumormill_cli::registry::schema;
use support::root;

#[test]
fn the_schema_matches_the_registry() {
    let now = serde_json::to_string_pretty(&schema(&all())).unwrap() + "\n";
    expect_file![root().join("scenario.schema.json")].assert_eq(&now);
}

#[test]
fn the_glossary_matches_the_registry() {
    let now = rumormill_cli::registry::glossary::glossary(&all());
    expect_file![root().join("crates/cli/src/registry/glossary.md")].assert_eq(&now);
    assert!(!now.contains("|  |\n"), "everything has its sentence: {now}");
}

//! Each file in `scenarios/` has the expected verdict, bounds and digest, and a storm that had an effect.
//! The files in `scenarios/regress/` are former failures. Each describes the fixed bug.
//!
//! UPDATE_EXPECT=1 updates the digests.

use std::path::PathBuf;

use rumormill::scenario::Scenario;
use rumormill_cli::report::{ColourMode, Overridden, Report};
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::sim::ENGINE;
use support::{LARGE_SCENARIOS, is_quick, root, run_named};

fn files() -> Vec<PathBuf> {
    let folder = |name: &str| std::fs::read_dir(root().join(name)).unwrap();
    let entries = folder("scenarios").chain(folder("scenarios/regress"));
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|it| it == "json"));
    if is_quick() {
        files.retain(|file| LARGE_SCENARIOS.iter().all(|name| file.file_stem().unwrap() != *name));
    }
    files.sort();
    files
}

#[test]
fn every_scenario_gives_the_expected_result() {
    assert!(files().len() >= 6);
    for path in files() {
        let text = std::fs::read_to_string(&path).unwrap();
        let name = path.display().to_string();
        let document = Document::parse(&name, &text).unwrap();
        let scenario = Scenario::read(&document).unwrap_or_else(|misfit| panic!("{misfit}"));
        let summary = run_named(&scenario, &document);
        let digest = summary.digest.to_string();
        if std::env::var("UPDATE_EXPECT").is_ok_and(|update| update == "1") {
            std::fs::write(&path, pin_digest(&text, &scenario.expect, &digest)).unwrap();
            continue;
        }

        assert_eq!(path.file_stem().unwrap(), scenario.name.as_str());
        assert!(!scenario.about.is_empty(), "{name} says what it shows");
        assert!(
            scenario.expect.digest.is_some() && scenario.expect.engine == Some(ENGINE),
            "{name} pins the digest of this engine: run the tests with UPDATE_EXPECT=1"
        );

        assert!(!scenario.expect.storm.is_empty(), "{name} proves that its storm acted");
        let report = Report::new(&scenario, &summary, Overridden::No, "");
        assert_eq!(report.exit_code(), 0, "{}", report.text(ColourMode::Plain));
    }
}

/// Returns the scenario with this digest, either in place of the old one or first in `expect`.
fn pin_digest(text: &str, expect: &Expect, digest: &str) -> String {
    let new = format!("\"digest\": \"{digest}\", \"engine\": {ENGINE}");
    match (&expect.digest, expect.engine) {
        (Some(old), Some(engine)) => {
            text.replace(&format!("\"digest\": \"{old}\", \"engine\": {engine}"), &new)
        }
        (Some(old), None) => text.replace(&format!("\"digest\": \"{old}\""), &new),
        (None, _) => text.replacen("\"expect\": {", &format!("\"expect\": {{ {new},"), 1),
    }
}

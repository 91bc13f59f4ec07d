//! `bugs retest`: counts the saved failures that still fail after a change of a timer, and after the fix.
//!
//! They are the files in failures/, and those that a property test saves for the bugs of the Raft.

use std::path::Path;
use std::process::Command;

use bugs::members::Members;
use bugs::paxos::Paxos;
use bugs::raft::Raft;
use proptest::prop_assert_eq;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rumormill::run::assert_fixed;
use rumormill::strategy::storms;
use rumormill::workload::Verdict;
use serde_json::{Value, json};

use crate::Result;
use crate::subjects::list_subjects;

/// The cases after which the property test has missed a bug.
const MAX_CASES: u32 = 5_000;

/// Prints a row for each change of the nodes.
pub(crate) fn print_table() -> Result<()> {
    // Tests and commands save what they find in the working directory.
    let folder = tempfile::tempdir()?;
    std::env::set_current_dir(&folder)?;
    save_raft_failures()?;
    let mut files = read_folder(&Path::new(env!("CARGO_MANIFEST_DIR")).join("failures"))?;
    files.extend(read_folder(Path::new("failures"))?);

    std::panic::set_hook(Box::new(|_| {}));
    println!("| change | files | `assert_fixed` fails | `regress` does not pass | they disagree |");
    println!("|---|---|---|---|---|");
    for (change, key, value) in [
        ("none", "heartbeat", Value::Null),
        ("heartbeat of 40 ms", "heartbeat", json!("40ms")),
        ("election timeout of 160 to 320 ms", "election_timeout", json!(["160ms", "320ms"])),
        ("election timeout of 200 to 400 ms", "election_timeout", json!(["200ms", "400ms"])),
        ("the fix", "bug", Value::Null),
    ] {
        let mut test_count = 0;
        let mut command_count = 0;
        let mut disagreements = 0;
        for mut file in files.clone() {
            let (protocol, settings) = file["protocol"]
                .as_object_mut()
                .and_then(|map| map.iter_mut().next())
                .ok_or("no protocol")?;
            settings[key] = value.clone();

            let fails_test = fails_test(&protocol.clone(), &file.to_string())?;
            let fails_command = fails_command(&file.to_string())?;
            test_count += u32::from(fails_test);
            command_count += u32::from(fails_command);
            disagreements += u32::from(fails_test != fails_command);
        }
        println!("| {change} | {} | {test_count} | {command_count} | {disagreements} |", files.len());
    }
    Ok(())
}

fn save_raft_failures() -> Result<()> {
    let raft = list_subjects().into_iter().find(|subject| subject.name == "raft").ok_or("no Raft")?;
    for bug in &raft.bugs {
        let strategy = storms::<Raft>(&raft.to_scenario_text(bug)?).with_walks();
        let config = Config {
            cases: MAX_CASES,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..Config::default()
        };
        let result = TestRunner::new(config).run(&strategy, |storm| {
            prop_assert_eq!(storm.run().verdict, Verdict::Pass);
            Ok(())
        });

        // A storm saves itself when it is printed.
        _ = result.err().ok_or(format!("the test has missed {bug}"))?.to_string();
    }
    Ok(())
}

fn read_folder(folder: &Path) -> Result<Vec<Value>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        files.push(serde_json::from_slice(&std::fs::read(entry?.path())?)?);
    }
    Ok(files)
}

fn fails_test(protocol: &str, text: &str) -> Result<bool> {
    let test = match protocol {
        "raft" => assert_fixed::<Raft>,
        "members" => assert_fixed::<Members>,
        "paxos" => assert_fixed::<Paxos>,
        _ => return Err(format!("{protocol} has no timers to change").into()),
    };
    Ok(std::panic::catch_unwind(|| test(text)).is_err())
}

fn fails_command(text: &str) -> Result<bool> {
    std::fs::write("changed.json", text)?;
    let output = Command::new(std::env::current_exe()?).args(["regress", "changed.json"]).output()?;
    match output.status.code() {
        Some(code @ 0..=2) => Ok(code > 0),
        _ => Err(format!("`regress` cannot run a file: {output:?}").into()),
    }
}

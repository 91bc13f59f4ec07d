//! The file operations of programs in traces, and the words for what a power loss has lost.

use expect_test::expect;
use support::{TRACING, Workspace, root, skip_without};

/// Runs snapshot_set.c with three additions and then a power loss.
/// Returns the workspace, with the trace in `trace.jsonl`.
fn run_with_power_loss(mistake: &str) -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }

    let add = |element| {
        format!(
            r#"{{"at": "{element}00ms", "node": "n0", "request": {{"type": "add", "element": {element}}}}}"#
        )
    };

    let scenario = format!(
        r#"{{"name": "files", "nodes": 1, "workload": {{"g-set": {{"time_limit": "1s"}}}}, "settle": "100ms", "seed": 1,
             "operations": [{}], "faults": [{{"at": "500ms", "for": "100ms", "fault": {{"crash": ["n0"]}}}}]}}"#,
        [1, 2, 3].map(add).join(", ")
    );
    let workspace = Workspace::with("scenario.json", &scenario);
    let output = workspace.shell(&format!(
        "cc -o set \"{}\" && \"$RUMORMILL\" run scenario.json --trace trace.jsonl --client './set {mistake}'",
        root().join("tests/fixtures/disks/snapshot_set.c").display()
    ));
    assert!(output.code <= 1 && output.stderr.is_empty(), "{output:?}");
    Some(workspace)
}

/// Returns the last column of the events of this kind.
fn list_events(workspace: &Workspace, kind: &str) -> String {
    let events = workspace.shell("\"$RUMORMILL\" replay trace.jsonl").stdout;
    let details = events.lines().filter_map(|line| line.split_once(&format!("  {kind}  ")));
    details.map(|(_, details)| format!("{}\n", details.trim())).collect()
}

#[test]
fn a_trace_has_the_file_operations_in_order() {
    let Some(workspace) = run_with_power_loss("early-truncation") else { return };
    expect![[r#"
        creates data/log
        syncs the folder data
        writes 4 bytes to data/log at offset 0
        syncs data/log
        writes 4 bytes to data/log at offset 4
        syncs data/log
        writes 4 bytes to data/log at offset 8
        syncs data/log
        creates data/snapshot.tmp
        truncates data/log to 0 bytes
        syncs data/log
        writes 12 bytes to data/snapshot.tmp at offset 0
        syncs data/snapshot.tmp
        renames data/snapshot.tmp to data/snapshot
        syncs the folder data
        syncs the folder data
    "#]]
    .assert_eq(&list_events(&workspace, "file"));
}

#[test]
fn a_power_loss_names_the_call_that_did_not_protect_its_bytes() {
    let Some(workspace) = run_with_power_loss("range-sync") else { return };
    expect![[r#"
        1 unsynced byte of data/log (sync_file_range makes nothing durable)
    "#]]
    .assert_eq(&list_events(&workspace, "writes_lost"));
}

#[test]
fn a_power_loss_names_a_lost_renaming() {
    let Some(workspace) = run_with_power_loss("no-folder-sync") else { return };
    expect![[r#"
        the renaming of data/snapshot.tmp to data/snapshot
    "#]]
    .assert_eq(&list_events(&workspace, "writes_lost"));
}

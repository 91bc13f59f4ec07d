//! The table of sabotage for a sample of programs.

use serde_json::{Value as Json, from_value};
use support::{TRACING, Workspace, skip_without};

use crate::sabotage::table::list_cells;
use crate::sabotage::wrapper::Sabotage;

fn assert_cells(workload: &'static str) {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with_quick_json("node.py", include_str!("../../fixtures/sabotage/node.py"));
    let mut mismatches = Vec::new();
    // The program stores no data. `recovery.rs` has servers that forget theirs.
    for cell in list_cells(workload).into_iter().filter(|cell| cell.sabotage != Sabotage::ForgetsDisk) {
        let victims: Vec<_> = cell.to_config().victims.iter().map(|index| format!("n{index}")).collect();
        let output = workspace.shell(&format!(
            "\"$RUMORMILL\" test -w {workload} --node-count 3 --rate 25 --time-limit 6 --set 'faults={}' --seed 0 \
             --json --virtual --disk --bin python3 -- -S node.py {:?} 3 {}",
            cell.to_scenario(0)["faults"],
            cell.sabotage,
            victims.join(" ")
        ));

        let report: Json = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        let warnings: Vec<String> = from_value(report["warnings"].clone()).unwrap_or_default();
        mismatches.extend(cell.find_mismatch(from_value(report["verdict"].clone()).unwrap(), &warnings));
    }
    assert!(mismatches.is_empty(), "\n{}", mismatches.join("\n"));
}

#[test]
fn echo() {
    assert_cells("echo");
}

#[test]
fn lin_kv() {
    assert_cells("lin-kv");
}

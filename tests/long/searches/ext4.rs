//! Compares the simulated disk with ext4: each state that a copy of a loop device has must be a state of the
//! model. The simulator searches its crashes for each.

use support::{LOOP_DEVICE, TRACING, Workspace, root, skip_without};

/// Number of random sequences of file operations.
const SEQUENCES: u32 = 500;

/// Number of simulated crashes after which a state counts as unreachable.
const MAX_CRASHES: u32 = 3_000;

#[test]
fn each_state_of_ext4_is_a_state_of_the_model() {
    if skip_without(&["python3", "cc", TRACING, LOOP_DEVICE]) {
        return;
    }

    let script = format!("python3 '{}'", root().join("tests/fixtures/disks/ext4.py").display());
    let record = format!("unshare --mount {script} record");
    let search = format!("{script} check ordered {MAX_CRASHES}");

    // A busy machine can write or commit at any time, and a search can be unlucky.
    // So only a sequence that is missed twice fails.
    let output = Workspace::new().shell(&format!(
        "set -e
         {record} {SEQUENCES} > states
         test $(wc -l < states) -ge {SEQUENCES}
         {search} < states > missed && exit
         sed -n 's/ => .*//p' missed > sequences
         cat missed; test -s sequences
         {record} - < sequences > states
         {search} < states"
    ));

    assert_eq!(output.code, 0, "{}{}", output.stdout, output.stderr);
}

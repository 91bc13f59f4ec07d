//! The stage that compares the simulated disk with ext4: each state that a copy of a loop device has must be
//! a state of the model.

use super::{Outcome, built, command, output};

const SCRIPT: &str = "tests/fixtures/disks/ext4.py";

/// Number of random sequences of file operations.
const SEQUENCES: u32 = 500;

/// Number of simulated crashes after which a state counts as unreachable.
const MAX_CRASHES: u32 = 3_000;

pub(super) fn compare_with_ext4() -> Outcome {
    if let Err(reason) = output(command("unshare").args(["--mount", "losetup", "--find"])) {
        return Ok(format!(
            "NOT COMPARED: this stage needs root and a loop device; in Docker, use --privileged\n{reason}"
        ));
    }
    let states = built("../tmp/ext4.txt");
    let shell = |line: String| {
        output(command("sh").args(["-c", &line]).arg(&states).env("RUMORMILL", built("rumormill")))
    };
    let record = format!("unshare --mount python3 {SCRIPT} record");
    let search = format!("python3 {SCRIPT} check ordered {MAX_CRASHES}");
    shell(format!("{record} {SEQUENCES} > \"$0\""))?;
    // A busy machine can write or commit at any time, and a search can be unlucky.
    // So only a sequence that is missed twice fails.
    let check = |half: u32| {
        let report = format!("\"$0.{half}\"");
        shell(format!(
            "split -n r/{half}/2 \"$0\" | {search} > {report}; found=$?; cat {report}; \
             test $found = 0 || sed -n 's/ => .*//p' {report} | {record} - | {search}"
        ))
    };
    let (first, second) = rayon::join(|| check(1), || check(2));
    Ok(first? + &second?)
}

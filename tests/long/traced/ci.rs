//! Tests in CI: `regress`, stopping early, JUnit files, annotations, and the examples of the guide.

use support::{CommandOutput, Workspace};

mod early_stop;
mod found_runs;
mod guide;
mod neighbours;
mod regress;
mod results;

/// A test of which most seeds fail.
const SOME_FAIL: &str = "test -w broadcast --time-limit 1 --rate 30 --settle 1 --loss 0.03 --set protocol.gossip.anti_entropy=null";

/// A scenario that fails with some seeds, the more often the lower the fanout.
const LOSSY: &str = r#"{ "name": "lossy", "nodes": 5, "protocol": { "gossip": { "anti_entropy": null } },
    "network": { "loss": 0.1 }, "workload": { "broadcast": { "rate": 30, "time_limit": "1s" } }, "settle": "1s" }"#;

/// Runs the program with these arguments, as a shell reads them.
fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("$RUMORMILL {arguments}"))
}

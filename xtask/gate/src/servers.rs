//! The stage that tests the examples of etcd, SQLite, the shop, the orders and the notes: each passes as it
//! is, and fails with an unsafe setting or a bug.

use super::{Outcome, built, command};
use crate::root;

const ETCD: &str = "-w lin-kv --server $0/etcd/server.sh --ready 'etcdctl endpoint health' --client $0/etcd/client.py \
    --time-limit 4 --settle 0 --rate 20 --nemesis partition --nemesis-interval 1";
const SQLITE: &str =
    "-w g-set --client $0/sqlite/client.py --time-limit 3 --settle 1 --nemesis crash --nemesis-interval 0.5";
const SHOP: &str = "run $0/../systems/shop/double-charge.json --system $0/../systems/shop/rumormill.toml";
const ORDERS: &str = "run $0/../systems/orders/lost-order.json --system $0/../systems/orders/rumormill.toml";
const NOTES: &str = "run $0/../systems/notes/restart.json --system $0/../systems/notes/rumormill.toml";

pub(super) fn test_examples() -> Outcome {
    let (etcd, sqlite) = rayon::join(
        || {
            Ok::<_, String>(
                test(ETCD, "--seeds 0..2", 0)?
                    + &test(ETCD, "--seeds 0..20 --fail-fast --jobs 1 -- serializable", 1)?,
            )
        },
        || {
            Ok::<_, String>(
                test(SQLITE, "--seeds 0..4", 0)?
                    + &test(SQLITE, "--seeds 0..20 --fail-fast -- synchronous=FULL", 1)?,
            )
        },
    );
    let (fixed_shop, broken_shop) =
        rayon::join(|| run(SHOP, 0), || run(&format!("{SHOP} --env BUG=retry"), 1));
    let (fixed_orders, broken_orders) =
        rayon::join(|| run(ORDERS, 0), || run(&format!("{ORDERS} --env BUG=claim"), 1));
    let (fixed_notes, broken_notes) =
        rayon::join(|| run(NOTES, 0), || run(&format!("{NOTES} --env BUG=trash"), 1));
    Ok([
        etcd?,
        sqlite?,
        fixed_shop?,
        broken_shop?,
        fixed_orders?,
        broken_orders?,
        fixed_notes?,
        broken_notes?,
    ]
    .concat())
}

fn test(options: &str, seeds: &str, exit_code: i32) -> Outcome {
    run(&format!("test {options} --start-date 2030-01-01 {seeds}"), exit_code)
}

/// Runs rumormill, checks its exit code, and returns the first line of its report.
/// `$0` stands for `examples/servers`.
fn run(arguments: &str, exit_code: i32) -> Outcome {
    let line = format!("\"$1\" {arguments}").replace("$0", "\"$0\"");
    let mut shell = command("sh");
    shell.args(["-c", &line]).arg(root().join("examples/servers")).arg(built("rumormill"));
    // Failures are saved in the working directory.
    let output = shell.current_dir(built("../tmp")).output().map_err(|error| format!("{line}: {error}"))?;
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    // A server that does not start fails, too, but then the test without the unsafe setting does.
    if output.status.code() != Some(exit_code) {
        return Err(format!("{line}: {}, not {exit_code}\n{stdout}{stderr}", output.status));
    }
    Ok(format!("{}\n", stdout.lines().next().unwrap_or_default()))
}

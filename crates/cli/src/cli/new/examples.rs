//! Writes the examples that the manual runs, for users who have the program but not its repository. Each file
//! has the same path as in the repository, so the commands of the manual work unchanged. Examples in Rust are
//! left out, because they need the library.

use std::path::Path;

use super::folder::write_new_folder;
use crate::cli::{Failure, builtin, shell_word};
use crate::report::commands::program_path;

macro_rules! files {
    ($($path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!("../../../", $path)))),*]
    };
}

/// The path and the text of each file, besides the built-in scenarios.
const FILES: &[(&str, &str)] = files![
    "contrib/nodes/go/broadcast/main.go",
    "contrib/nodes/go/counter/main.go",
    "contrib/nodes/go/go.mod",
    "contrib/nodes/go/gossipnode/node.go",
    "contrib/nodes/go/unique_ids/main.go",
    "contrib/nodes/javascript/broadcast.js",
    "contrib/nodes/javascript/counter.js",
    "contrib/nodes/javascript/gossip_node.js",
    "contrib/nodes/javascript/unique_ids.js",
    "contrib/nodes/python/broadcast.py",
    "contrib/nodes/python/counter.py",
    "contrib/nodes/python/gossip_node.py",
    "contrib/nodes/python/unique_ids.py",
    "contrib/sweep.sbatch",
    "examples/broadcast.py",
    "examples/forwards_again.py",
    "examples/forwards_at_random.py",
    "examples/forwards_once.py",
    "examples/glomers/broadcast.py",
    "examples/glomers/counter.py",
    "examples/glomers/echo.py",
    "examples/glomers/kafka.py",
    "examples/glomers/node.py",
    "examples/glomers/txn.py",
    "examples/glomers/unique_ids.py",
    "examples/membership.py",
    "examples/raft.py",
    "examples/requests.jsonl",
    "examples/round-trips.csv",
    "examples/servers/etcd/client.py",
    "examples/servers/etcd/lock.toml",
    "examples/servers/etcd/maintenance.toml",
    "examples/servers/etcd/rumormill.toml",
    "examples/servers/etcd/server.sh",
    "examples/servers/etcd/set.toml",
    "examples/servers/etcd/set_client.py",
    "examples/servers/etcd/take-leadership.sh",
    "examples/servers/etcd/upgrade.toml",
    "examples/servers/eventsource/feed.js",
    "examples/servers/eventsource/reader.js",
    "examples/servers/eventsource/rumormill.toml",
    "examples/servers/galera/client.py",
    "examples/servers/galera/ready.sh",
    "examples/servers/galera/rumormill.toml",
    "examples/servers/galera/server.sh",
    "examples/servers/galera/setup.sh",
    "examples/servers/gunicorn/rumormill.toml",
    "examples/servers/hot-shots/agent.py",
    "examples/servers/hot-shots/app.js",
    "examples/servers/hot-shots/rumormill.toml",
    "examples/servers/nats/client.py",
    "examples/servers/nats/rumormill.toml",
    "examples/servers/nats/server.sh",
    "examples/servers/nats/step-down.sh",
    "examples/servers/nedb/client.js",
    "examples/servers/nedb/rumormill.toml",
    "examples/servers/persist-queue/client.py",
    "examples/servers/persist-queue/rumormill.toml",
    "examples/servers/postgres/client.py",
    "examples/servers/postgres/rumormill.toml",
    "examples/servers/postgres/server.sh",
    "examples/servers/postgres/setup.sh",
    "examples/servers/pysyncobj/members.toml",
    "examples/servers/pysyncobj/rumormill.toml",
    "examples/servers/pysyncobj/server.py",
    "examples/servers/redis-py/client.py",
    "examples/servers/redis-py/jobs.sh",
    "examples/servers/redis-py/rumormill.toml",
    "examples/servers/redis/client.py",
    "examples/servers/redis/cluster.toml",
    "examples/servers/redis/direct_client.py",
    "examples/servers/redis/durable.toml",
    "examples/servers/redis/rumormill.toml",
    "examples/servers/redis/server.sh",
    "examples/servers/sqlite/client.py",
    "examples/servers/sqlite/rumormill.toml",
    "examples/servers/uvicorn/rumormill.toml",
    "examples/servers/write-file-atomic/client.js",
    "examples/servers/write-file-atomic/rumormill.toml",
    "examples/servers/zookeeper/client.py",
    "examples/servers/zookeeper/rumormill.toml",
    "examples/servers/zookeeper/server.sh",
    "examples/sockets/Web.java",
    "examples/sockets/etcd_adapter.py",
    "examples/sockets/memberlist/go.mod",
    "examples/sockets/memberlist/main.go",
    "examples/sockets/memberlist/store.go",
    "examples/sockets/redis_adapter.py",
    "examples/sockets/udp.py",
    "examples/sockets/web.js",
    "examples/sockets/web.py",
    "examples/stale-read.jsonl",
    "examples/systems/discovery/check.py",
    "examples/systems/discovery/peer.py",
    "examples/systems/discovery/rumormill.toml",
    "examples/systems/lock/check.py",
    "examples/systems/lock/client.py",
    "examples/systems/lock/etcd.sh",
    "examples/systems/lock/rumormill.toml",
    "examples/systems/lock/tickets.py",
    "examples/systems/notes/app.py",
    "examples/systems/notes/restart.json",
    "examples/systems/notes/rumormill.toml",
    "examples/systems/orders/app.py",
    "examples/systems/orders/lost-order.json",
    "examples/systems/orders/nginx.conf",
    "examples/systems/orders/postgres.sh",
    "examples/systems/orders/price.txt",
    "examples/systems/orders/rumormill.toml",
    "examples/systems/orders/schema.sql",
    "examples/systems/queue/check.py",
    "examples/systems/queue/client.py",
    "examples/systems/queue/jobs.py",
    "examples/systems/queue/rumormill.toml",
    "examples/systems/queue/worker.py",
    "examples/systems/shop/app.py",
    "examples/systems/shop/balances.sql",
    "examples/systems/shop/client.py",
    "examples/systems/shop/double-charge.json",
    "examples/systems/shop/payments.py",
    "examples/systems/shop/postgres.sh",
    "examples/systems/shop/rumormill.toml",
    "examples/systems/shop/schema.sql",
    "examples/three-regions.json",
];

/// A test to try first. On other platforms a program needs a library to run in virtual time.
const FIRST_TEST: &str = if cfg!(all(target_os = "linux", target_arch = "x86_64")) {
    "test -w broadcast --bin examples/forwards_once.py --virtual --nemesis partition --shrink"
} else {
    "test -w broadcast --bin contrib/nodes/python/broadcast.py --virtual --nemesis partition"
};

/// Writes the examples into a new folder, and returns the next steps for the user.
pub(super) fn write(name: &str) -> Result<String, Failure> {
    if name.is_empty() {
        return Err(Failure::usage("the name is empty; give the name of a new folder, such as demo"));
    }

    let folder = Path::new(name);
    let scenarios =
        builtin::ALL.iter().map(|it| (folder.join(format!("scenarios/{}.json", it.name)), it.text));
    let files = FILES.iter().map(|&(path, text)| (folder.join(path), text));
    write_new_folder(folder, files.chain(scenarios))?;
    Ok(format!(
        "{}/ is written: nodes to test (examples), libraries for nodes (contrib/nodes) and scenarios. Next steps:\n\n  \
         cd {}\n  \
         {} {FIRST_TEST}\n",
        shell_word(name.trim_end_matches('/')),
        shell_word(name),
        program_from_anywhere(),
    ))
}

/// Returns how to call this program after a `cd`.
pub(super) fn program_from_anywhere() -> String {
    let is_relative = |path: &Path| path.is_relative() && path.components().count() > 1;
    match (std::env::args_os().next(), std::env::current_exe()) {
        (Some(called), Ok(absolute)) if is_relative(Path::new(&called)) => {
            shell_word(&absolute.to_string_lossy())
        }
        _ => program_path(),
    }
}

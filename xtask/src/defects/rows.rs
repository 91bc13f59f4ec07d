//! The published failures, each with its system file, the version or setting that fails, and its control.

/// How the makers of a server regard a failure.
pub(super) enum Kind {
    FixedDefect,
    /// Users have reported it, and no fixed version was tried.
    Reported,
    /// The server's manual describes the behaviour.
    Documented,
}

/// A published failure.
pub(super) struct Row {
    pub(super) title: &'static str,
    pub(super) source: &'static str,
    pub(super) kind: Kind,
    /// A file in examples/servers.
    pub(super) system: &'static str,
    pub(super) failing: Variant,
    pub(super) control: Option<Variant>,
    /// The kinds of problems by which the failure shows, as reports name them.
    problems: &'static [&'static str],
    /// What the files have because the failure is known.
    pub(super) knowledge: &'static str,
}

impl Row {
    pub(super) fn is_published(&self, problem: &str) -> bool {
        self.problems.contains(&problem)
    }
}

/// A version or a setting of a server.
pub(super) struct Variant {
    pub(super) name: &'static str,
    /// Assignments before the command.
    pub(super) variables: &'static str,
    /// Options at the end of the command.
    pub(super) options: &'static str,
}

const fn version(name: &'static str, variables: &'static str) -> Variant {
    Variant { name, variables, options: "" }
}

const fn setting(name: &'static str, options: &'static str) -> Variant {
    Variant { name, variables: "", options }
}

const LOST: &[&str] = &["value lost", "value vanished"];
const STALE: &[&str] = &["not linearizable"];

const ETCD_3_4_3: &str = "PATH=$SERVERS/etcd-3.4.3/bin:$PATH";
const NATS_CLIENT: &str = "PYTHONPATH=$SERVERS/nats-py-2.17.0";
const PERSIST_QUEUE: &str = "PYTHONPATH=$SERVERS/persist-queue-1.0.0";

pub(super) static ROWS: [Row; 16] = [
    Row {
        title: "etcd: a single node loses an acknowledged write",
        source: "https://github.com/etcd-io/etcd/issues/14370",
        kind: Kind::FixedDefect,
        system: "etcd/set.toml",
        failing: version("3.4.16", "PATH=$SERVERS/etcd-3.4.16/bin:$PATH"),
        control: Some(version("3.4.23", "")),
        problems: LOST,
        knowledge: "the range of nodes begins at one",
    },
    Row {
        title: "PostgreSQL: G2-item at SERIALIZABLE",
        source: "https://jepsen.io/analyses/postgresql-12.3",
        kind: Kind::FixedDefect,
        system: "postgres/rumormill.toml",
        failing: version("12.3", "PATH=$SERVERS/postgresql-12.3/bin:$PATH"),
        control: Some(version("15", "")),
        problems: &["write skew"],
        knowledge: "the keys are spread over eight tables",
    },
    Row {
        title: "PySyncObj forgets its term and vote",
        source: "https://github.com/bakwc/PySyncObj/pull/202",
        kind: Kind::FixedDefect,
        system: "pysyncobj/rumormill.toml",
        failing: version("0.3.14", "PYTHONPATH=$SERVERS/pysyncobj-0.3.14"),
        control: Some(version("0.3.17", "PYTHONPATH=$SERVERS/pysyncobj-0.3.17")),
        problems: LOST,
        knowledge: "`kinds` has no power loss, which the journal of no version survives",
    },
    Row {
        title: "etcd: two clients hold one lock",
        source: "https://jepsen.io/analyses/etcd-3.4.3",
        kind: Kind::Documented,
        system: "etcd/lock.toml",
        failing: Variant { name: "3.4.3", variables: ETCD_3_4_3, options: "--env WRITES=unguarded" },
        control: Some(Variant { name: "guarded writes", variables: ETCD_3_4_3, options: "" }),
        problems: LOST,
        knowledge: "the client, which works for 0.3 s under a lease of 2 s",
    },
    Row {
        title: "NATS acknowledges before it syncs",
        source: "https://jepsen.io/analyses/nats-2.12.1",
        kind: Kind::Documented,
        system: "nats/rumormill.toml",
        failing: version("2.9.10", NATS_CLIENT),
        control: Some(Variant {
            name: "no power loss",
            variables: NATS_CLIENT,
            options: "--nemesis partition,pause,kill,kill-all,action",
        }),
        problems: LOST,
        knowledge: "",
    },
    Row {
        title: "etcd: serializable reads are stale",
        source: "https://etcd.io/docs/v3.4/learning/api_guarantees/",
        kind: Kind::Documented,
        system: "etcd/rumormill.toml",
        failing: setting("3.4.23", "--env READS=serializable"),
        control: Some(setting("default reads", "")),
        problems: STALE,
        knowledge: "",
    },
    Row {
        title: "Redis Sentinel drops the old primary's writes",
        source: "https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/",
        kind: Kind::Documented,
        system: "redis/rumormill.toml",
        failing: version("7.0", ""),
        control: None,
        problems: LOST,
        knowledge: "`settle` lets an old primary become a replica",
    },
    Row {
        title: "PostgreSQL: asynchronous commits are lost",
        source: "https://www.postgresql.org/docs/15/wal-async-commit.html",
        kind: Kind::Documented,
        system: "postgres/rumormill.toml",
        failing: setting("15", "--env SYNCHRONOUS_COMMIT=off"),
        control: Some(setting("synchronous commits", "")),
        // A commit that was read and then lost also shows as a cycle.
        problems: &["value lost", "reads disagree on the order", "long fork", "write skew"],
        knowledge: "",
    },
    Row {
        title: "ZooKeeper: reads without `sync` are stale",
        source: "https://zookeeper.apache.org/doc/r3.8.0/zookeeperProgrammers.html#ch_zkGuarantees",
        kind: Kind::Documented,
        system: "zookeeper/rumormill.toml",
        failing: setting("3.8.0", "--env READS=local"),
        control: Some(setting("with `sync`", "")),
        problems: STALE,
        knowledge: "",
    },
    Row {
        title: "etcd: a linearizable read is stale after a pause",
        source: "https://github.com/etcd-io/etcd/issues/20418",
        kind: Kind::FixedDefect,
        system: "etcd/rumormill.toml",
        failing: version("3.4.23", ""),
        control: Some(version("3.4.16", "PATH=$SERVERS/etcd-3.4.16/bin:$PATH")),
        problems: STALE,
        knowledge: "",
    },
    Row {
        title: "NeDB's file is empty after a power loss",
        source: "https://github.com/louischatriot/nedb/issues/235",
        kind: Kind::FixedDefect,
        system: "nedb/rumormill.toml",
        failing: version("1.1.2", "NODE_PATH=$SERVERS/nedb-1.1.2/node_modules"),
        control: Some(version("1.8.0", "NODE_PATH=$SERVERS/nedb-1.8.0/node_modules")),
        problems: &["check: old-records"],
        knowledge: "`grace`, and the old records with their check",
    },
    Row {
        title: "persist-queue is unreadable after a power loss",
        source: "https://github.com/peter-wangxu/persist-queue/issues/180",
        kind: Kind::Reported,
        system: "persist-queue/rumormill.toml",
        failing: version("1.0.0", PERSIST_QUEUE),
        control: Some(Variant {
            name: "no power loss",
            variables: PERSIST_QUEUE,
            options: "--nemesis pause,kill",
        }),
        problems: &["no final answer"],
        knowledge: "`grace`",
    },
    Row {
        title: "Redis replies before its sync, with I/O threads",
        source: "https://github.com/redis/redis/pull/9678",
        kind: Kind::FixedDefect,
        system: "redis/durable.toml",
        failing: version("6.2.6", "PATH=$SERVERS/redis-server-6.2.6/bin:$PATH"),
        control: Some(version("7.0.4", "PATH=$SERVERS/redis-server-7.0.4/bin:$PATH")),
        problems: LOST,
        knowledge: "I/O threads, and eight clients. `kinds` has no kills ([why](#a-read-of-data-that-is-not-durable))",
    },
    Row {
        title: "etcd's defragmentation reuses an orphaned file",
        source: "https://github.com/etcd-io/etcd/pull/11613",
        kind: Kind::FixedDefect,
        system: "etcd/maintenance.toml",
        failing: version("3.4.3", ETCD_3_4_3),
        control: Some(version("3.4.7", "PATH=$SERVERS/etcd-3.4.7/bin:$PATH")),
        problems: &["check: roles"],
        knowledge: "the action that deletes a role, and the check of the roles",
    },
    Row {
        title: "PySyncObj loses a member at a restart",
        source: "https://github.com/bakwc/PySyncObj/issues/133",
        kind: Kind::FixedDefect,
        system: "pysyncobj/members.toml",
        failing: version(
            "0.3.7",
            "PYTHONPATH=$SERVERS/pysyncobj-0.3.7 PATH=$SERVERS/pysyncobj-0.3.7/bin:$PATH",
        ),
        control: Some(version(
            "0.3.8",
            "PYTHONPATH=$SERVERS/pysyncobj-0.3.8 PATH=$SERVERS/pysyncobj-0.3.8/bin:$PATH",
        )),
        problems: &["check: members"],
        knowledge: "the fourth member with its actions, and the check of the members. `kinds` as in row 3",
    },
    Row {
        title: "redb panics in its repair after a power loss",
        source: "https://github.com/cberner/redb/commit/2388afc8",
        kind: Kind::FixedDefect,
        system: "redb/rumormill.toml",
        failing: version("2.2.0", "PATH=$SERVERS/redb-2.2.0/bin:$PATH"),
        control: Some(version("2.3.0", "PATH=$SERVERS/redb-2.3.0/bin:$PATH")),
        problems: &["forbidden log line"],
        knowledge: "",
    },
];

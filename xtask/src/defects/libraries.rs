//! Published failures of libraries from PyPI and npm. Each report names another fault as its cause.

use super::row::{Kind, Row, Variant, version};

const WRITE_FILE_ATOMIC: &str = "NODE_PATH=$SERVERS/write-file-atomic-5.0.1/node_modules";

pub(super) static ROWS: [Row; 6] = [
    Row {
        title: "redis-py repeats a command after a reset",
        source: "https://github.com/redis/redis-py/issues/977",
        kind: Kind::FixedDefect,
        system: "redis-py/rumormill.toml",
        failing: version("3.0.1", "PYTHONPATH=$SERVERS/redis-3.0.1"),
        control: Some(version("3.1.0", "PYTHONPATH=$SERVERS/redis-3.1.0")),
        problems: &["check: once"],
        knowledge: "the command is not idempotent, and the check looks for duplicates",
    },
    Row {
        title: "eventsource garbles a character that arrives in two parts",
        source: "https://github.com/EventSource/eventsource/pull/108",
        kind: Kind::FixedDefect,
        system: "eventsource/rumormill.toml",
        failing: version("1.0.5", "NODE_PATH=$SERVERS/eventsource-1.0.5/node_modules"),
        control: Some(version("1.0.6", "NODE_PATH=$SERVERS/eventsource-1.0.6/node_modules")),
        problems: &["forbidden log line"],
        knowledge: "the text is not ASCII",
    },
    Row {
        title: "Gunicorn kills its workers when the clock steps",
        source: "https://github.com/benoitc/gunicorn/issues/1709",
        kind: Kind::FixedDefect,
        system: "gunicorn/rumormill.toml",
        failing: version("21.2.0", "PYTHONPATH=$SERVERS/gunicorn-21.2.0"),
        control: Some(version("22.0.0", "PYTHONPATH=$SERVERS/gunicorn-22.0.0")),
        problems: &["forbidden log line"],
        knowledge: "the forbidden log line, and a timeout that no pause reaches",
    },
    Row {
        title: "Uvicorn does not replace a dead worker",
        source: "https://github.com/Kludex/uvicorn/issues/517",
        kind: Kind::FixedDefect,
        system: "uvicorn/rumormill.toml",
        failing: version("0.29.0", "PYTHONPATH=$SERVERS/uvicorn-0.29.0"),
        control: Some(version("0.30.1", "PYTHONPATH=$SERVERS/uvicorn-0.30.1")),
        problems: &["check: workers"],
        knowledge: "the check that counts the workers",
    },
    Row {
        title: "hot-shots keeps sending to an old address",
        source: "https://github.com/bdeitte/hot-shots/issues/104",
        kind: Kind::FixedDefect,
        system: "hot-shots/rumormill.toml",
        failing: version("7.1.0", "NODE_PATH=$SERVERS/hot-shots-7.1.0/node_modules"),
        control: Some(version("7.2.0", "NODE_PATH=$SERVERS/hot-shots-7.2.0/node_modules")),
        problems: &["check: metrics"],
        knowledge: "`cacheDns`, a new client after each error, and a `settle` that outlasts the cache of the fixed version",
    },
    Row {
        title: "write-file-atomic truncates a file on a full disk",
        source: "https://github.com/coder/xum/pull/4282",
        kind: Kind::Reported,
        system: "write-file-atomic/rumormill.toml",
        failing: version("5.0.1", WRITE_FILE_ATOMIC),
        control: Some(Variant {
            name: "short writes fail",
            variables: WRITE_FILE_ATOMIC,
            options: "--env SHORT_WRITES=fail",
        }),
        problems: &["no final answer"],
        knowledge: "`grace`, and a file that is longer than a block",
    },
];

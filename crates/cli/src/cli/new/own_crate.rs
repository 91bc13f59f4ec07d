//! Creates a Rust crate with a node to start from.
//! The files come from `examples/template/`, with the given name filled in.

use std::path::Path;
use std::process::{Command, Stdio};

use rumormill_engine::base::text::kebab;
use rumormill_examples::read_template;

use super::folder::write_new_folder;
use super::library_source::LibrarySource;
use crate::cli::Failure;
use crate::registry::Protocols;

/// The files that all examples with a node share, each with its path in the crate and in the template.
/// In the template the crate is called my-node.
const SHARED_FILES: &[(&str, &str)] = &[
    // Cargo leaves out folders with a Cargo.toml when it packages a crate, so these files have other names in
    // the template.
    ("Cargo.toml", "manifest.toml"),
    ("tool/Cargo.toml", "tool/manifest.toml"),
    ("src/main.rs", "src/main.rs"),
    (".gitignore", "gitignore"),
    ("clippy.toml", "clippy.toml"),
    ("rustfmt.toml", "rustfmt.toml"),
];

/// The node that a new crate starts with.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Example {
    /// Spreads values to all nodes (workload broadcast).
    Gossip,
    /// A replicated register with majorities, disk syncs and an invariant (workload lin-kv).
    Consensus,
    /// A replicated register as async code on tokio, with calls and timeouts (workload lin-kv).
    Tokio,
    /// A store on one node, with a log, checksums and a snapshot in files (workload g-set).
    Files,
    /// A server and its client on plain `tokio::net`, with a test on simulated hosts (Linux).
    Hosts,
}

/// What the example on tokio replaces in the shared files, and with what.
const TOKIO_EDITS: [(&str, &str); 8] = [
    (
        "\n[dev-dependencies]",
        "rumormill-tokio.workspace = true\ntokio = { version = \"1.55\", features = [\"io-util\", \"macros\", \"rt\", \"sync\", \"time\"] }\n\n[dev-dependencies]",
    ),
    (
        "[workspace.dependencies]\n",
        "[workspace.dependencies]\nrumormill-tokio = { path = \"../rumormill/crates/tokio\" }\n",
    ),
    (
        "rumormill-cli.workspace = true\n",
        "rumormill-cli.workspace = true\nrumormill-tokio.workspace = true\n",
    ),
    ("<my_node::MyNode>", "<rumormill_tokio::Async<my_node::MyNode>>"),
    (
        "handlers use nothing but their state, their input and `ctx`",
        "tasks use nothing but tokio and their `Host`",
    ),
    ("ctx.now()", "tokio::time::Instant or host.now()"),
    ("ctx.rng()", "host.rng()"),
    ("ctx.set_timer()", "tokio's tasks and timers"),
];

/// What the example with files replaces in the shared files, and with what.
const FILES_EDITS: [(&str, &str); 1] =
    [("features = [\"schema\"] }\n", "features = [\"fs\", \"schema\"] }\ncrc32fast = \"1.5\"\n")];

impl Example {
    fn files(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Example::Gossip => &[
                ("src/lib.rs", "src/lib.rs"),
                ("tests/node.rs", "tests/node.rs"),
                ("storm.json", "storm.json"),
            ],
            Example::Consensus => &[
                ("src/lib.rs", "consensus/src/lib.rs"),
                ("tests/node.rs", "consensus/tests/node.rs"),
                ("storm.json", "consensus/storm.json"),
            ],
            Example::Tokio => &[
                ("src/lib.rs", "tokio/src/lib.rs"),
                ("tests/node.rs", "tokio/tests/node.rs"),
                ("storm.json", "tokio/storm.json"),
                (".cargo/config.toml", "tokio/cargo-config.toml"),
            ],
            Example::Files => &[
                ("src/lib.rs", "files/src/lib.rs"),
                ("src/log.rs", "files/src/log.rs"),
                ("tests/node.rs", "files/tests/node.rs"),
                ("storm.json", "files/storm.json"),
            ],
            Example::Hosts => &[
                ("Cargo.toml", "hosts/manifest.toml"),
                ("src/lib.rs", "hosts/src/lib.rs"),
                ("tests/faults.rs", "hosts/tests/faults.rs"),
                (".cargo/config.toml", "hosts/cargo-config.toml"),
                (".gitignore", "hosts/gitignore"),
                ("rustfmt.toml", "rustfmt.toml"),
            ],
        }
    }

    /// Returns whether the crate has a node, with a scenario and the commands for it.
    pub(super) fn has_node(self) -> bool {
        !matches!(self, Example::Hosts)
    }

    /// Returns the text of a file with this example's changes to the shared files.
    fn adapt(self, text: &str) -> String {
        let edits: &[(&str, &str)] = match self {
            Example::Gossip | Example::Consensus => &[],
            Example::Tokio => &TOKIO_EDITS,
            Example::Files => &FILES_EDITS,
            Example::Hosts => &[("my-service", "my-node"), ("my_service", "my_node")],
        };
        edits.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
    }

    /// Returns whether a word occurs in the example outside of comments.
    fn has_identifier(self, identifier: &str) -> bool {
        let is_used_in = |line: &str| {
            !line.trim_start().starts_with("//")
                && line.split(|c: char| !c.is_alphanumeric()).any(|word| word == identifier)
        };
        self.files().iter().any(|(_, source)| read_template(source).lines().any(is_used_in))
    }
}

/// Names that the crate cannot have: keywords, crates of the standard library, and dependencies of the
/// template.
#[rustfmt::skip]
const RESERVED_NAMES: [&str; 45] = [
    "alloc", "as", "async", "await", "break", "const", "continue", "core", "crate", "dyn", "else", "enum",
    "extern", "false", "fn", "for", "if", "impl", "in", "let", "loop", "match", "mod", "move", "mut",
    "proptest", "pub", "ref", "return", "rumormill", "schemars", "self", "serde", "static", "std", "struct",
    "super", "test", "trait", "true", "type", "unsafe", "use", "where", "while",
];

/// Creates the crate in a new folder, after which it is named.
/// Returns what the user must do before it builds, if anything.
pub(super) fn write(
    protocols: &Protocols,
    folder: &Path,
    example: Example,
) -> Result<Option<String>, Failure> {
    let name = &*folder.file_name().unwrap_or(folder.as_os_str()).to_string_lossy();
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(is_allowed) {
        let text = format!(
            "{name:?} is not a valid name for a crate; begin with a letter, and use only letters, digits, - and _"
        );
        return Err(Failure::usage(text));
    }

    let package = name.replace('_', "-");
    let is_dependency = package.starts_with("rumormill-")
        || matches!(
            (example, &*package),
            (Example::Tokio | Example::Hosts, "tokio") | (Example::Files, "crc32fast")
        );
    if RESERVED_NAMES.contains(&&*package) || is_dependency || protocols.find(name).is_some() {
        return Err(Failure::usage(format!("{name}: this name is taken; choose another, such as my-{name}")));
    }

    let source = LibrarySource::of_this_program();
    let shared_files = if example.has_node() { SHARED_FILES } else { &[] };
    let files = shared_files.iter().chain(example.files()).map(|(path, source_path)| {
        let text = rename_node_type(&example.adapt(read_template(source_path)), name, example);
        let text = text.replace("my-node", name).replace("my_node", &name.replace('-', "_"));
        (folder.join(path), source.fill_in(&text))
    });
    write_new_folder(folder, files)?;
    format_sources(folder, shared_files.iter().chain(example.files()).map(|(path, _)| *path));
    Ok(source.advice(folder))
}

/// Runs rustfmt if it is installed, as `cargo new` does: the crate's name changes the lengths of lines and
/// the order of imports.
fn format_sources(folder: &Path, paths: impl Iterator<Item = &'static str>) {
    let mut rustfmt = Command::new("rustfmt");
    rustfmt.current_dir(folder).args(paths.filter(|path| path.ends_with(".rs")));
    _ = rustfmt.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
}

/// Renames `MyNode` after the crate, such as `FooBar` for `foo-bar`, because tests derive the protocol's name
/// from the type's name. If no type name yields the crate's name, or the type name is taken, makes the tests
/// set the protocol's name explicitly.
fn rename_node_type(text: &str, name: &str, example: Example) -> String {
    let capitalize = |part: &str| part[..1].to_uppercase() + &part[1..];
    let type_name: String = name.split(['-', '_']).filter(|part| !part.is_empty()).map(capitalize).collect();
    let is_unused_name = type_name == "MyNode" || !example.has_identifier(&type_name);
    if kebab(&type_name) == name && is_unused_name {
        return text.replace("MyNode", &type_name);
    }

    let builder = match example {
        Example::Gossip => "Cluster::<MyNode>::new(5)",
        Example::Consensus => "Cluster::<MyNode>::new(3)",
        Example::Files => "Cluster::<MyNode>::new(1)",
        Example::Tokio => "Cluster::<Async<MyNode>>::new(3)",
        Example::Hosts => return text.to_owned(),
    };
    text.replace(builder, &format!("{builder}.protocol_name(\"{name}\")"))
}

//! Functions for several test modules: run a program with input, and run a scenario through the library.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use rumormill::node::Node;
use rumormill::protocol;
use rumormill::run::{Protocol, Summary, of, read, run_with_stories};
use rumormill::scenario::Scenario;
use rumormill::scenario::document::Document;
use rumormill::workload::Workload;

/// Returns the root folder of the project.
pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).to_owned()
}

/// Runs a command with this text on standard input.
pub(crate) fn with_input(command: &mut Command, input: &str) -> Output {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

/// Runs a scenario with the protocol named in it.
pub(crate) fn run_named(scenario: &Scenario, document: &Document) -> Summary {
    let protocols = protocol::all();
    let named = protocols.find(&scenario.protocol.name);
    let protocol = named.unwrap_or_else(|| panic!("{} is there", scenario.protocol.name)).protocol;
    let scenario = protocol.in_full(scenario, document).unwrap_or_else(|misfit| panic!("{misfit}"));
    run_with_stories(protocol, &scenario, None)
}

/// Returns the number of seeds, cases or trials for a test: `many` if RUMORMILL_THOROUGH=1 is set, otherwise
/// `few`.
pub(crate) fn few_or_many(few: u64, many: u64) -> u64 {
    let thorough = std::env::var("RUMORMILL_THOROUGH").is_ok_and(|thorough| thorough == "1");
    if thorough { many } else { few }
}

/// Returns the settings with which a built-in protocol tolerates all faults of its workload.
/// Only GossipSub needs any: it has no repairs.
pub(crate) fn fault_tolerant_settings(protocol: &str) -> &'static str {
    if protocol == "gossipsub" { r#"{ "anti_entropy": "1s" }"# } else { "{}" }
}

/// Runs a scenario given as text with the node type `N`, whatever protocol the text names.
pub(crate) fn run_text<N: Node<Workload: Workload>>(text: &str) -> Summary {
    run_for(of::<N>(), text)
}

/// Runs a scenario given as text with this protocol.
pub(crate) fn run_for(protocol: &dyn Protocol, text: &str) -> Summary {
    let scenario =
        read(protocol, "a test's scenario", text).unwrap_or_else(|misfit| panic!("{misfit}\n{text}"));
    protocol.run(&scenario, None, None)
}

//! Runs scenarios and parses command lines in the process of the test, without starting the program.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::workload::Workload;
use rumormill_node::node::Node;
use rumormill_search::{Protocol, Summary, of, read, run_with_stories};

use crate::built_in;

/// Runs a scenario given as text with the node type `N`, whatever protocol the text names.
pub fn run_text<N: Node<Workload: Workload>>(text: &str) -> Summary {
    run_for(of::<N>(), text)
}

/// Runs a scenario given as text with this protocol.
pub fn run_for(protocol: &dyn Protocol, text: &str) -> Summary {
    let scenario =
        read(protocol, "a test's scenario", text).unwrap_or_else(|misfit| panic!("{misfit}\n{text}"));
    protocol.run(&scenario, None, None)
}

/// Runs a scenario with the built-in protocol that it names.
pub fn run_named(scenario: &Scenario, document: &Document) -> Summary {
    let protocol = built_in(&scenario.protocol.name);
    let scenario = protocol.in_full(scenario, document).unwrap_or_else(|misfit| panic!("{misfit}"));
    run_with_stories(protocol, &scenario, None)
}

/// Returns why the program's parser refuses a command line, also in a folder with a system file.
pub fn find_usage_error(parser: &clap::Command, mut words: Vec<String>) -> Option<String> {
    let parse = |words: &[String]| {
        parser.clone().try_get_matches_from(words).err().filter(|error| error.use_stderr())
    };
    let error = parse(&words)?;
    words.insert(2.min(words.len()), "--system=.".to_owned());
    parse(&words).map(|_| error.to_string())
}

/// Returns the message with which a test panics.
pub fn catch_message(test: impl FnOnce()) -> String {
    *std::panic::catch_unwind(std::panic::AssertUnwindSafe(test)).unwrap_err().downcast().unwrap()
}

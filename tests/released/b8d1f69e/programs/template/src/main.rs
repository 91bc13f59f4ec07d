//! The program: the commands of rumormill, with this node as their default: `cargo run -- run storm.json`.

use std::process::ExitCode;

fn main() -> ExitCode {
    rumormill_cli::main(rumormill_cli::all().and_default::<my_node::MyNode>("my-node"))
}

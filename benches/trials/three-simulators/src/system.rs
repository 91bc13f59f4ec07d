//! The code that all simulators test: a ping-pong, and a Raft of three nodes with at most one planted bug.
//! It knows its sockets, tasks and clocks only through `crate::runtime`.

pub mod client;
pub mod node;
pub mod random;
pub mod wire;
pub mod world;

pub const NODE_COUNT: usize = 3;
pub const CLIENT_COUNT: usize = 2;
pub const KEY_COUNT: u64 = 2;

/// Returns the two arguments of each program.
pub fn read_arguments() -> (String, u64) {
    const USAGE: &str = "the arguments are `ping ROUND_TRIPS`, `echo BLOCKS`, `idle SECONDS` or `BUG SEED`";

    let mut arguments = std::env::args().skip(1);
    let mode = arguments.next().expect(USAGE);
    (mode, arguments.next().and_then(|number| number.parse().ok()).expect(USAGE))
}

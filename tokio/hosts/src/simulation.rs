//! Runs a test. Each host is one node of the simulator, with a runtime of tokio and a small kernel.
//!
//! | modules | |
//! |---|---|
//! | `search`, `saved`, `scenarios`, `shrinking`, `probes` | the order of a test's runs, and its messages |
//! | `machine`, `process`, `ending`, `exit`, `run` | the node, and the tasks that call the test's closures |
//! | `workload`, `judge`, `delivery`, `packet`, `variant` | requests, verdicts, and the form of messages |
//! | `script_driver`, `script_tasks` | the one run of a script, and its tasks |
//! | `clocks` | clocks that cannot be simulated |
//! | `causes`, `unknowns` | whether something explains an unknown outcome |
//! | `libc_functions`, `current`, `kernel`, `output` | the way from a call of the C library to its host |
//! | `file_system`, `variables`, `closures` | a host's files and variables, and its `spawn_blocking` |
//! | `session`, `step_counts`, `refusal` | what all runs of a test share |

mod causes;
mod clocks;
mod closures;
mod current;
pub(crate) mod delivery;
mod ending;
mod endurance;
mod exit;
mod file_system;
mod idle_meter;
mod judge;
mod kernel;
#[expect(unsafe_code, reason = "it defines functions of the C library")]
mod libc_functions;
mod machine;
mod output;
mod packet;
pub(crate) mod probes;
mod process;
mod refusal;
mod registers;
mod run;
mod saved;
mod scenarios;
pub(crate) mod script_driver;
mod script_tasks;
pub(crate) mod search;
mod session;
mod shrinking;
mod step_counts;
mod unknowns;
mod variables;
mod variant;
mod workload;

pub(crate) use current::OutsideHost;

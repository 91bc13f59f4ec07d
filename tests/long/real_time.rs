//! Tests with a deadline on the real clock. The gate runs them while no build and no search does.

mod busy_jobs;
mod glomers;
mod process;
mod served_nodes;
mod signals;

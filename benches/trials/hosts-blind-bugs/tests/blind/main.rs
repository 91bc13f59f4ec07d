//! Six tokio programs, each with one planted bug. The tests `correct` must pass, and `planted` must fail.

mod bank;
mod cache;
mod journal;
mod lease;
mod rooms;
mod shipper;

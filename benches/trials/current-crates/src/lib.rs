//! Small servers and brokers, for the clients that this package tests.

pub mod mqtt;
pub mod resp;

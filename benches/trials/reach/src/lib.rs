//! What the trials share: a service around a store, a cluster of gossiping peers, and the checks of a search.

pub mod gossip;
pub mod search;
pub mod service;

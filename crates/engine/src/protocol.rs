//! The protocol `gossip`, and the parts that others share with it. The other built-in protocols are in
//! `rumormill-protocols`.

pub mod exchange;
pub mod gossip;
pub mod knobs;
pub mod rumors;
pub mod stats;

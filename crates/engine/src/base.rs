//! Small types that everything else is built from. Those that a node needs come from `rumormill-node`.

pub mod bit_rate;
pub mod bounds;
pub mod figure;
pub mod host_ip;
pub mod json_difference;
pub mod json_type;
pub mod percentage;
pub mod text;
pub mod typed;

// Without this attribute, rustdoc links to pages of these modules that `rumormill-node` does not have.
#[doc(no_inline)]
pub use rumormill_node::base::{
    bit_set, byte_size, distribution, hash, id, ratio, rng, rounded, time, topology, value,
};

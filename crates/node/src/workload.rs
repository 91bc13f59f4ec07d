//! The requests, responses and events of the built-in workloads. Their clients and judges are in `rumormill`.

pub mod broadcast;
pub mod channel;
pub mod convergence;
pub mod counter;
pub mod echo;
pub mod g_set;
pub mod kafka;
pub mod lin_kv;
pub mod membership;
pub mod model;
pub mod random_data;
pub mod replicated_log;
pub mod unique_ids;

//! The interface of a node, which `rumormill-node` defines, and the simulator's models of its services and of
//! torn writes.

pub mod inspection;
pub mod service;
pub mod torn_writes;

pub use rumormill_node::node::{
    Ambient, AmbientValues, Call, Context, Data, Durability, Effect, EffectOf, ErrorCode, EventOf, Files,
    Holds, Interface, Invariants, LogLine, Neighbours, Node, Rejection, RequestOf, ResponseOf, Role, Roles,
    View, library, solo,
};
pub use rumormill_node::node::{
    ClusterState, EarlierInputs, HandlerEnv, Input, InputOf, Outbox, QueuedEffect, RngScope, Source,
    dispatch, start, stdio, wire,
};
pub use rumormill_node::node::{
    SettingsReview, SyncRequest, Violation, client_hosts, file_operation, kernel, log, program_disks,
};

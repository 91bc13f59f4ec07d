//! The list of the built-in protocols.

use schemars::JsonSchema;

use super::{
    caspaxos, counter, echo, flood, g_set, gossip, gossipsub, heartbeat, kv_counter, log, plumtree,
    push_pull, relay, swim, txn, unique_ids,
};
use crate::node::Node;
use crate::workload::Workload;
use crate::workload::txn::{append::Lists, register::Registers};

/// A receiver of protocols that needs their node types.
pub trait Registry {
    /// Adds the protocol whose nodes have the type `N`.
    fn add<N: Node<Workload: Workload, Config: JsonSchema>>(&mut self, name: &'static str);
}

/// Adds all built-in protocols, in the order in which `list` shows them.
pub fn add_built_ins(registry: &mut impl Registry) {
    registry.add::<gossip::Gossip>("gossip");
    registry.add::<flood::Flood>("flood");
    registry.add::<relay::Relay>("relay");
    registry.add::<echo::Echoer>("echo");
    registry.add::<unique_ids::Generator>("unique-ids");
    registry.add::<g_set::GSet>("g-set");
    registry.add::<counter::GCounter>("g-counter");
    registry.add::<counter::PnCounter>("pn-counter");
    registry.add::<kv_counter::KvGCounter>("kv-g-counter");
    registry.add::<kv_counter::KvPnCounter>("kv-pn-counter");
    registry.add::<caspaxos::CasPaxos>("caspaxos");
    registry.add::<txn::Logger<Lists>>("txn-list-append");
    registry.add::<txn::Logger<Registers>>("txn-rw-register");
    registry.add::<log::Log>("log");
    registry.add::<swim::Swim>("swim");
    registry.add::<heartbeat::Heartbeat>("heartbeat");
    registry.add::<plumtree::Plumtree>("plumtree");
    registry.add::<push_pull::PushPull>("push-pull");
    registry.add::<gossipsub::GossipSub>("gossipsub");
}

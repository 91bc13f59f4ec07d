//! The list of the built-in protocols.

use super::{
    CompiledProtocol, caspaxos, compile, counter, echo, flood, g_set, gossip, gossipsub, heartbeat,
    kv_counter, log, plumtree, push_pull, relay, swim, txn, unique_ids,
};
use crate::node::Node;
use crate::workload::Workload;
use crate::workload::txn::{append::Lists, register::Registers};

/// A receiver of protocols that needs their node types.
pub trait Registry {
    /// Adds the protocol whose nodes have the type `N`.
    fn add<N: Node<Workload: Workload>>(&mut self, name: &'static str, compiled: CompiledProtocol);
}

/// Adds all built-in protocols, in the order in which `list` shows them.
pub fn add_built_ins(registry: &mut impl Registry) {
    macro_rules! add {
        ($name:literal, $node:ty) => {{
            // This function is not generic, so the protocol is compiled in this package, which is optimised even for tests.
            // Without the commands, `inline` leaves it out of the build unless a crate asks for the built-in protocols.
            #[cfg_attr(feature = "cli", inline(never))]
            #[cfg_attr(not(feature = "cli"), inline)]
            fn compiled() -> CompiledProtocol {
                compile::<$node>()
            }
            registry.add::<$node>($name, compiled());
        }};
    }
    add!("gossip", gossip::Gossip);
    add!("flood", flood::Flood);
    add!("relay", relay::Relay);
    add!("echo", echo::Echoer);
    add!("unique-ids", unique_ids::Generator);
    add!("g-set", g_set::GSet);
    add!("g-counter", counter::GCounter);
    add!("pn-counter", counter::PnCounter);
    add!("kv-g-counter", kv_counter::KvGCounter);
    add!("kv-pn-counter", kv_counter::KvPnCounter);
    add!("caspaxos", caspaxos::CasPaxos);
    add!("txn-list-append", txn::Logger<Lists>);
    add!("txn-rw-register", txn::Logger<Registers>);
    add!("log", log::Log);
    add!("swim", swim::Swim);
    add!("heartbeat", heartbeat::Heartbeat);
    add!("plumtree", plumtree::Plumtree);
    add!("push-pull", push_pull::PushPull);
    add!("gossipsub", gossipsub::GossipSub);
}

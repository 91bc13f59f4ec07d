//! What the kernel of a node keeps from its boot to the next power loss. It outlives the node's processes.

use rumormill_node::base::rng::Key;
use rumormill_node::base::time::Time;

use super::clocks::FIRST_UPTIME_NANOS;
use super::private_names::PrivateNames;
use super::process::Process;
use crate::Incarnation;
use crate::table::NameKind;

#[derive(Debug, Default)]
pub(crate) struct Kernel {
    /// Number of power losses before this boot.
    pub(crate) power_loss_count: u32,
    /// The node's time at this boot, unless that was before the run.
    booted_at: Option<Time>,
    /// The names that a program has set, by [`NameKind`].
    names: [Option<Vec<u8>>; 2],
    pub(crate) abstract_sockets: PrivateNames,
    pub(crate) message_queues: PrivateNames,
}

impl Kernel {
    pub(crate) fn reboot(&mut self, power_loss_count: u32, now: Time) {
        *self = Kernel::default();
        self.power_loss_count = power_loss_count;
        self.booted_at = Some(now);
    }

    /// Returns the uptime at a time of the node, in nanoseconds. It is negative before the boot.
    pub(crate) fn uptime_at(&self, time: Time) -> i64 {
        let at_zero = self.booted_at.map_or(FIRST_UPTIME_NANOS, |boot| -boot.as_nanos().cast_signed());
        at_zero.saturating_add_unsigned(time.as_nanos())
    }

    /// Returns the random UUID of this boot.
    pub(crate) fn boot_id(&self, incarnation: Incarnation) -> String {
        let key = Key::new(incarnation.seed, "boot").with(u64::from(incarnation.node.0));
        let mut stream = key.with(u64::from(self.power_loss_count)).stream();
        let [a, b, c, d, e] = [32, 16, 12, 12, 48].map(|bits| stream.below(1 << bits));
        format!("{a:08x}-{b:04x}-4{c:03x}-8{d:03x}-{e:012x}")
    }

    /// Returns a name as a process sees it, or `None` if that is the real machine's.
    pub(crate) fn name(&self, kind: NameKind, process: &Process) -> Option<Vec<u8>> {
        match (&self.names[kind as usize], kind) {
            (Some(name), _) => Some(name.clone()),
            (None, _) if !process.machine.has_sockets => None,
            (None, NameKind::Host) => {
                Some(process.machine.host_names.name_of(process.incarnation.node).into())
            }
            (None, NameKind::Domain) => Some("(none)".into()),
        }
    }

    pub(crate) fn set_name(&mut self, kind: NameKind, name: Vec<u8>) {
        self.names[kind as usize] = Some(name);
    }

    pub(crate) fn is_renamed(&self) -> bool {
        self.names.iter().any(Option::is_some)
    }
}

impl Drop for Kernel {
    fn drop(&mut self) {
        for name in self.message_queues.list_real() {
            // The program may have removed the queue, or never have created it.
            _ = nix::mqueue::mq_unlink(format!("/{name}").as_str());
        }
    }
}

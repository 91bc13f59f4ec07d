//! What happens to a request whose client is busy.

use crate::base::rng::Key;

/// Which client sends a request if the scheduled client still waits for a response.
///
/// If no client is idle, the profile decides: in "maelstrom" the load waits, and in the ideal profile a fresh
/// client sends the request. In the final phase, the ideal profile always replaces a busy client by a fresh
/// one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum WhenBusy {
    /// A fresh client, in every profile.
    /// It sends the request to the scheduled node, so busy clients do not change which node gets a request.
    #[default]
    StandIn,
    /// The next idle client by number, wrapping around.
    /// Each client sends to its own node, as in Maelstrom 0.2.5.
    NextFree,
    /// A random idle client. Each client sends to its own node, as in the Maelstrom of 2021.
    AnyFree,
    /// The scheduled client, as soon as it is idle. The operation may then begin later than scheduled.
    Waits,
}

impl WhenBusy {
    /// Picks an idle client to replace the busy client `scheduled`.
    /// Returns `None` if none is idle, or if this policy never picks one.
    pub(in crate::sim) fn pick_idle_worker(
        self,
        client_count: u32,
        is_idle: &dyn Fn(u32) -> bool,
        scheduled: u32,
        key: Key,
    ) -> Option<u32> {
        match self {
            WhenBusy::StandIn | WhenBusy::Waits => None,
            WhenBusy::NextFree => {
                // The search begins after `scheduled`, and wraps around.
                (scheduled + 1..client_count).chain(0..client_count).find(|client| is_idle(*client))
            }
            WhenBusy::AnyFree => {
                let idle: Vec<u32> = (0..client_count).filter(|client| is_idle(*client)).collect();
                if idle.is_empty() { None } else { Some(key.stream().pick_one(&idle)) }
            }
        }
    }
}

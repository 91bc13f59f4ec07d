//! What happens to a request whose client is busy.

/// Which client sends a request if the scheduled client still waits for a response.
///
/// If no client is idle, the profile decides: in "maelstrom" the load waits, and in the ideal profile a fresh client sends the request. In the
/// final phase, the ideal profile always replaces a busy client by a fresh one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum WhenBusy {
    /// A fresh client, in every profile. It sends the request to the scheduled node, so busy clients do not change which node gets a request.
    #[default]
    StandIn,
    /// The next idle client in numerical order, or else the idle client with the lowest number. The client sends the request to the node with
    /// the client's own number, as in Maelstrom 0.2.5.
    NextFree,
    /// A random idle client. The client sends the request to the node with the client's own number, as in Maelstrom in 2021.
    AnyFree,
    /// The scheduled client, as soon as it is idle. The operation may then begin later than scheduled.
    Waits,
}

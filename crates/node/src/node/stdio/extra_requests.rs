//! An interface for requests that the host answers itself, without the node.

/// A handler for requests that do not belong to the node's workload.
pub trait ExtraRequestHandler {
    /// Returns whether this handler answers requests of a type.
    fn knows(&self, tag: &str) -> bool;

    /// Answers a request. Takes and returns JSON bodies.
    ///
    /// # Errors
    /// A description of what is wrong with the request.
    /// The client gets it with the error code for a malformed request.
    fn answer(&self, tag: &str, body: &str) -> Result<String, String>;
}

//! Ends a test whose host has reached a limit of the simulator.

use rumormill_node::node::file_support::is_over_limit;

use super::Kernel;
use crate::simulation::session::limit::Limit;
use crate::simulation::session::stop::Stop;

impl Kernel {
    /// Ends the test after the present handler.
    pub(crate) fn stop_at(&self, limit: Limit) {
        if !self.has_ended() {
            self.session.stop.get_or_init(|| Stop::Limit { host: self.host().name, limit });
        }
    }

    /// Ends the test if the files have become too large, even if the host has caught the panic of that call.
    pub(crate) fn check_file_size(&self) {
        if is_over_limit() {
            self.stop_at(Limit::FileSize);
        }
    }
}

//! Which hosts and connections the real time of a test goes to. Only messages read this, and no run does.

use std::collections::BTreeMap;
use std::time::Duration;

use rumormill_node::NodeId;
use rumormill_steps::outline::Outline;

/// All connections from one host to one port of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    pub(crate) client: NodeId,
    pub(crate) server: NodeId,
    pub(crate) port: u16,
}

/// The costs of a part of a run, or of many runs.
#[derive(Default)]
pub(crate) struct TimeUse {
    pub(crate) host_times: BTreeMap<NodeId, Duration>,
    pub(crate) packet_counts: BTreeMap<Route, u64>,
}

impl TimeUse {
    pub(crate) fn add(&mut self, other: TimeUse) {
        for (host, time) in other.host_times {
            *self.host_times.entry(host).or_default() += time;
        }
        for (route, count) in other.packet_counts {
            *self.packet_counts.entry(route).or_default() += count;
        }
    }

    /// Returns a text such as "db takes 71 % of the time, and 93 % of the packets go between app0 and db:80",
    /// or `None` if there is nothing to compare.
    pub(crate) fn describe(&self, outline: &Outline) -> Option<String> {
        if self.host_times.len() < 2 && self.packet_counts.is_empty() {
            return None;
        }

        let to_name = |host: NodeId| outline.hosts[host.index()].name;
        let (host, time) = self.host_times.iter().max_by_key(|(_, time)| **time)?;
        let share = 100.0 * time.div_duration_f64(self.host_times.values().sum());
        let mut text = format!("{} takes {share:.0} % of the time", to_name(*host));

        if let Some((route, count)) = self.packet_counts.iter().max_by_key(|(_, count)| **count) {
            let share = 100.0 * *count as f64 / self.packet_counts.values().sum::<u64>() as f64;
            let ends = format!("{} and {}:{}", to_name(route.client), to_name(route.server), route.port);
            text += &format!(", and {share:.0} % of the packets go between {ends}");
        }
        Some(text)
    }
}

//! The fault `one_client`: chooses its client during the run, so that it hits one in the middle of a request.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_node::time::Time;

use super::clients::Clients;
use super::site::Site;
use crate::process::external_node::NodeContext;

/// How far a fault has got in the choice of its client.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Aim {
    /// It hits the client that gets the last of this many inputs.
    Waiting(u32),
    /// It has hit the client with this index.
    Client(usize),
}

impl Clients {
    /// Counts an input that a client is about to get, and lets the faults that have waited for it hit that
    /// client.
    pub(super) fn aim_at_client(&mut self, site: &mut Site, index: usize, ctx: &NodeContext<'_>) {
        let now = ctx.host_time();
        let client = &self.list[index];
        if self.aims.is_empty() || self.end_of_pause(site, index, now).is_some() {
            return;
        }

        let mut remarks = Vec::new();
        for (fault, aim) in &mut self.aims {
            let (start, end) = site.faults.list[*fault].period(site.timeline.storm_end);
            let FaultKind::OneClient(one) = &site.faults.list[*fault].fault else { continue };
            let Aim::Waiting(inputs_left) = aim else { continue };
            let is_candidate = (one.cut.is_some() || one.nodes.contains(client.node))
                && one.client.map_or(client.request.is_some(), |number| number == client.number);
            if !is_candidate || !(start..end).contains(&now) {
                continue;
            }

            *inputs_left -= 1;
            if *inputs_left == 0 {
                *aim = Aim::Client(index);
                // A cut takes effect only when it holds a packet back.
                if one.cut.is_none() {
                    site.faults.untouched.remove(fault);
                }
                let words = if one.cut.is_some() { "cut off" } else { "paused" };
                remarks.push(format!("the client {} is {words}", client.name));
            }
        }

        for remark in remarks {
            site.write_remark(&"rumormill", &remark, ctx);
        }
    }

    /// Returns whether the fault with this index is one of a single client, and has hit this one.
    pub(super) fn has_hit_client(&self, fault: usize, client: usize) -> bool {
        self.aims.get(&fault) == Some(&Aim::Client(client))
    }

    /// Returns the end of a fault that pauses a client now, alone or with the others of its node.
    pub(super) fn end_of_pause(&self, site: &Site, client: usize, now: Time) -> Option<Time> {
        site.faults.list.iter().enumerate().find_map(|(index, fault)| {
            let is_pause = match &fault.fault {
                FaultKind::PauseClients(nodes) => nodes.contains(self.list[client].node),
                FaultKind::OneClient(one) => one.cut.is_none() && self.has_hit_client(index, client),
                _ => false,
            };
            let (start, end) = fault.period(site.timeline.storm_end);
            (is_pause && (start..end).contains(&now)).then_some(end)
        })
    }
}

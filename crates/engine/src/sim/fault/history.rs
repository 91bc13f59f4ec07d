//! The faults of a run in the form that judges use.

use std::sync::Arc;

use super::program::{ProgramFault, program_fault};
use super::{Fault, FaultKind};
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::sim::network::Cut;
use crate::workload::fault_period::{CutLinks, FaultLog, FaultPeriod};

/// The faults of a run. `members` and `storm_end` determine which links a fault cuts and when it ends.
#[derive(Clone, Copy, Debug)]
pub struct FaultHistory<'a> {
    pub faults: &'a [Fault],
    /// The indices of those that the roles of their nodes have ruled out. They explain nothing.
    pub ruled_out: &'a [usize],
    /// When a node first sent to one that is absent. From then on, that is like a loss of messages.
    pub sent_to_absent_at: Option<Time>,
    pub members: &'a Members,
    pub storm_end: Time,
}

impl<'a> FaultHistory<'a> {
    /// Returns that of a run whose nodes are all present, and allow all faults.
    pub fn new(faults: &'a [Fault], members: &'a Members, storm_end: Time) -> FaultHistory<'a> {
        FaultHistory { faults, ruled_out: &[], sent_to_absent_at: None, members, storm_end }
    }

    /// Returns a fault as judges see it: its kind, its nodes, its start and end, and the links that it cuts.
    fn period_of(&self, fault: &Fault) -> FaultPeriod {
        let (from, to) = fault.period(self.storm_end);
        // Judges also get the nodes of these faults, most of which `Fault::hosts` omits.
        let nodes = match &fault.fault {
            FaultKind::Skew(skew) => Some(&skew.nodes),
            FaultKind::Disk(disks) => Some(&disks.nodes),
            FaultKind::Stall(stall) => Some(&stall.nodes),
            program_fault!() => Some(ProgramFault::of(&fault.fault).nodes),
            _ => fault.hosts(),
        };

        FaultPeriod {
            kind: fault.fault.name(),
            nodes: nodes.map_or(Vec::new(), |nodes| nodes.iter().collect()),
            from,
            to,
            links: fault.cut(self.members).map(|cut| Arc::new(cut) as Arc<dyn CutLinks>),
        }
    }
}

impl FaultLog for FaultHistory<'_> {
    fn periods(&self) -> Vec<FaultPeriod> {
        let allowed = self.faults.iter().enumerate().filter(|(index, _)| !self.ruled_out.contains(index));
        allowed.map(|(_, fault)| self.period_of(fault)).collect()
    }

    fn gone(&self) -> Vec<(NodeId, Time)> {
        let mut gone = Vec::new();
        for fault in self.faults {
            if let Some(nodes) = fault.permanently_down() {
                gone.extend(nodes.iter().map(|node| (node, fault.at)));
            }
        }
        gone
    }
}

impl CutLinks for Cut {
    fn cuts(&self, from: NodeId, to: NodeId) -> bool {
        Cut::cuts(self, from, to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeSet;
    use crate::base::time::Span;

    #[test]
    fn a_judge_sees_when_and_where_each_fault_was() {
        let second = |count| Time::ZERO + Span::from_secs(count);
        let set = |nodes: &[u32]| NodeSet::from_nodes(nodes.iter().copied().map(NodeId));
        let faults = [
            Fault { at: second(1), lasts: Some(Span::from_secs(2)), fault: FaultKind::Crash(set(&[2])) },
            Fault { at: second(4), lasts: None, fault: FaultKind::Cut { from: set(&[0]), to: set(&[1]) } },
        ];

        let members = Members::all(3);
        let history = FaultHistory::new(&faults, &members, second(9));
        let [crash, cut] = history.periods().try_into().unwrap();
        assert_eq!(
            format!("{crash:?}; {cut:?}"),
            "crash [n2] from 1.000s to 3.000s; cut [] from 4.000s to 9.000s"
        );

        assert!(
            cut.cuts(NodeId(0), NodeId(1))
                && !cut.cuts(NodeId(1), NodeId(0))
                && !crash.cuts(NodeId(0), NodeId(2))
        );
    }
}

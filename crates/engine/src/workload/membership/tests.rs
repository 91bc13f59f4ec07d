//! Tests of what the judge of membership forgives, on histories of the nodes n0 and n1.

use std::sync::Arc;

use super::*;
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Span;
use crate::workload::fault_period::CutLinks;
use crate::workload::{Entry, EventCollector as _, FaultLog, HistoryIndex, Reason};

/// The end of the load, in seconds. The final reads follow 10 s later.
const STORM_END: u64 = 20;

fn second(count: u64) -> Time {
    Time::ZERO + Span::from_secs(count)
}

fn entry(node: u32, at: u64, request: Request, outcome: Outcome<Response>) -> EntryOf<Membership> {
    let [invoked, completed] = [0, 1].map(|step| HistoryIndex { index: 2 * at + step, at: second(at) });
    let phase = if at > STORM_END { Phase::Final } else { Phase::Storm };
    Entry { client: ClientId(node), node: NodeId(node), request, phase, invoked, completed, outcome }
}

fn final_list(node: u32, alive: &[u32], suspect: &[u32]) -> EntryOf<Membership> {
    let [alive, suspect] = [alive, suspect].map(|nodes| nodes.iter().copied().map(NodeId).collect());
    entry(node, STORM_END + 10, Request::Members, Outcome::Ok(Response::MembersOk { alive, suspect }))
}

fn unanswered(node: u32, at: u64, request: Request) -> EntryOf<Membership> {
    entry(node, at, request, Outcome::Info(Reason::TimedOut))
}

#[derive(Debug)]
struct Faults(Vec<FaultPeriod>);

impl FaultLog for Faults {
    fn periods(&self) -> Vec<FaultPeriod> {
        self.0.clone()
    }
}

struct AllLinks;

impl CutLinks for AllLinks {
    fn cuts(&self, _: NodeId, _: NodeId) -> bool {
        true
    }
}

fn lasting_partition() -> FaultPeriod {
    let links: Arc<dyn CutLinks> = Arc::new(AllLinks);
    FaultPeriod { kind: "partition", nodes: Vec::new(), from: second(1), to: Time::MAX, links: Some(links) }
}

/// Returns "pass", "pass with a warning", or the kind of the first problem.
/// n0 begins to suspect n1 at each of `suspicions`, in seconds.
fn judge(history: &[EntryOf<Membership>], faults: &[FaultPeriod], suspicions: &[u64]) -> String {
    let members = Members::all(2);
    let mut log = Log::default();
    for node in members.iter() {
        log.see(Time::ZERO, node, &Event::Began { everybody: true });
    }
    for &at in suspicions {
        log.see(second(at), NodeId(0), &Event::Suspected { peer: NodeId(1) });
    }

    let context = RunContext {
        fault_log: &Faults(faults.to_vec()),
        storm_end: second(STORM_END),
        ended: second(STORM_END + 15),
        ..RunContext::new(&members)
    };
    let judged = Membership::judge(history, &log, &context);
    let has_omission = !judged.omissions.is_empty();
    match judged.problems.first() {
        Some(problem) => problem.kind.to_string(),
        None if has_omission => format!("{} with a warning", judged.strict),
        None => judged.strict.to_string(),
    }
}

#[test]
fn a_suspect_that_is_not_live_is_a_ghost() {
    let leave = entry(1, 5, Request::Leave, Outcome::Ok(Response::LeaveOk));
    assert_eq!(judge(&[leave, final_list(0, &[0], &[1])], &[], &[6]), "ghost listed");
}

#[test]
fn a_node_that_stops_serving_after_an_unanswered_leave_must_not_be_listed() {
    for last_read in [unanswered(1, 30, Request::Members), final_list(1, &[], &[])] {
        let history = |list| [unanswered(1, 5, Request::Leave), final_list(0, list, &[]), last_read.clone()];
        assert_eq!(judge(&history(&[0]), &[], &[]), "pass");
        assert_eq!(judge(&history(&[0, 1]), &[], &[]), "ghost listed");
    }
}

#[test]
fn a_fault_of_its_node_leaves_the_outcome_of_an_unanswered_leave_open() {
    let busy =
        FaultPeriod { kind: "busy", nodes: vec![NodeId(1)], from: second(4), to: second(20), links: None };
    let history =
        [unanswered(1, 5, Request::Leave), final_list(0, &[0, 1], &[]), unanswered(1, 30, Request::Members)];
    assert_eq!(judge(&history, &[busy], &[]), "pass with a warning");
}

/// The node may have forwarded the request in a message that was lost, which the judge does not see.
#[test]
fn a_node_may_stay_a_member_after_an_unanswered_leave_but_not_after_an_acknowledged_one() {
    let history = |leave| [leave, final_list(0, &[0, 1], &[]), final_list(1, &[0, 1], &[])];
    assert_eq!(judge(&history(unanswered(1, 5, Request::Leave)), &[], &[]), "pass with a warning");

    let acknowledged = entry(1, 5, Request::Leave, Outcome::Ok(Response::LeaveOk));
    assert_eq!(judge(&history(acknowledged), &[], &[]), "ghost listed");
}

#[test]
fn a_node_that_refuses_to_leave_is_checked_as_a_member() {
    let refused = entry(1, 5, Request::Leave, Outcome::Fail(Reason::NoAnswer));
    let history = |list| [refused.clone(), final_list(0, list, &[]), final_list(1, &[0, 1], &[])];
    assert_eq!(judge(&history(&[0, 1]), &[], &[]), "pass");
    assert_eq!(judge(&history(&[0]), &[], &[]), "live node missing");
}

#[test]
fn a_suspicion_of_a_live_node_gets_a_warning_if_it_has_lasted_since_the_load() {
    let history = [final_list(0, &[0], &[1]), final_list(1, &[0, 1], &[])];
    assert_eq!(judge(&history, &[], &[29]), "pass");
    assert_eq!(judge(&history, &[], &[5, 29]), "pass");
    assert_eq!(judge(&history, &[], &[5]), "pass with a warning");
}

#[test]
fn a_lasting_cut_excuses_only_the_absence_of_nodes_behind_it() {
    let cut = [lasting_partition()];
    let history = |list| [final_list(0, list, &[]), final_list(1, &[1], &[])];
    assert_eq!(judge(&history(&[0]), &cut, &[]), "pass");
    assert_eq!(judge(&history(&[0]), &[], &[]), "live node missing");
    assert_eq!(judge(&history(&[]), &cut, &[]), "live node missing");
    assert_eq!(judge(&history(&[0, 1]), &cut, &[]), "ghost listed");
}

//! One script for each bug in `bugs::ledger`. The nodes 0 to 2 are replicas, and 3 and 4 are gateways.
//!
//! A broken invariant would panic and save a file, so two scripts end with the state that leads to it.

use bugs::ledger::bank::Request;
use bugs::ledger::replica::Replica;
use bugs::ledger::{Bug, Config, Member};
use rumormill::NodeId;
use rumormill::cluster::{Cluster, FaultKind, ms, secs};
use rumormill::workload::Verdict;
use support::{CommandOutput, Workspace, fixed_command};

use crate::unseen::assert_reachable;

const DEPOSIT: Request = Request::Deposit { account: 0, amount: 1 };
const READ: Request = Request::Balance { account: 0 };

fn start(bug: Option<Bug>, seed: u64) -> Cluster<Member> {
    Cluster::<Member>::new(5).seed(seed).latency(ms(5)).config(&Config { bug }).once().start()
}

fn replica(cluster: &Cluster<Member>, node: u32) -> &Replica {
    cluster.node(node).as_replica().unwrap()
}

fn await_leader(cluster: &mut Cluster<Member>, among: &[u32]) -> u32 {
    cluster
        .wait_for(secs(9), |cluster| among.iter().copied().find(|node| replica(cluster, *node).is_leader()))
        .unwrap()
}

fn split(cluster: &mut Cluster<Member>, groups: &[&[u32]]) {
    cluster.heal();
    cluster.partition(groups.iter().copied());
}

#[test]
fn an_old_entry_is_committed_although_a_rival_can_still_replace_it() {
    for bug in [None, Some(Bug::OldTermCommit)] {
        let cluster = &mut start(bug, 0);
        let first = await_leader(cluster, &[0, 1, 2]);
        cluster.call(3, READ).unwrap();

        // The first leader appends more entries than one message carries, and the others elect a second.
        let others = [(first + 1) % 3, (first + 2) % 3];
        split(cluster, &[&[first, 3, 4], &others]);
        for _ in 0..5 {
            cluster.send(3, DEPOSIT);
        }
        let second = await_leader(cluster, &others);

        // The first one leads again, until the voter has acknowledged only entries of the old term.
        let voter = 3 - first - second;
        split(cluster, &[&[first, voter], &[second], &[3, 4]]);
        cluster.run_until(secs(9), |cluster| replica(cluster, voter).last_index() >= 5).unwrap();
        cluster.run_for(ms(7));

        // The second one has another entry at index 2, and its log would win the next election.
        let [first, second, voter] = [first, second, voter].map(|node| replica(cluster, node));
        assert!(second.term_at(2) > voter.term_at(voter.last_index()));
        assert_eq!(first.applied.index >= 2, bug.is_some());
    }
}

#[test]
fn a_short_hunt_finds_figure_8() {
    let workspace = Workspace::with("s.json", include_str!("../../scenarios/ledger.json"));
    let options =
        "hunt s.json --set protocol.ledger.bug=OldTermCommit --seeds 0..100 --fail-fast --budget 0s";
    let mut command = fixed_command(env!("CARGO_BIN_EXE_bugs"));
    let output = CommandOutput::new(
        command.args(options.split(' ')).current_dir(workspace.path("")).output().unwrap(),
    );
    assert_eq!(output.code, 1, "{output:?}");
}

#[test]
fn a_stale_acknowledgement_confirms_the_read_of_a_deposed_leader() {
    assert_reachable(Bug::StaleAck, |bug| (0..20).find_map(|seed| read_after_stale_ack(bug, seed)).unwrap());
}

/// Returns `None` if the restarted leader loses its election, which depends on the seed.
fn read_after_stale_ack(bug: Option<Bug>, seed: u64) -> Option<Verdict> {
    let cluster = &mut start(bug, seed);
    let leader = await_leader(cluster, &[0, 1, 2]);
    let delayed = (leader + 1) % 3;
    cluster.hold(delayed, leader);
    cluster.call(3, READ).unwrap();

    // After a restart, the leader counts its rounds from zero again.
    cluster.crash(leader);
    cluster.restart(leader);
    if await_leader(cluster, &[0, 1, 2]) != leader {
        return None;
    }
    cluster.run_for(ms(50));
    cluster.release(delayed, leader);
    cluster.run_for(ms(20));

    split(cluster, &[&[leader, 3], &[delayed, (leader + 2) % 3, 4]]);
    _ = cluster.call(4, DEPOSIT);
    _ = cluster.call(3, READ);
    cluster.heal();
    Some(cluster.judge().verdict)
}

#[test]
fn a_vote_in_a_known_term_is_forgotten_in_a_crash() {
    for bug in [None, Some(Bug::LazyVote)] {
        // The seed decides the order of the timeouts, and whether the crash loses the vote.
        assert_eq!((0..40).any(|seed| votes_twice(&mut start(bug, seed))), bug.is_some());
    }
}

/// Lets n2 learn a term from a response of n0, and then get requests for its vote before and after a crash.
/// Returns whether it has elected n0, and has voted for n1 in the same term.
fn votes_twice(cluster: &mut Cluster<Member>) -> bool {
    let link = r#"{ "link": { "between": [["n0"], ["n2"]], "latency": "20ms" } }"#;
    let slow_link: FaultKind = serde_json::from_str(link).unwrap();
    cluster.partition([&[0][..], &[1]]);
    cluster.hold(2, 0);
    cluster.hold(2, 1);
    cluster.hold(1, 2);
    cluster.begin(slow_link.clone());
    cluster
        .run_until(secs(1), |cluster| [0, 2].iter().any(|node| replica(cluster, *node).term() == 2))
        .unwrap();

    cluster.run_for(ms(2));
    cluster.end(&slow_link);
    cluster.release(2, 0);
    cluster.run_for(ms(21));

    cluster.crash(2);
    cluster.restart(2);
    cluster.cut(&[0], &[2]);
    cluster.release(1, 2);
    cluster.run_for(ms(20));

    let [winner, voter] = [0, 2].map(|node| replica(cluster, node));
    winner.is_leader() && voter.term() == winner.term() && voter.disk.meta.vote == Some(NodeId(1))
}

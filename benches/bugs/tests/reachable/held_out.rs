//! One script for each bug in `bugs::held_out`. The judge fails it with the bug, and passes it without.

use std::ops::Range;

use bugs::held_out::hinted_flood::{self, HintedFlood};
use bugs::held_out::id_blocks::{self, IdBlocks};
use bugs::held_out::primary::{self, Replica};
use bugs::held_out::pull_set::Message::Page;
use bugs::held_out::pull_set::{self, PullSet};
use rumormill::cluster::{Cluster, Picked, ms, secs};
use rumormill::node::Node;
use rumormill::workload::unique_ids::Request::Generate;
use rumormill::workload::{Verdict, Workload, broadcast, g_set};

use crate::unseen::{
    assert_reachable, assert_reachable_by_lost_write, read, reboot, run_until_sent, start, write,
};

/// Runs the cluster until a matching message to a node is in flight, and holds that message.
#[track_caller]
fn hold_next<N: Node<Workload: Workload>>(
    cluster: &mut Cluster<N>,
    to: u32,
    is_match: impl Fn(&N::Message) -> bool,
) -> Picked {
    cluster
        .run_until(secs(10), |cluster| {
            cluster.in_flight().iter().any(|sent| sent.to == to && is_match(sent.message))
        })
        .expect("the message is sent");

    let message = cluster.pick(|sent| sent.to == to && is_match(sent.message));
    cluster.hold_message(message);
    message
}

fn add_elements(cluster: &mut Cluster<PullSet>, elements: Range<i64>) {
    for element in elements {
        cluster.call(0, g_set::Request::Add { element: element.into() }).expect("n0 is up");
    }
}

/// Returns three generators that have not claimed a block yet.
fn start_generators(bug: Option<id_blocks::Bug>, seed: u64) -> Cluster<IdBlocks> {
    Cluster::<IdBlocks>::new(3).config(&id_blocks::Config { bug }).seed(seed).latency(ms(5)).start()
}

/// Returns three replicas, of which n0 is the primary.
fn start_replicas(bug: Option<primary::Bug>) -> Cluster<Replica> {
    let mut cluster = start::<Replica>(3, &primary::Config { bug }, 0);
    cluster.crash(1);
    cluster.crash(2);
    cluster.run_for(secs(1));

    // The others start just before the next election of n0.
    let (timeout, _) = cluster.timers(0)[0];
    cluster.run_for(timeout.since(cluster.now()));
    cluster.restart(1);
    cluster.restart(2);
    cluster.run_for(ms(200));
    assert!(cluster.node(0).is_primary());
    cluster
}

#[test]
fn hinted_flood_skips_repair() {
    assert_reachable(hinted_flood::Bug::SkipsRepair, |bug| {
        let mut cluster = start::<HintedFlood>(5, &hinted_flood::Config { bug }, 0);

        // n4 is down until all hints for it have expired.
        cluster.crash(4);
        cluster.call(0, broadcast::Request::Broadcast { message: 1.into() }).expect("n0 is up");
        cluster.run_for(secs(245));

        cluster.restart(4);
        cluster.judge().verdict
    });
}

#[test]
fn pull_set_mixes_responses() {
    assert_reachable(pull_set::Bug::MixesResponses, |bug| {
        let mut cluster = start::<PullSet>(5, &pull_set::Config { bug }, 0);
        add_elements(&mut cluster, 0..1);
        let old_page = hold_next(&mut cluster, 4, |message| matches!(message, Page { .. }));
        cluster.run_for(secs(3));

        // n4 falls behind by two pages.
        cluster.isolate(4);
        add_elements(&mut cluster, 1..13);
        cluster.run_for(secs(5));
        cluster.heal();

        // The old page arrives just before the first of them.
        let new_page = hold_next(
            &mut cluster,
            4,
            |message| matches!(message, Page { index: 0, entries, .. } if entries.len() > 1),
        );
        cluster.deliver_message(old_page);
        cluster.deliver_message(new_page);
        cluster.judge().verdict
    });
}

#[test]
fn pull_set_trims_response() {
    assert_reachable(pull_set::Bug::TrimsResponse, |bug| {
        let mut cluster = start::<PullSet>(5, &pull_set::Config { bug }, 0);

        // n4 misses more elements than fit into a response, while the others keep up.
        cluster.isolate(4);
        for batch in 0..13 {
            add_elements(&mut cluster, batch * 10..(batch + 1) * 10);
            cluster.run_for(secs(3));
        }

        cluster.heal();
        cluster.judge().verdict
    });
}

#[test]
fn pull_set_neglects_peers() {
    assert_reachable(pull_set::Bug::NeglectsPeers, |bug| {
        let mut cluster = start::<PullSet>(5, &pull_set::Config { bug }, 0);

        // Each side comes to regard the other as failed.
        cluster.partition([&[0, 1][..], &[2, 3, 4]]);
        cluster.run_for(secs(105));
        cluster.heal();

        add_elements(&mut cluster, 0..1);
        cluster.judge().verdict
    });
}

#[test]
fn id_blocks_miscounts_grants() {
    assert_reachable(id_blocks::Bug::MiscountsGrants, |bug| {
        let mut cluster = start_generators(bug, 0);
        let old_grant =
            hold_next(&mut cluster, 0, |message| matches!(message, id_blocks::Message::Grant { .. }));
        cluster.run_for(secs(1));

        // n1 wins the next block, which n0 does not notice.
        cluster.cut(&[1], &[0]);
        for _ in 0..17 {
            cluster.call(1, Generate).expect("n1 has a majority");
        }
        cluster.heal();

        // n0 claims the same block, and the old grant arrives before the refusals.
        for _ in 0..16 {
            cluster.call(0, Generate).expect("n0 has a block");
        }
        run_until_sent(&mut cluster, 0, 1, |message| matches!(message, id_blocks::Message::Claim { .. }));
        cluster.deliver_message(old_grant);

        cluster.call(0, Generate).expect("n0 has a majority");
        cluster.judge().verdict
    });
}

#[test]
fn id_blocks_revives_claim() {
    assert_reachable_by_lost_write(id_blocks::Bug::RevivesClaim, |bug, seed| {
        let mut cluster = start_generators(bug, seed);

        // The timers of n0 and n1 fire together. Both claim the first block, and n1 withdraws.
        cluster.crash(2);
        cluster.pause(0);
        cluster.pause(1);
        cluster.run_for(ms(250));
        cluster.resume(0);
        cluster.resume(1);
        cluster.call(0, Generate).expect("n1 grants the block");
        cluster.run_for(ms(10));

        // n1 restarts, and its next claim reaches n2.
        reboot(&mut cluster, 1);
        cluster.run_for(ms(85));
        let (timeout, ()) = cluster.timers(1)[0];
        cluster.run_for(timeout.since(cluster.now()));
        cluster.restart(2);

        cluster.call(1, Generate).expect("n1 has a majority");
        cluster.judge().verdict
    });
}

#[test]
fn primary_repeats_request() {
    assert_reachable(primary::Bug::RepeatsRequest, |bug| {
        let mut cluster = start_replicas(bug);

        // A forwarded write is delayed, and its retry succeeds.
        cluster.send(1, write(1));
        let old_write =
            hold_next(&mut cluster, 0, |message| matches!(message, primary::Message::Forward { .. }));
        cluster.run_for(ms(300));

        // It arrives after a write of the next incarnation.
        reboot(&mut cluster, 1);
        cluster.call(1, write(2)).expect("n0 has a majority");
        cluster.deliver_message(old_write);

        cluster.call(2, read()).expect("n0 has a majority");
        cluster.judge().verdict
    });
}

#[test]
fn primary_miscounts_quorum() {
    assert_reachable(primary::Bug::MiscountsQuorum, |bug| {
        let mut cluster = start_replicas(bug);

        // Both backups of n0 become inactive, and elect another primary.
        cluster.isolate(0);
        cluster.run_for(secs(50));
        cluster.call(1, write(1)).expect("n1 and n2 are a majority");
        cluster.run_for(ms(10));

        cluster.send(0, read());
        cluster.run_for(ms(100));
        cluster.heal();
        cluster.judge().verdict
    });
}

#[test]
fn primary_misranks_candidate() {
    assert_reachable(primary::Bug::MisranksCandidate, |bug| {
        let mut cluster = start_replicas(bug);

        // n2 falls behind by more than half of the range of a byte.
        cluster.isolate(2);
        for value in 0..140 {
            cluster.call(0, write(value)).expect("n0 has a majority");
        }

        // n1 and n2 elect a primary.
        cluster.crash(0);
        cluster.heal();
        cluster.run_for(secs(3));

        cluster.restart(0);
        cluster.judge().verdict
    });
}

#[test]
fn primary_assumes_role() {
    assert_reachable(primary::Bug::AssumesRole, |bug| {
        let mut cluster = start_replicas(bug);

        // Both backups time out together, and n0 decides their election.
        cluster.isolate(0);
        cluster.run_for(ms(20));
        cluster.pause(1);
        cluster.pause(2);
        cluster.run_for(secs(1));
        cluster.resume(1);
        cluster.resume(2);
        cluster.heal();
        cluster.run_for(ms(200));
        let winner = if cluster.node(1).is_primary() { 1 } else { 2 };
        let loser = 3 - winner;

        // The loser misses a write while it restarts.
        cluster.partition([&[1][..], &[2]]);
        cluster.call(winner, write(1)).expect("the winner has a majority");
        reboot(&mut cluster, loser);

        cluster.send(loser, read());
        cluster.run_for(ms(100));
        cluster.heal();
        cluster.judge().verdict
    });
}

/// Asserts that each bug passes a minute of load without faults.
#[track_caller]
fn assert_hidden<N: Node<Workload: Workload>>(nodes: u32, bugs: &[&str]) {
    for bug in bugs {
        let config = serde_json::from_value(serde_json::json!({ "bug": bug })).unwrap();
        let cluster = Cluster::<N>::new(nodes).config(&config).latency(ms(5)).load(20.0, secs(60)).start();
        assert_eq!(cluster.judge().verdict, Verdict::Pass, "{bug}");
    }
}

#[test]
fn no_bug_shows_without_faults() {
    assert_hidden::<HintedFlood>(5, &["SkipsRepair"]);
    assert_hidden::<PullSet>(5, &["MixesResponses", "TrimsResponse", "NeglectsPeers"]);
    assert_hidden::<IdBlocks>(3, &["MiscountsGrants", "RevivesClaim"]);
    assert_hidden::<Replica>(3, &["RepeatsRequest", "MiscountsQuorum", "MisranksCandidate", "AssumesRole"]);
}

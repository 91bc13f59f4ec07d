//! One script for each bug in `bugs::unseen`. The judge fails the script with the bug, and passes it without.

use bugs::unseen::abd::{self, Abd};
use bugs::unseen::delta_set::{self, DeltaSet};
use bugs::unseen::log_counter::{self, LogCounter};
use bugs::unseen::viewstamped::{self, Viewstamped};
use rumormill::cluster::{Cluster, LinkOverride, ms, secs};
use rumormill::node::Node;
use rumormill::workload::{Verdict, Workload, counter, g_set, lin_kv};

/// Number of seeds for a script whose crash must lose an unsynced write, which depends on the seed.
const DISK_SEEDS: u64 = 8;

/// Asserts that a script fails with the bug, and passes without it.
#[track_caller]
pub(crate) fn assert_reachable<B>(bug: B, script: impl Fn(Option<B>) -> Verdict) {
    assert_eq!(script(None), Verdict::Pass, "without the bug");
    assert_eq!(script(Some(bug)), Verdict::Fail, "with the bug");
}

/// Asserts that a script fails with the bug for some outcome of its crashes, and always passes without it.
#[track_caller]
pub(crate) fn assert_reachable_by_lost_write<B: Copy>(bug: B, script: impl Fn(Option<B>, u64) -> Verdict) {
    assert!((0..DISK_SEEDS).all(|seed| script(None, seed) == Verdict::Pass), "without the bug");
    assert!((0..DISK_SEEDS).any(|seed| script(Some(bug), seed) == Verdict::Fail), "with the bug");
}

/// Returns a cluster that has finished starting. Its messages and syncs take 5 ms.
pub(crate) fn start<N: Node<Workload: Workload>>(nodes: u32, config: &N::Config, seed: u64) -> Cluster<N> {
    let mut cluster =
        Cluster::<N>::new(nodes).config(config).seed(seed).latency(ms(5)).sync_time(ms(5)).start();
    cluster.run_for(ms(220));
    cluster
}

/// Crashes a node, and runs the cluster until the node has started again.
pub(crate) fn reboot<N: Node<Workload: Workload>>(cluster: &mut Cluster<N>, node: u32) {
    cluster.crash(node);
    cluster.run_for(ms(1));
    cluster.restart(node);
    cluster.run_for(ms(10));
}

/// Runs the cluster until a matching message is in flight from one node to another.
#[track_caller]
pub(crate) fn run_until_sent<N: Node<Workload: Workload>>(
    cluster: &mut Cluster<N>,
    from: u32,
    to: u32,
    is_match: impl Fn(&N::Message) -> bool,
) {
    let is_sent = |cluster: &Cluster<N>| {
        cluster.in_flight().iter().any(|sent| sent.from == from && sent.to == to && is_match(sent.message))
    };
    cluster.run_until(secs(1), is_sent).expect("the message is sent");
}

fn add(delta: i64) -> counter::Request {
    counter::Request::Add { delta }
}

pub(crate) fn read() -> lin_kv::Request {
    lin_kv::Request::Read { key: 0.into() }
}

pub(crate) fn write(value: i64) -> lin_kv::Request {
    lin_kv::Request::Write { key: 0.into(), value: value.into() }
}

#[test]
fn delta_set_clamps_to_buffer() {
    assert_reachable(delta_set::Bug::ClampsToBuffer, |bug| {
        let mut cluster = start::<DeltaSet>(3, &delta_set::Config { bug }, 0);

        // n2 misses more elements than the buffers of its peers hold.
        cluster.isolate(2);
        for element in 0..40 {
            cluster.call(0, g_set::Request::Add { element: element.into() }).expect("n0 is up");
        }

        cluster.run_for(ms(300));

        cluster.heal();
        cluster.judge().verdict
    });
}

#[test]
fn delta_set_acks_known_early() {
    assert_reachable_by_lost_write(delta_set::Bug::AcksKnownEarly, |bug, seed| {
        let mut cluster = start::<DeltaSet>(3, &delta_set::Config { bug }, seed);

        // Both peers send the element to n1 several times.
        cluster.pause(1);
        cluster.call(0, g_set::Request::Add { element: 1.into() }).expect("n0 is up");
        cluster.run_for(ms(500));

        // n1 receives all copies at once, and crashes during the sync that the first one has started.
        cluster.resume(1);
        cluster.run_for(ms(1));
        reboot(&mut cluster, 1);
        cluster.judge().verdict
    });
}

#[test]
fn log_counter_keeps_generation() {
    assert_reachable_by_lost_write(log_counter::Bug::KeepsGeneration, |bug, seed| {
        let mut cluster = start::<LogCounter>(5, &log_counter::Config { bug }, seed);

        // n0 pushes an add, and crashes before it is on disk.
        cluster.send(0, add(5));
        cluster.run_for(ms(1));
        reboot(&mut cluster, 0);

        // The next add gets the same index.
        cluster.call(0, add(3)).expect("n0 is up");
        cluster.judge().verdict
    });
}

#[test]
fn log_counter_repairs_listed_logs() {
    assert_reachable(log_counter::Bug::RepairsListedLogs, |bug| {
        let mut cluster = start::<LogCounter>(5, &log_counter::Config { bug }, 0);

        // n4 misses every push of the first log of n0.
        cluster.isolate(4);
        cluster.call(0, add(5)).expect("n0 is up");
        reboot(&mut cluster, 0);

        // Later adds go to another log.
        cluster.heal();
        cluster.call(0, add(3)).expect("n0 is up");
        cluster.judge().verdict
    });
}

#[test]
fn log_counter_retires_generations() {
    assert_reachable(log_counter::Bug::RetiresGenerations, |bug| {
        let mut cluster = start::<LogCounter>(5, &log_counter::Config { bug }, 0);

        // n4 misses an add, and stays away until the author is two generations further.
        cluster.isolate(4);
        cluster.call(0, add(5)).expect("n0 is up");
        reboot(&mut cluster, 0);
        reboot(&mut cluster, 0);
        cluster.call(0, add(3)).expect("n0 is up");
        cluster.run_for(ms(20));

        cluster.heal();
        cluster.judge().verdict
    });
}

#[test]
fn abd_retries_from_start() {
    assert_reachable(abd::Bug::RetriesFromStart, |bug| {
        let mut cluster = start::<Abd>(3, &abd::Config { bug }, 0);

        // A write reaches all replicas, but its coordinator gets no confirmation.
        cluster.send(0, write(1));
        run_until_sent(&mut cluster, 0, 1, |message| matches!(message, abd::Message::Store { .. }));
        cluster.cut(&[1, 2], &[0]);
        cluster.run_for(ms(20));

        // Its value is read and overwritten before the retry.
        cluster.call(1, read()).expect("n1 has a majority");
        cluster.call(1, write(2)).expect("n1 has a majority");
        cluster.heal();
        cluster.run_for(ms(500));

        cluster.call(1, read()).expect("n1 has a majority");
        cluster.judge().verdict
    });
}

#[test]
fn abd_defers_incarnation() {
    assert_reachable_by_lost_write(abd::Bug::DefersIncarnation, |bug, seed| {
        let mut cluster = start::<Abd>(3, &abd::Config { bug }, seed);
        cluster.call(1, write(1)).expect("n1 has a majority");
        cluster.run_for(ms(20));

        // The responses to the first query after a restart are delayed.
        reboot(&mut cluster, 0);
        cluster.hold(1, 0);
        cluster.hold(2, 0);
        cluster.send(0, read());
        cluster.run_for(ms(20));

        // n0 crashes again before it has synced anything, and misses a write.
        cluster.crash(0);
        cluster.call(1, write(2)).expect("n1 has a majority");
        cluster.restart(0);
        cluster.run_for(ms(10));

        // The old responses arrive during its next query.
        cluster.send(0, read());
        cluster.run_for(ms(1));
        cluster.heal();
        cluster.run_for(ms(100));
        cluster.judge().verdict
    });
}

fn is_start_view(message: &viewstamped::Message) -> bool {
    matches!(message, viewstamped::Message::StartView { .. })
}

/// Replaces n1, the primary of view 1, with n0, which has been down since view 0. Returns the verdict.
fn judge_second_view_change(mut cluster: Cluster<Viewstamped>) -> Verdict {
    cluster.crash(1);
    cluster.restart(0);
    cluster.run_for(secs(1));

    cluster.restart(1);
    cluster.judge().verdict
}

#[test]
fn viewstamped_restarts_as_normal() {
    assert_reachable(viewstamped::Bug::RestartsAsNormal, |bug| {
        let mut cluster = start::<Viewstamped>(3, &viewstamped::Config { bug }, 0);

        // n2 misses a write, begins a view change alone, and crashes.
        cluster.isolate(2);
        cluster.call(0, write(1)).expect("n0 has a majority");
        cluster.run_for(ms(400));
        reboot(&mut cluster, 2);

        // The next view change takes its log for the newest.
        cluster.heal();
        cluster.run_for(secs(1));
        cluster.judge().verdict
    });
}

#[test]
fn viewstamped_joins_by_truncating() {
    assert_reachable(viewstamped::Bug::JoinsByTruncating, |bug| {
        let mut cluster = start::<Viewstamped>(3, &viewstamped::Config { bug }, 0);

        // The primary crashes before the backups learn that a write is committed.
        cluster.call(0, write(1)).expect("n0 has a majority");
        cluster.crash(0);

        // n2 misses the start of view 1, and receives only its first heartbeat.
        run_until_sent(&mut cluster, 1, 2, is_start_view);
        cluster.cut(&[1], &[2]);
        cluster.run_for(ms(10));
        cluster.heal();
        run_until_sent(&mut cluster, 1, 2, |message| matches!(message, viewstamped::Message::Prepare { .. }));
        cluster.deliver(1, 2);

        judge_second_view_change(cluster)
    });
}

#[test]
fn viewstamped_repeats_start_view() {
    assert_reachable(viewstamped::Bug::RepeatsStartView, |bug| {
        let mut cluster = start::<Viewstamped>(3, &viewstamped::Config { bug }, 0);

        // The first `StartView` of view 1 is slow, so n2 asks for another one.
        cluster.crash(0);
        run_until_sent(&mut cluster, 2, 1, |message| {
            matches!(message, viewstamped::Message::DoViewChange { .. })
        });

        cluster.change_links(LinkOverride { latency: Some(ms(200).into()), ..LinkOverride::default() });
        run_until_sent(&mut cluster, 1, 2, is_start_view);
        cluster.run_for(ms(1));
        cluster.heal();
        cluster.run_for(ms(180));

        // The slow one arrives after n2 has acknowledged a write, and before it learns of the commit.
        cluster.call(1, write(1)).expect("n1 has a majority");
        let has_arrived = |cluster: &Cluster<Viewstamped>| {
            !cluster.in_flight().iter().any(|sent| sent.to == 2 && is_start_view(sent.message))
        };
        cluster.run_until(secs(1), has_arrived).expect("the message arrives");

        judge_second_view_change(cluster)
    });
}

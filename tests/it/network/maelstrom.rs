//! The profile "maelstrom": each node handles one message at a time, and others wait in its queue.
//! Printing takes a little time.

use rumormill_engine::sim::network::Profile;

use super::*;

fn maelstrom(nodes: u32, latency: &str) -> Case {
    Case::new(nodes).latency(latency).with(|setup| setup.profile = Profile::Maelstrom)
}

#[test]
fn a_request_waits_for_the_message_that_is_being_delivered() {
    let asks = "1s n1>n0 m1; 1050ms n0 count; 1060ms n1 count; 1200ms n0 count";
    maelstrom(2, "100ms").requests(asks).run().in_whole_millis().assert_log(
        "deliver serve@n0 serve@n1",
        "1.000s serve c0>n1
         1.060s serve c2>n1      # nothing is under way to n1
         1.100s deliver n1>n0 m1
         1.100s serve c1>n0      # asked at 1.050, behind m1
         1.200s serve c3>n0",
    );

    let ideal = Case::new(2).latency("100ms").requests(asks).run();
    assert_eq!(ideal.lines_of("serve@n0")[0], "1.050s serve c1>n0", "in the ideal profile nobody waits");
}

#[test]
fn the_queue_is_ordered_by_deadline_without_preemption() {
    let slow = json!({ "link": { "from": ["n1"], "latency": { "constant": "300ms" } } });
    maelstrom(4, "100ms")
        .fault("0s..", slow)
        .requests("1s n1>n0 m1; 1010ms n2>n0 m2; 1020ms n3>n0 m3; 1030ms n2>n0 m4; 1040ms n0 count")
        .run()
        .in_whole_millis()
        .assert_log(
            "deliver serve@n0",
            "1.300s deliver n1>n0 m1   # taken first, held although m2 was due at 1.110
             1.300s serve c4>n0        # its deadline was 1.040
             1.300s deliver n2>n0 m2
             1.300s deliver n3>n0 m3
             1.300s deliver n2>n0 m4",
        );
}

#[test]
fn a_partition_applies_when_a_message_leaves_the_queue() {
    maelstrom(3, "100ms")
        .fault("2s..3s", json!({ "cut": { "from": ["n1", "n2"], "to": ["n0"] } }))
        .requests("1950ms n1>n0 m1; 1960ms n2>n0 m2; 2950ms n1>n0 m3; 2990ms n0 count; 3s n1>n0 m4")
        .run()
        .in_whole_millis()
        .assert_log(
            "deliver drop serve@n0 begin end",
            "2.000s begin 0
             2.050s deliver n1>n0 m1    # it was held when the cut began
             2.050s drop n2>n0 m2 cut 0 # it was taken off during the cut
             2.950s drop n1>n0 m3 cut 0 # though it was due after the heal
             2.990s serve c3>n0         # clients are never cut off
             3.000s end 0
             3.100s deliver n1>n0 m4",
        );
}

#[test]
fn latencies_are_whole_milliseconds_and_requests_have_none() {
    maelstrom(2, "100.9ms")
        .requests("1.0000005s n1>n0 m1; 2.0000005s n0 count")
        .run()
        .in_whole_millis()
        .assert_log(
            "deliver serve@n0",
            "1.100s deliver n1>n0 m1
         2.000s serve c1>n0",
        );
}

#[test]
fn messages_to_crashed_or_paused_hosts_keep_their_time() {
    maelstrom(3, "100ms")
        .fault("1050ms..2s", json!({ "crash": ["n0"] }))
        .fault("1050ms..3s", json!({ "pause": ["n2"] }))
        .requests("1s n1>n0 m1; 1s n1>n2 m2; 1950ms n1>n0 m3")
        .run()
        .in_whole_millis()
        .assert_log(
            "deliver drop",
            "1.100s drop n1>n0 m1 down
             2.050s deliver n1>n0 m3
             3.000s deliver n1>n2 m2",
        );
}

#[test]
fn loss_and_duplicates_are_drawn_before_the_queue() {
    let network = json!({ "latency": { "constant": "10ms" }, "loss": 0.3, "duplicate": 0.3 });
    let case = || Case::new(3).network(network.clone()).traffic();
    let ideal = case().run();
    let held = case().with(|setup| setup.profile = Profile::Maelstrom).run();
    let Counters { lost, duplicated, sent, .. } = held.counters;
    assert!(lost > 0 && duplicated > 0);
    assert_eq!(
        (lost, duplicated, sent),
        (ideal.counters.lost, ideal.counters.duplicated, ideal.counters.sent)
    );

    assert_eq!(held.counters.delivered, sent - lost + duplicated, "nothing stays in a queue");
}

#[test]
fn messages_are_sent_one_by_one_in_order() {
    let ran =
        maelstrom(3, "0s").requests("1s n0>n1 m1..m100; 1s n0>n2 m1..m100; 1001ms n0>n1 m101..m200").run();
    for link in ["n0>n1", "n0>n2"] {
        let arrivals = ran.arrivals("1s", link);
        assert!(notes(&arrivals).into_iter().eq(1..=100), "{link}: none overtakes another");
        let instants: BTreeSet<Time> = arrivals.iter().map(|it| it.at).collect();
        assert_eq!(instants.len(), 100, "{link}: something may happen between any two");
        assert!(instants.iter().all(|at| (parse("1.00001s")..parse("1.006s")).contains(at)), "{instants:?}");
    }

    let first = ran.arrivals("1s", "n0>n1");
    let then = ran.arrivals("1.001s", "n0>n1");
    assert!(first.last().unwrap().at <= then[0].at, "not even what the next handler sends overtakes");
}

#[test]
fn fifo_links_keep_their_order() {
    let latency = json!({ "uniform": { "min": "0s", "max": "20ms" } });
    let case = || Case::new(2).network(json!({ "latency": latency.clone(), "order": "fifo" }));
    let asks = |case: Case| {
        (0..50).fold(case, |case, at| case.requests(&format!("{}ms n0>n1 m{}", 1_000 + at, at + 1)))
    };
    let ran = asks(case()).with(|setup| setup.profile = Profile::Maelstrom).run();
    let notes = notes(&ran.transcript.arrivals);
    assert!(notes.into_iter().eq(1..=50));
}

//! Tests of the requests that are drawn.

use super::*;

const CLIENTS: u32 = 7;

fn config(rate: f64, time_limit: Span) -> Config {
    Config { rate, time_limit, ..Config::default() }
}

/// Draws 100 operations per second for 100 seconds, for seven clients and five nodes.
fn load() -> Vec<Operation<Request>> {
    draw(&config(100.0, Span::from_secs(100)), 1)
}

fn draw(config: &Config, seed: u64) -> Vec<Operation<Request>> {
    Broadcast::draw(config, &Members::all(5), CLIENTS, Key::new(seed, "load"))
}

/// Returns the time in nanoseconds from the start to the first operation, and between each two operations.
fn intervals(load: &[Operation<Request>]) -> Vec<u64> {
    let starts = std::iter::once(Time::ZERO).chain(load.iter().map(|operation| operation.at));
    starts.zip(load).map(|(previous, operation)| (operation.at - previous).as_nanos()).collect()
}

#[test]
fn the_rate_is_the_total_over_all_clients() {
    let count = load().len();
    assert!((9_800..10_200).contains(&count), "{count}");
    let slow = draw(&config(0.5, Span::from_secs(10_000)), 1).len();
    assert!((4_800..5_200).contains(&slow), "{slow}");
}

#[test]
fn intervals_are_uniform_from_0_to_twice_their_mean() {
    let intervals = intervals(&load());
    let mut quarters = [0; 4];
    for nanos in &intervals {
        quarters[(nanos / 5_000_000) as usize] += 1;
    }
    assert!(quarters.iter().all(|count| (2_350..2_650).contains(count)), "{quarters:?}");
    let min = *intervals.iter().min().unwrap();
    let max = *intervals.iter().max().unwrap();
    assert!(min < 20_000 && (19_980_000..20_000_000).contains(&max), "{min} to {max}");
}

#[test]
fn no_interval_is_as_long_as_twice_the_mean() {
    let two_nanoseconds_apart = draw(&config(5e8, Span::from_nanos(1_000)), 1);
    let mut intervals = intervals(&two_nanoseconds_apart);
    intervals.sort_unstable();
    intervals.dedup();
    assert_eq!(intervals, [0, 1, 2, 3]);
}

#[test]
fn no_request_is_sent_at_or_after_the_time_limit() {
    for limit in 0..50 {
        let limit = Span::from_nanos(limit);
        let load = draw(&config(5e8, limit), limit.as_nanos());
        let times: Vec<Time> = load.into_iter().map(|operation| operation.at).collect();
        assert!(times.iter().all(|time| *time < Time::ZERO + limit), "{limit}: {times:?}");
    }
    let last = load().last().unwrap().at;
    assert!(last.since(Time::ZERO) > Span::from_millis(99_980), "{last}: it goes on to the end");
}

#[test]
fn a_shorter_time_limit_cuts_the_same_load_short() {
    let long = load();
    let short = draw(&config(100.0, Span::from_secs(10)), 1);
    assert_eq!(long[..short.len()], short);
    assert_eq!(Broadcast::time_limit(&config(100.0, Span::from_secs(10))), Span::from_secs(10));
}

#[test]
fn the_key_decides_the_load() {
    assert_eq!(load(), draw(&config(100.0, Span::from_secs(100)), 1));
    assert_ne!(load(), draw(&config(100.0, Span::from_secs(100)), 2));
}

#[test]
fn workers_take_turns_and_worker_i_talks_to_node_i_mod_n() {
    for (turn, operation) in (0_u32..).zip(load()) {
        let worker = turn % CLIENTS;
        assert_eq!((operation.client, operation.node), (ClientId(worker), NodeId(worker % 5)));
    }
    let operations = Broadcast::draw(&Config::default(), &Members::all(5), 2, Key::new(1, "load"));
    assert!(
        operations.iter().all(|operation| operation.node.0 == operation.client.0 && operation.node.0 < 2)
    );
}

#[test]
fn removing_a_node_does_not_change_the_load() {
    let members = Members::all(5).without(&"n1".parse().unwrap());
    let config = config(100.0, Span::from_secs(100));
    assert_eq!(Broadcast::draw(&config, &members, CLIENTS, Key::new(1, "load")), load());
}

#[test]
fn broadcasts_and_reads_are_equally_likely() {
    let load = load();
    let broadcasts: Vec<bool> = load.iter().map(|operation| operation.request != Request::Read).collect();
    let heads = broadcasts.iter().filter(|broadcast| **broadcast).count();
    let changes = broadcasts.windows(2).filter(|pair| pair[0] != pair[1]).count();
    for (label, count) in [("broadcasts", heads), ("changes from one to the other", changes)] {
        let share = count as f64 / load.len() as f64;
        assert!((0.48..0.52).contains(&share), "{label}: {share}");
    }
}

#[test]
fn values_count_up_from_0() {
    let values: Vec<Value> =
        load().iter().filter_map(|operation| Broadcast::added_value(&operation.request)).cloned().collect();
    let expected: Vec<Value> = (0..values.len() as i64).map(Value::from).collect();
    assert_eq!(values, expected);
}

#[test]
fn operations_belong_to_the_storm_and_only_broadcasts_change_anything() {
    for operation in load() {
        assert_eq!(operation.phase, Phase::Storm);
        assert_eq!(operation.effect == ReadOrWrite::Reads, operation.request == Request::Read);
        assert_eq!(operation.effect == ReadOrWrite::Reads, Broadcast::is_read(&operation.request));
    }
    assert_eq!(Broadcast::final_request(), Some(Request::Read));
}

#[test]
fn requests_have_maelstroms_names() {
    let names = [Request::Broadcast { message: Value::from(1) }, Request::Read, Request::GossipStats];
    assert_eq!(names.each_ref().map(Broadcast::function), ["broadcast", "read", "gossip_stats"]);
    assert_eq!(names.each_ref().map(Broadcast::is_read), [false, true, true]);
}

#[test]
fn a_rate_is_from_0_to_a_million() {
    let problem = |rate| Broadcast::problem(&config(rate, Span::from_secs(1)));
    for rate in [0.0, 1e-9, 5.0, 1e6] {
        assert_eq!(problem(rate), None, "{rate}");
    }

    for rate in [-1e-9, -1.0, 1_000_000.1, f64::INFINITY, f64::NAN] {
        assert_eq!(problem(rate).unwrap().0, "rate", "{rate}");
    }

    assert!(draw(&config(0.0, Span::from_secs(1)), 1).is_empty());
    expect!["-1 is not a valid rate; write operations per second, from 0 to 1000000"]
        .assert_eq(&problem(-1.0).unwrap().1);
}

//! Tests of each rule of Maelstrom's services.

use super::*;
use crate::base::rng::Key;

/// Services with a seeded random number generator.
struct SeededServices(Services, Stream);

impl SeededServices {
    fn new(seed: u64) -> SeededServices {
        SeededServices(Services::default(), Key::new(seed, "services").stream())
    }

    fn ask(&mut self, service: Service, caller: u32, request: &str) -> String {
        let answer = self.0.answer(service, caller, request, &mut self.1);
        answer.unwrap_or_else(|| "nothing".to_owned())
    }
}

#[test]
fn the_linearizable_store_follows_the_protocol() {
    let mut services = SeededServices::new(1);
    for (request, answer) in [
        (r#"{"type": "read", "key": 1}"#, r#"{"type": "error", "code": 20, "text": "key does not exist"}"#),
        (
            r#"{"type": "cas", "key": 1, "from": 0, "to": 1}"#,
            r#"{"type": "error", "code": 20, "text": "key does not exist"}"#,
        ),
        (
            r#"{"type": "cas", "key": 1, "from": 0, "to": 1, "create_if_not_exists": "no"}"#,
            r#"{"type": "cas_ok"}"#,
        ),
        (r#"{"type": "read", "key": 1, "more": 3}"#, r#"{"type": "read_ok", "value": 1}"#),
        // The integer 1, the float 1.0 and the string "1" are different keys.
        (r#"{"type": "read", "key": 1.0}"#, r#"{"type": "error", "code": 20, "text": "key does not exist"}"#),
        (r#"{"type": "read", "key": "1"}"#, r#"{"type": "error", "code": 20, "text": "key does not exist"}"#),
        (
            r#"{"type": "cas", "key": 1, "from": {"a": 1}, "to": 2}"#,
            r#"{"type": "error", "code": 22, "text": "current value 1 is not {\"a\" 1}"}"#,
        ),
        (r#"{"type": "write", "key": {"a": 1, "b": [2]}, "value": "x"}"#, r#"{"type": "write_ok"}"#),
        (
            r#"{"type": "cas", "key": {"b": [2], "a": 1}, "from": null, "to": 2}"#,
            r#"{"type": "error", "code": 22, "text": "current value \"x\" is not nil"}"#,
        ),
        // A missing value counts as null, and a key whose value is null exists.
        (r#"{"type": "write", "key": 7}"#, r#"{"type": "write_ok"}"#),
        (r#"{"type": "read", "key": 7}"#, r#"{"type": "read_ok", "value": null}"#),
        (r#"{"type": "append", "key": 7}"#, "nothing"),
        (r#"{"key": 7}"#, "nothing"),
        (r#"{"type": "ts"}"#, "nothing"),
    ] {
        assert_eq!(services.ask(Service::LinKv, 0, request), answer, "{request}");
    }
}

#[test]
fn timestamps_only_grow() {
    let mut services = SeededServices::new(1);
    let responses: Vec<String> =
        (0..3).map(|caller| services.ask(Service::LinTso, caller, r#"{"type": "ts"}"#)).collect();
    assert_eq!(responses, [0, 1, 2].map(|ts| format!("{{\"type\": \"ts_ok\", \"ts\": {ts}}}")));
    assert_eq!(services.ask(Service::LinTso, 0, r#"{"type": "read", "key": 0}"#), "nothing");
}

/// One caller writes 1, 2, 3, and so on.
/// Another caller reads old values, but never a value older than one that it has already read.
#[test]
fn the_sequential_store_returns_old_states_but_never_goes_back() {
    let mut stale_reads = 0;
    for seed in 0..40 {
        let mut services = SeededServices::new(seed);
        let mut last = 0;
        for newest in 1..=80 {
            let write = format!(r#"{{"type": "write", "key": "x", "value": {newest}}}"#);
            assert_eq!(services.ask(Service::SeqKv, 0, &write), r#"{"type": "write_ok"}"#);
            assert_eq!(
                services.ask(Service::SeqKv, 0, r#"{"type": "read", "key": "x"}"#),
                format!(r#"{{"type": "read_ok", "value": {newest}}}"#),
                "a caller reads the value that it has just written"
            );

            // The reader reads so rarely that between two reads the writer creates more states than the store
            // keeps.
            if newest % 37 != 0 {
                continue;
            }

            let read = services.ask(Service::SeqKv, 1, r#"{"type": "read", "key": "x"}"#);
            let value = read
                .trim_start_matches(r#"{"type": "read_ok", "value": "#)
                .trim_end_matches('}')
                .parse::<u64>();

            // The first reads may return the empty initial state.
            let value = value.unwrap_or(0);
            let is_recent = value >= last && value + 32 > newest;
            assert!(is_recent, "read {value} after {last}; the newest value is {newest}");
            stale_reads += u32::from(value < newest);
            last = value;
        }

        // After a write that changes the state, the caller that wrote reads the newest state.
        services.ask(Service::SeqKv, 1, r#"{"type": "write", "key": "sync", "value": "new"}"#);
        let response = services.ask(Service::SeqKv, 1, r#"{"type": "read", "key": "x"}"#);
        assert_eq!(response, r#"{"type": "read_ok", "value": 80}"#);
    }

    assert!(stale_reads > 40, "{stale_reads} of 80 reads returned an old value");
}

#[test]
fn in_the_eventual_store_the_last_write_wins() {
    let mut misses = 0;
    for seed in 0..40 {
        let mut services = SeededServices::new(seed);
        services.ask(Service::LwwKv, 0, r#"{"type": "write", "key": 1, "value": "a"}"#);
        let first_read = services.ask(Service::LwwKv, 1, r#"{"type": "read", "key": 1}"#);
        misses += u32::from(first_read.contains("20"));
        for _ in 0..40 {
            _ = services.ask(Service::LwwKv, 1, r#"{"type": "read", "key": 1}"#);
        }

        let response = services.ask(Service::LwwKv, 2, r#"{"type": "read", "key": 1}"#);
        assert_eq!(response, r#"{"type": "read_ok", "value": "a"}"#);
        let cas = r#"{"type": "cas", "key": 9, "from": 0, "to": 1, "create_if_not_exists": true}"#;
        let response = services.ask(Service::LwwKv, 0, cas);
        assert!(response.contains("20"), "{response}");

        let unquoted = services.ask(Service::LwwKv, 0, r#"{"type": "cas", "key": 1, "from": "b", "to": 1}"#);
        assert!(unquoted.contains(r#"current value \"a\" is not b"#), "{unquoted}");
    }

    assert!(misses > 5, "reads from a replica that has not merged yet find no value: {misses} of 40");
}

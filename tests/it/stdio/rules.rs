//! The rules of the protocol on stdin and stdout: which lines are answered, how, and which are only counted.

use expect_test::expect;
use rumormill::protocol::gossip::{Config, Gossip};
use rumormill::time::{Span, Time};
use rumormill_node::stdio::{MAX_QUEUED_BYTES, MAX_QUEUED_LINES, Stdio};

use super::{INIT, from_c1, gossip_without_repair, line, send_line, started_host, take, transcript};

#[test]
fn before_init_requests_are_refused_and_messages_wait() {
    let lines = [
        from_c1(r#"{"type": "read", "msg_id": 4}"#),
        r#"{"src": "c1", "dest": "whoever", "body": {"type": "broadcast", "msg_id": 5}}"#.to_owned(),
        from_c1(r#"{"type": "topology", "msg_id": 6, "topology": {}}"#),
        line("n2", r#"{"type": "rumor", "message": "early", "hops": 1, "msg_id": 0}"#),
        line("n2", r#"{"type": "rumor", "message": "late", "hops": 1, "in_reply_to": 3, "msg_id": 1}"#),
        from_c1(r#"{"type": "error", "code": 13, "text": "!", "msg_id": 7}"#),
        from_c1(r#"{"type": "calc_fanout", "msg_id": 8}"#),
        INIT.to_owned(),
        from_c1(r#"{"type": "read", "msg_id": 9}"#),
    ];
    expect![[r#"
        < {"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 4}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 11, "text": "not initialised yet: send `init` first", "in_reply_to": 4, "msg_id": 0}}
        < {"src": "c1", "dest": "whoever", "body": {"type": "broadcast", "msg_id": 5}}
        > {"src": "whoever", "dest": "c1", "body": {"type": "error", "code": 11, "text": "not initialised yet: send `init` first", "in_reply_to": 5, "msg_id": 1}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 6, "topology": {}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 11, "text": "not initialised yet: send `init` first", "in_reply_to": 6, "msg_id": 2}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "message": "early", "hops": 1, "msg_id": 0}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "message": "late", "hops": 1, "in_reply_to": 3, "msg_id": 1}}
        < {"src": "c1", "dest": "n1", "body": {"type": "error", "code": 13, "text": "!", "msg_id": 7}}
        < {"src": "c1", "dest": "n1", "body": {"type": "calc_fanout", "msg_id": 8}}
        < {"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2", "n3"]}}
        > {"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 3}}
        > {"src": "n1", "dest": "n3", "body": {"type": "rumor", "message": "early", "hops": 2, "msg_id": 4}}
        > {"src": "n1", "dest": "n3", "body": {"type": "rumor", "message": "late", "hops": 2, "msg_id": 5}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 10, "text": "unknown type \"calc_fanout\"", "in_reply_to": 8, "msg_id": 6}}
        ! skipped
        < {"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 9}}
        > {"src": "n1", "dest": "c1", "body": {"type": "read_ok", "messages": ["early", "late"], "in_reply_to": 9, "msg_id": 7}}
    "#]].assert_eq(&transcript(&mut gossip_without_repair(), &lines));
}

#[test]
fn after_an_invalid_init_the_node_accepts_a_valid_one() {
    let init = |rest: &str| from_c1(&format!(r#"{{"type": "init", "msg_id": 1{rest}}}"#));
    let lines = [
        init(""),
        init(r#", "node_id": "n1""#),
        init(r#", "node_id": "n1", "node_ids": []"#),
        init(r#", "node_id": "n1", "node_ids": ["n2"]"#),
        init(r#", "node_id": "n1", "node_ids": ["n1", "n2", "n1"]"#),
        init(r#", "node_id": 1, "node_ids": [1]"#),
        init(r#", "node_id": "n1", "node_ids": "n1""#),
        init(r#", "node_id": "n1", "node_id": "n1", "node_ids": ["n1"]"#),
        from_c1(r#"{"type": "init", "node_id": "n1", "node_ids": []}"#),
        init(r#", "in_reply_to": 3, "node_id": "n1", "node_ids": ["n1"]"#),
        from_c1(r#"{"type": "read", "msg_id": 2}"#),
        INIT.to_owned(),
        from_c1(r#"{"type": "init", "msg_id": 3, "node_id": "n9", "node_ids": ["n9"]}"#),
        from_c1(r#"{"type": "init", "msg_id": 4, "node_id": 4}"#),
        from_c1(r#"{"type": "init"}"#),
        from_c1(r#"{"type": "read", "msg_id": 5}"#),
    ];

    expect![[r#"
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "missing field `node_id`", "in_reply_to": 1, "msg_id": 0}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1"}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "missing field `node_ids`", "in_reply_to": 1, "msg_id": 1}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": []}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "node_ids lacks node_id \"n1\"", "in_reply_to": 1, "msg_id": 2}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n2"]}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "node_ids lacks node_id \"n1\"", "in_reply_to": 1, "msg_id": 3}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2", "n1"]}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "node_ids names \"n1\" twice", "in_reply_to": 1, "msg_id": 4}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": 1, "node_ids": [1]}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "invalid type: integer `1`, expected a string", "in_reply_to": 1, "msg_id": 5}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": "n1"}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "invalid type: string \"n1\", expected a sequence", "in_reply_to": 1, "msg_id": 6}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_id": "n1", "node_ids": ["n1"]}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "duplicate field `node_id`", "in_reply_to": 1, "msg_id": 7}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "node_id": "n1", "node_ids": []}}
        ! skipped
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 1, "in_reply_to": 3, "node_id": "n1", "node_ids": ["n1"]}}
        < {"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 2}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 11, "text": "not initialised yet: send `init` first", "in_reply_to": 2, "msg_id": 8}}
        < {"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2", "n3"]}}
        > {"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 9}}
        ! skipped
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 3, "node_id": "n9", "node_ids": ["n9"]}}
        > {"src": "n1", "dest": "c1", "body": {"type": "init_ok", "in_reply_to": 3, "msg_id": 10}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init", "msg_id": 4, "node_id": 4}}
        > {"src": "n1", "dest": "c1", "body": {"type": "init_ok", "in_reply_to": 4, "msg_id": 11}}
        < {"src": "c1", "dest": "n1", "body": {"type": "init"}}
        ! skipped
        < {"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 5}}
        > {"src": "n1", "dest": "c1", "body": {"type": "read_ok", "messages": [], "in_reply_to": 5, "msg_id": 12}}
    "#]].assert_eq(&transcript(&mut gossip_without_repair(), &lines));
}

#[test]
fn invalid_messages_are_skipped_and_counted() {
    let mut host = started_host();
    let deep = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
    let garbage: Vec<Vec<u8>> = vec![
        b"garbage".to_vec(),
        b"\0".to_vec(),
        b"{}".to_vec(),
        b"null".to_vec(),
        b"[]".to_vec(),
        b"\xff\xfe{}".to_vec(),
        br#"{"src": "c1", "dest": "n1"}"#.to_vec(),
        br#"{"src": 1, "dest": "n1", "body": {"type": "read", "msg_id": 1}}"#.to_vec(),
        br#"{"src": "c1", "dest": null, "body": {"type": "read", "msg_id": 1}}"#.to_vec(),
        from_c1(r#"{"type": "read", "msg_id": 1"#).into_bytes(),
        from_c1(r#"{"type": "read", "msg_id": 1}} {"#).into_bytes(),
        from_c1("{\"type\": \"read\", \"msg_id\": 1, \"x\": \"\u{0}\"}").into_bytes(),
        from_c1(&deep(5_000)).into_bytes(),
        from_c1(&"{\"body\":".repeat(5_000)).into_bytes(),
        // A message is an object, and so is its body. A list of the same values is neither.
        br#"["c1", "n1", {"type": "read", "msg_id": 1}]"#.to_vec(),
        from_c1(r#"["read", 1, null]"#).into_bytes(),
        br#"["c1", "n1", ["read", 1, null]]"#.to_vec(),
    ];

    for (at, line) in garbage.iter().enumerate() {
        host.line(line, Time::ZERO);
        let out = host.take_output();
        let line = String::from_utf8_lossy(&line[..line.len().min(80)]);
        assert_eq!(String::from_utf8_lossy(&out.lines).lines().next(), None, "{line}");
        assert_eq!((out.log.len(), host.skipped_lines()), (1, at as u64 + 1), "{line}");
    }

    for blank in ["", " ", "\r\n", "\t \n"] {
        assert_eq!(send_line(&mut host, blank, Time::ZERO), []);
    }

    assert_eq!(host.skipped_lines(), garbage.len() as u64, "an empty line is nothing at all");
    let read = from_c1(r#"{"type": "read", "msg_id": 2}"#) + "\r\n";
    assert_eq!(
        send_line(&mut host, read, Time::ZERO)[0].content,
        r#"{"type": "read_ok", "messages": [], "in_reply_to": 2"#
    );
}

#[test]
fn invalid_requests_are_refused_with_a_reason() {
    let rumor = |rest: &str| line("n2", &format!(r#"{{"type": "rumor", "msg_id": 7{rest}}}"#));
    let lines = [
        INIT.to_owned(),
        from_c1(r#"{"msg_id": 1}"#),
        r#"{"src": "c1", "dest": "n9", "body": {"msg_id": 1}}"#.to_owned(),
        from_c1(r#"{"type": 5, "msg_id": 2}"#),
        from_c1(r#"{"type": "", "msg_id": 3}"#),
        from_c1(r#"{"type": "Read", "msg_id": 4}"#),
        from_c1(r#"{"type": "broadcast", "msg_id": 5}"#),
        from_c1(r#"{"type": "broadcast", "msg_id": 6, "message": 1, "message": 2}"#),
        from_c1(r#"{"type": "rumor", "msg_id": 7, "message": 1, "hops": 1}"#),
        line("n1", r#"{"type": "rumor", "msg_id": 7, "message": 1, "hops": 1}"#),
        rumor(""),
        rumor(r#", "message": 1"#),
        rumor(r#", "message": 1, "hops": -1"#),
        rumor(r#", "message": 1, "hops": 1.0"#),
        rumor(r#", "message": 1, "hops": 1e400"#),
        rumor(r#", "message": 1, "hops": 4294967296"#),
        rumor(r#", "message": 1, "hops": 18446744073709551616"#),
        line("n2", r#"{"type": "digest", "msg_id": 8, "sums": [18446744073709551616]}"#),
        line("n2", r#"{"type": "differ", "msg_id": 9, "of": null, "buckets": [], "have": []}"#),
        line("n2", r#"{"type": "repair", "msg_id": 10, "messages": {}, "want": []}"#),
        line("n2", r#"{"type": "broadcast_ok", "msg_id": 11}"#),
        from_c1(r#"{"type": "read", "msg_id": 12}"#),
    ];

    expect![[r#"
        < {"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2", "n3"]}}
        > {"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}}
        < {"src": "c1", "dest": "n1", "body": {"msg_id": 1}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "the body has no `type`", "in_reply_to": 1, "msg_id": 1}}
        < {"src": "c1", "dest": "n9", "body": {"msg_id": 1}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "the body has no `type`", "in_reply_to": 1, "msg_id": 2}}
        < {"src": "c1", "dest": "n1", "body": {"type": 5, "msg_id": 2}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "the body's `type` is not a string", "in_reply_to": 2, "msg_id": 3}}
        < {"src": "c1", "dest": "n1", "body": {"type": "", "msg_id": 3}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 10, "text": "unknown type \"\"", "in_reply_to": 3, "msg_id": 4}}
        < {"src": "c1", "dest": "n1", "body": {"type": "Read", "msg_id": 4}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 10, "text": "unknown type \"Read\"", "in_reply_to": 4, "msg_id": 5}}
        < {"src": "c1", "dest": "n1", "body": {"type": "broadcast", "msg_id": 5}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "missing field `message`", "in_reply_to": 5, "msg_id": 6}}
        < {"src": "c1", "dest": "n1", "body": {"type": "broadcast", "msg_id": 6, "message": 1, "message": 2}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "duplicate field `message`", "in_reply_to": 6, "msg_id": 7}}
        < {"src": "c1", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": 1}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 10, "text": "unknown type \"rumor\"", "in_reply_to": 7, "msg_id": 8}}
        < {"src": "n1", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": 1}}
        > {"src": "n1", "dest": "n1", "body": {"type": "error", "code": 10, "text": "unknown type \"rumor\"", "in_reply_to": 7, "msg_id": 9}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "missing field `message`", "in_reply_to": 7, "msg_id": 10}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "missing field `hops`", "in_reply_to": 7, "msg_id": 11}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": -1}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid value: integer `-1`, expected u32", "in_reply_to": 7, "msg_id": 12}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": 1.0}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid type: floating point `1.0`, expected u32", "in_reply_to": 7, "msg_id": 13}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": 1e400}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "number out of range", "in_reply_to": 7, "msg_id": 14}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": 4294967296}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid value: integer `4294967296`, expected u32", "in_reply_to": 7, "msg_id": 15}}
        < {"src": "n2", "dest": "n1", "body": {"type": "rumor", "msg_id": 7, "message": 1, "hops": 18446744073709551616}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid type: floating point `1.8446744073709552e+19`, expected u32", "in_reply_to": 7, "msg_id": 16}}
        < {"src": "n2", "dest": "n1", "body": {"type": "digest", "msg_id": 8, "sums": [18446744073709551616]}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid type: floating point `1.8446744073709552e+19`, expected u64", "in_reply_to": 8, "msg_id": 17}}
        < {"src": "n2", "dest": "n1", "body": {"type": "differ", "msg_id": 9, "of": null, "buckets": [], "have": []}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid type: null, expected u64", "in_reply_to": 9, "msg_id": 18}}
        < {"src": "n2", "dest": "n1", "body": {"type": "repair", "msg_id": 10, "messages": {}, "want": []}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 12, "text": "invalid type: map, expected a sequence", "in_reply_to": 10, "msg_id": 19}}
        < {"src": "n2", "dest": "n1", "body": {"type": "broadcast_ok", "msg_id": 11}}
        > {"src": "n1", "dest": "n2", "body": {"type": "error", "code": 10, "text": "unknown type \"broadcast_ok\"", "in_reply_to": 11, "msg_id": 20}}
        < {"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 12}}
        > {"src": "n1", "dest": "c1", "body": {"type": "read_ok", "messages": [], "in_reply_to": 12, "msg_id": 21}}
    "#]].assert_eq(&transcript(&mut gossip_without_repair(), &lines));
}

#[test]
fn values_above_the_maximum_depth_are_refused() {
    let mut host = started_host();
    for (depth, code) in [(100, None), (101, Some(12)), (5_000, Some(12))] {
        for (open, close) in [("[", "]"), ("{\"a\":", "}")] {
            let value = format!("{}1{}", open.repeat(depth), close.repeat(depth));
            let line = from_c1(&format!(r#"{{"type": "broadcast", "msg_id": 1, "message": {value}}}"#));
            assert_eq!(send_line(&mut host, line, Time::ZERO)[0].code(), code, "{depth} times {open}");
        }
    }

    let read = send_line(&mut host, from_c1(r#"{"type": "read", "msg_id": 1}"#), Time::ZERO);
    assert!(serde_json::from_str::<serde_json::Value>(&read[0].line).is_ok(), "what goes out can be read");
}

#[test]
fn a_response_repeats_any_msg_id_and_a_request_without_one_is_logged() {
    let mut host = started_host();
    let read = |msg_id: &str| from_c1(&format!(r#"{{"type": "read", "msg_id": {msg_id}}}"#));
    for msg_id in ["0", "9223372036854775808", "18446744073709551616", "-1", "2.0", "1e400", "\"1\"", "[]"] {
        let sent = send_line(&mut host, read(msg_id), Time::ZERO);
        assert!(sent[0].content.ends_with(&format!("\"in_reply_to\": {msg_id}")), "{}", sent[0].line);
    }

    host.line(read("null").as_bytes(), Time::ZERO);
    let output = host.take_output();
    assert!(output.lines.is_empty() && output.log[0].contains("no `msg_id`"), "{output:?}");
}

#[test]
fn errors_and_answers_are_never_answered() {
    let mut host = started_host();
    for src in ["c1", "n2", "n1", ""] {
        for body in [
            r#"{"type": "error", "msg_id": 1, "code": 10, "text": "?"}"#,
            r#"{"type": "error", "msg_id": 1, "in_reply_to": 0}"#,
            r#"{"type": "read", "msg_id": 1, "in_reply_to": 0}"#,
            r#"{"type": "broadcast", "message": 1, "msg_id": 1, "in_reply_to": 1e400}"#,
            r#"{"type": "init", "msg_id": 1, "in_reply_to": 18446744073709551616}"#,
            r#"{"type": "topology", "msg_id": 1, "in_reply_to": "x"}"#,
            r#"{"type": "rumor", "msg_id": 1, "in_reply_to": 0}"#,
            r#"{"type": "no such type", "msg_id": 1, "in_reply_to": []}"#,
            r#"{"msg_id": 1, "in_reply_to": 0}"#,
        ] {
            let counted = host.skipped_lines();
            assert_eq!(send_line(&mut host, line(src, body), Time::ZERO), [], "{src}: {body}");
            assert_eq!(host.skipped_lines(), counted + 1, "{src}: {body}");
        }
    }

    assert_eq!(host.node::<Gossip>(), started_host().node::<Gossip>());
}

#[test]
fn a_topology_contains_this_node_and_only_known_nodes() {
    let topology =
        |text: &str| from_c1(&format!(r#"{{"type": "topology", "msg_id": 2, "topology": {text}}}"#));
    let lines = [
        INIT.to_owned(),
        topology(r#"{"n1": ["n2", "n9"]}"#),
        topology(r#"{"n2": ["n1"]}"#),
        topology(r#"{"n1": "n2"}"#),
        topology(r#"{"n1": ["n2"], "n2": [1]}"#),
        topology("null"),
        from_c1(r#"{"type": "topology", "msg_id": 2}"#),
        topology(r#"{"n1": ["n1", "n2", "n2"], "n7": ["n8"]}"#),
        topology(r#"{"n1": []}"#),
    ];

    expect![[r#"
        < {"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2", "n3"]}}
        > {"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": {"n1": ["n2", "n9"]}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "\"n9\" is not one of node_ids", "in_reply_to": 2, "msg_id": 1}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": {"n2": ["n1"]}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "the topology does not contain n1", "in_reply_to": 2, "msg_id": 2}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": {"n1": "n2"}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "invalid type: string \"n2\", expected a sequence", "in_reply_to": 2, "msg_id": 3}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": {"n1": ["n2"], "n2": [1]}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "invalid type: integer `1`, expected a string", "in_reply_to": 2, "msg_id": 4}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": null}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "invalid type: null, expected a map", "in_reply_to": 2, "msg_id": 5}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2}}
        > {"src": "n1", "dest": "c1", "body": {"type": "error", "code": 12, "text": "missing field `topology`", "in_reply_to": 2, "msg_id": 6}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": {"n1": ["n1", "n2", "n2"], "n7": ["n8"]}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "topology_ok", "in_reply_to": 2, "msg_id": 7}}
        < {"src": "c1", "dest": "n1", "body": {"type": "topology", "msg_id": 2, "topology": {"n1": []}}}
        > {"src": "n1", "dest": "c1", "body": {"type": "topology_ok", "in_reply_to": 2, "msg_id": 8}}
    "#]].assert_eq(&transcript(&mut gossip_without_repair(), &lines));
}

#[test]
fn values_keep_their_notation_and_equal_ones_are_stored_once() {
    let mut host = started_host();
    for value in [
        "null",
        "true",
        "0",
        "-0",
        "1e400",
        "18446744073709551616",
        "0.1000",
        "\"\"",
        "\"a\\u0041\\n\"",
        "\"é\\ud83d\"",
        "[1,2]",
        "[ 1 , 2 ]",
        "{\"b\":{\"z\":[]},\"a\":null}",
        "{\"a\":null,\"b\":{\"z\":[]}}",
        "{\"type\":\"read\",\"msg_id\":9}",
    ] {
        let line =
            from_c1(&format!(r#"{{"msg_id": 1, "message": {value}, "type": "broadcast", "extra": 1e400}}"#));
        assert_eq!(
            send_line(&mut host, line, Time::ZERO).iter().filter(|sent| sent.tag == "broadcast_ok").count(),
            1
        );
    }

    let read = send_line(&mut host, from_c1(r#"{"type": "read", "msg_id": 1, "message": 7}"#), Time::ZERO);
    expect![[r#"{"type": "read_ok", "messages": [null, true, 0, 1e400, 18446744073709551616, 0.1000, "", "a\u0041\n", "é\ud83d", [1, 2], {"b": {"z": []}, "a": null}, {"type": "read", "msg_id": 9}], "in_reply_to": 1"#]].assert_eq(&read[0].content);
}

/// Node ids follow the length of the names, then their bytes, so all nodes agree whatever the order of
/// `node_ids`.
#[test]
fn nodes_can_have_any_names_and_agree_on_the_ids() {
    let names = [r#""n10""#, r#""n2""#, r#""""#, r#""\"\\""#, r#""é\u001b""#, r#""n1""#];
    let mut ids: Vec<String> = names.map(str::to_owned).to_vec();
    let mut picks = Vec::new();
    for turn in 0..names.len() {
        ids.rotate_left(turn);
        let mut host = gossip_without_repair();
        let init =
            format!(r#"{{"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": [{}]}}"#, ids.join(", "));
        assert_eq!(send_line(&mut host, from_c1(&init), Time::ZERO)[0].tag, "init_ok");

        let out =
            send_line(&mut host, from_c1(r#"{"type": "broadcast", "message": 1, "msg_id": 1}"#), Time::ZERO);
        picks.push(out.into_iter().map(|sent| sent.dest).collect::<Vec<_>>());
    }

    assert!(picks.windows(2).all(|pair| pair[0] == pair[1]), "{picks:?}");

    for name in names {
        let mut host = gossip_without_repair();
        let init = format!(
            r#"{{"src": {name}, "dest": {name}, "body": {{"type": "init", "msg_id": 1, "node_id": {name}, "node_ids": [{}]}}}}"#,
            ids.join(", ")
        );
        let answer = send_line(&mut host, init, Time::ZERO).remove(0);
        let plain: String = serde_json::from_str(name).unwrap();
        assert_eq!((&*answer.tag, &*answer.src, &*answer.dest), ("init_ok", &*plain, &*plain));
    }
}

#[test]
fn the_number_of_lines_that_wait_for_init_is_limited() {
    let rumor = |value: &str| {
        line("n2", &format!(r#"{{"type": "rumor", "message": {value}, "hops": 1, "msg_id": 1}}"#))
    };

    let known = |host: &mut Stdio| {
        host.line(INIT.as_bytes(), Time::ZERO);
        let read = send_line(host, from_c1(r#"{"type": "read", "msg_id": 1}"#), Time::ZERO);
        read.last().unwrap().content.matches(", ").count() - 1
    };

    let mut host = gossip_without_repair();
    for value in 0..5_000 {
        host.line(rumor(&value.to_string()).as_bytes(), Time::ZERO);
    }

    assert_eq!(host.skipped_lines(), 5_000 - MAX_QUEUED_LINES as u64);
    assert_eq!(known(&mut host), MAX_QUEUED_LINES);

    let mut host = gossip_without_repair();
    let long = "x".repeat(50_000);
    for value in 0..100 {
        host.line(rumor(&format!("\"{value} {long}\"")).as_bytes(), Time::ZERO);
    }

    assert_eq!(known(&mut host), MAX_QUEUED_BYTES / rumor(&format!("\"99 {long}\"")).len());

    // A line that can never fit is dropped alone.
    let mut host = gossip_without_repair();
    host.line(rumor("1").as_bytes(), Time::ZERO);
    host.line(rumor(&format!("\"{}\"", "x".repeat(MAX_QUEUED_BYTES))).as_bytes(), Time::ZERO);
    assert_eq!((host.skipped_lines(), known(&mut host)), (1, 1));
}

#[test]
fn the_node_starts_when_its_peers_can_be_expected_to_run() {
    let release = [
        from_c1(r#"{"type": "topology", "topology": {"n1": ["n2"]}, "msg_id": 1}"#),
        from_c1(r#"{"type": "read"}"#),
        line("n2", r#"{"type": "rumor", "message": 1, "hops": 1, "msg_id": 0}"#),
    ];
    for line in release {
        let mut host = Stdio::new::<Gossip>(Config::default(), 7);
        assert_eq!((take(&mut host), host.next_timer()), (vec![], None), "nothing is said unasked");
        assert_eq!(send_line(&mut host, INIT, Time::ZERO).len(), 1, "init_ok alone");
        for nothing in [
            from_c1(r#"{"type": "calc_fanout", "msg_id": 1}"#),
            from_c1(r#"{"type": "broadcast", "msg_id": 1}"#),
            from_c1(r#"{"type": "topology", "topology": {}, "msg_id": 1}"#),
            from_c1(r#"{"type": "read_ok", "messages": [], "in_reply_to": 1}"#),
            INIT.to_owned(),
        ] {
            host.line(nothing.as_bytes(), Time::ZERO);
        }

        take(&mut host);
        let now = Time::ZERO + Span::from_millis(999);
        host.fire(now);
        let deadline = Time::ZERO + Span::from_secs(1);
        assert_eq!((take(&mut host), host.next_timer()), (vec![], Some(deadline)), "still held");

        host.line(line.as_bytes(), now);
        take(&mut host);
        let due = host.next_timer().expect("the timer is set once peers exist");
        assert!(now < due && due <= now + Span::from_secs(1), "{due} counts from the release");
        host.fire(due);
        assert_eq!(take(&mut host)[0].tag, "digest");
        assert_eq!(host.next_timer(), Some(due + Span::from_secs(1)));
    }
}

/// Names and types come from outside, and stderr may be a terminal.
#[test]
fn log_lines_have_no_control_characters() {
    let mut host = started_host();
    let strange = "x\\u001b[31m\\u0000\\ny";
    for body in
        [r#"{"type": "STRANGE"}"#, r#"{"type": "STRANGE", "in_reply_to": 1}"#, r#"{"STRANGE": 1}"#, r#"{}"#]
    {
        host.line(line(strange, &body.replace("STRANGE", strange)).as_bytes(), Time::ZERO);
    }

    let log = host.take_output().log;
    assert_eq!(log.len(), 4);
    assert!(log.iter().all(|line| !line.contains(char::is_control)), "{log:?}");
}

//! Histories that people and their scripts write: what is ignored or assumed is named, and what is ambiguous
//! is refused.

use std::io::Read as _;

use support::Workspace;

use super::{BAD_HISTORY, FAIL, PASS, assert_result, edn, judge, sequential};

/// Returns JSON Lines with one operation each second, from the keys besides `client`, `start` and `end`.
fn plain(operations: &[&str]) -> String {
    let to_line =
        |(second, keys)| format!("{{\"client\": 0, \"start\": {second}, \"end\": {second}.5, {keys}}}\n");
    operations.iter().enumerate().map(to_line).collect()
}

const WRITE: &str = r#""op": "write", "value": 4"#;
const READ: &str = r#""op": "read", "value": 4"#;

#[test]
fn each_key_has_an_effect_or_is_named() {
    for (first, second, code, words) in [
        (r#""op": "write", "value": 4, "status": "FAIL""#, READ, FAIL, ""),
        (r#""op": "write", "value": 4, "Key": "x""#, r#""Op": "read", "Value": 4, "KEY": "y""#, FAIL, ""),
        (r#""op": "write", "value": 4, "success": false"#, READ, PASS, "the key `success` is ignored"),
        (
            r#""op": "write", "value": 4, "result": 3, "final": "no""#,
            READ,
            PASS,
            "`result`, `final` are ignored",
        ),
        (r#""op": "write", "value": 4, "status": 503"#, READ, BAD_HISTORY, "the status `503` is unknown"),
        (r#""op": "write", "value": 4, "result": "fail""#, READ, BAD_HISTORY, "looks like an outcome"),
        (WRITE, r#""op": "read", "value": 4, "result": "ok""#, BAD_HISTORY, "--rename result=outcome"),
        (r#""op": "write", "input": 4"#, r#""op": "read", "output": 4"#, PASS, ""),
        (WRITE, r#""op": "read", "got": 4"#, BAD_HISTORY, "line 2: this read has no value"),
        (WRITE, r#""op": "read""#, FAIL, "the read of line 2 has no value"),
        (WRITE, r#""op": "cas", "from": 1, "value": 2, "result": false"#, PASS, "1 failed"),
        (
            r#""op": "write", "value": 4, "error": "EOF""#,
            r#""op": "read", "value": null"#,
            PASS,
            "no `outcome`",
        ),
        (r#""op": "write", "value": [4.0, "4.0"]"#, r#""op": "read", "value": [4, "4.0"]"#, PASS, ""),
        (r#""op": "write", "value": "4.0""#, r#""op": "read", "value": "4""#, FAIL, ""),
    ] {
        assert_result(&plain(&[first, second]), "-w lin-kv", code, words);
    }

    let tidy = judge(plain(&[r#""op": "write", "value": 4, "error": "", "result": true"#, READ]), "");
    assert!(tidy.code == PASS && !tidy.contains("warning"), "{tidy:?}");
    assert_result(&sequential("0 write 4, :index 0 -> ok"), "", PASS, "the key `index` is ignored");
    assert_result(
        &plain(&[r#""op": "generate", "key": 1, "result": 7"#]),
        "",
        PASS,
        "`key` is ignored in unique-ids",
    );

    let with_result = sequential("0 write 4 -> ok; 0 read nil -> ok 4, :result {:revision 9}");
    assert_result(&with_result, "", PASS, "the key `result` is ignored");
}

#[test]
fn a_store_that_forgets_its_keys_fails() {
    for (error, options, code) in [
        (r#"["key-does-not-exist", "no such key"], "outcome": "fail""#, "", FAIL),
        (r#"{"type": "error", "code": 20}, "outcome": "fail""#, "", FAIL),
        (r#""KeyDoesNotExist""#, "", FAIL),
        (r#""error 20: no such key""#, "", FAIL),
        (r#""not-found", "outcome": "fail""#, "--rename not-found=key-does-not-exist", FAIL),
        (r#"20, "outcome": "fail""#, "--rename 20=abort", PASS),
        (r#"20, "outcome": "info""#, "", PASS),
        (r#"["timeout", "key does not exist"], "outcome": "fail""#, "", PASS),
    ] {
        assert_result(
            &plain(&[WRITE, READ, &format!(r#""op": "read", "error": {error}"#)]),
            options,
            code,
            "",
        );
    }

    let missing = "1 read nil -> fail nil, :error [:key-does-not-exist \"no such key\"]";
    for (workload, stored) in [
        ("lin-kv", "0 write 4 -> ok; 0 read nil -> ok 4"),
        ("g-set", "0 add 4 -> ok; 0 read nil -> ok [4]"),
        ("broadcast", "0 broadcast 4 -> ok; 0 read nil -> ok [4]"),
        ("g-counter", "0 add 4 -> ok; 0 read nil -> ok 4"),
    ] {
        let options = format!("-w {workload}");
        assert_result(&sequential(&format!("{stored}; {missing}")), &options, FAIL, "");
        assert_result(
            &sequential(&format!("{}; {stored}", missing.replacen('1', "0", 1))),
            &options,
            PASS,
            "",
        );
    }

    let log = "0\t:invoke\t:write\t4\n0\t:ok\t:write\t4\n0\t:invoke\t:cas\t[4 5]\n0\t:fail\t:cas\t[4 5]\t";
    for (error, code) in
        [("[:precondition-failed \"no\"]", FAIL), (":key-does-not-exist", FAIL), ("no leader", PASS)]
    {
        assert_result(&format!("{log}{error}\n"), "", code, "");
    }
}

#[test]
fn the_user_can_name_operations_keys_and_outcomes() {
    let history = r#"{"who": 1, "type": "Store", "value": 5, "code": 200, "host": "a"}
        {"who": 1, "type": "Store", "value": 6, "code": 500}
        {"who": 1, "type": "List", "value": [6], "code": 200}"#;
    assert_result(history, "", BAD_HISTORY, "--rename type=op");

    let names = "--rename who=client,type=op,code=outcome,200=ok,500=info,host=";
    assert_result(history, &format!("-w set {names}"), BAD_HISTORY, "not `store`; --rename");
    let failure = judge(history, &format!("{names} --rename store=add,list=read"));
    assert!(
        failure.code == FAIL && failure.contains("value lost") && !failure.contains("ignored"),
        "{failure:?}"
    );

    assert!(failure.contains("500=info,host=,store=add,list=read"), "the command repeats the names");
    assert_result(history, "--rename store=insert", 64, "`insert` is unknown");
    assert_result(&plain(&[WRITE, READ]), "--rename wirte=write", PASS, "wirte=write has no effect");
    let steps = sequential("0 txn [[:push 1 2]] -> ok; 0 txn [[:get 1 nil]] -> ok [[:get 1 []]]");
    assert_result(&steps, "--rename push=append,get=r", FAIL, "txn-list-append");
}

/// Returns Jepsen's entries in this order, from texts such as "0 ok read 1" and their times.
fn timed(entries: &[(&str, &str)]) -> String {
    entries.iter().map(|(entry, time)| edn(&format!("{entry}, :time {time}"))).collect()
}

#[test]
fn times_decide_the_order_however_little_they_go_back() {
    let history = |read_times: [&str; 2]| {
        timed(&[
            ("0 invoke write 1", "0"),
            ("1 invoke write 1", "1"),
            ("0 ok write 1", "2"),
            ("1 ok write 1", "3"),
            ("0 invoke write 2", "9998"),
            ("0 ok write 2", "9999"),
            ("2 invoke read nil", read_times[0]),
            ("2 ok read 1", read_times[1]),
        ])
    };

    let joined = history(["9996", "9997"]);
    assert_result(&joined, "", PASS, "goes back in line 7, so the entries are ordered by time");
    assert_result(&joined, "--rename time=", FAIL, "");
    assert_result(&history(["9997", "9996"]), "", FAIL, "line 8 would end before it starts");
    assert_result(&history(["9996", "nil"]), "", FAIL, "line 8 has no time");
    assert_result(&history(["9996", "\"noon\""]), "", FAIL, "the key `time` is ignored");
}

#[test]
fn times_may_be_dates() {
    for (read, code) in [
        ("2031-03-01T00:00:00.5Z", FAIL),
        ("2031-03-01 00:00:00,125", PASS),
        ("2031-03-01T05:29:59+05:30", PASS),
        ("2031-02-28T23:00:01-0100", FAIL),
    ] {
        let start = "\"2031-02-28T23:59:59.9Z\"";
        let end = "\"2031-03-01T00:00:00.25Z\"";
        let history = format!(
            r#"{{"client": 1, "op": "read", "value": null, "start": "{read}", "end": "2031-03-02T00:00:00Z"}}
            {{"client": 0, "op": "write", "value": 1, "start": {start}, "end": {end}}}"#
        );
        assert_result(&history, "", code, "");

        let entries = [
            ("1 invoke read nil", &*format!("#inst \"{read}\"")),
            ("1 ok read nil", "\"2031-03-02T00:00:00Z\""),
            ("0 invoke write 1", start),
            ("0 ok write 1", end),
        ];

        assert_result(&timed(&entries), "", code, "");
    }
}

#[test]
fn entries_may_be_in_a_map_in_any_order_or_cut_off() {
    let stale = sequential("0 write 1 -> ok; 0 write 2 -> ok; 0 read nil -> ok 1");
    let indexed: Vec<String> = (0..)
        .zip(stale.lines())
        .map(|(index, line)| line.replace('}', &format!(", :index {index}}}\n")))
        .collect();

    for order in [[5, 4, 3, 2, 1, 0], [0, 5, 2, 1, 4, 3]] {
        assert_result(&order.map(|index| &*indexed[index]).concat(), "", FAIL, "but 2 had been written");
    }

    assert_result(&format!("{{:name \"t\"\n:history [{stale}]}}"), "", FAIL, "line 7 ✗");
    let list = plain(&[WRITE, READ]).trim().replace('\n', ",");
    assert_result(
        &format!(r#"{{"seed": 3, "operations": [{list}]}}"#),
        "",
        PASS,
        "the key `seed` is ignored",
    );

    let two_lists = format!(r#"{{"faults": [{{}}], "ops": [{list}]}}"#);
    assert_result(&two_lists, "", BAD_HISTORY, "each of `faults`, `ops` may have the operations");
    assert_result(&two_lists, "--rename faults=", PASS, "All 2 answers");
    for cut in [
        plain(&[WRITE, READ]) + r#"{"client": 0, "sta"#,
        sequential("0 write 1 -> ok") + "{:process 0, :",
        "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n0\t:invoke\t:cas\t[1".to_owned(),
    ] {
        assert_result(&cut, "", PASS, "line 3 was skipped, because the file is cut off");
    }

    let nemesis = edn(r#":nemesis info corrupt [#"\d+\"\.log" #<File a.log> #'db/stop!]"#);
    assert_result(&(nemesis + &stale), "", FAIL, "but 2 had been written");
}

#[test]
fn values_may_begin_with_the_key_of_a_lock_or_of_a_cas() {
    for (operations, code, words) in [
        ("0 acquire [:a nil] -> ok; 1 acquire [:b nil] -> ok", PASS, ""),
        ("0 acquire [:a nil] -> ok; 1 acquire [:b nil] -> ok; 2 acquire [:b nil] -> ok", FAIL, "\"b\""),
        ("0 acquire :a -> ok; 1 acquire :b -> ok", FAIL, "--rename value=key"),
        ("0 write [:k 1] -> ok; 0 cas [:k 1 2] -> ok; 0 read nil -> ok [:k 2]", PASS, ""),
        ("0 write [:k 1] -> ok; 0 cas [:j 1 2] -> ok", FAIL, ""),
        (
            "0 write [:k 1] -> ok; 0 write [:j 2] -> ok; 0 read nil -> ok [:k 1]",
            FAIL,
            "values of one register",
        ),
        ("0 write 1 -> ok; 0 read [:k nil] -> ok", BAD_HISTORY, "its value has no key"),
    ] {
        assert_result(&sequential(operations), "", code, words);
    }
}

#[test]
fn without_marks_the_last_read_of_each_process_is_checked() {
    let log = |function: &str| {
        format!(
            "0\t:invoke\t:{function}\t3\n0\t:ok\t:{function}\t3\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t[]
0\t:invoke\t:read\tnil\n0\t:ok\t:read\t[3]\n"
        )
    };

    assert_result(&log("broadcast"), "", FAIL, "the last read of each process counts as final");
    assert_result(&log("add"), "", PASS, "With --strict that of each process does, and the history fails");
    assert_result(&log("add"), "--strict", FAIL, "value lost");
    let early = sequential("1 read nil -> ok []; 0 broadcast 3 -> ok; 0 read nil -> ok [3]");
    assert_result(&early, "", PASS, "");
}

#[test]
fn a_verdict_that_differs_from_jepsens_says_so() {
    for (operations, code, words) in [
        (
            "0 add 1 -> ok; 1 read nil, :final? true -> ok []; 0 read nil, :final? true -> ok [1]",
            FAIL,
            "Jepsen's set-full would pass this history, because it looks for a value only in the last read",
        ),
        (
            "0 add 1 -> ok; 0 read nil -> ok [1 1]",
            FAIL,
            "because it accepts a value that one read shows twice",
        ),
        ("0 write 1 -> fail; 0 read nil -> ok", PASS, "no write succeeded, so this pass proves nothing"),
        ("0 txn [[:append 1 1]] -> fail; 0 txn [[:r 1 nil]] -> ok", PASS, "no write succeeded"),
        ("0 write 1 -> ok; 0 cas [2 3] -> fail; 0 read nil -> ok 1", PASS, "no `cas` succeeded"),
    ] {
        assert_result(&sequential(operations), "", code, words);
    }
    assert_result(&sequential("0 read nil -> ok 0"), "-w lin-kv --initial 0.0", PASS, "no write succeeded");
}

#[test]
fn a_report_names_the_node_that_answered() {
    let history = |writer: &str, reader: &str| {
        sequential(&format!(
            "0 write 1 -> ok 1 {writer}; 0 write 2 -> ok 2 {writer}; 1 read nil -> ok 1 {reader}"
        ))
    };
    assert_result(&history(":node \"n2\"", ":node \"n5\""), "", FAIL, "via n5");
    assert_result(&history(":node \"db-a\"", ":node \"db-b\""), "", FAIL, "n1 is db-b; n0 is db-a");
    assert_result(&history(":node \"n1\"", ""), "", FAIL, "n3 is the unnamed node of process 1");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow without the optimiser"]
fn too_many_operations_are_refused_before_they_are_unpacked() {
    let lines = "{:client 0}\n".repeat(10_000);
    let mut packed = Vec::new();
    flate2::read::GzEncoder::new(lines.as_bytes(), flate2::Compression::fast())
        .read_to_end(&mut packed)
        .unwrap();

    let output = Workspace::with("h.gz", packed.repeat(501)).shell("ulimit -d 40000; $RUMORMILL judge h.gz");
    assert!(
        output.code == BAD_HISTORY && output.stderr.contains("at most 5,000,000 operations"),
        "{output:?}"
    );
}

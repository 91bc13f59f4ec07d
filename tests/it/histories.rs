//! `judge`: the forms of recorded histories, the verdict of each workload, and errors in files.

use std::io::Read as _;

use support::{CommandOutput, Workspace};

mod own_files;

const PASS: i32 = 0;
const FAIL: i32 = 1;
const UNKNOWN: i32 = 2;
const BAD_HISTORY: i32 = 65;

fn judge(history: impl AsRef<[u8]>, options: &str) -> CommandOutput {
    Workspace::with("h", history).run(["judge", "h"].into_iter().chain(options.split_whitespace()))
}

/// Returns the EDN for entries such as "0 invoke write 1; 0 ok write 1". More keys may follow the value.
fn edn(entries: &str) -> String {
    let to_line = |entry: &str| {
        let [process, kind, function, value] = entry.trim().splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{entry} lacks a part")
        };
        format!("{{:process {process}, :type :{kind}, :f :{function}, :value {value}}}\n")
    };
    entries.split(';').map(to_line).collect()
}

/// Returns the EDN for operations that do not overlap, such as "0 write 1 -> ok 1".
fn sequential(operations: &str) -> String {
    let to_entries = |operation: &str| {
        let (request, response) = operation.trim().split_once(" -> ").unwrap();
        let [process, function, argument] = request.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{request} lacks a part")
        };
        let (kind, result) = response.split_once(' ').unwrap_or((response, argument));
        edn(&format!("{process} invoke {function} {argument}; {process} {kind} {function} {result}"))
    };
    operations.split(';').map(to_entries).collect()
}

#[track_caller]
fn assert_result(history: &str, options: &str, code: i32, words: &str) {
    let output = judge(history, options);
    let text = format!("{} {}", output.in_one_line(), output.stderr);
    assert!(output.code == code && text.contains(words), "{history}\n{}: {text}", output.code);
}

/// Two writes, and then a read that returns `READ`, in each form.
const FORMS: [&str; 8] = [
    r#"; a comment
    [{:process 0, :type :invoke, :f :write, :value "é"} {:process 0, :type :ok, :f :write, :value "é"}
     {:process :nemesis, :type :info, :f :start, :value {"n1" #{"n2"}}}
     {:process 1, :type :invoke, :f :write, :value 2N}
     {:process 1,
      :type :ok, :f :write, :value 2N}
     {:process 2, :type :invoke, :f :read} {:process 2, :type :ok, :f :read, :value READ}]"#,
    r#"#jepsen.history.Op{:index 2, :type :invoke, :process 1, :f :write, :value [:k 2]}
    #jepsen.history.Op{:index 3, :type :ok, :process 1, :f :write, :value [:k 2]}
    #jepsen.history.Op{:index 0, :type :invoke, :process 0, :f :write, :value [:k "\u00e9"]}
    #jepsen.history.Op{:index 1, :type :ok, :process 0, :f :write, :value [:k "\u00e9"]}
    #jepsen.history.Op{:index 4, :type :invoke, :process 2, :f :read, :value [:k nil]}
    #jepsen.history.Op{:index 5, :type :ok, :process 2, :f :read, :value [:k READ], :at #inst "2020-01-01"}"#,
    r#"[{"process":0,"type":"invoke","f":"write","value":"é"},{"process":0,"type":"ok","f":"write","value":"é"},
    {"process":1,"type":"invoke","f":"write","value":2},{"process":1,"type":"ok","f":"write","value":2},
    {"process":2,"type":"invoke","f":"read","value":null},{"process":2,"type":"ok","f":"read","value":READ}]"#,
    "INFO  jepsen.util - 0\t:invoke\t:write\t\"é\"\nINFO  jepsen.util - 0\t:ok\t:write\t\"é\"
INFO  jepsen.util - :nemesis\t:info\t:start\t#<unreadable
INFO  jepsen.util - 1   :invoke :write  2\nINFO  jepsen.util - 1   :ok     :write  2
INFO  jepsen.util - 2\t:invoke\t:read\tnil\nINFO  jepsen.util - 2\t:ok\t:read\tREAD\n",
    "2024-05-01 10:00:00,100{GMT}\tINFO\t[jepsen test runner] jepsen.core: Running test:\n{:concurrency 3}
2024-05-01 10:00:01,100{GMT}\tINFO\t[jepsen worker 0] jepsen.print: 0\t:invoke\t:write\t\"é\"
INFO [2024-05-01 10:00:01,200] jepsen worker 0 - jepsen.util 0\t:ok\t:write\t\"é\"
1\t:invoke\t:write\t2\n1\t:ok\t:write\t2\n2\t:invoke\t:read\tnil\n2\t:ok\t:read\tREAD\n {:valid? true}",
    r#"{"client": "c", "op": "get", "key": "k", "value": READ, "start": 1700000003.5, "end": 1700000004}
    {"client": "b", "op": "put", "key": "k", "value": 2, "start": 1700000002, "end": 1700000003}
    {"client": "a", "op": "put", "key": "k", "value": "é", "start": 1700000000, "end": 1700000001}"#,
    // The logs of three clients, one after the other.
    r#"{"process": 2, "type": "invoke", "f": "read", "time": 50}
    {"process": 2, "type": "ok", "f": "read", "value": READ, "time": 60}
    {"process": 1, "type": "invoke", "f": "write", "value": 2, "time": 30}
    {"process": 1, "type": "ok", "f": "write", "value": 2, "time": 40}
    {"process": 0, "type": "invoke", "f": "write", "value": "é", "time": 10}
    {"process": 0, "type": "ok", "f": "write", "value": "é", "time": 20}"#,
    r#"History of run 7 [etcd]
    {:process 0 :type :ok :f :write :value "é"} {:process 1 :type :ok :f :write :value 2}
    {:process 2 :type :ok :f :read :value READ}"#,
];

#[test]
fn all_forms_give_the_same_verdicts() {
    for form in FORMS {
        assert_result(&form.replace("READ", "2"), "", PASS, "All 3 answers are linearizable.");
        assert_result(&form.replace("READ", "\"é\""), "-w lin-kv", FAIL, "but 2 had been written");
    }
}

#[test]
fn encodings_and_gzip_give_the_same_report() {
    let text = FORMS[0].replace("READ", "\"é\"");
    let mut packed = Vec::new();
    flate2::read::GzEncoder::new(text.as_bytes(), flate2::Compression::fast())
        .read_to_end(&mut packed)
        .unwrap();

    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf16 = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let expected = judge(&text, "").stdout;
    for bytes in [packed, utf16, windows.into_bytes(), text.chars().map(|c| c as u8).collect()] {
        assert_eq!(judge(bytes, "").stdout, expected);
    }
}

#[test]
fn a_failed_operation_has_no_effect_and_an_unknown_one_may_have() {
    for (operations, code) in [
        ("0 write 1 -> ok; 0 cas [1 2] -> fail; 0 read nil -> ok 1", PASS),
        ("0 write 1 -> ok; 0 write 2 -> fail; 0 read nil -> ok 2", FAIL),
        ("0 write 1 -> ok; 1 write 2 -> info :timed-out; 0 read nil -> ok 1; 0 read nil -> ok 2", PASS),
        ("0 write 1 -> ok; 1 write 2 -> info; 0 read nil -> ok 2; 0 read nil -> ok 1", FAIL),
        ("0 acquire nil -> ok; 1 acquire nil -> fail; 0 release nil -> ok; 1 acquire nil -> ok", PASS),
        ("0 acquire nil -> ok; 1 acquire nil -> ok", FAIL),
        // Pairs that are values, and pairs that begin with a key.
        ("0 write [1 2] -> ok; 0 write [3 4] -> ok; 0 read nil -> ok [1 2]", FAIL),
        ("0 write [1 2] -> ok; 0 write [3 4] -> ok; 0 read [1 nil] -> ok [1 2]", PASS),
    ] {
        assert_result(&sequential(operations), "", code, "");
    }
    assert_result(&edn("0 invoke write 1; 1 invoke read nil; 1 ok read 1"), "", PASS, "1 unfinished");
}

#[test]
fn operations_that_touch_overlap_unless_they_are_of_one_client() {
    let history = |reader: u32| {
        format!(
            r#"{{"client": 0, "op": "write", "value": 1, "start": 0, "end": 1}}
            {{"client": {reader}, "op": "read", "value": null, "start": 1, "end": 2}}"#
        )
    };
    assert_result(&history(1), "", PASS, "");
    assert_result(&history(0), "", FAIL, "Knossos would pass");
}

#[test]
fn registers_can_begin_with_a_value() {
    let history = sequential("0 read nil -> ok 0; 0 cas [0 1] -> ok");
    assert_result(&history, "", FAIL, "add --initial VALUE");
    assert_result(&history, "--initial 0", PASS, "All 2 answers");
    assert_result(&(history + &sequential("1 read nil -> ok 0")), "--initial 0", FAIL, "line 6 ✗");
}

#[test]
fn transactions_are_judged_by_their_models() {
    let skew = edn("0 invoke txn [[:r :x nil] [:append :y 1]]; 1 invoke txn [[:r :y nil] [:append :x 1]];
        0 ok txn [[:r :x []] [:append :y 1]]; 1 ok txn [[:r :y nil] [:append :x 1]]");
    assert_result(&skew, "", FAIL, "T1 came before T2");
    assert_result(
        &skew,
        "--consistency-models snapshot-isolation",
        PASS,
        "no forbidden anomaly in 2 transactions",
    );

    assert_result(&skew, "--consistency-models serial", 64, "serializable");
    let unwritten = sequential("0 txn [[:w 1 2]] -> ok; 0 txn [[:r 1 nil]] -> ok [[:r 1 7]]");
    assert_result(&unwritten, "-w rw-register", PASS, "does not write, as in line 4");
    assert_result(&unwritten, "--strict", FAIL, "value invented");
    assert_result(&unwritten, "--initial 7", FAIL, "found key 1 empty");
    assert_result(&(unwritten + &sequential("0 txn [[:r 1 nil]] -> ok")), "", FAIL, "");
    assert_result(
        &sequential("0 txn [[:w 1 2]] -> ok; 0 txn [[:w 1 2]] -> fail; 0 txn [[:r 1 nil]] -> ok [[:r 1 2]]"),
        "",
        UNKNOWN,
        "twice",
    );
}

#[test]
fn a_write_skew_that_needs_real_time_is_no_stale_read() {
    let history = r#"{"client": 0, "op": "txn", "value": [["r", 1, []], ["append", 2, 1]], "start": 0.0, "end": 1.0}
        {"client": 1, "op": "txn", "value": [["append", 1, 1]], "start": 0.1, "end": 0.2}
        {"client": 2, "op": "txn", "value": [["r", 2, []]], "start": 0.3, "end": 0.4}
        {"client": 2, "op": "txn", "value": [["r", 1, [1]], ["r", 2, [1]]], "start": 2.0, "end": 2.1}"#;
    let output = judge(history, "-w txn-list-append");
    assert!(output.stdout.starts_with("FAIL  write skew"), "{output:?}");
}

#[test]
fn sets_counters_ids_and_echoes_are_judged() {
    for (operations, code, words) in [
        ("0 add :a -> ok; 1 read nil -> ok #{}; 1 add :b -> info; 2 read nil -> ok #{:a}", PASS, "g-set"),
        ("0 add :a -> ok; 1 read nil -> ok #{:a}; 2 read nil -> ok #{}", FAIL, "value lost"),
        ("0 add 1 -> ok; 1 read nil -> ok [1]; 0 add 2 -> ok", PASS, "after the final read began (1)"),
        ("0 add 1 -> ok; 0 add 2 -> fail; 1 read nil -> ok [1 2]", FAIL, "rejected"),
        (
            "0 add [1 5] -> ok; 0 add [2 6] -> ok; 0 read [1 nil] -> ok [1 [5]]; 0 read [2 nil] -> ok [2 []]",
            FAIL,
            "Key 2:",
        ),
        (
            "0 broadcast 1 -> ok; 0 read nil, :final? true -> ok []; 1 read nil, :final? true -> ok [1]",
            FAIL,
            "no read of n0",
        ),
        ("0 add 2 -> ok; 1 add -1 -> info; 0 read nil -> ok 2; 0 read nil -> ok 1", PASS, "pn-counter"),
        ("0 add 2 -> ok; 0 add 1 -> ok; 1 read nil -> ok 2; 1 read nil -> ok 3", FAIL, "at least 3"),
        (
            "0 add 2 -> ok; 0 add 1 -> ok; 1 read nil -> ok 2; 1 read nil, :final? true -> ok 3",
            PASS,
            "g-counter",
        ),
        ("0 add 2 -> ok; 1 read nil -> ok 4", FAIL, "impossible sum"),
        ("0 generate nil -> ok #uuid \"a\"; 1 generate nil -> ok #uuid \"a\"", FAIL, "id not unique"),
        ("0 echo 1 -> ok {:type \"echo_ok\" :echo 1}; 0 echo 2 -> ok", PASS, "echo"),
        ("0 echo 1 -> ok 2", FAIL, "wrong echo"),
    ] {
        assert_result(&sequential(operations), "", code, words);
    }

    // The first read ends last, and shows an add that took effect after the last read.
    let overlapping = "0 invoke add 1; 0 ok add 1; 1 invoke read nil; 2 invoke read nil; 2 ok read [1]; 0 invoke add 2; 0 ok add 2; 1 ok read [1 2]";
    assert_result(&edn(overlapping), "", PASS, "");
}

#[test]
fn a_history_with_nothing_to_judge_is_no_plain_pass() {
    for empty in ["", "[]", &edn(":nemesis info start nil")] {
        for workload in ["lin-kv", "set", "counter", "list-append", "unique-ids"] {
            assert_result(empty, &format!("-w {workload}"), UNKNOWN, "it has no operations");
        }
    }

    assert_result(&sequential("0 write 1 -> fail; 0 read nil -> info"), "", UNKNOWN, "nothing to judge");
    let adds = sequential("0 add 1 -> ok");
    assert_result(&adds, "-w set", UNKNOWN, "no read");
    assert_result(&adds, "-w counter", PASS, "proves nothing");
    assert_result(&adds, "", BAD_HISTORY, "add `-w g-set` or `-w g-counter`");
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_error_names_the_line_and_the_workload_that_fits() {
    let good = sequential("0 write 1 -> ok");
    let json = r#"{"client": 0, "op": "write", "value": 1, "start": 0, "end": 1}"#;
    let log = "INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\n";
    for (history, words) in [
        (format!("{good}{{:process 0, :type :inv\n{good}"), "line 3: this entry is damaged"),
        (format!("{good}garbage\n{good}"), "line 3: this entry is damaged"),
        (format!("[{good}"), "line 2: the file ends before the `]`"),
        (
            format!("{good}{}", edn("1 ok read 1")),
            "line 3: this entry completes an operation that its process has not invoked",
        ),
        (edn("0 invoke write 1; 0 ok read 1"), "line 2: this entry completes `read`"),
        (edn("0 invoke write 1; 0 done write 1"), "line 2: the type `done` is unknown"),
        (
            format!("{good}{}", edn("0 invoke cas 1")),
            "line 3: this operation does not fit lin-kv: the value of `cas` must be [from, to]",
        ),
        (edn(&format!("0 invoke write {}", "[".repeat(100_000))), "deeper than 100 levels"),
        (
            json.replace(" 1,", &format!("{}{},", "[".repeat(100_000), "]".repeat(100_000))),
            "deeper than 100 levels",
        ),
        (format!("{json}\n{}\n{json}", &json[..30]), "line 2: this entry is damaged"),
        (
            format!("[{json},{}]", json.replace("\"start\": 0", "\"start\": 2")),
            "entry 2 of line 1: this operation ends before",
        ),
        (format!("{log}{}", log.replace(" 2]", "")), "line 2: this line is damaged"),
        (format!("{log}INFO  jep\n1\t:ok\t:read\t1\n"), "It may be in line 2"),
        ("process,type\n0,invoke\n".to_owned(), "this is not a history"),
        (sequential("0 txn [[:append 1 2]] -> ok"), "The history fits `-w txn-list-append`"),
        (sequential("0 write [[:w 1 2]] -> ok"), "The history fits `-w txn-rw-register`"),
        (sequential("0 transfer {:amount 1} -> ok"), "No other workload fits"),
    ] {
        assert_result(&history, "-w lin-kv", BAD_HISTORY, words);
    }
}

#[test]
fn without_a_workload_an_error_is_that_of_the_closest_one() {
    let history = sequential("0 txn [[:apend 1 1]] -> ok; 0 txn [[:append 1 2]] -> ok");
    assert_result(&history, "", BAD_HISTORY, "line 1: this operation does not fit txn-list-append");
}

#[test]
fn assumptions_about_a_file_are_warnings() {
    let keyless = r#"{"client": 0, "op": "Write", "key": "x", "value": 1} {"client": 0, "op": "read"}"#;
    assert_result(keyless, "", PASS, "entry 2 of line 1 has no `key`");
    assert_result(keyless, "", PASS, "each is taken to begin after the previous one");
    let abandoned = edn("0 invoke write 1; 0 invoke read nil; 0 ok read 1");
    assert_result(&format!("a title\n{abandoned}"), "", PASS, "line 1 was skipped");
    assert_result(&abandoned, "", PASS, "line 1 has no completion");
}

#[test]
fn json_and_page_have_the_evidence_and_keep_markup_as_text() {
    let workspace =
        Workspace::with("h", sequential(r#"0 write "<b>" -> ok; 0 write 2 -> ok; 7 read nil -> ok "<b>""#));
    let output = workspace.run(["judge", "h", "--json", "--html", "h.html"]);
    let json = output.json();
    let page = workspace.read("h.html");
    assert_eq!((output.code, json["verdict"].as_str()), (FAIL, Some("fail")));
    assert_eq!(json["evidence"][0]["operations"][2]["client"], "c7");
    assert_eq!(json["lines"][2], serde_json::json!({ "operation": 2, "invoked": 5, "completed": 6 }));
    assert!(page.contains("fits nowhere") && page.contains("&lt;b&gt;") && !page.contains("&quot;<b>"));
    assert_eq!(workspace.run(["judge", "h", "--html", "h"]).code, 64);
}

#[test]
fn a_trace_gets_the_verdict_and_the_problems_of_its_run() {
    for (command, code) in [
        ("test -w lin-kv --time-limit 3 --rate 20 --nemesis partition", PASS),
        ("test -w txn-list-append --time-limit 2", PASS),
        ("test -w pn-counter --time-limit 2 --latency 300", PASS),
        (
            "test -w broadcast --time-limit 2 --rate 20 --loss 0.7 --set protocol.gossip.anti_entropy=null",
            FAIL,
        ),
    ] {
        let workspace = Workspace::new();
        let run = workspace.run(command.split(' ').chain(["--json", "--trace", "t.jsonl"]));
        let judged = workspace.run(["judge", "t.jsonl", "--json"]);
        assert_eq!((run.code, judged.code), (code, code), "{command}: {judged:?}");
        let cited = |output: &CommandOutput| output.json()["evidence"][0]["operations"].clone();
        assert_eq!(cited(&run), cited(&judged), "{command}");
    }
}

/// Two clients write at once, so that the search has choices, and must forget the old ones.
/// Some writes have no response.
#[test]
#[ignore = "slow without the optimiser"]
fn a_violation_at_the_end_of_a_long_history_is_found() {
    let mut history = String::new();
    for round in 0..7_000 {
        let first = 2 * round;
        let second = 2 * round + 1;
        let outcome = if round % 50 == 0 { "info" } else { "ok" };
        history += &edn(&format!(
            "0 invoke write {first}; 1 invoke write {second}; 0 ok write {first}; 1 {outcome} write {second};
             2 invoke read nil; 2 ok read {second}"
        ));
    }

    assert_result(&history, "-w lin-kv", PASS, "");
    assert_result(&(history + &sequential("2 read nil -> ok 2")), "-w lin-kv", FAIL, "line 42002 ✗");
}

//! The export of packets for Wireshark. The tests of `rumormill-hosts` cover whole runs.

use serde_json::json;
use support::{Workspace, assert_says, skip_without};

/// Returns the trace of an exchange between two programs, in which the second half of the request arrives
/// before the first.
fn to_trace() -> String {
    const CLIENT: &str = "10.0.0.2:40000";
    const SERVER: &str = "10.0.0.1:80";
    let header = json!({
        "trace": 2, "version": "1", "scenario": "s", "seed": 0, "nodes": 2, "protocol": "p", "names": ["web", "app"]
    });

    let mut trace = format!("{header}\n");
    for (sent, at, from, kind, seq, ack, text) in [
        (1, 2, CLIENT, "tcp_open", 100, 0, ""),
        (2, 3, SERVER, "tcp_accept", 500, 101, ""),
        (3, 4, CLIENT, "tcp", 102, 501, "Host: web\r\n\r\n"),
        (3, 5, CLIENT, "tcp", 101, 501, "GET /orders HTTP/1.1\r\n"),
        (5, 6, SERVER, "tcp", 501, 103, "HTTP/1.1 204 No Content\r\n\r\n"),
    ] {
        let (src, dst, to) = if from == CLIENT { ("n1", "n0", SERVER) } else { ("n0", "n1", CLIENT) };
        let packet_header = format!("{from} > {to} seq {seq} ack {ack}");
        let body = json!({ "type": format!("{kind}:80"), "text": text, "packet_header": packet_header });
        let line = json!({
            "at_ns": at * 1_000_000, "kind": "deliver", "src": src, "dst": dst, "sent_ns": sent * 1_000_000, "body": body
        });
        trace += &format!("{line}\n");
    }
    trace
}

#[test]
fn wireshark_reads_the_packets_of_a_trace_in_their_order_and_with_their_names() {
    if skip_without(&["tshark"]) {
        return;
    }

    let output = Workspace::with("run.jsonl", to_trace()).shell(
        "$RUMORMILL view run.jsonl --format pcapng --out run.pcapng && tshark -r run.pcapng -N n -T fields \
         -e frame.time_epoch -e ip.src_host -e _ws.col.Info -e frame.comment",
    );
    assert_says(
        &output,
        0,
        &["0.003000000 app GET /orders", "204 No Content", "web -> app, arrives at 0.006000s"],
    );
}

#[test]
fn the_trace_of_a_test_of_hosts_is_shown_with_their_names() {
    let trace = to_trace().replace(r#""protocol":"p""#, r#""protocol":"hosts""#);
    let workspace = Workspace::with("run.jsonl", trace);
    assert_says(&workspace.run(["replay", "run.jsonl"]), 0, &["app -> web"]);

    assert_says(&workspace.run(["view", "run.jsonl"]), 0, &["run.html"]);
    assert!(workspace.read("run.html").contains(r#""names":["web","app"]"#));
}

#[test]
fn a_run_without_packets_has_no_capture() {
    let workspace = Workspace::with("run.jsonl", to_trace());
    let output = workspace.run("view run.jsonl --format pcapng --from 1s --out run.pcapng".split(' '));
    assert_says(&output, 64, &["no packet to export"]);
    assert!(!workspace.path("run.pcapng").exists());
}

#[test]
fn a_saved_failure_of_hosts_leads_to_its_test_and_its_trace() {
    let workspace = Workspace::new();
    let saved = r#"{"name": "x", "nodes": 1, "protocol": {"hosts": {}}, "workload": {"host-steps": {}}}"#;
    workspace.write("saved.json", saved);
    let error = workspace.run(["view", "saved.json"]).stderr;
    assert!(error.contains("cargo test` repeats it") && !error.contains("cargo run"), "{error}");
}

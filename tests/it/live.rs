//! The server of `view --live`: what it runs, and what it refuses. `tests/browser/live.rs` tests its page.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use serde_json::{Value as Json, json};
use support::{TRACING, choose_cases, choose_size, fixed_command, root, skip_without};

struct Server {
    process: Child,
    host: String,
    token: String,
}

fn rumormill(arguments: &str) -> Command {
    let mut command = fixed_command(support::program());
    command.current_dir(root()).args(arguments.split_whitespace());
    command
}

impl Server {
    fn start(arguments: &str) -> Server {
        let mut process =
            rumormill(&format!("view --live {arguments}")).stdout(Stdio::piped()).spawn().unwrap();
        let url = BufReader::new(process.stdout.take().unwrap()).lines().nth(1).unwrap().unwrap();
        let parts: Vec<&str> = url.split('/').collect();
        Server { process, host: parts[2].to_owned(), token: parts[3].to_owned() }
    }

    /// Sends a request, with the right values in place of HOST and TOKEN.
    fn send(&self, head: &str, body: &str) -> TcpStream {
        let head = head.replace("HOST", &self.host).replace("TOKEN", &self.token).replace('\n', "\r\n");
        let mut stream = TcpStream::connect(&self.host).unwrap();
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).unwrap();
        stream
    }

    fn post(&self, path: &str, body: &Json) -> TcpStream {
        let body = body.to_string();
        let length = body.len();
        self.send(
            &format!("POST /TOKEN/{path} HTTP/1.1\nHost: HOST\nX-Token: TOKEN\nContent-Length: {length}"),
            &body,
        )
    }

    fn call(&self, path: &str, body: &Json) -> Json {
        let (status, text) = response(self.post(path, body));
        assert_eq!(status, 200, "{text}");
        serde_json::from_str(&text).unwrap()
    }

    fn digest(&self, changes: &Json) -> Json {
        let run: Json = serde_json::from_str(self.call("run", changes)["run"].as_str().unwrap()).unwrap();
        run["report"]["digest"].clone()
    }

    /// Saves the scenario, runs the command that comes with it, and returns the digest.
    fn saved_digest(&self, changes: &Json) -> Json {
        let saved = self.call("save", changes);
        let folder = tempfile::tempdir().unwrap();
        let [name, text, command] = ["name", "text", "command"].map(|key| saved[key].as_str().unwrap());
        std::fs::write(folder.path().join(name), text).unwrap();

        // The command names a program by its path from the root.
        #[cfg(unix)]
        std::os::unix::fs::symlink(root().join("examples"), folder.path().join("examples")).unwrap();
        let arguments = command.split_once(" run ").unwrap().1;
        let output = rumormill(&format!("run --json {arguments}")).current_dir(&folder).output().unwrap();
        serde_json::from_slice::<Json>(&output.stdout).unwrap()["digest"].as_str().unwrap().into()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

fn response(mut stream: TcpStream) -> (u16, String) {
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    let (head, body) = text.split_once("\r\n\r\n").unwrap();
    assert!(!head.contains("Access-Control") && head.contains("X-Frame-Options: DENY"), "{head}");
    (head[9..12].parse().unwrap(), body.to_owned())
}

#[test]
#[ignore = "slow without the optimiser"]
fn files_and_updates_have_the_same_documented_data() {
    let folder = tempfile::tempdir().unwrap();
    let manual = std::fs::read_to_string(root().join("crates/cli/src/picture/page-data.md")).unwrap();
    rumormill("new regions --regions 2").current_dir(&folder).output().unwrap();
    let regions =
        folder.path().join("regions.json").display().to_string() + " --set workload.broadcast.rate=0.5";

    for scenario in ["quickstart", "two-losses", "counter-survives", &regions] {
        rumormill(&format!("view {scenario} --set expect={{}} -o page.html"))
            .current_dir(&folder)
            .output()
            .unwrap();

        let page = std::fs::read_to_string(folder.path().join("page.html")).unwrap();
        assert!(!page.contains("connect-src") && !page.contains("fetch("));
        let update = Server::start(scenario).call("run", &json!({}));
        for part in ["run", "columns", "bodies"] {
            assert!(
                page.contains(&format!("id=\"{part}\">{}<", update[part].as_str().unwrap())),
                "{scenario}: {part}"
            );
        }

        let run: Json = serde_json::from_str(update["run"].as_str().unwrap()).unwrap();
        let columns = run["columns"].as_array().unwrap().iter();
        let columns = columns.flat_map(|column| [0, 1].map(|part| column[part].as_str().unwrap()));
        for name in columns.chain(run.as_object().unwrap().keys().map(String::as_str)) {
            assert!(
                manual.contains(&format!("`{name}`")),
                "crates/cli/src/picture/page-data.md lacks {name}"
            );
        }
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_scenario_repeats_the_digest() {
    let server = Server::start("quickstart");
    let changes = json!({
        "settings": { "seed": "3", "nodes": "12", "protocol.gossip.anti_entropy": "250ms", "network.loss": "0.2" },
        "faults": [{ "at": "1s", "for": "3s", "fault": { "partition": "halves" } }],
    });
    assert_ne!(server.digest(&changes), server.digest(&json!({})));
    assert_eq!(server.digest(&changes), server.saved_digest(&changes));
}

#[test]
fn requests_need_the_host_the_token_and_a_plain_form() {
    let server = Server::start("two-losses");
    assert!(server.host.starts_with("127.0.0.1:"));
    assert_ne!(server.token, Server::start("two-losses").token);
    let _idle = TcpStream::connect(&server.host).unwrap();
    let post = "POST /TOKEN/run HTTP/1.1\nHost: HOST";
    let wrong = "0".repeat(32);

    for (expected, head) in [
        (403, "GET / HTTP/1.1\nHost: HOST"),
        (403, "GET // HTTP/1.1\nHost: HOST"),
        (403, &format!("GET /{wrong}/ HTTP/1.1\nHost: HOST")),
        (403, "GET /TOKEN0/ HTTP/1.1\nHost: HOST"),
        (403, "GET /TOKEN/ HTTP/1.1"),
        (403, "GET /TOKEN/ HTTP/1.1\nHost: other.invalid"),
        (403, "GET /TOKEN/ HTTP/1.1\nHost: HOST\nHost: other.invalid"),
        (403, "GET /TOKEN/ HTTP/1.1\nHost: localhost.other.invalid"),
        (403, "GET /TOKEN/ HTTP/1.1\nHost: 127.0.0.1.other.invalid:80"),
        (403, "GET /TOKEN/ HTTP/1.1\nHost: localhost:80@other.invalid"),
        (403, "GET / HTTP/1.1\nHost: localhost"),
        (403, "OPTIONS /TOKEN/run HTTP/1.1\nHost: HOST"),
        (403, post),
        (403, &format!("{post}\nX-Token: {wrong}")),
        (404, "GET /TOKEN/Cargo.toml HTTP/1.1\nHost: HOST"),
        (404, "GET /TOKEN/run HTTP/1.1\nHost: HOST"),
        (413, &format!("{post}\nX-Token: TOKEN\nContent-Length: 1048577")),
        (400, &format!("{post}\nX-Token: TOKEN\nContent-Length: 2\nContent-Length: 2")),
        (400, &format!("{post}\nX-Token: TOKEN\nContent-Length: 2\nTransfer-Encoding: chunked")),
        (400, &format!("GET /TOKEN/ HTTP/1.1\nHost: HOST\nCookie: {}", "x".repeat(40_000))),
        (400, "hello"),
        (200, "GET /TOKEN/ HTTP/1.1\nHost: HOST"),
        (200, "GET /TOKEN/ HTTP/1.1\nHost: localhost"),
        (200, "GET /TOKEN/ HTTP/1.1\nHost: localhost:8080"),
        (200, "GET /TOKEN/ HTTP/1.1\nHost: 127.0.0.1:8080"),
        (200, "GET /TOKEN/ HTTP/1.1\nHost: [::1]:8080"),
    ] {
        let (status, body) = response(server.send(head, "{}"));
        assert_eq!(status, expected, "{head}");
        assert!(!body.contains(&server.token));
    }
}

#[test]
fn a_cookie_need_not_be_utf8() {
    let server = Server::start("two-losses");
    let head = format!("GET /{}/ HTTP/1.1\r\nHost: {}\r\nCookie: name=", server.token, server.host);
    let mut stream = TcpStream::connect(&server.host).unwrap();
    stream.write_all(&[head.as_bytes(), b"caf\xe9\r\n\r\n"].concat()).unwrap();
    assert_eq!(response(stream).0, 200);
}

#[test]
#[ignore = "slow without the optimiser"]
fn values_are_old_at_the_same_age_in_all_runs() {
    let server = Server::start("quickstart --set workload.broadcast.rate=1");
    let [fast, slow] = ["3", "1"].map(|fanout| {
        let update = server.call("run", &json!({ "settings": { "protocol.gossip.fanout": fanout } }));
        serde_json::from_str::<Json>(update["run"].as_str().unwrap()).unwrap()["grace"].as_u64().unwrap()
    });
    assert_eq!(fast, slow);
}

#[test]
fn only_sliders_and_faults_can_change() {
    let server =
        Server::start(&format!("quickstart --set workload.broadcast.rate={}", choose_size(1, 10, 10)));
    let crash = |at: &str| json!({ "at": at, "fault": { "crash": ["n1"] } });
    for (changes, expected) in choose_cases(
        2,
        [
            (json!({ "bin": "node.py" }), "unknown field `bin`"),
            (json!({ "settings": { "edges": "links.csv" } }), "edges has no slider"),
            (json!({ "settings": { "nodes": "1000000" } }), "nodes must be one of 1, 2, "),
            (json!({ "settings": { "nodes": "5" } }), "faults.0.fault.partition.0: there is no n11"),
            (
                json!({ "faults": [crash("25s")] }),
                "faults.0.at: 25.000s is not before the workload's time limit",
            ),
            (json!({ "faults": vec![crash("1s"); 102] }), "a page can add at most 100 faults"),
            (json!({ "deviations": [{}] }), "a page cannot add deviations"),
        ],
    ) {
        for path in ["run", "save"] {
            let (status, text) = response(server.post(path, &changes));
            assert!(status == 400 && text.starts_with(expected), "{status} {text}");
        }
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_long_run_ends_with_a_newer_change_or_a_timeout() {
    let server =
        Server::start("quickstart --set nodes=1 --set faults=[] --set workload.broadcast.time_limit=60s");
    let digest = server.digest(&json!({}));
    let long = json!({ "settings": { "nodes": "500", "protocol.gossip.fanout": "12", "workload.broadcast.rate": "100" } });
    let mut responses = [server.post("run", &long), server.post("run", &long)].map(response);
    responses.sort();
    assert_eq!(responses[0], (409, "a newer change has replaced this one".to_owned()));
    assert!(responses[1].1.starts_with("this run takes over "), "{}", responses[1].0);
    assert_eq!(server.digest(&json!({})), digest);
}

#[cfg(unix)]
#[test]
#[ignore = "slow without the optimiser"]
fn a_program_runs_live_and_survives_a_cancelled_run() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let server = Server::start(
        "quickstart --set nodes=2 --set faults=[] --set workload.broadcast.time_limit=3s --set settle=1s --bin examples/broadcast.py --virtual",
    );

    let changes = json!({ "settings": { "seed": "2" } });
    let long = server.post("run", &json!({ "settings": { "nodes": "4", "workload.broadcast.rate": "100" } }));
    std::thread::sleep(std::time::Duration::from_millis(300));
    assert_eq!(server.digest(&changes), server.saved_digest(&changes));
    assert!(matches!(response(long).0, 200 | 409));
}

#[test]
fn a_port_in_use_is_an_error() {
    let server = Server::start("two-losses");
    let port = server.host.split_once(':').unwrap().1;
    let output = rumormill(&format!("view two-losses --live --port {port}")).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("choose another --port"), "{output:?}");
}

//! A served async node starts with the data that a release has stored.
//! `add.sh` sets `RELEASE` to the folder in which this test stores the data of a new release.
#![allow(clippy::unwrap_used, reason = "a test may stop at what it did not expect")]

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::Path;

use rumormill_node::data_folder::DataFolder;
use rumormill_node::stdio::{Stdio, serve_with_data};
use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_tokio::prelude::*;
use serde_json::{Value as Json, json};

#[path = "../../../../tests/released/restore.rs"]
mod restore;

use restore::{read_engine, restore_folder};

/// The data folder, within the folder of a release.
const DATA: &str = "files/served-async";

/// The first engine whose release has async nodes.
const FIRST_ENGINE: u32 = 10;

/// A node that stores each value, and responds with all that it has. Its durable state must keep its type.
struct Journal(Host<Journal>);

impl AsyncNode for Journal {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = Vec<Value>;

    async fn start(host: Host<Self>) -> Self {
        Journal(host)
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        self.0.disk(|values| values.push(echo));
        self.0.sync().await;
        Ok(Response::EchoOk { echo: self.0.disk(|values| Value::from_serialize(values).unwrap()) })
    }
}

/// Serves the node for one request, and returns its values.
fn append(folder: &Path, value: &str) -> Json {
    let folder = DataFolder::open(folder, "journal").unwrap();
    let (input, mut requests) = io::pipe().unwrap();
    let (responses, mut output) = io::pipe().unwrap();
    let node = std::thread::spawn(move || {
        let host = Stdio::new::<Async<Journal>>((), 0);
        serve_with_data(host, folder, Box::new(input), &mut output, &mut io::stderr()).unwrap();
    });

    for body in [
        json!({ "type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0"] }),
        json!({ "type": "echo", "msg_id": 2, "echo": value }),
    ] {
        writeln!(requests, "{}", json!({ "src": "c1", "dest": "n0", "body": body })).unwrap();
    }
    let response = BufReader::new(responses).lines().nth(1).unwrap().unwrap();

    drop(requests);
    node.join().unwrap();
    serde_json::from_str::<Json>(&response).unwrap()["body"]["echo"].take()
}

#[test]
fn a_served_node_starts_with_the_data_that_a_release_has_stored() {
    if let Some(release) = std::env::var_os("RELEASE") {
        assert_eq!(append(&Path::new(&release).join(DATA), "old"), json!(["old"]));
        return;
    }

    let mut count = 0;
    for release in Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released").read_dir().unwrap() {
        let release = release.unwrap().path();
        if !release.is_dir() || read_engine(&release) < FIRST_ENGINE {
            continue;
        }

        let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released-data");
        _ = std::fs::remove_dir_all(&copy);
        restore_folder(&release, DATA, &copy);

        assert_eq!(append(&copy, "new"), json!(["old", "new"]), "{release:?}");
        count += 1;
    }
    assert!(count > 0);
}

//! A real node that is killed right after a sync has its data.
//! The test starts its own program again as that node.

mod emulator;

use std::io::{self, BufRead as _, BufReader, Read as _};
use std::process;

use rumormill_node::Members;
use rumormill_node::data_folder::DataFolder;
use rumormill_node::driver::{Action, Driver};
use rumormill_node::stdio::{Stdio, serve_with_data};
use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_tokio::prelude::*;

const INPUT: &str = r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}
{"src":"c0","dest":"n0","body":{"type":"echo","msg_id":2,"echo":0}}
"#;

/// A node that writes in the handler which its setting names.
struct Writer(Host<Writer>);

impl AsyncNode for Writer {
    type Workload = Echo;
    type Config = String;
    type Message = ();
    type Durable = u64;

    async fn start(host: Host<Self>) -> Self {
        write_in("start", &host).await;
        Writer(host)
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        write_in("request", &self.0).await;
        self.0.send(self.0.me(), ());
        Ok(Response::EchoOk { echo })
    }

    async fn on_message(&self, _: NodeId, (): ()) -> Option<()> {
        write_in("message", &self.0).await;
        None
    }
}

/// Syncs a write, announces that without the host, and blocks the host until the process is killed.
async fn write_in(handler: &str, host: &Host<Writer>) {
    if host.config() == handler {
        host.disk(|disk| *disk = 7);
        host.sync().await;
        eprintln!("synced");
        loop {
            std::thread::park();
        }
    }
}

fn load(folder: &mut DataFolder) -> u64 {
    folder.load("n0", &["n0".to_owned()]).expect("the state is valid")
}

fn serve(handler: String, folder: DataFolder) {
    let host = Stdio::new::<Async<Writer>>(handler, 1);
    let input = Box::new(INPUT.as_bytes().chain(io::stdin()));
    serve_with_data(host, folder, input, &mut io::sink(), &mut io::sink()).expect("the disk works");
}

fn drive(handler: String, mut folder: DataFolder) {
    let mut driver =
        Driver::<Async<Writer>>::start(handler, load(&mut folder), NodeId(0), Members::all(1), 1, Time::ZERO);
    driver.request(0, Request::Echo { echo: 0.into() }, Time::ZERO);
    while let Some(due) = driver.next_timer() {
        driver.fire_timers(due);
        while let Some(action) = driver.next_action() {
            if let Action::Store(state) = action {
                folder.store(&state).expect("the disk works");
            }
        }
    }
}

#[test]
fn a_synced_write_survives_a_kill() {
    if let Ok(case) = std::env::var("KILLED_NODE") {
        let (host, handler) = case.split_once(' ').unwrap();
        let run = if host == "serve" { serve } else { drive };
        return run(handler.to_owned(), DataFolder::open(".", "writer").unwrap());
    }

    for case in
        ["serve start", "serve request", "serve message", "drive start", "drive request", "drive message"]
    {
        let folder = tempfile::tempdir().unwrap();
        let mut command = emulator::new_own_command();
        command.arg("--nocapture").env("KILLED_NODE", case).current_dir(&folder);
        command.stdin(process::Stdio::piped()).stdout(process::Stdio::null()).stderr(process::Stdio::piped());

        let mut node = command.spawn().unwrap();
        let line = BufReader::new(node.stderr.take().unwrap()).lines().next();
        node.kill().unwrap();
        node.wait().unwrap();

        assert_eq!(line.unwrap().unwrap(), "synced", "{case}");
        assert_eq!(load(&mut DataFolder::open(&folder, "writer").unwrap()), 7, "{case}");
    }
}

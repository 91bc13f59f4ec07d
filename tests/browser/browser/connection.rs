//! Commands and events in JSON, on the stdin and stdout of a process. Each message ends with a zero byte.
//! The protocols of both browsers have the same keys for ids, methods, results and errors.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{ChildStdout, Command, Stdio};

use serde_json::{Value as Json, json};

use crate::Process;

pub(super) struct Connection {
    process: Process,
    stdout: BufReader<ChildStdout>,
    last_id: u64,
    /// Chromium's id for the page that gets the commands.
    pub(super) session: Option<String>,
    /// The events that have arrived before the last result.
    pub(super) events: Vec<Json>,
}

impl Connection {
    pub(super) fn open(command: &mut Command) -> Connection {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        Connection { process: Process(child), stdout, last_id: 0, session: None, events: Vec::new() }
    }

    /// Sends a command, and waits for its result.
    pub(super) fn call(&mut self, method: &str, parameters: Json) -> Json {
        self.last_id += 1;
        let mut command = json!({ "id": self.last_id, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            command["sessionId"] = session.as_str().into();
        }
        let stdin = self.process.0.stdin.as_mut().expect("the connection is open");
        stdin.write_all(format!("{command}\0").as_bytes()).unwrap();

        loop {
            let mut bytes = Vec::new();
            self.stdout.read_until(0, &mut bytes).unwrap();
            assert_eq!(bytes.pop(), Some(0), "{method}: the browser has ended");

            let mut message: Json = serde_json::from_slice(&bytes).unwrap();
            if message["id"] == self.last_id {
                assert!(message["error"].is_null(), "{method}: {message}");
                return message["result"].take();
            }
            self.events.push(message);
        }
    }

    /// Closes the stdin of the process, and waits until it has closed its stdout.
    pub(super) fn close(&mut self) {
        self.process.0.stdin = None;
        _ = std::io::copy(&mut self.stdout, &mut std::io::sink());
    }
}

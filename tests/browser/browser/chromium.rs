//! Chromium, controlled through a pipe with the DevTools protocol
//! (https://chromedevtools.github.io/devtools-protocol). It needs no driver and no port.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use super::{Connection, Driver, Event, Modifier, Point, find_program};

/// The names of the browser on different systems.
const NAMES: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome"];

const OPTIONS: [&str; 9] = [
    "--headless=new",
    "--remote-debugging-pipe",
    "--disable-gpu",
    "--no-first-run",
    "--hide-scrollbars",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-quic",
];

pub(super) struct Chromium {
    connection: Connection,
    downloads: PathBuf,
    _profile: TempDir,
}

impl Chromium {
    pub(super) fn start(downloads: &Path) -> Chromium {
        let name = find_program(&NAMES).expect("Chromium was not found: apt-get install chromium");
        let profile = tempfile::tempdir().unwrap();

        // Chromium reads commands from file descriptor 3, and responds on 4.
        let mut shell = Command::new("sh");
        shell.args(["-c", "exec \"$0\" \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1", name]).args(OPTIONS);
        shell.arg(format!("--user-data-dir={}", profile.path().display()));
        #[cfg(unix)]
        if rustix::process::geteuid().is_root() {
            // Chromium refuses to start as root with its sandbox.
            shell.arg("--no-sandbox");
        }

        Chromium { connection: Connection::open(&mut shell), downloads: downloads.into(), _profile: profile }
    }
}

impl Driver for Chromium {
    fn as_devtools(&mut self) -> Option<&mut Connection> {
        Some(&mut self.connection)
    }

    fn new_page(&mut self) {
        let connection = &mut self.connection;
        connection.session = None;
        let page = connection.call("Target.createTarget", json!({ "url": "about:blank" }));
        let target = json!({ "targetId": page["targetId"], "flatten": true });
        let session = connection.call("Target.attachToTarget", target);
        connection.session = session["sessionId"].as_str().map(str::to_owned);

        for domain in ["Page", "Runtime", "Network", "Log"] {
            connection.call(&format!("{domain}.enable"), json!({}));
        }
        let downloads = json!({ "behavior": "allow", "downloadPath": self.downloads });
        connection.call("Page.setDownloadBehavior", downloads);
    }

    fn resize(&mut self, width: u32, height: u32) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.connection.call("Emulation.setDeviceMetricsOverride", size);
    }

    fn navigate(&mut self, url: &str) {
        self.connection.call("Page.navigate", json!({ "url": url }));
    }

    fn eval(&mut self, expression: &str) -> Json {
        let request = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.connection.call("Runtime.evaluate", request);
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {}", answer["exceptionDetails"]);
        answer["result"]["value"].clone()
    }

    fn take_events(&mut self) -> Vec<Event> {
        self.connection.events.drain(..).filter_map(|message| to_event(&message)).collect()
    }

    fn drag(&mut self, start: Point, path: &[Point], modifier: Modifier) {
        let modifiers = if modifier == Modifier::Shift { 8 } else { 0 };
        let mut mouse = |kind: &str, (x, y): Point, buttons: u8| {
            let button = if kind == "mouseMoved" && buttons == 0 { "none" } else { "left" };
            let event = json!({
                "type": kind, "x": x, "y": y,
                "button": button, "buttons": buttons, "clickCount": 1, "modifiers": modifiers,
            });
            self.connection.call("Input.dispatchMouseEvent", event);
        };

        mouse("mouseMoved", start, 0);
        mouse("mousePressed", start, 1);
        for point in path {
            mouse("mouseMoved", *point, 1);
        }
        mouse("mouseReleased", *path.last().unwrap_or(&start), 0);
    }

    fn press(&mut self, key: &str) {
        let (code, text) = match key {
            "Tab" => (9, ""),
            "Enter" => (13, "\r"),
            "ArrowRight" => (39, ""),
            _ => (key.to_ascii_uppercase().as_bytes()[0], key),
        };
        for kind in ["keyDown", "keyUp"] {
            let event = json!({ "type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code });
            self.connection.call("Input.dispatchKeyEvent", event);
        }
    }
}

fn to_event(message: &Json) -> Option<Event> {
    let details = &message["params"];
    match message["method"].as_str()? {
        "Runtime.exceptionThrown" | "Runtime.consoleAPICalled" | "Log.entryAdded" => {
            Some(Event::Error(details.to_string()))
        }
        "Network.requestWillBeSent" => Some(Event::Request(details["request"]["url"].as_str()?.to_owned())),
        _ => None,
    }
}

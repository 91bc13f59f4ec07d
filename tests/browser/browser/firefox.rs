//! Firefox, controlled with WebDriver BiDi (https://www.w3.org/TR/webdriver-bidi).
//! Firefox offers that only on a WebSocket, so Node.js relays the messages.

use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use super::{Connection, Driver, Event, Modifier, Point, find_program};
use crate::Process;

const EVENTS: [&str; 4] =
    ["log.entryAdded", "network.beforeRequestSent", "network.responseStarted", "network.fetchError"];

/// The file in the profile that gets the stderr of Firefox.
const LOG: &str = "stderr.log";

pub(super) struct Firefox {
    connection: Connection,
    /// The id of the page that gets the commands.
    context: Json,
    process: Process,
    _profile: TempDir,
}

impl Firefox {
    pub(super) fn start(downloads: &Path) -> Firefox {
        let name = find_program(&["firefox", "firefox-esr"]);
        let name = name.expect("Firefox was not found: apt-get install firefox-esr");
        let node =
            find_program(&["node"]).expect("Node.js was not found: install it from https://nodejs.org");

        let profile = tempfile::tempdir().unwrap();
        write_preferences(profile.path(), downloads);

        let mut firefox = Command::new(name);
        firefox.args(["--headless", "--remote-debugging-port", "0", "--profile"]).arg(profile.path());
        let log = File::create(profile.path().join(LOG)).unwrap();
        let mut process = Process(firefox.stdout(Stdio::null()).stderr(log).spawn().unwrap());
        let url = wait_for_url(&mut process, profile.path());

        let relay = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/browser/relay.mjs");
        let mut connection = Connection::open(Command::new(node).args([relay, &url]));
        connection.call("session.new", json!({ "capabilities": {} }));
        connection.call("session.subscribe", json!({ "events": EVENTS }));
        Firefox { connection, context: Json::Null, process, _profile: profile }
    }

    /// Sends a command to the page.
    fn call(&mut self, method: &str, mut parameters: Json) -> Json {
        parameters["context"] = self.context.clone();
        self.connection.call(method, parameters)
    }

    /// Performs the actions of one device, which is `key` or `pointer`.
    fn perform(&mut self, device: &str, actions: &[Json]) {
        let source = json!({ "type": device, "id": device, "actions": actions });
        self.call("input.performActions", json!({ "actions": [source] }));
    }
}

impl Drop for Firefox {
    /// Lets the relay end the browser. A kill is not enough if `firefox` is a script that starts it.
    fn drop(&mut self) {
        self.connection.close();
        for _ in 0..100 {
            if !matches!(self.process.0.try_wait(), Ok(None)) {
                return;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

impl Driver for Firefox {
    fn as_devtools(&mut self) -> Option<&mut Connection> {
        None
    }

    fn new_page(&mut self) {
        self.context =
            self.connection.call("browsingContext.create", json!({ "type": "tab" }))["context"].take();
    }

    fn resize(&mut self, width: u32, height: u32) {
        self.call("browsingContext.setViewport", json!({ "viewport": { "width": width, "height": height } }));
    }

    fn navigate(&mut self, url: &str) {
        self.call("browsingContext.navigate", json!({ "url": url, "wait": "complete" }));
    }

    fn eval(&mut self, expression: &str) -> Json {
        let target = json!({ "context": self.context });
        let request = json!({ "expression": expression, "awaitPromise": true, "target": target });
        let answer = self.connection.call("script.evaluate", request);
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {}", answer["exceptionDetails"]);
        to_plain_json(&answer["result"])
    }

    fn take_events(&mut self) -> Vec<Event> {
        self.connection.events.drain(..).filter_map(|message| to_event(&message)).collect()
    }

    fn drag(&mut self, start: Point, path: &[Point], modifier: Modifier) {
        let mut actions = vec![to_move(start), json!({ "type": "pointerDown", "button": 0 })];
        actions.extend(path.iter().copied().map(to_move));
        actions.push(json!({ "type": "pointerUp", "button": 0 }));

        if modifier == Modifier::Shift {
            self.perform("key", &[json!({ "type": "keyDown", "value": to_character("Shift") })]);
        }
        self.perform("pointer", &actions);
        self.call("input.releaseActions", json!({}));
    }

    fn press(&mut self, key: &str) {
        let actions = ["keyDown", "keyUp"].map(|kind| json!({ "type": kind, "value": to_character(key) }));
        self.perform("key", &actions);
    }
}

fn to_move((x, y): Point) -> Json {
    json!({ "type": "pointerMove", "x": x, "y": y })
}

/// Returns the character by which WebDriver names a key. Keys that type nothing have ones for private use.
fn to_character(key: &str) -> &str {
    match key {
        "Tab" => "\u{e004}",
        "Enter" => "\u{e006}",
        "Shift" => "\u{e008}",
        "ArrowRight" => "\u{e014}",
        _ => key,
    }
}

fn write_preferences(profile: &Path, downloads: &Path) {
    let preferences = [
        // 2 chooses the folder that the next line names.
        ("browser.download.folderList", json!(2)),
        ("browser.download.dir", json!(downloads)),
        // Scrollbars then take no room, as with our options for Chromium.
        ("ui.useOverlayScrollbars", json!(1)),
    ];
    let lines = preferences.map(|(name, value)| format!("user_pref(\"{name}\", {value});\n"));
    std::fs::write(profile.join("user.js"), lines.concat()).unwrap();
}

/// Waits until Firefox has written the address of its WebSocket into its profile, and returns that.
fn wait_for_url(firefox: &mut Process, profile: &Path) -> String {
    for _ in 0..600 {
        if let Ok(bytes) = std::fs::read(profile.join("WebDriverBiDiServer.json"))
            && let Ok(server) = serde_json::from_slice::<Json>(&bytes)
        {
            return format!("ws://{}:{}/session", server["ws_host"].as_str().unwrap(), server["ws_port"]);
        }
        if firefox.0.try_wait().unwrap().is_some() {
            break;
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    panic!("Firefox has not started:\n{}", std::fs::read_to_string(profile.join(LOG)).unwrap());
}

/// Removes the tags with which BiDi gives the type of each value. An object is a list of pairs there.
fn to_plain_json(tagged: &Json) -> Json {
    let value = &tagged["value"];
    match (tagged["type"].as_str(), value.as_array()) {
        (Some("array"), Some(items)) => items.iter().map(to_plain_json).collect(),
        (Some("object"), Some(pairs)) => {
            pairs.iter().map(|pair| (pair[0].as_str().unwrap(), to_plain_json(&pair[1]))).collect()
        }
        _ => value.clone(),
    }
}

fn to_event(message: &Json) -> Option<Event> {
    let details = &message["params"];
    match message["method"].as_str()? {
        "log.entryAdded" | "network.fetchError" => Some(Event::Error(details.to_string())),
        "network.responseStarted" if details["response"]["status"].as_u64()? >= 400 => {
            Some(Event::Error(details.to_string()))
        }
        "network.beforeRequestSent" => Some(Event::Request(details["request"]["url"].as_str()?.to_owned())),
        _ => None,
    }
}

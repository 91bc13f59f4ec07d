//! Chromium without a window, told what to do through a pipe, in the words of the DevTools protocol
//! (https://chromedevtools.github.io/devtools-protocol). It needs no driver and no port.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::{Value as Json, json};
use tempfile::TempDir;

/// The names by which systems have it.
const NAMES: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome"];

/// A browser with one page.
pub(crate) struct Chrome {
    process: Child,
    to: ChildStdin,
    from: BufReader<ChildStdout>,
    session: Option<String>,
    number: u64,
    /// What it said unasked.
    events: Vec<Json>,
    /// The address of the page. A live page may request addresses below it.
    url: String,
    _profile: TempDir,
}

impl Chrome {
    pub(crate) fn start() -> Chrome {
        let path = std::env::var("PATH").unwrap_or_default();
        let name = NAMES
            .into_iter()
            .find(|name| path.split(':').any(|folder| std::path::Path::new(folder).join(name).exists()));
        let name = name.expect("a browser is there: apt-get install chromium");
        let profile = tempfile::tempdir().unwrap();
        // Chromium listens on its fourth pipe and speaks on its fifth.
        let mut shell = Command::new("sh");
        shell.args(["-c", "exec \"$0\" \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1", name]);
        shell.args([
            "--headless=new",
            "--remote-debugging-pipe",
            "--disable-gpu",
            "--no-first-run",
            "--hide-scrollbars",
        ]);
        shell.args([
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--disable-quic",
        ]);
        shell.arg(format!("--user-data-dir={}", profile.path().display()));
        if rustix::process::geteuid().is_root() {
            // For root it starts in no other way.
            shell.arg("--no-sandbox");
        }
        let mut process = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (to, from) = (process.stdin.take().unwrap(), BufReader::new(process.stdout.take().unwrap()));
        let mut chrome = Chrome {
            process,
            to,
            from,
            session: None,
            number: 0,
            events: Vec::new(),
            url: "about:blank".into(),
            _profile: profile,
        };
        chrome.new_page();
        chrome
    }

    /// Leaves the page for a new one, on which scripts may run, in a light and wide window.
    pub(crate) fn new_page(&mut self) {
        self.session = None;
        let target = self.tell("Target.createTarget", json!({ "url": "about:blank" }))["targetId"].clone();
        let session = self.tell("Target.attachToTarget", json!({ "targetId": target, "flatten": true }));
        self.session = session["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Network", "Log"] {
            self.tell(&format!("{domain}.enable"), json!({}));
        }
        self.resize(1_280, 1_600);
    }

    pub(crate) fn tell(&mut self, method: &str, parameters: Json) -> Json {
        self.number += 1;
        let mut message = json!({ "id": self.number, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            message["sessionId"] = session.as_str().into();
        }
        self.to.write_all(format!("{message}\0").as_bytes()).unwrap();
        loop {
            let mut answer = Vec::new();
            self.from.read_until(0, &mut answer).unwrap();
            assert_eq!(answer.pop(), Some(0), "{method}: the browser has ended");
            let answer: Json = serde_json::from_slice(&answer).unwrap();
            if answer["id"] == self.number {
                assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
                return answer["result"].clone();
            }
            self.events.push(answer);
        }
    }

    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.tell("Emulation.setDeviceMetricsOverride", size);
    }

    pub(crate) fn colours(&mut self, scheme: &str) {
        let features = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        self.tell("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// What a JavaScript expression comes to; it may be a promise.
    pub(crate) fn ask(&mut self, expression: &str) -> Json {
        let question = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.tell("Runtime.evaluate", question);
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {}", answer["exceptionDetails"]);
        answer["result"]["value"].clone()
    }

    /// Opens a file, and waits until its script has painted; in how many milliseconds it had.
    pub(crate) fn open(&mut self, file: &str) -> u64 {
        self.open_url(&format!("file://{file}"))
    }

    /// Like [`open`](Chrome::open), for an address.
    pub(crate) fn open_url(&mut self, url: &str) -> u64 {
        self.url = url.to_owned();
        self.tell("Page.navigate", json!({ "url": url }));
        for _ in 0..400 {
            if let Some(painted) = self.ask("document.documentElement?.dataset.painted").as_str() {
                return painted.parse().unwrap();
            }
            std::thread::sleep(std::time::Duration::from_millis(25));
        }
        panic!("{url} has not painted: {:?}", self.troubles());
    }

    /// Errors, remarks on the console, and requests to anywhere but the page itself.
    pub(crate) fn troubles(&mut self) -> Vec<String> {
        let trouble = |event: Json| {
            let parameters = &event["params"];
            match event["method"].as_str()? {
                "Runtime.exceptionThrown" | "Runtime.consoleAPICalled" | "Log.entryAdded" => {
                    Some(parameters.to_string())
                }
                "Network.requestWillBeSent" => {
                    let url = parameters["request"]["url"].as_str()?;
                    let is_own = ["file:", "data:", "blob:", "about:", &self.url]
                        .iter()
                        .any(|own| url.starts_with(own));
                    (!is_own).then(|| format!("it asks for {url}"))
                }
                _ => None,
            }
        };
        std::mem::take(&mut self.events).into_iter().filter_map(trouble).collect()
    }

    /// Presses, moves and lets go of the mouse, between two places of the window; with the Shift key, if that is wanted.
    pub(crate) fn drag(&mut self, [from, to]: [(f64, f64); 2], with_shift: bool) {
        let modifiers = if with_shift { 8 } else { 0 };
        let mut mouse = |kind: &str, (x, y): (f64, f64), buttons: u8| {
            let button = if kind == "mouseMoved" && buttons == 0 { "none" } else { "left" };
            let event = json!({ "type": kind, "x": x, "y": y, "button": button, "buttons": buttons, "clickCount": 1, "modifiers": modifiers });
            self.tell("Input.dispatchMouseEvent", event);
        };
        mouse("mouseMoved", from, 0);
        mouse("mousePressed", from, 1);
        if from != to {
            mouse("mouseMoved", ((from.0 + to.0) / 2.0, to.1), 1);
            mouse("mouseMoved", to, 1);
        }
        mouse("mouseReleased", to, 0);
    }

    /// A picture of the page from its top, as PNG in base64.
    pub(crate) fn picture(&mut self, width: u32, height: u32) -> String {
        self.resize(width, height);
        std::thread::sleep(std::time::Duration::from_millis(300));
        let picture =
            self.tell("Page.captureScreenshot", json!({ "format": "png", "optimizeForSpeed": false }));
        picture["data"].as_str().unwrap().to_owned()
    }
}

impl Drop for Chrome {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

//! Headless Chromium, controlled through a pipe with the DevTools protocol
//! (https://chromedevtools.github.io/devtools-protocol). It needs no driver and no port.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::{Value as Json, json};
use tempfile::TempDir;

/// The names of the browser on different systems.
const NAMES: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome"];

/// A browser with one page.
pub(crate) struct Browser {
    process: Child,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
    session: Option<String>,
    last_id: u64,
    /// The events that the browser has sent.
    events: Vec<Json>,
    /// The address of the page. A live page may request addresses below it.
    url: String,
    _profile: TempDir,
}

impl Browser {
    pub(crate) fn start() -> Browser {
        let path = std::env::var("PATH").unwrap_or_default();
        let name = NAMES
            .into_iter()
            .find(|name| path.split(':').any(|folder| std::path::Path::new(folder).join(name).exists()));
        let name = name.expect("no browser was found: apt-get install chromium");
        let profile = tempfile::tempdir().unwrap();

        // Chromium reads commands from file descriptor 3, and responds on 4.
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
        #[cfg(unix)]
        if rustix::process::geteuid().is_root() {
            // Chromium refuses to start as root with its sandbox.
            shell.arg("--no-sandbox");
        }

        let mut process = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let stdin = process.stdin.take().unwrap();
        let stdout = BufReader::new(process.stdout.take().unwrap());
        let mut browser = Browser {
            process,
            stdin,
            stdout,
            session: None,
            last_id: 0,
            events: Vec::new(),
            url: "about:blank".into(),
            _profile: profile,
        };

        browser.new_page();
        browser
    }

    /// Switches to a new page with the default settings: scripts enabled, light colours and a wide window.
    pub(crate) fn new_page(&mut self) {
        self.session = None;
        let target = self.call("Target.createTarget", json!({ "url": "about:blank" }))["targetId"].clone();
        let session = self.call("Target.attachToTarget", json!({ "targetId": target, "flatten": true }));
        self.session = session["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Network", "Log"] {
            self.call(&format!("{domain}.enable"), json!({}));
        }
        self.resize(1_280, 1_600);
    }

    pub(crate) fn call(&mut self, method: &str, parameters: Json) -> Json {
        self.last_id += 1;
        let mut message = json!({ "id": self.last_id, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            message["sessionId"] = session.as_str().into();
        }

        self.stdin.write_all(format!("{message}\0").as_bytes()).unwrap();
        loop {
            let mut answer = Vec::new();
            self.stdout.read_until(0, &mut answer).unwrap();
            assert_eq!(answer.pop(), Some(0), "{method}: the browser has ended");
            let answer: Json = serde_json::from_slice(&answer).unwrap();
            if answer["id"] == self.last_id {
                assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
                return answer["result"].clone();
            }

            self.events.push(answer);
        }
    }

    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    pub(crate) fn colours(&mut self, scheme: &str) {
        let features = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        self.call("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// Evaluates a JavaScript expression, and awaits it if it is a promise.
    pub(crate) fn eval(&mut self, expression: &str) -> Json {
        let request = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.call("Runtime.evaluate", request);
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {}", answer["exceptionDetails"]);
        answer["result"]["value"].clone()
    }

    /// Opens a file, and waits until its script has painted. Returns the milliseconds that this took.
    pub(crate) fn open(&mut self, file: &str) -> u64 {
        self.open_url(&format!("file://{file}"))
    }

    /// Like [`open`](Browser::open), for an address.
    pub(crate) fn open_url(&mut self, url: &str) -> u64 {
        self.url = url.to_owned();
        self.call("Page.navigate", json!({ "url": url }));
        for _ in 0..400 {
            if let Some(painted) = self.eval("document.documentElement?.dataset.painted").as_str() {
                return painted.parse().unwrap();
            }
            std::thread::sleep(std::time::Duration::from_millis(25));
        }
        panic!("{url} has not painted: {:?}", self.errors());
    }

    /// Returns the exceptions, console messages and foreign requests since the last call.
    pub(crate) fn errors(&mut self) -> Vec<String> {
        let to_error = |event: Json| {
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
        std::mem::take(&mut self.events).into_iter().filter_map(to_error).collect()
    }

    /// Drags the mouse between two positions in the window.
    pub(crate) fn drag(&mut self, [from, to]: [(f64, f64); 2], with_shift: bool) {
        let modifiers = if with_shift { 8 } else { 0 };
        let mut mouse = |kind: &str, (x, y): (f64, f64), buttons: u8| {
            let button = if kind == "mouseMoved" && buttons == 0 { "none" } else { "left" };
            let event = json!({ "type": kind, "x": x, "y": y, "button": button, "buttons": buttons, "clickCount": 1, "modifiers": modifiers });
            self.call("Input.dispatchMouseEvent", event);
        };
        mouse("mouseMoved", from, 0);
        mouse("mousePressed", from, 1);

        if from != to {
            mouse("mouseMoved", ((from.0 + to.0) / 2.0, to.1), 1);
            mouse("mouseMoved", to, 1);
        }

        mouse("mouseReleased", to, 0);
    }

    /// Presses and releases a key. Unlike a script's event, it also operates the focused control.
    pub(crate) fn press(&mut self, key: &str) {
        let (code, text) = match key {
            "Tab" => (9, ""),
            "Enter" => (13, "\r"),
            "ArrowRight" => (39, ""),
            _ => (key.to_ascii_uppercase().as_bytes()[0], key),
        };
        for kind in ["keyDown", "keyUp"] {
            let event = json!({ "type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code });
            self.call("Input.dispatchKeyEvent", event);
        }
    }

    /// Loads the page again from its present address.
    pub(crate) fn reload(&mut self) {
        let address = self.eval("location.href");
        self.new_page();
        self.open_url(address.as_str().unwrap());
    }

    /// Returns a screenshot of the top of the page, as PNG in Base64.
    pub(crate) fn picture(&mut self, width: u32, height: u32) -> String {
        self.resize(width, height);
        std::thread::sleep(std::time::Duration::from_millis(300));
        let picture =
            self.call("Page.captureScreenshot", json!({ "format": "png", "optimizeForSpeed": false }));
        picture["data"].as_str().unwrap().to_owned()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

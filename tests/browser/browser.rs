//! A headless browser with one page. The tests use this interface, and a driver speaks the protocol of
//! Chromium or of Firefox.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value as Json, json};

mod chromium;
mod connection;
mod firefox;

use chromium::Chromium;
use connection::Connection;
use firefox::Firefox;

/// A position in the window, in CSS pixels.
pub(crate) type Point = (f64, f64);

/// The browser that runs the tests.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Chromium,
    Firefox,
}

/// The key that is held down during a drag.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Modifier {
    None,
    Shift,
}

/// Something that a page has done.
enum Event {
    /// An exception, a message in the console or a failed request. Only Chromium adds its own warnings.
    Error(String),
    /// A request for an address.
    Request(String),
}

/// The commands that each protocol spells differently. [`Browser`] has the methods that describe them.
trait Driver {
    /// Returns the connection, if it has the DevTools protocol.
    fn as_devtools(&mut self) -> Option<&mut Connection>;
    fn new_page(&mut self);
    fn resize(&mut self, width: u32, height: u32);
    fn navigate(&mut self, url: &str);
    fn eval(&mut self, expression: &str) -> Json;
    fn take_events(&mut self) -> Vec<Event>;
    /// Presses the left button at `start`, moves the mouse along `path`, and releases the button.
    fn drag(&mut self, start: Point, path: &[Point], modifier: Modifier);
    fn press(&mut self, key: &str);
}

/// A running browser, and the page that gets its commands.
pub(crate) struct Browser {
    driver: Box<dyn Driver>,
    /// The address of the page. A live page may request addresses below it.
    url: String,
}

impl Browser {
    /// Starts a browser that saves its downloads in a folder.
    pub(crate) fn start(kind: Kind, downloads: &Path) -> Browser {
        let driver: Box<dyn Driver> = match kind {
            Kind::Chromium => Box::new(Chromium::start(downloads)),
            Kind::Firefox => Box::new(Firefox::start(downloads)),
        };

        let mut browser = Browser { driver, url: "about:blank".into() };
        browser.new_page();
        browser
    }

    /// Switches to a new page with the default settings: scripts enabled, light colours and a wide window.
    pub(crate) fn new_page(&mut self) {
        self.driver.new_page();
        self.resize(1_280, 1_600);
    }

    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        self.driver.resize(width, height);
    }

    /// Evaluates a JavaScript expression, and awaits it if it is a promise.
    pub(crate) fn eval(&mut self, expression: &str) -> Json {
        self.driver.eval(expression)
    }

    /// Goes to an address. The page may not have painted yet.
    pub(crate) fn navigate(&mut self, url: &str) {
        self.url = url.to_owned();
        self.driver.navigate(url);
    }

    /// Opens a file, and waits until its script has painted. Returns the milliseconds that this took.
    pub(crate) fn open(&mut self, file: &str) -> u64 {
        self.open_url(&format!("file://{file}"))
    }

    /// Like [`open`](Browser::open), for an address.
    pub(crate) fn open_url(&mut self, url: &str) -> u64 {
        self.navigate(url);
        for _ in 0..400 {
            if let Some(painted) = self.eval("document.documentElement?.dataset.painted").as_str() {
                return painted.parse().unwrap();
            }
            std::thread::sleep(Duration::from_millis(25));
        }
        panic!("{url} has not painted: {:?}", self.errors());
    }

    /// Loads the page again from its present address.
    pub(crate) fn reload(&mut self) {
        let address = self.eval("location.href");
        self.new_page();
        self.open_url(address.as_str().unwrap());
    }

    /// Returns the exceptions, console messages, failed requests and foreign requests since the last call.
    pub(crate) fn errors(&mut self) -> Vec<String> {
        let own_prefixes = ["file:", "data:", "blob:", "about:", &self.url];
        let to_error = |event| match event {
            Event::Error(error) => Some(error),
            Event::Request(url) if own_prefixes.iter().any(|prefix| url.starts_with(prefix)) => None,
            Event::Request(url) => Some(format!("it asks for {url}")),
        };
        self.driver.take_events().into_iter().filter_map(to_error).collect()
    }

    /// Drags the mouse between two positions in the window. If they are the same, that is a click.
    pub(crate) fn drag(&mut self, [from, to]: [Point; 2], modifier: Modifier) {
        let middle = ((from.0 + to.0) / 2.0, to.1);
        let path: &[Point] = if from == to { &[] } else { &[middle, to] };
        self.driver.drag(from, path, modifier);
    }

    /// Presses and releases a key. Unlike a script's event, it also operates the focused control.
    pub(crate) fn press(&mut self, key: &str) {
        self.driver.press(key);
    }

    /// Sends a command of the DevTools protocol.
    pub(crate) fn call_devtools(&mut self, method: &str, parameters: Json) -> Json {
        self.driver.as_devtools().expect("only Chromium has the DevTools protocol").call(method, parameters)
    }

    /// Returns a screenshot of the top of the page in Chromium, as PNG in Base64.
    pub(crate) fn picture(&mut self, width: u32, height: u32) -> String {
        self.resize(width, height);
        std::thread::sleep(Duration::from_millis(300));

        let options = json!({ "format": "png", "optimizeForSpeed": false });
        self.call_devtools("Page.captureScreenshot", options)["data"].as_str().unwrap().to_owned()
    }
}

/// Returns the first of these names that is a program in a folder of `PATH`.
fn find_program<'a>(names: &[&'a str]) -> Option<&'a str> {
    let path = std::env::var_os("PATH")?;
    names.iter().copied().find(|name| std::env::split_paths(&path).any(|folder| folder.join(name).exists()))
}

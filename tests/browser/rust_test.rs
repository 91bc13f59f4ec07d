//! The way from a failing test of nodes to its page: the trace that the test names, and the clicks on it.

use std::collections::BTreeSet;
use std::process::Command;

use rumormill::prelude::*;
use rumormill::workload::g_set::{GSet, Request, Response};

use crate::input::click_message;
use crate::{Browser, Workspace, assert_on_first_screen, assert_shows, click, click_node, open, text};

/// The argument that makes this program run the failing test. A second one makes the nodes offer their state.
pub(crate) const ARGUMENT: &str = "--failing-test";

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message {
    Share { set: BTreeSet<Value> },
}

/// The node of the README, which sends its set only once.
struct Replica {
    set: BTreeSet<Value>,
    offers_state: bool,
}

impl Node for Replica {
    type Workload = GSet;
    type Config = bool;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(&offers_state: &bool, (): (), _: &mut Context<'_, Self>) -> Self {
        Replica { set: BTreeSet::new(), offers_state }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.set.iter().cloned().collect() });
        };
        self.set.insert(element);
        ctx.set_timer((), Span::ZERO);
        ctx.reply(call, Response::AddOk);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { set: self.set.clone() });
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Share { set }: Message, _: &mut Context<'_, Self>) {
        self.set.extend(set);
    }

    fn inspect_state(&self) -> impl serde::Serialize {
        self.offers_state.then_some(&self.set)
    }
}

pub(crate) fn fail() {
    let offers_state = std::env::args().count() > 2;
    let test = Test::<Replica>::new("set", move |sim| {
        sim.nodes(5, offers_state).converges(|node| node.set.clone());
        sim.workload();
    });
    test.seed(1).assert_pass_within(Budget::Cases(20));
}

/// Runs the failing test in a folder of its own, and returns the command that it prints for its page.
fn run_failing_test(arguments: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let mut test = Command::new(std::env::current_exe().unwrap());
    let report =
        String::from_utf8(test.args(arguments).current_dir(&folder).output().unwrap().stderr).unwrap();
    let command = report.lines().find_map(|line| line.split_once("trace   rumormill "));
    command.unwrap_or_else(|| panic!("{report}")).1.to_owned()
}

/// Opens the page, and returns the sender and the receiver of the lost message.
fn open_page(workspace: &Workspace, browser: &mut Browser, command: &str) -> [u32; 2] {
    workspace.rumormill(&format!("{command} -o test.html"));
    browser.resize(1_280, 800);
    open(workspace, browser, "test.html");
    assert_on_first_screen(browser, "#states");
    ["src", "dst"].map(|end| browser.eval(&format!("run.messages.{end}[0]")).as_u64().unwrap() as u32)
}

pub(crate) fn values(workspace: &Workspace, browser: &mut Browser) {
    let command = run_failing_test(&[ARGUMENT]);
    let [sender, receiver] = open_page(workspace, browser, &command);
    let value = browser.eval("run.values.label[0]").as_str().unwrap().to_owned();
    assert_shows(browser, "#states", &format!("n{sender} has {value}"));
    assert_shows(browser, "#states", &format!("n{receiver} has no value; lacks {value}"));
    assert_shows(browser, "#now", &format!("1 of 2 nodes have value {value}"));

    let message = format!("Share n{sender} → n{receiver}");
    click_node(browser, receiver);
    assert_shows(browser, "#lacks", &format!("{message} was lost"));
    click_message(browser, "map", "layout.marks");
    click(browser, "document.querySelector('.back')");
    click(browser, "document.querySelector('#sequence [data-src]')");
    assert_eq!(text(browser, "#details h2"), message);

    open_page(workspace, browser, &format!("{command} --value {value}"));
    assert_shows(browser, "#details", &format!("Value {value}"));
}

pub(crate) fn states(workspace: &Workspace, browser: &mut Browser) {
    let [sender, receiver] = open_page(workspace, browser, &run_failing_test(&[ARGUMENT, "--with-states"]));
    assert_shows(browser, "#states", &format!("n{receiver} []"));
    click_node(browser, sender);
    let value = browser.eval("run.values.label[0]");
    assert_eq!(text(browser, "#node-state pre"), format!("[{}]", value.as_str().unwrap()));
}

pub(crate) fn unused_value(workspace: &Workspace, _: &mut Browser) {
    workspace.rumormill("test -w lin-kv --time-limit 1 --trace registers.jsonl");
    let notes = workspace.command("view registers.jsonl --value 1").output().unwrap().stderr;
    assert!(String::from_utf8(notes).unwrap().contains("follows no values"));
}

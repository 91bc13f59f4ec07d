//! An observed-remove set without tombstones. Each add gets a unique tag, and a version vector records all
//! tags that a replica has seen. A tag that was seen but is absent has been removed. A concurrent add wins.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use rumormill::prelude::*;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Add { element: char },
    Remove { element: char },
}
impl Update for Edit {}

/// One add: the `number`th of its writer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Tag {
    element: char,
    writer: String,
    number: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct OrSet {
    tags: BTreeSet<Tag>,
    /// For each writer, how many of its adds this replica has seen.
    clock: BTreeMap<String, u64>,
}

impl OrSet {
    fn seen_of(&self, writer: &str) -> u64 {
        self.clock.get(writer).copied().unwrap_or(0)
    }

    fn has_seen(&self, tag: &Tag) -> bool {
        tag.number <= self.seen_of(&tag.writer)
    }

    fn has_removed(&self, tag: &Tag) -> bool {
        self.has_seen(tag) && !self.tags.contains(tag)
    }

    fn add(&mut self, element: char, writer: &str) {
        // The new tag stands for all that this replica has observed.
        self.remove(element);
        let number = self.seen_of(writer) + 1;
        self.clock.insert(writer.to_owned(), number);
        self.tags.insert(Tag { element, writer: writer.to_owned(), number });
    }

    fn remove(&mut self, element: char) {
        self.tags.retain(|tag| tag.element != element);
    }

    fn merged(&self, other: &OrSet) -> OrSet {
        let live =
            self.tags.union(&other.tags).filter(|tag| !self.has_removed(tag) && !other.has_removed(tag));
        let mut clock = self.clock.clone();
        for (writer, number) in &other.clock {
            clock.insert(writer.clone(), self.seen_of(writer).max(*number));
        }
        OrSet { tags: live.cloned().collect(), clock }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Merge { set: OrSet },
}

struct Replica {
    /// New at each start, so that no tag is used twice, even after the loss of the disk.
    writer: String,
    set: OrSet,
}

impl Node for Replica {
    const ABOUT: &'static str = "an observed-remove set that sends its whole state to random peers";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Convergence<Edit, BTreeSet<char>>;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = OrSet;

    fn start(_: &(), set: OrSet, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(500));
        let nonce = ctx.rng().below(1 << 48);
        Replica { writer: format!("{}-{nonce:x}", ctx.me().0), set }
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Update { update: Edit::Add { element } } => self.set.add(element, &self.writer),
            Request::Update { update: Edit::Remove { element } } => self.set.remove(element),
            Request::Read => {
                let state: BTreeSet<char> = self.set.tags.iter().map(|tag| tag.element).collect();
                return ctx.reply(call, Response::ReadOk { state });
            }
        }
        ctx.sync(&self.set);
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Merge { set }: Message, ctx: &mut Context<'_, Self>) {
        let merged = self.set.merged(&set);
        if merged != self.set {
            self.set = merged;
            ctx.sync(&self.set);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(2, None, Message::Merge { set: self.set.clone() });
        ctx.set_timer((), Span::from_millis(500));
    }

    fn durable(&self) -> &OrSet {
        &self.set
    }

    fn inspect_state(&self) -> impl Serialize {
        &self.set
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .always("the clock covers every tag", |view| {
                view.nodes().all(|(_, node)| node.set.tags.iter().all(|tag| node.set.has_seen(tag)))
            })
            .monotonic_across_restarts(
                "the clock only grows",
                |node| node.set.clone(),
                |old, new| old.clock.iter().all(|(writer, number)| new.seen_of(writer) >= *number),
            )
            .monotonic_across_restarts(
                "a removed tag never returns",
                |node| node.set.clone(),
                |old, new| new.tags.iter().all(|tag| !old.has_removed(tag)),
            )
            .agreed("a tag has one element", |_, node| {
                let facts = node.set.tags.iter().map(|tag| ((tag.writer.clone(), tag.number), tag.element));
                facts.collect::<Vec<_>>()
            })
            .sometimes("two adds of an element were concurrent", |view| {
                view.nodes().any(|(_, node)| {
                    let elements: BTreeSet<char> = node.set.tags.iter().map(|tag| tag.element).collect();
                    elements.len() < node.set.tags.len()
                })
            })
    }
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("cannot read storm.json").leak();
        rumormill::strategy::storms::<Replica>(storm).assert_pass(50);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Replica>("node"))
}

//! A workload of one's own, and a node for it. `docs/guides/your-own-workload.md` explains it.
//!
//! Clients make bids. In the end, every node must name the highest bid that was accepted.

use std::process::ExitCode;

use rumormill::prelude::*;
use rumormill::{cli, protocol};
use serde::{Deserialize, Serialize};

struct Auction;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Bid { price: u64 },
    Highest,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    BidOk,
    HighestOk { price: u64 },
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Event {
    Raised { price: u64 },
}

impl Interface for Auction {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for Auction {
    const NAME: &'static str = "auction";
    const ABOUT: &'static str = "clients make bids; in the end every node must name the highest";
    const METRICS: &'static [Figure] =
        &[Figure::span("known_after", "the time from the highest bid until the last node raised its price")
            .headline()];
    type Config = Load;
    type Witness = Vec<(Time, NodeId, Event)>;
    type Figures = ();

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        load.draw(members, clients, key, |rng| {
            (Request::Bid { price: rng.below(1_000_000) }, ReadOrWrite::Changes)
        })
    }

    fn final_request() -> Option<Request> {
        Some(Request::Highest)
    }

    fn witness(_: &Members) -> Self::Witness {
        Vec::new()
    }

    fn judge(history: &[EntryOf<Self>], raised: &Self::Witness, context: &RunContext<'_>) -> Judged<()> {
        let accepted = history.iter().filter_map(|entry| match (&entry.request, &entry.outcome) {
            (Request::Bid { price }, Outcome::Ok(_)) => Some((*price, entry.invoked)),
            _ => None,
        });
        let Some((highest, bid)) = accepted.max() else { return Judged::new(Vec::new()) };

        let mut problems = Vec::new();
        for entry in history.iter().filter(|entry| entry.phase == Phase::Final) {
            if let Outcome::Ok(Response::HighestOk { price }) = entry.outcome
                && price < highest
            {
                let text = format!("{} names {price}, not {highest}", entry.node);
                let problem = context.mark_eventual(Problem::new("missed bid", text));
                problems.push(context.cite(problem, || Citation::of(entry.invoked).with(bid)));
            }
        }

        let last = raised.iter().map(|(at, ..)| *at).max();
        Judged::new(problems)
            .with("known_after", last.map_or(Metric::None, |last| Metric::Span(last.since(bid.at))))
    }
}

/// Tells a random node the highest price that it knows, ten times a second.
struct Bidder(u64);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Price { price: u64 },
}

impl Bidder {
    fn raise(&mut self, price: u64, ctx: &mut Context<'_, Self>) {
        if price > self.0 {
            self.0 = price;
            ctx.emit(Event::Raised { price });
        }
    }
}

impl Node for Bidder {
    type Workload = Auction;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = u64;

    fn start(_: &(), price: u64, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(100));
        Bidder(price)
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Bid { price } => {
                self.raise(price, ctx);
                ctx.reply(call, Response::BidOk);
            }
            Request::Highest => ctx.reply(call, Response::HighestOk { price: self.0 }),
        }
    }
    fn on_message(&mut self, _: NodeId, Message::Price { price }: Message, ctx: &mut Context<'_, Self>) {
        self.raise(price, ctx);
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(1, None, Message::Price { price: self.0 });
        ctx.set_timer((), Span::from_millis(100));
    }
    fn durable(&self) -> &u64 {
        &self.0
    }
}

fn main() -> ExitCode {
    cli::main(protocol::all().and::<Bidder>("bidder"))
}

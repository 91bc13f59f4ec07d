//! A bank on a replicated log, with two roles and a model of its own.
//!
//! This file has all that connects the protocol in `chain.rs` with rumormill.

use rumormill::prelude::*;
use rumormill::workload::model::Model;
use rumormill::{cli, protocol};

mod accounts;
mod chain;

use accounts::{Accounts, Request, Response};
use chain::{Config, Gateway, Replica};

impl Model for Accounts {
    const NAME: &'static str = "bank";
    type Request = Request;
    type Response = Response;

    fn apply(&mut self, request: &Request) -> Response {
        self.execute(request)
    }
    fn draw(rng: &mut Stream) -> Request {
        let transfer = Request::Transfer { from: rng.below(3), to: rng.below(3), amount: 1 + rng.below(5) };
        rng.pick_one(&[transfer, Request::Read])
    }
    fn is_read(request: &Request) -> bool {
        *request == Request::Read
    }
}

impl Role for Gateway {
    const NAME: &'static str = "gateway";
    fn count(config: &Config) -> u32 {
        config.gateways
    }
}

impl Role for Replica {
    const NAME: &'static str = "replica";
    const HAS_CLIENTS: bool = false;
}

type Bank = Roles<Gateway, Replica>;

fn main() -> std::process::ExitCode {
    cli::main(protocol::all().and_default::<Bank>("chain"))
}

//! Client sessions for external programs: an adapter that converts between JSON bodies and the types of a workload's [`ClientSession`].

use super::Body;
use super::erased_workload::parse_body;
use crate::base::id::ClientId;
use crate::base::time::{Span, Time};
use crate::node::Data;
use crate::node::wire::Payload as _;
use crate::workload::{ClientSession, Phase, ResponseAction, Workload};

/// Adapts a session with request type `Q` and response type `A` to JSON bodies.
#[derive(Debug)]
struct JsonSession<Q, A>(Box<dyn ClientSession<Q, A>>);

/// Returns the client sessions of a workload, or `None` if the workload defines no sessions.
pub(super) fn body_sessions<W: Workload>() -> Option<Box<dyn ClientSession<Body, Body>>> {
    W::memory().map(|session| Box::new(JsonSession(session)) as Box<dyn ClientSession<Body, Body>>)
}

impl<Q: Data, A: Data> ClientSession<Body, Body> for JsonSession<Q, A> {
    fn complete(&mut self, client: ClientId, request: Body, phase: Phase) -> Body {
        Body::new(self.0.complete(client, parse_body(&request), phase).body())
    }

    fn hear(&mut self, client: ClientId, request: &Body, response: Body) -> ResponseAction<Body, Body> {
        match self.0.hear(client, &parse_body(request), parse_body(&response)) {
            ResponseAction::Ends(response) => ResponseAction::Ends(Body::new(response.body())),
            ResponseAction::AsksOn(request) => ResponseAction::AsksOn(Body::new(request.body())),
        }
    }

    fn stand_in(&mut self, busy: ClientId, replacement: ClientId) {
        self.0.stand_in(busy, replacement);
    }

    fn look_again(&mut self, client: ClientId, now: Time) -> Option<Span> {
        self.0.look_again(client, now)
    }
}

//! The node of a test with a built-in workload: the user's node, with the settings and the checks of its
//! test.

use std::any::Any;
use std::convert::identity;
use std::rc::Rc;

use rumormill_node::node::hosted::{Embedding, Hosted, Surroundings};
use rumormill_node::node::invariants::projection::Projection;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::node::{Ambient, Call, Durability, Files, Invariants, Rejection, RequestOf, View};
use rumormill_node::service::Answer;
use rumormill_node::{Context, Node, NodeId};
use serde::Serialize;

use super::convergence::NodeValues;
use super::session::Config;
use super::sim::Sim;

pub(super) struct Observed<N: Node> {
    sim: Rc<Sim<N>>,
    hosted: Hosted<N>,
}

impl<N: Node> Observed<N> {
    const EMBEDDING: Embedding<N, Self> = Embedding::new(identity, identity);
    const PROJECTION: Projection<N, Self> = Projection {
        as_node: |observed| Some(&observed.hosted.node),
        as_disk: |disk| Some(disk),
        find_members: |view| Some(view.members()),
    };

    fn call(&mut self, ctx: &mut Context<'_, Self>, handler: impl FnOnce(&mut N, &mut Context<'_, N>)) {
        self.hosted.call(Surroundings::with_config(self.sim.config(), ctx), ctx, &Self::EMBEDDING, handler);
    }

    fn check_convergence(view: View<'_, Self>) -> Result<(), String> {
        let Some((_, Observed { sim, .. })) = view.nodes().next() else { return Ok(()) };
        let mut values = NodeValues::default();
        for (id, observed) in view.nodes() {
            values.update(&sim.convergences, id, &observed.hosted.node);
        }
        values
            .find_divergence(&sim.convergences)
            .map_or(Ok(()), |it| Err(format!("{} ({})", it.text, it.place)))
    }
}

impl<N: Node> Node for Observed<N> {
    const DURABILITY: Durability = N::DURABILITY;
    const FILES: Files = N::FILES;
    const AMBIENT: Ambient = N::AMBIENT;
    const LIST_ROLES: Option<fn(&Config) -> RoleLayout> = Some(Config::to_layout);

    type Workload = N::Workload;
    type Config = Config;
    type Message = N::Message;
    type Timer = N::Timer;
    type Durable = N::Durable;

    fn start(config: &Config, durable: N::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let sim = config.find_run(|session| session.to_sim::<N>(config));
        let surroundings = Surroundings::with_config(sim.config(), ctx);
        let start = |durable, ctx: &mut Context<'_, N>| N::start(ctx.config(), durable, ctx);
        let hosted = Hosted::start(durable, surroundings, ctx, &Self::EMBEDDING, start);
        Observed { sim, hosted }
    }

    fn on_request(&mut self, request: RequestOf<N>, call: Call, ctx: &mut Context<'_, Self>) {
        self.call(ctx, |node, ctx| node.on_request(request, call, ctx));
    }

    fn on_message(&mut self, from: NodeId, message: N::Message, ctx: &mut Context<'_, Self>) {
        self.call(ctx, |node, ctx| node.on_message(from, message, ctx));
    }

    fn on_timer(&mut self, timer: N::Timer, ctx: &mut Context<'_, Self>) {
        self.call(ctx, |node, ctx| node.on_timer(timer, ctx));
    }

    fn on_topology(&mut self, ctx: &mut Context<'_, Self>) {
        self.call(ctx, N::on_topology);
    }

    fn on_answer(&mut self, question: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        self.call(ctx, |node, ctx| node.on_answer(question, answer, ctx));
    }

    fn to_durable(&self) -> N::Durable {
        self.hosted.node.to_durable()
    }

    fn inspect_state(&self) -> impl Serialize {
        self.hosted.node.inspect_state()
    }

    fn explain_silence(&self) -> Vec<String> {
        self.hosted.node.explain_silence()
    }

    fn classify_message(message: &N::Message) -> u64 {
        N::classify_message(message)
    }

    fn invariants() -> Invariants<Self> {
        Projection::add_invariants(&Self::PROJECTION, Invariants::new())
            .eventually("the nodes converge", Self::check_convergence)
    }

    fn is_tick(timer: &N::Timer) -> bool {
        N::is_tick(timer)
    }

    fn as_any_role(&self) -> &dyn Any {
        self.hosted.node.as_any_role()
    }
}

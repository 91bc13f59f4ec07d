//! The crate `raftbare`, unchanged, as a replicated log. The log is never compacted.

use std::collections::BTreeMap;

use raftbare::{Action, Log, LogPosition, Message, Term};
use rumormill::prelude::*;
use rumormill::workload::replicated_log::{Proposals, ReplicatedLog, Request};

/// The proposed values, which raftbare leaves to its user.
type Values = BTreeMap<LogPosition, u64>;

/// A member of a Raft group.
pub struct Server {
    raft: raftbare::Node,
    values: Values,
    proposals: Proposals,
    applied: u64,
}

impl Node for Server {
    type Workload = ReplicatedLog;
    type Config = ();
    type Message = Opaque<(Message, Values)>;
    type Timer = ();
    type Durable = Opaque<Option<(Term, Option<raftbare::NodeId>, Log, Values)>>;

    fn start(_: &(), Opaque(disk): Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let id = to_raft_id(ctx.me());
        let (mut raft, values) = match disk {
            Some((term, vote, log, values)) => (raftbare::Node::restart(id, term, vote, log), values),
            None => (raftbare::Node::start(id), Values::new()),
        };

        if raft.current_term().get() == 0 && ctx.nodes().iter().next() == Some(ctx.me()) {
            raft.create_cluster(&ctx.nodes().iter().map(to_raft_id).collect::<Vec<_>>());
        }

        let mut server = Server { raft, values, proposals: Proposals::default(), applied: 0 };
        server.flush(ctx);
        server
    }

    fn on_request(&mut self, Request::Propose { value }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if !self.raft.role().is_leader() {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the leader");
        }
        self.values.insert(self.raft.propose_command(), value);
        self.proposals.insert(value, call);
        self.flush(ctx);
    }

    fn on_message(&mut self, _: NodeId, Opaque(message): Self::Message, ctx: &mut Context<'_, Self>) {
        self.values.extend(message.1);
        self.raft.handle_message(message.0);
        self.flush(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.raft.handle_election_timeout();
        self.flush(ctx);
    }

    fn to_durable(&self) -> Self::Durable {
        let Server { raft, values, .. } = self;
        let disk = (raft.current_term(), raft.voted_for(), raft.log().clone(), values.clone());
        Opaque((raft.current_term().get() > 0).then_some(disk))
    }
}

impl Server {
    /// Turns the actions of raftbare into effects, and reports what it has committed.
    fn flush(&mut self, ctx: &mut Context<'_, Self>) {
        while let Some(action) = self.raft.actions_mut().next() {
            match action {
                Action::SetElectionTimeout => {
                    let millis = if self.raft.role().is_leader() { 100 } else { 300 + ctx.rng().below(300) };
                    ctx.set_timer((), Span::from_millis(millis));
                }
                Action::BroadcastMessage(message) => {
                    for to in self.raft.peers() {
                        self.send(to, message.clone(), ctx);
                    }
                }
                Action::SendMessage(to, message) => self.send(to, message, ctx),
                // What `to_durable` returns is on disk before any message leaves.
                Action::SaveCurrentTerm | Action::SaveVotedFor | Action::AppendLogEntries(_) => {}
                Action::InstallSnapshot(_) => unreachable!("the log is never compacted"),
            }
        }
        while self.applied < self.raft.commit_index().get() {
            self.applied += 1;
            let index = self.applied.into();
            let term = self.raft.log().entries().get_term(index).expect("committed entries are in the log");
            self.proposals.commit(self.applied, self.values.get(&LogPosition { term, index }).copied(), ctx);
        }
    }

    fn send(&self, to: raftbare::NodeId, mut message: Message, ctx: &mut Context<'_, Self>) {
        let mut values = Values::new();
        if let Message::AppendEntriesCall { entries, .. } = &mut message {
            // The library allows its user to send fewer entries.
            if entries.len() > 1 && ctx.rare_path("short batch") {
                entries.truncate(entries.len() / 2);
            }
            values.extend(entries.iter_with_positions().filter_map(|(at, _)| self.values.get_key_value(&at)));
        }
        ctx.send(NodeId(to.get() as u32), Opaque((message, values)));
    }
}

fn to_raft_id(node: NodeId) -> raftbare::NodeId {
    raftbare::NodeId::new(node.0.into())
}

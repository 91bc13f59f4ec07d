//! raft-core as a replicated log, without snapshots.
use std::collections::BTreeSet;

use raft_core::*;
use rumormill::NodeId;
use rumormill::library::Opaque;
use rumormill::node::{Ambient, Call, Context, ErrorCode, Node};
use rumormill::time::Span;
use rumormill::workload::replicated_log::{Proposals, ReplicatedLog, Request};

#[derive(Clone, Debug)]
enum Rpc {
    Vote(RequestVoteArgs),
    Voted(RequestVoteReply),
    Append(AppendEntriesArgs),
    Appended(AppendEntriesReply),
}

#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    Election,
    Heartbeat,
}

struct Server {
    raft: RaftNode,
    voters: BTreeSet<NodeId>,
    proposals: Proposals,
}

impl Node for Server {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL; // it has HashMaps
    type Workload = ReplicatedLog;
    type Config = ();
    type Message = Opaque<Rpc>;
    type Timer = Timer;
    type Durable = Opaque<(u64, Option<u64>, Vec<LogEntry>)>;

    fn start(_: &(), Opaque(disk): Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let mut raft = RaftNode::new(ctx.me().0.into(), ctx.peers().map(|peer| peer.0.into()).collect());
        (raft.current_term, raft.voted_for, raft.log) = disk;
        wait(ctx);
        ctx.set_timer(Timer::Heartbeat, Span::from_millis(100));
        Server { raft, voters: BTreeSet::new(), proposals: Proposals::default() }
    }
    fn on_request(&mut self, Request::Propose { value }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.raft.start(value.to_le_bytes().to_vec()).is_none() {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the leader");
        }
        self.proposals.insert(value, call);
        self.replicate(ctx);
    }
    fn on_message(&mut self, from: NodeId, Opaque(rpc): Self::Message, ctx: &mut Context<'_, Self>) {
        match rpc {
            Rpc::Vote(args) => {
                let reply = self.raft.handle_request_vote(args);
                if reply.vote_granted {
                    wait(ctx);
                }
                ctx.send(from, Opaque(Rpc::Voted(reply)));
            }
            Rpc::Voted(reply) => {
                // The library leaves the count to its user, so a duplicate must not count twice.
                if reply.term == self.raft.current_term && self.voters.contains(&from) {
                    return;
                }

                let mut votes = self.voters.len() + 1;
                if reply.term == self.raft.current_term && reply.vote_granted {
                    self.voters.insert(from);
                }
                if self.raft.handle_request_vote_reply(from.0.into(), reply, &mut votes).is_some() {
                    self.replicate(ctx);
                }
            }
            Rpc::Append(args) => {
                if args.term >= self.raft.current_term {
                    wait(ctx);
                }
                ctx.send(from, Opaque(Rpc::Appended(self.raft.handle_append_entries(args))));
            }
            Rpc::Appended(reply) => {
                self.raft.handle_append_entries_reply(from.0.into(), reply);
                self.raft.advance_commit_index();
            }
        }
        for (index, command) in self.raft.apply_committed() {
            self.proposals.commit(index, Some(u64::from_le_bytes(command.try_into().unwrap())), ctx);
        }
    }
    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        if timer == Timer::Heartbeat {
            ctx.set_timer(Timer::Heartbeat, Span::from_millis(100));
            return self.replicate(ctx);
        }

        wait(ctx);
        if self.raft.state != NodeState::Leader {
            self.voters.clear();
            for action in self.raft.on_election_timeout() {
                let NodeAction::SendRequestVote(to, args) = action else { unreachable!() };
                ctx.send(NodeId(to as u32), Opaque(Rpc::Vote(args)));
            }
        }
    }
    fn to_durable(&self) -> Self::Durable {
        Opaque((self.raft.current_term, self.raft.voted_for, self.raft.log.clone()))
    }
}

impl Server {
    fn replicate(&self, ctx: &mut Context<'_, Self>) {
        for &peer in self.raft.peers.iter().filter(|_| self.raft.state == NodeState::Leader) {
            ctx.send(NodeId(peer as u32), Opaque(Rpc::Append(self.raft.build_append_entries(peer))));
        }
    }
}

fn wait(ctx: &mut Context<'_, Server>) {
    let millis = 300 + ctx.rng().below(200);
    ctx.set_timer(Timer::Election, Span::from_millis(millis));
}

fn main() -> std::process::ExitCode {
    rumormill::cli::main(rumormill::protocol::all().and_default::<Server>("raft-core"))
}

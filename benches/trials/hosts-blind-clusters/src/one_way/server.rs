//! A Paxos server, which is proposer, acceptor and learner in one task.
//! It relies on there being three servers: the server itself and any one peer are a quorum.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep_until};

use super::Bug;
use super::acceptor::Acceptor;
use super::message::{Command, MAX_DATAGRAM_BYTES, Message, Reply, Slot, Vote, send};
use crate::store::{Request, Store};
use crate::term::{SERVER_COUNT, Term, election_timeout};

/// The time between two heartbeats, and between two transmissions of a proposal.
const TICK: Duration = Duration::from_millis(100);
/// The number of slots beyond the log in which a leader proposes requests.
const WINDOW_SLOTS: usize = 16;
/// The number of commands in one `Chosen`.
const BATCH_SLOTS: usize = 64;

enum Role {
    Follower,
    Candidate,
    Leader { next_slot: Slot, proposals: BTreeMap<Slot, Proposal> },
}

/// A vote of the leader for a slot that is not in its log yet.
struct Proposal {
    vote: Vote,
    is_chosen: bool,
}

struct Server {
    me: usize,
    bug: Option<Bug>,
    addresses: [SocketAddr; SERVER_COUNT],
    socket: UdpSocket,
    acceptor: Acceptor,
    store: Store,
    /// A candidate or a leader has the ballot that its acceptor has promised.
    role: Role,
    election_deadline: Instant,
    /// The clients that wait for a reply from this server.
    waiting: BTreeMap<usize, SocketAddr>,
}

/// Runs the server with the number `me`, until its socket or its disk fails.
pub async fn serve(me: usize, addresses: [SocketAddr; SERVER_COUNT], bug: Option<Bug>) -> io::Result<()> {
    let mut server = Server::recover(me, addresses, bug).await?;
    let mut buffer = vec![0; MAX_DATAGRAM_BYTES];
    let mut next_tick = Instant::now() + TICK;
    loop {
        tokio::select! {
            received = server.socket.recv_from(&mut buffer) => {
                let (length, from) = received?;
                server.handle(from, serde_json::from_slice(&buffer[..length])?).await?;
            }
            () = sleep_until(next_tick) => {
                server.tick().await?;
                next_tick = Instant::now() + TICK;
            }
        }
    }
}

impl Server {
    async fn recover(me: usize, addresses: [SocketAddr; SERVER_COUNT], bug: Option<Bug>) -> io::Result<Self> {
        let acceptor = Acceptor::recover(bug)?;
        let mut store = Store::default();
        for &command in &acceptor.log {
            if let Command::Execute(request) = command {
                store.apply(request);
            }
        }

        Ok(Server {
            me,
            bug,
            addresses,
            socket: UdpSocket::bind(addresses[me]).await?,
            acceptor,
            store,
            role: Role::Follower,
            election_deadline: Instant::now() + election_timeout(me),
            waiting: BTreeMap::new(),
        })
    }

    async fn tick(&mut self) -> io::Result<()> {
        let Role::Leader { proposals, .. } = &self.role else {
            if Instant::now() >= self.election_deadline {
                self.start_election().await?;
            }
            return Ok(());
        };

        for proposal in proposals.values().filter(|proposal| !proposal.is_chosen) {
            self.broadcast(&Message::Accept(proposal.vote)).await?;
        }
        let chosen_count = self.acceptor.log.len();
        self.broadcast(&Message::Heartbeat { ballot: self.acceptor.promised, chosen_count }).await
    }

    async fn start_election(&mut self) -> io::Result<()> {
        let ballot = self.acceptor.promised.next_for(self.me);
        self.follow(ballot)?;
        self.role = Role::Candidate;
        self.broadcast(&Message::Prepare { ballot, first: self.acceptor.log.len() }).await
    }

    async fn handle(&mut self, from: SocketAddr, message: Message) -> io::Result<()> {
        let promised = self.acceptor.promised;
        match message {
            Message::Prepare { ballot, .. }
            | Message::Accept(Vote { ballot, .. })
            | Message::Heartbeat { ballot, .. }
                if ballot < promised =>
            {
                send(&self.socket, from, &Message::Rejected { promised }).await
            }
            Message::Rejected { promised: ballot } if ballot > promised => self.follow(ballot),
            Message::Rejected { .. } => Ok(()),
            Message::Request(request) => self.handle_request(from, request).await,
            Message::Prepare { ballot, first } => self.handle_prepare(from, ballot, first).await,
            Message::Promise { ballot, votes } => self.handle_promise(ballot, votes).await,
            Message::Accept(vote) => self.handle_accept(from, vote).await,
            Message::Accepted { ballot, slot } => self.handle_accepted(ballot, slot).await,
            Message::Heartbeat { ballot, chosen_count } => {
                self.handle_heartbeat(from, ballot, chosen_count).await
            }
            Message::Fetch { first } => self.send_chosen(from, first).await,
            Message::Chosen { first, commands } => self.handle_chosen(from, first, &commands).await,
        }
    }

    async fn handle_request(&mut self, from: SocketAddr, request: Request) -> io::Result<()> {
        let Role::Leader { next_slot, .. } = self.role else {
            return send(&self.socket, from, &Reply::NotLeader { sequence: request.sequence }).await;
        };

        self.waiting.insert(request.client, from);
        if next_slot < self.acceptor.log.len() + WINDOW_SLOTS {
            self.propose(next_slot, Command::Execute(request)).await?;
        }
        Ok(())
    }

    async fn handle_prepare(&mut self, from: SocketAddr, ballot: Term, first: Slot) -> io::Result<()> {
        // A candidate that is far behind must catch up first, so that the votes fit in a datagram.
        if first + BATCH_SLOTS < self.acceptor.log.len() {
            return self.send_chosen(from, first).await;
        }

        self.follow(ballot)?;
        let votes = self.acceptor.list_votes_from(first);
        send(&self.socket, from, &Message::Promise { ballot, votes }).await
    }

    /// Takes the lead, and proposes again whatever an earlier leader may have got chosen.
    async fn handle_promise(&mut self, ballot: Term, peer_votes: Vec<Vote>) -> io::Result<()> {
        if !matches!(self.role, Role::Candidate) || ballot != self.acceptor.promised {
            return Ok(());
        }

        let first = self.acceptor.log.len();
        let votes = self.merge_votes(first, peer_votes);
        let end = votes.last_key_value().map_or(first, |(slot, _)| slot + 1);
        self.role = Role::Leader { next_slot: first, proposals: BTreeMap::new() };
        for slot in first..end {
            match votes.get(&slot) {
                Some(vote) => self.propose(slot, vote.command).await?,
                None if self.bug == Some(Bug::UnfilledGap) => {}
                None => self.propose(slot, Command::NoOp).await?,
            }
        }
        Ok(())
    }

    /// Returns the vote with the highest ballot in each slot, among those of this server and one peer.
    fn merge_votes(&self, first: Slot, peer_votes: Vec<Vote>) -> BTreeMap<Slot, Vote> {
        let mut merged = BTreeMap::new();
        for vote in self.acceptor.list_votes_from(first).into_iter().chain(peer_votes) {
            let best = merged.entry(vote.slot).or_insert(vote);
            if vote.ballot > best.ballot && self.bug != Some(Bug::OwnVoteWins) {
                *best = vote;
            }
        }
        merged
    }

    async fn propose(&mut self, slot: Slot, command: Command) -> io::Result<()> {
        let Role::Leader { next_slot, proposals } = &mut self.role else {
            unreachable!("only a leader proposes");
        };

        let vote = Vote { slot, ballot: self.acceptor.promised, command };
        self.acceptor.vote(vote)?;
        proposals.insert(slot, Proposal { vote, is_chosen: false });
        *next_slot = slot + 1;
        self.broadcast(&Message::Accept(vote)).await
    }

    async fn handle_accept(&mut self, from: SocketAddr, vote: Vote) -> io::Result<()> {
        self.follow(vote.ballot)?;
        self.acceptor.vote(vote)?;
        send(&self.socket, from, &Message::Accepted { ballot: vote.ballot, slot: vote.slot }).await
    }

    async fn handle_accepted(&mut self, ballot: Term, slot: Slot) -> io::Result<()> {
        if let Role::Leader { proposals, .. } = &mut self.role
            && let Some(proposal) = proposals.get_mut(&slot)
            && proposal.vote.ballot == ballot
        {
            proposal.is_chosen = true;
        }

        while let Some(command) = self.take_chosen_proposal() {
            self.execute(command).await?;
        }
        Ok(())
    }

    /// Removes the proposal for the next slot of the log, if it is chosen.
    fn take_chosen_proposal(&mut self) -> Option<Command> {
        let Role::Leader { proposals, .. } = &mut self.role else { return None };
        let entry = proposals.first_entry()?;
        let is_ready = *entry.key() == self.acceptor.log.len() && entry.get().is_chosen;
        is_ready.then(|| entry.remove().vote.command)
    }

    async fn handle_heartbeat(
        &mut self,
        from: SocketAddr,
        ballot: Term,
        chosen_count: usize,
    ) -> io::Result<()> {
        self.follow(ballot)?;
        for slot in self.acceptor.log.len()..chosen_count {
            match self.acceptor.votes.get(&slot) {
                Some(vote) if vote.ballot == ballot || self.bug == Some(Bug::CommitAnyBallot) => {
                    self.execute(vote.command).await?;
                }
                Some(_) | None => return send(&self.socket, from, &Message::Fetch { first: slot }).await,
            }
        }
        Ok(())
    }

    async fn send_chosen(&self, to: SocketAddr, first: Slot) -> io::Result<()> {
        let commands = self.acceptor.log.iter().skip(first).take(BATCH_SLOTS).copied().collect();
        send(&self.socket, to, &Message::Chosen { first, commands }).await
    }

    async fn handle_chosen(&mut self, from: SocketAddr, first: Slot, commands: &[Command]) -> io::Result<()> {
        // A leader learns only its own proposals, because its heartbeats say that those are chosen.
        if matches!(self.role, Role::Leader { .. }) || first != self.acceptor.log.len() {
            return Ok(());
        }

        for &command in commands {
            self.execute(command).await?;
        }
        if commands.len() == BATCH_SLOTS {
            send(&self.socket, from, &Message::Fetch { first: self.acceptor.log.len() }).await?;
        }
        Ok(())
    }

    /// Appends a chosen command to the log, applies it, and replies if its client waits here.
    async fn execute(&mut self, command: Command) -> io::Result<()> {
        self.acceptor.learn(command)?;
        let Command::Execute(request) = command else { return Ok(()) };

        let value = self.store.apply(request);
        if let Some(client) = self.waiting.remove(&request.client) {
            send(&self.socket, client, &Reply::Done { sequence: request.sequence, value }).await?;
        }
        Ok(())
    }

    /// Postpones the next election, and promises the ballot if it is new.
    fn follow(&mut self, ballot: Term) -> io::Result<()> {
        self.election_deadline = Instant::now() + election_timeout(self.me);
        if ballot > self.acceptor.promised {
            self.acceptor.promise(ballot)?;
            self.role = Role::Follower;
            self.waiting.clear();
        }
        Ok(())
    }

    async fn broadcast(&self, message: &Message) -> io::Result<()> {
        for peer in (0..SERVER_COUNT).filter(|&peer| peer != self.me) {
            send(&self.socket, self.addresses[peer], message).await?;
        }
        Ok(())
    }
}

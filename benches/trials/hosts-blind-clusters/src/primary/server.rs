//! A server of the primary-backup system: forwarding, replication and failover.
//! It relies on there being three servers: the server itself and any one peer are a quorum.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::Bug;
use super::replica::Replica;
use super::rpc::{Call, Connection, Pool, Reply};
use crate::store::Request;
use crate::term::{SERVER_COUNT, Term, election_timeout};

const PROBE_INTERVAL: Duration = Duration::from_millis(100);
const PEER_TIMEOUT: Duration = Duration::from_millis(200);
/// The time that a request may wait for earlier requests at the primary.
const QUEUE_TIMEOUT: Duration = Duration::from_millis(200);
const FORWARD_TIMEOUT: Duration = Duration::from_millis(500);

struct Server {
    me: usize,
    bug: Option<Bug>,
    pools: [Pool; SERVER_COUNT],
    replica: Mutex<Replica>,
    /// The primary holds this for the whole of each request.
    turn: tokio::sync::Mutex<()>,
}

/// Runs the server with the number `me`, until its listener fails.
pub async fn serve(me: usize, addresses: [SocketAddr; SERVER_COUNT], bug: Option<Bug>) -> io::Result<()> {
    let replica = Mutex::new(Replica::recover()?);
    let pools = addresses.map(Pool::new);
    let server = Arc::new(Server { me, bug, pools, replica, turn: tokio::sync::Mutex::default() });
    let listener = TcpListener::bind(addresses[me]).await?;

    tokio::spawn(Arc::clone(&server).watch_primary());
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(Arc::clone(&server).serve_connection(stream));
    }
}

impl Server {
    fn lock_replica(&self) -> MutexGuard<'_, Replica> {
        self.replica.lock().expect("no task has panicked")
    }

    async fn serve_connection(self: Arc<Self>, stream: TcpStream) -> io::Result<()> {
        let mut connection = Connection::new(stream)?;
        loop {
            let call = connection.receive().await?;
            connection.send(&self.handle(call).await).await?;
        }
    }

    async fn handle(self: &Arc<Self>, call: Call) -> Reply {
        match call {
            Call::Submit(request) => self.route(request).await,
            Call::Forward(request) => self.execute(request).await,
            Call::Probe => {
                let replica = self.lock_replica();
                Reply::Status { epoch: replica.epoch, is_primary: replica.is_primary }
            }
            Call::Claim(epoch) => self.reply_in(epoch, |replica| Reply::Granted(replica.snapshot.clone())),
            Call::Confirm(epoch) => self.reply_in(epoch, |_| Reply::Ack),
            Call::Replicate(snapshot) => self.reply_in(snapshot.version.epoch, |replica| {
                replica.install(snapshot);
                Reply::Ack
            }),
        }
    }

    /// Joins the caller's epoch and makes the reply, or rejects the call if that epoch is over.
    fn reply_in(&self, epoch: Term, make_reply: impl FnOnce(&mut Replica) -> Reply) -> Reply {
        let mut replica = self.lock_replica();
        replica.join(epoch);
        if epoch < replica.epoch {
            return Reply::Rejected(replica.epoch);
        }
        make_reply(&mut replica)
    }

    async fn route(self: &Arc<Self>, request: Request) -> Reply {
        let Some(primary) = self.lock_replica().epoch.owner() else { return Reply::Unavailable };
        if primary == self.me {
            return self.execute(request).await;
        }
        self.pools[primary].call(&Call::Forward(request), FORWARD_TIMEOUT).await.unwrap_or(Reply::Unavailable)
    }

    /// Executes a request as the primary, and replies once a backup has the state and confirms the epoch.
    async fn execute(self: &Arc<Self>, request: Request) -> Reply {
        let Ok(_turn) = timeout(QUEUE_TIMEOUT, self.turn.lock()).await else { return Reply::Unavailable };

        let (value, call) = {
            let mut replica = self.lock_replica();
            if !replica.is_primary {
                return Reply::Unavailable;
            }
            if self.bug == Some(Bug::EarlyRetryAck) && replica.snapshot.store.has_applied(request) {
                return Reply::Done(None);
            }
            (replica.apply(request), self.prepare_commit(&replica))
        };

        if self.call_any_peer(&call).await.is_none() {
            return Reply::Unavailable;
        }
        if let Call::Replicate(snapshot) = call {
            self.lock_replica().committed = snapshot.version;
        }
        Reply::Done(value)
    }

    /// Returns the call that a backup must acknowledge before the primary may expose its current state.
    fn prepare_commit(&self, replica: &Replica) -> Call {
        if replica.committed == replica.snapshot.version {
            return Call::Confirm(replica.epoch);
        }

        let mut snapshot = replica.snapshot.clone();
        if self.bug == Some(Bug::LocalSessions) {
            snapshot.store.clear_sessions();
        }
        Call::Replicate(snapshot)
    }

    /// Calls both peers, and returns the first reply that is no rejection. The other call goes on.
    async fn call_any_peer(self: &Arc<Self>, call: &Call) -> Option<Reply> {
        let (sender, mut replies) = mpsc::unbounded_channel();
        for peer in (0..SERVER_COUNT).filter(|&peer| peer != self.me) {
            let server = Arc::clone(self);
            let call = call.clone();
            let sender = sender.clone();
            tokio::spawn(async move {
                match server.pools[peer].call(&call, PEER_TIMEOUT).await {
                    Ok(Reply::Rejected(epoch)) => server.lock_replica().join(epoch),
                    Ok(reply) => drop(sender.send(reply)),
                    Err(_) => {}
                }
            });
        }

        drop(sender);
        replies.recv().await
    }

    async fn watch_primary(self: Arc<Self>) {
        loop {
            sleep(PROBE_INTERVAL).await;
            if self.lock_replica().is_primary {
                continue;
            }

            self.probe_primary().await;
            if self.lock_replica().last_contact.elapsed() >= election_timeout(self.me) {
                self.take_over().await;
            }
        }
    }

    async fn probe_primary(&self) {
        let Some(primary) = self.lock_replica().epoch.owner() else { return };
        let reply = self.pools[primary].call(&Call::Probe, PEER_TIMEOUT).await;
        let Ok(Reply::Status { epoch, is_primary }) = reply else { return };

        let mut replica = self.lock_replica();
        replica.join(epoch);
        if is_primary || self.bug == Some(Bug::ProbeIgnoresRole) {
            replica.last_contact = Instant::now();
        }
    }

    /// Claims a new epoch, and becomes its primary if a peer grants it before a later epoch begins.
    async fn take_over(self: &Arc<Self>) {
        let epoch = {
            let mut replica = self.lock_replica();
            let epoch = replica.epoch.next_for(self.me);
            replica.join(epoch);
            epoch
        };
        let Some(Reply::Granted(snapshot)) = self.call_any_peer(&Call::Claim(epoch)).await else { return };

        let mut replica = self.lock_replica();
        if replica.epoch == epoch {
            replica.promote(snapshot);
            if self.bug == Some(Bug::UncommittedTakeover) {
                replica.committed = replica.snapshot.version;
            }
        }
    }
}

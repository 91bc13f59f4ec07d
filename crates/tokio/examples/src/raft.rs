//! openraft as a replicated log, with snapshots, on a disk that loses what it has not synced.

use std::collections::{BTreeMap, BTreeSet};
use std::{io::Cursor, ops::RangeBounds};

use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, RemoteError};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{network::RPCOption, raft::*, *};
use rumormill::NodeId;
use rumormill::workload::replicated_log::{Event, ReplicatedLog, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value as Json, from_value, json};

declare_raft_types!(Types: D = u64, R = (), Node = EmptyNode);
type Meta = SnapshotMeta<u64, EmptyNode>;
type Stored<T> = Result<T, StorageError<u64>>;
type Called<T, E = Infallible> = Result<T, RPCError<u64, EmptyNode, RaftError<u64, E>>>;
type Flushed = LogFlushed<Types>;
type Appended = Called<AppendEntriesResponse<u64>>;
type Installed = Called<InstallSnapshotResponse<u64>, InstallSnapshotError>;

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether entries are acknowledged before they are on disk.
    bug: bool,
    /// The number of entries between snapshots. By default it is 5,000, which no test reaches.
    snapshots: Option<u64>,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Message {
    Append(Json),
    Vote(Json),
    Install(Json),
    Reply(Json),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Disk {
    vote: Option<Vote<u64>>,
    log: BTreeMap<u64, Entry<Types>>,
    purged: Option<LogId<u64>>,
    /// The state machine only reports its entries, so the description of a snapshot is all its state.
    applied: Meta,
}

pub struct Server(Raft<Types>);

impl AsyncNode for Server {
    type Workload = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Durable = Portable<Disk>;
    // openraft draws its election timeout with `rand`.
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    async fn start(host: Host<Self>) -> Self {
        let mut config = openraft::Config { max_in_snapshot_log_to_keep: 1, ..Default::default() };
        config.snapshot_policy = SnapshotPolicy::LogsSinceLast(host.config().snapshots.unwrap_or(5_000));

        let store = Store(host.clone());
        store.report_restore();
        let raft = Raft::new(host.me().0.into(), config.into(), store.clone(), store.clone(), store);
        let raft = raft.await.expect("the store has no errors");

        // This is refused after a restart, which does no harm.
        _ = raft.initialize(host.nodes().iter().map(|node| node.0.into()).collect::<BTreeSet<u64>>()).await;
        Server(raft)
    }

    async fn on_request(&self, Request::Propose { value }: Request) -> Result<Response, Rejection> {
        if !self.0.metrics().borrow().state.is_leader() {
            return reject(ErrorCode::TemporarilyUnavailable, "not the leader");
        }
        match self.0.client_write(value).await {
            Ok(written) => Ok(Response::ProposeOk { index: written.log_id.index }),
            // Even after `ForwardToLeader`, the next leader may commit the entry.
            Err(error) => reject(ErrorCode::Timeout, error),
        }
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        Some(Message::Reply(match message {
            Message::Append(rpc) => json!(self.0.append_entries(from_value(rpc).ok()?).await),
            Message::Vote(rpc) => json!(self.0.vote(from_value(rpc).ok()?).await),
            Message::Install(rpc) => json!(self.0.install_snapshot(from_value(rpc).ok()?).await),
            Message::Reply(_) => return None,
        }))
    }

    fn invariants() -> Invariants<Async<Self>> {
        Invariants::new().always("a majority has each commit", has_majority).always("openraft runs", |view| {
            view.nodes()
                .try_for_each(|(_, node)| node.0.metrics().borrow().running_state.clone().map_err(Box::new))
        })
    }
}

fn has_majority(view: View<'_, Async<Server>>) -> bool {
    let applied = view.nodes().filter_map(|(_, node)| node.host().disk(|disk| disk.applied.last_log_id));
    let Some(last) = applied.max() else { return true };
    let has_last = |disk: &Disk| disk.purged >= Some(last) || disk.log.values().any(|it| it.log_id == last);

    let up = view.nodes().filter(|(_, node)| node.host().disk(|disk| has_last(disk)));
    let down = view.down_nodes().filter(|(_, disk)| has_last(disk));
    up.count() + down.count() >= view.members().majority() as usize
}

/// The connection to the peer with this id.
struct Link(Host<Server>, u64);

impl Link {
    #[expect(clippy::result_large_err, reason = "the traits of openraft return this error")]
    async fn call<T: DeserializeOwned, E: std::error::Error + AppData>(&self, rpc: Message) -> Called<T, E> {
        let Message::Reply(reply) = self.0.call(NodeId(self.1 as u32), rpc).await else { unreachable!() };
        let result: Result<T, _> = from_value(reply).expect("a reply fits its call");
        result.map_err(|error| RemoteError::new(self.1, error).into())
    }
}

impl RaftNetwork<Types> for Link {
    async fn append_entries(&mut self, rpc: AppendEntriesRequest<Types>, _: RPCOption) -> Appended {
        self.call(Message::Append(json!(rpc))).await
    }

    async fn vote(&mut self, rpc: VoteRequest<u64>, _: RPCOption) -> Called<VoteResponse<u64>> {
        self.call(Message::Vote(json!(rpc))).await
    }

    async fn install_snapshot(&mut self, rpc: InstallSnapshotRequest<Types>, _: RPCOption) -> Installed {
        self.call(Message::Install(json!(rpc))).await
    }
}

/// The log, the state machine, and the source of connections.
#[derive(Clone)]
struct Store(Host<Server>);

impl Store {
    #[expect(clippy::result_large_err, reason = "the traits of openraft return this error")]
    async fn write(&self, change: impl FnOnce(&mut Portable<Disk>)) -> Stored<()> {
        self.0.disk(change);
        self.0.sync().await;
        Ok(())
    }

    fn report_restore(&self) {
        if let Some(id) = self.0.disk(|disk| disk.applied.last_log_id) {
            self.0.emit(Event::Restored { index: id.index });
        }
    }
}

impl RaftNetworkFactory<Types> for Store {
    type Network = Link;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Link {
        Link(self.0.clone(), target)
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> Stored<Vec<Entry<Types>>> {
        Ok(self.0.disk(|disk| disk.log.range(range).map(|(_, entry)| entry.clone()).collect()))
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Store;

    async fn get_log_reader(&mut self) -> Store {
        self.clone()
    }

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let (purged, last) = self.0.disk(|disk| (disk.purged, disk.log.values().last().cloned()));
        Ok(LogState { last_purged_log_id: purged, last_log_id: last.map(|last| last.log_id).or(purged) })
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(self.0.disk(|disk| disk.vote))
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.write(|disk| disk.vote = Some(*vote)).await
    }

    async fn append<I: IntoIterator<Item = Entry<Types>>>(&mut self, new: I, done: Flushed) -> Stored<()> {
        self.0.disk(|disk| disk.log.extend(new.into_iter().map(|entry| (entry.log_id.index, entry))));
        if !self.0.config().bug {
            self.0.sync().await;
        }
        done.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Stored<()> {
        self.write(|disk| disk.log.retain(|index, _| *index < from.index)).await
    }

    async fn purge(&mut self, last: LogId<u64>) -> Stored<()> {
        self.0.disk(|disk| disk.log.retain(|index, _| *index > last.index));
        self.write(|disk| disk.purged = Some(last)).await
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> Stored<Snapshot<Types>> {
        let mut meta = self.0.disk(|disk| disk.applied.clone());
        meta.snapshot_id = format!("{:?}", meta.last_log_id.index());
        Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(vec![0])) })
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Store;

    async fn get_snapshot_builder(&mut self) -> Store {
        self.clone()
    }

    async fn applied_state(&mut self) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        Ok(self.0.disk(|disk| (disk.applied.last_log_id, disk.applied.last_membership.clone())))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> Stored<Vec<()>> {
        let mut responses = Vec::new();
        for Entry { log_id, payload } in entries {
            let value = if let EntryPayload::Normal(value) = payload { Some(value) } else { None };
            if let EntryPayload::Membership(nodes) = payload {
                self.0.disk(|disk| disk.applied.last_membership = StoredMembership::new(Some(log_id), nodes));
            }
            self.0.disk(|disk| disk.applied.last_log_id = Some(log_id));
            self.0.emit(Event::Committed { index: log_id.index, value });
            responses.push(());
        }
        Ok(responses)
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &Meta, _: Box<Cursor<Vec<u8>>>) -> Stored<()> {
        self.write(|disk| disk.applied = meta.clone()).await.inspect(|()| self.report_restore())
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<Types>>> {
        Ok(Some(self.build_snapshot().await?).filter(|snapshot| snapshot.meta.last_log_id.is_some()))
    }
}

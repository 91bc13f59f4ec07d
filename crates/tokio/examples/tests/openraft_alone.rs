//! Repeats a fatal error of openraft 0.9.26 with nothing but tokio and a store in memory.
//!
//! A follower is cut off, and raises its term. The leader decides to purge its log, and then to send that
//! follower a snapshot. If the partition heals during the purge, the replication task sees the higher term
//! and ends. The leader then finds the task's channel closed, reports an error of its storage, and stops.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, RemoteError};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{network::RPCOption, raft::*, *};
use tokio::sync::Notify;
use tokio::time::sleep;

declare_raft_types!(Types: D = u64, R = (), Node = EmptyNode);
type Meta = SnapshotMeta<u64, EmptyNode>;
type Stored<T> = Result<T, StorageError<u64>>;
type Called<T, E = Infallible> = Result<T, RPCError<u64, EmptyNode, RaftError<u64, E>>>;

const LATENCY: Duration = Duration::from_millis(1);
const PURGE_TIME: Duration = Duration::from_millis(10);

#[tokio::test(start_paused = true)]
async fn the_leader_stops_if_a_partition_heals_while_it_purges() {
    let error = heal_after(Duration::ZERO).await.unwrap_err();
    assert!(error.contains("replication channel closed"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn the_leader_survives_if_the_partition_heals_later() {
    heal_after(2 * PURGE_TIME).await.unwrap();
}

/// Returns the state of the leader, if the partition ends so long after its purge has begun.
async fn heal_after(delay: Duration) -> Result<(), String> {
    // The test begins each election itself, so that no random timeout matters.
    let config =
        Arc::new(Config { enable_elect: false, max_in_snapshot_log_to_keep: 1, ..Config::default() });
    let network = Arc::new(Network::default());
    let stores = [(); 3].map(|()| Store::default());
    let mut nodes = Vec::new();
    for (id, store) in (0..).zip(&stores) {
        let link = Link { network: network.clone(), from: id, to: id };
        nodes.push(Raft::new(id, config.clone(), link, store.clone(), store.clone()).await.unwrap());
    }
    let [leader, _, follower] = &network.nodes.get_or_init(|| nodes)[..] else { unreachable!() };
    leader.initialize(BTreeSet::from([0, 1, 2])).await.unwrap();
    sleep(Duration::from_secs(1)).await;

    network.is_node_2_cut_off.store(true, Ordering::Relaxed);
    follower.trigger().elect().await.unwrap();
    for value in 0..5 {
        leader.client_write(value).await.unwrap();
    }
    leader.trigger().snapshot().await.unwrap();

    stores[0].purge_begins.notified().await;
    sleep(delay).await;
    network.is_node_2_cut_off.store(false, Ordering::Relaxed);
    sleep(Duration::from_secs(1)).await;
    leader.metrics().borrow().running_state.clone().map_err(|error| error.to_string())
}

#[derive(Default)]
struct Network {
    nodes: OnceLock<Vec<Raft<Types>>>,
    is_node_2_cut_off: AtomicBool,
}

#[derive(Clone)]
struct Link {
    network: Arc<Network>,
    from: u64,
    to: u64,
}

impl Link {
    /// Returns the receiver after the latency, or never if the message is lost.
    async fn reach(&self) -> &Raft<Types> {
        sleep(LATENCY).await;
        if self.network.is_node_2_cut_off.load(Ordering::Relaxed) && (self.from == 2 || self.to == 2) {
            std::future::pending::<()>().await;
        }
        &self.network.nodes.get().unwrap()[self.to as usize]
    }
}

impl RaftNetworkFactory<Types> for Link {
    type Network = Link;

    async fn new_client(&mut self, to: u64, _: &EmptyNode) -> Link {
        Link { to, ..self.clone() }
    }
}

impl RaftNetwork<Types> for Link {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Called<AppendEntriesResponse<u64>> {
        self.reach().await.append_entries(rpc).await.map_err(|error| RemoteError::new(self.to, error).into())
    }

    async fn vote(&mut self, rpc: VoteRequest<u64>, _: RPCOption) -> Called<VoteResponse<u64>> {
        self.reach().await.vote(rpc).await.map_err(|error| RemoteError::new(self.to, error).into())
    }

    async fn install_snapshot(
        &mut self,
        rpc: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Called<InstallSnapshotResponse<u64>, InstallSnapshotError> {
        self.reach()
            .await
            .install_snapshot(rpc)
            .await
            .map_err(|error| RemoteError::new(self.to, error).into())
    }
}

#[derive(Default)]
struct State {
    vote: Option<Vote<u64>>,
    log: BTreeMap<u64, Entry<Types>>,
    purged: Option<LogId<u64>>,
    applied: Meta,
    snapshot: Option<Meta>,
}

#[derive(Clone, Default)]
struct Store {
    state: Arc<Mutex<State>>,
    purge_begins: Arc<Notify>,
}

impl Store {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> Stored<Vec<Entry<Types>>> {
        Ok(self.state().log.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Store;

    async fn get_log_reader(&mut self) -> Store {
        self.clone()
    }

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let state = self.state();
        let last_log_id = state.log.values().last().map(|last| last.log_id).or(state.purged);
        Ok(LogState { last_purged_log_id: state.purged, last_log_id })
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(self.state().vote)
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.state().vote = Some(*vote);
        Ok(())
    }

    async fn append<I: IntoIterator<Item = Entry<Types>>>(
        &mut self,
        entries: I,
        done: LogFlushed<Types>,
    ) -> Stored<()> {
        self.state().log.extend(entries.into_iter().map(|entry| (entry.log_id.index, entry)));
        done.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Stored<()> {
        self.state().log.retain(|index, _| *index < from.index);
        Ok(())
    }

    async fn purge(&mut self, last: LogId<u64>) -> Stored<()> {
        self.purge_begins.notify_one();
        sleep(PURGE_TIME).await;
        self.state().log.retain(|index, _| *index > last.index);
        self.state().purged = Some(last);
        Ok(())
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    async fn build_snapshot(&mut self) -> Stored<Snapshot<Types>> {
        let meta = self.state().applied.clone();
        self.state().snapshot = Some(meta.clone());
        Ok(Snapshot { meta, snapshot: Box::default() })
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotBuilder = Store;

    async fn get_snapshot_builder(&mut self) -> Store {
        self.clone()
    }

    async fn applied_state(&mut self) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        let applied = self.state().applied.clone();
        Ok((applied.last_log_id, applied.last_membership))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> Stored<Vec<()>> {
        let mut responses = Vec::new();
        for Entry { log_id, payload } in entries {
            self.state().applied.last_log_id = Some(log_id);
            if let EntryPayload::Membership(nodes) = payload {
                self.state().applied.last_membership = StoredMembership::new(Some(log_id), nodes);
            }
            responses.push(());
        }
        Ok(responses)
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &Meta, _: Box<Cursor<Vec<u8>>>) -> Stored<()> {
        self.state().applied = meta.clone();
        self.state().snapshot = Some(meta.clone());
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<Types>>> {
        Ok(self.state().snapshot.clone().map(|meta| Snapshot { meta, snapshot: Box::default() }))
    }
}

//! crdts promises that replicas converge in two ways. `merge` is commutative, associative and idempotent, so
//! states may be exchanged in any order. And operations converge if those of each actor are applied in the
//! order in which it made them, even more than once. Both hold for a `Map` whose values are CRDTs, if each
//! edit has the context of a read of the same key.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};

use crdts::{CmRDT, CvRDT, Map, Orswot};
use rumormill::prelude::*;
use rumormill::replicas::Replicas;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};

const RESEND_INTERVAL: Span = Span::from_millis(500);

/// An edit of a map of sets. A plain set ignores the key.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Add { key: u8, member: u8 },
    RemoveSmallest { key: u8 },
    Clear { key: u8 },
}
impl Update for Edit {}

type View = BTreeMap<String, BTreeSet<u8>>;
type Set = Orswot<u8, String>;
type MapOfSets = Map<u8, Set, String>;

trait Crdt: CmRDT<Op: Clone + Debug> + CvRDT + Clone + Default + 'static {
    fn make_op(&self, edit: Edit, actor: String) -> Self::Op;
    fn view(&self) -> View;
}

fn to_members(set: &Set) -> BTreeSet<u8> {
    set.read().val.into_iter().collect()
}

fn remove_smallest(set: &Set) -> <Set as CmRDT>::Op {
    let member = to_members(set).pop_first().unwrap_or_default();
    set.rm(member, set.contains(&member).derive_rm_ctx())
}

impl Crdt for Set {
    fn make_op(&self, edit: Edit, actor: String) -> Self::Op {
        match edit {
            Edit::Add { member, .. } => self.add(member, self.read_ctx().derive_add_ctx(actor)),
            Edit::RemoveSmallest { .. } => remove_smallest(self),
            Edit::Clear { .. } => self.rm_all(to_members(self), self.read().derive_rm_ctx()),
        }
    }

    fn view(&self) -> View {
        View::from([("members".into(), to_members(self))])
    }
}

impl Crdt for MapOfSets {
    fn make_op(&self, edit: Edit, actor: String) -> Self::Op {
        match edit {
            Edit::Add { key, member } => {
                self.update(key, self.get(&key).derive_add_ctx(actor), |set, ctx| set.add(member, ctx))
            }
            Edit::RemoveSmallest { key } => {
                self.update(key, self.get(&key).derive_add_ctx(actor), |set, _| remove_smallest(set))
            }
            Edit::Clear { key } => self.rm(key, self.get(&key).derive_rm_ctx()),
        }
    }

    fn view(&self) -> View {
        self.iter().map(|entry| (entry.val.0.to_string(), to_members(entry.val.1))).collect()
    }
}

/// A state in a message. Its text is its view, because that of the state has the order of a `HashMap`.
#[derive(Clone)]
struct State<C>(C);

impl<C: Crdt> Debug for State<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "State({:?})", self.0.view())
    }
}

/// A replica that sends its whole state to its peers.
struct StateReplica<C>(C);

impl<C: Crdt> Node for StateReplica<C> {
    type Workload = Convergence<Edit, View>;
    type Config = ();
    type Message = Opaque<State<C>>;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), RESEND_INTERVAL);
        StateReplica(C::default())
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Update { update } = request else {
            return ctx.reply(call, Response::ReadOk { state: self.0.view() });
        };
        self.0.apply(self.0.make_op(update, ctx.me().to_string()));
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, _: NodeId, Opaque(State(state)): Self::Message, _: &mut Context<'_, Self>) {
        self.0.merge(state);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Opaque(State(self.0.clone())));
        }
        ctx.set_timer((), RESEND_INTERVAL);
    }
}

#[derive(Clone, Debug)]
enum Message<Op> {
    Ops { first: usize, ops: Vec<Op> },
    Ack { count: usize },
}

/// A replica that sends its operations to each peer, which applies each of them once, and in order.
struct OpReplica<C: Crdt> {
    state: C,
    own_ops: Vec<C::Op>,
    acked_counts: BTreeMap<NodeId, usize>,
    applied_counts: BTreeMap<NodeId, usize>,
}

impl<C: Crdt> Node for OpReplica<C> {
    type Workload = Convergence<Edit, View>;
    type Config = ();
    type Message = Opaque<Message<C::Op>>;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), RESEND_INTERVAL);
        let acked_counts = ctx.peers().map(|peer| (peer, 0)).collect();
        OpReplica { state: C::default(), own_ops: Vec::new(), acked_counts, applied_counts: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Update { update } = request else {
            return ctx.reply(call, Response::ReadOk { state: self.state.view() });
        };
        let op = self.state.make_op(update, ctx.me().to_string());
        self.state.apply(op.clone());
        self.own_ops.push(op);
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, from: NodeId, Opaque(message): Self::Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Ops { first, ops } => {
                let count = self.applied_counts.entry(from).or_default();
                for op in ops.into_iter().skip(*count - first) {
                    self.state.apply(op);
                    *count += 1;
                }
                ctx.send(from, Opaque(Message::Ack { count: *count }));
            }
            Message::Ack { count } => _ = self.acked_counts.insert(from, count),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for (&peer, &first) in &self.acked_counts {
            if first < self.own_ops.len() {
                ctx.send(peer, Opaque(Message::Ops { first, ops: self.own_ops[first..].to_vec() }));
            }
        }
        ctx.set_timer((), RESEND_INTERVAL);
    }
}

fn assert_convergence<N: Node<Workload = Convergence<Edit, View>>>(name: &str) {
    let scenario = serde_json::json!({
        "name": name, "nodes": 3, "protocol": { "replica": {} },
        "network": { "latency": { "exponential": { "mean": "20ms" } } },
        "workload": { "convergence": {} },
        "nemesis": { "kinds": ["partition", "pause", "flaky", "slow"], "interval": "1s" }
    });
    storms::<N>(&scenario.to_string()).assert_pass_within(Budget::Seconds(15));
}

#[test]
fn sets_converge_by_states() {
    assert_convergence::<StateReplica<Set>>("crdts-set-states");
}

#[test]
fn sets_converge_by_operations() {
    assert_convergence::<OpReplica<Set>>("crdts-set-operations");
}

#[test]
fn maps_converge_by_states() {
    assert_convergence::<StateReplica<MapOfSets>>("crdts-map-states");
}

#[test]
fn defect_maps_diverge_by_operations() {
    assert_convergence::<OpReplica<MapOfSets>>("crdts-map-operations");
}

/// `maps_converge_by_states` misses this defect, because further merges make the replicas agree again.
#[test]
fn defect_maps_depend_on_the_order_of_merges() {
    let create = |id: NodeId| (id.to_string(), MapOfSets::default());
    let edit = |(actor, map): &mut (String, MapOfSets), edit: &Edit| {
        map.apply(map.make_op(edit.clone(), actor.clone()));
    };
    Replicas::new("crdts-map-merges", create, edit, |(_, map)| map.view())
        .pull(|(_, to), (_, from)| to.merge(from.clone()))
        .assert_pass_within(Budget::Seconds(5));
}

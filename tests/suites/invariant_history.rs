//! Invariants about history, and the durable states of nodes that are down.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::DerefMut;
use std::panic::{AssertUnwindSafe, catch_unwind};

use rumormill::cluster::{Cluster, FaultKind, NodeSet, ms, secs};
use rumormill::library::Opaque;
use rumormill::node::{Call, Context, Data, Durability, Invariants, Node, Role, Roles};
use rumormill::run::{of, read};
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill::{NodeId, Value};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
struct Disk {
    term: u64,
    log: Vec<u64>,
}

/// What a request tells a [`Puppet`] to do.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Step {
    Term(u64),
    Log(Vec<u64>),
    Commit(usize),
    Lead,
    Sync,
    /// Starts a background sync, after which the node answers this many waiting requests.
    StartSync(usize),
    /// Lets the request wait for its response.
    Wait,
    TellItself,
    /// Sends these steps to n1.
    Tell(Vec<Step>),
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Follow { steps: Vec<Step> },
}

use Step::{Commit, Lead, Log, StartSync, Sync, Tell, TellItself, Term, Wait};

/// Has the state of a Raft node, and changes it as it is told. It restarts from the term 9 with the term 8.
struct Puppet<const ROLE: usize = 0> {
    disk: Disk,
    commit: usize,
    leads: bool,
    waiting: Vec<(Call, Value)>,
}

impl<const ROLE: usize> Role for Puppet<ROLE> {
    const NAME: &'static str = ["first", "second", "third"][ROLE];
}

impl<const ROLE: usize> Puppet<ROLE> {
    fn follow(&mut self, steps: Vec<Step>, ctx: &mut Context<'_, Self>) {
        for step in steps {
            match step {
                Term(term) => self.disk.term = term,
                Log(log) => self.disk.log = log,
                Commit(commit) => self.commit = commit,
                Lead => self.leads = true,
                Sync => ctx.sync(&self.disk),
                StartSync(count) => ctx.start_sync(&self.disk, count),
                Wait => {}
                TellItself => ctx.send(ctx.me(), Message::Follow { steps: Vec::new() }),
                Tell(steps) => ctx.send(NodeId(1), Message::Follow { steps }),
            }
        }
    }
}

impl<const ROLE: usize> Node for Puppet<ROLE> {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = ();
    type Message = Message;
    type Timer = usize;
    type Durable = Disk;

    fn start((): &(), mut disk: Disk, _: &mut Context<'_, Self>) -> Self {
        if disk.term == 9 {
            disk.term = 8;
        }
        Puppet { disk, commit: 0, leads: false, waiting: Vec::new() }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let steps: Vec<Step> = echo.read().unwrap();
        let must_wait = matches!(steps.last(), Some(Wait));
        self.follow(steps, ctx);
        if must_wait {
            self.waiting.push((call, echo));
        } else {
            ctx.reply(call, Response::EchoOk { echo });
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Follow { steps }: Message, ctx: &mut Context<'_, Self>) {
        self.follow(steps, ctx);
    }

    fn on_timer(&mut self, count: usize, ctx: &mut Context<'_, Self>) {
        for (call, echo) in self.waiting.drain(..count) {
            ctx.reply(call, Response::EchoOk { echo });
        }
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts("term", |node| node.disk.term, |old, new| old <= new)
            .monotonic("commit", |node| node.commit, |old, new| old <= new)
            .monotonic_across_restarts(
                "stays",
                |node| (node.disk.log.clone(), node.commit),
                |(old, commit), (new, _)| new.starts_with(&old[..*commit]),
            )
            .agreed("leader", |id, node| node.leads.then_some((node.disk.term, id)))
            .agreed("slot", |_, node| (0..).zip(node.disk.log[..node.commit].to_vec()))
            .always("no disk has the term 77", |view| view.down_nodes().all(|(_, disk)| disk.term != 77))
    }
}

type ThreeRoles = Roles<Puppet<0>, Roles<Puppet<1>, Puppet<2>>>;

fn to_request(steps: &[Step]) -> Request {
    Request::Echo { echo: Value::from_serialize(&steps).unwrap() }
}

fn tell<N: Node<Workload = Echo>>(cluster: &mut Cluster<N>, node: u32, steps: &[Step]) {
    cluster.call(node, to_request(steps)).unwrap();
}

fn start<N: Node<Workload = Echo>>(seed: u64) -> Cluster<N> {
    Cluster::<N>::new(3).seed(seed).sync_time(ms(10)).start()
}

fn reboot<N: Node<Workload = Echo>>(cluster: &mut Cluster<N>, node: u32) {
    cluster.crash(node);
    cluster.restart(node);
}

/// Returns the text of the violation that the action causes.
fn expect_violation<N: Node<Workload = Echo>>(
    mut cluster: Cluster<N>,
    action: impl FnOnce(&mut Cluster<N>),
) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| action(&mut cluster))).unwrap_err();
    *panic.downcast::<String>().unwrap()
}

#[test]
fn a_value_that_falls_is_reported_with_node_values_and_times() {
    let mut cluster = start::<Puppet>(0);
    tell(&mut cluster, 1, &[Term(5)]);
    tell(&mut cluster, 2, &[Term(1)]);
    cluster.run_for(secs(1));
    assert_eq!(
        expect_violation(cluster, |cluster| tell(cluster, 1, &[Term(3)])),
        "the invariant \"term\" does not hold after the event at 1.00 s: n1 had 5 at 0.000 s, and now has 3"
    );
}

/// In a whole run, such messages take the fast path of the simulator.
#[test]
fn the_receiver_of_a_message_is_observed() {
    let to_operation = |at: &str, term| {
        let request = serde_json::json!({ "type": "echo", "echo": [Tell(vec![Term(term)])] });
        serde_json::json!({ "at": at, "node": "n0", "request": request })
    };
    let file = serde_json::json!({
        "name": "x", "nodes": 2, "protocol": { "puppet": {} }, "workload": { "echo": {} },
        "operations": [to_operation("1s", 5), to_operation("2s", 3)], "network": { "latency": "10ms" },
    });
    let summary = of::<Puppet>().run(&read(of::<Puppet>(), "x", &file.to_string()).unwrap(), None, None);
    let text = &summary.problems[0].text;
    assert!(text.ends_with("2.01 s: n1 had 5 at 1.01 s, and now has 3"), "{text}");
}

#[test]
fn a_restart_resets_only_a_volatile_value() {
    let mut cluster = start::<Puppet>(0);
    tell(&mut cluster, 0, &[Term(5), Log(vec![1, 2]), Sync, Commit(2)]);
    reboot(&mut cluster, 0);
    tell(&mut cluster, 0, &[Term(9), Sync]);
    let text = expect_violation(cluster, |cluster| reboot(cluster, 0));
    assert!(text.contains("n0 had 9 at 0.020 s, has restarted, and now has 8"), "{text}");

    let mut cluster = start::<Puppet>(0);
    tell(&mut cluster, 0, &[Log(vec![1, 2]), Commit(2)]);
    assert!(expect_violation(cluster, |cluster| tell(cluster, 0, &[Commit(1)])).contains("\"commit\""));
}

#[test]
fn a_committed_entry_stays_after_the_commit_index_has_restarted() {
    let mut cluster = start::<Puppet>(0);
    tell(&mut cluster, 0, &[Log(vec![1, 2]), Sync, Commit(1)]);
    reboot(&mut cluster, 0);
    tell(&mut cluster, 0, &[Log(vec![1, 3])]);
    reboot(&mut cluster, 0);
    let text = expect_violation(cluster, |cluster| tell(cluster, 0, &[Log(vec![])]));
    assert!(text.contains("\"stays\"") && text.contains("had ([1, 2], 1)"), "{text}");
}

#[test]
fn a_node_need_not_keep_what_its_disk_has_lost() {
    let mut lossy_count = 0;
    for seed in 0..10 {
        let mut cluster = start::<Puppet>(seed);
        tell(&mut cluster, 0, &[Term(5)]);
        reboot(&mut cluster, 0);
        lossy_count += u32::from(cluster.node(0).disk.term == 0);

        // The handler has not got beyond its sync, so the node has neither had the term 7 nor led it.
        cluster.send(1, to_request(&[Term(6), Sync, Term(7), Lead]));
        let kill = FaultKind::Kill(NodeSet::from_nodes([NodeId(1)]));
        cluster.begin(kill);
        cluster.restart(1);
        assert_eq!(cluster.node(1).disk.term, 6);
        tell(&mut cluster, 2, &[Term(7), Log(vec![1]), Sync, Lead, Commit(1)]);

        cluster.wipe(2);
        cluster.restart(2);
        tell(&mut cluster, 2, &[Log(vec![2]), Commit(1)]);
    }
    assert!((1..10).contains(&lossy_count), "{lossy_count}");
}

#[test]
fn a_fact_outlasts_the_crash_of_its_node() {
    for steps in [&[Term(3), Lead][..], &[Term(3), Lead, Sync]] {
        let mut cluster = start::<Puppet>(0);
        tell(&mut cluster, 0, steps);
        cluster.crash(0);
        let text = expect_violation(cluster, |cluster| tell(cluster, 1, &[Term(3), Lead, Sync]));
        assert!(text.contains("for 3, n0 had n0 at 0.0") && text.ends_with("and n1 now has n1"), "{text}");
    }
}

/// Gives n0 a request every 6 ms, and then crashes it. Returns whether n1 may no longer lead the term 0.
fn is_leader_final(requests: &[&[Step]]) -> bool {
    let mut cluster = start::<Puppet>(0);
    for steps in requests {
        cluster.send(0, to_request(steps));
        cluster.run_for(ms(6));
    }
    cluster.crash(0);
    catch_unwind(AssertUnwindSafe(move || tell(&mut cluster, 1, &[Lead]))).is_err()
}

#[test]
fn a_fact_is_final_once_it_could_have_left_its_node() {
    assert!(is_leader_final(&[&[Lead, Tell(vec![]), Sync]]));
    assert!(is_leader_final(&[&[Lead, StartSync(0)]]));
    assert!(is_leader_final(&[&[Lead, StartSync(0), Wait], &[Tell(vec![]), Wait]]));
    assert!(is_leader_final(&[&[Lead, StartSync(1), Wait], &[StartSync(1), Wait]]));
    assert!(is_leader_final(&[&[StartSync(2), Wait], &[Lead, StartSync(0), Wait]]));
}

#[test]
fn a_node_may_lose_a_fact_that_it_has_kept_to_itself() {
    assert!(!is_leader_final(&[&[], &[Lead, Wait]]));
    assert!(!is_leader_final(&[&[Lead, TellItself, Wait]]));
    assert!(!is_leader_final(&[&[Lead, Wait], &[Sync, Tell(vec![])]]));
    assert!(!is_leader_final(&[&[StartSync(1), Wait], &[Lead, StartSync(1), Wait]]));
}

#[test]
fn a_fact_outlasts_a_wipe_if_another_node_has_had_it() {
    let mut cluster = start::<Puppet>(0);
    tell(&mut cluster, 0, &[Log(vec![1]), Commit(1)]);
    tell(&mut cluster, 1, &[Log(vec![1]), Commit(1)]);
    cluster.crash(1);
    cluster.wipe(0);
    cluster.restart(0);
    let text = expect_violation(cluster, |cluster| tell(cluster, 0, &[Log(vec![2]), Commit(1)]));
    assert!(text.contains("\"slot\""), "{text}");
}

#[test]
fn a_view_has_the_state_with_which_a_node_would_restart() {
    for seed in 0..10 {
        let mut cluster = start::<Puppet>(seed);
        for node in 0..3 {
            tell(&mut cluster, node, &[Term(1), Sync, Term(2)]);
        }
        assert_eq!(cluster.view().down_nodes().count(), 0);

        cluster.crash(0);
        cluster.begin(FaultKind::Kill(NodeSet::from_nodes([NodeId(1)])));
        cluster.wipe(2);
        let terms: Vec<u64> = cluster.view().down_nodes().map(|(_, disk)| disk.term).collect();
        assert_eq!((&terms[1..], cluster.view().down_node(NodeId(3))), (&[2, 0][..], None));

        cluster.restart(0);
        assert_eq!(cluster.node(0).disk.term, terms[0]);
    }
}

#[test]
fn each_role_has_its_own_history_and_disks() {
    let mut cluster = start::<ThreeRoles>(0);
    for node in 0..3 {
        tell(&mut cluster, node, &[Term(3), Lead, Log(vec![u64::from(node)]), Sync]);
        cluster.crash(node);
    }

    let view = cluster.view();
    let second: Vec<_> = view.down_nodes_of::<Puppet<1>>().map(|(id, disk)| (id, disk.log[0])).collect();
    let third: Vec<_> = view.down_nodes_of::<Puppet<2>>().map(|(id, disk)| (id, disk.log[0])).collect();
    assert_eq!((second, third), (vec![(NodeId(1), 1)], vec![(NodeId(2), 2)]));
    drop(cluster);

    for node in 0..3 {
        let mut cluster = start::<ThreeRoles>(0);
        tell(&mut cluster, node, &[Term(9), Sync]);
        let text = expect_violation(cluster, |cluster| reboot(cluster, node));
        assert!(text.contains(&format!("{}0 had 9", ["first", "second", "third"][node as usize])), "{text}");

        let mut cluster = start::<ThreeRoles>(0);
        tell(&mut cluster, node, &[Term(77), Sync]);
        assert!(expect_violation(cluster, |cluster| cluster.crash(node)).contains("the term 77"));
    }
}

/// A count that neither `Debug` nor `Hash` shows.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Hidden(u64);

impl fmt::Debug for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Hidden")
    }
}

impl Hash for Hidden {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Counts its requests, and never syncs. It forgets the count 2 at a restart.
struct Counter<D>(D);

impl<D: Data + Default + DerefMut<Target = Hidden>> Node for Counter<D> {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = D;

    fn start((): &(), disk: D, _: &mut Context<'_, Self>) -> Self {
        Counter(if disk.0 == 2 { D::default() } else { disk })
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.0.0 += 1;
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &D {
        &self.0
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().monotonic_across_restarts("count", |node| node.0.0, u64::le)
    }
}

fn check_hidden_losses<D: Data + Default + DerefMut<Target = Hidden>>() {
    let mut lossy_count = 0;
    for seed in 0..10 {
        let mut cluster = start::<Counter<D>>(seed);
        tell(&mut cluster, 0, &[]);
        tell(&mut cluster, 1, &[]);
        reboot(&mut cluster, 0);
        if cluster.node(0).0.0 == 0 {
            lossy_count += 1;
            continue;
        }
        drop(cluster);

        // A crash with this seed and at this time loses nothing, so it does not excuse the node.
        let mut cluster = start::<Counter<D>>(seed);
        tell(&mut cluster, 0, &[]);
        tell(&mut cluster, 0, &[]);
        assert!(expect_violation(cluster, |cluster| reboot(cluster, 0)).contains("n0 had 2"));
    }
    assert!((1..10).contains(&lossy_count), "{lossy_count}");
}

#[test]
fn a_node_need_not_keep_a_lost_write_that_its_hash_leaves_out() {
    check_hidden_losses::<Opaque<Hidden>>();
    check_hidden_losses::<Box<Hidden>>();
}

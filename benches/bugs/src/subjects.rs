//! The protocols of the benchmark, each with its scenario and its bugs.

use bugs::held_out::hinted_flood::HintedFlood;
use bugs::held_out::id_blocks::IdBlocks;
use bugs::held_out::primary::Replica;
use bugs::held_out::pull_set::PullSet;
use bugs::ledger;
use bugs::log_store::LogStore;
use bugs::members::Members;
use bugs::paxos::Paxos;
use bugs::raft::Raft;
use bugs::searches::Search;
use bugs::unseen::abd::Abd;
use bugs::unseen::delta_set::DeltaSet;
use bugs::unseen::log_counter::LogCounter;
use bugs::unseen::viewstamped::Viewstamped;
use clap::ValueEnum;
use rumormill::node::Node;
use rumormill::protocol::Protocols;
use rumormill::run::{Protocol, of};
use rumormill::workload::Workload;
use rumormill::workload::lin_kv::LinKv;
use serde_json::{Value, json};

/// The name that stands for a protocol without any bug.
pub(crate) const NO_BUG: &str = "none";

/// A protocol with one scenario, and the bugs that are hunted with it.
pub(crate) struct Subject {
    /// The name of its file in scenarios/.
    pub(crate) name: &'static str,
    pub(crate) bugs: Vec<&'static str>,
    pub(crate) protocol: &'static dyn Protocol,
    test: RunSearch,
    /// `None` unless it is a store of registers.
    clients: Option<RunSearch>,
    harness: RunSearch,
    moonpool: RunSearch,
}

type RunSearch = fn(Search<'_>);

/// Who searches.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Way {
    /// A `Test` with the workload.
    Test,
    /// A `Test` with clients as code.
    Clients,
    /// The hand-written test.
    Harness,
    Moonpool,
}

fn subject<N: Node<Workload: Workload>>(name: &'static str, bugs: &'static str) -> Subject {
    Subject {
        name,
        bugs: bugs.split_whitespace().collect(),
        protocol: of::<N>(),
        test: |search| search.test_workload::<N>(),
        clients: None,
        harness: |search| search.run_harness::<N>(),
        moonpool: |search| search.run_moonpool::<N>(),
    }
}

fn store<N: Node<Workload = LinKv>>(name: &'static str, bugs: &'static str) -> Subject {
    Subject { clients: Some(|search| search.test_clients::<N>()), ..subject::<N>(name, bugs) }
}

pub(crate) fn list_subjects() -> Vec<Subject> {
    vec![
        store::<Raft>(
            "raft",
            "ForgetsVote CountsOldVotes VotesByLength AcksBeforeSync FollowsOldLeader SkipsTermCheck
             AlwaysTruncates CommitsOldTerms ReadsLocally KeepsCalls",
        ),
        subject::<Members>("members-4", "ChangesTooEarly"),
        subject::<Members>("members-5", "OverlapsChanges KeepsDiscardedVoters"),
        subject::<Paxos>(
            "paxos-3",
            "TakesFirstValue KeepsOldBallot RestartRaisesBallots RestartLowersPromise",
        ),
        // Among three nodes this bug does no harm.
        subject::<Paxos>("paxos-5", "AcceptsWithoutPromise"),
        subject::<DeltaSet>("delta-set", "ClampsToBuffer AcksKnownEarly"),
        subject::<LogCounter>("log-counter", "KeepsGeneration RepairsListedLogs RetiresGenerations"),
        store::<Abd>("abd", "RetriesFromStart DefersIncarnation"),
        subject::<Viewstamped>("viewstamped", "RestartsAsNormal JoinsByTruncating RepeatsStartView"),
        subject::<HintedFlood>("hinted-flood", "SkipsRepair"),
        subject::<PullSet>("pull-set", "MixesResponses TrimsResponse NeglectsPeers"),
        subject::<IdBlocks>("id-blocks", "MiscountsGrants RevivesClaim"),
        store::<Replica>("primary", "RepeatsRequest MiscountsQuorum MisranksCandidate AssumesRole"),
        subject::<ledger::Member>("ledger", "OldTermCommit LazyVote StaleAck"),
        subject::<LogStore>(
            "log-store",
            "IgnoresChecksum KeepsTornTail RenamesUnsynced LeavesRenameUnsynced LeavesCreationUnsynced
             CutsLogFirst RepairsInPlace TrustsCache RemovesBeforeRename ForgetsFlush RetriesSync
             KeepsShortWrite",
        ),
    ]
}

pub(crate) fn list_protocols() -> Protocols {
    rumormill::protocol::all()
        .and::<Raft>("raft")
        .and::<Members>("members")
        .and::<Paxos>("paxos")
        .and::<DeltaSet>("delta-set")
        .and::<LogCounter>("log-counter")
        .and::<Abd>("abd")
        .and::<Viewstamped>("viewstamped")
        .and::<HintedFlood>("hinted-flood")
        .and::<PullSet>("pull-set")
        .and::<IdBlocks>("id-blocks")
        .and::<Replica>("primary")
        .and::<ledger::Member>("ledger")
        .and::<LogStore>("log-store")
}

impl Subject {
    pub(crate) fn find_search(&self, way: Way) -> Option<RunSearch> {
        match way {
            Way::Test => Some(self.test),
            Way::Clients => self.clients,
            Way::Harness => Some(self.harness),
            Way::Moonpool => Some(self.moonpool),
        }
    }

    /// Returns the text of its scenario, with a bug switched on.
    pub(crate) fn to_scenario_text(&self, bug: &str) -> crate::Result<String> {
        let path = format!("{}/scenarios/{}.json", env!("CARGO_MANIFEST_DIR"), self.name);
        let mut scenario: Value = serde_json::from_slice(&std::fs::read(path)?)?;
        for settings in scenario["protocol"].as_object_mut().into_iter().flat_map(|map| map.values_mut()) {
            settings["bug"] = json!((bug != NO_BUG).then_some(bug));
        }
        Ok(scenario.to_string())
    }
}

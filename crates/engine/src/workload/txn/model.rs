//! Consistency models: which model is stronger than which, and which anomalies each one forbids.
//!
//! The definitions are Elle's, after Adya ("Weak Consistency", 1999), Bailis and others ("Highly Available
//! Transactions", 2013) and Cerone and others ("A Framework for Transactional Consistency Models", 2015).
//! This module knows no history.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kind::{Kind, Shape, TxnOrdering};

/// A consistency model.
/// Models for single keys, such as "linearizable", are accepted but forbid nothing here, as in Maelstrom.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the names come from the literature; see `forbids`")]
pub enum Model {
    ReadUncommitted,
    ReadCommitted,
    MonotonicAtomicView,
    MonotonicView,
    MonotonicSnapshotRead,
    CursorStability,
    ConsistentView,
    ForwardConsistentView,
    UpdateSerializable,
    ReadAtomic,
    UpdateAtomic,
    CausalCerone,
    ParallelSnapshotIsolation,
    Prefix,
    RepeatableRead,
    SnapshotIsolation,
    Serializable,
    SessionSerializable,
    StrongSessionReadUncommitted,
    StrongSessionReadCommitted,
    StrongSessionSnapshotIsolation,
    StrongSessionSerializable,
    StrongReadUncommitted,
    StrongReadCommitted,
    StrongSnapshotIsolation,
    StrictSerializable,
    Linearizable,
    Sequential,
    Causal,
    #[serde(rename = "PRAM")]
    Pram,
    WritesFollowReads,
    MonotonicReads,
    MonotonicWrites,
    ReadYourWrites,
}

use Model::*;

/// How transactions may overlap, in a model that demands one order of all commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Isolation {
    /// Transactions do not overlap.
    Serial,
    /// A transaction reads the state at its begin. Transactions that write the same key do not overlap.
    Snapshot,
    /// A transaction reads the state at its begin.
    Prefix,
}

/// What it takes to decide whether a history satisfies a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// Only the anomalies that the model forbids: without them, there is an order of the versions that
    /// satisfies it.
    ByAnomalies,
    /// Also a search for an order of the versions.
    BySearch(Isolation),
    /// The judge checks only a part of the model. The text says what it leaves out.
    Partial(&'static str),
}

const ALL: [Model; 34] = [
    ReadUncommitted,
    ReadCommitted,
    MonotonicAtomicView,
    MonotonicView,
    MonotonicSnapshotRead,
    CursorStability,
    ConsistentView,
    ForwardConsistentView,
    UpdateSerializable,
    ReadAtomic,
    UpdateAtomic,
    CausalCerone,
    ParallelSnapshotIsolation,
    Prefix,
    RepeatableRead,
    SnapshotIsolation,
    Serializable,
    SessionSerializable,
    StrongSessionReadUncommitted,
    StrongSessionReadCommitted,
    StrongSessionSnapshotIsolation,
    StrongSessionSerializable,
    StrongReadUncommitted,
    StrongReadCommitted,
    StrongSnapshotIsolation,
    StrictSerializable,
    Linearizable,
    Sequential,
    Causal,
    Pram,
    WritesFollowReads,
    MonotonicReads,
    MonotonicWrites,
    ReadYourWrites,
];

impl Model {
    /// Returns the model for one of Elle's aliases, such as Adya's "PL-2" for read committed.
    pub(super) fn from_alias(name: &str) -> Option<Model> {
        Some(match name {
            "PL-1" => ReadUncommitted,
            "PL-2" => ReadCommitted,
            "PL-2L" => MonotonicView,
            "PL-MSR" => MonotonicSnapshotRead,
            "PL-CS" => CursorStability,
            "PL-2+" => ConsistentView,
            "PL-FCV" => ForwardConsistentView,
            "PL-3U" => UpdateSerializable,
            "ROLA" => UpdateAtomic,
            "PL-2.99" => RepeatableRead,
            "PL-SI" => SnapshotIsolation,
            "PL-3" | "conflict-serializable" => Serializable,
            // Elle forbids no anomaly in these two models, so they map to another model that forbids none.
            "1SR" | "view-serializable" => SessionSerializable,
            "strong-session-PL-1" => StrongSessionReadUncommitted,
            "strong-session-PL-2" => StrongSessionReadCommitted,
            "strong-PL-1" => StrongReadUncommitted,
            "strong-PL-2" => StrongReadCommitted,
            "strong-serializable" | "PL-SS" => StrictSerializable,
            _ => return None,
        })
    }

    /// Returns the models that this one directly implies, without the transitive closure.
    fn directly_implied(self) -> &'static [Model] {
        match self {
            ReadUncommitted | SessionSerializable => &[],
            ReadCommitted => &[ReadUncommitted],
            MonotonicAtomicView | MonotonicView | MonotonicSnapshotRead | CursorStability => &[ReadCommitted],
            ConsistentView => &[CursorStability, MonotonicView],
            ForwardConsistentView => &[ConsistentView],
            UpdateSerializable => &[ForwardConsistentView],
            ReadAtomic => &[MonotonicAtomicView],
            UpdateAtomic | CausalCerone => &[ReadAtomic],
            ParallelSnapshotIsolation => &[CausalCerone, UpdateAtomic],
            Prefix => &[CausalCerone],
            RepeatableRead => &[CursorStability, MonotonicAtomicView],
            SnapshotIsolation => {
                &[ForwardConsistentView, MonotonicSnapshotRead, ParallelSnapshotIsolation, Prefix]
            }
            Serializable => &[RepeatableRead, SnapshotIsolation, UpdateSerializable],
            StrongSessionReadUncommitted => &[ReadUncommitted],
            StrongSessionReadCommitted => &[ReadCommitted, StrongSessionReadUncommitted],
            StrongSessionSnapshotIsolation => &[SnapshotIsolation, StrongSessionReadCommitted],
            StrongSessionSerializable => &[Serializable, StrongSessionSnapshotIsolation],
            StrongReadUncommitted => &[StrongSessionReadUncommitted],
            StrongReadCommitted => &[StrongSessionReadCommitted, StrongReadUncommitted],
            StrongSnapshotIsolation => &[StrongSessionSnapshotIsolation, StrongReadCommitted],
            StrictSerializable => {
                &[StrongSessionSerializable, StrongSnapshotIsolation, SessionSerializable, Linearizable]
            }
            Linearizable => &[Sequential],
            Sequential => &[Causal],
            Causal => &[WritesFollowReads, Pram],
            Pram => &[MonotonicReads, MonotonicWrites, ReadYourWrites],
            WritesFollowReads | MonotonicReads | MonotonicWrites | ReadYourWrites => &[],
        }
    }

    /// Returns the anomalies that this model forbids in addition to those of weaker models.
    fn directly_forbidden(self) -> &'static [Kind] {
        use Kind::Cycle;
        use Shape::{G0, G1c, G2, Nonadjacent, Single};
        use TxnOrdering::{Data, Process, Realtime};
        match self {
            ReadUncommitted => &[Cycle(Data, G0), Kind::DuplicateElements, Kind::CyclicVersions],
            ReadCommitted => &[Cycle(Data, G1c), Kind::G1a, Kind::G1b],
            CursorStability | UpdateAtomic => &[Kind::LostUpdate],
            ConsistentView => &[Cycle(Data, Single)],
            ReadAtomic => &[Kind::Internal],
            RepeatableRead | Serializable => &[Cycle(Data, G2)],
            SnapshotIsolation => &[Cycle(Data, Nonadjacent)],
            StrongSessionReadUncommitted => &[Cycle(Process, G0)],
            StrongSessionReadCommitted => &[Cycle(Process, G1c)],
            StrongSessionSnapshotIsolation => &[Cycle(Process, Nonadjacent)],
            StrongSessionSerializable => &[Cycle(Process, G2)],
            StrongReadUncommitted => &[Cycle(Realtime, G0)],
            StrongReadCommitted => &[Cycle(Realtime, G1c)],
            StrongSnapshotIsolation => &[Cycle(Realtime, Nonadjacent)],
            StrictSerializable => &[Cycle(Realtime, G2)],
            MonotonicAtomicView
            | MonotonicView
            | MonotonicSnapshotRead
            | ForwardConsistentView
            | UpdateSerializable
            | CausalCerone
            | ParallelSnapshotIsolation
            | Prefix
            | SessionSerializable
            | Linearizable
            | Sequential
            | Causal
            | Pram
            | WritesFollowReads
            | MonotonicReads
            | MonotonicWrites
            | ReadYourWrites => &[],
        }
    }

    /// Returns how the judge decides this model.
    pub(super) fn decision(self) -> Decision {
        match self {
            ReadUncommitted
            | ReadCommitted
            | StrongSessionReadUncommitted
            | StrongSessionReadCommitted
            | StrongReadUncommitted
            | StrongReadCommitted => Decision::ByAnomalies,
            RepeatableRead | Serializable | StrongSessionSerializable | StrictSerializable => {
                Decision::BySearch(Isolation::Serial)
            }
            SnapshotIsolation | StrongSessionSnapshotIsolation | StrongSnapshotIsolation => {
                Decision::BySearch(Isolation::Snapshot)
            }
            Prefix => Decision::BySearch(Isolation::Prefix),
            MonotonicAtomicView | MonotonicView | MonotonicSnapshotRead => Decision::Partial(
                "everything beyond read-committed, such as reads that show only a part of a transaction",
            ),
            CursorStability => Decision::Partial("updates that are lost to a write without a read"),
            ReadAtomic | UpdateAtomic => Decision::Partial("reads that show only a part of a transaction"),
            CausalCerone | ParallelSnapshotIsolation => Decision::Partial(
                "reads that show only a part of a transaction, or an effect without its cause",
            ),
            ConsistentView | ForwardConsistentView => {
                Decision::Partial("cycles that depend on an order of writes which no read shows")
            }
            UpdateSerializable => Decision::Partial(
                "write skew, and cycles that depend on an order of writes which no read shows",
            ),
            SessionSerializable | Linearizable | Sequential | Causal | Pram | WritesFollowReads
            | MonotonicReads | MonotonicWrites | ReadYourWrites => Decision::Partial(
                "any order of the transactions, for which Maelstrom's checker has no rule here either",
            ),
        }
    }

    /// Returns whether this model is equal to `other` or stronger.
    fn is_at_least(self, other: Model) -> bool {
        self == other || self.directly_implied().iter().any(|weaker| weaker.is_at_least(other))
    }

    /// Returns whether a history with this kind of anomaly violates the model.
    #[doc(hidden)]
    pub fn forbids(self, kind: Kind) -> bool {
        self.directly_forbidden().iter().any(|forbidden| kind.implies(*forbidden))
            || self.directly_implied().iter().any(|weaker| weaker.forbids(kind))
    }

    /// Returns the name that Maelstrom prints.
    fn maelstrom_name(self) -> String {
        if self == StrictSerializable { "strong-serializable".to_owned() } else { self.name() }
    }

    /// Returns the name in a scenario.
    pub(super) fn name(self) -> String {
        let json = serde_json::to_string(&self).expect("a word can be written as JSON");
        json.trim_matches('"').to_owned()
    }
}

/// Returns each of `models` once, leaving out those that another of them implies.
pub(super) fn strongest(models: &[Model]) -> Vec<Model> {
    let mut strongest = Vec::new();
    for model in ALL.into_iter().filter(|model| models.contains(model)) {
        let is_implied = models.iter().any(|other| *other != model && other.is_at_least(model));
        if !is_implied {
            strongest.push(model);
        }
    }
    strongest
}

/// Returns the strongest ordering of transactions that any of these models requires: real time, session, or
/// only data dependencies.
///
/// Real time includes session order, because a client runs one transaction at a time.
pub(super) fn required_ordering(models: &[Model]) -> TxnOrdering {
    // G0 is the cycle whose other edges are all write dependencies. Every model that requires an ordering
    // forbids at least this cycle with it.
    for ordering in [TxnOrdering::Realtime, TxnOrdering::Process] {
        if models.iter().any(|model| model.forbids(Kind::Cycle(ordering, Shape::G0))) {
            return ordering;
        }
    }
    TxnOrdering::Data
}

/// Returns the names of the models that forbid any of these anomalies, as
/// `(weakest models, all other models)`.
pub(super) fn violated_models(kinds: &[Kind]) -> (Vec<String>, Vec<String>) {
    let mut violated = ALL.to_vec();
    violated.retain(|model| kinds.iter().any(|kind| model.forbids(*kind)));

    let mut weakest = Vec::new();
    let mut stronger = Vec::new();
    for model in &violated {
        let has_weaker = violated.iter().any(|weaker| weaker != model && model.is_at_least(*weaker));
        let names = if has_weaker { &mut stronger } else { &mut weakest };
        names.push(model.maelstrom_name());
    }

    weakest.sort_unstable();
    stronger.sort_unstable();
    (weakest, stronger)
}

#[cfg(test)]
mod tests {
    use Shape::*;
    use TxnOrdering::*;

    use super::*;

    fn forbidden(model: Model) -> Vec<String> {
        let plain = [
            Kind::Internal,
            Kind::DuplicateElements,
            Kind::IncompatibleOrder,
            Kind::CyclicVersions,
            Kind::FutureRead,
            Kind::G1a,
            Kind::G1b,
            Kind::DirtyUpdate,
            Kind::LostUpdate,
        ];

        let cycles = Kind::cycles(Process).chain(Kind::cycles(Realtime).skip(5));
        let all = plain.into_iter().chain(cycles.map(|(ordering, shape)| Kind::Cycle(ordering, shape)));
        let mut names: Vec<String> =
            all.filter(|kind| model.forbids(*kind)).map(|kind| kind.to_string()).collect();
        names.sort_unstable();
        names
    }

    fn names(text: &str) -> Vec<String> {
        let mut names: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
        names.sort_unstable();
        names
    }

    const UNCOMMITTED: &str = "G0 duplicate-elements cyclic-versions";
    const COMMITTED: &str = "G1a G1b G1c future-read incompatible-order dirty-update";
    const SNAPSHOT: &str = "internal lost-update G-single-item G-nonadjacent-item";

    #[test]
    fn models_forbid_the_same_anomalies_as_in_elle() {
        let check = |models: &[Model], texts: &[&str]| {
            for model in models {
                assert_eq!(forbidden(*model), names(&texts.join(" ")), "{model:?}");
            }
        };
        check(&[ReadUncommitted], &[UNCOMMITTED]);
        check(&[ReadCommitted, MonotonicAtomicView], &[UNCOMMITTED, COMMITTED]);
        check(&[ReadAtomic, CausalCerone, Prefix], &[UNCOMMITTED, COMMITTED, "internal"]);

        let repeatable = "lost-update G-single-item G-nonadjacent-item G2-item";
        check(&[RepeatableRead], &[UNCOMMITTED, COMMITTED, repeatable]);
        check(&[SnapshotIsolation], &[UNCOMMITTED, COMMITTED, SNAPSHOT]);
        let serializable = [UNCOMMITTED, COMMITTED, SNAPSHOT, "G2-item"].join(" ");
        check(&[Serializable], &[&serializable]);

        let shapes = ["G0", "G1c", "G-single-item", "G-nonadjacent-item", "G2-item"];
        let cycle_names = |ordering: &str| shapes.map(|name| format!("{name}-{ordering}"));
        let process = cycle_names("process").join(" ");
        let realtime = cycle_names("realtime").join(" ");
        check(&[StrongSessionSerializable], &[&serializable, &process]);
        check(&[StrictSerializable], &[&serializable, &process, &realtime]);
        check(&[Linearizable, Sequential, Causal, Pram], &[]);
    }

    #[test]
    fn the_weakest_broken_models_are_named_first() {
        let weakest = |kind| violated_models(&[kind]).0.join(" ");
        for (kind, expected) in [
            (Kind::Cycle(Data, G0), "read-uncommitted"),
            (Kind::Cycle(Data, G1c), "read-committed"),
            (Kind::G1a, "read-committed"),
            (Kind::G1b, "read-committed"),
            (Kind::Internal, "read-atomic"),
            (Kind::LostUpdate, "cursor-stability update-atomic"),
            (Kind::Cycle(Data, Single), "consistent-view repeatable-read"),
            (Kind::Cycle(Data, Nonadjacent), "repeatable-read snapshot-isolation"),
            (Kind::Cycle(Data, G2), "repeatable-read"),
            (Kind::Cycle(Realtime, G0), "strong-read-uncommitted"),
            (Kind::Cycle(Realtime, G1c), "strong-read-committed"),
            (Kind::Cycle(Realtime, Single), "strong-snapshot-isolation"),
            (Kind::Cycle(Realtime, G2), "strong-serializable"),
        ] {
            assert_eq!(weakest(kind), expected, "{kind}");
        }

        let expected = ["serializable", "strong-serializable", "strong-session-serializable"];
        assert_eq!(violated_models(&[Kind::Cycle(Data, G2)]).1, expected);
        assert_eq!(violated_models(&[]), (vec![], vec![]));
    }

    #[test]
    fn elles_other_names_are_accepted() {
        let config = |name: &str| {
            let json = format!(r#"{{ "consistency_models": ["{name}"] }}"#);
            serde_json::from_str::<super::super::config::Config>(&json)
                .map(|config| config.consistency_models[0])
        };
        assert_eq!(config("strict-serializable").unwrap(), StrictSerializable);
        assert_eq!(config("strong-serializable").unwrap(), StrictSerializable);

        // What the results of a failed run name can be requested.
        for model in ALL {
            assert_eq!(config(&model.maelstrom_name()).unwrap(), model);
        }

        assert_eq!(config("PL-2.99").unwrap(), RepeatableRead);
        assert!(config("PL-4").unwrap_err().to_string().contains("expected one of `read-uncommitted`"));
    }

    #[test]
    fn the_strongest_model_decides_the_required_ordering() {
        assert_eq!(required_ordering(&[StrictSerializable]), Realtime);
        assert_eq!(required_ordering(&[StrongSessionSerializable, Serializable]), Process);
        assert_eq!(required_ordering(&[Serializable]), Data);
        let is_ascending = ALL.windows(2).all(|pair| pair[0] < pair[1]);
        assert!(is_ascending, "ALL has each model once, in the order of the enum");
    }
}

//! Judges a history with the judge of a workload. The files in `judging/` have what a recorded history needs
//! besides: a run knows its initial state and has final reads, but a file may begin and end anywhere.

use rumormill_engine::base::text::capitalized;
use rumormill_engine::sim::{Counters, Observer};
use rumormill_engine::workload::broadcast::Broadcast;
use rumormill_engine::workload::counter::{GCounter, PnCounter};
use rumormill_engine::workload::echo::Echo;
use rumormill_engine::workload::g_set::GSet;
use rumormill_engine::workload::lin_kv::LinKv;
use rumormill_engine::workload::txn::config::Config as TxnConfig;
use rumormill_engine::workload::txn::{ListAppend, RwRegister};
use rumormill_engine::workload::unique_ids::UniqueIds;
use rumormill_engine::workload::{EntryOf, Outcome, RunContext, Verdict, Workload};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::id::Members;
use rumormill_node::value::Value;
use rumormill_search::{Summary, summarize};

use super::requests::{Fit, Recorded, Translation, assess, translate};
use super::{History, HistoryError, quote_keys};

mod counters;
mod events;
mod final_reads;
mod registers;
mod sets;
mod transactions;

use sets::LastReads;

/// The workloads whose histories can be judged. The aliases are the names of Jepsen's checkers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum WorkloadKind {
    #[value(aliases = ["register", "cas-register", "mutex"])]
    LinKv,
    #[value(alias = "list-append")]
    TxnListAppend,
    #[value(alias = "rw-register")]
    TxnRwRegister,
    #[value(aliases = ["set", "set-full"])]
    GSet,
    Broadcast,
    GCounter,
    #[value(alias = "counter")]
    PnCounter,
    UniqueIds,
    Echo,
}

/// What the user says about a history.
pub(crate) struct Settings {
    /// Its consistency models count.
    pub(crate) transactions: TxnConfig,
    /// The value of each register before the first write.
    pub(crate) initial: Option<Value>,
    /// Whether a transaction fails if it reads a value that the history does not write, and the last read of
    /// each process is final.
    pub(crate) is_strict: bool,
}

/// The result for a history.
pub(crate) struct Judgement {
    /// Only its verdict, problems, evidence and warnings are meaningful.
    /// Operations have their numbers in the history.
    pub(crate) summary: Summary,
    /// Remarks on the verdict, one sentence each.
    pub(crate) notes: Vec<String>,
    /// The number of operations that are drawn, if these are not all.
    pub(crate) drawn_count: Option<usize>,
    drawn: Box<dyn events::Replay>,
}

impl WorkloadKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            WorkloadKind::LinKv => LinKv::NAME,
            WorkloadKind::TxnListAppend => ListAppend::NAME,
            WorkloadKind::TxnRwRegister => RwRegister::NAME,
            WorkloadKind::GSet => GSet::NAME,
            WorkloadKind::Broadcast => Broadcast::NAME,
            WorkloadKind::GCounter => GCounter::NAME,
            WorkloadKind::PnCounter => PnCounter::NAME,
            WorkloadKind::UniqueIds => UniqueIds::NAME,
            WorkloadKind::Echo => Echo::NAME,
        }
    }

    pub(crate) fn has_transactions(self) -> bool {
        matches!(self, WorkloadKind::TxnListAppend | WorkloadKind::TxnRwRegister)
    }

    fn assess(self, history: &History<'_>) -> Fit {
        match self {
            WorkloadKind::LinKv => assess::<LinKv>(history),
            WorkloadKind::TxnListAppend => assess::<ListAppend>(history),
            WorkloadKind::TxnRwRegister => assess::<RwRegister>(history),
            WorkloadKind::GSet => assess::<GSet>(history),
            WorkloadKind::Broadcast => assess::<Broadcast>(history),
            WorkloadKind::GCounter => assess::<GCounter>(history),
            WorkloadKind::PnCounter => assess::<PnCounter>(history),
            WorkloadKind::UniqueIds => assess::<UniqueIds>(history),
            WorkloadKind::Echo => assess::<Echo>(history),
        }
    }
}

impl History<'_> {
    /// Returns the only workload that fits all operations.
    pub(crate) fn infer_workload(&self) -> Result<WorkloadKind, HistoryError> {
        match self.fitting_workloads() {
            // Without operations, every workload gives the same verdict.
            Ok(kinds) if kinds.len() == 1 || self.operations.is_empty() => Ok(kinds[0]),
            Ok(kinds) => {
                Err(HistoryError::new(format!("several workloads fit; add {}", list_options(&kinds))))
            }
            Err(error) => Err(self.explain_misfit(error)),
        }
    }

    fn explain_misfit(&self, error: HistoryError) -> HistoryError {
        let error = error.with_advice("No other workload fits the history either");
        self.ignored_keys.iter().fold(error, |error, text| error.with_advice(&capitalized(text)))
    }

    /// Returns at least one workload, or else the error of the workload that fits the most operations.
    fn fitting_workloads(&self) -> Result<Vec<WorkloadKind>, HistoryError> {
        let mut kinds = Vec::new();
        let mut errors = Vec::new();
        for kind in <WorkloadKind as clap::ValueEnum>::value_variants() {
            let Fit { count, first_error } = kind.assess(self);
            match first_error {
                // Both counters have the same judge.
                None if *kind == WorkloadKind::PnCounter && kinds.contains(&WorkloadKind::GCounter) => {}
                None => kinds.push(*kind),
                Some(error) => errors.push((count, error)),
            }
        }

        let closest = errors.into_iter().rev().max_by_key(|(count, _)| *count).map(|(_, error)| error);
        closest.filter(|_| kinds.is_empty()).map_or(Ok(kinds), Err)
    }

    pub(crate) fn judge(&self, kind: WorkloadKind, settings: &Settings) -> Result<Judgement, HistoryError> {
        let judgement = match kind {
            WorkloadKind::LinKv => {
                translate(self).map(|operations| registers::judge(self, operations, settings))
            }
            WorkloadKind::TxnListAppend => {
                translate(self).map(|txns| transactions::judge_lists(self, txns, settings))
            }
            WorkloadKind::TxnRwRegister => {
                translate(self).map(|txns| transactions::judge_registers(self, txns, settings))
            }
            WorkloadKind::GSet if settings.is_strict => sets::judge::<GSet>(self, LastReads::Final),
            WorkloadKind::GSet => sets::judge::<GSet>(self, LastReads::MayBeStale),
            WorkloadKind::Broadcast => sets::judge::<Broadcast>(self, LastReads::Final),
            WorkloadKind::GCounter => counters::judge::<GCounter>(self),
            WorkloadKind::PnCounter => counters::judge::<PnCounter>(self),
            WorkloadKind::UniqueIds => {
                translate(self).map(|ids| self.judge_as_run::<UniqueIds>(&Default::default(), ids))
            }
            WorkloadKind::Echo => {
                translate(self).map(|echoes| self.judge_as_run::<Echo>(&Default::default(), echoes))
            }
        };

        let mut judgement = judgement.map_err(|error| match self.fitting_workloads() {
            Ok(kinds) => error.with_advice(&format!("The history fits {}", list_options(&kinds))),
            Err(_) => self.explain_misfit(error),
        })?;

        let has_one_key = kind.has_transactions() || kind == WorkloadKind::UniqueIds;
        if has_one_key && self.operations.iter().any(|operation| operation.key.is_some()) {
            judgement
                .summary
                .warnings
                .push(format!("`key` is ignored in {}; judge each key in a file of its own", kind.name()));
        }

        let verdict = judgement.summary.verdict;
        if let Some(of_run) =
            self.trace.as_ref().and_then(|trace| trace.verdict).filter(|of_run| *of_run != verdict)
        {
            judgement.summary.warnings.insert(0, format!(
                "the run itself had the verdict {of_run}. It knew its settings, and also checked the nodes; `rumormill view` shows its report"
            ));
        }
        Ok(judgement)
    }

    /// Passes the events of a judged history to an observer, as a run would.
    pub(crate) fn replay(&self, judgement: &Judgement, observer: &mut dyn Observer) {
        match &self.trace {
            Some(trace) => trace.replay(observer),
            None => judgement.drawn.replay(observer),
        }
    }

    fn judge_as_run<W: Recorded>(&self, config: &W::Config, operations: Translation<W>) -> Judgement {
        let summary = self.summarize::<W>(config, &operations.entries, &self.members);
        self.conclude(summary, operations)
    }

    /// Calls the judge of a workload. `members` are the nodes that must have a final read.
    fn summarize<W: Workload>(
        &self,
        config: &W::Config,
        entries: &[EntryOf<W>],
        members: &Members,
    ) -> Summary {
        self.summarize_with_figures::<W>(config, entries, members, &[])
    }

    fn summarize_with_figures<W: Workload>(
        &self,
        config: &W::Config,
        entries: &[EntryOf<W>],
        members: &Members,
        figures: &[&str],
    ) -> Summary {
        let mut witness = W::witness(&self.members);
        let wipes = self.trace.as_ref().map_or(&[][..], |trace| &trace.wipes);

        // Only the events of nodes show whether a value was lost with the only disk that had it.
        if let Some(trace) = self.trace.as_ref().filter(|_| !wipes.is_empty()) {
            trace.replay_events::<W>(&mut witness);
        }

        let context =
            RunContext { wipes, storm_end: self.ended, ended: self.ended, ..RunContext::new(members) };
        let mut summary =
            summarize::<W>(config, entries, &witness, &context, Counters::default(), Some(figures));
        summary.warnings.extend(summary.omissions.drain(..).map(|text| format!("not checked: {text}")));
        summary
    }

    /// Completes a summary whose evidence refers to positions in `operations`.
    fn conclude<W: Recorded>(&self, mut summary: Summary, operations: Translation<W>) -> Judgement {
        summary.number_operations(|| operations.numbers.clone());
        let is_observation =
            |entry: &EntryOf<W>| matches!(entry.outcome, Outcome::Ok(_)) && W::observes(&entry.request);
        if summary.verdict == Verdict::Pass && self.count_outcomes().ok == 0 {
            summary.verdict = Verdict::Unknown;
        }

        if summary.verdict == Verdict::Pass {
            // The writes of initial values are not operations of the history.
            let is_update = |(entry, number): (&EntryOf<W>, &usize)| {
                (self.trace.is_some() || *number < self.operations.len())
                    && matches!(entry.outcome, Outcome::Ok(_))
                    && W::writes(&entry.request)
            };

            let warning = if !operations.entries.iter().any(is_observation) {
                Some("no read succeeded, so this pass proves nothing".to_owned())
            } else if !operations.entries.iter().zip(&operations.numbers).any(is_update) {
                Some("no write succeeded, so this pass proves nothing".to_owned())
            } else {
                self.describe_functions_without_success()
            };

            summary.warnings.splice(..0, warning);
        }

        let total = operations.entries.len();
        let drawn = events::select(operations, summary.evidence());
        let drawn_count = Some(drawn.entries.len()).filter(|count| *count < total && self.trace.is_none());
        Judgement { summary, notes: Vec::new(), drawn_count, drawn: Box::new(drawn) }
    }

    fn describe_functions_without_success(&self) -> Option<String> {
        let mut tried = IndexSet::default();
        let mut succeeded = IndexSet::default();
        for operation in &self.operations {
            let is_ok = matches!(operation.outcome, Outcome::Ok(_));
            if is_ok { &mut succeeded } else { &mut tried }.insert(&*operation.function);
        }
        let functions = quote_keys(tried.difference(&succeeded).copied());
        (!functions.is_empty())
            .then(|| format!("no {functions} succeeded, which Jepsen's stats checker does not accept"))
    }
}

fn list_options(kinds: &[WorkloadKind]) -> String {
    kinds.iter().map(|kind| format!("`-w {}`", kind.name())).collect::<Vec<_>>().join(" or ")
}

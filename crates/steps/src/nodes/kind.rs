//! A test of nodes as the driver sees it. It has no type of node, so it is compiled once.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::Expect;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::output::print_note;
use rumormill_harness::overflow_checks;
use rumormill_harness::replay_request::ReplayRequest;
use rumormill_harness::thread_pool::run_on_worker;
use rumormill_node::rng::Key;
use rumormill_search::reduction::FailingRun;

use super::remedies::describe_remedies;
use super::scenarios::{
    apply_claims, draft, to_calm, to_counting, to_plan, with_message_bound, write_copy_counts,
};
use super::sim::NETWORK_FAULTS;
use super::subject::OpenTest;
use crate::Fault;
use crate::fault::FaultSet as _;
use crate::judge::overload::draw_overload;
use crate::session::{ChannelPromise, Session};
use crate::testing::cluster::or_panic;
use crate::testing::driver::{Conclusion, Lack, Pass, TestError, TestKind, check, describe_runs};
use crate::testing::durable::assert_durable;
use crate::testing::search::{Search, run_quietly};
use crate::testing::test_failure::format_row;

/// Calls the closure of a test anew, and leaves out these promises.
type Reopen<'a> = &'a (dyn Fn(&[ChannelPromise]) -> OpenTest + Sync);

/// Takes a test through its stages, and prints the note of its pass.
///
/// # Panics
/// If it does not pass, if its scenario is not valid, or if the nodes have no method for their durable state.
#[track_caller]
pub(super) fn assert_pass(open: OpenTest, reopen: Reopen<'_>, budget: Budget, seed: u64, keeps_going: bool) {
    let test = NodeTest { open, reopen, seed, keeps_going };
    let search = test.to_search();
    assert_durable(search.protocol, &search.given);

    match run_on_worker(|| check(&test, &search, budget)) {
        Ok(Some(note)) => print_note(&note),
        Ok(None) => {}
        // Without a run, the test has ended before its search.
        Err(error) if search.count_runs() == 0 => panic!("{error}"),
        Err(error) => {
            panic!("{error}{}", format_row("search", &format!("`.seed({seed})` makes the same runs")))
        }
    }
}

struct NodeTest<'a> {
    open: OpenTest,
    reopen: Reopen<'a>,
    seed: u64,
    keeps_going: bool,
}

impl NodeTest<'_> {
    #[track_caller]
    fn to_search(&self) -> Search<'_> {
        let OpenTest { session, protocol, ambient } = &self.open;
        let (mut scenario, open) = or_panic(draft(session, &**protocol));
        // A replay makes no run but its own.
        if matches!(ReplayRequest::read(), Ok(None)) {
            self.count_copies(&scenario);
            write_copy_counts(session, &mut scenario);
        }

        let calm = Scenario { expect: Expect::default(), ..to_calm(session, &scenario) };
        let mut search = Search::new(&**protocol, scenario, open);
        search.bounded.extend(with_message_bound(session, &calm).iter().flat_map(list_variants));
        search.add_further_runs(move |seed| draw_overload(&**session, || calm.clone(), seed));
        search.determinism_check = Some(*ambient);
        search.add_ordered_runs();
        if search.given.traits.has_steps {
            search.set_plan(to_plan(session, &search.given, open));
        }
        search
    }

    /// Makes a run without faults that shows how many nodes hold each key, if the test compares keys.
    fn count_copies(&self, given: &Scenario) {
        let OpenTest { session, protocol, .. } = &self.open;
        if session.seen_copies.iter().all(Option::is_none) {
            return;
        }

        // A setting may decide the number of copies, so each of its values gets a run.
        for scenario in &list_variants(&to_counting(session, given)) {
            run_quietly(|| _ = protocol.run_for(scenario, &[]));
        }

        let seen = session.seen_copies.iter().map(|seen| seen.as_ref()?.get());
        session.copy_counts.get_or_init(|| seen.map(|counts| counts.map_or(0, |it| *it.start())).collect());
    }

    /// Returns what the test claims, although no run has exercised it.
    fn find_unexercised(&self) -> Option<&'static str> {
        let session = &self.open.session;
        let mut seen = session.seen_copies.iter().flatten().map(|seen| seen.get());
        if session.node_count() > 1 && seen.any(|counts| counts.is_none_or(|counts| *counts.end() < 2)) {
            return Some(
                "no two nodes have listed the same key in `converges_by_key`. If each key has only one node, \
                 remove that call",
            );
        }
        None
    }

    /// Returns the names of the faults that the test leaves out, unless its scenario file chooses them.
    fn list_untried(&self) -> Vec<String> {
        let OpenTest { session, protocol, .. } = &self.open;
        let outline = &session.outline;
        let mut untried = Vec::new();
        if !session.file.has_key("nemesis") {
            let applies = |fault: &Fault| match fault {
                Fault::FailingDisk => session.syncs,
                Fault::FullDisk | Fault::Damage | Fault::LostWrite => protocol.has_files(),
                _ => true,
            };
            let spared =
                Fault::ALL.into_iter().filter(|fault| applies(fault) && !session.allows_for_nodes(*fault));
            untried.extend(spared.map(|fault| format!("Fault::{fault:?}")));

            let spared = NETWORK_FAULTS.iter().filter(|(fault, _)| !outline.faults.contains(fault));
            untried.extend(spared.map(|(fault, _)| format!("NetworkFault::{fault:?}")));
        }
        if !protocol.has_overflow_checks() {
            untried.push(overflow_checks::describe_omission());
        }
        untried
    }
}

impl TestKind for NodeTest<'_> {
    type Error = TestError;

    fn session(&self) -> Option<&dyn Session> {
        Some(&*self.open.session)
    }

    fn choose_cycle(&self) -> Option<u32> {
        Some(Key::new(self.seed, "nodes").stream().next_word() as u32)
    }

    fn find_seed(&self) -> Option<u64> {
        Some(self.seed)
    }

    fn keeps_going(&self) -> bool {
        self.keeps_going
    }

    fn to_title(&self, failing: &Scenario) -> String {
        format!("`{}`", failing.name)
    }

    fn update_saved_run(&self, search: &Search<'_>, saved: &mut Scenario) {
        apply_claims(&self.open.session, &search.given, saved);
    }

    fn advise(&self, search: &Search<'_>, scenario: &Scenario) -> Result<String, TestError> {
        Ok(describe_remedies(&self.open.session, search, scenario))
    }

    fn explain_lost_failure(&self, _: &FailingRun) -> TestError {
        let report = "FAIL  A run has failed, but not when it was repeated. Look for a static that changes, or \
                      for state that was created outside the closure of `Test::new`.\n";
        TestError::Failures(vec![report.to_owned()])
    }

    fn conclude(&self, search: &Search<'_>, _: Allowance) -> Result<Conclusion, TestError> {
        if let Some(claim) = self.find_unexercised() {
            return Err(TestError::Lack(Lack::Claim(claim.to_owned())));
        }

        let tried = format!("with the seed {} passed {}", self.seed, describe_runs(self.session(), search));
        let untried = Some(self.list_untried().join(", ")).filter(|text| !text.is_empty());
        let warnings = self.open.session.unshared_invariants.iter().map(|name| {
            format!(
                "the invariant {name:?} sees only the nodes of one version at a time. To compare the versions, make \
                 it `agreed` or `monotonic` with the same types in both, or give it to `sim.always`"
            )
        });
        Ok(Conclusion::Pass(Pass { tried, untried, warnings: warnings.collect(), ..Pass::default() }))
    }

    fn go_on<R>(
        &self,
        search: &Search<'_>,
        waived: &[ChannelPromise],
        work: impl FnOnce(&Self, &Search<'_>) -> R,
    ) -> R {
        if waived.is_empty() {
            return work(self, search);
        }

        let test = NodeTest { open: (self.reopen)(waived), ..*self };
        work(&test, &test.to_search())
    }
}

/// Returns a scenario, and a copy for each other value of each setting that varies.
fn list_variants(scenario: &Scenario) -> Vec<Scenario> {
    let mut scenarios = vec![scenario.clone()];
    for (index, setting) in scenario.protocol.list_varied(scenario.seed).iter().enumerate() {
        for value in setting.values.iter().filter(|value| **value != setting.drawn) {
            scenarios.push_mut(scenario.clone()).protocol.fix_varied(index, value);
        }
    }
    scenarios
}

//! Runs every check of a system file, and repeats those that fail for as long as more time may help.
//!
//! It knows what a check demands only through `demands` and `output`.

use rumormill_core::internal::{ProblemKind, WarningKind, WarningTopic};

use super::output::{Findings, explain_empty_pass, find_difference, parse_findings};
use super::{Examiner, Stopped};
use crate::base::hash::stable_hash;
use crate::base::id::NodeId;
use crate::base::rounded::format_span;
use crate::base::text::printable;
use crate::base::time::{Span, Time};
use crate::deployment::Check;
use crate::deployment::templates::RequestTemplate;
use crate::process::Body;
use crate::process::history_lines::to_history_lines;
use crate::process::servers::checks::CheckProgress;
use crate::process::servers::demands::Listing;
use crate::process::servers::host_shell::SPARE_HOST;
use crate::process::servers::identity::{list_data_words, to_identity};
use crate::process::servers::scripts::advise_on_shell_status;
use crate::process::servers::survivors::MAX_WAIT_BESIDE_FROZEN;
use crate::process::servers::tasks::TaskEnd;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::{CheckFailure, Outlook, TimedFailure};
use crate::process::virtual_time::patience::{Retries, stretch_pause};
use crate::workload::{Entry, Outcome, Phase, Problem};

/// Virtual time between the first looks at whether a command has ended.
const POLL_INTERVAL: Span = Span::from_millis(50);

/// The run as the checks see it. It has none of the requests that are sent for them later.
struct CheckedHistory {
    /// A read that was repeated has its latest response.
    entries: Vec<Entry<Body, Body>>,
    /// The position of each entry in the history of the cluster.
    positions: Vec<usize>,
    /// The text that commands read. It is empty if no check has a command.
    lines: String,
}

/// The result of one attempt at a check.
enum Answer {
    /// It may come with the reason why it proves little, in words that follow the name of the check.
    Right(Option<String>),
    Wrong(Box<WrongAnswer>),
    /// A final request that the check reads has failed, which the judge reports.
    Missing,
}

struct WrongAnswer {
    failure: CheckFailure,
    /// Lines of output that explain it, with their heading.
    quote: Option<(&'static str, Vec<String>)>,
    /// The hash of all that the check has read or printed.
    output_hash: u64,
}

/// A check that has not passed so far.
struct FailingCheck {
    name: &'static str,
    check: &'static Check,
    /// The first attempt that has had the present sentence.
    timed: TimedFailure,
    quote: Option<(&'static str, Vec<String>)>,
    output_hash: u64,
    first_sentence: String,
    retries: Retries,
}

impl FailingCheck {
    fn next_time(&self) -> Option<Time> {
        match self.timed.failure.outlook {
            Outlook::Final => None,
            Outlook::Lagging | Outlook::Open => self.retries.next_time(),
        }
    }

    /// Returns whether the first attempt may have made a later one pass, as one does that empties a queue.
    fn may_change_system(&self) -> bool {
        self.check.command().is_some() && !self.check.equal && !self.check.demand.is_about_writes()
    }
}

impl Examiner<'_, '_> {
    pub(super) fn run_checks(&mut self) -> Result<(), Stopped> {
        if self.deployment.checks.is_empty() {
            return self.wait_until(self.run.past.storm_end + self.run.scenario.settle);
        }

        let mut failing = Vec::new();
        let outcome = self.run_until_decided(&mut failing);
        for check in failing {
            self.record_failure(check);
        }
        let position_of = |name: &&str| self.deployment.checks.get_index_of(*name);
        self.servers().run.incidents.passed_checks.sort_by_key(position_of);
        outcome
    }

    pub(super) fn list_passing_checks(&mut self, start: Time) -> Result<Vec<String>, Stopped> {
        let history = self.prepare_checks()?;
        self.servers().release_frozen(self.now());
        self.wait_until(start)?;

        let mut names = Vec::new();
        for (name, check) in &self.deployment.checks {
            if matches!(self.attempt(name, check, &history)?, Answer::Right(_)) {
                names.push(name.clone());
            }
        }
        Ok(names)
    }

    /// Leaves in `failing` the checks that have not passed, also if the simulation stops.
    fn run_until_decided(&mut self, failing: &mut Vec<FailingCheck>) -> Result<(), Stopped> {
        let mut history = self.prepare_checks()?;
        for (name, check) in &self.deployment.checks {
            match self.attempt(name, check, &history)? {
                Answer::Right(doubt) => self.record_pass(name, doubt),
                Answer::Wrong(wrong) => failing.push(self.begin_retries(name, check, *wrong)),
                Answer::Missing => {}
            }
        }

        loop {
            let times =
                failing.iter().enumerate().filter_map(|(index, check)| Some((check.next_time()?, index)));
            let Some((time, index)) = times.min() else { return Ok(()) };
            self.wait_until(time)?;
            if self.retry(&mut failing[index], &mut history)? {
                failing.remove(index);
            }
        }
    }

    /// Waits until the system has settled, also after requests that had to wait for their client.
    fn prepare_checks(&mut self) -> Result<CheckedHistory, Stopped> {
        let entries = self.cluster.history().to_vec();
        let storm_end = self.run.past.storm_end;
        let has_command = self.deployment.checks.values().any(|check| check.command().is_some());
        let mut end_of_load = storm_end;
        let mut lines = String::new();
        if has_command {
            let late =
                entries.iter().filter(|entry| entry.phase == Phase::Storm && entry.invoked.at > storm_end);
            end_of_load = late.map(|entry| entry.completed.at).fold(storm_end, Time::max);
            lines = to_history_lines(&self.servers().outcomes.with_serving_nodes(&entries));
        }

        self.wait_until(end_of_load + self.run.scenario.settle)?;
        Ok(CheckedHistory { positions: (0..entries.len()).collect(), entries, lines })
    }

    fn begin_retries(&self, name: &'static str, check: &'static Check, wrong: WrongAnswer) -> FailingCheck {
        FailingCheck {
            name,
            check,
            first_sentence: wrong.failure.problem.text.clone(),
            timed: TimedFailure::now(wrong.failure, self.cluster),
            quote: wrong.quote,
            output_hash: wrong.output_hash,
            retries: self.patience.begin_retries(self.now()),
        }
    }

    /// Runs a check once more. Returns whether it has passed.
    fn retry(&mut self, failing: &mut FailingCheck, history: &mut CheckedHistory) -> Result<bool, Stopped> {
        let start = self.now();
        if let Some(template) = failing.check.request() {
            self.repeat_reads(template, history)?;
        } else if failing.timed.failure.cited.is_empty() {
            // The command may have lacked a connection or a lock that a frozen client holds.
            self.servers().release_frozen(start);
        }

        match self.attempt(failing.name, failing.check, history)? {
            Answer::Right(doubt) => return Ok(self.accept_late_pass(failing, doubt, start)),
            Answer::Wrong(wrong) if wrong.failure.problem.text != failing.timed.failure.problem.text => {
                failing.retries.note_other_answer(self.now());
                failing.timed = TimedFailure::now(wrong.failure, self.cluster);
                failing.quote = wrong.quote;
                failing.output_hash = wrong.output_hash;
            }
            // The sentence of a listing counts what is missing, so its other changes are no progress.
            Answer::Wrong(wrong)
                if wrong.failure.outlook == Outlook::Open && wrong.output_hash != failing.output_hash =>
            {
                failing.retries.note_other_answer(self.now());
                failing.output_hash = wrong.output_hash;
            }
            Answer::Wrong(_) | Answer::Missing => failing.retries.note_same_answer(self.now()),
        }
        Ok(false)
    }

    /// Records a pass of the attempt that began at `start`, unless only the earlier attempts explain it.
    /// Returns whether it counts.
    fn accept_late_pass(&mut self, failing: &mut FailingCheck, doubt: Option<String>, start: Time) -> bool {
        let name = printable(failing.name);
        if failing.may_change_system()
            && !self.run.run_with_late_checks(start).contains(&failing.name.to_owned())
        {
            failing.timed.failure.outlook = Outlook::Final;
            return false;
        }

        let text = format!(
            "the check {name} passed only {} after the faults. When `settle` had ended, it said: {}",
            format_span(start.since(self.run.past.storm_end)),
            failing.first_sentence
        );
        self.servers().run.check_warnings.push((text, WarningKind::of(&("late pass", failing.name))));
        self.record_pass(failing.name, doubt);
        true
    }

    fn record_pass(&mut self, name: &'static str, doubt: Option<String>) {
        let run = &mut self.servers().run;
        if let Some(words) = doubt {
            let text = format!("the check {} {words}", printable(name));
            run.check_warnings.push((text, WarningKind::about(WarningTopic::LeftOut, &name)));
        }
        run.incidents.passed_checks.push(name);
    }

    /// Records a check that has not passed, and names the limit of ours that has ended its retries.
    fn record_failure(&mut self, failing: FailingCheck) {
        let FailingCheck { name, mut timed, quote, first_sentence, retries, .. } = failing;
        let name = printable(name);
        let failure = &mut timed.failure;
        let run = &mut self.servers().run;
        if let Some((heading, lines)) = quote {
            run.incidents.add_quote(heading.to_owned(), lines);
        }
        if first_sentence != failure.problem.text {
            run.incidents
                .add_quote(format!("When `settle` had ended, the check {name} said"), vec![first_sentence]);
        }

        let is_at_limit = retries.is_changing() && retries.next_time().is_none();
        let limit = self.patience.name_limit();
        match failure.outlook {
            Outlook::Lagging if is_at_limit => {
                let text = format!(
                    "the check {name} has not passed, but its listing still changed after {limit}: {}",
                    failure.problem.text
                );
                failure.problem = Problem::new(ViolationKind::UndecidedCheck, text);
                failure.identity = name;
            }
            Outlook::Open if is_at_limit => {
                let text = format!("the answer of the check {name} still changed after {limit}");
                run.check_warnings.push((text, WarningKind::of(&("changing answer", name))));
            }
            Outlook::Lagging | Outlook::Open if !self.patience.is_settle_chosen() => {
                let text = format!(
                    "the check {name} still failed {} later; if the system needs longer, set `settle`",
                    format_span(retries.waited())
                );
                run.check_warnings.push((text, WarningKind::of(&("same answer", name))));
            }
            Outlook::Lagging | Outlook::Open | Outlook::Final => {}
        }
        self.result.failures.push(timed);
    }

    /// Sends the final requests that a check reads once more, each to the node that has served it.
    fn repeat_reads(
        &mut self,
        template: &RequestTemplate,
        history: &mut CheckedHistory,
    ) -> Result<(), Stopped> {
        let served = self.servers().outcomes.with_serving_nodes(&history.entries);
        let listings = self.servers().list_responses(template, &history.entries).unwrap_or_default();
        for position in listings.iter().flat_map(Listing::list_reads) {
            let first = &history.entries[position];
            let later =
                self.ask_all(&first.request, &[served[position].node], self.run.scenario.timeout)?.remove(0);
            if matches!(later.outcome, Outcome::Ok(_)) {
                history.entries[position] = Entry { node: first.node, ..later };
                history.positions[position] = self.cluster.history().len() - 1;
            }
        }
        Ok(())
    }

    fn attempt(
        &mut self,
        name: &'static str,
        check: &Check,
        history: &CheckedHistory,
    ) -> Result<Answer, Stopped> {
        let mut answer = match check.request() {
            Some(template) => self.judge_responses(name, check, template, history),
            None => match self.run_command(name, check, history)? {
                Ok(results) => self.judge_results(name, check, &results, history),
                Err(failure) => to_wrong_answer(failure, None, 0),
            },
        };
        if let Answer::Wrong(wrong) = &mut answer {
            wrong.failure.cited.iter_mut().for_each(|position| *position = history.positions[*position]);
        }
        Ok(answer)
    }

    fn judge_responses(
        &self,
        name: &str,
        check: &Check,
        template: &RequestTemplate,
        history: &CheckedHistory,
    ) -> Answer {
        let servers = self.servers();
        let Some(listings) = servers.list_responses(template, &history.entries) else {
            return Answer::Missing;
        };
        match servers.judge_listings(name, check, &listings, &history.entries, &self.run.grace) {
            Ok(doubt) => Answer::Right(doubt),
            Err(failure) => {
                let outputs = Vec::from_iter(listings.iter().map(Listing::outputs));
                to_wrong_answer(*failure, None, stable_hash(&outputs))
            }
        }
    }

    /// Runs the command of a check, and returns its end on each host. It fails if it does not end in time.
    fn run_command(
        &mut self,
        name: &'static str,
        check: &Check,
        history: &CheckedHistory,
    ) -> Result<Result<Vec<(NodeId, TaskEnd)>, CheckFailure>, Stopped> {
        let start = self.now();
        let limit = self.patience.name_limit();
        self.servers().begin_check(name, check, &history.lines, start);
        loop {
            self.pause(stretch_pause(POLL_INTERVAL, self.now().since(start)))?;
            let waited = self.now().since(start);
            let mut servers = self.servers();
            if waited >= MAX_WAIT_BESIDE_FROZEN {
                servers.release_frozen(self.now());
            }

            let (host, text) = match servers.poll_check() {
                CheckProgress::Ended(results) => return Ok(Ok(results)),
                CheckProgress::Runs(host) => {
                    (host, format!("{}the check did not end within {limit}", name_place(check, host)))
                }
                CheckProgress::AwaitsServer(node) => (
                    node,
                    format!("the check did not end within {limit}, because the server of {node} exited"),
                ),
                CheckProgress::Spoilt => {
                    servers.begin_check(name, check, &history.lines, self.now());
                    (
                        SPARE_HOST,
                        format!("the check did not end within {limit}, because servers kept exiting"),
                    )
                }
            };
            if waited >= self.patience.limit {
                servers.abandon_check();
                let failure = to_failure(name, text, "did not end".to_owned(), &[host]);
                return Ok(Err(CheckFailure { outlook: Outlook::Final, ..failure }));
            }
        }
    }

    fn judge_results(
        &self,
        name: &str,
        check: &Check,
        results: &[(NodeId, TaskEnd)],
        history: &CheckedHistory,
    ) -> Answer {
        let output_hash = stable_hash(&Vec::from_iter(results.iter().map(|(_, end)| &end.stdout)));
        if let Some((host, end)) = results.iter().find(|(_, end)| end.status != 0) {
            let Findings { sentence, cause, cited, is_complete } =
                parse_findings(check, end, history.entries.len());
            let identity = to_identity(&cause, &list_data_words(&history.entries));
            let mut failure = to_failure(name, name_place(check, *host) + &sentence, identity, &[*host]);
            failure.cited = cited;
            if check.command().is_some_and(|command| advise_on_shell_status(command, end.status).is_some()) {
                failure.outlook = Outlook::Final;
            }
            let quote = (!is_complete).then(|| ("The check printed", end.last_lines()));
            return to_wrong_answer(failure, quote, output_hash);
        }
        if check.equal
            && let Some((text, hosts)) = find_difference(results)
        {
            let failure = to_failure(name, text, "the replicas differ".to_owned(), &hosts);
            return to_wrong_answer(failure, None, output_hash);
        }

        let servers = self.servers();
        let mut doubt = explain_empty_pass(check, results, &history.lines)
            .map(|words| format!("may prove nothing: {words}"));
        for (host, end) in results {
            let listing = [Listing::of_command(*host, end)];
            match servers.judge_listings(name, check, &listing, &history.entries, &self.run.grace) {
                Ok(other) => doubt = doubt.or(other),
                Err(failure) => {
                    let quote = ("The stderr of the check ends with", end.stderr.clone());
                    return to_wrong_answer(*failure, Some(quote), output_hash);
                }
            }
        }
        Answer::Right(doubt)
    }
}

fn to_wrong_answer(
    failure: CheckFailure,
    quote: Option<(&'static str, Vec<String>)>,
    output_hash: u64,
) -> Answer {
    Answer::Wrong(Box::new(WrongAnswer { failure, quote, output_hash }))
}

fn to_failure(name: &str, text: String, identity: String, hosts: &[NodeId]) -> CheckFailure {
    CheckFailure {
        problem: Problem::new(ProblemKind::Check.with_detail(&printable(name)), text),
        identity,
        cited: Vec::new(),
        nodes: hosts.iter().copied().filter(|host| *host != SPARE_HOST).collect(),
        outlook: Outlook::Open,
    }
}

/// Returns words such as "on db0, " for a check that runs on the nodes of a role, or "".
fn name_place(check: &Check, host: NodeId) -> String {
    if check.on.is_some() && host != SPARE_HOST { format!("on {host}, ") } else { String::new() }
}

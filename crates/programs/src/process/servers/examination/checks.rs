//! Runs every check of a system file, and repeats those that fail for as long as more time may help.
//!
//! It knows what a check demands only through `demands` and `output`.
//!
//! The first attempt of a check may itself have changed the system, for example by emptying a queue. So a
//! late pass is confirmed by repeating the whole run without the earlier attempts.

use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, Outcome, Phase, Problem};
use rumormill_node::base::hash::stable_hash;
use rumormill_node::base::rounded::format_span;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::patience::{Retries, describe_delay};
use rumormill_search::judging::warnings::{WarningKind, WarningTopic};

use super::output::{
    Findings, describe_missing_program, explain_empty_pass, find_difference, parse_findings,
};
use super::{Examiner, Stopped};
use crate::deployment::Check;
use crate::deployment::templates::RequestTemplate;
use crate::process::Body;
use crate::process::history_lines::to_history_lines;
use crate::process::servers::checks::CheckProgress;
use crate::process::servers::demands::{Listing, list_responses};
use crate::process::servers::host_shell::SPARE_HOST;
use crate::process::servers::identity::{list_data_words, to_identity};
use crate::process::servers::scripts::advise_on_shell_status;
use crate::process::servers::survivors::MAX_WAIT_BESIDE_FROZEN;
use crate::process::servers::tasks::TaskEnd;
use crate::process::violations::{ViolationKind, is_caused_by_node};
use crate::process::virtual_time::checks::{CheckFailure, Outlook, TimedFailure};
use crate::process::virtual_time::patience::stretch_pause;
use crate::report::failures::{FIRST_ANSWER_HEADING, to_settle_warning};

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
    /// A time no later than the start of the latest attempt with a wrong answer.
    wrong_at: Time,
    retries: Retries,
}

/// A check that has passed.
struct PassedCheck {
    name: &'static str,
    check: &'static Check,
    at: Time,
    /// Why it proves little, in words that follow its name.
    doubt: Option<String>,
}

/// The latest results of the checks.
#[derive(Default)]
struct Results {
    passed: Vec<PassedCheck>,
    failing: Vec<FailingCheck>,
}

impl FailingCheck {
    fn next_time(&self) -> Option<Time> {
        match self.timed.failure.outlook {
            Outlook::Final => None,
            Outlook::Lagging | Outlook::Open => self.retries.next_time(),
        }
    }
}

impl Examiner<'_, '_> {
    pub(super) fn run_checks(&mut self) -> Result<(), Stopped> {
        if self.deployment.checks.is_empty() {
            return self.wait_until(self.run.past.storm_end + self.run.scenario.settle);
        }

        let mut results = Results::default();
        let outcome = self.run_until_decided(&mut results);
        results.passed.sort_by_key(|passed| self.deployment.checks.get_index_of(passed.name));
        for passed in results.passed {
            self.record_pass(passed.name, passed.doubt);
            self.warn_of_omitted_writes(passed.name, passed.check);
        }

        for mut failing in results.failing {
            self.record_coverage(failing.name, failing.check, &failing.timed.failure.cited);
            self.compare_with_run_without_faults(&mut failing);
            self.record_failure(failing);
        }
        outcome
    }

    pub(super) fn find_failure_of(&mut self, name: &str) -> Option<CheckFailure> {
        let mut results = Results::default();
        self.run_until_decided(&mut results).ok()?;
        Some(results.failing.into_iter().find(|failing| failing.name == name)?.timed.failure)
    }

    /// Keeps the faults from being blamed for a listing that is wrong without them, too.
    /// A shrunk run needs no comparison, because it comes from one that has had it.
    fn compare_with_run_without_faults(&self, failing: &mut FailingCheck) {
        let failure = &mut failing.timed.failure;
        if !self.run.has_faults()
            || !failing.check.demand.is_about_writes()
            || !is_caused_by_node(&failure.problem)
            || self.servers().checks.is_load_shrunk
        {
            return;
        }

        let Some(other) = self.run.find_failure_without_faults(failing.name) else { return };

        // What more time cannot change, such as a record that is there twice, is not explained by a listing
        // that lacks records, nor the other way round.
        if other.outlook != failure.outlook {
            return;
        }

        if !is_caused_by_node(&other.problem) {
            *failure = other;
            failing.first_sentence = failure.problem.text.clone();
        } else if other.identity == failure.identity {
            let name = printable(failing.name);
            let text = format!("the check {name} also fails without the faults: {}", other.problem.text);
            self.servers().site.run.check_warnings.push((text, WarningKind::of(&("needs no fault", name))));
        }
    }

    pub(super) fn list_passing_checks(&mut self, start: Time) -> Result<Vec<String>, Stopped> {
        let history = self.prepare_checks()?;
        self.with_servers(|servers| servers.clients.release_frozen(&mut servers.site, self.now()));
        self.wait_until(start)?;

        let mut names = Vec::new();
        for (name, check) in &self.deployment.checks {
            if matches!(self.attempt(name, check, &history)?, Answer::Right(_)) {
                names.push(name.clone());
            }
        }
        Ok(names)
    }

    /// Fills `results`, also if the simulation stops.
    fn run_until_decided(&mut self, results: &mut Results) -> Result<(), Stopped> {
        let mut history = self.prepare_checks()?;
        for (name, check) in &self.deployment.checks {
            match self.attempt(name, check, &history)? {
                Answer::Right(doubt) => {
                    results.passed.push(PassedCheck { name, check, at: self.now(), doubt })
                }
                Answer::Wrong(wrong) => results.failing.push(self.begin_retries(name, check, *wrong)),
                Answer::Missing => {}
            }
        }

        let early_count = results.passed.len();
        self.retry_failing(results, &mut history)?;
        if results.passed.len() > early_count {
            self.repeat_early_passes(results, &mut history)?;
            self.retry_failing(results, &mut history)?;
        }
        Ok(())
    }

    fn retry_failing(&mut self, results: &mut Results, history: &mut CheckedHistory) -> Result<(), Stopped> {
        loop {
            let failing = &mut results.failing;
            let times =
                failing.iter().enumerate().filter_map(|(index, check)| Some((check.next_time()?, index)));
            let Some((time, index)) = times.min() else { return Ok(()) };
            self.wait_until(time)?;

            if let Some(passed) = self.retry(&mut failing[index], history)? {
                failing.remove(index);
                results.passed.push(passed);
            }
        }
    }

    /// Repeats the checks that passed before the last one did, since they saw a system that had not settled.
    fn repeat_early_passes(
        &mut self,
        results: &mut Results,
        history: &mut CheckedHistory,
    ) -> Result<(), Stopped> {
        let settled_at = results.passed.last().map_or(Time::ZERO, |last| last.at);
        for index in (0..results.passed.len()).rev() {
            let PassedCheck { name, check, at, .. } = results.passed[index];
            if at >= settled_at {
                continue;
            }

            let start = self.now();
            if let Answer::Wrong(wrong) = self.attempt_again(name, check, history)?
                && (check.command().is_none() || !self.passes_at_first_attempt(name, start))
            {
                results.passed.remove(index);
                results.failing.push(self.begin_retries(name, check, *wrong));
            }
        }
        Ok(())
    }

    /// Returns whether a check passes in a second run, in which it begins only at `start`.
    ///
    /// An earlier attempt of a command may have changed its result, for example by emptying a queue.
    fn passes_at_first_attempt(&self, name: &str, start: Time) -> bool {
        self.run.run_with_late_checks(start).iter().any(|passed| passed == name)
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
            lines = to_history_lines(&self.servers().clients.outcomes.with_serving_nodes(&entries));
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
            wrong_at: self.run.past.storm_end + self.run.scenario.settle,
            retries: self.patience.begin_retries(self.now()),
        }
    }

    /// Runs a check once more, and returns it if it has passed.
    fn retry(
        &mut self,
        failing: &mut FailingCheck,
        history: &mut CheckedHistory,
    ) -> Result<Option<PassedCheck>, Stopped> {
        let FailingCheck { name, check, .. } = *failing;
        let start = self.now();
        if check.command().is_some() && failing.timed.failure.cited.is_empty() {
            // The command may have lacked a connection or a lock that a frozen client holds.
            self.with_servers(|servers| servers.clients.release_frozen(&mut servers.site, start));
        }

        let answer = self.attempt_again(name, check, history)?;
        if matches!(answer, Answer::Wrong(_)) {
            failing.wrong_at = start;
        }

        match answer {
            Answer::Right(doubt)
                if check.command().is_none() || self.passes_at_first_attempt(name, start) =>
            {
                self.warn_of_late_pass(failing);
                return Ok(Some(PassedCheck { name, check, at: self.now(), doubt }));
            }
            Answer::Right(_) => {
                let text = format!(
                    "the check {} passed when it was repeated, but not in a second run in which it began that late",
                    printable(name)
                );

                self.servers()
                    .site
                    .run
                    .check_warnings
                    .push((text, WarningKind::of(&("unconfirmed pass", name))));

                failing.timed.failure.outlook = Outlook::Final;
            }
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
        Ok(None)
    }

    fn warn_of_late_pass(&self, failing: &FailingCheck) {
        let text = format!(
            "the check {} passed only after a wait: the system needed {}. At first it said: {}",
            printable(failing.name),
            describe_delay(self.run.past.storm_end, failing.wrong_at, self.now()),
            failing.first_sentence
        );
        self.servers().site.run.check_warnings.push((text, WarningKind::of(&("late pass", failing.name))));
    }

    fn record_pass(&mut self, name: &'static str, doubt: Option<String>) {
        let run = &mut self.servers().site.run;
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
        let run = &mut self.servers().site.run;
        if let Some((heading, lines)) = quote {
            run.incidents.add_quote_of_check(&failure.problem.kind, heading.to_owned(), lines);
        }

        if first_sentence != failure.problem.text {
            let heading = format!("{FIRST_ANSWER_HEADING} {name} said");
            run.incidents.add_quote_of_check(&failure.problem.kind, heading, vec![first_sentence]);
        }

        // The retries have ended early if the simulation could not go on.
        let limit = match retries.next_time() {
            Some(_) => format_span(retries.waited()),
            None => self.patience.name_limit(),
        };

        match failure.outlook {
            Outlook::Lagging if retries.is_changing() => {
                let text = format!(
                    "the check {name} has not passed, but its listing still changed after {limit}: {}",
                    failure.problem.text
                );
                failure.problem = Problem::new(ViolationKind::UndecidedCheck, text);
                failure.identity = name;
            }
            Outlook::Open if retries.is_changing() => {
                let text = format!("the answer of the check {name} still changed after {limit}");
                run.check_warnings.push((text, WarningKind::of(&("changing answer", name))));
            }
            Outlook::Lagging | Outlook::Open if !self.patience.is_settle_chosen() => {
                let text = format!(
                    "the check {name} still failed {} later; if the system needs longer, set `settle`",
                    format_span(retries.waited())
                );
                run.check_warnings.push((text, to_settle_warning(&failure.problem)));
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
        let served = self.servers().clients.outcomes.with_serving_nodes(&history.entries);
        let listings = self
            .with_servers(|servers| {
                list_responses(&servers.site, &servers.clients, template, &history.entries)
            })
            .unwrap_or_default();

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

    fn attempt_again(
        &mut self,
        name: &'static str,
        check: &Check,
        history: &mut CheckedHistory,
    ) -> Result<Answer, Stopped> {
        if let Some(template) = check.request() {
            self.repeat_reads(template, history)?;
        }
        self.attempt(name, check, history)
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
            for position in &mut wrong.failure.cited {
                *position = history.positions[*position];
            }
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
        let Some(listings) = list_responses(&servers.site, &servers.clients, template, &history.entries)
        else {
            return Answer::Missing;
        };

        match servers.checks.judge_listings(
            &servers.site,
            name,
            check,
            &listings,
            &history.entries,
            &self.run.grace,
        ) {
            Ok(doubt) => Answer::Right(doubt),
            Err(failure) => {
                let outputs: Vec<_> = listings.iter().map(Listing::pages).collect();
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
        self.with_servers(|servers| {
            servers.checks.begin_check(&mut servers.site, name, check, &history.lines, start)
        });

        loop {
            self.pause(stretch_pause(POLL_INTERVAL, self.now().since(start)))?;
            let waited = self.now().since(start);
            let servers = &mut *self.servers();
            if waited >= MAX_WAIT_BESIDE_FROZEN {
                servers.clients.release_frozen(&mut servers.site, self.now());
            }

            let (host, text) = match servers.checks.poll_check(&mut servers.site) {
                CheckProgress::Ended(results) => return Ok(Ok(results)),
                CheckProgress::Runs(host) => {
                    (host, format!("{}the check did not end within {limit}", name_place(check, host)))
                }
                CheckProgress::AwaitsServer(node) => (
                    node,
                    format!("the check did not end within {limit}, because the server of {node} exited"),
                ),
                CheckProgress::Spoilt => {
                    servers.checks.begin_check(&mut servers.site, name, check, &history.lines, self.now());
                    (
                        SPARE_HOST,
                        format!("the check did not end within {limit}, because servers kept exiting"),
                    )
                }
            };

            if waited >= self.patience.limit {
                servers.checks.abandon_check(&mut servers.site);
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
        let output_hash = stable_hash(&results.iter().map(|(_, end)| &end.stdout).collect::<Vec<_>>());
        if let Some((host, end)) = results.iter().find(|(_, end)| end.status != 0) {
            let Findings { sentence, cause, cited, is_complete } =
                parse_findings(check, end, history.entries.len());

            // `to_identity` rewrites words, after which the masking would not find a secret.
            let cause = self.servers().site.run.secrets.mask(&cause);
            let identity = to_identity(&cause, &list_data_words(&history.entries));
            let mut failure = to_failure(name, name_place(check, *host) + &sentence, identity, &[*host]);
            failure.cited = cited;
            if check.command().is_some_and(|command| advise_on_shell_status(command, end.status).is_some()) {
                failure.outlook = Outlook::Final;
            }

            let quote = (!is_complete).then(|| ("The check printed", end.last_lines()));
            return to_wrong_answer(failure, quote, output_hash);
        }

        for (host, end) in results {
            if let Some(text) = describe_missing_program(end) {
                let text = name_place(check, *host) + &text;
                let failure = to_failure(name, text, "a program was not found".to_owned(), &[*host]);
                return to_wrong_answer(
                    CheckFailure { outlook: Outlook::Final, ..failure },
                    None,
                    output_hash,
                );
            }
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
            match servers.checks.judge_listings(
                &servers.site,
                name,
                check,
                &listing,
                &history.entries,
                &self.run.grace,
            ) {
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
        wrong_writes: Default::default(),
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

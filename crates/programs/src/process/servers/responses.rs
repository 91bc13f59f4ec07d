//! Turns the lines that a client prints, and its exit, into the outcome of its request.

use rumormill_engine::watch::log_sink::LineKind;
use rumormill_node::base::rounded::format_time;
use rumormill_node::node::{ErrorCode, Rejection};
use rumormill_search::judging::summary::describes_state;
use rumormill_search::judging::summary::programs::ProcessEnd;

use super::client_processes::ClientProcess;
use super::clients::{Client, Clients};
use super::demands::accept_unknown_key;
use super::exits::is_fatal;
use super::http_errors::describe_http_error;
use super::scripts::advise_on_shell_status;
use super::site::Site;
use super::tasks::without_byte_order_mark;
use super::write_to_log;
use crate::process::ErasedWorkload;
use crate::process::external_node::{Body, NodeContext};
use crate::process::failures::to_process_end;
use crate::process::http_client::{ErrorLine, PAGE_LINE, SecretsLine, is_present};
use crate::process::line::{parse_response, shorten_line, type_tag};
use crate::process::stderr::Destination;
use crate::process::system::ClientKind;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::stepped_process::ProcessFailure;
use crate::report::error_lines::exit_cause;
use crate::report::failures::describe_end;

type Object = serde_json::Map<String, serde_json::Value>;

/// Parses a line of a client. Without a `type` it is the response to `request`, which has succeeded unless
/// the line has a key such as `error`. An error follows the client's name.
fn parse_client_line(
    judge: &dyn ErasedWorkload,
    request: &Body,
    line: &[u8],
) -> Result<Result<Body, Rejection>, String> {
    if let Some(rejection) = ErrorLine::parse(line) {
        return Ok(Err(rejection));
    }

    let text = std::str::from_utf8(line).unwrap_or_default().trim();
    let Ok(fields) = serde_json::from_str::<Object>(text) else {
        return Err(format!(
            "printed a line that is not a JSON object: {}; stdout is for responses only, so write logs to stderr",
            shorten_line(line)
        ));
    };

    // The client does not say whether the request had an effect.
    if !fields.contains_key("type") && has_error_key(&fields) {
        return Ok(Err(Rejection { code: ErrorCode::Crash, text: text.to_owned() }));
    }

    let body = if fields.contains_key("type") {
        text.to_owned()
    } else {
        let comma = if fields.is_empty() { "" } else { ", " };
        format!("{{\"type\": \"{}_ok\"{comma}{}", type_tag(&request.text), &text[1..])
    };

    parse_response(judge, &body).map_err(|(_, text)| text)
}

/// Returns whether a response reports an error in a key of its own.
fn has_error_key(fields: &Object) -> bool {
    ["error", "Error", "err", "exception"].into_iter().filter_map(|key| fields.get(key)).any(is_present)
}

impl Clients {
    pub(super) fn handle_client_line(
        &mut self,
        site: &mut Site,
        index: usize,
        line: &[u8],
        ctx: &mut NodeContext<'_>,
    ) {
        let line = without_byte_order_mark(line);
        if line.trim_ascii().is_empty() {
            return;
        }

        if site.deployment.clients.http.is_some()
            && let Some(SecretsLine { secrets }) = SecretsLine::parse(line)
        {
            for secret in &secrets {
                site.run.secrets.add(secret);
            }
            return;
        }

        if site.deployment.clients.http.is_some() && line == PAGE_LINE.as_bytes() {
            return self.begin_next_page(site, index, ctx.host_time());
        }

        let me = ctx.me();
        let now = ctx.host_time();
        let judge = site.run.judge;
        let name = self.list[index].name;
        site.run.log(LineKind::Sent, &[format!("{name}: ").as_bytes(), line].concat(), ctx);
        if self.stop_awaiting_late_response(site, index, now) {
            return;
        }

        let client = &mut self.list[index];
        let log = |client: &Client| {
            client.process.as_ref().map(|process| process.traced.process.stderr_log.last_lines())
        };

        let parsed = match client.request.as_ref().filter(|request| request.is_written) {
            Some(request) => parse_client_line(judge, &request.body, line)
                .map(|result| match result {
                    Err(error) if request.is_final => {
                        accept_unknown_key(site.deployment, &request.body, error)
                    }
                    result => result,
                })
                .map(|result| (type_tag(&request.body.text), result)),
            None => Err(format!(
                "printed a line although it had no request: {}; print exactly one line for each request, and write logs to stderr",
                shorten_line(line)
            )),
        };

        match parsed {
            Ok((tag, result)) => {
                self.outcomes.has_response = true;
                match &result {
                    Err(rejection) if !describes_state(rejection.code) => {
                        let words = if let Some(request) = &client.request
                            && site.deployment.clients.http.is_some()
                        {
                            describe_http_error(site.deployment, &request.body, rejection)
                        } else {
                            let text = shorten_line(rejection.text.as_bytes());
                            let colon = if text.is_empty() { "" } else { ": " };
                            format!("answered with error {}{colon}{text}", rejection.code.number())
                        };

                        let log = log(client).unwrap_or_default();
                        if client.request.as_ref().is_some_and(|request| !request.is_final) {
                            client.failure_count = 0;
                        }

                        self.note_failure(site, index, words, log, now);
                    }
                    Ok(_) | Err(_) => {
                        client.failure_count = 0;
                        self.outcomes.add_success(tag);
                    }
                }

                self.note_response(index, result.as_ref().err().map(|rejection| rejection.code), now);
                self.end_request(site, index, result, ctx);
            }
            Err(words) => {
                let request = client.request.as_ref().map(|request| request.body.text.clone());
                let logs = vec![
                    (format!("The stderr of {name} ends with"), log(client).unwrap_or_default()),
                    (format!("The request of {name} was"), request.into_iter().collect::<Vec<_>>()),
                ];
                let text = format!("at {}, the client {name} {words}", format_time(now));
                site.report_with_logs(me, now, ViolationKind::BadClient, text, logs);
            }
        }
    }

    /// Fails the run, because a process of a client has crashed. `log` is the end of its stderr.
    pub(super) fn report_crashed_client(
        &mut self,
        site: &mut Site,
        index: usize,
        words: &str,
        log: Vec<String>,
        location: Option<String>,
        ctx: &NodeContext<'_>,
    ) {
        if site.run.first_violation().is_some() {
            return;
        }

        let name = self.list[index].name;
        let now = ctx.host_time();
        let text = format!("at {}, a process of the client {name} {words}", format_time(now));
        site.report_with_logs(
            ctx.me(),
            now,
            ViolationKind::FatalSignal,
            text,
            vec![(format!("The stderr of {name} ends with"), log)],
        );
        site.run.violations.set_location(ViolationKind::FatalSignal, location);
    }

    /// Handles a client that has exited, or has broken a limit.
    pub(super) fn handle_client_failure(
        &mut self,
        site: &mut Site,
        index: usize,
        mut process: ClientProcess,
        failure: ProcessFailure,
        ctx: &mut NodeContext<'_>,
    ) {
        let me = ctx.me();
        let now = ctx.host_time();
        if let Some(error) = process.traced.process.spawn_error() {
            return site.run.report_spawn_failure(error, ctx);
        }

        // A client may answer, and exit at once.
        let output = if failure == ProcessFailure::Ended {
            std::mem::take(&mut process.traced.process.output)
        } else {
            Vec::new()
        };

        let description = process.traced.describe_failure(failure);
        let pipes = &mut process.traced.process;
        let end = to_process_end(pipes.handle.exit_status());
        let log = pipes.stderr_log.last_lines();
        let location =
            if matches!(end, ProcessEnd::Signaled(_)) { pipes.stderr_log.locate_crash(end) } else { None };
        let name = self.list[index].name;

        // A stack trace would fill a diagram, so observers get only its cause.
        let destination = site.client_destination(ctx);
        let cause = exit_cause(&log).map(|cause| format!(": {}", shorten_line(cause.trim().as_bytes())));
        let words = describe_end(end) + &cause.unwrap_or_default();
        write_to_log(
            Destination { queue: None, ..destination.clone() },
            &name,
            &pipes.stderr_log.take_unassigned_text(),
        );

        if failure == ProcessFailure::Ended && end != ProcessEnd::Exited(0) {
            let node = site.run.command_peers.get(&name).copied().unwrap_or(me);
            write_to_log(Destination { node, ..destination }, &name, words.as_bytes());
        }

        self.list[index].process = Some(process);
        self.kill_client(site, index, now);
        for line in output.split(|byte| *byte == b'\n') {
            self.handle_client_line(site, index, line, ctx);
        }

        self.stop_awaiting_late_response(site, index, now);
        if is_fatal(site, end, self.host_of_client(site, index).id) && failure == ProcessFailure::Ended {
            return self.report_crashed_client(site, index, &describe_end(end), log, location, ctx);
        }

        let advice = match end {
            ProcessEnd::Exited(status) => {
                advise_on_shell_status(site.deployment.clients.run.as_deref().unwrap_or_default(), status)
            }
            ProcessEnd::Signaled(_) | ProcessEnd::ClosedPipes | ProcessEnd::Stopped => None,
        };

        if failure != ProcessFailure::Ended || advice.is_some() {
            let words = advice.map_or(description, |advice| describe_end(end) + &advice);
            let text = format!("at {}, the client {name} {words}", format_time(now));
            return site.report_with_logs(
                me,
                now,
                ViolationKind::BadClient,
                text,
                vec![(format!("The stderr of {name} ends with"), log)],
            );
        }

        if self.kind == ClientKind::Command {
            let status = match end {
                ProcessEnd::Exited(status) => status,
                ProcessEnd::Signaled(signal) => 128 + signal,
                ProcessEnd::ClosedPipes | ProcessEnd::Stopped => 1,
            };

            if status != 0 {
                self.outcomes.logs_of_failure.push((format!("The output of {name} ends with"), log));
            }

            return self.end_request(
                site,
                index,
                Ok(Body::new(format!("{{\"type\": \"run_ok\", \"status\": {status}}}"))),
                ctx,
            );
        }

        if !self.list[index].request.as_ref().is_some_and(|request| request.is_written) {
            return;
        }

        self.outcomes.add_exit(name, &words, now);
        self.note_failure(site, index, words.clone(), log, now);
        if !self.will_repeat(site, index, Some(ErrorCode::Crash), now) {
            self.back_off(index, now);
        }

        self.end_request(
            site,
            index,
            Err(Rejection { code: ErrorCode::Crash, text: format!("the client {words}") }),
            ctx,
        );
    }
}

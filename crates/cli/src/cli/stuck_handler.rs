//! Reports a handler that loops or overflows its stack. That ends any command, from the watchdog's thread.

use std::io;
use std::path::PathBuf;
use std::sync::OnceLock;

use clap::ArgMatches;
use rumormill_engine::workload::Verdict;
use rumormill_harness::output::write_without_lock;
use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::file_names::from_os;
use rumormill_node::base::text::printable;
use rumormill_programs::report::ci_log::escape_commands;
use rumormill_search::execution::supervision::report::{StuckHandler, report_stuck_handlers_with};

use super::ci::{Case, CiArgs, Outcome};
use super::experiment::command_without;
use crate::campaign::hunt::store_stuck_handler;
use crate::campaign::save::save_as_drawn;
use crate::report::commands::format_run_command;
use crate::report::terminal::{Row, Screen, Terminal, join_facts};
use crate::results::exit_code;
use crate::results::hunt_result::Finding;
use crate::results::reach::FaultGroup;

static OUTPUT: OnceLock<Output> = OnceLock::new();

/// The options of the command that say where its result goes.
struct Output {
    command_name: String,
    terminal: Terminal,
    is_json: bool,
    ci: CiArgs,
}

/// Makes a stuck handler end the command with a failure, in the forms that its options ask for.
pub(super) fn install(matches: &ArgMatches, terminal: Terminal) {
    let Some((name, options)) = matches.subcommand() else { return };
    OUTPUT.get_or_init(|| Output {
        command_name: name.to_owned(),
        terminal,
        is_json: matches!(options.try_get_one::<bool>("json"), Ok(Some(true))),
        ci: CiArgs { junit: options.try_get_one::<PathBuf>("junit").ok().flatten().cloned() },
    });
    report_stuck_handlers_with(report);
}

fn report(stuck: &StuckHandler) -> u8 {
    let output = OUTPUT.get().expect("the options are stored before the reporter is set");
    let StuckHandler { title, message, seed, .. } = stuck;
    let saved = stuck.scenario.as_ref().map(save_as_drawn).transpose();
    let file = saved.clone().ok().flatten().map(|path| from_os(path.as_os_str()));
    let rerun = match &file {
        Some(file) => format_run_command(&shell_word(file), ""),
        None => command_without(&[]).join(" "),
    };

    let faults = stuck.scenario.iter().flat_map(|scenario| &scenario.faults);
    store_stuck_handler(Finding {
        kind: (*title).to_owned(),
        identity: (*title).to_owned(),
        message: message.clone(),
        faults: faults.map(|fault| FaultGroup::of(&fault.fault)).collect(),
        runs: 1,
        seed: *seed,
        file: saved.clone().ok().flatten(),
        rerun: rerun.clone(),
        ..Finding::default()
    });

    let format = |terminal| {
        let mut screen = Screen::new(terminal);
        screen.verdict_with_sentence(
            Verdict::Fail,
            "",
            &join_facts([*title, &Case::name_seed(*seed)]),
            message,
        );

        screen.blank();
        screen.row(
            "note",
            "a handler cannot be stopped, so the command ends here, and this run cannot be shrunk",
        );

        screen.add_rows(saved.as_ref().err().map(|failure| Row::warning(&failure.text)));
        screen.command("rerun", &rerun);
        if file.is_some() {
            screen.row(
                "more",
                "add --log-net-recv --log-stderr to see the messages and notes before this call",
            );
        }
        screen.finish()
    };

    let text = if output.is_json {
        let details = serde_json::json!({ "kind": title, "message": message, "file": file, "rerun": rerun });
        format!(
            "{:#}\n",
            serde_json::json!({ "verdict": Verdict::Fail, "seed": seed, "stuck_handler": details })
        )
    } else {
        format(output.terminal)
    };

    if super::supports_ansi(&io::stderr()) {
        // This erases the line of progress.
        write_without_lock(io::stderr(), "\r\x1b[K");
    }

    write_without_lock(io::stdout(), &escape_commands(&text));

    let case = Case {
        kind: (*title).to_owned(),
        message: message.clone(),
        details: format(Terminal::PIPE),
        ..Case::new(Case::name_seed(*seed), Outcome::Fail)
    };

    if let Err(failure) = output.ci.write_single_case(&output.command_name, case) {
        write_without_lock(io::stderr(), &format!("error: {}\n", printable(&failure.text)));
    }
    exit_code(Verdict::Fail)
}

//! The command line, with one file per subcommand.
//! [`main`] takes the protocols as an argument, so your own node gets every command.
//!
//! Results go to stdout; errors, notes and progress go to stderr. Exit codes: 0 as expected, 1 a property
//! failed, 2 unknown verdict, 3 not deterministic, 64 usage, 65 bad scenario, 70 internal, 74 I/O, 130
//! interrupted.

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::{escape_invisible, printable};
use rumormill_programs::report::ci_log::escape_commands;
use rumormill_programs::traffic::describe_unfinished_traffic;

use crate::failure::{Exit, Failure};
use crate::interrupt;
use crate::registry::Protocols;
use crate::report::commands::program_path;
use crate::report::terminal::{DEFAULT_WIDTH, Detail, Terminal};
use crate::report::{ColourMode, RawFields};

mod check;
mod ci;
mod compare;
mod completions;
mod determinism_check;
mod early_stop;
#[cfg(all(unix, feature = "programs"))]
mod exercise;
mod experiment;
mod explore;
mod fanout;
mod fanout_requests;
mod fault_tolerance;
#[cfg(all(target_os = "linux", feature = "programs"))]
mod guard;
mod help;
mod hunt;
mod judge;
mod list;
mod live;
mod load;
mod log_options;
mod man;
mod merge;
mod new;
mod node_option;
mod output_paths;
mod page;
mod probability_format;
mod program;
mod program_support;
mod progress;
mod regress;
mod replay;
mod run;
mod serve;
mod settings;
mod shrink;
mod spread;
mod stored_sweep;
mod stuck_handler;
mod summary;
mod sweep;
mod system_file;
mod test;
mod tested_program;
mod text_file;
mod topology;
mod view;
mod why;

// Headings that group the options in the help of commands.
const CHANGES: &str = "Change the scenario";
const PROGRAM: &str = "Your own programs";
const WINDOW: &str = "A part of the run";
const EFFORT: &str = "Time and threads";
const SEEDS: &str = "Seeds";
const FAILURES: &str = "If a run fails";
const OUTPUT: &str = "Output";

/// The exit code of a finished command, or the error that ended it.
type CliResult = Result<u8, Failure>;

fn format_welcome(program: &str) -> String {
    let text = format!(
        "rumormill is a deterministic cluster simulator.\n\n{}\n`{program} --help` lists all commands.",
        help::format_first_steps(program)
    );
    program_support::append_note(&text) + "\n"
}

#[derive(Parser)]
#[command(
    name = "rumormill",
    version,
    max_term_width = 80,
    about = help::ABOUT
)]
struct Args {
    /// Colours: auto, always or never.
    #[arg(long, global = true, value_name = "WHEN", value_enum, default_value_t = Colour::Auto)]
    #[arg(hide_possible_values = true, hide_default_value = true, help_heading = "All commands")]
    color: Colour,
    /// Print every figure, not only the verdict and its cause.
    #[arg(short, long, global = true, help_heading = "All commands")]
    verbose: bool,
    /// Print the number of ptrace stops to stderr, as JSON. For benchmarks.
    #[cfg(all(unix, feature = "programs"))]
    #[arg(long, global = true, hide = true)]
    count_stops: bool,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Colour {
    /// Colours on a terminal, unless NO_COLOR is set.
    Auto,
    /// Colours even if the output is not a terminal.
    Always,
    /// No colours.
    Never,
}

#[derive(Subcommand)]
enum Command {
    /// Simulate the one run that a scenario or saved failure describes.
    Run(run::Args),
    /// Give a verdict on a history that another tool has recorded.
    Judge(judge::Args),
    /// Print a run event by event.
    Replay(replay::Args),
    /// Show a run as a page in your browser.
    View(view::Args),
    /// Find the moment at which a failure became inevitable.
    ///
    /// It repeats the run many times. Each time, all random draws after some instant are replaced by new
    /// ones. The later that instant, the more of these runs still fail for the same reason.
    Why(why::Args),
    /// Search for failures, choosing faults and load automatically.
    ///
    /// It measures how fast the system recovers, runs many seeds with faults that react to what the nodes do,
    /// and shrinks each different failure.
    Hunt(Box<hunt::Args>),
    /// Test nodes with exactly the faults and load of your options.
    Test(Box<test::Args>),
    /// Run saved failures as regression tests.
    ///
    /// Every file must pass, even though it was saved from a failing run. Bounds in its `expect` still apply,
    /// unless they only describe the failure.
    Regress(Box<regress::Args>),
    /// Run a scenario with many seeds and settings, and choose a setting.
    ///
    /// A run fails if its verdict is not pass, or if it misses a bound of `expect`.
    /// In a scenario that expects a failure, the bounds describe that failure, so they are ignored.
    Sweep(Box<sweep::Args>),
    /// Try every single fault, then every combination of two, and so on.
    Explore(Box<explore::Args>),
    /// Merge the shards of a sweep or a hunt.
    ///
    /// The result has the same bytes, and the same table, as a sweep that was run without shards.
    Merge(merge::Args),
    /// Compare two sweeps, or several protocols.
    Compare(compare::Args),
    /// Find the smallest scenario that fails for the same reason.
    Shrink(shrink::Args),
    /// Validate a scenario or a system file, without running it.
    Check(check::Args),
    /// Create a system file, a scenario, a Rust crate, or the examples.
    New(new::Args),
    /// List workloads, protocols and scenarios.
    List(list::Args),
    /// Compute the fanout that a cluster needs.
    ///
    /// It compares the textbook formula with an exact calculation.
    Fanout(fanout::Args),
    /// Compute how far a rumour spreads, round by round.
    ///
    /// The result is exact. With --trials it is compared with random simulations.
    Spread(spread::Args),
    /// Check a solution of the exercises on gossip fanout.
    ///
    /// The node must forward each new value once, to K random peers.
    /// Unlike `test`, this does not require that all values arrive.
    #[cfg(all(unix, feature = "programs"))]
    Exercise(exercise::Args),
    /// Run a single node on stdin and stdout, for Maelstrom.
    Serve(serve::Args),
    /// Start a node, and kill all of its processes when it ends. For internal use by `test --bin`.
    #[cfg(all(target_os = "linux", feature = "programs"))]
    #[command(hide = true)]
    Guard(guard::Args),
    /// Print a completion script for your shell.
    Completions(completions::Args),
    /// Write man pages into a folder.
    Man(man::Args),
}

/// Parses the arguments of this process, runs the command with these protocols, and returns the exit code.
///
/// A program with a node of your own gets every command:
///
/// ```no_run
/// # use rumormill::{cli, protocol::{self, gossip::Gossip}};
/// fn main() -> std::process::ExitCode {
///     cli::main(protocol::all().and::<Gossip>("mine"))
/// }
/// ```
///
/// With the feature `commands` in place of `cli`, the program builds sooner, and tests only nodes in Rust.
pub fn main(protocols: Protocols) -> ExitCode {
    interrupt::ignore_file_size_signal();
    // Stdout is not locked, because handlers on other threads may print.
    let run = || run_args(&protocols, &mut io::stdout());
    // The panic hook has already printed the message and the location.
    let code = std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)).unwrap_or_else(|_| {
        print_note("error: this is a bug in the program, not in your input; please report it");
        Exit::Internal as u8
    });
    ExitCode::from(code)
}

/// Returns clap's definition of the command line, for the tests of the help and the manual.
pub fn command() -> clap::Command {
    let command = help::list_main_options_first(help::hide_unsupported(Args::command()));
    load::allow_non_utf8_arguments(help::group_commands(command))
}

/// Parses the arguments, runs the command, and returns the exit code.
fn run_args(protocols: &Protocols, out: &mut dyn Write) -> u8 {
    let words = strip_dashes_before_file(std::env::args_os().collect());
    #[cfg(all(target_os = "linux", feature = "programs"))]
    if let Some(args) = guard::parse_alone(&words) {
        return end_command(guard::guard(&args, out), out);
    }

    #[cfg(all(target_os = "linux", target_arch = "x86_64", feature = "programs"))]
    if let Some(client) = rumormill_programs::process::http_client::HttpClient::from_arguments(&words) {
        let result = client.serve(out).map_err(|error| Failure::io("the HTTP client", &error));
        return end_command(result.map(|()| 0), out);
    }

    let words = system_file::add_default(words, command);
    let command =
        if help::is_short_form_requested(&words) { help::shorten_pages(command()) } else { command() };
    let matches = command.try_get_matches_from(words);
    if let Ok(matches) = &matches {
        load::note_random_seed(matches);
    }

    let (args, matches) = match matches.and_then(|matches| Ok((Args::from_arg_matches(&matches)?, matches))) {
        Ok(parsed) => parsed,
        Err(error) => match program_support::explain_unknown_word(&error) {
            Some(failure) => return end_command(Err(failure), out),
            None => return print_clap_error(&error),
        },
    };
    let Some(command) = args.command else {
        _ = io::stderr().write_all(format_welcome(&program_path()).as_bytes());
        return Exit::Usage as u8;
    };

    let terminal = detect_terminal(args.color, if args.verbose { Detail::Verbose } else { Detail::Short });
    stuck_handler::install(&matches, terminal);
    let result = match command {
        Command::Run(args) => run::run(protocols, &args, terminal, out),
        Command::Judge(args) => judge::judge(&args, terminal, out),
        Command::Replay(args) => replay::replay(protocols, &args, terminal, out),
        Command::View(args) => view::view(protocols, &args, out),
        Command::Why(args) => why::why(protocols, &args, terminal, out),
        Command::Hunt(args) => hunt::hunt(protocols, &args, terminal, out),
        Command::Test(args) => test::test(protocols, &args, terminal, out),
        Command::Regress(args) => regress::regress(protocols, &args, terminal, out),
        Command::Sweep(args) => sweep::sweep(protocols, &args, terminal, out),
        Command::Explore(args) => explore::explore(protocols, &args, terminal, out),
        Command::Merge(args) => merge::merge(protocols, &args, terminal, out),
        Command::Compare(args) => compare::compare(protocols, &args, terminal, out),
        Command::Shrink(args) => shrink::shrink(protocols, &args, terminal, out),
        Command::Check(args) => check::check(protocols, &args, out),
        Command::New(args) => new::new(protocols, &args, out),
        Command::List(args) => list::list(protocols, &args, terminal, out),
        Command::Fanout(args) => fanout::fanout(&args, out),
        Command::Spread(args) => spread::spread(&args, out),
        #[cfg(all(unix, feature = "programs"))]
        Command::Exercise(args) => exercise::exercise(&args, terminal, out),
        Command::Serve(args) => serve::serve(protocols, &args),
        #[cfg(all(target_os = "linux", feature = "programs"))]
        Command::Guard(args) => guard::guard(&args, out),
        Command::Completions(args) => completions::completions(protocols, Args::command(), &args, out),
        Command::Man(args) => man::man(self::command(), &args, out),
    };

    #[cfg(all(unix, feature = "programs"))]
    if args.count_stops {
        print_note(&serde_json::json!(rumormill_programs::process::STOP_COUNTS).to_string());
    }
    end_command(result, out)
}

/// Flushes the output of a command, prints its error if any, and returns the exit code.
fn end_command(result: CliResult, out: &mut dyn Write) -> u8 {
    let result = program::resource_failure().map_or(result, Err).and_then(|code| {
        ignore_closed_pipe(out.flush()).map_err(|error| Failure::stdout(&error))?;
        Ok(code)
    });
    match result {
        Ok(code) => code,
        Err(Failure { exit: Exit::ClosedPipe, .. }) => Exit::ClosedPipe as u8,
        Err(failure) => {
            let lines: Vec<String> = failure.text.lines().map(printable).collect();
            // An interrupt by the user is not an error.
            let prefix = if failure.exit == Exit::Interrupted { "" } else { "error: " };
            _ = writeln!(io::stderr(), "{prefix}{}", escape_commands(&lines.join("\n")));
            if failure.exit == Exit::Interrupted
                && let Some(text) = describe_unfinished_traffic()
            {
                print_note(&format!("note: {text}"));
            }
            failure.exit as u8
        }
    }
}

/// Commands that take a scenario and accept `--bin PROGRAM -- ARGS`.
const COMMANDS_WITH_BIN: [&str; 9] =
    ["run", "hunt", "regress", "replay", "view", "why", "sweep", "shrink", "explore"];

/// Rewrites `run -- FILE` to `run FILE`.
/// With `--bin` nothing changes, because the arguments after `--` belong to that program.
fn strip_dashes_before_file(mut args: Vec<OsString>) -> Vec<OsString> {
    let Some(dashes_index) = args.iter().position(|arg| arg == "--") else { return args };
    let (before, after) = args.split_at(dashes_index);
    let has_bin = before.iter().any(|arg| {
        ["--bin", "--client", "--system"].iter().any(|option| arg.to_string_lossy().starts_with(option))
    });

    let accepts_bin = before.iter().skip(1).any(|arg| COMMANDS_WITH_BIN.iter().any(|name| arg == name));
    let Some(file) = after.get(1).filter(|_| accepts_bin && !has_bin) else { return args };

    // Prefix "./" if the file name looks like an option.
    let file =
        if file.to_string_lossy().starts_with('-') { Path::new(".").join(file).into() } else { file.clone() };
    args.splice(dashes_index..dashes_index + 2, [file]);
    args
}

/// Prints clap's message.
/// Returns the exit code: 0 for `--help` and `--version`, and 64 (instead of clap's 2) for a usage error.
fn print_clap_error(error: &clap::Error) -> u8 {
    match ignore_closed_pipe(error.print().and_then(|()| io::stdout().flush())) {
        _ if error.use_stderr() => Exit::Usage as u8,
        Ok(()) => 0,
        Err(error) => {
            _ = writeln!(io::stderr(), "error: stdout: {error}");
            Exit::Io as u8
        }
    }
}

/// Returns how to print to stdout.
/// The width is that of `COLUMNS`, or else of the terminal, or else [`DEFAULT_WIDTH`].
fn detect_terminal(colour: Colour, detail: Detail) -> Terminal {
    #[expect(clippy::disallowed_methods, reason = "the command line may look at its environment")]
    let columns = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse::<u16>().ok());
    let measure = || terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| width.0);
    let width = columns.filter(|columns| *columns > 0).or_else(measure).map_or(DEFAULT_WIDTH, usize::from);
    Terminal {
        colours: choose_colour_mode(colour),
        width,
        detail,
        is_interactive: io::stdout().is_terminal(),
    }
}

fn choose_colour_mode(colour: Colour) -> ColourMode {
    #[expect(clippy::disallowed_methods, reason = "the command line may look at its environment")]
    let no_color = std::env::var("NO_COLOR").is_ok_and(|value| !value.is_empty());
    match colour {
        Colour::Always => ColourMode::Colour,
        Colour::Auto if supports_ansi(&io::stdout()) && !no_color => ColourMode::Colour,
        Colour::Auto | Colour::Never => ColourMode::Plain,
    }
}

/// Returns whether a stream is a terminal that supports escape sequences.
/// Emacs and many build logs opt out with `TERM=dumb`.
fn supports_ansi(stream: &impl IsTerminal) -> bool {
    #[expect(clippy::disallowed_methods, reason = "the command line may look at its environment")]
    let is_dumb = std::env::var("TERM").is_ok_and(|terminal| terminal == "dumb");
    stream.is_terminal() && !is_dumb
}

/// Writes to stdout. Bidirectional control characters are escaped.
/// A closed pipe does not change the exit code.
fn print(out: &mut dyn Write, text: &str) -> Result<(), Failure> {
    let result = out.write_all(escape_commands(&escape_invisible(text)).as_bytes());
    ignore_closed_pipe(result).map_err(|error| Failure::stdout(&error))
}

fn print_note(text: &str) {
    // A failed write to stderr cannot be reported anywhere.
    _ = writeln!(io::stderr(), "{}", escape_commands(&printable(text)));
}

/// Returns the pretty JSON of an object, with the keys of the object `more` after its own.
fn extend_json(json: &str, more: &serde_json::Value) -> String {
    let more = format!("{more:#}");
    let parse = |text| serde_json::from_str::<RawFields<'_>>(text).expect("the JSON is an object");
    let mut fields = parse(json);
    fields.extend(parse(&more));
    serde_json::to_string_pretty(&fields).expect("the fields are JSON") + "\n"
}

/// Formats a line of a report, with the label in a column of its own.
fn format_row(label: &str, value: &str) -> String {
    format!("{label:<15} {value}\n")
}

/// Quotes each word for a shell, and joins the words with spaces.
fn shell_words(words: &[String]) -> String {
    words.iter().map(|word| shell_word(word)).collect::<Vec<_>>().join(" ")
}

/// Treats a closed pipe as success.
fn ignore_closed_pipe(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

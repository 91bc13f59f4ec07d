//! `new`: creates a system file or a scenario to start from, a Rust crate with a node, or the examples of the
//! manual. It never overwrites a file.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use rumormill_engine::scenario::MAX_NODES;

use super::load::equal_ranges;
use super::{CliResult, Exit, Failure, print, shell_word};
use crate::registry::{ProtocolEntry, Protocols};
use crate::report::commands::program_path;

mod examples;
mod folder;
mod library_source;
mod own_crate;
mod system;

use own_crate::Example;

const EXAMPLES: &str = "\
Examples:
  rumormill new --system
  rumormill new my-scenario
  rumormill new my-cluster --regions 3 --nodes 50
  rumormill new --examples demo
  rumormill new --crate my-node
  rumormill new --crate my-store --example consensus";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Name of the scenario. The file is NAME.json. With --system, --crate or --examples, the name of the
    /// new folder. It can be a path.
    #[arg(value_name = "NAME", required_unless_present = "system")]
    name: Option<String>,
    /// Write a system file instead of a scenario: rumormill.toml, with a small server that passes.
    /// Without NAME, into this folder.
    #[arg(long, conflicts_with_all = ["examples", "own_crate", "example", "regions", "nodes"])]
    system: bool,
    /// Write the examples of the manual instead of a scenario: a folder NAME with nodes in Python and other
    /// languages, and scenarios.
    #[arg(long, conflicts_with_all = ["own_crate", "example", "regions"])]
    examples: bool,
    /// Create a Rust crate instead of a scenario: a folder NAME with a node of your own, a scenario for it,
    /// and tests. A node is a state machine without I/O, and the tests run clusters of them.
    #[arg(long = "crate")]
    own_crate: bool,
    /// The node that the crate starts with. The default is gossip.
    #[arg(long, value_name = "NODE", requires = "own_crate", conflicts_with = "regions")]
    example: Option<Example>,
    /// Divide the cluster into this many regions, such as data centres.
    /// The file then has the time that a message takes between them.
    #[arg(long, value_name = "N", conflicts_with = "own_crate", value_parser = clap::value_parser!(u32).range(2..=20))]
    regions: Option<u32>,
    /// Number of nodes in the whole cluster. The default is 25, or 60 for each region.
    #[arg(long, value_name = "N", conflicts_with_all = ["own_crate", "examples"])]
    #[arg(value_parser = clap::value_parser!(u32).range(2..=i64::from(MAX_NODES)))]
    nodes: Option<u32>,
}

pub(super) fn new(protocols: &Protocols, args: &Args, out: &mut dyn Write) -> CliResult {
    let Some(given_name) = args.name.as_deref().filter(|_| !args.system) else {
        print(out, &system::write(args.name.as_deref())?)?;
        return Ok(0);
    };
    if args.examples {
        print(out, &examples::write(given_name)?)?;
        return Ok(0);
    }

    if args.own_crate {
        let example = args.example.unwrap_or(Example::Gossip);
        if let Some(advice) = own_crate::write(protocols, Path::new(given_name), example)? {
            print(out, &advice)?;
        }
        print(out, &format_next_steps(given_name, example))?;
        return Ok(0);
    }

    let stem = given_name.trim_suffix(".json");
    let name = stem.rsplit(std::path::is_separator).next().unwrap_or(stem);
    let is_allowed = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(char::is_alphanumeric) || !name.chars().all(is_allowed) {
        let text = format!(
            "{given_name:?} is not a valid name; use letters, digits, - and _, and begin with a letter or digit"
        );
        return Err(Failure::usage(text));
    }

    let path = PathBuf::from(format!("{stem}.json"));
    let mut text = fill_template(args)?.replace("NAME", name);
    if let Some(own) = protocols.own_default() {
        text = with_own_node(&text, own);
    }

    folder::create_parent(&path)?;
    let file = OpenOptions::new().write(true).create_new(true).open(&path);
    let result = file.and_then(|mut file| {
        // A partial file, as on a full disk, is removed.
        file.write_all(text.as_bytes()).inspect_err(|_| _ = std::fs::remove_file(&path))
    });

    let name = path.display();
    result.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => {
            Failure { exit: Exit::Io, text: format!("{name}: this file exists already; choose another name") }
        }
        _ => Failure::file(&path, &error),
    })?;

    print(
        out,
        &format!("{name} is written. Run it: {} run {}\n", program_path(), shell_word(&name.to_string())),
    )?;
    Ok(0)
}

const DEFAULT_NODES: u32 = 25;
const DEFAULT_NODES_PER_REGION: u32 = 60;

/// Returns a scenario of the requested size, still without its name.
fn fill_template(args: &Args) -> Result<String, Failure> {
    let count = args
        .nodes
        .unwrap_or(args.regions.map_or(DEFAULT_NODES, |regions| regions * DEFAULT_NODES_PER_REGION));

    let (text, fanout) = match args.regions {
        None => (TEMPLATE.replace("HALF", &equal_ranges(count / 2, 1).collect::<String>()), 3),
        Some(regions) if regions > count => {
            return Err(Failure::usage(format!(
                "--nodes {count}: {regions} regions need at least {regions} nodes"
            )));
        }
        Some(regions) => {
            let ranges = (1..).zip(equal_ranges(count, regions));
            let entries: Vec<String> =
                ranges.map(|(number, range)| format!(r#""region-{number}": ["{range}"]"#)).collect();
            (TEMPLATE_WITH_REGIONS.replace("REGIONS", &entries.join(", ")), 4)
        }
    };

    Ok(text.replace("COUNT", &count.to_string()).replace("FANOUT", &(count - 1).min(fanout).to_string()))
}

/// Replaces the protocol and the workload of a template with those of a program's own node.
fn with_own_node(template: &str, own: &ProtocolEntry) -> String {
    let has_load = own.has_workload_setting("rate") && own.has_workload_setting("time_limit");
    let mut text = String::new();
    for line in template.lines() {
        text += &match line.split('"').nth(1) {
            Some("protocol") => format!(r#"  "protocol": {{ {:?}: {{}} }},"#, own.name),
            Some("workload") if has_load => line.replace("broadcast", own.workload),
            Some("workload") => format!(r#"  "workload": {{ {:?}: {{}} }},"#, own.workload),
            Some("expect") => r#"  "expect": { "verdict": "pass" }"#.to_owned(),
            _ => line.to_owned(),
        };
        text.push('\n');
    }
    text
}

fn format_next_steps(folder: &str, example: Example) -> String {
    let name = shell_word(folder.trim_end_matches(std::path::is_separator));
    if !example.has_node() {
        return format!(
            "{name}/ is written: a service (src/lib.rs) and its test (tests/faults.rs). Next steps:\n\n  \
             cd {name}\n  \
             cargo test\n"
        );
    }

    format!(
        "{name}/ is written: a node (src/lib.rs), a scenario (storm.json) and tests (tests/node.rs). Next steps:\n\n  \
         cd {name}\n  \
         cargo test\n  \
         cargo run -- run storm.json\n  \
         cargo run -- hunt storm.json --seeds 0..100\n  \
         cargo run --release -- hunt storm.json    # builds for minutes, then hunts at full speed\n"
    )
}

const TEMPLATE: &str = r#"{
  "format": 1,
  "name": "NAME",
  "about": "Describe the scenario here.",
  "seed": 1,
  "nodes": COUNT,
  "protocol": { "gossip": { "fanout": FANOUT, "anti_entropy": "1s" } },
  "topology": "grid",
  "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.01 },
  "workload": { "broadcast": { "rate": 10.0, "time_limit": "20s" } },
  "faults": [
    { "at": "5s", "for": "4s", "fault": { "partition": [["HALF"], ["rest"]] } }
  ],
  "expect": { "verdict": "pass", "lost": 0 }
}
"#;

/// One of its faults cuts a region off, and one makes a link between two regions lose messages.
const TEMPLATE_WITH_REGIONS: &str = r#"{
  "format": 1,
  "name": "NAME",
  "about": "Describe the scenario here.",
  "seed": 1,
  "nodes": COUNT,
  "regions": {
    "nodes": { REGIONS },
    "within": "5ms",
    "between": "80ms",
    "jitter": "2ms"
  },
  "protocol": { "gossip": { "fanout": FANOUT, "anti_entropy": "500ms" } },
  "network": { "loss": 0.01 },
  "workload": { "broadcast": { "rate": 6.0, "time_limit": "1min" } },
  "faults": [
    { "at": "20s", "for": "5s", "fault": { "partition": [["region-1"], ["rest"]] } },
    { "at": "40s", "for": "5s", "fault": { "link": { "between": [["region-1"], ["region-2"]], "loss": 0.5 } } }
  ],
  "expect": { "verdict": "pass", "lost": 0 }
}
"#;

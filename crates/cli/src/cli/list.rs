//! `list`: prints the names of workloads, protocols and built-in scenarios, or the details of one of them.

use std::fmt::Write as _;
use std::io::Write;

use rumormill_engine::scenario::document::{Document, nearest};
use rumormill_node::base::text::truncate_chars;

use super::load::describe_rust_only_workload;
use super::{CliResult, Failure, fault_tolerance, print};
use crate::registry::Protocols;
use crate::registry::glossary::{DocumentedSetting, glossary, of_protocols};
use crate::report::commands::program_path;
use crate::report::terminal::{Terminal, wrap};

#[derive(clap::Args)]
pub(super) struct Args {
    /// A workload, protocol or scenario to explain, or one of the words workloads, protocols and scenarios.
    #[arg(value_name = "NAME", conflicts_with = "glossary")]
    name: Option<String>,
    /// Print an explanation of every figure, setting and fault, as Markdown.
    #[arg(long)]
    glossary: bool,
}

/// The column at which the text beside a label begins.
const DETAIL_COLUMN: usize = 14;

/// The workloads, the protocols or the scenarios.
struct Section {
    name: &'static str,
    /// How to use an item of this section.
    usage: String,
    items: Vec<Item>,
}

struct Item {
    name: &'static str,
    /// The text beside the name in the overview.
    summary: String,
    /// Labelled facts, for `list NAME`.
    details: Vec<(&'static str, String)>,
}

pub(super) fn list(protocols: &Protocols, args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    if args.glossary {
        print(out, &glossary(protocols))?;
        return Ok(0);
    }

    let mut sections = vec![list_workloads(protocols), list_protocols(protocols), list_scenarios()];
    let mut has_details = terminal.is_verbose();
    match args.name.as_deref() {
        None => {}
        Some(name) if sections.iter().any(|section| section.name == name) => {
            sections.retain(|section| section.name == name);
        }
        Some(name) => {
            if let Err(unknown) = check_name(&sections, name) {
                let text = describe_rust_only_workload(name).ok_or(unknown)?;
                print(out, &(wrap(&text, terminal.width).join("\n") + "\n"))?;
                return Ok(0);
            }

            for section in &mut sections {
                section.items.retain(|item| item.name == name);
            }
            sections.retain(|section| !section.items.is_empty());
            has_details = true;
        }
    }

    let names = sections.iter().flat_map(|section| &section.items).map(|item| item.name.len());
    let name_width = names.max().unwrap_or_default();
    let mut text = String::new();
    for Section { name, usage, items } in &sections {
        _ = writeln!(text, "{name} ({usage})");
        for Item { name, summary, details } in items {
            if !has_details {
                let summary = shorten(summary, terminal.width.saturating_sub(name_width + 4));
                _ = writeln!(text, "  {name:<name_width$}  {summary}");
                continue;
            }

            _ = writeln!(text, "  {name}");
            for (label, detail) in details {
                let lines = wrap(detail, terminal.width.saturating_sub(DETAIL_COLUMN));
                _ = writeln!(text, "    {label:<10}{}", lines.join(&format!("\n{:DETAIL_COLUMN$}", "")));
            }
        }

        text.push('\n');
    }

    if !has_details {
        text.push_str("`list NAME` has the details; ");
    }

    text.push_str("`list --glossary` explains every figure, setting and fault.\n");
    print(out, &text)?;
    Ok(0)
}

fn check_name(sections: &[Section], name: &str) -> Result<(), Failure> {
    let items = sections.iter().flat_map(|section| &section.items).map(|item| item.name);
    let names: Vec<&str> = items.chain(sections.iter().map(|section| section.name)).collect();
    if names.contains(&name) {
        return Ok(());
    }

    let hint = match nearest(name, &names) {
        Some(similar) => format!("did you mean `{similar}`?"),
        None => "`list` shows all names".to_owned(),
    };
    Err(Failure::usage(format!("there is no workload, protocol or scenario `{name}`; {hint}")))
}

fn list_workloads(protocols: &Protocols) -> Section {
    let mut items = Vec::new();
    for entry in protocols.one_for_each_workload() {
        let servers = protocols.iter().filter(|protocol| protocol.workload == entry.workload);
        let servers: Vec<&str> = servers.map(|protocol| protocol.name).collect();
        let faults = fault_tolerance::format_faults(entry.survives);
        let details = vec![
            ("about", entry.workload_about.to_owned()),
            ("faults", format!("a node must survive {faults}; one kind at a time (test --nemesis KIND)")),
            ("served by", servers.join(", ")),
        ];
        items.push(Item { name: entry.workload, summary: entry.workload_about.to_owned(), details });
    }

    Section { name: "workloads", usage: format!("{} test -w NAME", program_path()), items }
}

fn list_protocols(protocols: &Protocols) -> Section {
    let mut items = Vec::new();
    for (protocol, settings) in of_protocols(protocols) {
        let mut details =
            vec![("about", protocol.about.to_owned()), ("serves", protocol.workload.to_owned())];
        for (index, DocumentedSetting { name, default, is_required, .. }) in settings.into_iter().enumerate()
        {
            let default =
                default.unwrap_or_else(|| if is_required { "(must be given)" } else { "null" }.to_owned());
            details.push((if index == 0 { "settings" } else { "" }, format!("{name} = {default}")));
        }

        let summary = format!("({}) {}", protocol.workload, protocol.about);
        items.push(Item { name: protocol.name, summary, details });
    }

    Section { name: "protocols", usage: "test -p NAME, and --set protocol.NAME.KEY=VALUE".to_owned(), items }
}

fn list_scenarios() -> Section {
    let mut items = Vec::new();
    for builtin in rumormill_scenarios::ALL {
        let document = Document::parse(builtin.name, builtin.text).ok();
        let about = document.and_then(|document| document.get::<String>("about")?.ok()).unwrap_or_default();
        items.push(Item { name: builtin.name, summary: about.clone(), details: vec![("about", about)] });
    }
    Section { name: "scenarios", usage: format!("{} run NAME", program_path()), items }
}

/// Shortens a description to `width` characters: after a sentence if one fits, else after a clause, else
/// anywhere.
fn shorten(about: &str, width: usize) -> String {
    let fitting = truncate_chars(about, width);
    if fitting == about {
        return about.trim_end_matches('.').to_owned();
    }
    let end = fitting.rfind(". ").max(fitting.rfind("; ")).or_else(|| fitting.rfind(", "));
    fitting[..end.unwrap_or(fitting.len())].to_owned()
}
